"""What one consumer is owed, what it got, and the judgement. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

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


# Under steady sends, a delay also depends on how fast the consumer works through its backlog.
CALM_PHASES = (Phase.CALM, Phase.CALM_AGAIN)


@dataclass
class Send:
    body: str
    # Sends with one key keep their order. None promises no order.
    key: str | None
    phase: Phase
    began: float
    # Without an acknowledgement, the message may come at any time or never.
    acknowledged: float | None = None


class Ledger:
    def __init__(
        self, sends: Sequence[Send], started: float, since: float, deliveries: Sequence[tuple[str, float]]
    ) -> None:
        """A topic's sends, and each delivery's body and time, both in order. Sends from `since` on are owed."""
        self._sends = {send.body: send for send in sends}
        self._started = started
        self._since = since
        self.owed = [send for send in sends if send.acknowledged is not None and send.began >= since]
        self._first: dict[str, float] = {}
        for body, at in deliveries:
            self._first.setdefault(body, at)
        self.repeated = len(deliveries) - len(self._first)

    def missing(self, *phases: Phase) -> list[Send]:
        return [send for send in self.owed if send.phase in phases and send.body not in self._first]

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
        known = [self._sends[body] for body in self._first if body in self._sends]
        faults = {
            "missing": [f"{send.body} ({send.phase.value})" for send in self.missing(*Phase)],
            "never sent": [body for body in self._first if body not in self._sends],
            # A group that reads the log from its beginning would hide a late start.
            "from the old log": [send.body for send in known if send.phase is Phase.OLD and send.began < self._since],
            "out of order": _overtaken(known),
            "late": [f"{delay:.1f} s" for delay in self.delays(*CALM_PHASES) if delay > LATE_SECONDS],
        }
        if found := [f"{len(cases)} {fault}: {', '.join(cases[:3])}" for fault, cases in faults.items() if cases]:
            raise AssertionError("; ".join(found))


def _overtaken(delivered: Sequence[Send]) -> list[str]:
    """The acknowledged messages that came after a later one of their key."""
    newest: dict[str, Send] = {}
    overtaken = []
    for send in delivered:
        if send.key is None:
            continue
        if send.began >= newest.get(send.key, send).began:
            newest[send.key] = send
        elif send.acknowledged is not None:
            overtaken.append(f"{send.body} after {newest[send.key].body}")
    return overtaken
