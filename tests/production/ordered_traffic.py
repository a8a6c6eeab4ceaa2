"""Ordered and plain traffic of foreign libraries with default settings, and its judgement."""

import contextlib
import itertools
import subprocess
import time
from collections import defaultdict
from collections.abc import Collection, Iterator

from harness.ledger import Ledger, Phase, Send
from harness.process import wait_until
from harness.sdk.agent import Agent, Client, Failed

from .deployment import LIMIT_SECONDS, Deployment
from .load import AGENTS, JAVA_REMOTING, start_agents, start_client
from .traffic import Owed, Traffic, in_background

ORDERED, PLAIN = "Ordered", "Plain"
KEYS = 6


class OrderedTraffic(Traffic):
    """Each library sends to both topics, and consumes both. A body is `LIBRARY-KEY NUMBER`."""

    def __init__(self, deployment: Deployment, libraries: Collection[str] = AGENTS, rest_seconds: float = 0.1) -> None:
        super().__init__(deployment)
        self.acknowledged: dict[str, list[Send]] = {ORDERED: [], PLAIN: []}
        self.failed = 0
        self._libraries = libraries
        self._rest_seconds = rest_seconds
        # Of each group, the running consumer last.
        self._consumers: dict[str, list[Client]] = defaultdict(list)
        self._topic_of: dict[str, str] = {}
        self._agents = self.enter_context(contextlib.ExitStack())
        self._numbers: dict[tuple[str, str], Iterator[int]] = defaultdict(itertools.count)
        # The senders stop before the agents do.
        self.callback(self._stopping.set)

    def start(self) -> None:
        """Both topics have to exist."""
        metaq = self.deployment.metaq
        for name, topic in itertools.product((AGENTS[library] for library in self._libraries), self.acknowledged):
            metaq("group", "create", f"{name}-{topic}", "--orderly", str(topic == ORDERED).lower())
            metaq("group", "reset", f"{name}-{topic}", topic, "--to", "begin", "--yes")
        self._start_agents()

    def restart_clients(self) -> None:
        """As applications do to take a new CA or secret. The consumers shut down in order."""
        self.stop_sending()
        for closing in [consumers[-1].close() for consumers in self._consumers.values()]:
            closing.result(LIMIT_SECONDS)
        self._agents.close()
        self._stopping.clear()
        self._start_agents()

    def _start_agents(self) -> None:
        agents = start_agents(self._agents, self.deployment, self._libraries)
        for (library, agent), topic in itertools.product(agents.items(), (ORDERED, PLAIN)):
            self._start_clients(library, agent, topic)

    def _start_clients(self, library: str, agent: Agent, topic: str) -> None:
        deployment = self.deployment
        endpoint = deployment.nameservers if library == JAVA_REMOTING else deployment.grpc_endpoints[0]
        group = f"{agent.name}-{topic}"
        consumer = start_client(
            deployment, agent, "push", endpoint=endpoint, topic=topic, group=group, filter="*", orderly=topic == ORDERED
        )
        self._topic_of[group] = topic
        self._consumers[group].append(consumer)
        producer = start_client(deployment, agent, "producer", endpoint=endpoint, topic=topic)
        self._senders.append(in_background(self._send, producer, topic))

    def _send(self, producer: Client, topic: str) -> None:
        for number in self._numbers[producer.agent.name, topic]:
            if self._stopping.wait(self._rest_seconds):
                return
            key = f"{producer.agent.name}-{number % KEYS}"
            send = Send(f"{key} {number}", key if topic == ORDERED else None, Phase.EVENT, time.time())
            try:
                producer.send(topic, send.body, **({"group": key} if send.key else {}))
                send.acknowledged = time.time()
                self.acknowledged[topic].append(send)
            except (Failed, OSError, RuntimeError):
                self.failed += 1

    def await_working(self) -> None:
        """Waits until every key has a new message in each topic, and all consumers have got them."""
        self.await_sends()
        self.await_consumers()

    def await_sends(self) -> None:
        """Waits until every key has a new message in each topic."""
        marks = {topic: len(bodies) for topic, bodies in self.acknowledged.items()}

        def have_all_keys() -> bool:
            keys = ({key_of(it.body) for it in self.acknowledged[topic][mark:]} for topic, mark in marks.items())
            return all(len(each) == KEYS * len(self._libraries) for each in keys)

        wait_until(have_all_keys, LIMIT_SECONDS, "each key to take a send")

    def _owed(self) -> Owed:
        return {group: list(self.acknowledged[topic]) for group, topic in self._topic_of.items()}

    def _deliveries(self, group: str) -> list[tuple[str, float]]:
        return [(it["body"], it["came"]) for consumer in self._consumers[group] for it in list(consumer.told)]

    def _describe(self, group: str, bodies: list[str]) -> None:
        """Prints where the messages are that a group lacks, and what the brokers say of the group."""

        def output(*words: str) -> str:
            try:
                return self.deployment.metaq(*words)
            except (RuntimeError, subprocess.TimeoutExpired) as error:
                print(f"  {error}")
                return ""

        places: dict[str, list[str]] = defaultdict(list)
        template = "{broker}/{queue} at offset {offset}|{body}"
        topic = self._topic_of[group]
        for line in output("tail", topic, "--from", "begin", "--partial", "--format", template).splitlines():
            place, _, body = line.partition("|")
            places[body].append(place)
        for body in sorted(bodies):
            print(f"  {group} lacks `{body}`: {', '.join(places[body]) or 'not found'}")
        print(output("group", "lag", group))
        print(output("group", "explain", group))

    def check_log(self) -> None:
        if lost := [send.body for send in self._not_in_log()]:
            raise AssertionError(f"{len(lost)} acknowledged messages are lost: {lost[:10]}")

    def excuse_losses(self, since: float, until: float) -> None:
        """The log may lack what was under way or sent in this time. No consumer is owed what it lacks."""
        for send in self._not_in_log():
            send.is_lost = send.began <= until and (send.acknowledged or 0) >= since

    def _not_in_log(self) -> list[Send]:
        lacking = []
        for topic, acknowledged in self.acknowledged.items():
            sends = list(acknowledged)
            bodies = self.deployment.metaq("tail", topic, "--from", "begin", "--format", "{body}").splitlines()
            lacking += Ledger(sends, 0, 0, [(body, 0) for body in bodies]).missing(*Phase)
        return lacking


def key_of(body: str) -> str:
    return body.split()[0]
