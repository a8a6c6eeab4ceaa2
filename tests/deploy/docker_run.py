"""The image under Docker, with the commands and addresses of deploy/packages.md."""

import contextlib
import platform
import sys
from functools import partial
from pathlib import Path

from harness.ledger import missing

from . import flood, laptop, pages
from .checks import WAIT_SECONDS, Checks, eventually, expect, run
from .clients import TOPIC, Clients, Place
from .engine import DockerContainer, Engine

MEMORY_MIB = 256
# The exit code after SIGKILL.
KILLED = 137
# Without a NameServer, these commands wait for longer than the test.
WAITING_COMMANDS = [["cluster", "health", "--watch"], ["cluster", "may-stop", "--wait=1h"]]


class Run:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path) -> None:
        self.engine = Engine(stack, binary, directory)
        self.node = DockerContainer(self.engine, "metaq")
        self.clients = stack.enter_context(Clients())

    def load(self) -> None:
        (self.engine.host.home / "target").mkdir()
        (self.engine.host.home / "target/dist").symlink_to(self.engine.image.archive.parent)
        line = pages.command("packages.md", "docker load").replace("x86_64", platform.machine())
        expect("the output", self.engine.host.run("sh", "-c", line), f"Loaded image: {self.engine.image.name}\n")

    def start(self, options: str = "") -> None:
        line = pages.command("packages.md", "docker run").replace("VERSION", self.engine.image.version)
        client = self.engine.host.start("run", ["sh", "-c", line.replace("docker run", f"docker run {options}")])
        client.wait_for("\nready", WAIT_SECONDS)
        self.node.wait_until_healthy()

    def start_clients(self) -> None:
        self.node.metaq("topic", "create", TOPIC)
        # Docker's default network has no names.
        address = self.node.inspect()["NetworkSettings"]["IPAddress"]
        host = self.engine.join("bridge")
        self.clients.start(self.node, Place(host, f"{address}:9876", f"{address}:8081"))
        self.clients.start(self.node, Place(self.engine.host, "127.0.0.1:9876", "127.0.0.1:8081"))
        self.clients.exchange()

    def restart(self) -> None:
        self.engine.docker("restart", self.node.name)
        self.node.wait_until_healthy()
        self.clients.exchange()

    def limit_memory(self) -> None:
        """A new container takes the volume over."""
        self.engine.docker("stop", self.node.name)
        self.node.expect_exit_code(0)
        self.node.remove()
        self.start(f"--memory={MEMORY_MIB}m --memory-swap={MEMORY_MIB}m")
        # Docker only warns if the kernel cannot limit memory.
        expect("the limit", self.node.inspect()["HostConfig"]["Memory"], MEMORY_MIB << 20)
        self.clients.exchange()

    def send_large_bodies(self) -> None:
        self.node.metaq("topic", "create", "Large", "--queues=1")
        sender = [sys.executable, "-m", flood.__name__, "127.0.0.1:10911", "Large"]
        try:
            acknowledged = set(run([*self.engine.host.prefix, *sender]).split())
        finally:
            expect("the kernel has killed the broker", self.node.inspect()["State"]["OOMKilled"], False)
        expect("a large body was acknowledged", bool(acknowledged), True)
        # The reader has a container of its own, so its memory does not count as the broker's.
        reader = ["run", "--rm", "--network=host", "--no-healthcheck", self.engine.image.name]
        stored = self.engine.docker(*reader, "tail", "Large", "--from=begin", "--format={key}").split()
        expect("lost messages", missing(acknowledged, stored), [])
        self.clients.exchange()
        self.clients.expect_stored(self.node, groups=1)

    def signal_waiting_commands(self) -> None:
        """Process 1 gets only the signals that it catches."""
        killed = [
            f"{signal} {command[1]}"
            for command in WAITING_COMMANDS
            for signal in ("SIGTERM", "SIGINT")
            if self._exit_code_at_stop(command, signal) == KILLED
        ]
        expect("ignored signals", killed, [])

    def _exit_code_at_stop(self, command: list[str], signal: str) -> int:
        options = ["--network=none", "--no-healthcheck", f"--stop-signal={signal}", "--stop-timeout=20"]
        name = self.engine.docker("run", "--detach", *options, self.engine.image.name, *command).strip()
        container = DockerContainer(self.engine, name)
        # Its first output shows that the command is past its start.
        eventually(partial(self.engine.host.run, "sh", "-c", f"docker logs {name} 2>&1 | grep ."))
        expect(f"`{command[1]}` waits", container.inspect()["State"]["Running"], True)
        self.engine.docker("stop", name)
        return int(container.inspect()["State"]["ExitCode"])


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    it = Run(stack, binary, directory)
    return [
        ("loads", it.load),
        ("becomes-healthy", it.start),
        ("suits-a-laptop", partial(laptop.expect_small_volume, it.node)),
        ("clients-inside-and-outside", it.start_clients),
        ("restart", it.restart),
        ("new-container-with-256-mb", it.limit_memory),
        ("large-bodies-with-256-mb", it.send_large_bodies),
        ("waiting-commands-end-at-signals", it.signal_waiting_commands),
    ]
