"""Lite topics at two replica groups behind the service address, whose masters are killed in turn."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from harness.report import Report

from ..deployment import Deployment, Plan, hosts_for
from ..replica_groups import ReplicaGroups
from . import pauses
from .traffic import PARENT, LiteTraffic

TARGET, CASE = "production", "lite"
# The balancer sends all gRPC connections to the master of broker-a. So the clients keep theirs at the first election,
# and lose them at the second.
BROKERS = ["broker-b", "broker-a"]


def play(plan: Plan, report: Report, directory: Path) -> None:
    with hosts_for(replace(plan, groups=len(BROKERS)), directory) as deployment, LiteTraffic(deployment) as traffic:
        cluster = Elections(deployment)
        steps: dict[str, list[Callable[[], object]]] = {
            "starts": [deployment.start, cluster.await_spread, traffic.start]
        }
        for broker in BROKERS:
            steps[f"{broker}-loses-its-master"] = [partial(cluster.kill_master, broker)]
            steps[f"{broker}-gets-it-back"] = [partial(cluster.restart, broker), cluster.await_spread]
        if all(report.run(TARGET, CASE, name, *actions, traffic.await_working) for name, actions in steps.items()):
            end = time.time()
            traffic.stop_sending()
            report.run(TARGET, CASE, "all-consumed", traffic.await_consumers)
            report.run(TARGET, CASE, "in-order", traffic.check_order)
            report.run(TARGET, CASE, "only-their-names", traffic.check_names)
            # While clients keep their connections, a new master need not wait for them to send their sets again.
            report.run(
                TARGET, CASE, "sets-follow-the-master", partial(traffic.check_prompt, cluster.elected[BROKERS[0]])
            )
            report.run(TARGET, CASE, "both-groups-have-names", partial(cluster.check_all_have_messages, PARENT))
            report.run(TARGET, CASE, "ends-clean", cluster.await_healthy)
            print(f"\n{pauses.table(traffic, cluster.events, end)}\n")
            print(f"acknowledged: {sum(len(sender.acknowledged) for sender in traffic.senders):,}")
        traffic.log_failures(deployment.client.home / "failed-calls.log")


class Elections(ReplicaGroups):
    def __init__(self, deployment: Deployment) -> None:
        super().__init__(deployment)
        # The time of each kill and return, by its title.
        self.events: dict[str, float] = {}
        # When each replica group was seen to have its new master.
        self.elected: dict[str, float] = {}

    def kill_master(self, broker: str) -> None:
        self.events[f"{broker}: master killed"] = time.time()
        super().kill_master(broker)
        self.elected[broker] = time.time()

    def restart(self, broker: str) -> None:
        self.events[f"{broker}: it returns"] = time.time()
        self.deployment.heal()
        self.deployment.await_whole()
