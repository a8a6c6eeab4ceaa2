"""The set-ups `peers` and `peers3`: closed loops on metaq, Kafka, NATS JetStream and Redis Streams.

Each peer runs twice: with its defaults, and with an fsync before each response, as metaq does by default.
Clients connect to the node that leads all queues. The servers' work is not quite the same:

- With several sends in flight, a request to Kafka packs those for one partition up to 16 KiB, without lingering. Its
  producer is not idempotent. The others get a request for each message, and ready requests share a write.
- For a batch, Redis and NATS get 32 pipelined commands, and acknowledge each.
- Only metaq indexes each message by a key. Redis also holds all messages in memory.
- No pull acknowledges or commits. Kafka returns one stored batch of 32, where its own consumer would fetch up to 1 MiB.
- Dirty pages are written between turns, so the turns of Kafka and NATS without fsync include little writing.

On a virtual machine that returns free memory to its host, the first use of a page is costly. That can decide the rate
of batches, so all servers are emptied before each of those rounds.
"""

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
# A peer that waits for its fsyncs is too slow to store more than this share of the most messages.
FSYNC_SHARE = 0.25
NOTES = """\
metaq is ahead where a ratio of rates is above 1, or a ratio of times is below 1. CPU time and memory are those of all
nodes; both of Kafka's columns have the same nodes. Where the generator uses nearly a whole core, it may limit the rate.
The servers' work is not quite the same: see the top of tests/interop/harness/compare/peers.py."""

# The turns of one load, by the server's name.
Turns = dict[str, list[Turn]]


def compare(name: str, ground: Ground, plan: Plan) -> None:
    copies = COPIES[name]
    makes = [make for make in chosen_makes(plan, copies) if make is not Apache]
    peers = [peer for make in makes for peer in peers_of(make, ground, copies, plan)]
    peers += [peer.with_fsyncs() for peer in peers if not isinstance(peer, Metaq)]
    if not peers:
        raise RuntimeError("--only leaves it no server")
    messages_max = max(load.sends_max * (2 if load is HEAVY[copies] else plan.rounds + 1) for load in LOADS[copies])
    shares = sum(FSYNC_SHARE if peer.fsyncs else 1 for peer in peers)
    needed = shares * copies * messages_max * STORED_BYTES_MAX
    if shutil.disk_usage(ground.directory).free < needed:
        raise RuntimeError(f"{plan.rounds} rounds need {needed / 1e9:.0f} GB in {ground.directory.parent}; see --data")

    results: dict[str, Turns] = {}
    for load in LOADS[copies]:
        tell(f"{load.name}: warming up")
        # An fsync makes no difference to pulls.
        playing = [peer for peer in peers if load.work == "produce" or not peer.fsyncs]
        prepare(playing, load, plan.rewarmup if results else plan.warmup, plan.rewarmup)
        turns = results[load.name] = {peer.name: [] for peer in playing}
        for count in range(plan.rounds):
            if load is HEAVY[copies]:
                start_over(playing, load, plan.seconds / 4)
            for peer in in_turn(playing, count):
                turn = peer.run(load, plan.seconds)
                peer.check_copies()
                turns[peer.name].append(turn)
                plan.journal.add(name, load.name, peer.name, turn)
    report(name, peers, results)


def prepare(peers: list[Peer], load: Load, warmup: float, rewarmup: float) -> None:
    for peer in peers:
        peer.clear()
        if load.work == "consume":
            peer.run(PRELOAD, 60)
    for peer in sorted(peers, key=lambda peer: not peer.is_jvm):
        if peer.is_jvm:
            # The peer with fsyncs has the JVMs that were warmed up just before.
            limit, quiet_turns = (rewarmup, 1) if peer.fsyncs else (warmup, KAFKA_QUIET_TURNS)
            warm_up_jvms(peer, load.name, partial(warm_up_turn, peer, load), limit, quiet_turns)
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
    print(f"\n`{name}`:\n", *map(describe, peers), sep="\n")

    for figure, title in FIGURES.items():
        rows = {load: compared(turns, peers, figure) for load, turns in results.items()}
        if figure == "p99_micros":
            rows[f"{LONE.name}, p50"] = compared(results[LONE.name], peers, "p50_micros")
        print()
        print_head([title, *(column for column, _ in rows[LONE.name])])
        for load, cells in rows.items():
            print_row([load, *(cell for _, cell in cells)])

    def print_table(title: str, figure: str, *summaries: Callable[[list[float]], float]) -> None:
        print()
        print_head([title, *names])
        for load, turns in results.items():
            rounds = figures_of(turns, figure)
            cells = {name: " to ".join(number(summary(own)) for summary in summaries) for name, own in rounds.items()}
            print_row([load, *(cells.get(name, "–") for name in names)])

    print_table("anonymous memory, MB", "anonymous_megabytes", statistics.median)
    print_table("messages/s, worst and best round", "rate", min, max)
    print_table("shortest turn, s", "seconds", min)
    print_table("generator CPU, share of a core", "generator_share", statistics.median)
    print(f"\n{NOTES}", flush=True)


def figures_of(turns: Turns, figure: str) -> dict[str, list[float]]:
    return {name: [getattr(turn, figure) for turn in own] for name, own in turns.items()}


def compared(turns: Turns, peers: list[Peer], figure: str) -> list[tuple[str, str]]:
    """Columns and cells: the medians, the best peers with and without fsync, and each metaq binary's ratios."""
    rounds = figures_of(turns, figure)
    medians = {name: statistics.median(own) for name, own in rounds.items()}
    cells = [(peer.name, number(medians[peer.name]) if peer.name in medians else "–") for peer in peers]

    ours = [peer.name for peer in peers if isinstance(peer, Metaq)]
    for title, fsyncs in (("best with fsync", True), ("best default", False)):
        others = [peer.name for peer in peers if peer.name not in ours and peer.fsyncs == fsyncs]
        if not ours or not others:
            continue
        played = [name for name in others if name in medians]
        best = (max if figure == "rate" else min)(played, key=lambda name: medians[name], default=None)
        cells.append((title, best or "–"))
        for name in ours:
            cells.append((f"{name} / that", ratio_of_medians(rounds[name], rounds[best]) if best else "–"))
            cells.append(("by rounds", by_rounds(rounds[name], rounds[best]) if best else "–"))
    for name in ours[1:]:
        cells.append((f"{ours[0]} / {name}, by rounds", by_rounds(rounds[ours[0]], rounds[name])))
    return cells
