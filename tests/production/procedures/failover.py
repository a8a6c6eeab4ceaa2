"""docs/failover.md, and the new disks and nodes of docs/growing.md."""

import json

from ..deployment import NODES, SERVICE
from . import guide, recovery
from .guide import CHANGE_BALANCER, CHANGE_NODE_ENV, CONNECT, INSTALL_NODE, NODE_ENV
from .operator import GROUPS, Operator
from .pages import steps
from .procedure import Procedure, State

PAGE, NODES_PAGE = "failover.md", "growing.md"
(SWITCH_OVER,) = steps(PAGE, "Switch-over", "metaq broker promote")
(NEW_DISK,) = steps(NODES_PAGE, "A new disk", "sudo systemctl start")
MOVE = PREPARE_HOST, EXCHANGE_CONTROLLERS, FORGET, DROP_HOST = steps(
    NODES_PAGE, "Another host", "metaq secure add", "metaq cluster controllers --add", "metaq broker forget", "sed"
)
(RESTART,) = steps(NODES_PAGE, "Growing a single node", "scp")
OFF_AND_ON = MANUAL, FAILOVER_OFF, FAILOVER_ON = steps(
    PAGE, "Turning failover off", "metaq broker manual", "echo", "sed"
)
# The page says to repeat `--add` until the new controller has caught up.
ADD_ATTEMPTS = 5


def switch_over(operator: Operator) -> None:
    before = operator.host_of_master()
    operator.follow(SWITCH_OVER)
    if operator.host_of_master() == before:
        raise AssertionError(f"the master is still on {before}")


def replace_a_disk(operator: Operator) -> None:
    host = operator.host_of_master()
    operator.machines[host].lose_disk()
    operator.follow(NEW_DISK, host, OTHER=operator.other_than(host))


def move_a_node(operator: Operator) -> None:
    operator.follow(PREPARE_HOST)
    operator.follow(CHANGE_BALANCER, SERVICE)
    guide.install_node(operator, "d")

    rows = json.loads(operator.metaq("cluster", "list", "--json"))
    old_ids = {row["broker"]: str(row["memberId"]) for row in rows if row["address"].startswith("c:")}
    for repeats in reversed(range(ADD_ATTEMPTS)):
        try:
            operator.follow(EXCHANGE_CONTROLLERS, "c")
            break
        except RuntimeError as problem:
            if not repeats or "d:9876 has not caught up in time" not in str(problem):
                raise
    operator.nodes = ["a", "b", "d"]
    for group in GROUPS:
        operator.follow(FORGET, GROUP=group, OLD_ID=old_ids[group])

    operator.follow(DROP_HOST)
    operator.follow(CHANGE_BALANCER, SERVICE)
    operator.follow_at_each(CHANGE_NODE_ENV, ["a", "b"])


def grow_a_single_node(operator: Operator) -> None:
    first, *others = operator.nodes = list(NODES)
    operator.edit(
        NODE_ENV, r"--nameserver \S+ --advertise \S+", "--peers " + ";".join(f"{name}:9876" for name in NODES)
    )
    operator.follow(RESTART, first)
    for name in others:
        guide.install_node(operator, name)
    operator.follow(CONNECT)


def turn_failover_off_and_on(operator: Operator) -> None:
    recovery.change_a_setting(operator)
    for group in GROUPS:
        operator.follow(MANUAL, GROUP=group)
    operator.follow(FAILOVER_OFF)
    _restart_slaves_first(operator)
    operator.traffic.await_working()
    operator.await_clean_health()
    recovery.check_the_setting(operator)
    if (flags := set(operator.metaq("cluster", "groups", "--format", "{failover}").split())) != {"no"}:
        raise AssertionError(f"the replica groups show this under FAILOVER: {flags}")

    operator.follow(FAILOVER_ON)
    _restart_slaves_first(operator)
    operator.await_elections()
    operator.await_clean_health()
    recovery.change_a_setting(operator)


def _restart_slaves_first(operator: Operator) -> None:
    masters = list(operator.masters().values())
    operator.follow_at_each(RESTART, sorted(operator.nodes, key=masters.count))


PROCEDURES = [
    Procedure("switch-over", switch_over, [SWITCH_OVER], slowed=NODES),
    Procedure("new-disk", replace_a_disk, [NEW_DISK], slowed=NODES),
    Procedure("failover-off", turn_failover_off_and_on, [*OFF_AND_ON, RESTART], slowed=NODES),
    Procedure("another-host", move_a_node, [*MOVE, CHANGE_BALANCER], leaves=None, slowed=[*NODES, "d"]),
    Procedure("single-node", grow_a_single_node, [RESTART, INSTALL_NODE], finds=State.ONE_NODE, slowed=NODES),
]
