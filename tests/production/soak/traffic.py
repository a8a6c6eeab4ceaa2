"""Foreign clients: producers of every kind of message, and consumers that come and go."""

import contextlib
import functools
import itertools
import random
import threading
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

from harness.ledger import missing
from harness.process import wait_until
from harness.sdk.agent import Agent, Client, Failed, Message

from ..deployment import LIMIT_SECONDS, Deployment
from ..load import JAVA_GRPC, JAVA_REMOTING, PYTHON_GRPC, body, label, start_agents, start_client

MIXED, PRIORITY = "Mixed", "Priority"
TAG = "paid"
DELAY_MS = 20_000
# Clients compress a body from 4 KiB on.
SMALL_BYTES, LARGE_BYTES = 200, 50_000
STAY_SECONDS, AWAY_SECONDS = (30, 90), (0, 15)
# A transaction that stays open is checked back after a minute or two.
DRAIN_SECONDS = 2 * LIMIT_SECONDS
PROBLEMS = (Failed, OSError, TimeoutError)

# The agents fail a body that begins with `once` at its first delivery, and one that begins with `refuse` at each. Their
# back-checks roll back the latter and commit all else. An election can cause a back-check of any transaction.
ROLLBACK = "refused_transaction"
COMMON = ["plain"] * 8 + ["tagged", "tagged", "large", "once"]
OF_GRPC = ["ordered", "ordered", "timed", "timed", "recalled", "commit", ROLLBACK, "open", "priority", "refuse"]
KINDS = {JAVA_REMOTING: COMMON, JAVA_GRPC: COMMON + OF_GRPC, PYTHON_GRPC: COMMON + OF_GRPC[:-1]}
NEVER_DELIVERED = ("recalled", ROLLBACK)


@dataclass
class Group:
    name: str
    library: str
    style: str
    topic: str = MIXED
    filter: str = "*"
    # A message that its listener has failed counts only once it has come again.
    got: set[str] = field(default_factory=set)
    failed: set[str] = field(default_factory=set)

    def wants(self, its_label: str) -> bool:
        kind = kind_of(its_label)
        return (kind == "priority") == (self.topic == PRIORITY) and (self.filter == "*" or kind == "tagged")


def kind_of(its_label: str) -> str:
    return its_label.partition("-")[0]


