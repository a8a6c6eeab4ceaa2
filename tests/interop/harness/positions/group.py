"""The group `positions`. Its cases mostly wait, so they run side by side, each with servers of its own."""

import time
from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from ..report import Report
from ..sdk.agent import Agent
from ..sdk.scene import name_of, side_by_side
from .cases import ALL, Case, stopped_group_keeps_new_topic_beyond_a_day
from .scene import AGENTS, Scene
from .servers import FAKETIME

NAME = "positions"
# Between the starts of two cases, so that two cores keep up.
STAGGER_SECONDS = 4


def run(report: Report, binary: Path, old_binary: Path, directory: Path, cases: Sequence[Case] = ALL) -> None:
    def play(case: Case) -> None:
        name = name_of(case)
        if case is stopped_group_keeps_new_topic_beyond_a_day and not FAKETIME:
            report.skip("metaq", NAME, name, "needs libfaketime")
            return
        time.sleep(STAGGER_SECONDS * cases.index(case))
        with ExitStack() as stack:
            scene = Scene(binary, old_binary, directory / name, agents, stack)
            if report.run("metaq", NAME, name, partial(case, scene), scene.settle):
                for group in scene.groups:
                    report.run("metaq", NAME, f"{name}-{group.name}", partial(scene.judge, group))

    with ExitStack() as stack:
        agents = {client: stack.enter_context(Agent(name, directory, defaults=True)) for client, name in AGENTS.items()}
        side_by_side(*(partial(play, case) for case in cases))
