"""The table: where each row has its masters, and which packets it drops."""

from dataclasses import dataclass
from fnmatch import fnmatchcase

from ..deployment import SERVICE

BROKERS = ("broker-a", "broker-b", "broker-c")
CLIENT_PORTS = {"broker-a": 10911, "broker-b": 11011}
NAMESERVER_PORT, GRPC_PORT, CHECK_PORT = 9876, 8081, 5557
SMALL_PACKET_BYTES = 1400
# Rows name the nodes by these parts. The first has the controllers' leader and the clients' connections.
FIRST, SECOND, THIRD = PARTS = ("first", "second", "third")


@dataclass(frozen=True)
class Cut:
    ends: tuple[str, str]
    # At the second end. Without one, all ports are cut.
    port: int | None = None
    # Only the packets from the first end to the second are dropped.
    is_one_way: bool = False
    # Only the packets above SMALL_PACKET_BYTES are dropped, as with a wrong MTU.
    spares_small: bool = False


@dataclass(frozen=True)
class Row:
    # The node of each replica group's master, in the order of BROKERS.
    masters: tuple[str, ...]
    cut: Cut

    def ends_have_to_be_stoppable(self) -> bool:
        """A master at one end of a cut between nodes loses its slave at the other, so the rest is not whole."""
        return SERVICE in self.cut.ends or not set(self.masters) & set(self.cut.ends)


def _of_balancer(name: str, masters: tuple[str, ...], node: str) -> dict[str, Row]:
    broker = BROKERS[masters.index(node) if node in masters else 0]
    cuts = {
        "all": Cut((SERVICE, node)),
        "to-host": Cut((SERVICE, node), is_one_way=True),
        "from-host": Cut((node, SERVICE), is_one_way=True),
        "large": Cut((SERVICE, node), spares_small=True),
        "large-to-host": Cut((SERVICE, node), is_one_way=True, spares_small=True),
        "large-from-host": Cut((node, SERVICE), is_one_way=True, spares_small=True),
        **{str(port): Cut((SERVICE, node), port) for port in (NAMESERVER_PORT, GRPC_PORT, CHECK_PORT)},
        "client-port": Cut((SERVICE, node), CLIENT_PORTS[broker]),
    }
    return {f"{name}-{kind}": Row(masters, cut) for kind, cut in cuts.items()}


_THREE_OTHER = _of_balancer("three-other", (SECOND, FIRST, THIRD), FIRST)
ROWS = {
    **_of_balancer("one-master", (FIRST,), FIRST),
    **_of_balancer("one-other", (FIRST,), SECOND),
    "one-nodes": Row((FIRST,), Cut((SECOND, THIRD))),
    **_of_balancer("three-master", PARTS, FIRST),
    # These reach the sections of haproxy-groups.cfg. The others are the same as at the master of broker-a.
    **{f"three-other-{cut}": _THREE_OTHER[f"three-other-{cut}"] for cut in ("all", "large", "5557", "client-port")},
    # With a host that has no master
    "three-idle-all": Row((FIRST, THIRD, THIRD), Cut((SERVICE, SECOND))),
    "three-nodes": Row(PARTS, Cut((FIRST, SECOND))),
    "three-nodes-large": Row(PARTS, Cut((FIRST, SECOND), spares_small=True)),
}
SHORT = ["one-master-all", "one-nodes", "three-master-8081", "three-other-client-port"]


def matching(patterns: list[str]) -> list[str]:
    return [name for name in ROWS if any(fnmatchcase(name, pattern) for pattern in patterns)]
