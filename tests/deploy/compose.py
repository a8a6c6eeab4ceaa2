"""The compose files under Docker, with the commands and addresses of deploy/compose.md."""

import contextlib
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from . import laptop, pages
from .checks import DEPLOY, Checks, eventually, expect, run
from .clients import TOPIC, Clients, Place
from .engine import INSIDE, DockerContainer, Engine

FILES = DEPLOY / "compose"


class Project:
    def __init__(self, engine: Engine, file: Path) -> None:
        self._engine = engine
        self._file = file
        self.services = sorted(self.compose("config", "--services").split())

    def compose(self, *words: str) -> str:
        return self._engine.docker("compose", f"--file={self._file}", *words)

    def up(self) -> None:
        self.compose("up", "--wait", "--pull=never")

    def node(self, service: str) -> DockerContainer:
        return DockerContainer(self._engine, self.compose("ps", "--all", "--format={{.Name}}", service).strip())

    def nodes(self) -> list[DockerContainer]:
        return [self.node(service) for service in self.services]


class Run:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path, file: Path) -> None:
        self.engine = Engine(stack, binary, directory)
        self.project = Project(self.engine, file)
        self.folder = file.parent
        self.clients = stack.enter_context(Clients())

    def node(self) -> DockerContainer:
        return self.project.node(self.project.services[0])

    def network(self) -> str:
        return str(self.node().inspect()["HostConfig"]["NetworkMode"])

    def on_host(self, first_port: int) -> list[str]:
        return [f"127.0.0.1:{first_port + 10 * number}" for number in range(len(self.project.services))]

    def start(self, lines: Sequence[str]) -> None:
        self.engine.load()
        # Compose would try to pull an image of another name.
        expect("the images", set(self.project.compose("config", "--images").split()), {self.engine.image.name})
        for start in lines:
            line = pages.command("compose.md", start)
            run([*self.engine.host.prefix, "env", f"--chdir={self.folder}", "sh", "-c", line])
        self.node().metaq("send", TOPIC, "a pen")

    def open_consoles(self) -> None:
        for address in self.on_host(8082):
            topics = self.engine.host.run("curl", "-fsS", "--noproxy", "*", f"http://{address}/api/v1/topics")
            expect(f"the console at {address} lists the topic", TOPIC in topics, True)

    def start_clients(self) -> None:
        node = self.node()
        host = self.engine.join(self.network())
        self.clients.start(node, Place(host, ";".join(f"{name}:9876" for name in self.project.services), "metaq:8081"))
        self.clients.start(node, Place(self.engine.host, ";".join(self.on_host(9876)), ";".join(self.on_host(8081))))
        self.clients.exchange()

    def restart(self) -> None:
        self.project.compose("restart")
        self.project.up()
        self.clients.exchange()

    def kill_master(self) -> None:
        master = self.node().master_host()
        self.project.compose("kill", master)
        self.clients.exchange()
        self.project.node(master).expect_exit_code(137)
        self.project.up()

    def kill_and_start(self) -> None:
        self.project.compose("kill")
        self.project.up()
        self.clients.exchange()

    def recreate(self) -> None:
        """The clients go on. Those inside leave the network meanwhile, or `down` could not remove it."""
        self.engine.docker("network", "disconnect", self.network(), INSIDE)
        self.project.compose("stop")
        for node in self.project.nodes():
            node.expect_exit_code(0)
        self.project.compose("down")
        self.project.up()
        self.engine.docker("network", "connect", self.network(), INSIDE)
        self.clients.exchange()
        eventually(lambda: self.clients.expect_stored(self.node(), groups=1))

    def suit_laptop(self) -> None:
        for node in self.project.nodes():
            laptop.expect_early_health_check(node)
            laptop.expect_small_volume(node)

    def checks(self, lines: Sequence[str], faults: Checks) -> Checks:
        """`lines` has the first words of the page's commands that start the project."""
        return [
            ("becomes-healthy", partial(self.start, lines)),
            ("console-on-the-host", self.open_consoles),
            ("clients-inside-and-outside", self.start_clients),
            ("restart", self.restart),
            *faults,
            ("down-and-up-keeps-messages", self.recreate),
            ("suits-a-laptop", self.suit_laptop),
        ]


def one_node(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    one = Run(stack, binary, directory, DEPLOY.parent / "compose.yaml")
    return one.checks(["docker compose up", "docker compose exec"], [("killed-node", one.kill_and_start)])


def three_nodes(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    three = Run(stack, binary, directory, FILES / "three-nodes.yaml")
    lines = ["docker compose -f three-nodes.yaml up", "docker compose -f three-nodes.yaml exec"]
    return three.checks(lines, [("killed-master", three.kill_master)])
