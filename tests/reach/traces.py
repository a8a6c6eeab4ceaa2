"""What each test reaches with all bugs off. It is kept in target/reach/, and renewed for tests that were rebuilt."""

import json
import os
import sys
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass

from .runs import ROOT, Test

FOLDER = ROOT / "target" / "reach"
KEPT = FOLDER / "traces.json"
# Of a failing test's output. Its panic comes before the backtrace and its servers' logs.
LAST_LINES = 300


@dataclass(frozen=True)
class Trace:
    # When the test's executable was built, and whether the long forms were on.
    build: str
    seconds: float
    reached: list[str]


def _build(test: Test) -> str:
    return f"{os.stat(test.command[0]).st_mtime_ns} {os.environ.get('METAQ_TEST_LONG', '')}"


def save_log(name: str, output: str) -> str:
    FOLDER.mkdir(parents=True, exist_ok=True)
    path = FOLDER / f"{name.replace(':', '-').replace(' ', '-')}.log"
    path.write_text(output)
    return str(path)


def trace(tests: Iterable[Test], jobs: int) -> dict[Test, Trace]:
    """Exits if a test fails. What has passed is kept then, and after an interruption too."""
    tests = list(tests)
    kept = {name: Trace(**it) for name, it in json.loads(KEPT.read_text()).items()} if KEPT.exists() else {}
    stale = [test for test in tests if test.name not in kept or kept[test.name].build != _build(test)]
    print(f"tracing {len(stale)} tests; {len(tests) - len(stale)} more are known", file=sys.stderr)

    def passes(test: Test) -> bool:
        outcome = test.run()
        if outcome.passed:
            kept[test.name] = Trace(_build(test), outcome.seconds, sorted(outcome.reached))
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
        sys.exit(f"error: {failed} tests fail with all bugs off")
    return {test: kept[test.name] for test in tests}


def reaching(name: str, traces: dict[Test, Trace]) -> list[Test]:
    """The tests that reach a mark or `bug N`, the quickest first."""
    return sorted((test for test in traces if name in traces[test].reached), key=lambda test: traces[test].seconds)
