"""The cases: which fault each brings about, and how long it lasts."""

import json
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from .deployment import ASYNC_FLUSH, Deployment
from .load import PYTHON_GRPC, Load
from .node import Node

SLOW_NAME_SECONDS = 3
STALE_NAME_SECONDS = 5
BALANCER_HOLDS_NAME_SECONDS = 30
# Above the limits for forced cleaning and for refusing sends.
FULL_PERCENT = 94


@dataclass(frozen=True)
class Case:
    # Gets the master.
    fault: Callable[[Deployment, Node], None]
    # The fault lasts at least so long, also if all clients work. The default has two route polls of the Java client.
    hold_seconds: float = 60
    service_address: bool = False
    starts_with_old_binary: bool = False
    settings: Mapping[str, str] = field(default_factory=dict)
    prepare: Callable[[Load], None] = lambda _: None
    # The libraries that need not go on before the repair.
    excused: tuple[str, ...] = ()


def cut_off_slave(deployment: Deployment, master: Node) -> None:
    deployment.cut_off(next(node for node in deployment.nodes.values() if node is not master))


def upgrade(deployment: Deployment, master: Node) -> None:
    """Before each stop and at the end, health has to name exactly the members that do not fsync."""

    def check_health() -> None:
        deployment.await_whole()
        members = [row["address"] for row in json.loads(deployment.metaq("cluster", "list", "--json"))]
        setting = ("-k", "flushDiskType", "--format", "{value}")
        unsynced = {at for at in members if "ASYNC_FLUSH" in deployment.metaq("cluster", "config", at, *setting)}
        health = json.loads(deployment.metaq("cluster", "health", "--json"))
        rows = [row for row in health if "a power cut can lose" in row["what"]]
        if {at for at in members if any(at in row["what"] for row in rows)} != unsynced:
            raise AssertionError(f"ASYNC_FLUSH is in effect at {sorted(unsynced)}, and health says {rows}")
        is_mixed = 0 < len(unsynced) < len(members)
        warns = any(row["state"] == "warning" for row in rows)
        if warns != is_mixed or any("flushDiskType" in row["what"] for row in health):
            raise AssertionError(f"with ASYNC_FLUSH at {sorted(unsynced)}, health says {health}")

    deployment.restart_in_turn(master, check_health)
    check_health()


def send_unread_segments(load: Load) -> None:
    load.send_backlog(count=300, size=100_000)


def fill_disk(deployment: Deployment, master: Node) -> None:
    master.fill_disk(FULL_PERCENT)
    deployment.await_master(lambda now, _: now is not master, "the full master to hand over")


def slow_names(deployment: Deployment, _master: Node) -> None:
    _stop_all(deployment)
    deployment.slow_names(SLOW_NAME_SECONDS)
    _start_all(deployment)
    _lose_master_once_whole(deployment)


def short_names(deployment: Deployment, master: Node) -> None:
    deployment.hide_names_from_balancer()
    time.sleep(BALANCER_HOLDS_NAME_SECONDS + 10)
    master.kill()


def stale_names(move: Callable[[Deployment], None]) -> Callable[[Deployment, Node], None]:
    def fault(deployment: Deployment, _master: Node) -> None:
        _stop_all(deployment)
        move(deployment)
        _start_all(deployment)
        time.sleep(STALE_NAME_SECONDS)
        deployment.publish_names()
        _lose_master_once_whole(deployment)

    return fault


def _stop_all(deployment: Deployment) -> None:
    for node in deployment.nodes.values():
        node.stop()


def _start_all(deployment: Deployment) -> None:
    for node in deployment.nodes.values():
        node.start(deployment.plan.binary)


def _lose_master_once_whole(deployment: Deployment) -> None:
    """A cluster can serve although some of its links are wrong. The next election shows that."""
    deployment.await_whole()
    deployment.master().kill()


_EITHER_WAY = {
    # Python's SDK has no keep-alive, so it waits for the kernel to give up its connection.
    "silent-master": Case(Deployment.silence, excused=(PYTHON_GRPC,)),
    "cut-off-master": Case(Deployment.cut_off),
    # A NameServer drops a broker that it has not heard from for 120 s. Then comes a route poll.
    "cut-off-slave": Case(cut_off_slave, hold_seconds=160),
    "killed-master": Case(lambda _, master: master.kill()),
    "full-disk": Case(fill_disk, hold_seconds=35, prepare=send_unread_segments),
    "rolling-restart": Case(Deployment.restart_in_turn, hold_seconds=35),
}
CASES = {
    **_EITHER_WAY,
    **{f"{name}-service": replace(case, service_address=True, excused=()) for name, case in _EITHER_WAY.items()},
    "silent-master-async": replace(_EITHER_WAY["silent-master"], settings=ASYNC_FLUSH),
    "killed-master-async": replace(_EITHER_WAY["killed-master"], settings=ASYNC_FLUSH),
    "slow-names": Case(slow_names, hold_seconds=0),
    "stale-names": Case(stale_names(Deployment.renew_addresses), hold_seconds=0),
    "stale-names-service": Case(stale_names(Deployment.renew_addresses), hold_seconds=0, service_address=True),
    "short-names-service": Case(short_names, hold_seconds=0, service_address=True),
    "rotated-names": Case(stale_names(Deployment.rotate_addresses), hold_seconds=0),
    "rolling-upgrade": Case(upgrade, hold_seconds=35, starts_with_old_binary=True),
}
SHORT = ["silent-master-service", "cut-off-master-service"]
MANUAL = [f"{fault}-master{way}" for way in ("-service", "") for fault in ("killed", "silent", "cut-off")]
