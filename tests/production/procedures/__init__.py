"""The manual's procedures on the secure set-up, each step as its page gives it."""

from collections.abc import Callable
from pathlib import Path

from harness.report import Report

from ..deployment import Plan, hosts_for
from . import recovery, secrets
from .operator import Operator

PROCEDURES: dict[str, Callable[[Operator], None]] = {
    "one-survivor": recovery.from_one_survivor,
    "no-survivor": recovery.from_a_backup,
    "new-disk": recovery.replace_a_disk,
    "new-machine": recovery.move_a_node,
    "security-on": secrets.turn_security_on,
    "new-ca": secrets.rotate_the_ca,
    "new-secrets": secrets.rotate_secrets,
}


def play(names: list[str], plan: Plan, report: Report, directory: Path) -> None:
    for name in names:
        with hosts_for(plan, directory / name) as deployment:
            operator = Operator(deployment)
            if report.run("production", name, "steps", deployment.start_names, lambda: PROCEDURES[name](operator)):  # noqa: B023
                report.run("production", name, "survives-an-election", operator.restart_master)
                report.run("production", name, "nothing-lost", operator.read_back)
