"""The manual's procedures on the production set-up, with the lines of their pages, while foreign clients run."""

import contextlib
import fnmatch
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from harness.report import Report

from ..deployment import Plan, hosts_for
from ..load import JAVA_GRPC, JAVA_REMOTING
from ..ordered_traffic import OrderedTraffic
from ..trial import TARGET
from . import failover, growing, guide, recovery, security, standby, upgrading
from .operator import Operator
from .procedure import Procedure, State

# In an order in which most find the cluster that they need.
_PAGES = (guide, security, recovery, failover, upgrading, growing, standby)
PROCEDURES = [it for page in _PAGES for it in page.PROCEDURES]
SHORT = ["new-ca", "survivor"]
# Between two sends of each of the four producers.
REST_SECONDS = 0.25


@dataclass(frozen=True)
class Run:
    procedure: Procedure
    slow_host: str | None = None

    @property
    def name(self) -> str:
        return f"{self.procedure.name}-slow-{self.slow_host}" if self.slow_host else self.procedure.name

    @property
    def needs_last_release(self) -> bool:
        return State.LAST_RELEASE in (self.procedure.finds, self.procedure.leaves)

    @property
    def needs_standby(self) -> bool:
        return self.procedure.finds is State.WITH_STANDBY


_SLOW_HOSTS = sorted({host for it in PROCEDURES for host in it.slowed})
RUNS = [Run(it) for it in PROCEDURES] + [
    Run(it, host) for host in _SLOW_HOSTS for it in PROCEDURES if host in it.slowed
]


def matching(patterns: Sequence[str]) -> list[Run]:
    """In the order of the patterns."""
    found = {run.name: run for pattern in patterns for run in RUNS if fnmatch.fnmatchcase(run.name, pattern)}
    return list(found.values())


def play(runs: Sequence[Run], plan: Plan, old_commit: str, report: Report, directory: Path) -> None:
    """A run takes over the cluster of the one before, if that has passed and has left the right state."""
    waiting = list(runs)
    while waiting:
        first = waiting[0]
        with _hosts(plan, old_commit, directory / first.name) as operator:
            state = _set_up(operator, first, report)
            if not state:
                waiting.pop(0)
            while waiting and waiting[0].procedure.finds is state:
                state = _play(operator, waiting.pop(0), report)


@contextlib.contextmanager
def _hosts(plan: Plan, old_commit: str, directory: Path) -> Iterator[Operator]:
    with (
        hosts_for(plan, directory) as deployment,
        OrderedTraffic(deployment, [JAVA_REMOTING, JAVA_GRPC], REST_SECONDS) as traffic,
    ):
        yield Operator(deployment, traffic, old_commit)


def _set_up(operator: Operator, run: Run, report: Report) -> State | None:
    state = run.procedure.finds
    actions = [lambda: guide.set_up(operator, state)]
    if state is State.WITH_STANDBY:
        actions.append(lambda: standby.set_up(operator))
    return state if _timed(report, run, "set-up", *actions) else None


def _play(operator: Operator, run: Run, report: Report) -> State | None:
    traffic = operator.traffic
    checks: dict[str, list[Callable[[], object]]] = {
        "steps": [lambda: _take_steps(operator, run)],
        "ends-clean": [operator.await_clean_health],
        "survives-an-election": [lambda: _kill_a_master(operator), operator.await_clean_health],
        "nothing-lost": [traffic.check_log, traffic.await_working, traffic.check_order],
    }
    has_passed = all(_timed(report, run, check, *actions) for check, actions in checks.items())
    return run.procedure.leaves if has_passed else None


def _take_steps(operator: Operator, run: Run) -> None:
    operator.followed.clear()
    with operator.slowing(run.slow_host):
        run.procedure.action(operator)
        operator.await_elections()
    operator.traffic.await_sends()
    if skipped := [str(step) for step in run.procedure.steps if step not in operator.followed]:
        raise AssertionError(f"these lines were not run: {'; '.join(skipped)}")


def _kill_a_master(operator: Operator) -> None:
    host = operator.host_of_master()
    operator.machines[host].kill()
    operator.wait(lambda: not {None, host} & set(operator.masters().values()), "new masters")
    operator.traffic.await_sends()
    operator.machines[host].start()


def _timed(report: Report, run: Run, check: str, *actions: Callable[[], object]) -> bool:
    began = time.monotonic()
    has_passed: bool = report.run(TARGET, run.name, check, *actions)
    print(f"  {time.monotonic() - began:.0f} s")
    return has_passed