class MixedTraffic(contextlib.ExitStack):
    def __init__(self, deployment: Deployment, rate: float) -> None:
        super().__init__()
        self.deployment = deployment
        self.rate = rate
        self.groups = [
            Group("pulling", JAVA_REMOTING, "push"),
            Group("pulling-tag", JAVA_REMOTING, "push", filter=TAG),
            Group("java-push", JAVA_GRPC, "push"),
            Group("java-simple", JAVA_GRPC, "simple"),
            Group("java-sql", JAVA_GRPC, "push", filter=f"TAGS = '{TAG}'"),
            Group("java-priority", JAVA_GRPC, "push", topic=PRIORITY),
            Group("python-push", PYTHON_GRPC, "push"),
        ]
        self.acknowledged: set[str] = set()
        self.counts: Counter[str] = Counter()
        self._agents: dict[str, Agent] = {}
        self._producers: dict[tuple[str, str], Client] = {}

    def start(self) -> None:
        metaq = self.deployment.metaq
        # An attempt that was stuck in the network can arrive after its time, and only this keeps it recalled.
        metaq("topic", "create", MIXED, "--queues", "4", "--attribute", "deduplication.window=120000")
        # An orderly group lets the topic without a type take message groups.
        metaq("group", "create", "in-order", "--orderly", "true")
        metaq("topic", "create", PRIORITY, "--queues", "4", "--type", "priority")
        for group in self.groups:
            metaq("group", "create", group.name, "--retries", "3")
            metaq("group", "reset", group.name, group.topic, "--to", "begin", "--yes")
        self._agents = start_agents(self, self.deployment)
        for library, topic in itertools.product(KINDS, (MIXED, PRIORITY)):
            self._producers[library, topic] = self._start(library, "producer", topic=topic)

    def jobs(self) -> list[Callable[[threading.Event], None]]:
        producers = [functools.partial(self._produce, library) for library in KINDS]
        return [*producers, *(functools.partial(self._come_and_go, group) for group in self.groups)]

    def _start(self, library: str, style: str, **arguments: object) -> Client:
        deployment = self.deployment
        endpoint = deployment.nameservers if library == JAVA_REMOTING else random.choice(deployment.grpc_endpoints)
        return start_client(deployment, self._agents[library], style, endpoint=endpoint, **arguments)

    def _produce(self, library: str, stopping: threading.Event) -> None:
        for number, kind in enumerate(itertools.cycle(KINDS[library])):
            if stopping.wait(1 / self.rate):
                return
            its_label = f"{kind}-{self._agents[library].name}-{number}"
            try:
                self._send(library, kind, its_label)
                self.acknowledged.add(its_label)
            except PROBLEMS:
                self.counts["failed sends"] += 1

    def _send(self, library: str, kind: str, its_label: str) -> None:
        topic, due = PRIORITY if kind == "priority" else MIXED, int(time.time() * 1000) + DELAY_MS
        by_kind: dict[str, dict[str, object]] = {
            "tagged": {"tag": TAG, "keys": [its_label]},
            "ordered": {"group": f"key-{random.randrange(8)}"},
            "timed": {"at": due},
            "recalled": {"at": due},
            "priority": {"priority": random.randrange(4)},
        }
        transaction = {"commit": "commit", ROLLBACK: "rollback", "open": "open"}.get(kind, "")
        producer, size = self._producers[library, topic], LARGE_BYTES if kind == "large" else SMALL_BYTES
        sent = producer.send(topic, body(its_label, size), transaction, **by_kind.get(kind, {}))
        if kind == "recalled":
            producer.recall(sent)

    def _come_and_go(self, group: Group, stopping: threading.Event) -> None:
        while not stopping.wait(random.uniform(*AWAY_SECONDS)):
            self._visit(group, stopping, time.monotonic() + random.uniform(*STAY_SECONDS))

    def _visit(self, group: Group, stopping: threading.Event, leaves: float) -> None:
        self._consume(group, lambda: stopping.is_set() or time.monotonic() > leaves)

    def _consume(self, group: Group, is_over: Callable[[], bool]) -> None:
        subscription = {"group": group.name, "topic": group.topic, "filter": group.filter, "sql": "=" in group.filter}
        try:
            consumer = self._start(group.library, group.style, **subscription)
        except PROBLEMS:
            self.counts["failed starts of consumers"] += 1
            return
        self.counts["consumers"] += 1
        while not is_over():
            self._note(group, self._receive(consumer) if group.style == "simple" else consumer.told)
            time.sleep(0.1)
        with contextlib.suppress(*PROBLEMS):
            consumer.close().result(LIMIT_SECONDS)
        self._note(group, consumer.told)

    @staticmethod
    def _receive(consumer: Client) -> list[Message]:
        messages: list[Message] = []
        with contextlib.suppress(*PROBLEMS):
            messages = consumer.receive(32)
            for message in messages:
                consumer.ack(message)
        return messages

    @staticmethod
    def _note(group: Group, messages: list[Message]) -> None:
        while messages:
            message = messages.pop(0)
            its_label = label(message["body"])
            is_first = message["attempt"] == 1 and its_label not in group.failed
            fails = group.style == "push" and kind_of(its_label) in ("once", "refuse")
            (group.failed if fails and is_first else group.got).add(its_label)

    def _owed(self, group: Group) -> set[str]:
        return {it for it in self.acknowledged if group.wants(it) and kind_of(it) not in NEVER_DELIVERED}

    def check(self) -> None:
        """Once the load has stopped: each group gets what it is owed, and none has got what was taken back."""
        deadline = time.monotonic() + DRAIN_SECONDS

        def drain(group: Group) -> None:
            owed = self._owed(group)

            def is_over() -> bool:
                return owed <= group.got or time.monotonic() > deadline

            while not is_over():
                self._consume(group, is_over)

        threads = [threading.Thread(target=drain, args=(group,), daemon=True) for group in self.groups]
        for thread in threads:
            thread.start()
        wait_until(lambda: not any(it.is_alive() for it in threads), DRAIN_SECONDS + 2 * LIMIT_SECONDS, "the consumers")
        print(f"foreign clients: {len(self.acknowledged):,} acknowledged messages; {dict(self.counts)}")
        kinds = {kind for of_library in KINDS.values() for kind in of_library}
        findings = [f"no `{kind}` message was acknowledged" for kind in kinds - set(map(kind_of, self.acknowledged))]
        for group in self.groups:
            unwanted = {it for it in group.got & self.acknowledged if kind_of(it) in NEVER_DELIVERED}
            unwanted |= {it for it in group.got if not group.wants(it)}
            for verb, labels in (("lacks", missing(self._owed(group), group.got)), ("got", unwanted)):
                findings += [f"{group.name} {verb} {len(labels)}, such as {sorted(labels)[:5]}"] if labels else []
        if findings:
            raise AssertionError("; ".join(findings))
