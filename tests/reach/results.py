"""What the scoring has learned. It is written as it comes, so a command that is repeated goes on where it stopped."""

import json
import threading
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .runs import FOLDER, Outcome, Test

RESULTS = FOLDER / "results.jsonl"


@dataclass(frozen=True)
class Baseline:
    """A test with all mutants off."""

    build: str
    cpu_s: float
    wall_s: float
    executed: frozenset[int]
    infected: frozenset[int]


class Results:
    """Those for the selected mutants. Only those of a test's latest build count."""

    def __init__(self, selected: set[int], path: Path = RESULTS) -> None:
        self._selected, self._path, self._lock = selected, path, threading.Lock()
        # These four are by the test's name.
        self.baselines: dict[str, Baseline] = {}
        self.survivors: dict[str, set[int]] = defaultdict(set)
        self.lone_survivors: dict[str, set[int]] = defaultdict(set)
        self.kills: dict[str, set[int]] = defaultdict(set)
        # The kills of earlier builds, which are likely to be repeated.
        self.former_kills: dict[str, set[int]] = defaultdict(set)
        # How often a mutant has failed a test only together with others.
        self.clashes: dict[int, int] = defaultdict(int)
        if path.exists():
            with path.open() as file:
                for line in file:
                    self._apply(json.loads(line))

    def _apply(self, row: dict[str, Any]) -> None:
        test = row["test"]
        if "build" in row:
            executed, infected = (frozenset(self._selected.intersection(row[key])) for key in ("executed", "infected"))
            self.baselines[test] = Baseline(row["build"], row["cpu_s"], row["wall_s"], executed, infected)
            self.former_kills[test] |= self.kills.pop(test, set())
            self.survivors[test].clear()
            self.lone_survivors[test].clear()
        if len(row.get("survivors", ())) == 1:
            self.lone_survivors[test].update(row["survivors"])
        self.survivors[test] |= self._selected.intersection(row.get("survivors", ()))
        self.kills[test] |= self._selected.intersection(row.get("kills", ()))
        for number in row.get("clashes", ()):
            self.clashes[number] += 1

    def add(self, test: Test, **facts: object) -> None:
        row = {"test": test.name, **facts}
        with self._lock, self._path.open("a") as file:
            file.write(json.dumps(row) + "\n")
            self._apply(row)

    def add_baseline(self, test: Test, outcome: Outcome, executed: list[int], infected: list[int]) -> None:
        times = {"cpu_s": round(outcome.cpu_s, 3), "wall_s": round(outcome.wall_s, 3)}
        self.add(test, build=test.build(), **times, executed=executed, infected=infected)

    def has_baseline(self, test: Test) -> bool:
        return test.name in self.baselines and self.baselines[test.name].build == test.build()

    def killed_by(self, tests: list[Test]) -> set[int]:
        return {number for test in tests if self.has_baseline(test) for number in self.kills[test.name]}
