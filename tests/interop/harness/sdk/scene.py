"""Where a check runs, the names and clients that it makes there, and what checks assert."""

import re
import traceback
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from .. import remoting
from ..cluster import BROKER_SETTINGS, MetaqUp
from ..process import free_port, wait_until
from ..report import Report
from .agent import DEADLINE_SECONDS, Agent, Client, Failed, Message

QUEUES = 4
SETTINGS = {"recallMessageEnable": "true"}
# Each retry after 1 s. The SDKs for Python and Node know one type each, so the broker has to translate.
LISTED_RETRIES = {"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [1000] * 18}}
EXPONENTIAL_RETRIES = {"type": "EXPONENTIAL", "exponentialRetryPolicy": {"initial": 1000, "max": 1000, "multiplier": 1}}


@dataclass
class Site:
    """A running cluster."""

    endpoint: str  # of gRPC
    nameserver: str
    brokers: list[str]  # those that get the topics and groups


class GrpcUp(MetaqUp):
    """`metaq up` with a gRPC port."""

    def __init__(self, binary: Path, directory: Path):
        settings = {"brokerClusterName": "DefaultCluster", "brokerName": "broker-a", **BROKER_SETTINGS, **SETTINGS}
        broker = f"127.0.0.1:{free_port(below=2, above=1)}"
        super().__init__(binary, directory, f"127.0.0.1:{free_port()}", broker, settings)
        self.site = Site(f"127.0.0.1:{free_port()}", self.nameserver, [broker])

    def argv(self) -> list[str]:
        return super().argv() + ["--grpc", self.site.endpoint]


class Scene:
    """One check with one library: a topic and a group of its own. Leaving it closes its clients."""

    def __init__(self, site: Site, agent: Agent, partner: Agent, name: str):
        self.site = site
        self.agent = agent
        self.partner = partner  # the remoting client
        self.name = name
        self.topic = f"T_{name}"
        self.group = f"G_{name}"
        self.queues = QUEUES
        self.clients: list[Client] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for client in self.clients:
            client.close()

    def make_topic(self, kind: str = "", queues: int = QUEUES) -> str:
        self.queues = queues
        for broker in self.site.brokers:
            remoting.create_topic(
                broker, self.topic, queues, **({"attributes": f"+message.type={kind}"} if kind else {})
            )
        self.await_route(self.topic)
        return self.topic

    def await_route(self, topic: str) -> None:
        def complete() -> bool:
            route = remoting.route(self.site.nameserver, topic) or ""
            return all(broker in route for broker in self.site.brokers)

        wait_until(complete, DEADLINE_SECONDS, f"a route of {topic}")

    def make_group(self, retries: int = 16, **settings: object) -> None:
        for broker in self.site.brokers:
            remoting.create_group(broker, self.group, retries, **settings)

    def start(self, kind: str, on_remoting: bool = False, **arguments: object) -> Client:
        """Starts a "producer", or a consumer: "simple", "push", "liteSimple" or "litePush"."""
        agent = self.partner if on_remoting else self.agent
        endpoint = self.site.nameserver if agent is self.partner else self.site.endpoint
        defaults = {"endpoint": endpoint, "topic": self.topic, "group": self.group, "filter": "*"}
        client = agent.start(kind, **{**defaults, **arguments})
        self.clients.append(client)
        return client

    def close(self, client: Client) -> None:
        self.clients.remove(client)
        client.call("close")

    def stored(self) -> int:
        return sum(remoting.stored(broker, self.topic, self.queues) for broker in self.site.brokers)

    def await_settled(self) -> None:
        """Waits until the group's offsets are at the topic's end, which they are only with nothing in flight."""

        def settled() -> bool:
            consumed = sum(remoting.consumed(b, self.group, self.topic, self.queues) for b in self.site.brokers)
            return consumed == self.stored()

        wait_until(settled, DEADLINE_SECONDS, f"the offsets of {self.group} to reach the end")


Check = Callable[[Scene], None]


def name_of(check: Callable[..., None]) -> str:
    return check.__name__.replace("_", "-")


def play(
    report: Report, group: str, part: str, site: Site, agents: list[Agent], partner: Agent, checks: Iterable[Check]
) -> None:
    """Runs each check with each agent, side by side."""

    def run(agent: Agent, check: Check) -> None:
        name = f"{part}-{agent.name}-{name_of(check)}"

        def action() -> None:
            with Scene(site, agent, partner, name) as scene:
                try:
                    check(scene)
                except (Failed, TimeoutError) as problem:
                    frame = traceback.extract_tb(problem.__traceback__)[1]
                    raise AssertionError(f"{Path(frame.filename).name}:{frame.lineno}: {problem}") from problem

        report.run("metaq", group, name, action)

    side_by_side(*(lambda a=agent, c=check: run(a, c) for check in checks for agent in agents))


def side_by_side(*actions: Callable[[], object]) -> list:
    """The results of all actions; raises the first one's error."""
    with ThreadPoolExecutor(max(len(actions), 1)) as pool:
        return [started.result() for started in [pool.submit(action) for action in actions]]


def expect_equal(got: object, wanted: object, what: str) -> None:
    if got != wanted:
        raise AssertionError(f"{what}: expected {str(wanted)[:250]}, got {str(got)[:250]}")


def bodies(messages: Iterable[Message]) -> list[str]:
    return [message["body"] for message in messages]


def expect_whole(got: list[Message], sent: list[Message]) -> None:
    """Each message came once, with its id and with all that it was sent with."""
    expect_equal(sorted(body[:20] for body in bodies(got)), sorted(body[:20] for body in bodies(sent)), "bodies")
    by_body = {message["body"][:20]: message for message in got}
    for wanted in sent:
        message = by_body[wanted["body"][:20]]
        for field in ("topic", "body", "id", "tag", "group", "lite", "at", "priority"):
            if field in wanted:
                expect_equal(message.get(field), wanted[field], field)
        expect_equal(sorted(message["keys"]), wanted.get("keys", []), "keys")
        for key, value in wanted.get("properties", {}).items():
            expect_equal(message["properties"].get(key), value, f"property {key}")


def expect_refusal(reason: str, action: Callable[[], object]) -> None:
    """The action has to fail with an error that matches this pattern."""
    try:
        action()
    except Failed as problem:
        if not re.search(reason, str(problem)):
            raise AssertionError(f"expected an error with {reason}, got {problem}") from None
    else:
        raise AssertionError(f"expected an error with {reason}, got none")
