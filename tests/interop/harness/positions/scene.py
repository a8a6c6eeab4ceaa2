"""One case's topic, its producer and its consumer groups, and what is checked for each group."""

import itertools
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from ..process import wait_until
from ..sdk.agent import Agent, Client, Failed
from ..sdk.scene import bodies, expect_equal, side_by_side
from ..security.scene import Cli, expect
from .servers import Up

TOPIC = "Orders"
QUEUES = 4
NEW, OLD, OLDEST = VERSIONS = ("5.3.3", "4.9.8", "4.9.4")
LATEST = "5.5.1"
GRPC = "grpc"
AGENTS = {GRPC: "java", **{version: f"remoting-{version}" for version in (LATEST, *VERSIONS)}}
# A member of `Scene.doomed` hangs at a body that begins so.
HUNG = "hung"
# A Java client asks for routes every 30 s, rebalances every 20 s, and gives a lost pull up after 30 s.
DELIVERY_SECONDS = 120
# Two rounds of the Java client's commits.
COMMIT_SECONDS = 11

# The agent's operation and its arguments.
KINDS: dict[str, tuple[str, dict[str, bool]]] = {
    "push": ("push", {}),
    "from-first": ("push", {"fromFirst": True}),
    "broadcasting": ("push", {"broadcast": True}),
    "pull": ("lite", {}),
    "assign": ("lite", {"allQueues": True}),
    "own-offsets": ("lite", {"allQueues": True, "ownOffsets": True}),
    "classic": ("classic", {}),
}


class Miss(NamedTuple):
    """A row of `metaq group missed`."""

    cause: str
    queue: int
    offsets: range
    messages: int


@dataclass
class Group:
    """A consumer group that has one member at a time, with default settings."""

    client: str
    kind: str
    start: str = ""
    note: str = ""
    owed: list[str] = field(default_factory=list)
    # Messages from before its start, which it must not get.
    earlier: list[str] = field(default_factory=list)
    repeats_max: int | None = None
    missed: list[Miss] = field(default_factory=list)
    members: list[Client] = field(default_factory=list)

    @property
    def name(self) -> str:
        words = [self.kind, self.client.replace(".", "_"), self.start and f"start-{self.start}", self.note]
        return "-".join(word for word in words if word)

    def got(self) -> list[str]:
        return [body for member in self.members for body in bodies(member.told)]

    def lacks(self, sent: Sequence[str]) -> list[str]:
        got = set(self.got())
        return [body for body in sent if body not in got]


def groups_of(kinds: str, clients: Sequence[str] = (NEW, OLD), start: str = "") -> list[Group]:
    return [Group(client, kind, start) for kind in kinds.split() for client in clients]


