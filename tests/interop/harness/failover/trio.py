"""Three equal processes, and what their controllers say about them."""

import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .. import remoting
from ..cluster import ANY_DISK
from ..process import Child, free_port, wait_until

NAME = "broker-a"
QUEUES = 4
GET_CONTROLLERS = 70018
WAIT_SECONDS = 30
PORTS_BETWEEN_GROUPS = 100
# For one request. A node that has just been resumed or started may not respond yet.
ASK_SECONDS = 1
SMALL_FILES = {"mappedFileSizeCommitLog": 16 << 20}


class Member:
    """One process. Each start has the same command line, and appends to the same log."""

    def __init__(self, name: str, directory: Path, groups: int = 1) -> None:
        self.name = name
        self.data = directory / name
        self.log = directory / f"{name}.log"
        self.nameserver = f"127.0.0.1:{free_port()}"
        self.broker = f"127.0.0.1:{free_port(below=2, above=1, times=groups, step=PORTS_BETWEEN_GROUPS)}"
        self.grpc = f"127.0.0.1:{free_port()}"
        self.argv: list[str] = []
        self.child: Child | None = None
        self.paused = False

    @property
    def runs(self) -> bool:
        return self.child is not None and not self.paused

    @property
    def process(self) -> Child:
        if self.child is None:
            raise RuntimeError(f"{self.name} does not run")
        return self.child

    def start(self) -> None:
        self.child = Child(self.name, self.argv, str(self.log), env={"NO_COLOR": "1", **ANY_DISK})

    def kill(self) -> None:
        if self.child:
            self.child.kill()
        self.child, self.paused = None, False

    def stop(self) -> None:
        """SIGTERM, which has to end it with exit code 0."""
        child, self.child = self.process, None
        child.stop(WAIT_SECONDS)
        if code := child.wait(0):
            raise RuntimeError(f"{self.name} ended with {code} at SIGTERM: {child.tail()}")

    def pause(self) -> None:
        os.kill(self.process.pid, signal.SIGSTOP)
        self.paused = True

    def recover(self) -> None:
        """Resumes a paused process, or starts one that has ended."""
        if self.paused:
            os.kill(self.process.pid, signal.SIGCONT)
            self.paused = False
        else:
            self.start()


@dataclass(frozen=True)
class State:
    """The group as the leading controller has it."""

    leader: Member
    master: Member
    epoch: int
    ids: dict[Member, int]
    # The members of the in-sync set that are not doubted.
    trusted: list[Member]


class Trio:
    def __init__(
        self, binary: Path, directory: Path, settings: dict[str, Any] | None = None, grpc: bool = False, groups: int = 1
    ) -> None:
        self.binary = binary
        self.members = [Member(f"m{n}", directory, groups) for n in (1, 2, 3)]
        self.peers = ";".join(member.nameserver for member in self.members)
        for member in self.members:
            member.argv = [str(binary), "up", "--data", str(member.data), "--peers", self.peers]
            member.argv += ["--nameserver", member.nameserver, "--broker", member.broker]
            member.argv += ["--http", "off", "--grpc", member.grpc if grpc else "off"]
            member.argv += ["--groups", str(groups)] if groups > 1 else []
            for key, value in {**SMALL_FILES, **(settings or {})}.items():
                member.argv += ["--set", f"{key}={value}"]

    @contextlib.contextmanager
    def running(self) -> Iterator[Trio]:
        try:
            for member in self.members:
                member.start()
            self.whole()
            yield self
        finally:
            for member in self.members:
                member.kill()

    def state(self) -> State | None:
        """None while there is no leader, or no master that takes sends."""
        for member in self.members:
            if member.child and not member.child.alive():
                raise RuntimeError(f"{member.name} ended by itself: {member.child.tail()}")
        for member in self.members:
            with contextlib.suppress(OSError, remoting.Refused):
                if member.runs:
                    overview = json.loads(remoting.call(member.nameserver, GET_CONTROLLERS, seconds=ASK_SECONDS)[1])
                    if overview["leads"]:
                        return self._state(member, overview["groups"].get(NAME))
        return None

    def _state(self, leader: Member, report: dict[str, Any] | None) -> State | None:
        if not report or not (group := report["group"]):
            return None
        beat = report["living"].get(str(group["master"]))
        if not beat or beat["epoch"] != group["epoch"] or beat["promoting"]:
            return None
        by_address = {member.broker: member for member in self.members}
        by_id = {int(number): by_address[known["address"]] for number, known in group["members"].items()}
        trusted = [by_id[number] for number in group["set"] if number not in group["doubted"]]
        ids = {member: number for number, member in by_id.items()}
        return State(leader, by_id[group["master"]], group["epoch"], ids, trusted)

    def wait(self, holds: Callable[[State], bool], what: str) -> State:
        def found() -> State | None:
            state = self.state()
            return state if state and holds(state) else None

        state: State = wait_until(found, WAIT_SECONDS, what)
        return state

    def whole(self) -> State:
        return self.wait(lambda state: len(state.trusted) == len(self.members), "all three in the set")

    def without(self, member: Member) -> State:
        """Waits until the group has a master and a set that do not need this member."""
        return self.wait(lambda state: member not in state.trusted, f"the group to go on without {member.name}")

    def create_topic(self, topic: str) -> None:
        master = self.whole().master
        remoting.create_topic(master.broker, topic, QUEUES)
        for member in self.members:
            wait_until(
                lambda at=member.nameserver: f'0:"{master.broker}"' in route_text(at, topic),
                WAIT_SECONDS,
                f"a route of {topic} at {member.name}",
            )

    def tool(self, *words: str, seconds: float = 60) -> str:
        argv = [str(self.binary), *words, "-n", self.peers]
        done = subprocess.run(
            argv, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds
        )
        if done.returncode != 0:
            raise RuntimeError(f"`metaq {' '.join(words)}` failed: {done.stderr.strip()}")
        return done.stdout


def route_text(nameserver: str, topic: str) -> str:
    """The route with broker ids as bare numbers, whichever way the NameServer wrote them."""
    route: str = remoting.route(nameserver, topic) or ""
    return route.replace('"0":', "0:")
