"""The tests of the mutated copy, in suites that are scored one after the other."""

import json
import re
from collections.abc import Callable

from .planting import COPY
from .runs import JSON, Test, built_tests, listed, output_of

# These read the sources or the manual, and not what the product does.
NOT_SCORED = re.compile(r"lib:cli::reference::|metaq:tidy::")
# The simulator's other tests judge the simulator.
STORE_ON_SIMULATED_DISKS = ("sim:crash_images::", "sim:large_writes::")
RUN = "run:"


def _tests(prefixes: tuple[str, ...], *targets: str) -> list[Test]:
    tests = built_tests(COPY, *targets).values()
    return [test for test in tests if test.name.startswith(prefixes) and not NOT_SCORED.match(test.name)]


def _quick(tests: list[Test]) -> list[Test]:
    executables = {test.command[0] for test in tests}
    long = {(executable, path) for executable in executables for path in listed(executable, "--ignored")}
    return [test for test in tests if (test.command[0], test.command[-1]) not in long]


def _run(simulator: str, name: str, seed: str) -> Test:
    if seed != "plan":
        return Test(f"{RUN}{name} {seed}", (simulator, "run", name, seed), COPY / "sim")
    plan = json.loads((COPY / f"sim/plans/{name}.json").read_text())
    without_bugs = {key: value for key, value in plan.items() if key not in ("canaries", "violates")}
    return Test(f"{RUN}{name} {seed}", (simulator, "run", "-"), COPY / "sim", json.dumps(without_bugs))


def _runs(*tiers: str) -> list[Test]:
    """Runs of sim/runs.txt, in the optimized build of `cargo sim`."""
    build = ("cargo", "build", "--profile", "sweep", "-p", "sim", "--no-default-features", *JSON)
    simulator = next(it["executable"] for it in map(json.loads, output_of(*build, folder=COPY)) if it.get("executable"))
    lines = (COPY / "sim/runs.txt").read_text(encoding="utf-8-sig").splitlines()
    rows = [line.split() for line in lines if line.strip() and not line.startswith("#")]
    return [_run(simulator, row[0], row[1]) for row in rows if row[2] in tiers]


def _over_tcp() -> list[Test]:
    return _tests(("metaq:", "threads:"), "--test", "metaq", "--test", "threads")


def _on_simulated_disks() -> list[Test]:
    return _tests(STORE_ON_SIMULATED_DISKS, "--lib")


# Each builds what it needs. Those with `all-` include the long tier.
SUITES: dict[str, Callable[[], list[Test]]] = {
    "unit": lambda: _quick(_tests(("lib:",), "--lib")),
    "sim": lambda: _runs("quick") + _quick(_on_simulated_disks()),
    "tcp": lambda: _quick(_over_tcp()),
    "all-sim": lambda: _runs("quick", "long") + _on_simulated_disks(),
    "all-tcp": _over_tcp,
}
README_SUITES = ("unit", "sim", "tcp")


def is_deterministic(test: Test) -> bool:
    return test.name.startswith((RUN, "sim:"))
