"""docs/upgrading.md."""

import filecmp
from pathlib import Path

from ..deployment import NODES, SERVICE
from . import guide
from .guide import CHANGE_BALANCER
from .operator import Operator
from .pages import steps
from .procedure import Procedure, State

UPGRADE = BUILD, REPLACE_BINARY, CHECK = steps(
    "upgrading.md", "With automatic failover", "cargo install", "scp", "metaq cluster health"
)


def upgrade(operator: Operator) -> None:
    _enter_clone(operator, is_old=False)
    _replace_binaries(operator)
    operator.follow(CHANGE_BALANCER, SERVICE)
    operator.follow(CHECK)


def go_back(operator: Operator) -> None:
    _enter_clone(operator, is_old=True)
    operator.follow(CHANGE_BALANCER, SERVICE)
    _replace_binaries(operator)
    operator.follow(CHECK)


def _enter_clone(operator: Operator, is_old: bool) -> None:
    guide.check_out(operator, is_old)
    operator.follow(guide.THREE_GROUPS)
    guide.name_the_bucket(operator)


def _replace_binaries(operator: Operator) -> None:
    operator.follow(BUILD)
    for host in operator.nodes:
        operator.follow(REPLACE_BINARY, host)
        service = operator.machines[host].service
        if not service or not filecmp.cmp(Path(f"/proc/{service.pid}/exe"), operator.release):
            raise AssertionError(f"{host} does not run {operator.release}")
        operator.traffic.await_sends()
    operator.await_elections()


PROCEDURES = [
    Procedure("upgrade", upgrade, [*UPGRADE, CHANGE_BALANCER], finds=State.LAST_RELEASE, slowed=NODES),
    Procedure("going-back", go_back, [*UPGRADE, CHANGE_BALANCER], leaves=State.LAST_RELEASE, slowed=NODES),
]
