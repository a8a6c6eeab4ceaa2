"""What the clients went through, as tables in Markdown."""

import itertools
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from .load import AGENTS, Load, Pair

COLUMNS = ["sends stop (s)", "failed calls", "consumption stops (s)", "longest delay (s)", "repeated", "at repair (s)"]


@dataclass(frozen=True, order=True)
class Figure:
    value: float
    # The client was still waiting when the fault was repaired, so its own time would have been longer.
    cut_short: bool = False

    def __str__(self) -> str:
        number = f"{self.value:.1f}" if isinstance(self.value, float) and self.value < 9.95 else f"{self.value:.0f}"
        return f"over {number}" if self.cut_short else number


@dataclass(frozen=True)
class Timeline:
    fault: float
    repair: float
    end: float


@dataclass(frozen=True)
class Row:
    pair: Pair
    # One for each of COLUMNS.
    figures: list[Figure]


@dataclass(frozen=True)
class Outcome:
    case: str
    rows: list[Row]
    acknowledged: int
    lost: int


def longest_pause(times: Sequence[float], start: float, end: float) -> Figure:
    """The longest time without an event, between the start and the end."""
    marks = [start, *sorted(at for at in times if start < at < end), end]
    return max(Figure(later - earlier, later == end) for earlier, later in itertools.pairwise(marks))


def measure(pair: Pair, owed: dict[str, float], timeline: Timeline) -> Row:
    """`owed` has the time of acknowledgement of each message that the pair's consumer has to get."""
    fault, repair, end = timeline.fault, timeline.repair, timeline.end
    deliveries = [(label, at) for label, at in pair.deliveries() if label in owed]
    first = dict(reversed(deliveries))
    delays = (Figure(first.get(label, end) - at, label not in first) for label, at in owed.items() if at < repair)
    both = (pair.send_times(), pair.delivery_times())
    sends, consumption = (longest_pause(times, fault, repair) for times in both)
    return Row(
        pair,
        [
            sends,
            Figure(sum(fault < at < repair for at, _ in pair.failures)),
            consumption,
            max(delays, default=Figure(0.0)),
            Figure(len(deliveries) - len(first)),
            Figure(max(longest_pause(times, repair, end).value for times in both)),
        ],
    )


def by_client(rows: Iterable[Row]) -> str:
    lines = [[row.pair.library, row.pair.name, row.pair.endpoint, *map(str, row.figures)] for row in rows]
    return table(["library", "client", "connects to", *COLUMNS], lines)


def by_case(outcomes: Iterable[Outcome]) -> str:
    """The range of each figure over the clients of a library."""
    lines = []
    for outcome, library in itertools.product(outcomes, AGENTS):
        columns = zip(*(row.figures for row in outcome.rows if row.pair.library == library), strict=True)
        lines.append([outcome.case, library, *map(_range, columns), f"{outcome.lost} of {outcome.acknowledged:,}"])
    return table(["case", "library", *COLUMNS, "lost"], lines)


def _range(figures: Sequence[Figure]) -> str:
    least, most = str(min(figures)), str(max(figures))
    return least if least == most else f"{least} to {most}"


def table(titles: list[str], lines: list[list[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(titles, *lines, strict=True)]
    rows = [titles, ["-" * width for width in widths], *lines]
    return "\n".join("| " + " | ".join(map(str.ljust, row, widths, strict=True)) + " |" for row in rows)


def log_failures(load: Load) -> None:
    failures = sorted((at, pair.name, error) for pair in load.pairs for at, error in pair.failures)
    lines = (f"{clock(at)} {name} {' '.join(error.split())}\n" for at, name, error in failures)
    (load.deployment.client.home / "failed-calls.log").write_text("".join(lines))


def clock(at: float) -> str:
    return f"{time.strftime('%H:%M:%S', time.gmtime(at))}.{int(at % 1 * 1000):03}Z"
