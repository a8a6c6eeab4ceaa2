"""The group `grpc-faults`: the official SDKs behind nginx, at an election, and with a hung master.

Most checks wait for minutes, so all run side by side.
"""

import os
import signal
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from .. import remoting, toolchain
from ..cluster import BROKER_SETTINGS, MetaqBroker, MetaqNameServer, Node
from ..failover.trio import Member, Trio
from ..process import free_port, wait_until
from ..report import Report
from ..security.scene import expect
from . import leases, messages
from .agent import Agent, Failed
from .grpc import NEEDS
from .nginx import Nginx
from .scene import QUEUES, SETTINGS, Check, GrpcUp, Scene, Site, expect_equal, play, side_by_side

NAME = "grpc-faults"
# Less than the two minutes after which a NameServer drops a silent broker.
HUNG_SECONDS = 100
# What the SDKs have by default.
SEND_SECONDS = 3
MEET_SECONDS = 120


def run(report: Report, binary: Path, directory: Path) -> None:
    if absent := toolchain.missing("nginx", "openssl", *(tool for tools in NEEDS.values() for tool in tools)):
        report.skip("metaq", NAME, "all", absent)
        return
    with ExitStack() as stack:
        agents = {name: stack.enter_context(Agent(name, directory)) for name in NEEDS}
        parts = Parts(report, binary, directory, agents, stack.enter_context(Agent("remoting", directory)), stack)
        side_by_side(parts.one, parts.three, parts.election, parts.hung)


def site_at(member: Member, master: Member) -> Site:
    return Site(member.grpc, member.nameserver, [master.broker])


