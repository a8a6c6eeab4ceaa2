#!/usr/bin/env -S python3 -B
"""Runs the same loads against metaq and Apache RocketMQ in turn, and prints the medians and their ratios.

The set-up `peers` compares with Kafka, Redis Streams and NATS JetStream instead.
The set-up `writer` measures the CPU time of metaq's log writer.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import platform
import re
import signal
import statistics
import sys
import tempfile
from pathlib import Path

from harness import remoting, toolchain
from harness.compare import peers, writer
from harness.compare.loads import PRELOAD, Load, Side
from harness.compare.rounds import (
    FIGURES,
    by_rounds,
    number,
    print_head,
    print_row,
    take_turns,
    tell,
    values,
    warm_up_jvms,
)
from harness.compare.setups import SETUPS, Ground

# The programs that each set-up needs. It installs the rest into the cache.
NEEDS = {name: ["java", "mvn"] for name in SETUPS} | {peers.NAME: ["java", "mvn", "go"], writer.NAME: ["go"]}


def cell(ours: list[float], theirs: list[float]) -> str:
    our, their = statistics.median(ours), statistics.median(theirs)
    return f"{number(our)} / {number(their)} = {number(our / their)}"


def measure(load: Load, ours: Side, theirs: Side, options: argparse.Namespace) -> list[str]:
    tell(f"{load.name}: warming up")
    if load.work == "consume":
        for side in (ours, theirs):
            side.run(PRELOAD, 60)
    warm_up_jvms(theirs, load, options.warmup)
    ours.run(load, min(options.warmup, 1))
    turns = take_turns([ours, theirs], load, options.rounds, options.seconds)
    rates, *others = (values(turns, figure) for figure in FIGURES)
    return [cell(*rates), by_rounds(*rates), *(cell(*sides) for sides in others)]


def compare(name: str, options: argparse.Namespace) -> None:
    tell(f"{name}: starting the servers")
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="metaq-compare-", dir=options.data))
        ground = Ground(stack, Path(directory).resolve(), options.metaq, options.heap, dict(options.set))
        if name == peers.NAME:
            peers.compare(ground, options.rounds, options.seconds, options.warmup, options.before)
            return
        if name == writer.NAME:
            writer.measure(ground, options.rounds, options.seconds / 2)
            return
        ours, theirs = SETUPS[name].start(ground)
        print(f"\n`{name}`: metaq / Apache {toolchain.APACHE_VERSION}\n")
        rate, *others = FIGURES.values()
        print_head(["workload", rate, "by rounds", *others])
        for load in SETUPS[name].loads:
            print_row([load.name, *measure(load, ours, theirs, options)])
        memory = cell([ours.anonymous_megabytes()], [theirs.anonymous_megabytes()])
        print(f"\nAnonymous memory afterwards, MB: {memory}", flush=True)


def processor() -> str:
    """A virtual machine often has a vague model name, so the family and the model's number follow it."""
    facts = dict(re.findall(r"^(.+?)\t*: (.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE))
    details = [f"{key} {facts[key]}" for key in ("cpu family", "model", "CPU part", "cpu MHz") if key in facts]
    return ", ".join([facts.get("model name", platform.machine()), *details, f"{len(os.sched_getaffinity(0))} cores"])


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("setups", nargs="*", metavar="SETUP", help=f"{peers.NAME}, {writer.NAME}, or by default {', '.join(SETUPS)}")
    add("--metaq", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH", help="the binary")
    add("--before", type=Path, metavar="PATH", help=f"a second metaq binary that takes turns in `{peers.NAME}`")
    add("--rounds", type=int, default=5, metavar="N", help="rounds of each load (default: 5)")
    add("--seconds", type=float, default=2, metavar="S", help="length of a turn; `writer` takes half (default: 2)")
    add("--warmup", type=float, default=180, metavar="S", help="longest JVM warm-up with each load (default: 180)")
    add("--heap", default="4g", metavar="SIZE", help="maximum heap of Apache's JVMs (default: %(default)s)")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting of metaq; repeatable")
    add("--data", type=Path, metavar="DIR", help="directory on a disk for about 25 GB of temporary data")
    add("--markdown", action="store_true", help=argparse.SUPPRESS)  # the output always is
    options = parser.parse_args()
    options.setups = options.setups or list(SETUPS)
    if unknown := [name for name in options.setups if name not in NEEDS]:
        parser.error(f"no such set-up: {', '.join(unknown)}; there are {', '.join(NEEDS)}")
    if options.rounds < 1 or options.seconds <= 0 or options.warmup <= 0:
        parser.error("--rounds, --seconds and --warmup must be positive")
    if not os.access(options.metaq, os.X_OK):
        parser.error(f"no binary at {options.metaq}: run `cargo build --release`")
    if options.before:
        if peers.NAME not in options.setups:
            parser.error(f"--before needs the set-up `{peers.NAME}`")
        if not os.access(options.before, os.X_OK):
            parser.error(f"no binary at {options.before}")
        options.before = options.before.resolve()
    for name in options.setups:
        if absent := toolchain.missing(*NEEDS[name]):
            parser.error(f"`{name}` {absent}")
    options.metaq = options.metaq.resolve()
    return options


def main() -> int:
    options = parse()
    # Both signals raise KeyboardInterrupt, so that the brokers are killed and their gigabytes removed.
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, signal.default_int_handler)
    try:
        print(f"Processor: {processor()}", flush=True)
        for name in options.setups:
            compare(name, options)
    except (AssertionError, OSError, RuntimeError, remoting.Refused) as error:
        tell(f"error: {error}")
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
