"""Each command has to succeed at its first try while one host has no power."""

from ..deployment import NODES
from ..ordered_traffic import ORDERED, PLAIN
from .cluster import NEW, QUEUES_BEFORE, Cluster


def prepare(cluster: Cluster) -> None:
    """With `--order`, the NameServers have the key queues too. The lost one is the first that commands know."""
    cluster.await_spread()
    cluster.metaq("topic", "create", ORDERED, "--queues", str(QUEUES_BEFORE), "--type", "fifo", "--order")
    cluster.metaq("topic", "create", PLAIN, "--queues", "2")
    cluster.traffic.start()
    cluster.traffic.await_working()
    cluster.power_off(NODES[0])


def replace(cluster: Cluster) -> None:
    before = cluster.key_queues()
    cluster.finish_replace({broker: before[broker] for broker in ("broker-a", NEW)})


def secret(cluster: Cluster) -> None:
    cluster.new_secret.write_text(cluster.metaq("user", "update", "admin", "--reset-secret"))
    cluster.adopt_new_secret()


CASES = {
    "pause-host-down": Cluster.finish_pause,
    "replace-host-down": replace,
    "secret-host-down": secret,
    "retire-host-down": Cluster.finish_retire,
}
