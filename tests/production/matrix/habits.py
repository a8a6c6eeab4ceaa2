"""Which client may lose what in the table of delivery. docs/limits.md or client-faults.md has each case."""

import itertools
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path

from harness.ledger import Habits, Queue

from .cells import BROADCASTING, CPP, JAVA_4_9_4, PUSH, Cell

# From a failure in the C++ client to its line in the log.
LOG_DELAY = timedelta(milliseconds=50)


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


def warning_of(cell: Cell, has_lost: bool) -> str | None:
    """The cause by which `group explain` has to warn of the cell's habits."""
    # A recent refusal takes the place of this finding.
    if cell.kind is BROADCASTING and has_lost:
        return "unknown"
    return "dropsFailures" if cell == Cell(CPP, PUSH) else None


def dropped_send_backs(log: Sequence[str]) -> int:
    """Counts the send-backs that never left the C++ client, because another of its threads held a lock or connected.

    A refusal does not count, and neither does an address that cannot be reached.
    """
    attempts: dict[str, datetime] = {}
    connecting = []
    for line in log:
        if found := re.search(r"try to connect to fd:(\d+)", line):
            attempts[found[1]] = _time_of(line)
        elif (found := re.search(r"connect to fd:(\d+) successfully", line)) and found[1] in attempts:
            connecting.append((attempts[found[1]], _time_of(line) + LOG_DELAY))

    count = 0
    for before, line in itertools.pairwise(["", *(line for line in log if "](error):" in line)]):
        if "response is null" in line and "[sendMessageBack:" in line:
            at = _time_of(line)
            count += "timed_mutex timeout" in before or any(began <= at <= ended for began, ended in connecting)
    return count


def _time_of(line: str) -> datetime:
    return datetime.strptime(line[1 : line.index("]")], "%Y-%b-%d %H:%M:%S.%f").astimezone()
