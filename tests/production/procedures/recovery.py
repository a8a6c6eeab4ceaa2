"""docs/recovery.md."""

import shutil
import time
from collections.abc import Sequence
from pathlib import Path

from ..deployment import LIMIT_SECONDS, NODES, SERVICE, USER
from ..ordered_traffic import PLAIN
from . import guide
from .guide import CHANGE_BALANCER, CONNECT, HAPROXY_CFG, NODE_ENV
from .machine import DATA, ETC
from .operator import GROUPS, Operator
from .pages import steps
from .procedure import Procedure

PAGE = "recovery.md"
UNPACK, RECOVER, START_EMPTY, CHECK = steps(
    PAGE, "From a node's folder", "sudo mkdir", "sudo systemctl stop", "sudo systemctl start", "metaq cluster health"
)
(ALONE,) = steps(PAGE, "Serving from one node", "sudo systemctl stop")
RESTORE, APPLY_USERS = steps(PAGE, "From the bucket", "sudo", "metaq cluster apply")
(MOVE_ASIDE,) = steps(PAGE, "A node from before the recovery", "sudo mv")
(REHEARSE,) = steps(PAGE, "A rehearsal", "metaq store recover")
(ARCHIVE,) = steps(PAGE, "An archive of a node", "umask")
BY_HAND = DELETE_CONTROLLER, PROMOTE = steps(PAGE, "A recovery by hand", "sudo systemctl stop", "metaq broker promote")
(ADD_HOST,) = steps("security.md", "A further host", "metaq secure add")

FIRST, *OTHERS = NODES
# A setting of the replica groups, which each recovery has to keep.
SETTING, VALUE = "fileReservedTime", "168"


def from_a_survivor(operator: Operator) -> None:
    change_a_setting(operator)
    with operator.all_in_sync():
        _lose(operator, OTHERS)
    operator.follow(RECOVER, FIRST)
    _complete(operator, OTHERS)


def from_an_archive(operator: Operator) -> None:
    """Of one host, and unpacked on another. The empty nodes start first."""
    change_a_setting(operator)
    with operator.all_in_sync():
        copied = time.time()
        archive = _make_archive(operator, OTHERS[0])
    operator.traffic.await_working()
    _lose(operator, NODES)
    lost = time.time()

    operator.follow_at_each(START_EMPTY, OTHERS)
    shutil.copy(archive, operator.machines[FIRST].host.home)
    operator.follow(UNPACK, FIRST)
    operator.follow(RECOVER, FIRST)
    _complete(operator, [])
    operator.traffic.excuse_losses(copied, lost)


def from_a_snapshot(operator: Operator) -> None:
    """Of a running machine, which starts its node when it boots."""
    change_a_setting(operator)
    machine = operator.machines[FIRST]
    snapshot = str(machine.host.home / "snapshot")
    with operator.all_in_sync():
        copied = time.time()
        with machine.frozen():
            machine.host.run("cp", "--archive", str(DATA.parent), snapshot)
    operator.traffic.await_working()
    _lose(operator, NODES)
    lost = time.time()

    machine.host.run("mv", snapshot, str(DATA.parent))
    machine.start()
    operator.follow(RECOVER, FIRST)
    _complete(operator, OTHERS)
    operator.traffic.excuse_losses(copied, lost)


def with_other_peers(operator: Operator) -> None:
    change_a_setting(operator)
    with operator.all_in_sync():
        _lose(operator, OTHERS)
    successors = dict(zip(OTHERS, ("d", "e"), strict=True))
    for old, new in successors.items():
        operator.follow(ADD_HOST, d=new)
        operator.edit(NODE_ENV, rf"\b{old}:9876", f"{new}:9876")
        operator.edit(
            HAPROXY_CFG, rf"server {old}(\S*) {old} verifyhost {old}", rf"server {new}\1 {new} verifyhost {new}"
        )
    operator.nodes = [FIRST, *successors.values()]
    operator.follow(CHANGE_BALANCER, SERVICE)
    shutil.copy(operator.home / NODE_ENV, operator.machines[FIRST].file(ETC / "node.env"))

    operator.follow(RECOVER, FIRST)
    for name in successors.values():
        guide.install_node(operator, name)
    operator.metaq("context", "delete", "prod")
    operator.follow(CONNECT, b="d", c="e")
    _complete(operator, [])


def alone(operator: Operator) -> None:
    change_a_setting(operator)
    with operator.all_in_sync():
        _lose(operator, OTHERS)
    operator.follow(ALONE, FIRST)
    operator.traffic.await_working()
    operator.await_health_saying("one copy")
    _complete(operator, OTHERS)