@dataclass
class Parts:
    """Each part has servers of its own."""

    report: Report
    binary: Path
    directory: Path
    agents: dict[str, Agent]
    partner: Agent
    stack: ExitStack

    @property
    def pushing(self) -> list[Agent]:
        return [agent for agent in self.agents.values() if not agent.basic]

    def start(self, *nodes: Node) -> None:
        for node in nodes:
            self.stack.callback(node.kill)
            node.start()

    def trio(self, part: str) -> tuple[Trio, Member, list[Member]]:
        """Three running nodes, their master and its slaves."""
        trio = Trio(self.binary, self.directory / part, {**BROKER_SETTINGS, **SETTINGS}, grpc=True)
        master = self.stack.enter_context(trio.running()).whole().master
        return trio, master, [member for member in trio.members if member is not master]

    def plays(
        self, part: str, site: Site, agents: list[Agent], checks: Sequence[Check], nginx: Nginx | None = None
    ) -> list[Callable[[], None]]:
        """One action for each agent, which runs these checks."""
        sites = {agent: replace(site, endpoint=nginx.endpoint(agent)) if nginx else site for agent in agents}
        return [partial(play, self.report, NAME, part, sites[agent], [agent], self.partner, checks) for agent in agents]

    def expect_calls(self, part: str, nginx: Nginx, methods: list[str]) -> None:
        """A route that named a node would lead clients past nginx."""

        def check() -> None:
            for method in methods:
                wanted = {nginx.pinned[method]} if method in nginx.pinned else set(nginx.nodes)
                expect_equal(nginx.reached(method), wanted, f"the nodes that got {method}")

        self.report.run("metaq", NAME, f"{part}-calls-pass-nginx", check)

    def one(self) -> None:
        up = GrpcUp(self.binary, self.directory / "one")
        nginx = Nginx(self.directory / "one/nginx", [up.site.endpoint])
        self.start(up, nginx)
        side_by_side(
            *self.plays("one", up.site, [self.agents["node"]], [*leases.UNREADABLE, leases.large_as_gzip]),
            *self.plays("nginx", up.site, self.pushing, [leases.slow_listener, leases.retry_after_its_delay], nginx),
            *self.plays("nginx", up.site, [self.agents["python"]], [leases.killed_consumer], nginx),
        )
        self.expect_calls("nginx", nginx, ["ReceiveMessage", "AckMessage"])

    def three(self) -> None:
        trio, master, (slave, _) = self.trio("three")
        site, nodes = site_at(slave, master), [member.grpc for member in trio.members]
        spread = Nginx(self.directory / "three/spread", nodes)
        to_master = dict.fromkeys(["ChangeInvisibleDuration", "AckMessage"], master.grpc)
        split = Nginx(self.directory / "three/split", [slave.grpc], to_master, reuse=True)
        self.start(spread, split)
        held = [leases.slow_listener, leases.retry_after_its_delay]
        simple = [messages.normal, messages.invisible_time, messages.transactions, messages.simple_fifo_dlq]
        side_by_side(
            *self.plays("slave", site, [self.agents["node"]], [*leases.UNREADABLE, leases.large_as_gzip]),
            *self.plays("split", site, self.pushing, held, split),
            *self.plays("spread", site, self.pushing, [*held, *simple, messages.retry_dlq, messages.fifo], spread),
            *self.plays("spread", site, [self.agents["python"]], [leases.killed_consumer], spread),
            *self.plays("listed", replace(site, endpoint=";".join(nodes)), [self.agents["go"]], simple),
        )
        self.expect_calls("split", split, ["ReceiveMessage", *to_master])
        self.expect_calls("spread", spread, ["ReceiveMessage"])

    def election(self) -> None:
        """The master is killed while listeners at both slaves are busy, so some are at the node that is elected."""
        trio, master, slaves = self.trio("election")

        def elect(scene: Scene) -> None:
            all_hold.wait(MEET_SECONDS)
            scene.site = replace(scene.site, brokers=[trio.without(master).master.broker])

        def retry_after_its_delay(scene: Scene) -> None:
            leases.retry_after_its_delay(scene, elect)

        def slow_listener(scene: Scene) -> None:
            leases.slow_listener(scene, elect)

        checks = [retry_after_its_delay, slow_listener]
        actions = []
        for number, slave in enumerate(slaves, 1):
            actions += self.plays(f"election-{number}", site_at(slave, master), self.pushing, checks)
        all_hold = threading.Barrier(len(actions) * len(checks), master.kill)
        side_by_side(*actions)

    def hung(self) -> None:
        """Producers send through broker-a to a topic of two masters, while broker-b is stopped."""
        nameserver, port = MetaqNameServer(self.binary, self.directory / "hung/nameserver"), free_port()
        near = MetaqBroker(self.binary, self.directory / "hung/a", [nameserver.address], grpcServerPort=port)
        far = MetaqBroker(self.binary, self.directory / "hung/b", [nameserver.address], "broker-b")
        self.start(nameserver, near, far)
        assert far.child
        stop, resume = (
            threading.Barrier(len(self.agents), partial(os.kill, far.child.pid, number))
            for number in (signal.SIGSTOP, signal.SIGCONT)
        )

        def no_send_fails(scene: Scene) -> None:
            topic = scene.make_topic(queues=2 * QUEUES)
            producer = scene.start("producer", seconds=SEND_SECONDS)

            def reaches_far() -> bool:
                before = remoting.stored(far.address, topic, scene.queues)
                producer.send(topic, "well")
                time.sleep(0.2)
                return bool(remoting.stored(far.address, topic, scene.queues) > before)

            wait_until(reaches_far, MEET_SECONDS, "a send to broker-b")
            stop.wait(MEET_SECONDS)
            end, took, failures = time.monotonic() + HUNG_SECONDS, [], []
            while (began := time.monotonic()) < end:
                try:
                    producer.send(topic, "hung")
                except Failed as problem:
                    failures.append(str(problem))
                took.append(time.monotonic() - began)
                time.sleep(0.2)
            resume.wait(MEET_SECONDS)
            expect(not failures, f"{len(failures)} of {len(took)} sends failed: {failures[:1]}")
            waited = sum(seconds > SEND_SECONDS / 2 for seconds in took)
            expect(waited < len(took) / 10, f"{waited} of {len(took)} sends waited for broker-b")
            time.sleep(SEND_SECONDS)  # it first stores the sends that had timed out
            wait_until(reaches_far, MEET_SECONDS, "a send to broker-b after its return")

        site = Site(f"127.0.0.1:{port}", nameserver.address, [near.address, far.address])
        side_by_side(*self.plays("hung", site, list(self.agents.values()), [no_send_fails]))
