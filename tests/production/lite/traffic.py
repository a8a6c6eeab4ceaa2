"""Both SDKs, with default settings, send to many lite topics and consume them. And the judgement of what they got."""

import itertools
import math
import threading
import time
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

from harness.ledger import Phase, Send
from harness.process import wait_until
from harness.sdk.agent import Agent, Client, Message

from ..deployment import LIMIT_SECONDS, Deployment
from ..figures import clock
from ..load import CALL_ERRORS, JAVA_GRPC, PYTHON_GRPC, start_agents, start_client
from ..traffic import Owed, Traffic, in_background

PARENT = "Chat"
NAMES = [f"room-{number}" for number in range(100)]
KINDS = {"push": "litePush", "simple": "liteSimple"}
WORKERS = "workers"
REST_SECONDS = 0.05
INVISIBLE_SECONDS = 30
# Far less than the 30 s after which an SDK sends its set of names again.
PROMPT_SECONDS = 5
PROMPT_SHARE_MIN = 0.75


@dataclass
class Sender:
    client: Client
    # The time of each acknowledgement, by the body: `SDK NAME NUMBER`.
    acknowledged: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True)
class Member:
    # Its `told` has what it got, also for a simple consumer.
    client: Client
    names: list[str]


class LiteTraffic(Traffic):
    """Each SDK has a group of two push consumers and one of two simple consumers, which each subscribe to half of the
    names. A wildcard group has a simple consumer of each SDK. So each group is owed all messages."""

    def __init__(self, deployment: Deployment) -> None:
        super().__init__(deployment)
        self.senders: list[Sender] = []
        self.groups: dict[str, list[Member]] = defaultdict(list)
        # The time, the sender's SDK or the consumer's group, and the error.
        self.failures: list[tuple[float, str, str]] = []
        self._all_end = threading.Event()
        self.callback(self._all_end.set)

    def start(self) -> None:
        metaq = self.deployment.metaq
        agents = start_agents(self, self.deployment, [JAVA_GRPC, PYTHON_GRPC]).values()
        metaq("topic", "create", PARENT, "--queues", "4", "--type", "lite")
        metaq("group", "create", WORKERS, "--lite", PARENT, "--wildcard")
        for agent, kind in itertools.product(agents, KINDS):
            group = f"{agent.name}-{kind}"
            metaq("group", "create", group, "--lite", PARENT)
            for names in (NAMES[: len(NAMES) // 2], NAMES[len(NAMES) // 2 :]):
                self._join(agent, kind, group, names).subscribe(*names)
        for agent in agents:
            self._join(agent, "simple", WORKERS, NAMES)
            self.senders.append(Sender(self._start_client(agent, "producer")))
        self._senders = [in_background(self._send, sender) for sender in self.senders]

    def _start_client(self, agent: Agent, kind: str, **arguments: object) -> Client:
        endpoint = self.deployment.grpc_endpoints[0]
        return start_client(self.deployment, agent, kind, endpoint=endpoint, topic=PARENT, **arguments)

    def _join(self, agent: Agent, kind: str, group: str, names: list[str]) -> Client:
        client = self._start_client(agent, KINDS[kind], group=group)
        self.groups[group].append(Member(client, names))
        if kind == "simple":
            in_background(self._receive, client, group)
        return client

    def _send(self, sender: Sender) -> None:
        sdk = sender.client.agent.name
        for number, name in enumerate(itertools.cycle(NAMES)):
            if self._stopping.wait(REST_SECONDS):
                return
            body = f"{sdk} {name} {number}"
            try:
                sender.client.send(PARENT, body, lite=name)
                sender.acknowledged[body] = time.time()
            except CALL_ERRORS as problem:
                self.failures.append((time.time(), sdk, str(problem)))

    def _receive(self, consumer: Client, group: str) -> None:
        """After a failed ack, the rest of the batch is left to come again."""
        while not self._all_end.is_set():
            try:
                batch = consumer.receive(32, INVISIBLE_SECONDS)
                consumer.told.extend(batch)
                for message in batch:
                    consumer.ack(message)
            except CALL_ERRORS as problem:
                self.failures.append((time.time(), group, str(problem)))
                self._all_end.wait(REST_SECONDS)

    def acknowledged(self) -> dict[str, float]:
        return {body: at for sender in self.senders for body, at in dict(sender.acknowledged).items()}

    def deliveries(self, group: str) -> list[Message]:
        told = (message for member in self.groups[group] for message in list(member.client.told))
        return sorted(told, key=lambda message: message["came"])

    def first_deliveries(self, group: str) -> dict[str, float]:
        return {message["body"]: message["came"] for message in reversed(self.deliveries(group))}

    def await_working(self) -> None:
        """Waits until each SDK has sent a new message to every name, and all groups have got them."""
        since = time.time()

        def have_all_names() -> bool:
            time.sleep(0.5)
            streams = {stream_of(body) for body, at in self.acknowledged().items() if at > since}
            return len(streams) == len(NAMES) * len(self.senders)

        wait_until(have_all_names, LIMIT_SECONDS, "each name to take a send of each SDK")
        self.await_consumers()

    def _owed(self) -> Owed:
        """An SDK sends one message at a time, so its acknowledgements give the order."""
        sends = [Send(body, stream_of(body), Phase.EVENT, at, at) for body, at in self.acknowledged().items()]
        return dict.fromkeys(self.groups, sends)

    def _deliveries(self, group: str) -> list[tuple[str, float]]:
        return [(message["body"], message["came"]) for message in self.deliveries(group)]

    def check_names(self) -> None:
        for group, members in self.groups.items():
            for member in members:
                for message in list(member.client.told):
                    if message["lite"] not in member.names or message["lite"] != message["body"].split()[1]:
                        raise AssertionError(f"a member of {group} got `{message['body']}` from {message['lite']}")

    def check_prompt(self, since: float) -> None:
        """Judges the sends of the next seconds. A few names may wait for the lease of a batch that was lost."""
        sent = {body: at for body, at in self.acknowledged().items() if since < at < since + PROMPT_SECONDS}
        for group in self.groups:
            first = self.first_deliveries(group)
            prompt = sum(first.get(body, math.inf) < at + PROMPT_SECONDS for body, at in sent.items())
            if prompt <= PROMPT_SHARE_MIN * len(sent):
                raise AssertionError(f"{group} got only {prompt} of {len(sent)} messages within {PROMPT_SECONDS} s")

    def log_failures(self, file: Path) -> None:
        file.write_text("".join(f"{clock(at)} {who} {' '.join(error.split())}\n" for at, who, error in self.failures))


def stream_of(body: str) -> str:
    """The SDK and the name."""
    return body.rpartition(" ")[0]
