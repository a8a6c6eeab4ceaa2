"""Many times the nodes' disks pass through a real S3 server, with kills and elections. Then all disks are lost."""

import contextlib
import json
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from harness.process import wait_until
from harness.report import Report
from harness.sdk.agent import Client

from ..deployment import BUCKET_HOST, LIMIT_SECONDS, Deployment, Plan, hosts_for
from ..load import AGENTS, JAVA_GRPC, JAVA_REMOTING, start_agents
from ..trial import TARGET
from .archive import TOPIC, Archive
from .rehearsal import delete_and_bring_back
from .servers import Server

LIBRARIES = (JAVA_REMOTING, JAVA_GRPC)
# The time of the reset lies between the last two, so its messages have left the disks as well.
PARTS = 4
TIMER_SECONDS = 30
# The load would fill so small a disk between two passes of the default retention.
SETTINGS = {"cleanResourceInterval": "1000", "diskSpaceCleanForciblyRatio": "50"}


class Run:
    def __init__(self, deployment: Deployment, server: Server, stack: contextlib.ExitStack, total: int) -> None:
        self.deployment = deployment
        self.server = server
        self.stack = stack
        self.total = total
        self.archive: Archive
        self.consumers: dict[str, Client] = {}
        # A moment without sends, and the number of messages before it.
        self.pause = (0.0, 0)
        self.before_loss: list[str] = []

    def start(self) -> None:
        self.deployment.start_names()
        self.server.start()
        self.deployment.start_cluster(self.server.settings)
        self.archive = Archive(self.deployment, start_agents(self.stack, self.deployment, LIBRARIES))
        self.archive.create()

    def fill(self) -> None:
        faults: list[Callable[[], None]] = [self._kill_master, self._replace_slave, self._kill_master, self._promote]
        for part, fault in enumerate(faults, start=1):
            if part == PARTS:
                time.sleep(1.5)
                self.pause = (time.time(), len(self.archive.acknowledged))
                time.sleep(0.5)
            self.archive.fill(self.total * part // PARTS, partial(self._suffer, fault))
        print(f"{len(self.archive.acknowledged):,} messages; failed sends: {dict(self.archive.failures)}")

    def _suffer(self, fault: Callable[[], None]) -> None:
        self.deployment.await_whole()
        fault()
        self.deployment.heal()
        self.deployment.await_whole()

    def _kill_master(self) -> None:
        master = self.deployment.master()
        master.kill()
        print(f"{master.name} is killed, and {self.deployment.master().name} is the master")

    def _replace_slave(self) -> None:
        """It copies only the local log, and has to serve the rest from the bucket."""
        slave = self.deployment.slave()
        slave.kill()
        slave.wipe()
        print(f"{slave.name} is killed, and loses its disk")

    def _promote(self) -> None:
        """A slave whose disk is full leaves the in-sync set for a moment, and cannot take over then."""
        before = self.deployment.master()

        def is_replaced() -> bool:
            with contextlib.suppress(RuntimeError):
                self.deployment.metaq("broker", "promote", "broker-a", "--yes")
            return self.deployment.master() is not before

        wait_until(is_replaced, LIMIT_SECONDS, "a switch-over")
        print(f"{self.deployment.master().name} is promoted")

    def read_from_start(self, library: str) -> None:
        self.deployment.metaq("group", "create", AGENTS[library])
        self._reset(library, "0")
        self.consumers[library] = self.archive.start_consumer(library)
        self.archive.await_read(self.consumers[library])
        self._await_no_lag(library)

    def reset_by_time(self, library: str) -> None:
        (moment, first), consumer = self.pause, self.consumers[library]
        since = len(consumer.told)
        self._reset(library, time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(moment)))
        self.archive.await_read(consumer, first, since)
        self._await_no_lag(library)

    def _reset(self, library: str, place: str) -> None:
        self.deployment.metaq("group", "reset", AGENTS[library], TOPIC, "--to", place, "--yes")

    def _await_no_lag(self, library: str) -> None:
        self.deployment.metaq("group", "lag", AGENTS[library], "--watch", "--exit-when-done", "--timeout", "60s")

    def check_bucket(self) -> None:
        print(self.deployment.metaq("tier", "check", "--deep") + self.deployment.metaq("tier", "status"), end="")

    def lose_all_disks(self) -> None:
        deployment = self.deployment
        for consumer in self.consumers.values():
            consumer.close().result(LIMIT_SECONDS)
        # Each group goes back to the pause, so its offsets are neither the first nor the last.
        for library in LIBRARIES:
            self._reset(library, time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(self.pause[0])))
        deployment.metaq("topic", "create", "Pending")
        deployment.metaq("group", "create", "pending")
        deployment.metaq("group", "reset", "pending", "Pending", "--to", "begin", "--yes")
        producer = self.archive.start_client(JAVA_GRPC, "producer", topic="Pending")
        producer.send("Pending", "timed", at=int(time.time() + TIMER_SECONDS) * 1000)
        producer.send("Pending", "undecided", transaction="open")
        producer.close().result(LIMIT_SECONDS)
        deployment.metaq("tier", "flush")
        self.before_loss = self._tables()
        if deployment.metaq("tail", "Pending", "--from", "begin", "--json"):
            raise AssertionError("a message was no longer pending at the backup")
        for node in deployment.nodes.values():
            node.kill()
            node.wipe()

    def restore(self) -> None:
        """As the manual says. A backup has no users."""
        deployment, began = self.deployment, time.monotonic()
        first = next(iter(deployment.nodes.values()))
        first.run("store", "restore", str(first.data), "--take-over")
        print(f"restored in {time.monotonic() - began:.0f} s")
        deployment.heal()
        deployment.await_whole()
        deployment.create_user()
        if (now := self._tables()) != self.before_loss:
            raise AssertionError(f"before: {self.before_loss}; after: {now}")

    def _tables(self) -> list[str]:
        metaq = self.deployment.metaq
        groups = [
            metaq("group", "lag", AGENTS[library], "--topic", TOPIC, "--format", "{queue} {committed} {end}")
            for library in LIBRARIES
        ]
        return [*groups, *(metaq(kind, "list", "--format", f"{{{kind}}}") for kind in ("topic", "group"))]

    def deliver_pending(self) -> None:
        self.archive.start_client(JAVA_GRPC, "producer", topic="Pending")
        consumer = self.archive.start_client(JAVA_GRPC, "push", topic="Pending", group="pending", filter="*")
        bodies = sorted(message["body"] for message in consumer.await_told(2, LIMIT_SECONDS))
        if bodies != ["timed", "undecided"]:
            raise AssertionError(f"these came: {bodies}")

    def read_restored(self) -> None:
        """One group goes on at its offsets, and the other reads everything."""
        self.archive.await_read(self.archive.start_consumer(JAVA_GRPC), self.pause[1])
        self._reset(JAVA_REMOTING, "0")
        self.archive.await_read(self.archive.start_consumer(JAVA_REMOTING))

    def keep_secret(self) -> None:
        shown = [self.deployment.metaq("cluster", "config", "broker-a", "--json")]
        shown += [(node.host.home / "metaq.log").read_text() for node in self.deployment.nodes.values()]
        if any(map(self.server.secret_is_in, shown)):
            raise AssertionError("a log or the settings show the bucket's key")
        if errors := json.loads(self.deployment.metaq("tier", "status", "--json"))[0]["errors"]:
            raise AssertionError(f"tiered storage fails: {errors}")


def play(plan: Plan, server_name: str, times: float, report: Report, directory: Path) -> None:
    plan = replace(plan, settings={**SETTINGS, **plan.settings})
    with hosts_for(plan, directory) as deployment, contextlib.ExitStack() as stack:
        server = Server(server_name, deployment.network.hosts[BUCKET_HOST])
        run = Run(deployment, server, stack, int(plan.disk_mib * times) << 20)
        checks = [
            ("starts", run.start),
            ("outgrows-the-disks", run.fill),
            *((f"{AGENTS[it]}-reads-from-0", partial(run.read_from_start, it)) for it in LIBRARIES),
            *((f"{AGENTS[it]}-resets-by-time", partial(run.reset_by_time, it)) for it in LIBRARIES),
            ("deleted-topic-comes-back", partial(delete_and_bring_back, deployment, server.settings)),
            ("objects-are-whole", run.check_bucket),
            ("restores-tables", run.lose_all_disks, run.restore),
            ("restores-timer-and-transaction", run.deliver_pending),
            ("restores-messages", run.read_restored),
            ("ends-well", run.keep_secret),
        ]
        report.run_in_turn(TARGET, server_name, checks)
