"""The table of delivery: each released client's kinds of consumers, whose listeners fail, amid each event."""

import contextlib
import sys
import threading
import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from harness.report import Report
from harness.sdk.agent import Agent

from .. import figures
from ..deployment import Deployment, Plan, hosts_for
from ..traffic import in_background
from .cells import CPP, Cell
from .events import Event
from .habits import warning_of
from .scene import Member, Scene
from .servers import Servers, Single, Trio

TARGET = "delivery"
SHORT_CELLS = ["go-2.1.2-push", "go-2.1.2-orderly", "cpp-push", "java-5.5.1-pop"]
SHORT_EVENTS = ["drain", "election"]
# So many consumers run at once, which two cores can serve.
WAVE_CELLS = 260
PASSED, REPORTED, EXCUSED, FAILED, NOT_RUN = "ok", "missed", "limit", "FAIL", "-"

Marks = dict[tuple[Cell, Event], str]


def play(plan: Plan, cells: Sequence[Cell], events: Sequence[Event], report: Report, directory: Path) -> None:
    began = time.monotonic()
    playable = []
    for event in events:
        if event.starts_with_old_binary and plan.first_binary == plan.binary:
            report.skip(TARGET, event.name, "all", "needs --from OLD_BINARY")
        elif any(map(event.applies_to, cells)):
            playable.append(event)

    marks: Marks = {}
    for number, wave in enumerate(waves(playable, max(WAVE_CELLS // len(cells), 1)), start=1):
        marks |= play_wave(plan, cells, wave, report, directory / f"wave-{number}")

    lines = [[cell.name, *(marks.get((cell, event), NOT_RUN) for event in playable)] for cell in cells]
    print(f"\n{figures.table(['client', *(event.name for event in playable)], lines)}\n")
    count = list(marks.values()).count
    others = ", ".join(f"{count(mark)} `{mark}`" for mark in (PASSED, REPORTED, EXCUSED))
    print(f"{count(FAILED)} of {len(marks)} cells failed; {others}")
    print(f"took {time.monotonic() - began:.0f} s", file=sys.stderr)


def waves(events: Sequence[Event], size: int) -> list[list[Event]]:
    """The events of a wave share a network and the clients' processes. A network has one cluster with failover."""
    found = [[event] for event in events if event.has_failover]
    for event in events:
        if not event.has_failover:
            if all(len(wave) == size for wave in found):
                found.append([])
            next(wave for wave in found if len(wave) < size).append(event)
    return found


def play_wave(plan: Plan, cells: Sequence[Cell], events: Sequence[Event], report: Report, directory: Path) -> Marks:
    first_binary = plan.first_binary if events[0].starts_with_old_binary else plan.binary
    plan = replace(plan, groups=events[0].masters, first_binary=first_binary)
    with hosts_for(plan, directory) as deployment, contextlib.ExitStack() as stack:
        host = deployment.client
        agents: dict[tuple[str, Path], Agent] = {}

        def agent_for(cell: Cell, event: Event) -> Agent:
            is_own = cell.library is CPP or event.kills_members
            name, home = key = cell.library.agent, host.home / event.name if is_own else host.home
            if key not in agents:
                prefix = ["setsid", *host.prefix, f"HOME={home / name}"]
                agents[key] = stack.enter_context(Agent(name, home, defaults=True, prefix=prefix))
            return agents[key]

        scenes = {}
        for event in events:
            its_agents = {cell: agent_for(cell, event) for cell in cells if event.applies_to(cell)}
            scenes[event] = Scene(event.name, servers_for(event, deployment), its_agents)
            stack.callback(scenes[event].end)
        deployment.start_names()

        marks = {(member.cell, event): FAILED for event, scene in scenes.items() for member in scene.members}
        # A server ends with the thread that started it, and its clients would then keep the others' cores busy.
        all_judged = threading.Barrier(len(events))

        def play_and_wait(event: Event) -> None:
            try:
                marks.update(play_event(event, scenes[event], report))
            finally:
                all_judged.wait()

        for thread in [in_background(play_and_wait, event) for event in events]:
            thread.join()
    return marks


def servers_for(event: Event, deployment: Deployment) -> Servers:
    if event.has_failover:
        return Trio(deployment, event.masters)
    servers = Single(deployment, event.masters, event.settings)
    if event.is_outside:
        servers.hide_behind_gateway()
    return servers


def play_event(event: Event, scene: Scene, report: Report) -> Marks:
    """Returns the marks of the cells that passed."""
    marks: Marks = {}
    scene.note(f"the NameServer is {scene.servers.nameserver}")

    def judge(member: Member) -> None:
        if member.failure:
            raise AssertionError(member.failure)
        ledger = scene.ledger(member)
        ledger.check()
        if ledger.reported and not event.may_miss:
            raise AssertionError(f"it has missed {len(ledger.reported)}: {', '.join(sorted(ledger.reported)[:3])}")
        if warning := warning_of(member.cell, has_lost=bool(ledger.excused)):
            findings = scene.servers.rows("group", "explain", member.group)["findings"]
            if warning not in [finding["cause"] for finding in findings]:
                raise AssertionError(f"`group explain` does not warn with `{warning}`")
        marks[member.cell, event] = PASSED
        if ledger.excused or member.was_stuck:
            marks[member.cell, event] = EXCUSED
        elif ledger.reported:
            marks[member.cell, event] = REPORTED

    steps = [scene.servers.start, partial(event.play, scene, scene.servers), scene.finish]
    if report.run(TARGET, event.name, "happens", *steps):
        for member in scene.members:
            report.run(TARGET, event.name, member.cell.name, partial(judge, member))
    scene.write_log(scene.servers.deployment.directory / f"{event.name}.log")
    scene.end()
    return marks
