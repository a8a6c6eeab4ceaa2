"""Warming up, taking turns, and printing figures: what all comparisons share."""

import contextlib
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Protocol

from .. import remoting
from .loads import Load, Turn

# A turn of the warm-up is quiet if the JVMs' compilers used less than this share of one core.
WARMUP_TURN_SECONDS = 4.0
COMPILING_SHARE_MAX = 0.1
# A rate still rises if it exceeds that of the earlier quiet turns by this factor.
RISING_FACTOR = 1.05
# How a server or a check fails.
ERRORS = (AssertionError, OSError, RuntimeError, remoting.Refused)
FIGURES = {"rate": "messages/s", "p99_micros": "p99, µs", "cpu_micros": "server CPU, µs"}


class Contender(Protocol):
    @property
    def name(self) -> str: ...

    @property
    def servers(self) -> list[int]: ...

    def run(self, load: Load, seconds: float) -> Turn: ...


class Paced(Protocol):
    """A turn of a closed or an open loop."""

    @property
    def rate(self) -> float: ...

    @property
    def seconds(self) -> float: ...


def compiler_seconds(servers: list[int]) -> float:
    """CPU time that the compiler threads of these JVMs have used."""
    ticks = 0
    for thread in (thread for pid in servers for thread in Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            name, _, fields = (thread / "stat").read_text().rpartition(")")
            if "CompilerThre" in name:
                ticks += sum(map(int, fields.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def warm_up_jvms(
    side: Contender, name: str, turn: Callable[[float], Paced], limit: float, quiet_turns: int = 1
) -> None:
    """Makes turns of the named load until so many in a row are quiet, and their rate no longer rises.

    No fixed time will do: the first load takes the compilers over 20 s of CPU, and they share the cores with it.
    """
    deadline = time.monotonic() + limit
    quiet_rates: list[float] = []
    while time.monotonic() < deadline:
        before = compiler_seconds(side.servers)
        done = turn(min(WARMUP_TURN_SECONDS, limit))
        share = (compiler_seconds(side.servers) - before) / done.seconds
        tell(f"  {side.name}: {number(done.rate)} messages/s, compilers at {share:.0%} of a core")
        is_rising = done.rate > RISING_FACTOR * max(quiet_rates, default=done.rate)
        quiet_rates = [*quiet_rates, done.rate] if share < COMPILING_SHARE_MAX else []
        if len(quiet_rates) >= quiet_turns and not is_rising:
            return
    tell(f"warning: the JVMs are not warm after {limit:g} s, so `{name}` understates {side.name}; raise --warmup")


def in_turn[T](sides: Sequence[T], count: int) -> list[T]:
    """The order in the round with this number. Each round begins with another side."""
    first = count % len(sides)
    return [*sides[first:], *sides[:first]]


def take_turns(sides: Sequence[Contender], load: Load, rounds: int, seconds: float) -> list[list[Turn]]:
    """The turns of each side."""
    turns: dict[Contender, list[Turn]] = {side: [] for side in sides}
    for count in range(rounds):
        for side in in_turn(sides, count):
            turns[side].append(side.run(load, seconds))
    return list(turns.values())


def values(turns: list[list[Turn]], figure: str) -> list[list[float]]:
    return [[getattr(turn, figure) for turn in own] for own in turns]


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 99.5 else f"{value:.2g}"


def by_rounds(ours: list[float], theirs: list[float]) -> str:
    """The median of each round's own ratio, which a machine's changing speed affects less."""
    # A very short turn can take less CPU time than the kernel counts.
    if not all(theirs):
        return "–"
    return f"{statistics.median(our / their for our, their in zip(ours, theirs, strict=True)):.2f}"


def ratio_of_medians(ours: list[float], theirs: list[float]) -> str:
    return by_rounds([statistics.median(ours)], [statistics.median(theirs)])


def print_row(cells: Iterable[str]) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def print_head(columns: list[str]) -> None:
    print_row(columns)
    print_row("---" for _ in columns)


def tell(text: str) -> None:
    print(text, file=sys.stderr, flush=True)
