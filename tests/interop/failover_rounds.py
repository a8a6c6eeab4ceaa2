#!/usr/bin/env -S python3 -B
"""Kills, pauses and stops one of three `metaq up --peers` processes, round after round, under steady load.

The run fails if `metaq audit` finds a broken promise, if sends pause for more than 10 s, or if a node does not rejoin.
"""

import argparse
import contextlib
import json
import math
import os
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from harness import process, remoting, toolchain
from harness.failover.trio import ASK_SECONDS, QUEUES, WAIT_SECONDS, Member, State, Trio

PAUSE_MAX_SECONDS = 10.0
FAULTS: dict[str, Callable[[Member], None]] = {"kill -9": Member.kill, "SIGSTOP": Member.pause, "SIGTERM": Member.stop}
# Each nine rounds combine each fault with each of these once. The last is any node.
TARGETS = ["master", "leader", "any"]
PRODUCERS = 2
# More messages than the producers have in flight, in batches of 8: some of them were acknowledged.
PROGRESS = PRODUCERS * 8 + 4
# What a verdict has to include. A checker that was skipped proves nothing.
PROMISES = ["acknowledged messages are kept", "consumers get everything"]
AUDIT_SECONDS = 300


@dataclass(frozen=True)
class Pause:
    start: float
    seconds: float
    failed: int


@dataclass(frozen=True)
class Round:
    number: int
    fault: str
    role: str
    start: float
    end: float
    rejoin_seconds: float

    def share_of(self, pauses: list[Pause]) -> list[Pause]:
        """A round ends while sends go on, so each pause ends within the round that caused it."""
        return [pause for pause in pauses if self.start <= pause.start + pause.seconds < self.end]


class Load:
    """`metaq audit run` on a topic of its own, until it is told to finish."""

    def __init__(self, trio: Trio, directory: Path, topic: str, rate: float, *options: str) -> None:
        self.topic = topic
        trio.create_topic(topic)
        argv = [str(trio.binary), "audit", "run", "-n", trio.peers, "--topic", topic, "--group", topic, "--json"]
        argv += ["--history", str(directory / topic), "--seconds", "86400", "--size", "128", "--consumers", "1"]
        argv += ["--producers", str(PRODUCERS), "--rate", str(rate / PRODUCERS), *options]
        self.child = process.Child(topic, argv, str(directory / f"{topic}.log"))

    def stored(self, master: Member) -> int:
        if not self.child.alive():
            raise RuntimeError(f"the load on {self.topic} ended: {self.child.tail()}")
        places = ({"topic": self.topic, "queueId": queue} for queue in range(QUEUES))
        answers = (remoting.call(master.broker, remoting.GET_MAX_OFFSET, at, seconds=ASK_SECONDS) for at in places)
        return sum(int(fields["offset"]) for fields, _ in answers)

    def finish(self) -> list[Pause]:
        """Has the topic read back and the history judged."""
        os.kill(self.child.pid, signal.SIGTERM)
        code = self.child.wait(AUDIT_SECONDS)
        printed = [line for line in self.child.output().splitlines() if line.startswith("{")]
        if not printed:
            raise RuntimeError(f"the audit of {self.topic} ended with {code} and no verdict: {self.child.tail()}")
        verdict = json.loads(printed[-1])
        held = [promise["promise"] for promise in verdict["promises"] if promise["outcome"] == "held"]
        wrong = [f"{it['promise']}: {it['finding']}" for it in verdict["promises"] if it["outcome"] == "broken"]
        wrong += [f"{name}: not checked" for name in PROMISES if not wrong and not any(name in it for it in held)]
        if wrong or code != 0:
            raise RuntimeError(f"the audit of {self.topic} ended with {code}: {'; '.join(wrong)}")
        print(f"audit of {self.topic}: {verdict['messages']} messages, {len(held)} guarantees held")
        return [Pause(it["from"] / 1000, it["millis"] / 1000, it["failed"]) for it in verdict["pauses"]]


def await_sends(trio: Trio, loads: list[Load]) -> None:
    """Waits until every load has had sends acknowledged."""
    before: dict[Load, int] = {}

    def grown(state: State) -> bool:
        with contextlib.suppress(OSError, remoting.Refused):
            now = {load: load.stored(state.master) for load in loads}
            gains = [count - before.setdefault(load, count) for load, count in now.items()]
            return min(gains) >= PROGRESS
        return False

    trio.wait(grown, "sends to go on")


