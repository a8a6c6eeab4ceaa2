"""Runs many replica groups on three nodes: their start, their idle cost, the loss of a node, and the cost of a send."""

import contextlib
import json
import statistics
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .. import remoting
from ..failover.trio import ASK_SECONDS, GET_CONTROLLERS, Trio
from ..process import wait_until
from .nodes import Row, cpu_of, largest_megabytes, produce

TOPIC = "Sent"
WAIT_SECONDS = 180
IDLE_SECONDS = 15
# After a turn, so that its fsync and indexing count.
PAUSE_SECONDS = 1


def is_served(report: dict[str, Any], addresses: set[int], copies: int) -> bool:
    """Whether a group's master takes sends on a node that runs, with so many trusted copies."""
    if not (group := report["group"]) or not (beat := report["living"].get(str(group["master"]))):
        return False
    port = int(group["members"][str(group["master"])]["address"].rpartition(":")[2])
    is_ready = beat["epoch"] == group["epoch"] and not beat["promoting"] and port in addresses
    return is_ready and len(set(group["set"]) - set(group["doubted"])) == copies


def seconds_until_served(trio: Trio, count: int) -> float:
    """Until each group has a master, and all nodes that run in its in-sync set."""
    running = [member for member in trio.members if member.runs]
    ports = {int(it.broker.rpartition(":")[2]) + 100 * group for it in running for group in range(count)}

    def are_served() -> bool:
        for member in running:
            with contextlib.suppress(OSError, remoting.Refused):
                overview = json.loads(remoting.call(member.nameserver, GET_CONTROLLERS, seconds=ASK_SECONDS)[1])
                if overview["leads"]:
                    return sum(is_served(it, ports, len(running)) for it in overview["groups"].values()) == count
        return False

    began = time.monotonic()
    wait_until(are_served, WAIT_SECONDS, f"{count} groups with {len(running)} copies")
    return time.monotonic() - began


def of_many(trio: Trio, count: int) -> Iterator[Row]:
    began = time.monotonic()
    with trio.running():
        seconds_until_served(trio, count)
        yield f"start, until {count} groups have three copies", f"{time.monotonic() - began:.1f} s"
        time.sleep(IDLE_SECONDS)
        cpu = cpu_of(trio)
        time.sleep(IDLE_SECONDS)
        yield "idle CPU of a node", f"{100 * (cpu_of(trio) - cpu) / IDLE_SECONDS / len(trio.members):.1f} % of a core"
        yield "anonymous memory of the largest node", f"{largest_megabytes(trio):.0f} MB"
        for name in ("task", "fd"):
            most = max(len(list(Path(f"/proc/{it.process.pid}/{name}").iterdir())) for it in trio.members)
            yield {"task": "its threads", "fd": "its open files"}[name], str(most)
        leader = trio.whole().leader
        leader.kill()
        yield (
            "`kill -9` of the Raft leader's node, until all groups go on",
            f"{seconds_until_served(trio, count):.1f} s",
        )
        leader.start()
        yield "its return, until all have three copies", f"{seconds_until_served(trio, count):.1f} s"


def micros_for_a_send(trio: Trio) -> float:
    cpu = cpu_of(trio)
    measured = produce(trio, TOPIC, "--seconds", "2", "--messages", "100000", "--warmup", "0")
    time.sleep(PAUSE_SECONDS)
    return (cpu_of(trio) - cpu) * 1e6 / int(measured["messages"])


def measure(binary: Path, directory: Path, count: int, rounds: int) -> Iterator[Row]:
    yield from of_many(Trio(binary, directory / "many", groups=count), count)
    settings = {"mappedFileSizeCommitLog": 256 << 20}
    sides = [Trio(binary, directory / str(groups), settings, groups=groups) for groups in (3, 1)]
    with sides[0].running(), sides[1].running():
        seconds_until_served(sides[0], 3)
        for trio in sides:
            trio.tool("topic", "create", TOPIC)
        turns = [[micros_for_a_send(trio) for trio in sides] for _ in range(rounds)]
    three, one = (statistics.median(side) for side in zip(*turns, strict=True))
    yield (
        "CPU time of all nodes for a send, with three groups and with one",
        f"{three:.1f} / {one:.1f} µs = {three / one:.2f}",
    )
