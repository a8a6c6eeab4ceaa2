"""The producers and consumers of the matrix, and the record of what they sent and got."""

import contextlib
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from harness.ledger import Ledger, Phase, Send
from harness.sdk.agent import Agent, Client

from ..deployment import Deployment
from ..figures import clock
from ..load import CALL_ERRORS, start_agent, start_client
from ..traffic import in_background
from .cells import JAVA, JAVA_REMOTING, ORDERED, PARENT, PLAIN, Cell, Library

# The protocols map keys to queues differently. The number is even, so each key stays with one of two producers.
KEYS = [f"key-{number}" for number in range(12)]
PRODUCERS = {PLAIN: [JAVA, JAVA_REMOTING], ORDERED: [JAVA, JAVA_REMOTING], PARENT: [JAVA]}
# What an application has to choose for a simple consumer. The SDKs for Python and Node have their own time for a poll.
POLL_SECONDS = 20
INVISIBLE_SECONDS = 30
BATCH_MESSAGES = 32
REST_AFTER_ERROR_SECONDS = 0.5
# How long a consumer may take to pick its own first offsets.
PICK_SECONDS = 10


@dataclass(frozen=True)
class Consumer:
    # Its `told` has what it got, also for a simple consumer.
    client: Client
    started: float


class Clients(contextlib.ExitStack):
    """Each library has one process. Only one thread at a time may send to a topic."""

    def __init__(self, deployment: Deployment, cells: list[Cell]) -> None:
        super().__init__()
        self.deployment = deployment
        self.cells = cells
        self.sends: dict[str, list[Send]] = {cell.kind.topic: [] for cell in cells}
        self.consumers: dict[Cell, Consumer] = {}
        # The time, the topic of a send or the cell, and the error.
        self.failures: list[tuple[float, str, str]] = []
        self._agents: dict[Library, Agent] = {}
        self._producers: dict[str, list[Client]] = {}
        self._ended = threading.Event()
        self.callback(self._ended.set)

    def start_agents(self) -> None:
        producing = {library for topic in self.sends for library in PRODUCERS[topic]}
        for library in producing | {cell.library for cell in self.cells}:
            self._agents[library] = self.enter_context(start_agent(self.deployment, library.agent))

    def start_producers(self, topic: str) -> None:
        self._producers[topic] = [self._start(library, "producer", topic=topic) for library in PRODUCERS[topic]]

    def start_consumer(self, cell: Cell) -> None:
        kind = cell.kind
        arguments = {"topic": kind.topic, "group": cell.name, "filter": "*", "pollSeconds": POLL_SECONDS}
        client = self._start(cell.library, kind.operation, **arguments, **dict.fromkeys(kind.flags, True))
        if kind.topic == PARENT:
            client.subscribe(*KEYS)
        self.consumers[cell] = Consumer(client, time.time())
        if kind.is_simple:
            in_background(self._receive, cell, client)

    def send(self, topic: str, phase: Phase) -> Send:
        """Sends one message, with the next key and the next producer."""
        number = len(self.sends[topic])
        producers = self._producers[topic]
        key = None if topic == PLAIN else KEYS[number % len(KEYS)]
        fields = {"lite" if topic == PARENT else "group": key} if key else {}

        send = Send(f"{topic}-{number}", key, phase, time.time())
        self.sends[topic].append(send)
        try:
            producers[number % len(producers)].send(topic, send.body, **fields)
            send.acknowledged = time.time()
        except CALL_ERRORS as problem:
            self.failures.append((time.time(), topic, str(problem)))
        return send

    def ledger(self, cell: Cell) -> Ledger:
        consumer = self.consumers[cell]
        deliveries = [(message["body"], message["came"]) for message in list(consumer.client.told)]
        since = consumer.started + (PICK_SECONDS if cell.kind.picks_offsets else 0)
        if cell.kind.topic == PARENT:
            # A lite group begins at the oldest message of each name.
            since = 0
        return Ledger(list(self.sends[cell.kind.topic]), consumer.started, since, deliveries)

    def write_log(self, file: Path) -> None:
        events = [(at, f"{who} fails: {' '.join(error.split())}") for at, who, error in self.failures]
        for sends in self.sends.values():
            events += [(send.began, f"{send.body} is sent ({send.phase.value}, {send.key})") for send in sends]
            events += [(send.acknowledged, f"{send.body} is acknowledged") for send in sends if send.acknowledged]
        for cell, consumer in self.consumers.items():
            events.append((consumer.started, f"{cell.name} has started"))
            events += [(message["came"], f"{cell.name} gets {message['body']}") for message in consumer.client.told]
        file.write_text("".join(f"{clock(at)} {event}\n" for at, event in sorted(events)))

    def _start(self, library: Library, operation: str, **arguments: object) -> Client:
        deployment = self.deployment
        endpoint = deployment.nameservers if library.is_remoting else deployment.grpc_endpoints[0]
        return start_client(deployment, self._agents[library], operation, endpoint=endpoint, **arguments)

    def _receive(self, cell: Cell, client: Client) -> None:
        """After a failed ack, the rest of the batch is left to come again."""
        while not self._ended.is_set():
            try:
                for message in client.receive(BATCH_MESSAGES, INVISIBLE_SECONDS):
                    client.told.append(message)
                    client.ack(message)
            except CALL_ERRORS as problem:
                self.failures.append((time.time(), cell.name, str(problem)))
                self._ended.wait(REST_AFTER_ERROR_SECONDS)
