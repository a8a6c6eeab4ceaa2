"""What the parts of the group share: users, our command line, and a secured `metaq up`."""

import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ..cluster import BROKER_SETTINGS, START_SECONDS, MetaqUp
from ..process import free_port
from ..report import Report

NAME = "security"
NO_PERMISSION = 16
ADMIN = "the-admin"
CLUSTER = "DefaultCluster"
COMMAND_SECONDS = 30
# `metaq up` puts its first slave so many ports above the master.
SLAVE_PORTS = 10


def secret(user: str) -> str:
    return f"{user}-secret"


ACL_2 = {
    "authenticationEnabled": "true",
    "authorizationEnabled": "true",
    "initAuthenticationUser": json.dumps({"username": ADMIN, "password": secret(ADMIN)}),
}
ENFORCING = {"tls.server.mode": "enforcing"}


def expect(holds: object, what: str) -> None:
    if not holds:
        raise AssertionError(what)


def in_turn(report: Report, part: str, checks: list[Callable[[], None]]) -> None:
    """Runs checks that build on each other, each under the name of its function."""
    report.run_in_turn("metaq", NAME, [(f"{part}-{check.__name__.replace('_', '-')}", check) for check in checks])


class Cli:
    """Our command line, as one user of one cluster."""

    def __init__(self, binary: Path, nameserver: str, user: str = "", password: str = "", tls: tuple[str, ...] = ()):
        self.binary = binary
        self.flags = ["-n", nameserver, *tls, *(["--user", user] if user else [])]
        self.env = {key: value for key, value in os.environ.items() if not key.startswith("METAQ_")}
        self.env.update(NO_COLOR="1", METAQ_SECRET=password or secret(user))

    def attempt(self, *words: str, **env: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [str(self.binary), *words, *self.flags],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            env={**self.env, **env},
            timeout=COMMAND_SECONDS,
            check=False,
        )

    def run(self, *words: str, **env: str) -> str:
        done = self.attempt(*words, **env)
        expect(done.returncode == 0, f"metaq {' '.join(words)} ended with {done.returncode}: {done.stderr}")
        return done.stdout

    def refused(self, reason: str, *words: str, **env: str) -> None:
        """The command has to fail, give this reason, and print no result."""
        done = self.attempt(*words, **env)
        holds = done.returncode != 0 and reason in done.stderr and not done.stdout
        expect(holds, f"metaq {' '.join(words)} ended with {done.returncode}: {done.stdout} {done.stderr}")

    def rows(self, *words: str) -> list[dict[str, Any]]:
        return json.loads(self.run(*words, "--json"))

    def bodies(self, topic: str, *words: str) -> list[str]:
        lines = self.run("tail", topic, "--from", "begin", "--json", *words).splitlines()
        return [json.loads(line)["body"] for line in lines]

    def create_user(self, user: str) -> None:
        self.run("user", "create", user, METAQ_NEW_SECRET=secret(user))


class SecuredUp(MetaqUp):
    """`metaq up` whose ports may answer nothing that is plain or unsigned."""

    def __init__(self, binary: Path, directory: Path, settings: dict[str, object], with_slave: bool = False):
        port = free_port(below=2, above=1 + SLAVE_PORTS * with_slave)
        # A run keeps the folders of all its brokers, so their files are small.
        files = {"mappedFileSizeCommitLog": 64 << 20, "maxHashSlotNum": 1000, "maxIndexNum": 40000}
        settings = {"brokerClusterName": CLUSTER, "brokerName": "broker-a", **files, **BROKER_SETTINGS, **settings}
        super().__init__(binary, directory, f"127.0.0.1:{free_port()}", f"127.0.0.1:{port}", settings)
        self.slave = f"127.0.0.1:{port + SLAVE_PORTS}" if with_slave else None

    def argv(self) -> list[str]:
        return super().argv() + (["--slaves", "1"] if self.slave else [])

    def wait_ready(self) -> None:
        self.child.wait_for("\nready", START_SECONDS)
