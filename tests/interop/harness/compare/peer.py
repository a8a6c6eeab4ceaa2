"""A server of any make under the load generator in peers/go: its turns, and the checks of what it has stored."""

import os
import re
import subprocess
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

from .. import toolchain
from ..process import wait_until
from .loads import PIPELINED, PRELOAD, PULL, QUEUES, CpuMeter, Load, Turn, anonymous_megabytes, generate
from .setups import Ground, temporary

TOPIC = PIPELINED.topic
COUNT_SECONDS = 30
# After a turn. It includes a periodic fsync of RocketMQ's, which comes every 500 ms.
PAUSE_SECONDS = 0.6
# The percentiles that the generator reports at a steady rate, in nines: 1 is p90, and 3 is p99.9. The first is p50.
NINES = [0.301, *(tenths / 10 for tenths in range(4, 31))]


@dataclass(frozen=True)
class SteadyTurn:
    rate: float
    seconds: float
    # Why the server did not hold the rate, or empty.
    failure: str
    # In µs from when a send was due, at each of `NINES`. Empty after a failure.
    response: list[float]
    delivery: list[float]
    lateness: list[float]
    generator_share: float


class Peer:
    """One or three nodes. They run, with empty topics, after `clear`."""

    name: str
    protocol: ClassVar[str]
    # The programs that it needs.
    needs: ClassVar[tuple[str, ...]] = ()
    is_jvm = False
    holds_pulls = True

    def __init__(self, ground: Ground, copies: int) -> None:
        self.ground = ground
        self.copies = copies
        # Whether it is set up to fsync before each response, as metaq does anyway. That counts from the next `clear`.
        self.fsyncs = False
        # Where the nodes take clients. The master or leader is the first.
        self.addresses: list[str] = []
        # The processes whose CPU time and memory count.
        self.servers: list[int] = []
        self.acknowledged: dict[str, int] = {}
        self.generator = toolchain.go("peers", toolchain.HERE / "peers/go")
        self.running = ground.stack.enter_context(ExitStack())

    def version(self) -> str:
        raise NotImplementedError

    def stores(self) -> str:
        """What it has stored when it responds to a send, unless it `fsyncs`."""
        raise NotImplementedError

    def with_fsyncs(self) -> Peer:
        """A second peer of this make, which fsyncs before each response."""
        other = type(self)(self.ground, self.copies)
        other.name = f"{self.name} with fsync"
        other.fsyncs = True
        return other

    def start(self, ground: Ground) -> None:
        """Starts the nodes, and sets `addresses` and `servers`."""
        raise NotImplementedError

    def create(self, topic: str) -> None:
        output(self.command("create", topic))

    def count(self, topic: str, node: int) -> int:
        """The messages that one node has stored."""
        count: int = generate(self.command("count", topic, node), f"counting on {self.name}")
        return count

    def before_turn(self) -> None:
        """Restores what a turn relies on."""

    def clear(self) -> None:
        """Frees the disk space and the memory of the last load."""
        self.running.close()
        self.start(self.running.enter_context(temporary(self.ground)))
        for topic in (TOPIC, PULL.topic) if self.copies == 1 else (TOPIC,):
            self.create(topic)
            self.acknowledged[topic] = 0

    def run(self, load: Load, seconds: float) -> Turn:
        messages = PRELOAD.sends_max if load.work == "consume" else load.sends_max
        argv = self.command(load.work, load.topic) + load.arguments.split()
        argv += ["--size", str(load.size), "--seconds", str(seconds), "--messages", str(messages)]

        self.before_turn()
        meter = CpuMeter(self.servers)
        measured = generate(argv, f"{load.name} on {self.name}")
        cpu_micros = meter.micros_per_message(measured["messages"], min(seconds, PAUSE_SECONDS))
        self._end_turn(load.topic, measured["messages"] if load.work == "produce" else 0)
        return Turn(
            rate=measured["messages"] / measured["seconds"],
            p99_micros=measured["p99Micros"],
            cpu_micros=cpu_micros,
            seconds=measured["seconds"],
            p50_micros=measured["p50Micros"],
            generator_share=measured["generatorShare"],
            anonymous_megabytes=anonymous_megabytes(self.servers),
        )

    def run_steady(self, rate: int, seconds: float) -> SteadyTurn:
        argv = [*self.command("steady", TOPIC), "--rate", str(rate), "--seconds", str(seconds)]
        argv += [] if self.holds_pulls else ["--no-consumers"]

        self.before_turn()
        measured: dict[str, Any] = generate(argv, f"{rate:,} a second on {self.name}")
        self._end_turn(TOPIC, measured["messages"])
        return SteadyTurn(
            rate=measured["messages"] / measured["seconds"],
            seconds=measured["seconds"],
            failure=measured["failure"],
            response=measured["response"] or [],
            delivery=measured["delivery"] or [],
            lateness=measured["lateness"] or [],
            generator_share=measured["generatorShare"],
        )

    def check_copies(self) -> None:
        """Not part of a turn, since Apache's slaves count their last messages only after seconds."""
        for node in range(self.copies):
            self._check_count(TOPIC, node)

    def stored_name(self, topic: str) -> str:
        """The topic's name at the server."""
        return topic

    def command(self, work: str, topic: str, node: int = 0) -> list[str]:
        server = ["--protocol", self.protocol, "--address", self.addresses[node], "--copies", str(self.copies)]
        server += ["--fsync"] if self.fsyncs else []
        place = ["--topic", self.stored_name(topic), "--queues", str(QUEUES)]
        return [str(self.generator), *server, "--work", work, *place]

    def _end_turn(self, topic: str, acknowledged: int) -> None:
        self.acknowledged[topic] += acknowledged
        self._check_count(topic, 0)
        # Kafka and NATS leave dirty pages, which the kernel would write during another server's turn.
        os.sync()

    def _check_count(self, topic: str, node: int) -> None:
        expected = self.acknowledged[topic]
        with suppress(TimeoutError):
            wait_until(lambda: self.count(topic, node) >= expected, COUNT_SECONDS, "the count")
        if (stored := self.count(topic, node)) != expected:
            raise RuntimeError(f"{self.name} acknowledged {expected} messages, but its node {node + 1} has {stored}")


def output(argv: list[str]) -> str:
    done = subprocess.run(argv, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{Path(argv[0]).name} failed: {(done.stdout + done.stderr).strip()[-1500:]}")
    return done.stdout


def version_of(program: Path | str) -> str:
    found = re.search(r"\d+(\.\d+)+", output([str(program), "--version"]))
    return found[0] if found else "of unknown version"
