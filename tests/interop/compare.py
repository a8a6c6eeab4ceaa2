#!/usr/bin/env -S python3 -B
"""Runs the same loads against metaq and Apache RocketMQ in turn, and prints the medians and their ratios.

metaq has its defaults, so it responds after the fsync. `node` runs Apache's broker with and without SYNC_FLUSH.
The set-ups `peers` and `peers3` compare with Kafka, NATS JetStream and Redis Streams instead, with one and with three
copies. `steady` and `steady3` compare the latencies of all of them at fixed rates.
The set-up `writer` measures the CPU time of metaq's log writer.
"""

import argparse
import contextlib
import os
import platform
import re
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Iterable
from functools import partial
from pathlib import Path

from harness import toolchain
from harness.compare import peers, steady, writer
from harness.compare.loads import PRELOAD, Load, Side, anonymous_megabytes
from harness.compare.peer_servers import MAKES
from harness.compare.plan import Journal, Plan
from harness.compare.rounds import (
    ERRORS,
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

WITH_PEERS = [*peers.COPIES, *steady.COPIES]
NAMES = [*SETUPS, *WITH_PEERS, writer.NAME]


def needs(name: str, only: list[str]) -> list[str]:
    """The programs that a set-up needs. It installs the rest into the cache."""
    if name in SETUPS:
        return ["java", "mvn"]
    if name == writer.NAME:
        return ["go"]
    return sorted({"go", *(program for make in only for program in MAKES[make].needs)})


def cell(ours: list[float], theirs: list[float]) -> str:
    our, their = statistics.median(ours), statistics.median(theirs)
    return f"{number(our)} / {number(their)} = {number(our / their)}"


def measure(load: Load, sides: list[Side], options: argparse.Namespace) -> list[list[str]]:
    """The first side is metaq. Returns a row for each of the others."""
    tell(f"{load.name}: warming up")
    ours, *rivals = sides
    if load.work == "consume":
        for side in sides:
            side.run(PRELOAD, 60)
    for rival in rivals:
        warm_up_jvms(rival, load.name, partial(rival.run, load), options.warmup)
    ours.run(load, min(options.warmup, 1))
    our_turns, *their_turns = take_turns(sides, load, options.rounds, options.seconds)
    rows = []
    for turns in their_turns:
        rates, *others = (values([our_turns, turns], figure) for figure in FIGURES)
        rows.append([load.name, cell(*rates), by_rounds(*rates), *(cell(*pair) for pair in others)])
    return rows


def report(name: str, ours: Side, rival: Side, rows: Iterable[list[str]]) -> None:
    print(f"\n`{name}`: metaq / {rival.name}\n")
    rate, *others = FIGURES.values()
    print_head(["workload", rate, "by rounds", *others])
    for row in rows:
        print_row(row)
    memory = cell([anonymous_megabytes(ours.servers)], [anonymous_megabytes(rival.servers)])
    print(f"\nAnonymous memory afterwards, MB: {memory}", flush=True)


def compare(name: str, options: argparse.Namespace, plan: Plan) -> None:
    tell(f"{name}: starting the servers")
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="metaq-compare-", dir=options.data))
        ground = Ground(stack, Path(directory).resolve(), options.metaq, options.heap, dict(options.set))
        if name in peers.COPIES:
            peers.compare(name, ground, plan)
            return
        if name in steady.COPIES:
            steady.compare(name, ground, plan)
            return
        if name == writer.NAME:
            writer.measure(ground, options.rounds, options.seconds / 2)
            return
        sides = SETUPS[name].start(ground)
        by_load = [measure(load, sides, options) for load in SETUPS[name].loads]
        for index, rival in enumerate(sides[1:]):
            report(name, sides[0], rival, (rows[index] for rows in by_load))


