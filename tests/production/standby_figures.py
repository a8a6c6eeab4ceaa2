"""A benchmark of a standby: how far it is behind, what it costs the sends, and what a lossy link carries."""

import contextlib
import json
import math
import os
import random
import re
import statistics
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .deployment import LIMIT_SECONDS, NODES, Plan, hosts_for
from .long_link import LongLink, Quality
from .network import address
from .node import Node

STANDBY, TOPIC, GROUP = "d", "Bench", "bench"
# The wire still drops packets of a burst. At this round trip, CUBIC would need minutes to regain its rate.
CLEAN = Quality(round_trip_ms=100, loss_percent=0, congestion_control="bbr")
RATE = 10_000
WARM_SECONDS = 5
ROUNDS, ROUND_MESSAGES = 5, 300_000
BACKLOG_MESSAGES = 300_000


@dataclass(frozen=True)
class Extent:
    # Of the steady load, and of each copy over the lossy link.
    seconds: float
    body_bytes: int


class Sites:
    """Three nodes with one replica group, and a standby that is yet to be started."""

    def __init__(self, stack: contextlib.ExitStack, plan: Plan, quality: Quality, directory: Path) -> None:
        self.deployment = deployment = stack.enter_context(hosts_for(plan, directory))
        self.metaq = deployment.metaq
        host = deployment.network.add(STANDBY, address(4))
        LongLink(deployment.network, NODES, [STANDBY], quality)
        deployment.start()
        self.metaq("topic", "create", TOPIC, "--queues", "4")
        added = json.loads(self.metaq("secure", "add", STANDBY, str(deployment.ca.parent), "--standby", "--json"))
        self.standby = Node(host, added["command"], {}, plan.disk_mib)
        self.standby.environment = deployment.nodes[NODES[0]].environment

    def start_standby(self) -> None:
        self.standby.start(self.deployment.plan.binary)
        assert self.standby.child
        self.standby.child.wait_for("\nready", LIMIT_SECONDS)

    def await_standby(self) -> None:
        self.metaq("standby", "wait", STANDBY)

    def copy(self, *connection: str) -> dict[str, Any]:
        (row,) = json.loads(self.metaq("standby", "list", "--json", *connection))
        return dict(row)


@contextlib.contextmanager
def _sites(plan: Plan, quality: Quality, directory: Path) -> Iterator[Sites]:
    with contextlib.ExitStack() as stack:
        yield Sites(stack, plan, quality, directory)


def lag(plan: Plan, extent: Extent, directory: Path) -> None:
    """At a fixed rate, with a consumer group. Both sites are asked at random moments."""
    with _sites(plan, CLEAN, directory) as sites:
        client = sites.deployment.client
        sites.metaq("group", "create", GROUP)
        sites.start_standby()
        sites.await_standby()
        client.start("consumer", ["sh", "-c", f"metaq tail {TOPIC} --follow -g {GROUP} --format . > /dev/null"])
        steady = ["--rate", str(RATE), "--seconds", str(WARM_SECONDS + extent.seconds)]
        producer = client.start("producer", ["metaq", *_produce(extent), *steady])
        time.sleep(WARM_SECONDS)

        places = {"the cluster": [], "the standby": ["--context", "cluster", "-n", f"{STANDBY}:9876"]}
        samples: dict[str, list[dict[str, Any]]] = {place: [] for place in places}
        end = time.monotonic() + extent.seconds
        while time.monotonic() < end:
            for place, connection in places.items():
                time.sleep(random.uniform(0, 0.1))
                samples[place].append(sites.copy(*connection))
        if producer.wait(LIMIT_SECONDS) != 0:
            raise RuntimeError(f"the producer has failed: {producer.tail()}")
        queues = json.loads(sites.metaq("group", "lag", GROUP, "--json"))
        sockets = sites.deployment.master().host.run("ss", "--tcp", "--info", "dst", sites.standby.host.address)

    carried, repeated = (sum(map(int, re.findall(rf"bytes_{key}:(\d+)", sockets))) for key in ("sent", "retrans"))
    print(f"the master has retransmitted {repeated / carried:.1%} of {carried / 1e6:.0f} MB")
    committed, sent = (sum(queue[key] for queue in queues) for key in ("committed", "end"))
    print(f"the producer: {producer.output().strip()}")
    print(f"the group has committed {committed:,} of {sent:,} messages")
    for place, rows in samples.items():
        for part, key in {"log": "behindMillis", "offsets": "offsetsBehindMillis"}.items():
            values = sorted(row[key] for row in rows)
            figures = f"median {_percentile(values, 50)} ms, p99 {_percentile(values, 99)} ms, most {values[-1]} ms"
            print(f"lag of the {part}, as {place} says it: {figures} ({len(values)} samples)")


