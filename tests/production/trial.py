"""Plays one case on a deployment of its own: load, fault, repair, and the count of what is left."""

import time
from collections.abc import Callable
from pathlib import Path

from harness.report import Report

from . import figures
from .cases import Case
from .deployment import LIMIT_SECONDS, Deployment, Plan, hosts_for
from .load import Load, Shape

TARGET = "production"


def play(name: str, case: Case, plan: Plan, shape: Shape, report: Report, directory: Path) -> figures.Outcome | None:
    with hosts_for(plan, directory) as deployment, Load(deployment, shape) as load:
        trial = Trial(name, case, deployment, load, report)
        outcome = trial.play()
        if not trial.passed:
            for node in deployment.nodes.values():
                node.kill()
                node.save_disk()
        return outcome


class Trial:
    def __init__(self, name: str, case: Case, deployment: Deployment, load: Load, report: Report) -> None:
        self.name = name
        self.case = case
        self.deployment = deployment
        self.load = load
        self.report = report
        self.passed = True
        self._fault = time.time()
        self._counts: tuple[int, int] | None = None

    def play(self) -> figures.Outcome | None:
        load = self.load
        if not self._check("starts", self.deployment.start, load.start, lambda: self.case.prepare(load)):
            return None
        self._check("clients-go-on", self._bring_about_fault, self._await_clients)
        repair = time.time()
        self._check("heals", self.deployment.heal, self.deployment.await_whole, self._await_all_clients)
        timeline = figures.Timeline(self._fault, repair, time.time())
        load.stop_sending()
        self._check("nothing-lost", self._read_back)
        self._check("all-consumed", load.await_consumers)
        figures.log_failures(load)
        rows = [figures.measure(pair, load.owed(pair), timeline) for pair in load.pairs]
        print(f"\n{figures.by_client(rows)}\n")
        return figures.Outcome(self.name, rows, *self._counts) if self._counts else None

    def _check(self, check: str, *actions: Callable[[], object]) -> bool:
        passed: bool = self.report.run(TARGET, self.name, check, *actions)
        self.passed &= passed
        return passed

    def _bring_about_fault(self) -> None:
        master = self.deployment.master()
        self._fault = time.time()
        print(f"{self.name}: the fault begins at {figures.clock(self._fault)}; the master is {master.name}")
        self.case.fault(self.deployment, master)

    def _await_clients(self) -> None:
        time.sleep(self.case.hold_seconds)
        bound = [pair for pair in self.load.pairs if pair.library not in self.case.excused]
        self.load.await_working(bound, max(LIMIT_SECONDS - self.case.hold_seconds, LIMIT_SECONDS / 4))

    def _await_all_clients(self) -> None:
        # TCP doubles its wait at each retransmission, up to 120 s.
        self.load.await_working(self.load.pairs, LIMIT_SECONDS + 120)

    def _read_back(self) -> None:
        acknowledged, lost = self.load.read_back()
        self._counts = acknowledged, len(lost)
        if lost:
            raise AssertionError(f"{len(lost)} of {acknowledged} acknowledged messages are lost: {lost[:10]}")
