#!/usr/bin/env -S python3 -B
"""Measures what automatic failover costs: the send rate and the idle CPU time of three `metaq up --peers` processes.

The reference is a SYNC_MASTER with `inSyncReplicas=3`, two slaves and a NameServer. Both run throughout and take turns.
"""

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
from collections.abc import Iterator
from pathlib import Path

from compare import tell
from harness import cluster, process, remoting, toolchain
from harness.compare.loads import PAUSE_SECONDS, SENDS, Load, cpu_seconds
from harness.failover.trio import QUEUES, WAIT_SECONDS, Trio

TOPIC = "Sent"
# Bounds the disk space: six stores keep each turn.
SENDS_MAX = 100_000
SIZE = 256
SETTINGS = {"mappedFileSizeCommitLog": 256 << 20}


@contextlib.contextmanager
def by_hand(binary: Path, directory: Path) -> Iterator[tuple[str, list[int]]]:
    """Runs the reference. Yields its NameServer's address and the ids of its processes."""
    nameserver = cluster.MetaqNameServer(binary, directory / "nameserver")
    shared = {**SETTINGS, "bindAddress": "127.0.0.1", "inSyncReplicas": 3, "totalReplicas": 3}
    brokers = [
        cluster.MetaqBroker(binary, directory / str(n), [nameserver.address], brokerId=n, brokerRole=role, **shared)
        for n, role in enumerate(["SYNC_MASTER", "SLAVE", "SLAVE"])
    ]
    nodes = [nameserver, *brokers]

    def in_sync() -> bool:
        table = json.loads(remoting.call(brokers[0].address, remoting.GET_RUNTIME_INFO)[1])["table"]
        return int(table["haNodesInSync"]) == len(brokers)

    try:
        pids = [node.start().child.pid for node in nodes]
        remoting.create_topic(brokers[0].address, TOPIC, QUEUES)
        process.wait_until(lambda: in_sync() and remoting.route(nameserver.address, TOPIC), WAIT_SECONDS, "the slaves")
        yield nameserver.address, pids
    finally:
        for node in nodes:
            node.kill()


def idle_percents(pids: list[int], seconds: float) -> dict[int, float]:
    before = {pid: cpu_seconds(pid) for pid in pids}
    time.sleep(seconds)
    return {pid: 100 * (cpu_seconds(pid) - before[pid]) / seconds for pid in pids}


def rate(options: argparse.Namespace, nameservers: str, load: Load) -> float:
    argv = [str(options.metaq), "bench", "produce", "-n", nameservers, "--topic", TOPIC, "--json", "--size", str(SIZE)]
    argv += [*load.arguments.split(), "--seconds", str(options.seconds), "--messages", str(SENDS_MAX)]
    done = subprocess.run([*argv, "--warmup", "0.1"], check=False, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{load.name} failed: {done.stderr.strip()}")
    measured = json.loads(done.stdout)["produce"]
    if measured["errors"] or not measured["messages"]:
        raise RuntimeError(f"{load.name}: {measured['messages']} messages, error codes {measured['errors']}")
    time.sleep(PAUSE_SECONDS)
    return float(measured["messagesPerSecond"])


def compare(options: argparse.Namespace, directory: Path) -> None:
    trio = Trio(options.metaq, directory / "failover", SETTINGS)
    with trio.running(), by_hand(options.metaq, directory / "by-hand") as (nameserver, their_pids):
        trio.create_topic(TOPIC)
        epoch, our_pids = trio.whole().epoch, [member.process.pid for member in trio.members]
        tell(f"idle for {options.idle:g} s")
        idle = idle_percents(our_pids + their_pids, options.idle)
        print("| workload | failover | SYNC_MASTER, 3 copies | ratio | target |\n| --- | --- | --- | --- | --- |")
        busiest = (max(idle[pid] for pid in pids) for pids in (our_pids, their_pids))
        print("| idle, busiest process | {:.2f} % of a core | {:.2f} % | | under 1 % |".format(*busiest))
        for load in SENDS:
            rates: dict[str, list[float]] = {trio.peers: [], nameserver: []}
            for number in range(1, options.rounds + 1):
                tell(f"{load.name}: round {number} of {options.rounds}")
                for side in rates if number % 2 else reversed(rates):
                    rates[side].append(rate(options, side, load))
                # A set of two would wait for fewer copies than the reference.
                if not (state := trio.state()) or len(state.trusted) < 3 or state.epoch != epoch:
                    raise RuntimeError("the master or the in-sync set changed under load")
            ours, theirs = rates.values()
            ratio = statistics.median(ours[at] / theirs[at] for at in range(options.rounds))
            medians = (f"{statistics.median(side):,.0f}/s".replace(",", " ") for side in (ours, theirs))
            print(f"| {load.name} | {' | '.join(medians)} | {ratio:.2f} | 0.9 |", flush=True)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--metaq", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH", help="the binary")
    add("--rounds", type=int, default=5, metavar="N", help="rounds of each load (default: 5)")
    add("--seconds", type=float, default=1.5, metavar="S", help="length of a side's turn in a round (default: 1.5)")
    add("--idle", type=float, default=30, metavar="S", help="how long idle CPU time is measured (default: 30)")
    add("--data", type=Path, metavar="DIR", help="directory on a disk for about 4 GB of temporary data")
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0 or options.idle <= 0:
        parser.error("--rounds, --seconds and --idle must be positive")
    if not os.access(options.metaq, os.X_OK):
        parser.error(f"no binary at {options.metaq}: run `cargo build --release`")
    options.metaq = options.metaq.resolve()
    return options


def main() -> int:
    options = parse()
    try:
        with tempfile.TemporaryDirectory(prefix="metaq-compare-", dir=options.data) as directory:
            compare(options, Path(directory).resolve())
    except (OSError, RuntimeError, remoting.Refused) as error:
        tell(f"error: {error}")
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    # SIGTERM and SIGHUP raise KeyboardInterrupt too, so that the servers are killed and their data is removed.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    sys.exit(main())
