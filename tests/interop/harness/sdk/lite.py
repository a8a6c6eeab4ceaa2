"""The group `lite`: lite topics with the SDKs for Java and Python, and with Java's remoting client."""

from contextlib import ExitStack
from functools import partial
from pathlib import Path

from .. import toolchain
from ..report import Report
from ..security.scene import Cli
from . import lite_checks
from .agent import Agent
from .grpc import Parts, example, start_agent
from .scene import Site, play, side_by_side

NAME = "lite"
PAGE = toolchain.REPOSITORY / "docs/lite.md"


def run(report: Report, binary: Path, directory: Path) -> None:
    with ExitStack() as stack:
        started = side_by_side(*(partial(start_agent, report, name, directory, NAME) for name in ("java", "python")))
        agents = [stack.enter_context(agent) for agent in started if agent]
        partner = stack.enter_context(Agent("lite-remoting", directory))
        parts = Parts(report, binary, directory, agents, partner, stack)

        def play_all(part: str, site: Site) -> None:
            there = partial(play, report, NAME, part, site)
            side_by_side(*(partial(there, [agent], partner, lite_checks.checks_of(agent)) for agent in agents))

        one = parts.up("one").start().site
        play_all("one", one)
        play(report, NAME, "one", one, agents, partner, lite_checks.WITH_REMOTING)
        play_all("two", parts.two_brokers())

        site = parts.up("examples").start().site
        cli = Cli(binary, site.nameserver)
        cli.run("topic", "create", "Chat", "--type", "lite")
        cli.run("group", "create", "web", "--lite", "Chat")
        for agent in agents:
            cli.run("send", "Chat", f"hello {agent.name}", "--lite", "room-42")
            runs = partial(example, agent, site, PAGE, f"received hello {agent.name}")
            report.run("metaq", NAME, f"example-{agent.name}", runs)
