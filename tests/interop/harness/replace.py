"""`metaq broker replace`: from three DLedger brokers at Apache's NameServer, under a Java client's load."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from . import remoting
from .cluster import ApacheBroker, ApacheNameServer, MetaqBroker
from .drivers import Driver
from .process import Child, free_port, wait_until
from .report import Report

NAME = "replace"
CHECK = "move-after"
POP_MESSAGE = 200050
# The client refreshes its routes every 30 s.
SETTLE = "35s"
DEFINITION = """
topics: [{name: Plain, queues: 4}, {name: Fifo, queues: 3, ordered: true}, {name: Held, queues: 1}]
groups: [{name: plain, retries: 5}, {name: fifo}, {name: popping}]
"""


class Scene:
    def __init__(self, binary: Path, classpath: str, java: Driver, directory: Path) -> None:
        self.binary, self.java, self.directory = binary, java, directory
        self.nameserver = ApacheNameServer(classpath, directory / "namesrv")
        nameservers = [self.nameserver.address]
        peers = ";".join(f"n{n}-127.0.0.1:{free_port()}" for n in range(3))
        raft = {"enableDLegerCommitLog": "true", "dLegerGroup": "old", "dLegerPeers": peers}
        self.old = [
            ApacheBroker(classpath, directory / f"n{n}", nameservers, "old", dLegerSelfId=f"n{n}", **raft)
            for n in range(3)
        ]
        self.new = MetaqBroker(binary, directory / "new", nameservers, "new")
        self.load: Child | None = None

    def metaq(self, line: str, code: int = 0, text: str = "") -> str:
        argv = [str(self.binary), *line.split(), "-n", self.nameserver.address]
        done = subprocess.run(argv, input=text, capture_output=True, text=True, timeout=600, check=False)
        with (self.directory / "commands.log").open("a") as log:
            log.write(f"$ metaq {line}\n{done.stdout}{done.stderr}")
        if done.returncode != code:
            raise AssertionError(f"metaq {line} ended with {done.returncode}: {done.stdout} {done.stderr}")
        return done.stdout

    def master(self) -> str | None:
        rows = json.loads(self.metaq("cluster list --json"))
        return next((row["address"] for row in rows if (row["broker"], row["id"]) == ("old", 0)), None)

    def start_old(self) -> None:
        self.nameserver.start()
        with ThreadPoolExecutor() as pool:
            list(pool.map(ApacheBroker.start, self.old))
        wait_until(self.master, 60, "a DLedger leader")
        self.metaq("cluster apply - --yes", text=DEFINITION)
        if self.metaq("cluster apply - --json", text=DEFINITION).strip() != "[]":
            raise AssertionError("a second apply changes something")

    def await_sends(self, broker: str) -> None:
        def has_both() -> bool:
            output = self.load.output() if self.load else ""
            return all(output.count(f"sent {topic} {broker}\n") > 50 for topic in ("Plain", "Fifo"))

        wait_until(has_both, 90, f"sends to {broker}")

    def start_load(self) -> None:
        stop = str(self.directory / "stop")
        self.load = self.java.start(self.nameserver.address, "", NAME, self.directory, [CHECK], INTEROP_STOP=stop)
        self.await_sends("old")

    def owed_is_counted(self) -> None:
        """Also a message that was received by POP and not acknowledged."""
        self.metaq("send Held x")
        fields = {"consumerGroup": "popping", "topic": "Held", "queueId": 0, "maxMsgNums": 1, "initMode": 0}
        times = {"invisibleTime": 10_000, "pollTime": 5_000, "bornTime": 1 << 42}
        remoting.call(self.master(), POP_MESSAGE, {**fields, **times})
        seen: set[str] = set()

        def has_all() -> bool:
            try:
                left = json.loads(self.metaq("broker remaining old --json", code=1))
            except AssertionError as failure:
                # For its runtime info, Apache's broker reads its whole timer wheel. On busy cores that takes over 3 s.
                if "did not respond within" in str(failure):
                    return False
                raise
            if unknown := [row for row in left if row["detail"].startswith("unknown")]:
                raise AssertionError(unknown)
            seen.update(row["kind"] for row in left)
            seen.update("revived" for row in left if "popping in %RETRY%" in row["detail"])
            return seen >= {"sends", "lag", "delayed", "timed", "transactions", "revived"}

        wait_until(has_all, 90, "each kind of waiting message")

    def replace(self) -> None:
        self.new.start()
        line = f"broker replace old --with new --plan {self.directory / 'move.json'} --settle {SETTLE} --yes"
        self.metaq(line, code=1)
        self.metaq(f"{line} --ordered pause --ignore-group popping")
        self.await_sends("new")

    def nothing_is_lost(self) -> None:
        for member in self.old:
            member.kill()
        (self.directory / "stop").touch()
        if reason := self.java.finish(self.load, [CHECK])[CHECK]:
            raise AssertionError(reason)
        if json.loads(self.metaq("group show plain --json"))["retriesMax"] != 5:
            raise AssertionError("the group's settings were not copied")


def run(report: Report, binary: Path, classpath: str, java: Driver, directory: Path) -> None:
    scene = Scene(binary, classpath, java, directory)
    checks = [
        ("a-file-is-applied-to-dledger", scene.start_old, scene.start_load),
        ("remaining-counts-every-kind", scene.owed_is_counted),
        ("traffic-moves", scene.replace),
        ("no-send-fails-and-nothing-is-lost", scene.nothing_is_lost),
    ]
    report.run_in_turn("metaq", NAME, checks)
    nodes: list[Any] = [scene.load, scene.new, *scene.old, scene.nameserver]
    for node in filter(None, nodes):
        node.kill()
