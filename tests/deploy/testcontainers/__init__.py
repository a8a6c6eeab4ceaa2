"""MetaqContainer.java, started by Testcontainers under Docker."""

import contextlib
from pathlib import Path

from harness import toolchain
from harness.process import Child

from ..checks import DEPLOY, WAIT_SECONDS, Checks, expect
from ..clients import Clients, Place
from ..engine import INSIDE, DockerContainer, Engine

HERE = Path(__file__).parent
VERSION = "2.0.5"
# Without one of these the library pulls an image: the last, if the test itself runs in a container.
WITHOUT_PULLS = {
    "TESTCONTAINERS_RYUK_DISABLED": "true",
    "TESTCONTAINERS_CHECKS_DISABLE": "true",
    "TESTCONTAINERS_HOST_OVERRIDE": "localhost",
}


class Run:
    launcher: Child

    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path) -> None:
        self.engine = Engine(stack, binary, directory)
        self.clients = stack.enter_context(Clients())

    def start(self) -> None:
        self.engine.load()
        host = self.engine.host
        path = "classes:" + toolchain.java(HERE, VERSION, product="testcontainers")
        sources = [DEPLOY / "compose/MetaqContainer.java", HERE / "Launcher.java"]
        host.run("javac", "-cp", path, "-d", "classes", *map(str, sources))
        # The home folder has the library's settings, which can name another engine.
        java = ["java", f"-Duser.home={host.home}", "-cp", path, "Launcher", self.engine.image.name]
        self.launcher = host.start("launcher", java, WITHOUT_PULLS)
        self.launcher.wait_for("started ", WAIT_SECONDS)
        self.engine.expect_no_pull()

    def exchange(self) -> None:
        name, nameserver, endpoint = self.launcher.output().partition("started ")[2].split()[:3]
        node = DockerContainer(self.engine, name)
        address = node.inspect()["NetworkSettings"]["IPAddress"]
        host = self.engine.join("bridge")
        self.clients.start(node, Place(self.engine.host, nameserver, endpoint))
        self.clients.start(node, Place(host, f"{address}:9876", f"{address}:8081"))
        self.clients.exchange()
        self.clients.expect_stored(node, groups=1)

    def stop(self) -> None:
        self.launcher.stop(WAIT_SECONDS)
        expect("the containers", self.engine.docker("ps", "--all", "--format={{.Names}}").split(), [INSIDE])


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    it = Run(stack, binary, directory)
    return [("starts", it.start), ("clients-inside-and-outside", it.exchange), ("removes-its-container", it.stop)]