def processor() -> str:
    """A virtual machine often has a vague model name, so the family and the model's number follow it."""
    facts = dict(re.findall(r"^(.+?)\t*: (.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE))
    details = [f"{key} {facts[key]}" for key in ("cpu family", "model", "CPU part", "cpu MHz") if key in facts]
    return ", ".join([facts.get("model name", platform.machine()), *details, f"{len(os.sched_getaffinity(0))} cores"])


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def rates(text: str) -> list[int]:
    return sorted({int(rate) for rate in text.split(",")})


def makes(text: str) -> list[str]:
    names = text.lower().split(",")
    if unknown := set(names) - set(MAKES):
        raise argparse.ArgumentTypeError(f"no such server: {', '.join(unknown)}; there are {', '.join(MAKES)}")
    return names


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("setups", nargs="*", metavar="SETUP", help=f"{', '.join(NAMES)}; by default the first {len(SETUPS)}")
    add("--metaq", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH", help="the binary")
    add("--rounds", type=int, default=5, metavar="N", help="rounds of each load (default: 5)")
    turn = "length of a turn; `writer` takes half, and a steady rate 1.5 times as long (default: 2)"
    add("--seconds", type=float, default=2, metavar="S", help=turn)
    add("--warmup", type=float, default=180, metavar="S", help="longest JVM warm-up with a load (default: 180)")
    add("--heap", default="4g", metavar="SIZE", help="maximum heap of Apache's JVMs (default: %(default)s)")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting of metaq; repeatable")
    add("--data", type=Path, metavar="DIR", help="directory on a disk for about 25 GB of temporary data")

    add = parser.add_argument_group(f"for {', '.join(WITH_PEERS)}").add_argument
    before = "another metaq binary that takes turns with the first, under its file name; repeatable"
    add("--before", type=Path, action="append", default=[], metavar="PATH", help=before)
    add("--only", type=makes, default=list(MAKES), metavar="NAME,…", help=f"the servers, of {', '.join(MAKES)}")
    add("--json", type=Path, metavar="FILE", help="write the figures of each turn there, as soon as it ends")
    add("--rates", type=rates, default="1000,10000,30000", metavar="N,…", help="steady rates (default: %(default)s)")
    fsync = "the rate of the row of `steady` in which all wait for the fsync; 0 for none (default: %(default)s)"
    add("--fsync-rate", type=int, default=1000, metavar="N", help=fsync)
    add("--picture", type=Path, metavar="FILE", help="draw the latencies of `steady3` there, as SVG or PNG")

    options = parser.parse_args()
    options.setups = options.setups or list(SETUPS)
    if unknown := [name for name in options.setups if name not in NAMES]:
        parser.error(f"no such set-up: {', '.join(unknown)}; there are {', '.join(NAMES)}")
    if options.rounds < 1 or options.seconds <= 0 or options.warmup <= 0:
        parser.error("--rounds, --seconds and --warmup must be positive")
    if not os.access(options.metaq, os.X_OK):
        parser.error(f"no binary at {options.metaq}: run `cargo build --release`")
    if options.rates[0] < 1 or options.fsync_rate < 0:
        parser.error("--rates must be positive, and --fsync-rate not negative")
    if (options.before or options.json or options.only != list(MAKES)) and not set(options.setups) & set(WITH_PEERS):
        parser.error(f"--before, --only and --json need one of the set-ups {', '.join(WITH_PEERS)}")
    if options.picture and (steady.PICTURED not in options.setups or steady.CONTROL_RATE not in options.rates):
        parser.error(f"--picture needs the set-up `{steady.PICTURED}`, and {steady.CONTROL_RATE} among the rates")
    for binary in options.before:
        if not os.access(binary, os.X_OK):
            parser.error(f"no binary at {binary}")
    for name in options.setups:
        if absent := toolchain.missing(*needs(name, options.only)):
            parser.error(f"`{name}` {absent}")
    options.metaq = options.metaq.resolve()
    return options


def main() -> int:
    options = parse()
    # Both signals raise KeyboardInterrupt, so that the brokers are killed and their gigabytes removed.
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, signal.default_int_handler)
    plan = Plan(
        rounds=options.rounds,
        seconds=options.seconds,
        warmup=options.warmup,
        before=[binary.absolute() for binary in options.before],
        only=options.only,
        rates=options.rates,
        fsync_rate=options.fsync_rate,
        picture=options.picture,
        journal=Journal(options.json),
    )
    print(f"Processor: {processor()}", flush=True)
    status = 0
    for name in options.setups:
        began = time.monotonic()
        try:
            compare(name, options, plan)
        except ERRORS as error:
            tell(f"error: `{name}`: {error}")
            status = 1
        except KeyboardInterrupt:
            return 130
        tell(f"{name}: took {time.monotonic() - began:.0f} s")
    return status


if __name__ == "__main__":
    sys.exit(main())
