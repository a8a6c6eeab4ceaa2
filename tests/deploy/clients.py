"""Java's remoting and gRPC clients, inside and outside. Each consumer has to get the messages of all producers."""

import contextlib
import itertools
import json
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from harness.ledger import missing
from harness.sdk.agent import Agent, Client
from production.load import trusting
from production.network import Host

from .checks import Json, eventually, expect
from .node import Node

TOPIC = "Orders"
# Twice around the queues of three replica groups.
SENDS = 12


@dataclass(frozen=True)
class Place:
    host: Host
    nameservers: str
    grpc: str


@dataclass(frozen=True)
class Login:
    user: str
    secret: str
    ca: Path


class Clients(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self._producers: dict[str, Client] = {}
        self._consumers: dict[str, Client] = {}
        self._acknowledged: set[str] = set()
        self._numbers = itertools.count()

    def start(self, node: Node, place: Place, login: Login | None = None) -> None:
        """Starts a producer and a push consumer of each protocol. The topic has to exist."""
        host = place.host
        credentials: Json = {"user": login.user, "secret": login.secret, "tls": True} if login else {}
        environment = trusting(login.ca) if login else {}
        for library, endpoint in (("remoting", place.nameservers), ("java", place.grpc)):
            name = f"{host.name}-{library}"
            node.metaq("group", "create", name)
            node.metaq("group", "reset", name, TOPIC, "--to=begin", "--yes")
            agent = self.enter_context(Agent(library, host.home, False, ["setsid", *host.prefix], environment))
            start = partial(agent.start, endpoint=endpoint, topic=TOPIC, **credentials)
            self._producers[name] = eventually(partial(start, "producer"))
            self._consumers[name] = eventually(partial(start, "push", group=name, filter="*"))

    def exchange(self) -> None:
        for name, producer in self._producers.items():
            for number in itertools.islice(self._numbers, SENDS):
                body = f"{name} {number}"
                eventually(partial(producer.send, TOPIC, body))
                self._acknowledged.add(body)
        eventually(self._expect_consumed)

    def expect_stored(self, node: Node, groups: int) -> None:
        """The topic has all acknowledged messages, and each producer has reached each replica group."""
        stored = [json.loads(line) for line in node.metaq("tail", TOPIC, "--from=begin", "--json").splitlines()]
        expect("lost messages", missing(self._acknowledged, (message["body"] for message in stored)), [])
        for name in self._producers:
            reached = {message["broker"] for message in stored if message["body"].startswith(name)}
            expect(f"replica groups with messages of {name}", len(reached), groups)

    def _expect_consumed(self) -> None:
        for name, consumer in self._consumers.items():
            received = {message["body"] for message in list(consumer.told)}
            expect(f"messages that {name} lacks", missing(self._acknowledged, received), [])