def from_the_bucket(operator: Operator) -> None:
    change_a_setting(operator)
    copied = time.time()
    guide.back_up_to_a_bucket(operator)
    operator.traffic.await_working()
    _lose(operator, NODES)
    lost = time.time()

    operator.follow(RESTORE, FIRST)
    _complete(operator, OTHERS)
    operator.follow(APPLY_USERS)
    operator.traffic.excuse_losses(copied, lost)


def with_a_node_from_before(operator: Operator) -> None:
    change_a_setting(operator)
    gone, old = OTHERS
    operator.machines[old].kill()
    _lose(operator, [gone])
    operator.follow(RECOVER, FIRST)
    _complete(operator, [gone])

    node = operator.machines[old].launch()
    if not node.wait(LIMIT_SECONDS) or "from before the recovery" not in node.output():
        raise AssertionError(f"the old node has not exited with the reason: {node.tail()}")
    operator.machines[old].kill()
    operator.follow(MOVE_ASIDE, old)


def rehearse(operator: Operator) -> None:
    """The copy can reach the cluster, and must not disturb it."""
    owed = {send.body for send in operator.traffic.acknowledged[PLAIN] if not send.is_lost}
    operator.follow(ARCHIVE, FIRST)
    rehearse_with(operator, FIRST, "f", owed)


def rehearse_with(operator: Operator, source: str, outsider: str, owed: set[str]) -> None:
    """Starts one host's archive on another host, where it has to serve these messages."""
    archive = operator.machines[source].host.home / "node.tgz"
    machine = operator.machines[outsider]
    machine.host.run("mkdir", "copy")
    machine.host.run("tar", "-C", "copy", "--no-same-owner", "-xzf", str(archive))
    shutil.copytree(operator.machines[source].file(ETC), machine.file(ETC))
    operator.follow(REHEARSE, desk=machine.host)

    secure = operator.home / "secure"
    login = ["--user", "admin", "--secret-file", f"{secure}/admin.secret", "--tls-ca", f"{secure}/ca.pem"]
    tail = ["metaq", "tail", PLAIN, "--from", "begin", "--format", "{body}", "-n", "localhost:9876", *login]
    operator.wait(lambda: owed <= set(machine.host.run(*tail).splitlines()), "the copy to serve its messages")
    machine.stop()


def by_hand(operator: Operator) -> None:
    change_a_setting(operator)
    with operator.all_in_sync():
        _lose(operator, OTHERS)
    operator.follow(DELETE_CONTROLLER, FIRST)
    operator.follow_at_each(START_EMPTY, OTHERS)
    as_user = ["--user", USER, "--secret-file", f"secrets/{USER}"]
    operator.await_health_saying("the controllers wait for member")
    for group in GROUPS:
        if not operator.is_refused("broker", "promote", group, "--force", "--yes", *as_user):
            raise AssertionError("an ordinary user has promoted a member")
        operator.follow(PROMOTE, GROUP=group)
    _complete(operator, [])


def _make_archive(operator: Operator, host: str) -> Path:
    operator.follow(ARCHIVE, host)
    return operator.machines[host].host.home / "node.tgz"


def change_a_setting(operator: Operator) -> None:
    operator.metaq("cluster", "config", "set", "all", f"{SETTING}={VALUE}")


def _lose(operator: Operator, hosts: Sequence[str]) -> None:
    for host in hosts:
        operator.machines[host].lose_disk()


def _complete(operator: Operator, empty_hosts: Sequence[str]) -> None:
    for host in empty_hosts:
        operator.follow(START_EMPTY, host)
    operator.await_elections()
    operator.follow(CHECK)
    check_the_setting(operator)


def check_the_setting(operator: Operator) -> None:
    for group in GROUPS:
        if VALUE not in (shown := operator.metaq("cluster", "config", group, "--key", SETTING)).split():
            raise AssertionError(f"{group} has lost its setting: {shown}")


PROCEDURES = [
    Procedure("survivor", from_a_survivor, [RECOVER, START_EMPTY, CHECK], slowed=NODES),
    Procedure("archive", from_an_archive, [ARCHIVE, UNPACK, RECOVER, START_EMPTY, CHECK], slowed=NODES),
    Procedure("snapshot", from_a_snapshot, [RECOVER, START_EMPTY, CHECK], slowed=NODES),
    Procedure("alone", alone, [ALONE, START_EMPTY, CHECK], slowed=NODES),
    Procedure("from-bucket", from_the_bucket, [RESTORE, START_EMPTY, CHECK, APPLY_USERS], slowed=NODES),
    Procedure("node-from-before", with_a_node_from_before, [RECOVER, MOVE_ASIDE], slowed=NODES),
    Procedure("by-hand", by_hand, BY_HAND, slowed=NODES),
    Procedure("rehearsal", rehearse, [ARCHIVE, REHEARSE]),
    Procedure("other-peers", with_other_peers, [ADD_HOST, RECOVER, CHECK], leaves=None, slowed=[FIRST, "d", "e"]),
]
