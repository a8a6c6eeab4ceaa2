"""Two masters with access control, and the clients of all cases."""

import json
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

from ..cluster import MetaqBroker, MetaqNameServer
from ..process import free_port
from ..sdk.agent import Agent, Client, Failed, Message
from ..security.scene import ACL_2, ADMIN, Cli, secret
from .cases import ALL, APP, POISON, QUEUES, RIGHTS, TOPICS, Case, Member, login

SETTINGS = {
    **ACL_2,
    "innerClientAuthenticationCredentials": json.dumps({"accessKey": ADMIN, "secretKey": secret(ADMIN)}),
    # The default levels: with the harness's short ones, retries would end before the samples.
    "messageDelayLevel": "1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h",
    "transactionTimeOut": 600_000,
    "recallMessageEnable": "true",
    "metricsExporterType": "PROM",
    "metricsPromExporterHost": "127.0.0.1",
}
RESTART_SECONDS = 20
# A simple consumer fetches so many ahead, and has time to finish them.
BATCH = 16
INVISIBLE_SECONDS = 60


class Scene:
    def __init__(self, binary: Path, directory: Path, stack: ExitStack) -> None:
        """Starts the servers and agents. They end with `stack`."""
        self.directory = directory
        self.problems: list[str] = []  # of the threads that send and receive

        self.nameserver = MetaqNameServer(binary, directory / "nameserver")
        stack.callback(self.nameserver.kill)
        self.nameserver.start()
        self.brokers = {name: self._broker(binary, name) for name in ("broker-a", "broker-b")}
        for broker in self.brokers.values():
            stack.callback(broker.kill)
            broker.start()
        self.cli = Cli(binary, self.nameserver.address, ADMIN)

        self.agents = {name: Agent(name, directory, defaults=True) for name in ("remoting", "java", "python")}
        # It rebalances each second. Its member that reaches one broker asks either of them for the group's members.
        self.agents["second"] = Agent("remoting", directory / "second")
        for agent in self.agents.values():
            stack.enter_context(agent)

        self._ended = threading.Event()
        stack.callback(self._ended.set)

    def json(self, *words: str) -> Any:
        return json.loads(self.cli.run(*words, "--json"))

    def start(self, agent: str, kind: str, **arguments: object) -> Client:
        endpoint = self.nameserver.address
        if agent in ("java", "python"):
            endpoint = f"127.0.0.1:{self.brokers['broker-a'].settings['grpcServerPort']}"
        return self.agents[agent].start(kind, **{"endpoint": endpoint, "filter": "*", **login(APP), **arguments})

    def define(self) -> None:
        for user, rights in RIGHTS.items():
            self.cli.create_user(user)
            for right in rights:
                self.cli.run("acl", "grant", user, *right.split())
        self.cli.run("user", "update", "disabled", "--status", "disable")

        for topic, queues in TOPICS.items():
            self.cli.run("topic", "create", topic, "--queues", str(queues))
        self.cli.run("topic", "create", "Reminders", "--type", "delay")
        self.cli.run("topic", "create", "Payments", "--type", "transaction")

        for case in ALL:
            self.cli.run("group", "create", case.group, *case.settings.split())
            if case.has_offsets:
                self.cli.run("group", "reset", case.group, case.topic, "--to", "begin", "--yes")

    def play(self) -> Message:
        """Starts all members and the steady sends. Returns a message that every group of Trickle is owed."""
        producer = self.start("remoting", "producer")
        self._leave_after_one()
        self._run_old_version(producer)
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda _: producer.send("Backlog", "old"), range(6000)))
            for joined in [pool.submit(self._join, case, member) for case in ALL for member in case.members]:
                joined.result()

        producer.send("Steady", POISON, tag="paid")
        producer.send("Steady", "rare", tag="rare")
        producer.send("Trickle", "rare", tag="rare")
        producer.send("Mixed", "mine", tag="mine")
        for topic, count in [("Mixed", 100), ("Paid", 200)]:
            for _ in range(count):
                producer.send(topic, "order", tag="paid")

        for topic in ("Steady", "Narrow"):
            self._repeat(0.25, partial(producer.send, topic, "order", tag="paid"))
        for topic in ("Trickle", "Hot", "Rotated", "Guarded"):
            self._repeat(2, partial(producer.send, topic, "order", tag="paid"))
        self._repeat(0.25, partial(producer.send, "Hot", "order", group="the-big-customer"))
        return producer.send("Trickle", "parcel", tag="paid", keys=["parcel"])

    def _broker(self, binary: Path, name: str) -> MetaqBroker:
        settings = {**SETTINGS, "grpcServerPort": free_port(), "metricsPromExporterPort": free_port()}
        return MetaqBroker(binary, self.directory / name, [self.nameserver.address], name, **settings)

    def _leave_after_one(self) -> None:
        consumer = self.start("java", "simple", group="pop-no-member", topic="Trickle")
        # It asks the brokers in turn, and has to have been at both.
        for broker in self.brokers:
            self.cli.run("send", "Trickle", "first", "--tag", "paid", "--queue", f"{broker}/0")
        consumer.take(len(self.brokers))
        consumer.call("close")

    def _run_old_version(self, producer: Client) -> None:
        consumer = self.start("remoting", "push", group="left-topic", topic="Steady")
        for _ in range(QUEUES):
            producer.send("Steady", "first", tag="paid")
        consumer.await_told(QUEUES)
        consumer.call("close")

    def _join(self, case: Case, member: Member) -> None:
        arguments = {"group": case.group, "topic": case.topic, **member.arguments}
        if "unreachable" in arguments:
            arguments["unreachable"] = self.brokers[str(arguments["unreachable"])].address
        start = partial(self.start, member.agent, member.kind, **arguments)

        if member.agent == "python" and "user" in arguments:
            self._repeat(RESTART_SECONDS, partial(_start_in_vain, start))
            return
        consumer = start()
        pause_ms = arguments.get("pauseMs")
        if member.kind == "simple" and isinstance(pause_ms, int):
            self._repeat(0.05, partial(_consume_batch, consumer, pause_ms))

    def _repeat(self, seconds: float, action: Callable[[], object]) -> None:
        def loop() -> None:
            due = time.monotonic()
            while not self._ended.wait(max(due - time.monotonic(), 0)):
                due += seconds
                try:
                    action()
                except (Failed, OSError, RuntimeError) as problem:
                    self.problems.append(str(problem))

        threading.Thread(target=loop, daemon=True).start()


def _start_in_vain(start: Callable[[], Client]) -> None:
    """The SDK for Python gives up when it is refused, and a supervisor starts the application again."""
    with suppress(Failed):
        start()


def _consume_batch(consumer: Client, pause_ms: int) -> None:
    for message in consumer.receive(BATCH, INVISIBLE_SECONDS):
        time.sleep(pause_ms / 1000)
        consumer.ack(message)
