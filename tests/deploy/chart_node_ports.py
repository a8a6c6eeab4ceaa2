"""A release with node ports serves clients inside and outside."""

import contextlib
from pathlib import Path

from .checks import Checks
from .clients import TOPIC, Clients, Place
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART
from .site import PUBLIC_ADDRESS


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    cluster = Cluster(stack, binary, directory)
    clients = stack.enter_context(Clients())

    def install() -> None:
        values = f"--set=secure.enabled=false,outside.type=NodePort,outside.host={PUBLIC_ADDRESS}"
        cluster.api.helm("install", "metaq", CHART, values, "--wait")
        cluster.nodes()[0].container.metaq("topic", "create", TOPIC, "--queues=2")

    def exchange() -> None:
        node = cluster.nodes()[0].container
        nameservers = "metaq-0.metaq:9876;metaq-1.metaq:9876;metaq-2.metaq:9876"
        clients.start(node, Place(cluster.site.inside, nameservers, "metaq-broker-a:8081"))
        clients.start(node, Place(cluster.site.outside, f"{PUBLIC_ADDRESS}:30876", f"{PUBLIC_ADDRESS}:30081"))
        clients.exchange()

    return [("installs", install), ("clients-inside-and-outside", exchange)]
