"""The set-ups `steady` and `steady3`: latencies at fixed rates, from when a send was due.

Each make runs alone, since idle JVMs would lengthen the others' tails. The probe runs beside it, and shows the
machine's drift.

A closed loop hides a stall, since no send is due while one waits. Here messages are due at even intervals, on four
connections with a queue each. Consumers wait at the server, and neither acknowledge nor commit.
"""

import json
import math
import statistics
import subprocess
from collections import defaultdict
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from .. import toolchain
from .peer import NINES, Peer, SteadyTurn
from .peer_servers import Metaq, Probe, chosen_makes, describe, peers_of
from .plan import Plan
from .rounds import ERRORS, in_turn, number, print_head, print_row, tell, warm_up_jvms
from .setups import Ground, temporary

COPIES = {"steady": 1, "steady3": 3}
PICTURED = "steady3"
# Of the control, of a JVM's first warm-up, and of the picture.
CONTROL_RATE = 10_000
# A turn, and one of the control, as multiples of `--seconds`.
TURN_FACTOR = 1.5
CONTROL_FACTOR = 0.5
QUIET_TURNS = 2
# Where a turn's curves have p50, p99 and p99.9.
P50, P99, P999 = 0, NINES.index(2), NINES.index(3)
NOTES = """\
Times are in µs from when a send was due, and medians of the rounds. A server falls behind if a message lacks its
response or its delivery after 500 ms. Such a round counts as the slowest, and so does one with a send refused as busy.
"Late" is how long after the due time the generator came to a send; the latencies include it. The control is the p99 of
the probe's response at 10,000 a second, in the same rounds. In a row with fsync, the peers wait for it too."""


@dataclass(frozen=True)
class Row:
    rate: int
    fsyncs: bool = False

    @property
    def name(self) -> str:
        return f"{self.rate:,}{', fsync' if self.fsyncs else ''}"


@dataclass
class Series:
    """The rounds of one server in one row."""

    turns: list[SteadyTurn] = field(default_factory=list)
    # The probe's turns in the same rounds.
    control: list[SteadyTurn] = field(default_factory=list)

    @property
    def failures(self) -> list[str]:
        return [turn.failure for turn in self.turns if turn.failure]


# For each row, by the server's name.
Results = dict[Row, dict[str, Series]]


def compare(name: str, ground: Ground, plan: Plan) -> None:
    copies = COPIES[name]
    tables = [[Row(rate) for rate in plan.rates]]
    if copies == 1 and plan.fsync_rate:
        tables.append([Row(plan.fsync_rate, fsyncs=True)])
    if plan.picture and name == PICTURED:
        toolchain.matplotlib()

    results: Results = {row: defaultdict(Series) for rows in tables for row in rows}
    descriptions: list[str] = []
    failed = []
    for make in chosen_makes(plan, copies):
        try:
            with temporary(ground) as own:
                peers = peers_of(make, own, copies, plan)
                probe = Probe(own, 1)
                probe.clear()
                for rows in tables:
                    tell(f"{make.name}, {' and '.join(row.name for row in rows)}: warming up")
                    prepare(peers, rows, plan)
                    if rows is tables[0]:
                        descriptions += map(describe, [*peers, probe] if make is Metaq and copies == 1 else peers)
                    measure(name, peers, probe, {row: results[row] for row in rows}, plan)
        except ERRORS as error:
            tell(f"error: {make.name}: {error}")
            failed.append(make.name)
            for servers in results.values():
                servers.pop(make.name, None)

    print(f"\n`{name}`:\n", *descriptions, sep="\n")
    report(results, plan.rounds)
    if plan.picture and name == PICTURED:
        draw(results[Row(CONTROL_RATE)], plan.picture)
    if failed:
        raise RuntimeError(f"no figures for {' and '.join(failed)}")


