"""A real Docker engine of the test's own. Its clients run on its host, where the published ports are."""

import contextlib
import json
from dataclasses import dataclass
from pathlib import Path

from harness import toolchain
from production.network import Host

from ..checks import Json, eventually, expect, run
from ..node import Node
from . import image, programs
from .daemon import SOCKET, Daemon

COMPOSE = "docker-compose=5.5.1"
# The container that holds the clients' place in a network.
INSIDE = "inside"
# With one of these, the user's shell would choose another engine, project or image.
FOREIGN_VARIABLES = [
    "DOCKER_API_VERSION",
    "DOCKER_CONFIG",
    "DOCKER_CONTEXT",
    "DOCKER_TLS_VERIFY",
    "COMPOSE_FILE",
    "COMPOSE_PROJECT_NAME",
    "METAQ_IMAGE",
]


class Engine:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path) -> None:
        self.image = image.pack(binary, directory.parent / "dist")
        self._stack = stack
        self._directory = directory

        self.host = stack.enter_context(contextlib.closing(Host("outside", directory)))
        unset = [f"--unset={name}" for name in FOREIGN_VARIABLES]
        self.host.prefix += ["env", *unset, *programs.environment(), f"DOCKER_HOST={SOCKET}"]
        plugins = self.host.home / ".docker/cli-plugins"
        plugins.mkdir(parents=True)
        (plugins / "docker-compose").symlink_to(toolchain.conda(COMPOSE) / "docker-compose")

        self._daemon = stack.enter_context(contextlib.closing(Daemon(self.host)))
        self._daemon.wait_until_ready()
        stack.callback(self._save_logs)

    def docker(self, *words: str) -> str:
        return run([*self.host.prefix, "docker", *words])

    def load(self) -> None:
        self.docker("load", "--input", str(self.image.archive))

    def join(self, network: str) -> Host:
        """A host for clients. It has the address and the name server of a new container in this network."""
        options = [f"--name={INSIDE}", f"--hostname={INSIDE}", f"--network={network}", "--no-healthcheck"]
        # The image has no program that only waits.
        self.docker("run", "--detach", *options, self.image.name, "nameserver", "--listen=127.0.0.1:9876")
        found = DockerContainer(self, INSIDE).inspect()
        host = self._stack.enter_context(contextlib.closing(Host(INSIDE, self._directory)))
        host.run("mount", "--bind", found["ResolvConfPath"], "/etc/resolv.conf")
        host.run("mount", "--bind", found["HostsPath"], "/etc/hosts")
        host.prefix += ["nsenter", f"--net={self._daemon.outside(found['NetworkSettings']['SandboxKey'])}"]
        return host

    def expect_no_pull(self) -> None:
        expect("attempts to pull an image", [line for line in self._daemon.log().splitlines() if "pull" in line], [])

    def _save_logs(self) -> None:
        for name in self.docker("ps", "--all", "--format={{.Names}}").split():
            self.host.run("sh", "-c", f"docker logs {name} > {name}.log 2>&1")


@dataclass(frozen=True)
class DockerContainer(Node):
    engine: Engine
    name: str

    def exec(self, *argv: str) -> str:
        return self.engine.docker("exec", self.name, *argv)

    def inspect(self) -> Json:
        found: Json = json.loads(self.engine.docker("container", "inspect", self.name))[0]
        return found

    def wait_until_healthy(self) -> None:
        eventually(lambda: expect(f"the health of {self.name}", self.inspect()["State"]["Health"]["Status"], "healthy"))

    def expect_exit_code(self, code: int) -> None:
        state = self.inspect()["State"]
        expect(f"the status and exit code of {self.name}", (state["Status"], state["ExitCode"]), ("exited", code))

    def volume_bytes(self) -> int:
        """The disk space that its volume takes."""
        (volume,) = self.inspect()["Mounts"]
        return int(run(["du", "--summarize", "--block-size=1", volume["Source"]]).split()[0])

    def remove(self) -> None:
        self.engine.docker("rm", "--force", "--volumes", self.name)