def sends(plan: Plan, extent: Extent, directory: Path) -> None:
    """In a closed loop. Each round has new hosts, and the master's CPU time runs until the standby has all."""
    rates: dict[bool, list[float]] = {False: [], True: []}
    costs: dict[bool, list[float]] = {False: [], True: []}
    for number in range(2 * ROUNDS):
        # The order of the two changes with each pair.
        has_standby = number % 4 in (1, 2)
        with _sites(plan, CLEAN, directory / str(number)) as sites:
            if has_standby:
                sites.start_standby()
                sites.await_standby()
            master = sites.deployment.master()
            before = _cpu_seconds(master)
            result = _send(sites, extent, ROUND_MESSAGES)
            if has_standby:
                sites.await_standby()
            rates[has_standby].append(result["messagesPerSecond"])
            costs[has_standby].append((_cpu_seconds(master) - before) / ROUND_MESSAGES * 1e6)

    for what, values in {"sends a second": rates, "the master's CPU time for a message, in µs": costs}.items():
        without, beside = (statistics.median(values[has_standby]) for has_standby in (False, True))
        print(f"{what}: {beside:,.1f} with a standby / {without:,.1f} without = {beside / without:.2f}")
        print(f"  by round: {[round(it, 1) for it in values[True]]} / {[round(it, 1) for it in values[False]]}")


def lossy(plan: Plan, extent: Extent, directory: Path) -> None:
    """The standby copies a backlog."""
    available = Path("/proc/sys/net/ipv4/tcp_available_congestion_control").read_text().split()
    for control in ("cubic", "bbr"):
        if control not in available:
            print(f"this kernel lacks {control}")
            continue
        with _sites(plan, Quality(200, 1, control), directory / control) as sites:
            _send(sites, extent, BACKLOG_MESSAGES)
            sites.start_standby()
            time.sleep(WARM_SECONDS)
            first = left = sites.copy()["behindBytes"]
            began = time.monotonic()
            while left and time.monotonic() - began < extent.seconds:
                time.sleep(0.5)
                left = sites.copy()["behindBytes"]
            took = time.monotonic() - began
        print(f"{control}, at 200 ms and 1 % loss: {(first - left) / took / 1000:,.0f} KB/s for {took:.0f} s")


PARTS = {"lag": lag, "sends": sends, "lossy": lossy}


def play(parts: Sequence[str], plan: Plan, extent: Extent, directory: Path) -> None:
    for part in parts:
        print(f"{part}: the load average is {os.getloadavg()[0]:.1f} at the start")
        PARTS[part](plan, extent, directory / part)


def _produce(extent: Extent) -> list[str]:
    return ["bench", "produce", "--topic", TOPIC, "--size", str(extent.body_bytes), "--warmup", "0", "--json"]


def _send(sites: Sites, extent: Extent, messages: int) -> dict[str, Any]:
    result = json.loads(sites.metaq(*_produce(extent), "--messages", str(messages), "--seconds", "100"))
    if result["produce"]["errors"] or result["produce"]["messages"] < messages:
        raise RuntimeError(f"not all sends have succeeded: {result}")
    return dict(result["produce"])


def _cpu_seconds(node: Node) -> float:
    assert node.child
    fields = Path(f"/proc/{node.child.pid}/stat").read_text().rpartition(")")[2].split()
    user, system = fields[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def _percentile(ordered: Sequence[int], percent: int) -> int:
    return ordered[math.ceil(len(ordered) * percent / 100) - 1]