def prepare(peers: list[Peer], rows: list[Row], plan: Plan) -> None:
    for peer in peers:
        before = peer.servers
        peer.fsyncs = rows[0].fsyncs
        peer.clear()
        if not peer.is_jvm:
            peer.run_steady(rows[-1].rate, min(plan.warmup, 1))
            continue
        # A low rate would take minutes to call the code often enough for the compilers. It follows, for its own paths.
        limit = plan.rewarmup if peer.servers == before else plan.warmup
        warm_up_jvms(peer, Row(CONTROL_RATE).name, partial(peer.run_steady, CONTROL_RATE), limit, QUIET_TURNS)
        for row in rows:
            if row.rate != CONTROL_RATE:
                warm_up_jvms(peer, row.name, partial(peer.run_steady, row.rate), plan.rewarmup / 2)


def measure(name: str, peers: list[Peer], probe: Probe, results: Results, plan: Plan) -> None:
    """Beside one node of metaq, the probe also takes turns in each row without fsync."""
    first = peers[0]
    rivals = [*peers, probe] if isinstance(first, Metaq) and first.copies == 1 and not first.fsyncs else peers
    for count in range(plan.rounds):
        control = probe.run_steady(CONTROL_RATE, plan.seconds * CONTROL_FACTOR)
        plan.journal.add(name, f"control of {first.name}{', fsync' if first.fsyncs else ''}", probe.name, control)
        for row, servers in results.items():
            for peer in in_turn(rivals, count):
                series = servers[peer.name]
                series.control.append(control)
                # Once half of the rounds have failed, the others cannot change the median.
                if 2 * len(series.failures) < plan.rounds:
                    turn = peer.run_steady(row.rate, plan.seconds * TURN_FACTOR)
                    series.turns.append(turn)
                    plan.journal.add(name, row.name, peer.name, turn)
    for peer in peers:
        peer.check_copies()


def median_curve(curves: list[list[float]]) -> list[float]:
    """The median of the rounds at each percentile. A round without a curve counts as the slowest."""
    whole = [curve or [math.inf] * len(NINES) for curve in curves]
    return [statistics.median(rounds) for rounds in zip(*whole, strict=True)]


def report(results: Results, rounds: int) -> None:
    columns = ["messages/s", "server", "response p50", "p99", "p99.9", "delivery p50", "p99", "p99.9"]
    columns += ["rounds held", "late p50", "late p99", "generator CPU", "control p99"]
    print()
    print_head(columns)
    for row, servers in results.items():
        for name, series in servers.items():
            turns = series.turns
            cells = shown([turn.response for turn in turns], P50, P99, P999)
            cells += shown([turn.delivery for turn in turns], P50, P99, P999)
            if 2 * len(series.failures) >= rounds:
                cells[0] = statistics.mode(series.failures)
            cells.append(f"{len(turns) - len(series.failures)} of {len(turns)}")
            cells += shown([turn.lateness for turn in turns], P50, P99)
            cells.append(f"{statistics.median(turn.generator_share for turn in turns):.0%}")
            cells += shown([turn.response for turn in series.control], P99)
            print_row([row.name, name, *cells])
    print(f"\n{NOTES}", flush=True)


def shown(curves: list[list[float]], *percentiles: int) -> list[str]:
    curve = median_curve(curves)
    return [number(curve[at]) if math.isfinite(curve[at]) else "–" for at in percentiles]


def draw(servers: dict[str, Series], picture: Path) -> None:
    curves = {name: median_curve([turn.delivery for turn in series.turns]) for name, series in servers.items()}
    figures = {
        "title": f"From send to delivery: three copies, {CONTROL_RATE:,} messages a second",
        "nines": NINES,
        "micros": {name: curve if math.isfinite(curve[P50]) else [] for name, curve in curves.items()},
    }
    argv = [str(toolchain.matplotlib()), "-I", str(toolchain.HERE / "peers/picture.py"), str(picture)]
    if subprocess.run(argv, check=False, input=json.dumps(figures), text=True).returncode != 0:
        raise RuntimeError(f"could not draw {picture}")
