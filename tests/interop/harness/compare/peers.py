"""The set-ups `peers` and `peers3`: closed loops on metaq, Kafka, NATS JetStream and Redis Streams."""

from __future__ import annotations

import shutil
import statistics
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from .loads import BATCH, LONE, NARROW, PARALLEL, PARALLEL_BATCHES, PIPELINED, PRELOAD, PULL, Load, Turn
from .peer import Peer
from .peer_servers import Apache, Metaq, chosen_makes, describe, peers_of
from .plan import Plan
from .rounds import FIGURES, by_rounds, in_turn, number, print_head, print_row, ratio_of_medians, tell, warm_up_jvms
from .setups import Ground

COPIES = {"peers": 1, "peers3": 3}
# Whole turns of these loads would fill the disk, so the servers are emptied before each round.
HEAVY = {1: replace(PARALLEL_BATCHES, sends_max=1_500_000), 3: replace(PARALLEL_BATCHES, sends_max=500_000)}
LOADS = {
    1: [PIPELINED, PARALLEL, BATCH, HEAVY[1], PULL, LONE],
    3: [*(replace(load, sends_max=200_000) for load in (PARALLEL, PIPELINED, NARROW, LONE)), HEAVY[3]],
}
KAFKA_QUIET_TURNS = 3
# A body of 1 KiB, with the most that any server adds to it.
STORED_BYTES_MAX = 1400
NOTES = """\
metaq is ahead where a ratio of rates is above 1, or a ratio of times is below 1. CPU time and memory are those of all
nodes. Where the generator uses nearly a whole core, it may limit the rate. The servers' work is not quite the same:
see "Comparisons" in docs/internals/benchmarks.md."""

# The turns of one load, by the server's name.
Turns = dict[str, list[Turn]]


def compare(name: str, ground: Ground, plan: Plan) -> None:
    copies = COPIES[name]
    makes = [make for make in chosen_makes(plan, copies) if make is not Apache]
    peers = [peer for make in makes for peer in peers_of(make, ground, copies, plan)]
    if not peers:
        raise RuntimeError("--only leaves it no server")
    messages_max = max(load.sends_max * (2 if load is HEAVY[copies] else plan.rounds + 1) for load in LOADS[copies])
    needed = len(peers) * copies * messages_max * STORED_BYTES_MAX
    if shutil.disk_usage(ground.directory).free < needed:
        raise RuntimeError(f"{plan.rounds} rounds need {needed / 1e9:.0f} GB in {ground.directory.parent}; see --data")

    results: dict[str, Turns] = {}
    for load in LOADS[copies]:
        tell(f"{load.name}: warming up")
        prepare(peers, load, plan.rewarmup if results else plan.warmup)
        turns = results[load.name] = {peer.name: [] for peer in peers}
        for count in range(plan.rounds):
            if load is HEAVY[copies]:
                start_over(peers, load, plan.seconds / 4)
            for peer in in_turn(peers, count):
                turn = peer.run(load, plan.seconds)
                peer.check_copies()
                turns[peer.name].append(turn)
                plan.journal.add(name, load.name, peer.name, turn)
    report(name, peers, results)


def prepare(peers: list[Peer], load: Load, warmup: float) -> None:
    for peer in peers:
        peer.clear()
        if load.work == "consume":
            peer.run(PRELOAD, 60)
    for peer in sorted(peers, key=lambda peer: not peer.is_jvm):
        if peer.is_jvm:
            warm_up_jvms(peer, load.name, partial(warm_up_turn, peer, load), warmup, KAFKA_QUIET_TURNS)
        else:
            peer.run(load, min(warmup, 1))


def warm_up_turn(kafka: Peer, load: Load, seconds: float) -> Turn:
    """Bounds the disk space of a long warm-up. A new topic gives the compilers other work, so it is not made often."""
    if kafka.acknowledged[load.topic] > 2 * load.sends_max and load.work == "produce":
        kafka.clear()
    return kafka.run(load, seconds)


def start_over(peers: list[Peer], load: Load, seconds: float) -> None:
    """Empties the servers. Each creates its first files in a turn that is not measured."""
    for peer in peers:
        peer.clear()
    for peer in peers:
        peer.run(load, seconds)


def report(name: str, peers: list[Peer], results: dict[str, Turns]) -> None:
    names = [peer.name for peer in peers]
    ours = [peer.name for peer in peers if isinstance(peer, Metaq)]
    print(f"\n`{name}`:\n", *map(describe, peers), sep="\n")

    for figure, title in FIGURES.items():
        rows = {load: compared(turns, ours, figure) for load, turns in results.items()}
        if figure == "p99_micros":
            rows[f"{LONE.name}, p50"] = compared(results[LONE.name], ours, "p50_micros")
        print()
        print_head([title, *(column for column, _ in rows[LONE.name])])
        for load, cells in rows.items():
            print_row([load, *(cell for _, cell in cells)])

    def print_table(title: str, figure: str, *summaries: Callable[[list[float]], float]) -> None:
        print()
        print_head([title, *names])
        for load, turns in results.items():
            rounds = figures_of(turns, figure).values()
            print_row([load, *(" to ".join(number(summary(own)) for summary in summaries) for own in rounds)])

    print_table("anonymous memory, MB", "anonymous_megabytes", statistics.median)
    print_table("messages/s, worst and best round", "rate", min, max)
    print_table("shortest turn, s", "seconds", min)
    print_table("generator CPU, share of a core", "generator_share", statistics.median)
    print(f"\n{NOTES}", flush=True)


def figures_of(turns: Turns, figure: str) -> dict[str, list[float]]:
    return {name: [getattr(turn, figure) for turn in own] for name, own in turns.items()}


def compared(turns: Turns, ours: list[str], figure: str) -> list[tuple[str, str]]:
    """Columns and cells: the median of each server, the best peer, and the ratios of each metaq binary."""
    rounds = figures_of(turns, figure)
    medians = {name: statistics.median(own) for name, own in rounds.items()}
    cells = [(name, number(median)) for name, median in medians.items()]

    others = [name for name in turns if name not in ours]
    if ours and others:
        best = (max if figure == "rate" else min)(others, key=lambda name: medians[name])
        cells.append(("best peer", best))
        for name in ours:
            cells.append((f"{name} / best", ratio_of_medians(rounds[name], rounds[best])))
            cells.append(("by rounds", by_rounds(rounds[name], rounds[best])))
    for name in ours[1:]:
        cells.append((f"{ours[0]} / {name}, by rounds", by_rounds(rounds[ours[0]], rounds[name])))
    return cells
