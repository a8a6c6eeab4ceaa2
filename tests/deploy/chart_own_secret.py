"""A release with the Secret that deploy/kubernetes.md makes by hand. An upgrade adds a replica group."""

import contextlib
import re
from pathlib import Path

from .checks import DEPLOY, INPUTS, Checks
from .clients import TOPIC
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART

VALUES = ["--set=secure.enabled=true,secure.secretName=ours", f"--set-file=definition={INPUTS / 'definition.yaml'}"]


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    cluster = Cluster(stack, binary, directory)
    api = cluster.api
    host = cluster.site.inside
    folder = host.home / "secure/metaq-broker-a"
    (directory / "bin").mkdir()
    (directory / "bin/metaq").symlink_to(binary)

    def send_as_user(broker: str) -> None:
        login = ["--user=shop", f"--secret-file={folder / 'shop.secret'}", f"--tls-ca={folder / 'ca.pem'}"]
        host.run("metaq", "send", TOPIC, "a book", f"--broker={broker}", "-n", "metaq-broker-a:9876", *login)

    def install() -> None:
        (lines,) = re.findall(r"(?ms)^(metaq secure init .*?)^kubectl", (DEPLOY / "kubernetes.md").read_text())
        host.run("bash", "-ec", lines)
        api.kubectl("create", "secret", "generic", "ours", f"--from-file={folder}")
        api.helm("install", "metaq", CHART, *VALUES, "--wait")
        send_as_user("broker-a")

    def grow() -> None:
        api.helm("upgrade", "metaq", CHART, *VALUES, "--set=groups=2", "--wait", "--timeout=10m")
        node = cluster.nodes()[0].container
        node.metaq("broker", "init", "broker-b", "--from=broker-a", "--yes")
        send_as_user("broker-b")
        node.metaq("cluster", "health", "--probe", "--expect-brokers=6")

    return [("installs", install), ("grows", grow)]
