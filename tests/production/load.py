"""Foreign clients with default settings, and what they send and receive.

Each topic has one producer and one push consumer of each library, and each consumer has a group of its own. So a
consumer has messages to get as long as any of three producers works.
"""

import contextlib
import itertools
import json
import secrets
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from harness.ledger import Phase, Send, missing
from harness.process import wait_until
from harness.sdk.agent import Agent, Client, Failed

from .deployment import LIMIT_SECONDS, USER, Deployment
from .traffic import Owed, Traffic, in_background

JAVA_REMOTING, JAVA_GRPC, PYTHON_GRPC = "Java remoting", "Java gRPC", "Python gRPC"
AGENTS = {JAVA_REMOTING: "remoting", JAVA_GRPC: "java", PYTHON_GRPC: "python"}
# A client works if it has made progress for so long, with no longer gap than the second figure and a producer's rest.
STEADY_SECONDS, GAP_SECONDS = 5, 2
START_ATTEMPTS = 3
CALL_ERRORS = (Failed, OSError, RuntimeError)


@dataclass(frozen=True)
class Shape:
    topics: int
    # Of each producer, at most: it sends one message at a time, and rests after each call.
    sends_per_second: float
    body_bytes: int
    # The clients start over this time, which spreads their route polls.
    spread_seconds: float
    # The only replica group of each topic. Without these, each topic is at all groups.
    brokers: tuple[str, ...] = ()


@dataclass
class Pair:
    """The producer and the consumer of one library on one topic."""

    library: str
    name: str
    topic: str
    endpoint: str
    producer: Client
    consumer: Client
    # The time of each acknowledgement, by the message's label.
    acknowledged: dict[str, float] = field(default_factory=dict)
    failures: list[tuple[float, str]] = field(default_factory=list)
    # When each acknowledged send began, and its seconds.
    latencies: list[tuple[float, float]] = field(default_factory=list)

    def send_times(self) -> list[float]:
        return list(self.acknowledged.values())

    def deliveries(self) -> list[tuple[str, float]]:
        return [(label(message["body"]), message["came"]) for message in list(self.consumer.told)]

    def delivery_times(self) -> list[float]:
        return [message["came"] for message in list(self.consumer.told)]


def body(its_label: str, size: int) -> str:
    return f"{its_label} {secrets.token_hex(max(size - len(its_label) - 1, 0) // 2)}"


def label(its_body: str) -> str:
    return its_body.partition(" ")[0]


def start_agents(
    stack: contextlib.ExitStack, deployment: Deployment, libraries: Iterable[str] = AGENTS
) -> dict[str, Agent]:
    """One for each library."""
    return {library: stack.enter_context(start_agent(deployment, AGENTS[library])) for library in libraries}


def start_agent(deployment: Deployment, name: str) -> Agent:
    """On the client host, with default settings and the cluster's CA."""
    host = deployment.client
    environment = trusting(deployment.ca) if deployment.has_secure_clients else {}
    # Linux shares busy cores among sessions, and each server has one of its own.
    return Agent(name, host.home, True, ["setsid", *host.prefix], environment)


