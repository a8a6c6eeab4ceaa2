"""Which client may lose what in the table of delivery. docs/limits.md has each of these limits."""

import itertools
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from .cells import BROADCASTING, CPP, JAVA_4_9_4, PUSH, Cell
from .ledger import Habits, Queue


@dataclass
class History:
    """What an event has done that gives a habit its occasion."""

    removed_queues: set[Queue] = field(default_factory=set)
    returned_queues: set[Queue] = field(default_factory=set)


def habits_of(cell: Cell, history: History, home: Path) -> Habits:
    """`home` has the logs of the cell's agent."""
    if cell.kind is BROADCASTING:
        forgotten = history.returned_queues if cell.library is JAVA_4_9_4 else set()
        return Habits(picks_first_offset=True, forgotten_queues=forgotten, removed_queues=history.removed_queues)
    if cell == Cell(CPP, PUSH):
        logs = sorted(home.glob("logs/rocketmq-cpp/*"))
        lines = [line for log in logs for line in log.read_text(errors="replace").splitlines()]
        return Habits(dropped_send_backs=dropped_send_backs(lines))
    return Habits()


def warning_of(cell: Cell) -> str | None:
    """The cause by which `group explain` has to warn of the cell's habits."""
    if cell.kind is BROADCASTING:
        return "unknown"
    return "dropsFailures" if cell == Cell(CPP, PUSH) else None


def dropped_send_backs(log: Sequence[str]) -> int:
    """Counts the send-backs that never left the C++ client, because it failed to take a lock of its own."""
    errors = [line for line in log if "](error):" in line]
    return sum(
        "timed_mutex timeout" in before and "response is null" in line and "[sendMessageBack:" in line
        for before, line in itertools.pairwise(errors)
    )