def play(trio: Trio, loads: list[Load], number: int, fault: str, target: str, other: Member) -> Round:
    """The node stays away until sends have gone on without it."""
    state = trio.whole()
    victim = {"master": state.master, "leader": state.leader}.get(target, other)
    role = ("master" if victim is state.master else "slave") + (", Raft leader" if victim is state.leader else "")
    start = time.time()
    tell(f"{time.strftime('%H:%M:%S', time.gmtime(start))} round {number}: {fault} of {victim.name} ({role})")
    FAULTS[fault](victim)
    trio.without(victim)
    await_sends(trio, loads)
    victim.recover()
    back = time.monotonic()
    trio.whole()
    rejoin_seconds = time.monotonic() - back
    await_sends(trio, loads)
    return Round(number, fault, role, start, time.time(), rejoin_seconds)


def show(rounds: list[Round], default: list[Pause], once: list[Pause]) -> None:
    def spread(values: list[float]) -> str:
        return f"{statistics.median(values):.2f} / {max(values):.2f}"

    print("| fault | node | rounds | pause, s: median / longest | back in the set, s | failed | failed, no retries |")
    print("| --- " * 7 + "|")
    for kind in sorted({(one.fault, one.role) for one in rounds}):
        chosen = [one for one in rounds if (one.fault, one.role) == kind]
        pauses = [max((it.seconds for it in one.share_of(default + once)), default=0.0) for one in chosen]
        failed = [sum(it.failed for one in chosen for it in one.share_of(load)) for load in (default, once)]
        cells = [*kind, len(chosen), spread(pauses), spread([one.rejoin_seconds for one in chosen]), *failed]
        print("| " + " | ".join(map(str, cells)) + " |")
    print("A pause below 0.1 s counts as 0. `failed` counts the messages of producers with the default two retries.")


def run(options: argparse.Namespace, directory: Path) -> None:
    rng = random.Random(options.seed)
    kinds = [(fault, target) for fault in options.fault or FAULTS for target in TARGETS]
    plan = [kind for _ in range(math.ceil(options.rounds / len(kinds))) for kind in rng.sample(kinds, len(kinds))]
    with Trio(options.metaq, directory, dict(options.set)).running() as trio:
        # Only without retries can the audit tell that no message is stored twice.
        loads = [
            Load(trio, directory, "Retried", options.rate, "--retries", "2", "--orderly"),
            Load(trio, directory, "SentOnce", options.rate),
        ]
        await_sends(trio, loads)
        rounds = []
        for number, (fault, target) in enumerate(plan[: options.rounds], 1):
            # Otherwise each fault would come at the same point between two heartbeats.
            time.sleep(rng.uniform(0, 0.25))
            rounds.append(play(trio, loads, number, fault, target, rng.choice(trio.members)))
        default, once = (load.finish() for load in loads)
    show(rounds, default, once)
    if long := [pause for pause in default + once if pause.seconds > PAUSE_MAX_SECONDS]:
        numbers = [one.number for one in rounds if one.share_of(long)]
        raise RuntimeError(f"sends paused for up to {max(it.seconds for it in long):.1f} s, in rounds {numbers}")


def tell(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--metaq", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH", help="the binary")
    add("--rounds", type=int, default=9, metavar="N", help="number of faults (default: 9, one of each kind)")
    add("--fault", action="append", choices=FAULTS, help="only this fault; repeatable")
    add("--rate", type=float, default=80, metavar="N", help="sends per second of each of two loads (default: 80)")
    add("--seed", type=int, default=random.randrange(10**6), metavar="N", help="decides the order of the faults")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a broker setting; repeatable")
    add("--data", type=Path, metavar="DIR", help="directory for stores, logs and histories (default: the system's)")
    add("--keep", action="store_true", help="keep them after a run that passed")
    options = parser.parse_args()
    if options.rounds < 1 or options.rate * WAIT_SECONDS < 3 * PROGRESS:
        parser.error("--rounds must be positive, and --rate at least 2")
    if not os.access(options.metaq, os.X_OK):
        parser.error(f"no binary at {options.metaq}: run `cargo build --release`")
    options.metaq = options.metaq.resolve()
    return options


def main() -> int:
    options = parse()
    process.clean_up_at_exit()
    directory, began = Path(tempfile.mkdtemp(prefix="metaq-rounds-", dir=options.data)).resolve(), time.monotonic()
    tell(f"seed {options.seed}; logs are in {directory}")
    try:
        run(options, directory)
    except (OSError, RuntimeError, remoting.Refused) as error:
        tell(f"error: {error}\nlogs are in {directory}")
        return 1
    print(f"ok: {options.rounds} rounds in {time.monotonic() - began:.0f} s")
    if not options.keep:
        shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
