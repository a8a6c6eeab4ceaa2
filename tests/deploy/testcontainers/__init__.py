"""The recipe for Testcontainers: the class is compiled with the library, and what it asks for runs on a test host."""

import contextlib
import re
from pathlib import Path

from harness import toolchain

from ..checks import DEPLOY, WAIT_SECONDS, Checks, expect
from ..clients import TOPIC, Clients, Place
from ..container import Container
from ..site import LOOPBACK, Forward, Site

HERE = Path(__file__).parent
VERSION = "2.0.5"


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    site = Site(stack, directory)
    mounts = {"/tmp": site.volume("tmp")}
    node = Container("metaq", site.add(), binary, mounts, {})
    clients = stack.enter_context(Clients())
    recipe: dict[str, list[str]] = {}

    def record() -> None:
        path = "classes:" + toolchain.java(HERE, VERSION, product="testcontainers")
        sources = [DEPLOY / "compose/MetaqContainer.java", HERE / "Recorder.java"]
        site.outside.run("javac", "-cp", path, "-d", "classes", *map(str, sources))
        for line in site.outside.run("java", "-cp", path, "Recorder").splitlines():
            name, *words = line.split("\t")
            recipe[name] = words

    def start() -> None:
        site.publish({"inside": [site.inside.address], "metaq": [node.host.address]})
        ports = (pair.split(":") for pair in recipe["ports"])
        site.forward([Forward(LOOPBACK, int(mapped), [node.host.address], int(port)) for mapped, port in ports])
        site.expect_hidden("metaq")
        process = node.start(recipe["command"])
        process.wait_for("\nready", WAIT_SECONDS)
        matching = [line for line in process.output().splitlines() if re.fullmatch(recipe["wait"][0], line)]
        expect("lines that end the recipe's wait", len(matching), 1)
        node.exec(*recipe["exec"])

    def exchange() -> None:
        node.metaq("topic", "create", TOPIC)
        clients.start(node, Place(site.outside, *recipe["addresses"]))
        clients.start(node, Place(site.inside, "metaq:9876", "metaq:8081"))
        clients.exchange()

    return [("compiles", record), ("starts-behind-mapped-ports", start), ("clients-inside-and-outside", exchange)]
