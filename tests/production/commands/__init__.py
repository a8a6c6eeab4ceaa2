"""Commands that are killed half-way and repeated, or run with a host down, under ordered traffic."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path

from harness.report import Report

from ..deployment import Plan, hosts_for
from ..load import JAVA_GRPC, JAVA_REMOTING
from ..ordered_traffic import OrderedTraffic
from . import host_down, killed, stored
from .cluster import Cluster

TARGET = "production"
REST_SECONDS = 0.3


@dataclass(frozen=True)
class Series:
    """Cases that run in turn on one deployment."""

    name: str
    prepare: Callable[[Cluster], None]
    cases: Mapping[str, Callable[[Cluster], None]]


SERIES = [
    Series("killed", killed.prepare, killed.CASES),
    Series("host-down", host_down.prepare, host_down.CASES),
]


def matching(patterns: list[str]) -> list[str]:
    return [name for series in SERIES for name in series.cases if any(fnmatchcase(name, it) for it in patterns)]


def play(names: list[str], plan: Plan, report: Report, directory: Path) -> None:
    # Only an emptied replica group can be retired.
    names = names + [name.replace("retire", "replace") for name in names]
    for series in SERIES:
        if cases := {name: case for name, case in series.cases.items() if name in names}:
            began = time.monotonic()
            _play_series(replace(series, cases=cases), replace(plan, groups=3), report, directory / series.name)
            print(f"{series.name} took {time.monotonic() - began:.0f} s")


def _play_series(series: Series, plan: Plan, report: Report, directory: Path) -> None:
    with (
        hosts_for(plan, directory) as deployment,
        OrderedTraffic(deployment, [JAVA_REMOTING, JAVA_GRPC], REST_SECONDS) as traffic,
    ):
        cluster = Cluster(deployment, traffic)
        # A retired replica group cannot be read, so the log is judged after each case.
        log = stored.Log(deployment, traffic)
        judge = [traffic.await_working, traffic.check_order, log.check, cluster.await_usual_health]
        steps = [
            ("starts", deployment.start, partial(series.prepare, cluster), *judge),
            *((name, partial(case, cluster), *judge) for name, case in series.cases.items()),
            ("ends-whole", cluster.heal, *judge),
            ("all-consumed", traffic.stop_sending, traffic.await_consumers, traffic.check_order),
        ]
        report.run_in_turn(TARGET, series.name, steps)
        counts = {topic: len(bodies) for topic, bodies in traffic.acknowledged.items()}
        print(f"acknowledged: {counts}; failed sends, also those in the pauses: {traffic.failed}")
