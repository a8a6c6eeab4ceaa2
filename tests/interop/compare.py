#!/usr/bin/env -S python3 -B
"""Runs the same loads against metaq and Apache's broker in turn, and prints the medians and their ratios."""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from harness import cluster, remoting, toolchain

SEGMENT_BYTES = 1 << 30  # the default of both brokers
# A turn of sends ends early after so many messages, which bounds the disk space.
SENDS_MAX = 600_000
PULLED_MESSAGES = 200_000
# Between turns, so that one broker's fsync, indexing and garbage collection do not run into the other's turn.
PAUSE_SECONDS = 1.0
# The JVM is warm after a turn of this length in which its compilers used less than this share of one core.
WARMUP_TURN_SECONDS = 4.0
COMPILING_SHARE_MAX = 0.1
# The collector of Apache's runbroker.sh. Its heap of 8 GB, all touched at the start, would only inflate the memory row.
COLLECTOR = ["-XX:+UseG1GC", "-XX:G1HeapRegionSize=16m", "-XX:G1ReservePercent=25"]
COLLECTOR += ["-XX:InitiatingHeapOccupancyPercent=30", "-XX:SoftRefLRUPolicyMSPerMB=0"]

RATE = "messagesPerSecond"


@dataclass(frozen=True)
class Load:
    """Arguments of `metaq bench`, and the keys of its result that become rows."""

    name: str
    topic: str
    work: str
    arguments: str
    keys: tuple[str, ...] = (RATE,)


LOADS = [
    Load("send 1 x 64", "Sent", "produce", "--connections 1 --in-flight 64"),
    Load("send 64 x 1", "Sent", "produce", "--connections 64 --in-flight 1"),
    Load("batch of 32", "Sent", "produce", "--connections 1 --in-flight 8 --batch 32"),
    Load("pull 32, one group", "Pulled", "consume", "--connections 1 --in-flight 4 --batch 32"),
    Load("lone send", "Sent", "produce", "--connections 1 --in-flight 1", ("p50Micros", "p99Micros")),
]
PRELOAD = Load("messages to pull", "Pulled", "produce", "--connections 1 --in-flight 4 --batch 32")


@dataclass(frozen=True)
class Row:
    workload: str
    unit: str
    metaq: float
    apache: float
    ratio: float

    def cells(self) -> tuple[str, str, str, str]:
        ours, theirs = (f"{value:,.0f}".replace(",", " ") + self.unit for value in (self.metaq, self.apache))
        return self.workload, ours, theirs, f"{self.ratio:.2f}" if self.ratio >= 0.1 else f"{self.ratio:.3f}"


