"""An installation from the former kustomize files moves to the chart while it runs, and gains node ports."""

import contextlib
from pathlib import Path

from .checks import INPUTS, Checks, expect
from .clients import TOPIC, Clients, Place
from .container import Container
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART
from .site import PUBLIC_ADDRESS


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    cluster = Cluster(stack, binary, directory)
    api = cluster.api
    clients = stack.enter_context(Clients())

    def node() -> Container:
        return cluster.nodes()[0].container

    def identities() -> list[str]:
        claims = api.kubectl("get", "pvc", "--output=jsonpath={.items[*].metadata.uid}")
        return [claims, api.request("GET", "services/metaq-broker-a")["spec"]["clusterIP"]]

    def install() -> None:
        api.kubectl("apply", "--kustomize", str(INPUTS / "kustomize"))
        cluster.await_ready()
        node().metaq("topic", "create", TOPIC, "--queues=2")
        nameservers = "metaq-0.metaq:9876;metaq-1.metaq:9876;metaq-2.metaq:9876"
        clients.start(node(), Place(cluster.site.inside, nameservers, "metaq-broker-a:8081"))
        clients.exchange()

    def move() -> None:
        """With the lines of docs/reference/older-releases.md."""
        before = identities()
        old_pods = cluster.nodes()
        values = f"--set=secure.enabled=false,outside.type=NodePort,outside.host={PUBLIC_ADDRESS}"
        api.kubectl("delete", "statefulset", "metaq", "--cascade=orphan")
        api.helm("install", "metaq", CHART, values, "--take-ownership")
        cluster.await_update()
        expect("the old pods' hooks", [pod.hook for pod in old_pods], ["passed"] * 3)
        expect("the claims and the service address", identities(), before)
        clients.expect_stored(node(), groups=1)

    def exchange() -> None:
        clients.start(node(), Place(cluster.site.outside, f"{PUBLIC_ADDRESS}:30876", f"{PUBLIC_ADDRESS}:30081"))
        clients.exchange()

    return [("kustomize-installs", install), ("chart-takes-over", move), ("clients-inside-and-outside", exchange)]
