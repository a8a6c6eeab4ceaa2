"""The set-up `peers`: metaq beside Kafka, Redis Streams and NATS JetStream."""

from __future__ import annotations

import shutil
import statistics

from .loads import BATCH, LONE, PARALLEL, PIPELINED, PRELOAD, PULL, Load, Turn
from .peer_servers import Kafka, Metaq, Nats, Peer, Redis
from .rounds import FIGURES, by_rounds, number, print_head, print_row, take_turns, tell, values, warm_up_jvms
from .setups import Ground

NAME = "peers"
LOADS = [PIPELINED, PARALLEL, BATCH, PULL, LONE]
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

# For each load, the turns of each server. metaq is the first.
Results = dict[Load, list[list[Turn]]]


def compare(ground: Ground, rounds: int, seconds: float, warmup: float) -> None:
    kafka = Kafka(ground)
    peers = [Metaq(ground), kafka, Redis(ground), Nats(ground)]
    needed = len(peers) * (rounds + 1) * max(load.sends_max for load in LOADS) * STORED_BYTES_MAX
    if shutil.disk_usage(ground.directory).free < needed:
        raise RuntimeError(f"{rounds} rounds need {needed / 1e9:.0f} GB in {ground.directory.parent}; see --data")

    results: Results = {}
    for load in LOADS:
        tell(f"{load.name}: warming up")
        prepare(peers, kafka, load, warmup)
        results[load] = take_turns(peers, load, rounds, seconds)
    report(peers, results)


def prepare(peers: list[Peer], kafka: Kafka, load: Load, warmup: float) -> None:
    for peer in peers:
        peer.clear()
        if load.work == "consume":
            peer.run(PRELOAD, 60)
    warm_up_jvms(kafka, load, warmup, before_turn=kafka.clear)
    for peer in peers:
        if peer is not kafka:
            peer.run(load, min(warmup, 1))


def report(peers: list[Peer], results: Results) -> None:
    names = [peer.name for peer in peers]
    print(f"\n`{NAME}`: {', '.join(f'{peer.name} {peer.version}' for peer in peers)}")

    for figure, title in FIGURES.items():
        print()
        print_head([title, *names, "best peer", "metaq / best", "by rounds"])
        for load, turns in results.items():
            print_row([load.name, *against_best(names, turns, figure)])
        if figure == "p99_micros":
            print_row([f"{LONE.name}, p50", *against_best(names, results[LONE], "p50_micros")])

    print()
    print_head(["generator CPU, share of a core", *names])
    for load, turns in results.items():
        print_row([load.name, *(number(statistics.median(own)) for own in values(turns, "generator_share"))])
    print(f"\nmetaq is ahead where a ratio of rates is above 1, or a ratio of times is below 1.\n\n{NOTES}", flush=True)


def against_best(names: list[str], turns: list[list[Turn]], figure: str) -> list[str]:
    """The median of each server, the best peer, and metaq's ratios to that one."""
    rounds = values(turns, figure)
    medians = [statistics.median(own) for own in rounds]
    best = (max if figure == "rate" else min)(range(1, len(names)), key=lambda index: medians[index])
    # A very short turn can take less CPU time than the kernel counts.
    ratios = (
        [number(medians[0] / medians[best]), by_rounds(rounds[0], rounds[best])] if all(rounds[best]) else ["–"] * 2
    )
    return [*map(number, medians), names[best], *ratios]
