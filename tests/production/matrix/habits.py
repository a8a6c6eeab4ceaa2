"""Which client may lose what in the table of delivery. docs/limits.md has each of these limits."""

import itertools
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from .cells import BROADCASTING, CPP, JAVA_4_9_4, PUSH, Cell
from .ledger import Habits, Queue


@dataclass
class History:
    """What an event has done that gives a habit its occasion."""

    removed_queues: set[Queue] = field(default_factory=set)
    returned_queues: set[Queue] = field(default_factory=set)
    # When each began and ended.
    outages: list[tuple[float, float]] = field(default_factory=list)


def habits_of(cell: Cell, history: History, home: Path) -> Habits:
    """`home` has the logs of the cell's agent."""
    if cell.kind is BROADCASTING:
        forgotten = history.returned_queues if cell.library is JAVA_4_9_4 else set()
        return Habits(picks_first_offset=True, forgotten_queues=forgotten, removed_queues=history.removed_queues)
    if cell == Cell(CPP, PUSH):
        logs = sorted(home.glob("logs/rocketmq-cpp/*"))
        lines = [line for log in logs for line in log.read_text(errors="replace").splitlines()]
        return Habits(dropped_send_backs=dropped_send_backs(lines, history.outages))
    return Habits()


def dropped_send_backs(log: Sequence[str], outages: Sequence[tuple[float, float]]) -> int:
    """Counts the send-backs of the C++ client that failed at a lock of its own, or got no response in an outage.

    A refusal does not count, and neither does an address that cannot be reached while the cluster is up.
    """
    errors = [line for line in log if "](error):" in line]
    count = 0
    for before, line in itertools.pairwise(["", *errors]):
        if "response is null" in line and "[sendMessageBack:" in line:
            at = datetime.strptime(line[1 : line.index("]")], "%Y-%b-%d %H:%M:%S.%f").timestamp()
            count += "timed_mutex timeout" in before or any(began <= at <= ended for began, ended in outages)
    return count
