"""Hours of mixed load with elections. The nodes never restart, so whatever grows in them shows."""

import itertools
import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from dataclasses import dataclass, replace
from pathlib import Path

from harness.report import Report

from ..deployment import Deployment, Plan, hosts_for
from ..node import Node
from ..trial import TARGET
from .audits import Audits
from .gauges import Gauges
from .traffic import MixedTraffic

NAME = "soak"
FAULT_SECONDS = 15
SETTINGS = {
    "enablePropertyFilter": "true",
    "recallMessageEnable": "true",
    "metricsExporterType": "PROM",
    # Nothing expires by age within an hour. The load fills 3 % of a disk between two passes, so this leaves it room.
    "diskSpaceCleanForciblyRatio": "70",
    # Nobody redrives the dead letters.
    "keepUnreadMessages": "false",
}


@dataclass(frozen=True)
class Extent:
    minutes: float
    election_minutes: float
    # Messages a second: of the audits, and of each foreign producer.
    audit_rate: float
    foreign_rate: float


def switch_over(deployment: Deployment, _master: Node) -> None:
    deployment.metaq("broker", "promote", "broker-a", "--yes")


def for_a_while(fault: Callable[[Deployment, Node], None]) -> Callable[[Deployment, Node], None]:
    def bring_about(deployment: Deployment, master: Node) -> None:
        fault(deployment, master)
        time.sleep(FAULT_SECONDS)
        deployment.heal()

    return bring_about


ELECTIONS = {
    "switch-over": switch_over,
    "cut-off master": for_a_while(Deployment.cut_off),
    "silent master": for_a_while(Deployment.silence),
}


def elect(deployment: Deployment, seconds: float, stopping: threading.Event) -> None:
    began = time.monotonic()
    for number, (name, fault) in enumerate(itertools.cycle(ELECTIONS.items())):
        if stopping.wait(began + (number + 0.5) * seconds - time.monotonic()):
            return
        before = deployment.master()
        fault(deployment, before)
        deployment.await_whole()
        after = deployment.master()
        print(f"minute {(time.monotonic() - began) / 60:.0f}: {name}, from {before.name} to {after.name}")
        if after is before:
            raise AssertionError(f"the master is still {before.name}")


def play(plan: Plan, extent: Extent, report: Report, directory: Path) -> None:
    plan = replace(plan, settings={**SETTINGS, **plan.settings})
    with hosts_for(plan, directory) as deployment, MixedTraffic(deployment, extent.foreign_rate) as traffic:
        audits, gauges, stopping = Audits(deployment, extent.audit_rate), Gauges(deployment), threading.Event()

        def run() -> None:
            jobs = [audits.run, gauges.run, *traffic.jobs()]
            with ThreadPoolExecutor(len(jobs) + 1) as pool:
                running = [pool.submit(job, stopping) for job in jobs]
                running.append(pool.submit(elect, deployment, extent.election_minutes * 60, stopping))
                try:
                    wait(running, extent.minutes * 60, FIRST_EXCEPTION)
                finally:
                    stopping.set()
            for job in running:
                job.result()

        if not report.run(TARGET, NAME, "starts", deployment.start, traffic.start):
            return
        report.run(TARGET, NAME, "runs", run)
        report.run(TARGET, NAME, "audits-hold", audits.check)
        report.run(TARGET, NAME, "all-consumed", traffic.check)
        report.run(TARGET, NAME, "retention-deletes", gauges.check_retention)
        report.run(TARGET, NAME, "levels-off", gauges.check_growth)
