"""Every client's kinds of consumers side by side, as new groups at three replica groups, with one election."""

import json
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from harness.ledger import LATE_SECONDS, Phase
from harness.report import Report

from ..deployment import LIMIT_SECONDS, Plan, hosts_for
from ..replica_groups import ReplicaGroups
from ..traffic import in_background
from . import delays
from .cells import TOPIC_OPTIONS, Cell
from .clients import KEYS, Clients

TARGET, CASE = "production", "matrix"
REPLICA_GROUPS = 3
QUEUES = 2
# No message counts as recent, as in a log that has outgrown the memory. So a new group does not begin at offset 0.
OLD_LOG = {"accessMessageInMemoryMaxRatio": "0"}
# The balancer sends all gRPC and NameServer connections to its master.
KILLED = "broker-a"
# A remoting client rebalances every 20 s.
SETTLE_SECONDS = 45
CALM_REST_SECONDS = 1


@dataclass(frozen=True)
class Extent:
    cells: list[Cell]
    phase_seconds: float
    # To each topic, at most, in the steady phase and the election.
    sends_per_second: float


def play(plan: Plan, extent: Extent, report: Report, directory: Path) -> None:
    plan = replace(plan, groups=REPLICA_GROUPS, settings={**OLD_LOG, **plan.settings})
    step = partial(report.run, TARGET, CASE)
    with hosts_for(plan, directory) as deployment, Clients(deployment, extent.cells) as clients:
        run = Run(clients, extent)
        if not step("starts", clients.start_agents, deployment.start, run.cluster.await_spread, run.prepare):
            return
        for cell in extent.cells:
            step(f"{cell.name}-starts", partial(run.join, cell))
        run.settle(Phase.START, SETTLE_SECONDS)

        step("calm", partial(run.send_singly, Phase.CALM))
        step("steady", partial(run.send_steadily, Phase.STEADY))
        run.settle(Phase.STEADY, LIMIT_SECONDS)
        step("no-finding", run.check_explain)

        step("election", run.elect)
        run.settle(Phase.ELECTION, LIMIT_SECONDS)
        step("calm-again", partial(run.send_singly, Phase.CALM_AGAIN))
        run.settle(Phase.CALM_AGAIN, SETTLE_SECONDS)
        step("no-finding-after-election", run.check_explain)

        for cell in clients.consumers:
            step(cell.name, clients.ledger(cell).check)
        print(f"\n{delays.table(clients)}\n")
        clients.write_log(deployment.client.home / "ledger.log")


class Run:
    def __init__(self, clients: Clients, extent: Extent) -> None:
        self.clients = clients
        self.extent = extent
        self.cluster = ReplicaGroups(clients.deployment)
        self.metaq = clients.deployment.metaq

    def prepare(self) -> None:
        """Creates the topics with their old messages, and the groups that need a setting."""
        for topic in self.clients.sends:
            self.metaq("topic", "create", topic, "--queues", str(QUEUES), *TOPIC_OPTIONS[topic])
        # A topic's first group would get the old messages.
        self.metaq("group", "create", "earlier")
        for topic in self.clients.sends:
            self.metaq("group", "reset", "earlier", topic, "--to", "end", "--yes")
            self.clients.start_producers(topic)
            for _ in range(2 * len(KEYS)):
                self.clients.send(topic, Phase.OLD)
            self.cluster.check_all_have_messages(topic)
        for cell in self.extent.cells:
            if cell.kind.group_options:
                self.metaq("group", "create", cell.name, *cell.kind.group_options)

    def join(self, cell: Cell) -> None:
        """Sends as soon as the consumer's start has returned, before it has asked every master."""
        self.clients.start_consumer(cell)
        for _ in range(REPLICA_GROUPS * QUEUES):
            self.clients.send(cell.kind.topic, Phase.START)

    def send_singly(self, phase: Phase) -> None:
        """Each message waits for the one before it. Otherwise it could end a long poll at the wrong master."""

        def send(topic: str) -> None:
            sent = self.clients.send(topic, phase)
            cells = [cell for cell in self.clients.consumers if cell.kind.topic == topic]
            wait_while(lambda: any(sent in self.clients.ledger(cell).missing(phase) for cell in cells), LATE_SECONDS)

        self._send_to_all(phase, send, CALM_REST_SECONDS)

    def send_steadily(self, phase: Phase) -> None:
        self._send_to_all(phase, partial(self.clients.send, phase=phase), 1 / self.extent.sends_per_second)

    def elect(self) -> None:
        """Kills the master amid sends. It stays down, because its return would move the master once more."""
        sending = in_background(self.send_steadily, Phase.ELECTION)
        try:
            time.sleep(self.extent.phase_seconds / 10)
            self.cluster.kill_master(KILLED)
        finally:
            sending.join()

        # A consumer that has got these has recovered in all queues.
        for topic in self.clients.sends:
            if not all(self.clients.send(topic, Phase.ELECTION).acknowledged for _ in KEYS):
                raise AssertionError(f"a send to {topic} fails after the election")

    def settle(self, phase: Phase, seconds: float) -> None:
        """Gives the consumers so long to get a phase's messages. The ledger judges them at the end."""
        wait_while(lambda: any(self.clients.ledger(cell).missing(phase) for cell in self.clients.consumers), seconds)

    def check_explain(self) -> None:
        causes = {}
        with (self.clients.deployment.client.home / "explain.log").open("a") as log:
            for cell in self.clients.consumers:
                explained = self.metaq("group", "explain", cell.name, "--json")
                log.write(explained)
                found = {finding["cause"] for finding in json.loads(explained)["findings"]}
                if unusual := found.difference(cell.kind.usual_causes):
                    causes[cell.name] = sorted(unusual)
        if causes:
            raise AssertionError(f"`group explain` finds {causes}")

    def _send_to_all(self, phase: Phase, send: Callable[[str], object], rest_seconds: float) -> None:
        end = time.monotonic() + self.extent.phase_seconds

        def repeat(topic: str) -> None:
            while time.monotonic() < end:
                send(topic)
                time.sleep(rest_seconds)

        for thread in [in_background(repeat, topic) for topic in self.clients.sends]:
            thread.join()
        for topic, sends in self.clients.sends.items():
            if not any(sent.acknowledged for sent in sends if sent.phase is phase):
                raise AssertionError(f"no send to {topic} was acknowledged")


def wait_while(holds: Callable[[], bool], seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(0.25)
        if not holds():
            return
