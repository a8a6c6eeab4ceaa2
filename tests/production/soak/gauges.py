"""Scrapes the nodes, and watches what they hold of their hosts."""

import contextlib
import math
import os
import shutil
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ..deployment import Deployment
from ..figures import table
from ..node import Node

EVERY_SECONDS = 5
METRICS_PORT = 5557
PARTS = 4
# A gauge has levelled off if its floor and its peak in the last part are within this factor, plus its slack, of those
# in the second.
GROWTH_MAX = 1.1
# The share of a part's highest samples that its peak leaves out: 45 s in a soak of an hour. A node that rebuilds its
# queues holds more files and memory for a moment, while a leak stays.
SPIKES = 0.05


@dataclass(frozen=True)
class Gauge:
    name: str
    slack: float
    read: Callable[[Node], float]


def process(node: Node) -> Path:
    node.expect_no_exit()
    assert node.child
    return Path(f"/proc/{node.child.pid}")


def status(node: Node, key: str) -> int:
    return int((process(node) / "status").read_text().partition(f"{key}:")[2].split()[0])


def disk_percent(node: Node) -> float:
    usage = shutil.disk_usage(node.host.outside(node.disk))
    return 100 * usage.used / usage.total


def beside_log(node: Node) -> dict[Path, int]:
    """The bytes of each file outside the commit log. Retention would hide their growth by deleting more of the log."""
    sizes = {}
    for folder, _, files in os.walk(node.host.outside(node.disk)):
        for file in files if not folder.endswith("commitlog") else []:
            with contextlib.suppress(FileNotFoundError):
                sizes[Path(folder, file)] = Path(folder, file).stat().st_blocks * 512
    return sizes


GAUGES = [
    Gauge("anonymous memory, MB", 2, lambda node: status(node, "RssAnon") * 1024 / 1e6),
    Gauge("open files", 4, lambda node: len(list((process(node) / "fd").iterdir()))),
    Gauge("threads", 2, lambda node: status(node, "Threads")),
    Gauge("mappings", 4, lambda node: (process(node) / "maps").read_text().count("\n")),
    Gauge("disk, %", 0, disk_percent),
    Gauge("beside the log, MB", 2, lambda node: sum(beside_log(node).values()) / 1e6),
    Gauge("beside the log, files", 4, lambda node: len(beside_log(node))),
]
SERIES = Gauge("metric series", 50, lambda _: 0)


def peak(values: list[float]) -> float:
    spikes = min(math.ceil(len(values) * SPIKES), len(values) - 1)
    return sorted(values, reverse=True)[spikes]


class Gauges:
    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        # For each time and node, the value of each gauge.
        self.samples: list[list[list[float]]] = []

    def run(self, stopping: threading.Event) -> None:
        nodes = self.deployment.nodes.values()
        with (self.deployment.directory / "gauges.tsv").open("w", buffering=1) as log:
            print("sample", "node", *(gauge.name for gauge in [*GAUGES, SERIES]), sep="\t", file=log)
            while not stopping.wait(EVERY_SECONDS):
                rows = [[*(gauge.read(node) for gauge in GAUGES), self._scrape(node)] for node in nodes]
                for node, row in zip(nodes, rows, strict=True):
                    print(len(self.samples), node.name, *(f"{value:.1f}" for value in row), sep="\t", file=log)
                self.samples.append(rows)
        files = sorted(f"{path}\t{size}\n" for node in nodes for path, size in beside_log(node).items())
        (self.deployment.directory / "files.tsv").write_text("".join(files))

    def _scrape(self, node: Node) -> int:
        """The number of series; 0 from a node that is silent."""
        url, ca = f"https://{node.name}:{METRICS_PORT}/metrics", str(self.deployment.ca)
        with contextlib.suppress(RuntimeError):
            text = self.deployment.client.run("curl", "--silent", "--fail", "--max-time", "2", "--cacert", ca, url)
            return sum(not line.startswith("#") for line in text.splitlines())
        return 0

    def _ranges(self, at: int) -> list[tuple[float, float]]:
        """For each part, the highest floor and peak among the nodes: the master's role moves between them."""
        count, ranges = len(self.samples), []
        for part in range(PARTS):
            samples = self.samples[count * part // PARTS : count * (part + 1) // PARTS]
            values = [[row[at] for row in of_node if row[at]] for of_node in zip(*samples, strict=True)]
            if not values or not all(values):
                raise AssertionError(f"a node has no value of {[*GAUGES, SERIES][at].name} in quarter {part + 1}")
            ranges.append((max(map(min, values)), max(map(peak, values))))
        return ranges

    def check_growth(self) -> None:
        all_ranges = {gauge: self._ranges(at) for at, gauge in enumerate([*GAUGES, SERIES])}
        rows = [[it.name, *(f"{low:.0f}–{high:.0f}" for low, high in ranges)] for it, ranges in all_ranges.items()]
        print(f"\n{table(['of a node', *(f'quarter {part + 1}' for part in range(PARTS))], rows)}\n")
        for gauge, (_, early, *_, last) in all_ranges.items():
            if any(now > before * GROWTH_MAX + gauge.slack for before, now in zip(early, last, strict=True)):
                raise AssertionError(f"{gauge.name} went from {early} to {last}")

    def check_retention(self) -> None:
        for node in self.deployment.nodes.values():
            if list(node.host.outside(node.disk).glob(f"*/**/commitlog/{0:020}")):
                raise AssertionError(f"{node.name} has deleted no segment; run longer, or with a smaller --disk")
