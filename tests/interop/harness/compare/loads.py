"""The loads, and one turn of a load against one side's servers."""

import json
import os
import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from .. import remoting
from ..process import wait_until
from ..security.scene import Cli

QUEUES = 4
# After a turn, so that a side's fsync, indexing and garbage collection count as its own CPU time.
PAUSE_SECONDS = 1.0
DELAY_SECONDS = 1
DELIVERY_SECONDS = 300
# `metaq bench` does not count the messages that are in flight when a turn ends.
UNCOUNTED_MAX = 1024


@dataclass(frozen=True)
class Load:
    name: str
    # The subcommand of `metaq bench`.
    work: str
    arguments: str = ""
    topic: str = "Sent"
    size: int = 1024
    # A turn of sends ends early after so many messages, which bounds the disk space.
    sends_max: int = 400_000


PIPELINED = Load("send 1 x 64", "produce", "--connections 1 --in-flight 64")
PARALLEL = Load("send 64 x 1", "produce", "--connections 64 --in-flight 1")
LONE = Load("lone send", "produce", "--connections 1 --in-flight 1")
NARROW = Load("send 1 x 16", "produce", "--connections 1 --in-flight 16")
SENDS = [PIPELINED, PARALLEL, LONE]
BATCH = Load("batch of 32", "produce", "--connections 1 --in-flight 8 --batch 32")
PARALLEL_BATCHES = Load("batch of 32, 4 x 4", "produce", "--connections 4 --in-flight 4 --batch 32", sends_max=800_000)
PULL = Load("pull 32", "consume", "--connections 1 --in-flight 4 --batch 32", "Pulled")
PRELOAD = replace(BATCH, topic=PULL.topic, sends_max=200_000)
SMALL = replace(PIPELINED, name="128 B, 1 x 64", size=128, sends_max=1_000_000)
LARGE = Load("128 KiB, 1 x 8", "produce", "--connections 1 --in-flight 8", size=128 << 10, sends_max=4_000)
TIMED = Load("timed, until delivered", "produce", f"--in-flight 64 --delay {DELAY_SECONDS}s", "Timed")
TRANSACTIONS = Load("transactions, 64 at once", "transactions")
POP = Load("send, receive, ack: remoting", "pop", topic="Popped")
GRPC = replace(POP, name="send, receive, ack: gRPC")
TOPICS = sorted({load.topic for load in (PIPELINED, PULL, TIMED, POP)})


@dataclass(frozen=True)
class Turn:
    rate: float
    p99_micros: float
    # Of all servers together, for one message.
    cpu_micros: float
    seconds: float
    # Only the turns of a `Peer` have these. The share is of one core.
    p50_micros: float | None = None
    generator_share: float | None = None
    anonymous_megabytes: float | None = None


def cpu_seconds(pid: int) -> float:
    """Of all threads, also of those that have ended."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def anonymous_megabytes(servers: list[int]) -> float:
    statuses = (Path(f"/proc/{pid}/status").read_text() for pid in servers)
    return sum(int(status.partition("RssAnon:")[2].split()[0]) for status in statuses) * 1024 / 1e6


class CpuMeter:
    """The CPU time of some servers, from now on."""

    def __init__(self, servers: list[int]) -> None:
        self.servers = servers
        self.before = sum(map(cpu_seconds, servers))

    def micros_per_message(self, messages: int, turn_seconds: float) -> float:
        time.sleep(min(PAUSE_SECONDS, turn_seconds))
        return (sum(map(cpu_seconds, self.servers)) - self.before) * 1e6 / messages


def generate(argv: list[str], what: str, env: dict[str, str] | None = None) -> Any:
    """Runs a load generator, and returns its figures."""
    done = subprocess.run(argv, check=False, stdin=subprocess.DEVNULL, capture_output=True, env=env)
    if done.returncode != 0:
        raise RuntimeError(f"{what} failed: {done.stderr.decode().strip()}")
    (measured,) = json.loads(done.stdout).values()
    return measured


@dataclass(frozen=True, eq=False)
class Side:
    name: str
    cli: Cli
    # The processes whose CPU time and memory count.
    servers: list[int]
    master: str = ""
    grpc: str = ""

    def run(self, load: Load, seconds: float) -> Turn:
        # Both timers have a precision of one second.
        seconds *= 3 if load is TIMED else 1
        words = ["bench", load.work, "--topic", load.topic, "--size", str(load.size), "--seconds", str(seconds)]
        words += ["--json", *load.arguments.split(), *(["--grpc", self.grpc] if load is GRPC else [])]
        words += {"produce": ["--warmup", "0", "--messages", str(load.sends_max)], "consume": ["--warmup", "0"]}.get(
            load.work, []
        )
        is_counted = bool(self.master) and load.work in ("produce", "transactions")
        stored = self.stored(load.topic) if is_counted else 0
        began, meter = time.monotonic(), CpuMeter(self.servers)
        argv = [str(self.cli.binary), *words, *self.cli.flags]
        measured = generate(argv, f"{load.name} on {self.name}", self.cli.env)
        messages, span = measured["messages"], measured["seconds"]
        if measured["errors"] or not messages:
            raise RuntimeError(f"{load.name} on {self.name}: {messages} messages, error codes {measured['errors']}")
        if load is TIMED:
            wait_until(lambda: self.stored(load.topic) >= stored + messages, DELIVERY_SECONDS, "the timed messages")
            span = max(span, time.monotonic() - began - DELAY_SECONDS)
        cpu_micros = meter.micros_per_message(messages, seconds)
        if is_counted:
            self._check_stored(load, stored + messages)
        if load.work == "pop":
            # Up to a thousand messages are under way at its start and end, so only it knows which time to count.
            cpu_micros = measured["serverCpuMicrosPerMessage"]
        return Turn(messages / span, measured["p99Micros"], cpu_micros, span)

    def stored(self, topic: str) -> int:
        stored: int = remoting.stored(self.master, topic, QUEUES)
        return stored

    def _check_stored(self, load: Load, expected: int) -> None:
        what = f"{self.name} to store all acknowledged messages of `{load.name}`"
        wait_until(lambda: self.stored(load.topic) >= expected, DELIVERY_SECONDS, what)
        if (extra := self.stored(load.topic) - expected) > UNCOUNTED_MAX:
            raise RuntimeError(f"{load.name} on {self.name}: {extra} more messages are stored than were acknowledged")
