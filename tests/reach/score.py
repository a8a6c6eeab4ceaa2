"""Scores suites of tests on mutants, and prints the result."""

import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass

from . import planting, switch
from .hunt import Hunt, Options
from .mutants import Mutant
from .results import Results
from .runs import ROOT, Test
from .suites import SUITES


@dataclass(frozen=True)
class Score:
    mutants: list[Mutant]
    results: Results
    # The suites in their order, each with its tests, and with the mutants that it kills and no earlier one does.
    tests: dict[str, list[Test]]
    kills: dict[str, set[int]]

    def survivors(self) -> list[Mutant]:
        killed = set[int]().union(*self.kills.values())
        return [it for it in self.mutants if it.number not in killed]


def measure(every: list[Mutant], selected: list[Mutant], suites: Sequence[str], options: Options) -> Score:
    planting.plant(every)
    try:
        tests = {suite: SUITES[suite]() for suite in suites}
    except subprocess.CalledProcessError:
        copy = planting.COPY.relative_to(ROOT)
        sys.exit(
            f"error: {copy} does not compile. If the working tree does, see `unplanted.txt` in tests/reach/README.md"
        )
    # Only the builds needed it.
    switch.leave_network()
    score = Score(selected, Results({it.number for it in selected}), tests, {})
    for suite in suites:
        alive = score.survivors()
        Hunt(tests[suite], alive, score.results, options).run()
        score.kills[suite] = score.results.killed_by(tests[suite]) & {it.number for it in alive}
    return score


def print_survivors(score: Score, reasons: dict[str, str]) -> int:
    """Prints those without a reason, and returns their number."""
    known = score.results.baselines
    baselines = {test.name: known[test.name] for tests in score.tests.values() for test in tests if test.name in known}
    unexplained = [it for it in score.survivors() if it.name not in reasons]
    for mutant in sorted(unexplained, key=lambda it: (it.path, it.start)):
        infecting = [name for name, baseline in baselines.items() if mutant.number in baseline.infected]
        if infecting:
            cheapest = min(infecting, key=lambda name: baselines[name].cpu_s)
            reach = f"changes a value in {len(infecting)} tests, such as {cheapest}"
        elif any(mutant.number in baseline.executed for baseline in baselines.values()):
            reach = "is executed, but changes no value"
        else:
            reach = "is not executed by these suites"
        print(f"{mutant.name}\n    {mutant.path}:{mutant.line} {reach}")
    return len(unexplained)


def print_table(score: Score, reasons: dict[str, str]) -> None:
    """A suite's column has the kills that it adds to those on its left."""
    killed = set[int]().union(*score.kills.values())
    listed = {it.number for it in score.survivors() if it.name in reasons}
    modules: dict[str, set[int]] = {}
    for mutant in sorted(score.mutants, key=lambda it: it.path):
        modules.setdefault(mutant.path.split("/")[1], set()).add(mutant.number)
    modules["all"] = {it.number for it in score.mutants}

    def print_row(module: str, *cells: object) -> None:
        print(f"{module:<11}" + "".join(f"{cell!s:>10}" for cell in cells))

    print()
    print_row("module", "mutants", *score.kills, "killed", "listed", "open")
    for module, numbers in modules.items():
        added = [len(numbers & kills) for kills in score.kills.values()]
        share = f"{len(numbers & killed) / len(numbers):.0%}".replace("%", " %")
        print_row(module, len(numbers), *added, share, len(numbers & listed), len(numbers - killed - listed))
