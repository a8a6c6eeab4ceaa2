"""What packing costs, and how fast a distant bucket is read."""

import base64
import os
import random
import statistics
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from .broker import EXPIRING, Broker
from .distant import Distant

QUEUES = 4
BODY_BYTES = 1024
# So many messages of `Dense` for one of `Sparse`.
DENSITY = 99
IDLE_SECONDS = 10

# What is measured, the figure, and its target.
Row = tuple[str, str, str]


def measure(binary: Path, directory: Path, mib: int, rounds: int) -> Iterator[Row]:
    bucket, broker = Distant(), Broker(binary, directory / "costs", {"tieredBackupInterval": "1000"})
    broker.start()
    sparse = _fill(broker, mib)
    broker.restart()
    idle_bytes = broker.memory()
    # The whole log is packed at this start, with no other work beside it.
    broker.settings["tieredStoreUrl"] = bucket.url
    broker.restart()
    yield from _packing(broker, idle_bytes)
    broker.settings |= EXPIRING
    broker.restart()
    broker.await_expiry()
    broker.settle()
    yield from _reading(broker, sparse, rounds)
    broker.settle()
    time.sleep(IDLE_SECONDS / 2)
    before = broker.status("requests")
    time.sleep(IDLE_SECONDS)
    yield "requests of an idle broker in ten backup intervals", str(broker.status("requests") - before), "0"
    broker.child.stop()


def _fill(broker: Broker, mib: int) -> int:
    """Sends random text, which LZ4 cannot compress. Returns the number of sparse messages."""
    pipes = {}
    for topic in ("Dense", "Sparse"):
        broker.run("topic", "create", topic, "--queues", QUEUES)
        pipes[topic] = subprocess.Popen(broker.argv("send", topic), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    turns = (mib << 20) // (BODY_BYTES * (DENSITY + 1))
    for _ in range(turns):
        for topic, count in (("Dense", DENSITY), ("Sparse", 1)):
            lines = (base64.b64encode(os.urandom(BODY_BYTES * 3 // 4)) + b"\n" for _ in range(count))
            os.write(pipes[topic].stdin.fileno(), b"".join(lines))  # type: ignore[union-attr]
    for topic, pipe in pipes.items():
        pipe.communicate()
        if pipe.returncode != 0:
            raise RuntimeError(f"sending to {topic} failed")
    return turns


def _packing(broker: Broker, idle_bytes: int) -> Iterator[Row]:
    flush, peak = subprocess.Popen(broker.argv("tier", "flush"), stdout=subprocess.DEVNULL), 0
    while flush.poll() is None:
        peak = max(peak, broker.memory())
        time.sleep(0.01)
    gib = broker.status("bytesWritten") / (1 << 30)
    yield "packing and uploading: CPU time for a GiB", f"{broker.cpu_seconds() / gib:.1f} s", "≤ 10 s"
    yield "of that on the main thread", f"{broker.cpu_seconds(main_thread=True) / gib:.1f} s", "none of the packing"
    yield "their peak memory, above an idle broker's", f"{(peak - idle_bytes) / 1e6:.0f} MB", "≤ 32 MB"


def _reading(broker: Broker, sparse: int, rounds: int) -> Iterator[Row]:
    """Each round begins with an empty cache, and stays within the three quarters that surely have left the disk."""
    first, rates, shares = [], [], []
    for _ in range(rounds):
        broker.restart()
        offset, began = random.randrange(sparse * DENSITY // QUEUES * 3 // 4), time.monotonic()
        broker.json("tail", "Dense", "--queue", 0, "--from", offset, "--max", 1)
        first.append(time.monotonic() - began)
        rates.append(_consume(broker, "Dense", sparse * DENSITY * 3 // 4)["megabytesPerSecond"])
        read = _consume(broker, "Sparse", sparse * 3 // 4)
        shares.append(broker.status("bytesRead") / (read["megabytesPerSecond"] * read["seconds"] * 1e6))
    yield "the first message at a random offset", f"{statistics.median(first):.2f} s", "≤ 1.5 s"
    yield "a dense topic", f"{statistics.median(rates):.0f} MB/s", "≥ 50 MB/s"
    yield "a topic with 1 % of the bytes downloads", f"{statistics.median(shares):.2f} times its size", "≤ 2"


def _consume(broker: Broker, topic: str, count: int) -> dict[str, float]:
    broker.restart()
    words = ["bench", "consume", "--topic", topic, "--messages", count, "--warmup", 0, "--seconds", 600]
    result = broker.json(*words)["consume"]
    if result["errors"] or result["messages"] < count:
        raise RuntimeError(f"reading {topic} failed: {result}")
    return dict(result)
