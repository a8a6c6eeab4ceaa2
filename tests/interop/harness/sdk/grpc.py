"""The group `grpc`: the official SDKs against metaq's gRPC port."""

import re
import shutil
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path

from .. import remoting, toolchain
from ..cluster import START_SECONDS, MetaqBroker, MetaqNameServer, java_argv
from ..mqadmin import MqAdmin
from ..process import Child, free_port
from ..report import Report
from ..security.scene import ACL_2, ADMIN, Cli, expect, secret
from . import kill, messages
from .agent import DEADLINE_SECONDS, GO_LOGS, SOURCES, Agent
from .scene import (
    QUEUES,
    SETTINGS,
    GrpcUp,
    Scene,
    Site,
    bodies,
    expect_equal,
    expect_refusal,
    expect_whole,
    play,
    side_by_side,
)

NAME = "grpc"
NEEDS = {"java": ["java", "mvn"], "python": [], "node": ["node", "npm"], "go": ["go"]}
UNKNOWN = f"40100|UNAUTHORIZED|{messages.NO_ROUTE}"
DENIED = f"lacks the right|{messages.NO_SETTINGS}"
PAGE = toolchain.REPOSITORY / "docs/grpc.md"
EXAMPLES = {"java": "Orders.java", "python": "orders.py", "go": "main.go"}


def run(report: Report, binary: Path, classpath: str, directory: Path) -> None:
    with ExitStack() as stack:
        started = side_by_side(*(partial(start_agent, report, name, directory) for name in NEEDS))
        agents = [stack.enter_context(agent) for agent in started if agent]
        partner = stack.enter_context(Agent("remoting", directory))
        parts = Parts(report, binary, directory, agents, partner, stack)
        side_by_side(parts.one, parts.acl, parts.kill)
        parts.two()
        side_by_side(parts.examples, partial(parts.mqadmin, classpath))


def start_agent(report: Report, name: str, directory: Path, group: str = NAME) -> Agent | None:
    absent = toolchain.missing(*NEEDS[name])
    if absent:
        report.skip("metaq", group, name, absent)
        return None
    try:
        return Agent(name, directory)
    except (RuntimeError, OSError) as problem:
        report.fail("metaq", group, f"{name}-build", problem)
        return None


