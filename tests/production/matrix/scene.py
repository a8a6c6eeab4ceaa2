"""One event's topic and consumers, and the record of what was sent to them and what became of it."""

import contextlib
import itertools
import json
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from harness.ledger import Account, Ledger, Miss, Phase, Queue, Send
from harness.sdk.agent import Agent, Client, Message
from harness.sdk.scene import side_by_side

from ..deployment import LIMIT_SECONDS, USER
from ..figures import clock
from ..load import CALL_ERRORS, START_ATTEMPTS
from ..traffic import in_background
from .cells import ORDERLY, POP, Cell
from .clients import BATCH_MESSAGES, INVISIBLE_SECONDS, POLL_SECONDS, REST_AFTER_ERROR_SECONDS
from .habits import History, habits_of
from .servers import Servers

TOPIC = "Orders"
QUEUES = 2
# The beginnings of bodies. A listener takes the first kind, fails the second once, and the third always.
TAKEN, ONCE, ALWAYS = "taken", "once", "refuse"
# A member that has joined with `hangs` waits at this kind until it is released. Any other takes it.
HUNG = "hung"
# Of gRPC groups, and of orderly consumers, which have no limit by default.
RETRIES = 2
RETRY_POLICY = json.dumps({"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [1000]}})
# The longest wait for a next message: a lease or a lock of 60 s, or a route poll and a rebalance, and then 16 retries.
STALL_SECONDS = 100
# Two rounds of a client's commits. The broker records some misses only at a commit.
COMMIT_SECONDS = 11
COMMANDS_AT_ONCE = 4


@dataclass
class Member:
    """The one consumer of a group, through its restarts."""

    cell: Cell
    agent: Agent
    group: str
    # The groups that it has left for a clone.
    former_groups: list[str] = field(default_factory=list)
    clients: list[Client] = field(default_factory=list)
    started: float = 0
    running: threading.Event = field(default_factory=threading.Event)
    # Its earlier deliveries do not count.
    rewound: float = 0
    dead_letters: set[str] = field(default_factory=set)
    # It has needed the restart that docs/client-faults.md asks for.
    was_stuck: bool = False
    # Why it could not start.
    failure: str | None = None

    def told(self) -> list[Message]:
        return [message for client in self.clients for message in list(client.told)]


class Scene:
    def __init__(self, name: str, servers: Servers, agents: dict[Cell, Agent]) -> None:
        self.name = name
        self.servers = servers
        self.metaq = servers.metaq
        self.members = [Member(cell, agent, f"{name}-{cell.name}".replace(".", "_")) for cell, agent in agents.items()]
        self.sends: list[Send] = []
        self._receipts: dict[tuple[Queue, int], str] = {}
        self._write_queues = QUEUES
        self._history = History()
        # Earlier sends only show whether the members read.
        self._since = 0.0
        self._numbers = itertools.count()
        self._letter_counts: dict[str, int] = {}
        self._notes: list[tuple[float, str]] = []

    def note(self, text: str) -> None:
        self._notes.append((time.time(), " ".join(text.split())))

    def command(self, *words: str) -> None:
        self.note(f"metaq {' '.join(words)}")
        self.metaq(*words)

    def refusal(self, *words: str) -> str | None:
        """Runs a command, and returns its error."""
        try:
            self.metaq(*words)
        except RuntimeError as problem:
            self.note(str(problem))
            return str(problem)
        return None

    # The topic and the groups

    def begin(self, hangs: bool = False) -> None:
        """The usual start of an event: each member reads all queues."""
        self.create_groups()
        self.create_topic()
        self.join(self.members, hangs)
        self.reach()
        self._since = time.time()

    def create_topic(self) -> None:
        self.command("topic", "create", TOPIC, "--queues", str(QUEUES))
        self.set_modes()

    def set_queues(self, count: int, *flags: str) -> None:
        self.command("topic", "update", TOPIC, "--queues", str(count), "--ordered", "ignore", *flags)
        before = set(self.queues())
        self._write_queues = count
        history, now = self._history, set(self.queues())
        history.returned_queues |= history.removed_queues & now
        history.removed_queues = (history.removed_queues | before) - now

    def create_groups(self) -> None:
        """Only those that need a setting. The others are created by their consumers."""
        for member in self.members:
            if not member.cell.library.is_remoting:
                retries = ["--retries", str(RETRIES), "--retry-policy", RETRY_POLICY]
                self.metaq("group", "create", member.group, "--replace", *retries, *member.cell.kind.group_options)
            elif member.cell.kind is POP:
                self.metaq("group", "create", member.group, "--replace")

    def set_modes(self) -> None:
        """A mode needs the topic, and is deleted with it."""
        for member in self.members:
            if member.cell.kind is POP:
                self.metaq("group", "mode", member.group, TOPIC, "pop")

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """What is sent meanwhile becomes a backlog that no running consumer has fetched."""
        self.for_each_group("update", "--consume", "false")
        yield
        self.for_each_group("update", "--consume", "true")

    def for_each_group(self, verb: str, *words: str) -> None:
        self.note(f"for each group: metaq group {verb} GROUP {' '.join(words)}")
        with ThreadPoolExecutor(COMMANDS_AT_ONCE) as pool:
            list(pool.map(lambda member: self.metaq("group", verb, member.group, *words), self.members))

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        self.leave(self.members)
        yield
        self.join(self.members)

    # Consumers

    def join(self, members: Sequence[Member], hangs: bool = False) -> None:
        """The libraries side by side, and the members of each in turn."""

        def join_all(agent: Agent) -> None:
            for member in members:
                if member.agent is agent:
                    self._join(member, hangs)

        side_by_side(*(partial(join_all, agent) for agent in {member.agent for member in members}))

    def leave(self, members: Sequence[Member]) -> None:
        def close(member: Member) -> None:
            member.running.clear()
            try:
                member.clients[-1].close().result(LIMIT_SECONDS)
                self.note(f"{member.cell.name} has stopped")
            except CALL_ERRORS as problem:
                member.failure = f"it does not stop: {problem!r}"

        side_by_side(*(partial(close, member) for member in members if member.running.is_set()))

    def await_hanging(self) -> None:
        """Fails the cell of a member that does not come to a HUNG message."""

        def busy() -> list[Member]:
            time.sleep(1)
            return [it for it in self.members if not any(told["body"].startswith(HUNG) for told in it.told())]

        self._wait_for_none(lambda: len(busy()), STALL_SECONDS)
        for member in busy():
            member.failure = member.failure or "it does not get the message at which it should hang"

    def kill_hanging(self) -> None:
        """Kills the processes of all members, which the event must not share. They are ready for `join` afterwards."""
        self.end()
        agents = {member.agent for member in self.members}
        for agent in agents:
            agent.kill()
        self.note("the members are killed")
        for member in self.members:
            for message in member.told():
                message["failed"] = message.get("failed") or message["body"].startswith(HUNG)
        for agent in agents:
            agent.launch()

    def _join(self, member: Member, hangs: bool) -> None:
        kind, is_remoting = member.cell.kind, member.cell.library.is_remoting
        arguments: dict[str, object] = {
            "endpoint": self.servers.nameserver if is_remoting else self.servers.grpc,
            "user": USER,
            "secret": self.servers.secret,
            "topic": TOPIC,
            "group": member.group,
            "filter": "*",
            "pollSeconds": POLL_SECONDS,
            # After a restart, a broadcasting member finds its offset file by this name.
            "instance": member.group,
            **dict.fromkeys(kind.flags, True),
        }
        if kind is ORDERLY:
            arguments["retries"] = RETRIES
        if hangs:
            arguments["hangs"] = HUNG
        for attempt in range(START_ATTEMPTS):
            try:
                client = member.agent.start(kind.operation, **arguments)
                break
            except CALL_ERRORS as problem:
                self.note(f"{member.cell.name} does not start: {problem}")
                # A start that has timed out may still succeed, and would then take queues from a second client.
                if attempt == START_ATTEMPTS - 1 or isinstance(problem, TimeoutError):
                    member.failure = f"it does not start: {problem}"
                    return
                # A client that has failed may still hold its name.
                arguments["instance"] = f"{member.group}-{attempt}"
        self.note(f"{member.cell.name} has started")
        member.clients.append(client)
        member.started = member.started or time.time()
        member.running = threading.Event()
        member.running.set()
        if kind.is_simple:
            in_background(self._receive, member, client, member.running, hangs)

    def _receive(self, member: Member, client: Client, running: threading.Event, hangs: bool) -> None:
        """The application of a simple consumer. In a FIFO group, it hands back the rest of a batch after a failure."""
        is_fifo = "--orderly" in member.cell.kind.group_options
        while running.is_set():
            try:
                is_blocked = False
                for message in client.receive(BATCH_MESSAGES, INVISIBLE_SECONDS):
                    body = message["body"]
                    failed = body.startswith(ALWAYS) or (body.startswith(ONCE) and message["attempt"] == 1)
                    if not is_blocked:
                        client.told.append({**message, "failed": failed})
                        if hangs and body.startswith(HUNG):
                            return
                    if failed or is_blocked:
                        client.change(message, 1)
                        is_blocked = is_fifo
                    else:
                        client.ack(message)
            except CALL_ERRORS as problem:
                self.note(f"{member.cell.name} fails: {str(problem)[:200]}")
                time.sleep(REST_AFTER_ERROR_SECONDS)

    def end(self) -> None:
        for member in self.members:
            member.running.clear()

    # Sends

    def queues(self) -> list[Queue]:
        return [Queue(TOPIC, broker, number) for broker in self.servers.brokers for number in range(self._write_queues)]

    def send(self, kinds: Sequence[str] = (TAKEN, ONCE, TAKEN), poison: bool = True) -> list[Send]:
        """To each queue, and a message that always fails to each master's last queue."""
        sent = []
        for queue in self.queues():
            is_last = queue.number == self._write_queues - 1
            sent += self.send_to(queue, [*kinds, ALWAYS] if poison and is_last else kinds)
        return sent

    def send_to(self, queue: Queue, kinds: Sequence[str]) -> list[Send]:
        """It tries until a send is acknowledged. Each attempt has bodies of its own."""
        end = time.monotonic() + LIMIT_SECONDS
        place = f"{queue.broker}/{queue.number}"
        while True:
            bodies = [f"{kind}-{self.name}-{next(self._numbers)}" for kind in kinds]
            sent = [Send(body, None, Phase.EVENT, time.time(), queue=queue) for body in bodies]
            self.sends += sent
            try:
                receipts = self.servers.lines("send", TOPIC, *bodies, "--queue", place)
            except RuntimeError as problem:
                self.note(str(problem))
                if time.monotonic() > end:
                    raise
                time.sleep(1)
                continue
            for send, receipt in zip(sent, receipts, strict=True):
                send.acknowledged = time.time()
                self._receipts[queue, receipt["offset"]] = send.body
            self.note(f"{' '.join(bodies)} are at {place} from offset {receipts[0]['offset']}")
            return sent

    def reach(self) -> None:
        """Sends until each member has got a message from each queue."""
        first = len(self.sends)

        def unread() -> int:
            self.send([TAKEN], poison=False)
            time.sleep(3)
            queue_of = {send.body: send.queue for send in self.sends[first:]}
            running = [member for member in self.members if member.running.is_set()]
            read = [{queue_of.get(message["body"]) for message in member.told()} for member in running]
            return sum(queue not in queues for queues in read for queue in self.queues())

        self._wait_for_none(unread, STALL_SECONDS)

    def forget_lost(self) -> None:
        """After a fault that may cost messages. Fails unless it has."""
        stored = {message["body"] for message in self._log(TOPIC)}
        lost = [send for send in self.sends if send.body not in stored]
        if not lost:
            raise AssertionError("the log has lost nothing")
        for send in lost:
            send.is_lost = True
        self._letter_counts.clear()
        self.note(f"the log has lost {' '.join(send.body for send in lost)}")

    # The verdict

    def settle(self, stall_seconds: float = STALL_SECONDS, members: Sequence[Member] | None = None) -> None:
        """Waits until each owed message has a fate, or until none has got one for so long."""
        awaited = self.members if members is None else members

        def missing() -> int:
            time.sleep(3)
            self._read_dead_letters()
            lacking = [it for it in awaited if self._ledger(it, Account(it.dead_letters)).missing(*Phase)]
            return sum(len(self.ledger(member).missing(*Phase)) for member in lacking if not member.failure)

        self._wait_for_none(missing, stall_seconds)
        self.note("settled")

    def await_warning(self, member: Member, causes: set[str]) -> None:
        """Fails the member's cell unless `group explain` comes to name one of the causes."""

        def is_silent() -> bool:
            time.sleep(3)
            findings = self.servers.rows("group", "explain", member.group)["findings"]
            self.note(f"`group explain` finds for {member.cell.name}: {[finding['what'] for finding in findings]}")
            return not causes & {finding["cause"] for finding in findings}

        self._wait_for_none(is_silent, STALL_SECONDS)
        if is_silent():
            member.failure = "it is stuck, and `group explain` does not warn"

    def finish(self) -> None:
        self.settle()
        time.sleep(COMMIT_SECONDS)
        self._read_dead_letters()

    def ledger(self, member: Member) -> Ledger:
        rows = self.servers.rows("group", "missed", member.group)
        misses = [Miss(_queue(row), range(row["from"], row["to"]), row["count"], row["cause"]) for row in rows]
        # A removed queue cannot be read, so the topic's own offsets come from the receipts.
        log = dict(self._receipts)
        for topic in {miss.queue.topic for miss in misses} - {TOPIC}:
            log |= {(_queue(message), message["offset"]): message["body"] for message in self._log(topic)}
        return self._ledger(member, Account(member.dead_letters, misses, log))

    def write_log(self, file: Path) -> None:
        events = list(self._notes)
        for member in self.members:
            for message in member.told():
                verb = "fails" if message.get("failed") else "takes"
                events.append((message["came"], f"{member.cell.name} {verb} {message['body']}"))
        file.write_text("".join(f"{clock(at)} {event}\n" for at, event in sorted(events)))

    def _ledger(self, member: Member, account: Account) -> Ledger:
        taken = [message for message in member.told() if not message.get("failed")]
        deliveries = [(message["body"], message["came"]) for message in taken if message["came"] > member.rewound]
        habits = habits_of(member.cell, self._history, member.agent.home)
        return Ledger(list(self.sends), member.started, max(self._since, member.started), deliveries, account, habits)

    def _log(self, topic: str) -> list[Any]:
        return self.servers.lines("tail", topic, "--from", "begin")

    def _read_dead_letters(self) -> None:
        counts = {row["group"]: row["messages"] for row in self.servers.rows("dlq", "list")}
        for member in self.members:
            for group in [*member.former_groups, member.group]:
                if counts.get(group, 0) > self._letter_counts.get(group, 0):
                    new = {letter["body"] for letter in self._log(f"%DLQ%{group}")} - member.dead_letters
                    member.dead_letters |= new
                    for body in sorted(new):
                        self.note(f"{member.cell.name} has the dead letter {body}")
        self._letter_counts = counts

    @staticmethod
    def _wait_for_none(count: Callable[[], int], stall_seconds: float) -> None:
        least, since = count(), time.monotonic()
        while least and time.monotonic() < since + stall_seconds:
            if (now := count()) < least:
                least, since = now, time.monotonic()


def _queue(row: dict[str, Any]) -> Queue:
    return Queue(row["topic"], row["broker"], row["queue"])
