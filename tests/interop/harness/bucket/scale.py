"""One broker with few messages in its bucket, and later with very many."""

import random
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from ..process import Child, wait_until
from .broker import EXPIRING, SEGMENT_BYTES, WAIT_SECONDS, Broker

TOPIC = "Many"
QUEUES = 4
BODY_BYTES = 20
FEW = 10_000_000
ROUND = 1_000_000
RANDOM_READS = 200
# The filling waits for the bucket beyond the first, and ends below the second.
LAG_BYTES_MAX = 2 << 30
FREE_BYTES_MIN = 10 << 30

# Each figure by its name and unit.
Figures = dict[str, float]


def measure(binary: Path, directory: Path, messages: int, minutes: float, rounds: int) -> Iterator[Figures]:
    settings = {**EXPIRING, "tieredStoreUrl": (directory / "bucket").as_uri(), "tieredBackupHours": "0"}
    broker = Broker(binary, directory / "scale", settings)
    broker.start()
    broker.run("topic", "create", TOPIC, "--queues", QUEUES)
    for wanted in (min(FEW, messages), messages):
        # The random reads have filled the cache.
        broker.restart()
        _fill(broker, wanted - rounds * ROUND, time.monotonic() + minutes * 60)
        yield _figures(broker, rounds)
    broker.child.stop()


def _send(broker: Broker, count: int) -> float:
    """Returns the rate."""
    load = ["--size", BODY_BYTES, "--batch", 32, "--in-flight", 8, "--warmup", 0, "--seconds", WAIT_SECONDS]
    result = broker.json("bench", "produce", "--topic", TOPIC, "--messages", count, *load)["produce"]
    if result["errors"]:
        raise RuntimeError(f"sends were refused: {result['errors']}")
    return float(result["messagesPerSecond"])


def _ends(broker: Broker) -> list[int]:
    return [queue["end"] for queue in broker.json("topic", "show", TOPIC)["queues"]]


def _fill(broker: Broker, wanted: int, deadline: float) -> None:
    first, began = sum(_ends(broker)), time.monotonic()
    while (there := sum(_ends(broker))) < wanted and time.monotonic() < deadline:
        if shutil.disk_usage(broker.data).free < FREE_BYTES_MIN:
            break
        _send(broker, min(wanted - there, FEW))
        wait_until(lambda: broker.status("lagBytes") < LAG_BYTES_MAX, WAIT_SECONDS, "the bucket")
        done = sum(_ends(broker))
        rate = (done - first) / (time.monotonic() - began)
        print(f"{done:,} messages, {rate:,.0f}/s so far, {broker.memory() / 1e6:.0f} MB", file=sys.stderr)


def _figures(broker: Broker, rounds: int) -> Figures:
    def median(figure: Callable[[], float]) -> float:
        return statistics.median(figure() for _ in range(rounds))

    def rate() -> float:
        broker.settle()
        return _send(broker, ROUND)

    figures = {"sends/s": median(rate), "memory after the sends, MB": broker.memory() / 1e6}
    broker.settle()
    broker.await_expiry()
    # A restore and a new slave follow the local log, so it gets the same size each time: half a segment.
    while not 0.45 < _end_of_log(broker) % SEGMENT_BYTES / SEGMENT_BYTES < 0.55:
        _send(broker, 30_000)
    broker.settle()
    broker.await_expiry()
    broker.settle()
    figures["restart, ms"] = median(broker.restart) * 1e3
    figures["memory after it, MB"] = broker.memory() / 1e6
    figures["restore, ms"] = median(lambda: _restore(broker)) * 1e3
    figures["a new slave catches up, ms"] = median(lambda: _copy(broker)) * 1e3
    figures["a read at a random offset, ms"] = _read_at_random(broker) * 1e3
    return {"messages": sum(_ends(broker)), "bucket, MB": broker.status("bytes") / 1e6, **figures}


def _end_of_log(broker: Broker) -> int:
    return max(_position(broker.json("tail", TOPIC, "--queue", queue, "--last", 1)) for queue in range(QUEUES))


def _position(message: dict[str, str]) -> int:
    return int(message["offsetId"][-16:], 16)


def _restore(broker: Broker) -> float:
    copy, began = broker.data.with_name("restored"), time.monotonic()
    subprocess.run([broker.binary, "store", "restore", copy, *broker.flags()], capture_output=True, check=True)
    seconds = time.monotonic() - began
    shutil.rmtree(copy)
    return seconds


def _copy(broker: Broker) -> float:
    data, began = broker.data.with_name("slave"), time.monotonic()
    role = ["--listen", "127.0.0.1:0", "--broker-id", 1, "--set=brokerName=broker-a"]
    slave = Child("slave", broker.argv("broker", "--data", data, *role, *broker.flags()), f"{data}.log")

    def has_caught_up() -> bool:
        return any(row["role"] == "slave" and row["lagBytes"] == 0 for row in broker.json("cluster", "list"))

    wait_until(has_caught_up, WAIT_SECONDS, "the slave")
    seconds = time.monotonic() - began
    slave.stop()
    shutil.rmtree(data)
    return seconds


def _read_at_random(broker: Broker) -> float:
    """Returns the median time of a command. Each message has to be the right one, and lie in order in the log."""
    times, ends = [], _ends(broker)
    for queue, end in enumerate(ends):
        positions = {}
        for offset in [0, end - 1, *random.sample(range(end), RANDOM_READS // QUEUES)]:
            began = time.monotonic()
            message = broker.json("tail", TOPIC, "--queue", queue, "--from", offset, "--max", 1)
            times.append(time.monotonic() - began)
            if (message["queue"], message["offset"], len(message["body"])) != (queue, offset, BODY_BYTES):
                raise AssertionError(f"queue {queue} has this at {offset}: {message}")
            positions[offset] = _position(message)
        if sorted(positions) != sorted(positions, key=positions.__getitem__):
            raise AssertionError(f"the messages of queue {queue} are out of order: {positions}")
    return statistics.median(times)
