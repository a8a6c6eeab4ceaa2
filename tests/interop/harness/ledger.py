"""What one consumer is owed, what it got, and the judgement. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from enum import Enum
from itertools import groupby
from typing import NamedTuple

# For each message of the calm phases. The target is only reported, because a busy machine misses it.
TARGET_SECONDS = 1
# Half of a long poll at the wrong master.
LATE_SECONDS = 10


class Phase(Enum):
    OLD = "old"
    START = "start"
    CALM = "calm"
    STEADY = "steady"
    ELECTION = "election"
    CALM_AGAIN = "calm again"
    # Of the runs that have no phases.
    EVENT = "event"


# Under steady sends, a delay also depends on how fast the consumer works through its backlog.
CALM_PHASES = (Phase.CALM, Phase.CALM_AGAIN)


class Queue(NamedTuple):
    topic: str
    broker: str
    number: int


@dataclass
class Send:
    body: str
    # Sends with one key keep their order. None promises no order.
    key: str | None
    phase: Phase
    began: float
    # Without an acknowledgement, the message may come at any time or never.
    acknowledged: float | None = None
    queue: Queue | None = None
    # The log has lost it, as docs/durability.md allows.
    is_lost: bool = False


@dataclass(frozen=True)
class Miss:
    """A row of `metaq group missed`."""

    queue: Queue
    offsets: range
    count: int
    cause: str


@dataclass(frozen=True)
class Account:
    """What the broker says of the group's messages."""

    dead_letters: AbstractSet[str] = frozenset()
    misses: Sequence[Miss] = ()
    # The body at each offset of the misses' queues.
    log: Mapping[tuple[Queue, int], str] = field(default_factory=dict)

    def bodies(self, miss: Miss) -> set[str]:
        return {self.log[miss.queue, offset] for offset in miss.offsets if (miss.queue, offset) in self.log}


@dataclass(frozen=True)
class Habits:
    """The ways in which a client loses messages that the broker cannot see. See docs/limits.md and client-faults.md."""

    # It begins at the end of a queue that is new to it.
    picks_first_offset: bool = False
    # It does so again in these queues, which were removed and have come back.
    forgotten_queues: AbstractSet[Queue] = frozenset()
    # These queues were removed by force, and only the client knew its offsets there.
    removed_queues: AbstractSet[Queue] = frozenset()
    # Send-backs that its own log shows never to have left it.
    dropped_send_backs: int = 0


class Ledger:
    def __init__(
        self,
        sends: Sequence[Send],
        started: float,
        since: float,
        deliveries: Sequence[tuple[str, float]],
        account: Account | None = None,
        habits: Habits | None = None,
    ) -> None:
        """A topic's sends, and the body and time of each successful delivery, both in order.

        Sends from `since` on are owed.
        """
        self._sends = {send.body: send for send in sends}
        self._started = started
        self._since = since
        self._account = account or Account()
        self._habits = habits or Habits()
        self.owed = [send for send in sends if self._may_be_owed(send) and send.acknowledged is not None]
        self._first: dict[str, float] = {}
        for body, at in deliveries:
            self._first.setdefault(body, at)
        self.repeated = len(deliveries) - len(self._first)

        self._finished = self._first.keys() | self._account.dead_letters
        self.reported = {body for miss in self._account.misses for body in self._account.bodies(miss)} - self._finished
        self.excused = self._excused()

    def missing(self, *phases: Phase) -> list[Send]:
        """The owed messages whose fate nobody knows."""
        known = self._finished | self.reported | self.excused
        return [send for send in self.owed if send.phase in phases and send.body not in known]

    def overtaken(self) -> list[str]:
        """The acknowledged messages that first came after a later one of their key."""
        newest: dict[str, Send] = {}
        overtaken = []
        for send in self._delivered():
            if send.key is None:
                continue
            if send.began >= newest.get(send.key, send).began:
                newest[send.key] = send
            elif send.acknowledged is not None:
                overtaken.append(f"{send.body} after {newest[send.key].body}")
        return overtaken

    def delays(self, *phases: Phase) -> list[float]:
        """The seconds to each first delivery, from the acknowledgement or the consumer's start, whichever is later."""
        return [
            max(self._first[send.body] - max(send.acknowledged, self._started), 0)
            for send in self.owed
            if send.phase in phases and send.acknowledged is not None and send.body in self._first
        ]

    def check(self) -> None:
        if not self.owed:
            raise AssertionError("it is owed nothing")
        known = self._delivered()
        faults = {
            "missing": [f"{send.body} ({send.phase.value})" for send in self.missing(*Phase)],
            "never sent": sorted(self._finished - self._sends.keys()),
            "falsely reported": [text for miss in self._account.misses if (text := self._falsehood(miss))],
            # A group that reads the log from its beginning would hide a late start.
            "from the old log": [send.body for send in known if send.phase is Phase.OLD and send.began < self._since],
            "out of order": self.overtaken(),
            "late": [f"{delay:.1f} s" for delay in self.delays(*CALM_PHASES) if delay > LATE_SECONDS],
        }
        if found := [f"{len(cases)} {fault}: {', '.join(cases[:3])}" for fault, cases in faults.items() if cases]:
            raise AssertionError("; ".join(found))

    def _delivered(self) -> list[Send]:
        return [self._sends[body] for body in self._first if body in self._sends]

    def _may_be_owed(self, send: Send) -> bool:
        return send.began >= self._since and not send.is_lost

    def _falsehood(self, miss: Miss) -> str | None:
        """A row may span finished messages, because the broker merges rows. Its count has to leave them out."""
        bodies = self._account.bodies(miss) - self._finished
        lacking = [body for body in bodies if body in self._sends and self._may_be_owed(self._sends[body])]
        if len(lacking) == miss.count:
            return None
        place = f"{miss.queue.topic} {miss.queue.broker}/{miss.queue.number} {miss.offsets.start}..{miss.offsets.stop}"
        return f"{miss.count} for {miss.cause} at {place}, where {len(lacking)} are lacking"

    def _excused(self) -> set[str]:
        habits = self._habits
        lacking = {send.body for send in self.owed} - self._finished - self.reported
        excused: set[str] = set()
        for queue in {send.queue for send in self._sends.values() if send.queue}:
            bodies = [send.body for send in self._sends.values() if send.queue == queue and send.acknowledged]
            # Runs of delivered and of undelivered messages take turns. A gap is one that a delivery ends.
            runs = [list(run) for _, run in groupby(bodies, self._first.__contains__)]
            gaps = [run for run in runs[:-1] if run[0] not in self._first]
            if habits.picks_first_offset and gaps and gaps[0] is runs[0]:
                excused.update(gaps.pop(0))
            if queue in habits.forgotten_queues and gaps:
                excused.update(gaps[0])
            if queue in habits.removed_queues and runs and runs[-1][0] not in self._first:
                excused.update(runs[-1])
        return lacking if len(lacking - excused) <= habits.dropped_send_backs else lacking & excused


def missing(acknowledged: Iterable[str], got: Iterable[str]) -> list[str]:
    """The acknowledged bodies that a consumer or a log lacks, for a run that records no times."""
    sends = [Send(body, None, Phase.EVENT, 0, 0) for body in acknowledged]
    return [send.body for send in Ledger(sends, 0, 0, [(body, 0) for body in got]).missing(*Phase)]