def trusting(ca: Path) -> dict[str, str]:
    """The environment of an agent that uses TLS with this CA."""
    verifying = f"-Dtls.test.mode.enable=false -Dtls.client.authServer=true -Dtls.client.trustCertPath={ca}"
    return {"JAVA_TOOL_OPTIONS": f"-Dtls.enable=true {verifying}", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH": str(ca)}


def start_client(deployment: Deployment, agent: Agent, kind: str, **arguments: object) -> Client:
    """On a busy machine, a cold JVM can miss its library's timeout of 3 s."""
    if deployment.has_secure_clients:
        arguments |= {"user": USER, "secret": deployment.secret, "tls": True}
    for _ in range(START_ATTEMPTS - 1):
        try:
            return agent.start(kind, **arguments)
        except Failed as problem:
            print(f"note: a {agent.name} client starts again after {str(problem)[:200]}")
    return agent.start(kind, **arguments)


class Load(Traffic):
    def __init__(self, deployment: Deployment, shape: Shape) -> None:
        super().__init__(deployment)
        self.shape = shape
        self.pairs: list[Pair] = []
        # A new group starts at the end of its topic, so consumers owe only what is acknowledged after this time.
        self.warm_since = 0.0
        self._topics = [f"Load{number}" for number in range(shape.topics)]
        self._backlog: dict[str, set[str]] = {}

    def start(self) -> None:
        """Returns once every client works."""
        deployment = self.deployment
        agents = start_agents(self, deployment)
        for number, topic in enumerate(self._topics):
            scope = ["--broker", self.shape.brokers[number]] if self.shape.brokers else []
            deployment.metaq("topic", "create", topic, "--queues", "4", *scope)
            for name in AGENTS.values():
                deployment.metaq("group", "create", f"{name}-{number}")
        pool = ThreadPoolExecutor()
        self.callback(pool.shutdown, wait=False)
        for pairs in pool.map(self._start_pairs, agents, agents.values()):
            self.pairs += pairs
        self.await_working(self.pairs, LIMIT_SECONDS)
        self.warm_since = time.time()

    def _start_pairs(self, library: str, agent: Agent) -> list[Pair]:
        pairs = []
        endpoints = [self.deployment.nameservers] if library == JAVA_REMOTING else self.deployment.grpc_endpoints
        began = time.monotonic()
        for number, topic in enumerate(self._topics):
            due = began + self.shape.spread_seconds * number / len(self._topics)
            if self._stopping.wait(due - time.monotonic()):
                break
            # The producers of one topic begin at different nodes.
            endpoint = endpoints[(number + list(AGENTS).index(library)) % len(endpoints)]
            name = f"{agent.name}-{number}"
            consumer = start_client(
                self.deployment, agent, "push", endpoint=endpoint, topic=topic, group=name, filter="*"
            )
            producer = start_client(self.deployment, agent, "producer", endpoint=endpoint, topic=topic)
            pairs.append(Pair(library, name, topic, endpoint, producer, consumer))
            self._senders.append(in_background(self._send, pairs[-1]))
        return pairs

    def _send(self, pair: Pair) -> None:
        while not self._stopping.wait(1 / self.shape.sends_per_second):
            its_label = f"{pair.name}-{len(pair.acknowledged) + len(pair.failures)}"
            began = time.time()
            try:
                pair.producer.send(pair.topic, body(its_label, self.shape.body_bytes))
                pair.acknowledged[its_label] = time.time()
                pair.latencies.append((began, time.time() - began))
            except CALL_ERRORS as problem:
                pair.failures.append((time.time(), str(problem)))

    def send_backlog(self, count: int, size: int) -> None:
        """Sends messages that nobody consumes."""
        topic = "Backlog"
        self.deployment.metaq("topic", "create", topic)
        pair = next(pair for pair in self.pairs if pair.library == PYTHON_GRPC)
        producer = start_client(self.deployment, pair.producer.agent, "producer", endpoint=pair.endpoint, topic=topic)
        sent = (producer.send(topic, body(f"backlog-{number}", size)) for number in range(count))
        self._backlog[topic] = {label(message["body"]) for message in sent}

    def await_working(self, pairs: list[Pair], seconds: float) -> None:
        """Waits until these clients all work at once, judging by what they do from now on."""
        rest = 1 / self.shape.sends_per_second
        window = STEADY_SECONDS + rest

        def works(times: list[float]) -> bool:
            now = time.time()
            recent = [now - window, *(at for at in times if at > now - window), now]
            return all(later - earlier < GAP_SECONDS + rest for earlier, later in itertools.pairwise(recent))

        def stopped() -> list[str]:
            time.sleep(0.5)
            producers = [f"producer {pair.name}" for pair in pairs if not works(pair.send_times())]
            return producers + [f"consumer {pair.name}" for pair in pairs if not works(pair.delivery_times())]

        time.sleep(window)
        try:
            wait_until(lambda: not stopped(), seconds, "the clients to work")
        except TimeoutError as late:
            _, error = max((pair.failures[-1] for pair in pairs if pair.failures), default=(0, "none"))
            raise TimeoutError(f"{late}; stopped: {', '.join(stopped())}; the last error: {error}") from None

    def acknowledged(self, topic: str) -> dict[str, float]:
        return {key: at for pair in self.pairs if pair.topic == topic for key, at in dict(pair.acknowledged).items()}

    def owed(self, pair: Pair) -> dict[str, float]:
        """What the pair's consumer has to get."""
        return {key: at for key, at in self.acknowledged(pair.topic).items() if at > self.warm_since}

    def _owed(self) -> Owed:
        return {
            pair.name: [Send(its_label, None, Phase.EVENT, at, at) for its_label, at in self.owed(pair).items()]
            for pair in self.pairs
        }

    def _deliveries(self, group: str) -> list[tuple[str, float]]:
        return next(pair for pair in self.pairs if pair.name == group).deliveries()

    def read_back(self) -> tuple[int, list[str]]:
        """Reads every topic from its start. Returns the number of acknowledged messages, and those that are lost."""
        expected = {topic: set(self.acknowledged(topic)) for topic in self._topics} | self._backlog
        lost = []
        for topic, labels in expected.items():
            lines = self.deployment.metaq("tail", topic, "--from", "begin", "--json").splitlines()
            lost += missing(sorted(labels), (label(json.loads(line)["body"]) for line in lines))
        return sum(map(len, expected.values())), lost
