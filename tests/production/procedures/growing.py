"""docs/growing.md."""

import shutil
import time

from ..deployment import NODES, SERVICE
from ..ordered_traffic import ORDERED, PLAIN
from ..replica_groups import ReplicaGroups
from .guide import CHANGE_BALANCER, CHANGE_NODE_ENV, NODE_ENV
from .machine import assignments
from .operator import SPARE_HOSTS, Operator
from .pages import steps
from .procedure import Procedure, State

PAGE = "growing.md"
(SHOW_GROUPS,) = steps(PAGE, "Growing and shrinking", "metaq cluster groups")
GROW = THREE_GROUPS, FILL = steps(PAGE, "More replica groups on the same hosts", "sed", "metaq cluster health")
ELSEWHERE = ADD_HOST, FILL_ELSEWHERE = steps(
    PAGE, "A replica group on other hosts", "metaq secure add", "metaq broker init"
)
SHRINK = REPLACE, RETIRE, TWO_GROUPS = steps(
    PAGE, "Retiring a replica group", "metaq broker replace", "metaq broker retire", "sed"
)

APART = "broker-d"


def add_groups(operator: Operator) -> None:
    operator.follow(THREE_GROUPS)
    operator.follow(CHANGE_BALANCER, SERVICE)
    operator.follow_at_each(CHANGE_NODE_ENV)
    operator.follow(FILL)
    operator.follow(SHOW_GROUPS)
    operator.traffic.await_sends()
    cluster = ReplicaGroups(operator.deployment)
    cluster.await_spread()
    for topic in (ORDERED, PLAIN):
        operator.wait(lambda: _is_at_all_groups(cluster, topic), f"messages of {topic} at each replica group")  # noqa: B023


def _is_at_all_groups(cluster: ReplicaGroups, topic: str) -> bool:
    try:
        cluster.check_all_have_messages(topic)
    except AssertionError as problem:
        raise RuntimeError(problem) from None
    return True


def add_a_group_on_other_hosts(operator: Operator) -> None:
    """Then a secret is revoked while that whole group is down."""
    environment = assignments((operator.home / NODE_ENV).read_text())
    settings = " ".join(f"{key}={value}" for key, value in environment.items() if key.startswith("METAQ_SET_"))
    lines = {}
    for name in SPARE_HOSTS:
        printed = operator.follow(ADD_HOST, d=name)
        line = next(row for row in printed.splitlines() if row.startswith(f"{name} ")).removeprefix(name)
        host = operator.machines[name].host
        shutil.copytree(operator.home / "secure" / name, host.home / "secure" / name)
        lines[host] = f"{settings} {line}"

    def start_group() -> None:
        for host, line in lines.items():
            operator.serve(host, line)

    start_group()
    operator.host_of_master(APART)
    operator.follow(FILL_ELSEWHERE)
    operator.traffic.await_working()

    def sends(secret: str) -> bool:
        return not operator.is_refused("send", "Apart", "x", "--user", "leaver", "--secret-file", secret)

    (operator.home / "leaver.old").write_text(operator.metaq("user", "create", "leaver"))
    operator.metaq("acl", "grant", "leaver", "Pub", "Topic:*")
    operator.metaq("topic", "create", "Apart", "--queues", "1", "--broker", APART)
    operator.wait(lambda: sends("leaver.old"), "the secret to work")
    for name in SPARE_HOSTS:
        operator.machines[name].stop()
    (operator.home / "leaver.new").write_text(operator.metaq("user", "update", "leaver", "--reset-secret"))
    start_group()

    def has_caught_up() -> bool:
        if sends("leaver.old"):
            raise AssertionError(f"the revoked secret works at {APART}")
        return sends("leaver.new")

    operator.wait(has_caught_up, "the new secret to work")
    operator.metaq("topic", "delete", "Apart", "--yes")


def retire_a_group(operator: Operator) -> None:
    operator.follow(REPLACE)
    replaced = time.time()
    operator.traffic.check_log()
    operator.traffic.await_consumers()
    operator.follow(RETIRE)
    # The group's consumed messages have left with it.
    operator.traffic.excuse_losses(0, replaced)
    operator.follow(TWO_GROUPS)
    operator.follow_at_each(CHANGE_NODE_ENV)


PROCEDURES = [
    Procedure("more-groups", add_groups, [*GROW, SHOW_GROUPS, CHANGE_NODE_ENV], finds=State.ONE_GROUP, slowed=NODES),
    Procedure("retired-group", retire_a_group, [*SHRINK, CHANGE_NODE_ENV], leaves=None),
    Procedure("group-elsewhere", add_a_group_on_other_hosts, ELSEWHERE, finds=State.ONE_GROUP, leaves=None),
]