def optimized(argv: list[str], heap: str) -> list[str]:
    """The command line with the optimizing compiler and G1. The functional tests turn both off for a quick start."""
    quick_start = ("-Xmx", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel")
    java, *rest = (word for word in argv if not word.startswith(quick_start))
    return [java, "-server", f"-Xmx{heap}", *COLLECTOR, "-XX:-UseDynamicNumberOfCompilerThreads", *rest]


class FastApacheBroker(cluster.ApacheBroker):
    heap = "4g"

    def argv(self) -> list[str]:
        return optimized(super().argv(), self.heap)


class Side:
    """A broker with a NameServer of its own, which takes no part in the loads."""

    def __init__(self, metaq: Path, nameserver: cluster.MetaqNameServer, broker: cluster.Node) -> None:
        self.metaq = metaq
        self.nameserver = nameserver
        self.broker = broker

    def start(self) -> None:
        self.nameserver.start()
        self.broker.start()
        for topic in sorted({load.topic for load in LOADS}):
            remoting.create_topic(self.broker.address, topic, 4)
            self.broker.wait(lambda topic=topic: remoting.route(self.nameserver.address, topic), f"a route of {topic}")

    def run(self, load: Load, seconds: float, messages: int = SENDS_MAX) -> dict[str, float]:
        argv = [str(self.metaq), "bench", load.work, "-n", self.nameserver.address, "--topic", load.topic, "--json"]
        argv += [*load.arguments.split(), "--seconds", str(seconds)]
        argv += ["--messages", str(messages)] if load.work == "produce" else []
        argv += ["--warmup", "0"] if load is PRELOAD else []
        done = subprocess.run(argv, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{load.name} failed on {self.broker.name}: {done.stderr.strip()}")
        measured = json.loads(done.stdout)[load.work]
        if measured["errors"] or not measured["messages"]:
            raise RuntimeError(
                f"{load.name} on {self.broker.name}: {measured['messages']} messages, error codes {measured['errors']}"
            )
        time.sleep(min(PAUSE_SECONDS, seconds))
        return measured

    def kill(self) -> None:
        self.broker.kill()
        self.nameserver.kill()


def anonymous_megabytes(pid: int) -> float:
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("RssAnon:")[2].split()[0]) * 1024 / 1e6


def compiler_seconds(pid: int) -> float:
    """CPU time that a JVM's compiler threads have used."""
    ticks = 0
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            name, _, fields = (thread / "stat").read_text().rpartition(")")
            if "CompilerThre" in name:
                ticks += sum(map(int, fields.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def warm_up_jvm(side: Side, load: Load, limit: float) -> None:
    """No fixed time will do: the first load takes the compilers over 20 s of CPU, and they share the cores with it."""
    deadline = time.monotonic() + limit
    while time.monotonic() < deadline:
        before = compiler_seconds(side.broker.child.pid)
        seconds = side.run(load, min(WARMUP_TURN_SECONDS, limit))["seconds"]
        if compiler_seconds(side.broker.child.pid) - before < COMPILING_SHARE_MAX * seconds:
            return
    tell(f"warning: the JVM still compiles after {limit:g} s, so `{load.name}` understates Apache; raise --warmup")


def measure(load: Load, ours: Side, theirs: Side, options: argparse.Namespace) -> list[Row]:
    tell(f"{load.name}: warming up")
    if load.work == "consume":
        for side in (ours, theirs):
            side.run(PRELOAD, 60, PULLED_MESSAGES)
    warm_up_jvm(theirs, load, options.warmup)
    ours.run(load, min(options.warmup, 1))
    results: dict[Side, list[dict[str, float]]] = {ours: [], theirs: []}
    for number in range(1, options.rounds + 1):
        tell(f"{load.name}: round {number} of {options.rounds}")
        for side in (ours, theirs) if number % 2 else (theirs, ours):
            results[side].append(side.run(load, options.seconds))
    rows = []
    for key in load.keys:
        metaq, apache = ([measured[key] for measured in results[side]] for side in (ours, theirs))
        ratio = statistics.median(metaq[at] / apache[at] for at in range(options.rounds))
        name, unit = (load.name, "/s") if key == RATE else (f"{load.name}, {key.removesuffix('Micros')}", " µs")
        rows.append(Row(name, unit, statistics.median(metaq), statistics.median(apache), ratio))
    return rows


def compare(options: argparse.Namespace, directory: Path) -> list[Row]:
    tell(f"starting metaq and Apache RocketMQ {toolchain.APACHE_VERSION}")
    first, second = (cluster.MetaqNameServer(options.metaq, directory / f"nameserver-{n}") for n in (1, 2))
    metaq = cluster.MetaqBroker(options.metaq, directory / "metaq", [first.address], bindAddress="127.0.0.1")
    metaq.settings.update(options.set)
    apache = FastApacheBroker(toolchain.apache(), directory / "apache", [second.address])
    apache.settings["mappedFileSizeCommitLog"] = SEGMENT_BYTES
    apache.heap = options.heap
    ours, theirs = Side(options.metaq, first, metaq), Side(options.metaq, second, apache)
    try:
        ours.start()
        theirs.start()
        rows = [row for load in LOADS for row in measure(load, ours, theirs, options)]
        memory = anonymous_megabytes(metaq.child.pid), anonymous_megabytes(apache.child.pid)
        return [*rows, Row("anonymous memory after these loads", " MB", *memory, memory[0] / memory[1])]
    finally:
        ours.kill()
        theirs.kill()


def show(rows: list[Row], markdown: bool) -> None:
    apache = f"Apache {toolchain.APACHE_VERSION}"
    if markdown:
        print("| workload | metaq | reference | ratio | target |\n| --- | --- | --- | --- | --- |")
        print(f"| **`tests/interop/{Path(sys.argv[0]).name}`** | | **{apache}** | | |")
        for row in rows:
            print(f"| {' | '.join(row.cells())} | |")
    else:
        for cells in [("", "metaq", apache, "ratio"), *(row.cells() for row in rows)]:
            print("{:<40} {:>14} {:>14} {:>7}".format(*cells))


def tell(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def parse(description: str | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description)
    add = parser.add_argument
    add("--metaq", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH", help="the binary")
    add("--rounds", type=int, default=5, metavar="N", help="rounds of each load (default: 5)")
    add("--seconds", type=float, default=3, metavar="S", help="length of a broker's turn in a round (default: 3)")
    add("--warmup", type=float, default=120, metavar="S", help="longest JVM warm-up with each load (default: 120)")
    add("--heap", default=FastApacheBroker.heap, metavar="SIZE", help="the JVM's maximum heap (default: %(default)s)")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting of metaq; repeatable")
    add("--data", type=Path, metavar="DIR", help="directory on a disk for about 20 GB of temporary data")
    add("--markdown", action="store_true", help="print the result as a Markdown table")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0 or options.warmup <= 0:
        parser.error("--rounds, --seconds and --warmup must be positive")
    if not os.access(options.metaq, os.X_OK):
        parser.error(f"no binary at {options.metaq}: run `cargo build --release`")
    if absent := toolchain.missing("java", "mvn"):
        parser.error(f"Apache's broker {absent}")
    options.metaq = options.metaq.resolve()
    return options


def main(run: Callable[[argparse.Namespace, Path], list[Row]], description: str | None) -> int:
    options = parse(description)
    # Both signals raise KeyboardInterrupt, so that the brokers are killed and their gigabytes removed.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        with tempfile.TemporaryDirectory(prefix="metaq-compare-", dir=options.data) as directory:
            show(run(options, Path(directory).resolve()), options.markdown)
    except (OSError, RuntimeError, remoting.Refused) as error:
        tell(f"error: {error}")
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(compare, __doc__))
