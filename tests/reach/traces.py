"""The marks that each test reaches. They are kept in target/reach/, and renewed for tests that were rebuilt."""

import json
import sys
import tempfile
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass

from .runs import FOLDER, Limits, Test, save_log

KEPT = FOLDER / "traces.json"
# Of a failing test's output. Its panic comes before the backtrace and its servers' logs.
LAST_LINES = 300


@dataclass(frozen=True)
class Trace:
    build: str
    seconds: float
    reached: list[str]


def trace(tests: Iterable[Test], jobs: int) -> dict[Test, Trace]:
    """Exits if a test fails. What has passed is kept then, and after an interruption too."""
    tests = list(tests)
    kept = {name: Trace(**it) for name, it in json.loads(KEPT.read_text()).items()} if KEPT.exists() else {}
    stale = [test for test in tests if test.name not in kept or kept[test.name].build != test.build()]
    print(f"tracing {len(stale)} tests; {len(tests) - len(stale)} more are known", file=sys.stderr)

    def passes(test: Test) -> bool:
        with tempfile.NamedTemporaryFile("r") as file:
            outcome = test.run({"METAQ_TEST_TRACE": file.name}, Limits())
            reached = sorted(set(file.read().splitlines()))
        if outcome.passed:
            kept[test.name] = Trace(test.build(), outcome.wall_s, reached)
        else:
            end = "\n".join(outcome.output.splitlines()[-LAST_LINES:])
            print(f"{end}\n{test.name} fails: {save_log(test.name, outcome.output)}", file=sys.stderr)
        return outcome.passed

    try:
        with ThreadPoolExecutor(jobs) as pool:
            failed = list(pool.map(passes, stale)).count(False)
    finally:
        FOLDER.mkdir(parents=True, exist_ok=True)
        KEPT.write_text(json.dumps({name: asdict(it) for name, it in kept.items()}))
    if failed:
        sys.exit(f"error: {failed} tests fail")
    return {test: kept[test.name] for test in tests}


def reaching(mark: str, traces: dict[Test, Trace]) -> list[Test]:
    """The tests that reach a mark, the quickest first."""
    return sorted((test for test in traces if mark in traces[test].reached), key=lambda test: traces[test].seconds)
