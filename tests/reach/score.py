"""Scores the tests on blind bugs. Only a run that has met a bug's condition can find it, so only those are repeated."""

import re
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from .runs import LIMIT_S, ROOT, Test, all_tests, optimized_simulator
from .traces import reaching, save_log, trace

SIM = ROOT / "sim"


def planted() -> list[int]:
    sources = (path.read_text() for path in (ROOT / "src").rglob("*.rs"))
    return sorted({int(number) for text in sources for number in re.findall(r"blind_bug\(\s*(\d+)", text)})


def _finds(test: Test, bug: int) -> bool:
    outcome = test.run(bug)
    # A test with real time may fail by chance.
    if outcome.passed or test.folder != SIM and test.run(bug).passed:
        return False
    save_log(f"bug {bug} {test.name}", outcome.output)
    return True


def _hunt(title: str, bugs: list[int], candidates: Callable[[int], list[Test]], jobs: int) -> list[int]:
    """Prints a line for each bug, and returns the survivors."""

    def survives(bug: int) -> bool:
        tests = candidates(bug)
        finder = next((test for test in tests if _finds(test, bug)), None)
        print(f"  bug {bug:>3}: met by {len(tests):>4}, " + (f"found by {finder.name}" if finder else "MISSED"))
        return finder is None

    print(title)
    with ThreadPoolExecutor(jobs) as pool:
        return [bug for bug, survived in zip(bugs, pool.map(survives, bugs), strict=True) if survived]


def _print_score(title: str, bugs: list[int], survivors: list[int]) -> None:
    found = len(bugs) - len(survivors)
    print(f"{title}: {found} of {len(bugs)} ({100 * found / len(bugs):.0f} %); survivors: {survivors or 'none'}")


def score_tests(bugs: list[int], jobs: int) -> None:
    traces = trace(all_tests().values(), jobs)
    simulated = {test: it for test, it in traces.items() if test.folder == SIM}
    others = {test: it for test, it in traces.items() if test.folder != SIM}
    left = _hunt("the simulator's tests", bugs, lambda bug: reaching(f"bug {bug}", simulated), jobs)
    survivors = _hunt("the other tests", left, lambda bug: reaching(f"bug {bug}", others), jobs)
    _print_score("cargo test -p sim", bugs, left)
    _print_score("cargo test --workspace", bugs, survivors)


def score_sweep(bugs: list[int], minutes: float, jobs: int) -> None:
    simulator = optimized_simulator()
    sweep = Test("sweep", (simulator, "sweep", "--minutes", str(minutes)), SIM).run(limit_s=minutes * 60 + LIMIT_S)
    log = save_log("sweep", sweep.output)
    failed = set(re.findall(r"^FAIL (\w+) (\d+):", sweep.output, re.MULTILINE))
    if not sweep.passed and not failed:
        sys.exit(f"error: the sweep did not end well: {log}")

    def runs(bug: int) -> list[Test]:
        # A run's last arguments are its scenario and its seed. Some runs are made twice.
        met = dict.fromkeys(tuple(arguments[-2:]) for arguments in sweep.reached.get(f"bug {bug}", []))
        return [Test(" ".join(run), (simulator, "run", *run), SIM) for run in met if run not in failed]

    _print_score(f"a sweep of {minutes:g} minutes", bugs, _hunt("the sweep's runs", bugs, runs, jobs))
    if not sweep.passed:
        sys.exit(f"error: the sweep fails with all bugs off, and its failed runs did not count: {log}")