class Parts:
    """Each part has servers of its own, which live until the agents have ended."""

    def __init__(
        self, report: Report, binary: Path, directory: Path, agents: list[Agent], partner: Agent, stack: ExitStack
    ):
        self.report = report
        self.binary = binary
        self.directory = directory
        self.agents = agents
        self.partner = partner
        self.stack = stack

    def up(self, part: str) -> GrpcUp:
        up = GrpcUp(self.binary, self.directory / part)
        self.stack.callback(up.kill)
        return up

    def play_all(self, part: str, site: Site) -> None:
        there = partial(play, self.report, NAME, part, site)
        side_by_side(*(partial(there, [agent], self.partner, messages.checks_of(agent)) for agent in self.agents))

    def one(self) -> None:
        site = self.up("one").start().site
        self.play_all("one", site)
        # The SDK for Node would look the list up as one host name, and that for Go would call the dead address too.
        agents = [agent for agent in self.agents if agent.name in ("java", "python")]
        play(self.report, NAME, "one", site, agents, self.partner, [messages.several_addresses])

    def two_brokers(self) -> Site:
        """Only the first has the port."""
        nameserver = MetaqNameServer(self.binary, self.directory / "two/nameserver")
        port = free_port()
        nameservers = [nameserver.address]
        near = MetaqBroker(self.binary, self.directory / "two/a", nameservers, "broker-a", grpcServerPort=port)
        far = MetaqBroker(self.binary, self.directory / "two/b", nameservers, "broker-b", **SETTINGS)
        for node in (nameserver, near, far):
            self.stack.callback(node.kill)
            node.start()
        return Site(f"127.0.0.1:{port}", nameserver.address, [near.address, far.address])

    def two(self) -> None:
        """Only the broker without the port has the topics, so that every call is forwarded."""
        both = self.two_brokers()
        site = replace(both, brokers=both.brokers[1:])
        side_by_side(
            lambda: self.play_all("two", site),
            lambda: play(self.report, NAME, "two", both, self.agents, self.partner, [spread]),
        )

    def kill(self) -> None:
        kill.run(self.report, NAME, self.up("kill").start(), self.agents, self.partner)

    def acl(self) -> None:
        up = SecuredGrpcUp(self.binary, self.directory / "acl")
        self.stack.callback(up.kill)
        admin = Cli(self.binary, up.start().nameserver, ADMIN)
        for user, *rights in [("writer", "Pub", "Topic:T_*"), ("reader", "Sub", "Topic:T_*", "Group:G_*")]:
            admin.create_user(user)
            admin.run("acl", "grant", user, *rights)

        def credentials(scene: Scene) -> None:
            topic = scene.topic
            admin.run("topic", "create", topic, "--queues", "1")
            writer, reader = ({"user": user, "secret": secret(user)} for user in ("writer", "reader"))
            sent = scene.start("producer", **writer).send(topic, "kept")
            for stranger in ({}, {**writer, "secret": "wrong"}):
                expect_refusal(UNKNOWN, lambda s=stranger: scene.start("producer", **s).send(topic, "refused"))
            expect_refusal(DENIED, lambda: scene.start("producer", **reader).send(topic, "refused"))
            expect_refusal(DENIED, lambda: scene.start("simple", **writer).receive(1))
            expect_whole(scene.start("simple", **reader).take(1), [sent])
            if not scene.agent.basic:
                expect_whole(scene.start("push", group=f"{scene.group}_push", **reader).await_told(1), [sent])
            expect_equal(admin.bodies(topic), ["kept"], "the topic")

        play(self.report, NAME, "acl", up.site, self.agents, self.partner, [credentials])

    def mqadmin(self, classpath: str) -> None:
        def consumer_status_is_served(scene: Scene) -> None:
            """`queryMsgByUniqueKey` finds a message's state as rocketmq-dashboard does."""
            topic, at = scene.make_topic(), ["-n", scene.site.nameserver]
            scene.start("push")
            sent = scene.start("producer").send(topic, "seen")
            scene.await_settled()
            with MqAdmin(classpath, self.directory / "mqadmin/tool") as admin:
                status = admin.run("consumerStatus", *at, "-g", scene.group)
                track = admin.run("queryMsgByUniqueKey", *at, "-t", topic, "-i", sent["id"])
            expect("Exception" not in status and "Same subscription" in status, f"consumerStatus: {status[-900:]}")
            expect(f"consumerGroup={scene.group}, trackType=CONSUMED," in track, f"the state: {track[-300:]}")

        site, java = self.up("mqadmin").start().site, [agent for agent in self.agents if agent.name == "java"]
        play(self.report, NAME, "mqadmin", site, java, self.partner, [consumer_status_is_served])

    def examples(self) -> None:
        """The programs of docs/grpc.md, as they stand there but for the port."""
        up = self.up("examples").start()
        Cli(self.binary, up.nameserver).run("topic", "create", "Orders")
        for agent in self.agents:
            if agent.name in EXAMPLES:
                self.report.run("metaq", NAME, f"example-{agent.name}", partial(example, agent, up.site))


class SecuredGrpcUp(GrpcUp):
    def __init__(self, binary: Path, directory: Path):
        super().__init__(binary, directory)
        self.settings.update(ACL_2)

    def wait_ready(self) -> None:
        """Its NameServer may answer nothing that is unsigned."""
        self.child.wait_for("\nready", START_SECONDS)


def spread(scene: Scene) -> None:
    """A topic on both brokers: both get messages, and one consumer gets all of them."""
    topic, producer = scene.make_topic(), scene.start("producer")
    sent = [producer.send(topic, f"m{i}") for i in range(4 * QUEUES)]
    shares = [remoting.stored(broker, topic, QUEUES) for broker in scene.site.brokers]
    expect(all(shares), f"the brokers got {shares} messages")
    got = scene.start("simple").take(len(sent)) if scene.agent.basic else scene.start("push").told
    scene.await_settled()
    expect_equal(sorted(bodies(got)), sorted(bodies(sent)), "bodies")


def example(agent: Agent, site: Site, page: Path = PAGE, printed: str = "received a book") -> None:
    (text,) = re.findall(rf"```{agent.name}\n(.*?)```", page.read_text(), re.DOTALL)
    home = agent.home / "example"
    home.mkdir()
    file = home / EXAMPLES[agent.name]
    file.write_text(text.replace("127.0.0.1:8081", site.endpoint))
    if agent.name == "java":
        argv = java_argv(toolchain.java_sdk(), home, str(file))
    elif agent.name == "go":
        for name in ("go.mod", "go.sum"):
            shutil.copy(SOURCES / "go" / name, home)
        argv = [str(toolchain.go("go-example", home))]
    else:
        argv = [str(toolchain.python_sdk()), str(SOURCES / "loopback.py"), str(file)]
    child = Child(file.name, argv, str(home / "output.log"), env={"HOME": str(home), GO_LOGS: str(home)}, cwd=home)
    code = child.wait(DEADLINE_SECONDS)
    expect(code == 0 and f"{printed}\n" in child.output(), f"{file.name} ended with {code}: {child.tail()}")
