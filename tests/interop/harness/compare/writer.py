"""The set-up `writer`: the CPU time of the log writer's thread, which bounds one replica group's rate on many cores."""

import statistics
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from .. import cluster
from ..scale import lite_broker
from . import loads
from .loads import Load, cpu_seconds
from .rounds import number, print_head, print_row
from .setups import Ground, create_topics, metaq_node, temporary

NAME = "writer"
SETTINGS = {"sessionThreads": "2"}
LOADS = [loads.PIPELINED, loads.PARALLEL, loads.PARALLEL_BATCHES, loads.SMALL, loads.LARGE]
LOADS += [loads.TIMED, loads.TRANSACTIONS, loads.GRPC]
ASYNC_LOADS = [loads.PIPELINED, loads.PARALLEL]
LITE_NAMES = 10_000
# The generator of lite sends takes a count, not a time.
LITE_SENDS_PER_SECOND = 50_000
NOTES = """\
Times are for one message, and medians of the rounds. The writer's thread also runs the broker's other actors.
The bound is one second divided by that thread's time. It is an estimate: the disk or the network may allow less."""


def measure(ground: Ground, rounds: int, seconds: float) -> None:
    ground = replace(ground, settings=SETTINGS | ground.settings)
    print(f"\n`{NAME}`: metaq with sessionThreads={ground.settings['sessionThreads']}\n")
    print_head(["workload", "writer's thread, µs", "its range", "whole process, µs", "bound, messages/s"])
    for load in LOADS:
        print_row([load.name, *measure_load(ground, load, rounds, seconds)])
    for load in ASYNC_LOADS:
        cells = measure_load(ground, load, rounds, seconds, flushDiskType="ASYNC_FLUSH")
        print_row([f"{load.name}, ASYNC_FLUSH", *cells])
    name = f"lite, {LITE_NAMES:,} names, {lite_broker.BODY_BYTES} B, 1 x {lite_broker.IN_FLIGHT}"
    print_row([name, *measure_lite(ground, rounds, seconds)])
    print(f"\n{NOTES}", flush=True)


def measure_load(ground: Ground, load: Load, rounds: int, seconds: float, **settings: str) -> list[str]:
    with temporary(ground) as own:
        side = metaq_node(own, **settings)
        create_topics(side.cli)

        def turn() -> int:
            # The generator's own count leaves out the messages in flight at the end, whose CPU time is measured.
            before = side.stored(load.topic)
            side.run(load, seconds)
            return side.stored(load.topic) - before

        side.run(load, seconds / 4)
        return measure_turns(side.servers[0], turn, rounds)


def measure_lite(ground: Ground, rounds: int, seconds: float) -> list[str]:
    with temporary(ground) as own:
        broker = lite_broker.LiteBroker(own, lite_broker.METAQ, LITE_NAMES, "lite")
        # It starts with fixed settings, and sessionThreads needs a restart.
        assert isinstance(broker.node, cluster.MetaqBroker)
        broker.node.stop()
        broker.node.settings.update(ground.settings)
        broker.node.start()
        for command in ("connect", "subscribe", f"send {LITE_NAMES}"):
            broker.order(command)

        def turn() -> int:
            messages = max(1, round(seconds * LITE_SENDS_PER_SECOND))
            broker.stay_subscribed()
            broker.cpu_micros(f"send {messages}", messages)
            return messages

        return measure_turns(broker.pid, turn, rounds)


def measure_turns(pid: int, turn: Callable[[], int], rounds: int) -> list[str]:
    """The cells of one row. `turn` returns its number of messages."""
    writer = []
    process = []
    for _ in range(rounds):
        writer_before = writer_seconds(pid)
        process_before = cpu_seconds(pid)
        messages = turn()
        writer.append((writer_seconds(pid) - writer_before) * 1e6 / messages)
        process.append((cpu_seconds(pid) - process_before) * 1e6 / messages)

    median = statistics.median(writer)
    spread = f"{number(min(writer))} to {number(max(writer))}"
    return [number(median), spread, number(statistics.median(process)), number(1e6 / median)]


def writer_seconds(pid: int) -> float:
    """`metaq broker` runs the log writer on its main thread, whose id is that of the process."""
    return int(Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e9
