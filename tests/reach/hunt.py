"""Tries the tests of one suite against mutants, the cheapest test first.

A test meets only the mutants that it infects, and many in one run. If that run fails, the group is halved until
one mutant is left. That one is killed only if it fails the test alone.
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import combinations

from . import switch
from .mutants import Mutant
from .results import Results
from .runs import Limits, Test, save_log
from .suites import is_deterministic

# The chance that a mutant fails the first test that it infects. It falls with each test that the mutant survives.
FIRST_RISK = 0.3
RISK_DECAY = 1.3
# To have survived an earlier suite counts like so many tests.
EARLIER_SUITE = 2
# The kills that are expected of one group, at most.
GROUP_RISK = 0.7
# A test gets a further group only if it is likely to kill a mutant within so much CPU time.
CPU_S_FOR_A_KILL = 100


@dataclass(frozen=True)
class Options:
    jobs: int
    # One mutant in each run, so that none hides another.
    alone: bool


def _overlaps(mutants: list[Mutant]) -> dict[int, set[int]]:
    """For each mutant, those that change the same code. They are never on together."""
    by_path, overlaps = defaultdict(list), defaultdict(set)
    for mutant in mutants:
        by_path[mutant.path].append(mutant)
    for of_file in by_path.values():
        for one, other in combinations(of_file, 2):
            if one.start < other.end and other.start < one.end:
                overlaps[one.number].add(other.number)
                overlaps[other.number].add(one.number)
    return overlaps


class Hunt:
    def __init__(self, tests: list[Test], mutants: list[Mutant], results: Results, options: Options) -> None:
        self._tests, self._results, self._options = tests, results, options
        self._alive = {it.number for it in mutants} - results.killed_by(tests)
        self._overlaps = _overlaps(mutants)
        names = {test.name for test in tests}
        earlier = {it for name, numbers in results.survivors.items() if name not in names for it in numbers}
        self._survived = Counter(dict.fromkeys(earlier, EARLIER_SUITE))

    def run(self) -> None:
        if not self._alive:
            return
        results = self._results
        self._for_each("tracing", [test for test in self._tests if not results.has_baseline(test)], self._trace)
        tests = sorted(filter(results.has_baseline, self._tests), key=lambda test: results.baselines[test.name].cpu_s)
        for test in tests:
            self._survived.update(results.survivors[test.name])
        killers = [test for test in tests if results.former_kills[test.name] & self._alive]
        self._for_each("repeating earlier kills", killers, self._repeat_kills)
        self._for_each("scoring", tests, self._score)

    def _for_each(self, activity: str, tests: list[Test], work: Callable[[Test], None]) -> None:
        with ThreadPoolExecutor(self._options.jobs) as pool:
            for done, _ in enumerate(pool.map(work, tests), start=1):
                if done % 50 == 0 or done == len(tests):
                    print(f"{activity}: {done} of {len(tests)} tests; alive: {len(self._alive)}", file=sys.stderr)

    def _trace(self, test: Test) -> None:
        trial = switch.run(test, [], Limits())
        if trial.outcome.passed:
            executed = trial.executed()
            self._results.add_baseline(test, trial.outcome, executed, trial.infected(executed))
        else:
            log = save_log(test.name, trial.outcome.output)
            print(f"warning: {test.name} fails with all mutants off, and is left out: {log}", file=sys.stderr)

    def _repeat_kills(self, test: Test) -> None:
        infected = self._results.baselines[test.name].infected
        for number in (self._results.former_kills[test.name] & infected) - self._results.survivors[test.name]:
            if number in self._alive:
                self._judge_alone(test, number, has_failed=False)

    def _score(self, test: Test) -> None:
        baseline = self._results.baselines[test.name]
        waiting = set(baseline.infected)
        # Another mutant may turn a run away from a mutant's site, so each gets two groups.
        tries: Counter[int] = Counter()
        survivors = (self._results.lone_survivors if self._options.alone else self._results.survivors)[test.name]
        while waiting := (waiting & self._alive) - survivors:
            group = self._group(waiting)
            is_worth_it = sum(map(self._risk, group)) * CPU_S_FOR_A_KILL >= baseline.cpu_s
            if tries and not is_worth_it and not self._options.alone:
                waiting -= set(group)
                continue
            passed, acted = self._try(test, group)
            tries.update(group)
            if passed or not acted:
                waiting -= {number for number in group if tries[number] >= 2}
            else:
                waiting.discard(self._judge(test, acted))

    def _risk(self, number: int) -> float:
        return FIRST_RISK / float((1 + self._survived[number]) ** RISK_DECAY)

    def _group(self, waiting: set[int]) -> list[int]:
        """As many as will probably pass together. Those that have clashed equally often form groups of their own."""
        clashes = self._results.clashes
        fewest = min(clashes[number] for number in waiting)
        group, risk = set[int](), 0.0
        for number in sorted(waiting, key=self._risk):
            if clashes[number] == fewest and not self._overlaps[number] & group:
                risk += self._risk(number)
                if group and (risk > GROUP_RISK or self._options.alone):
                    break
                group.add(number)
        return sorted(group)

    def _try(self, test: Test, group: list[int], patience: int = 1) -> tuple[bool, list[int]]:
        """Whether the test passed, and the mutants that acted, in their order."""
        baseline = self._results.baselines[test.name]
        cpu_s = patience * (3 * baseline.cpu_s + 0.7)
        wall_s = Limits.wall_s if is_deterministic(test) else patience * (3 * baseline.wall_s + 5)
        trial = switch.run(test, group, Limits(cpu_s, wall_s))
        acted = trial.infected(group)
        if trial.outcome.passed and acted:
            self._results.add(test, survivors=acted)
            self._survived.update(acted)
        return trial.outcome.passed, acted

    def _judge(self, test: Test, failing: list[int]) -> int:
        """Finds the mutant that ends the shortest failing prefix of a group, and tries it alone."""
        passing = 0
        while len(failing) - passing > 1:
            prefix = failing[: (passing + len(failing)) // 2]
            passed, acted = self._try(test, prefix)
            if passed:
                passing = len(prefix)
            else:
                failing = [number for number in prefix if number in acted] or prefix
                passing = len(set(prefix[:passing]).intersection(failing))
                passing = min(passing, len(failing) - 1)
        suspect = failing[-1]
        if suspect in self._alive:
            self._judge_alone(test, suspect, has_failed=len(failing) == 1)
        if len(failing) > 1 and suspect in self._results.lone_survivors[test.name]:
            self._results.add(test, clashes=[suspect])
        return suspect

    def _judge_alone(self, test: Test, suspect: int, has_failed: bool) -> None:
        def fails(patience: int) -> bool:
            passed, acted = self._try(test, [suspect], patience)
            return not passed and bool(acted)

        if not has_failed and not fails(patience=1):
            return
        # In real time a test may fail by chance, or be slow on a busy machine.
        if is_deterministic(test) or fails(patience=2) and self._try(test, [], patience=2)[0]:
            self._alive.discard(suspect)
            self._results.add(test, kills=[suspect])
