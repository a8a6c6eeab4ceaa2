#!/usr/bin/env -S python3 -B
"""Runs the same loads against metaq and Apache RocketMQ in turn, and prints the medians and their ratios."""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import statistics
import sys
import tempfile
import time
from pathlib import Path

from harness import remoting, toolchain
from harness.compare.loads import PRELOAD, Load, Side, Turn
from harness.compare.setups import SETUPS, Ground

# The JVMs are warm after a turn of this length in which their compilers used less than this share of one core.
WARMUP_TURN_SECONDS = 4.0
COMPILING_SHARE_MAX = 0.1
FIGURES = {"rate": "messages/s", "p99_micros": "p99, µs", "cpu_micros": "server CPU, µs"}


def compiler_seconds(side: Side) -> float:
    """CPU time that the compiler threads of its JVMs have used."""
    ticks = 0
    for thread in (thread for pid in side.servers for thread in Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            name, _, fields = (thread / "stat").read_text().rpartition(")")
            if "CompilerThre" in name:
                ticks += sum(map(int, fields.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def warm_up_jvms(side: Side, load: Load, limit: float) -> None:
    """No fixed time will do: the first load takes the compilers over 20 s of CPU, and they share the cores with it."""
    deadline = time.monotonic() + limit
    while time.monotonic() < deadline:
        before = compiler_seconds(side)
        seconds = side.run(load, min(WARMUP_TURN_SECONDS, limit)).seconds
        if compiler_seconds(side) - before < COMPILING_SHARE_MAX * seconds:
            return
    tell(f"warning: the JVMs still compile after {limit:g} s, so `{load.name}` understates Apache; raise --warmup")


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 99.5 else f"{value:.2g}"


def cell(ours: list[float], theirs: list[float]) -> str:
    our, their = statistics.median(ours), statistics.median(theirs)
    return f"{number(our)} / {number(their)} = {number(our / their)}"


def by_rounds(ours: list[float], theirs: list[float]) -> str:
    """The median of each round's own ratio, which a machine's changing speed affects less."""
    return number(statistics.median(our / their for our, their in zip(ours, theirs, strict=True)))


def measure(load: Load, ours: Side, theirs: Side, options: argparse.Namespace) -> list[str]:
    tell(f"{load.name}: warming up")
    if load.work == "consume":
        for side in (ours, theirs):
            side.run(PRELOAD, 60)
    warm_up_jvms(theirs, load, options.warmup)
    ours.run(load, min(options.warmup, 1))
    turns: dict[Side, list[Turn]] = {ours: [], theirs: []}
    for count in range(options.rounds):
        for side in (theirs, ours) if count % 2 else (ours, theirs):
            turns[side].append(side.run(load, options.seconds))
    rates, *others = ([[getattr(turn, figure) for turn in turns[side]] for side in turns] for figure in FIGURES)
    return [cell(*rates), by_rounds(*rates), *(cell(*sides) for sides in others)]


def compare(name: str, options: argparse.Namespace) -> None:
    tell(f"{name}: starting the servers")
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="metaq-compare-", dir=options.data))
        ground = Ground(stack, Path(directory).resolve(), options.metaq, options.heap, dict(options.set))
        ours, theirs = SETUPS[name].start(ground)
        print(f"\n`{name}`: metaq / Apache {toolchain.APACHE_VERSION}\n")
        rate, *others = FIGURES.values()
        columns = ["workload", rate, "by rounds", *others]
        print(f"| {' | '.join(columns)} |\n{'| --- ' * len(columns)}|")
        for load in SETUPS[name].loads:
            print(f"| {load.name} | {' | '.join(measure(load, ours, theirs, options))} |", flush=True)
        memory = cell([ours.anonymous_megabytes()], [theirs.anonymous_megabytes()])
        print(f"\nAnonymous memory afterwards, MB: {memory}", flush=True)


def tell(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("setups", nargs="*", metavar="SETUP", help=f"default: all of {', '.join(SETUPS)}")
    add("--metaq", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH", help="the binary")
    add("--rounds", type=int, default=5, metavar="N", help="rounds of each load (default: 5)")
    add("--seconds", type=float, default=2, metavar="S", help="length of a side's turn in a round (default: 2)")
    add("--warmup", type=float, default=180, metavar="S", help="longest JVM warm-up with each load (default: 180)")
    add("--heap", default="4g", metavar="SIZE", help="a JVM's maximum heap (default: %(default)s)")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting of metaq; repeatable")
    add("--data", type=Path, metavar="DIR", help="directory on a disk for about 25 GB of temporary data")
    add("--markdown", action="store_true", help=argparse.SUPPRESS)  # the output always is
    options = parser.parse_args()
    if unknown := [name for name in options.setups if name not in SETUPS]:
        parser.error(f"no such set-up: {', '.join(unknown)}; there are {', '.join(SETUPS)}")
    if options.rounds < 1 or options.seconds <= 0 or options.warmup <= 0:
        parser.error("--rounds, --seconds and --warmup must be positive")
    if not os.access(options.metaq, os.X_OK):
        parser.error(f"no binary at {options.metaq}: run `cargo build --release`")
    if absent := toolchain.missing("java", "mvn"):
        parser.error(f"Apache's broker {absent}")
    options.metaq = options.metaq.resolve()
    return options


def main() -> int:
    options = parse()
    # Both signals raise KeyboardInterrupt, so that the brokers are killed and their gigabytes removed.
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, signal.default_int_handler)
    try:
        for name in options.setups or SETUPS:
            compare(name, options)
    except (AssertionError, OSError, RuntimeError, remoting.Refused) as error:
        tell(f"error: {error}")
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
