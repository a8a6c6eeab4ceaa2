"""Creates, changes and deletes very many topics, and compares a producer's latency with that beside ten topics."""

import json
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ..failover.trio import Trio
from .nodes import Row, cpu_of, largest_megabytes, produce

TOPIC = "Sent"
PREFIX = "many_"
APPLY_SECONDS = 600
# A table's journal goes into its file within this time of the last change.
SETTLE_SECONDS = 35
# A name, its key in a round's report, and how the rounds become one figure.
LATENCIES: list[tuple[str, str, Callable[[list[float]], float]]] = [
    ("p99.9", "p999Micros", statistics.median),
    ("slowest send", "maxMicros", max),
]


def apply(trio: Trio, file: Path, count: int, queues: int) -> str:
    file.write_text(json.dumps({"topics": [{"name": f"{PREFIX}{n:06}", "queues": queues} for n in range(count)]}))
    began, cpu = time.monotonic(), cpu_of(trio)
    trio.tool("cluster", "apply", str(file), "--prune-prefix", PREFIX, "--yes", seconds=APPLY_SECONDS)
    took = f"{time.monotonic() - began:.1f} s, and {cpu_of(trio) - cpu:.1f} s of the nodes' CPU time"
    trio.tool("cluster", "apply", str(file), "--prune-prefix", PREFIX, "--dry-run", "--check", seconds=APPLY_SECONDS)
    return took


def latencies(few: Trio, many: Trio, rounds: int, seconds: float) -> Iterator[Row]:
    """Both take their sends at the same time, so that the rounds cover each periodic job and the same noise."""
    options = ["--rate", "1000", "--seconds", str(seconds)]
    with ThreadPoolExecutor() as pool:
        turns = [list(pool.map(lambda trio: produce(trio, TOPIC, *options), (many, few))) for _ in range(rounds)]
    for name, key, pick in LATENCIES:
        large, small = (pick([turn[side][key] for turn in turns]) / 1000 for side in (0, 1))
        yield (
            f"a producer's {name}, against that with ten topics",
            f"{large:.1f} / {small:.1f} ms = {large / small:.2f}",
        )


def measure(binary: Path, directory: Path, count: int, rounds: int, seconds: float) -> Iterator[Row]:
    file = directory / "cluster.json"
    with Trio(binary, directory / "few").running() as few, Trio(binary, directory / "many").running() as many:
        for trio in (few, many):
            trio.create_topic(TOPIC)
        apply(few, file, 10, 1)
        yield f"`cluster apply` creates {count:,} topics", apply(many, file, count, 1)
        yield "changes all of them", apply(many, file, count, 2)
        time.sleep(SETTLE_SECONDS)
        yield from latencies(few, many, rounds, seconds)
        yield "anonymous memory of the largest node", f"{largest_megabytes(many):.0f} MB"
        yield "deletes all of them", apply(many, file, 0, 1)
