"""The set-up `peers`: metaq beside Kafka, Redis Streams and NATS JetStream."""

from __future__ import annotations

import shutil
import statistics
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from .loads import BATCH, LONE, PARALLEL, PARALLEL_BATCHES, PIPELINED, PRELOAD, PULL, Load, Turn
from .peer_servers import Kafka, Metaq, Nats, Peer, Redis
from .rounds import (
    FIGURES,
    by_rounds,
    number,
    print_head,
    print_row,
    ratio_of_medians,
    take_turns,
    tell,
    values,
    warm_up_jvms,
)
from .setups import Ground

NAME = "peers"
METAQ, BEFORE = "metaq", "before"
# Whole turns of this load would fill the disk, so the servers are emptied before each round.
HEAVY = replace(PARALLEL_BATCHES, sends_max=1_500_000)
LOADS = [PIPELINED, PARALLEL, BATCH, HEAVY, PULL, LONE]
KAFKA_QUIET_TURNS = 3
# A body of 1 KiB, with the most that any server adds to it.
STORED_BYTES_MAX = 1400
NOTES = """\
Where the work is not the same:

- All acknowledge a send before an fsync, and keep one copy. metaq fsyncs every 500 ms, and Redis every second. By
  default, NATS does so after minutes and Kafka (`acks=1`) leaves it to the kernel, so their turns include little of it.
- In `send 1 x 64`, a request to Kafka packs the waiting messages up to 16 KiB, as its producer does, without lingering.
  The others get a request for each message. Requests that are ready together share a write, which RocketMQ's Java
  client does not ensure.
- Redis and NATS have no batch request. They get 32 pipelined commands, and acknowledge each.
- metaq indexes each message by its unique key. The others get no key, and Kafka's producer is not idempotent.
- A topic is four queues, partitions or streams. Redis also holds them in memory.
  Its snapshots and AOF rewrites are off.
- No pull acknowledges or commits. Redis answers XRANGE, and NATS a pull consumer that has its state in memory.
  Kafka returns one stored batch of 32; its own consumer would fetch up to 1 MiB of a partition at once.
  Where a pull returns fewer than 32 messages, only those count.
- A latency is that of a whole batch or pull. Where the generator uses nearly a whole core, it may limit the rate."""

# For each load, the turns of each server.
Results = dict[Load, list[list[Turn]]]


def compare(ground: Ground, rounds: int, seconds: float, warmup: float, before: Path | None) -> None:
    peers: list[Peer] = [Metaq(ground, METAQ)]
    if before:
        peers.append(Metaq(replace(ground, metaq=before, directory=ground.directory / BEFORE), BEFORE))
    kafka = Kafka(ground)
    peers += [kafka, Redis(ground), Nats(ground)]
    messages_max = max(load.sends_max * (2 if load is HEAVY else rounds + 1) for load in LOADS)
    needed = len(peers) * messages_max * STORED_BYTES_MAX
    if shutil.disk_usage(ground.directory).free < needed:
        raise RuntimeError(f"{rounds} rounds need {needed / 1e9:.0f} GB in {ground.directory.parent}; see --data")

    results: Results = {}
    for load in LOADS:
        tell(f"{load.name}: warming up")
        prepare(peers, kafka, load, warmup)
        if load is HEAVY:
            results[load] = take_turns(peers, load, rounds, seconds, lambda: start_over(peers, seconds / 4))
        else:
            results[load] = take_turns(peers, load, rounds, seconds)
    report(peers, results)


def prepare(peers: list[Peer], kafka: Kafka, load: Load, warmup: float) -> None:
    for peer in peers:
        peer.clear()
        if load.work == "consume":
            peer.run(PRELOAD, 60)
    warm_up_jvms(kafka, load, warmup, before_turn=kafka.clear, quiet_turns=KAFKA_QUIET_TURNS)
    for peer in peers:
        if peer is not kafka:
            peer.run(load, min(warmup, 1))


def start_over(peers: list[Peer], seconds: float) -> None:
    """Empties the servers. Each creates its first files in a turn that is not measured."""
    for peer in peers:
        peer.clear()
    for peer in peers:
        peer.run(HEAVY, seconds)


def report(peers: list[Peer], results: Results) -> None:
    names = [peer.name for peer in peers]
    print(f"\n`{NAME}`: {', '.join(f'{peer.name} {peer.version}' for peer in peers)}")

    ratios = ["metaq / best", "by rounds"]
    if BEFORE in names:
        ratios += ["before / best", "by rounds", "metaq / before, by rounds"]
    for figure, title in FIGURES.items():
        print()
        print_head([title, *names, "best peer", *ratios])
        for load, turns in results.items():
            print_row([load.name, *against_best(names, turns, figure)])
        if figure == "p99_micros":
            print_row([f"{LONE.name}, p50", *against_best(names, results[LONE], "p50_micros")])

    def print_table(title: str, figure: str, *summaries: Callable[[list[float]], float]) -> None:
        print()
        print_head([title, *names])
        for load, turns in results.items():
            cells = (" to ".join(number(summary(own)) for summary in summaries) for own in values(turns, figure))
            print_row([load.name, *cells])

    print_table("messages/s, worst and best round", "rate", min, max)
    print_table("shortest turn, s", "seconds", min)
    print_table("generator CPU, share of a core", "generator_share", statistics.median)
    print(f"\nmetaq is ahead where a ratio of rates is above 1, or a ratio of times is below 1.\n\n{NOTES}", flush=True)


def against_best(names: list[str], turns: list[list[Turn]], figure: str) -> list[str]:
    """The median of each server, the best peer, and the ratios of each metaq binary."""
    rounds = dict(zip(names, values(turns, figure), strict=True))
    medians = {name: statistics.median(own) for name, own in rounds.items()}
    ours = [name for name in names if name in (METAQ, BEFORE)]
    others = [name for name in names if name not in ours]
    best = (max if figure == "rate" else min)(others, key=lambda name: medians[name])

    cells = [*map(number, medians.values()), best]
    for name in ours:
        cells += [ratio_of_medians(rounds[name], rounds[best]), by_rounds(rounds[name], rounds[best])]
    if BEFORE in names:
        cells.append(by_rounds(rounds[METAQ], rounds[BEFORE]))
    return cells