class Scene:
    def __init__(self, binary: Path, old_binary: Path, directory: Path, agents: dict[str, Agent], stack: ExitStack):
        """Its servers and clients end with `stack`."""
        self.binary = binary
        self.old_binary = old_binary
        self.directory = directory
        self.agents = agents
        self.stack = stack
        self.groups: list[Group] = []
        self.masters = 1
        self._grpc = ""
        self._numbers = itertools.count()
        self._running: list[Client] = []

    # Servers, topics and groups

    def start_up(
        self, old_log: bool = False, masters: int = 1, hours_behind: int = 0, more: Mapping[str, object] = frozendict()
    ) -> Up:
        up = Up(self.binary, self.directory, old_log, masters, more)
        up.hours_behind = hours_behind
        self.stack.callback(up.kill)
        up.start()
        self.masters, self._grpc = masters, up.grpc
        self.connect(up.nameserver)
        return up

    def connect(self, nameservers: str) -> None:
        self._nameservers = nameservers
        self.cli = Cli(self.binary, nameservers)
        self.stack.callback(lambda: self._close(list(self._running)))
        self._producer = self.start(NEW, "producer")

    def create_topic(self, queues: int = QUEUES) -> None:
        self.cli.run("topic", "create", TOPIC, "--queues", str(queues))

    def create_topic_again(self, queues: int = QUEUES) -> None:
        self.cli.run("topic", "delete", TOPIC, "--yes")
        self.create_topic(queues)

    def add_first_group(self) -> None:
        """A topic's first group would get all earlier messages."""
        self.cli.run("group", "create", "earlier")
        self.cli.run("group", "reset", "earlier", TOPIC, "--to", "end", "--yes")

    def add(self, *groups: Group) -> list[Group]:
        """A group without a start is created by its consumer."""
        for group in groups:
            if group.start:
                self.cli.run("group", "create", group.name, "--start", group.start)
        self.groups += groups
        return list(groups)

    # Consumers

    def join(self, groups: Sequence[Group]) -> None:
        """Returns when each consumer's `start` has."""

        def join(group: Group) -> None:
            op, arguments = KINDS[group.kind]
            # A broadcasting member finds its file of offsets by its instance name.
            name = group.name if group.kind == "broadcasting" else ""
            member = self.start(group.client, op, name, group=group.name, topic=TOPIC, filter="*", **arguments)
            group.members.append(member)

        side_by_side(*(lambda group=group: join(group) for group in groups))

    @contextmanager
    def doomed(self, groups: Sequence[Group]) -> Iterator[None]:
        """Members that hang at a HUNG body, and whose processes are then killed. What they got does not count."""
        with ExitStack() as processes:
            for group in groups:
                agent = processes.enter_context(Agent(AGENTS[group.client], self.directory / group.name, defaults=True))
                op, arguments = KINDS[group.kind]
                subscription = {"group": group.name, "topic": TOPIC, "filter": "*", "hangs": HUNG}
                group.members.append(agent.start(op, endpoint=self._nameservers, **subscription, **arguments))
            yield
        for group in groups:
            group.members.clear()

    def leave(self, groups: Sequence[Group]) -> None:
        time.sleep(COMMIT_SECONDS)
        self._close([group.members[-1] for group in groups])

    def start(self, client: str, op: str, name: str = "", **arguments: object) -> Client:
        endpoint = self._grpc if client == GRPC else self._nameservers
        # As with the default instance name, no two clients have the same id.
        instance = f"{self.directory.name}-{name or next(self._numbers)}"
        started = self.agents[client].start(op, endpoint=endpoint, instance=instance, **arguments)
        self._running.append(started)
        return started

    def _close(self, clients: Sequence[Client]) -> None:
        for client, closed in [(client, client.close()) for client in clients]:
            self._running.remove(client)
            closed.result(DELIVERY_SECONDS)

    # Sends. Each returns the bodies that were acknowledged.

    def send(self, count: int, rate: float = 1000) -> list[str]:
        """The producer takes the queues in turn."""
        sent: list[str] = []

        def enough() -> bool:
            while len(sent) < count and self._try_send(sent):
                time.sleep(1 / rate)
            return len(sent) == count

        wait_until(enough, DELIVERY_SECONDS, f"{count} acknowledgements")
        return sent

    def send_to(self, queue: str, count: int = 1, prefix: str = "m") -> list[str]:
        sent = [f"{prefix}{next(self._numbers)}" for _ in range(count)]
        self.cli.run("send", TOPIC, *sent, "--queue", queue)
        return sent

    @contextmanager
    def sending(self, rate: float) -> Iterator[list[str]]:
        sent: list[str] = []
        ended = threading.Event()

        def loop() -> None:
            while not ended.wait(1 / rate):
                self._try_send(sent)

        thread = threading.Thread(target=loop, daemon=True)
        thread.start()
        try:
            yield sent
        finally:
            ended.set()
            thread.join()

    def _try_send(self, sent: list[str]) -> bool:
        body = f"m{next(self._numbers)}"
        try:
            self._producer.send(TOPIC, body)
        except Failed:
            return False
        sent.append(body)
        return True

    def reach(self, groups: Sequence[Group], queue: str = "") -> None:
        """Sends until each member reads this queue, or all. Some choose their first offsets some time after `start`."""
        rounds: list[list[str]] = []

        def reached() -> bool:
            rounds.append(self.send_to(queue) if queue else self.send(QUEUES * self.masters))
            time.sleep(2)
            return all(any(not group.lacks(sent) for sent in rounds) for group in groups)

        wait_until(reached, DELIVERY_SECONDS, "all members to read")

    def deliver(self, groups: Sequence[Group], sent: Sequence[str]) -> None:
        """Waits until each group has these messages."""
        wait_until(lambda: not any(group.lacks(sent) for group in groups), DELIVERY_SECONDS, "the first deliveries")

    # The verdict

    def owe(self, sent: Sequence[str], earlier: Sequence[str] = ()) -> None:
        for group in self.groups:
            group.owed += sent
            group.earlier += earlier

    def settle(self) -> None:
        """Waits for what is owed, and then for the commits, at which a broker may record a miss."""
        with suppress(TimeoutError):  # `judge` says who lacks what
            wait_until(lambda: not any(g.lacks(g.owed) for g in self.groups), DELIVERY_SECONDS, "all that is owed")
        time.sleep(COMMIT_SECONDS)

    def judge(self, group: Group) -> None:
        got, lacking = group.got(), group.lacks(group.owed)
        expect(group.owed, "the case owes this group nothing")
        expect(not lacking, f"it lacks {len(lacking)} of {len(group.owed)} messages: {lacking[:8]}")
        early = set(got) & set(group.earlier)
        expect(not early, f"it got {len(early)} of {len(group.earlier)} messages from before its start")
        repeats = len(got) - len(set(got))
        expect(group.repeats_max is None or repeats <= group.repeats_max, f"{repeats} deliveries were repeats")
        expect_equal(self.misses(group), group.missed, "the rows of `group missed`")

    def misses(self, group: Group) -> list[Miss]:
        rows = self.cli.rows("group", "missed", group.name)
        return [Miss(row["cause"], row["queue"], range(row["from"], row["to"]), row["count"]) for row in rows]
