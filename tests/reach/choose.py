"""Chooses README's tests by the mutants that each adds to the kills of the cheaper ones."""

from collections.abc import Iterator

from . import score
from .hunt import Options
from .mutants import Mutant
from .runs import ROOT, Test
from .suites import RUN

KILLS = ROOT / "sim/kills.txt"
BASIC = ROOT / "tests/basic.txt"
# A cheaper test over TCP stays in README's tests whatever it kills.
SLOW_CPU_S = 1.0
# A slow one stays if it needs no more than this for each kill.
CPU_S_FOR_A_KILL = 2.0


def _added_kills(result: score.Score, suite: str) -> Iterator[tuple[Test, float, int]]:
    """The tests of a suite, the cheapest first, each with its CPU time and the kills that it adds."""
    baselines, left = result.results.baselines, set(result.kills[suite])
    traced = [test for test in result.tests[suite] if test.name in baselines]
    for test in sorted(traced, key=lambda test: baselines[test.name].cpu_s):
        added = left & result.results.kills[test.name]
        left -= added
        yield test, baselines[test.name].cpu_s, len(added)


def runs(every: list[Mutant], sample: list[Mutant], options: Options) -> None:
    """Writes the file from which `cargo sim select` takes the quick runs."""
    result = score.measure(every, sample, ("unit", "all-sim"), options)
    added = _added_kills(result, "all-sim")
    killers = {test.name.removeprefix(RUN): kills for test, _, kills in added if kills and test.name.startswith(RUN)}
    head = (
        f"# Of {len(sample)} mutants, those that each run kills and that no unit test or cheaper run kills.\n"
        "# `tests/reach/run choose runs` writes this file, and `cargo sim select` reads it.\n\n"
    )
    KILLS.write_text(head + "".join(f"{run:<42} {kills:>3}\n" for run, kills in sorted(killers.items())))
    print(f"{len(killers)} runs add {sum(killers.values())} kills; written to {KILLS.relative_to(ROOT)}")


def tests(every: list[Mutant], sample: list[Mutant], options: Options) -> None:
    """Prints the tier that each slow test over TCP belongs in."""
    result = score.measure(every, sample, ("unit", "sim", "all-tcp"), options)
    basic = {f"metaq:{line.split('|')[1].strip()}" for line in BASIC.read_text().splitlines() if "|" in line}
    print(f"{'tier':<5} {'CPU s':>6} {'kills':>5}  test")
    for test, cpu_s, kills in _added_kills(result, "all-tcp"):
        if cpu_s >= SLOW_CPU_S:
            tier = "quick" if test.name in basic or cpu_s <= kills * CPU_S_FOR_A_KILL else "long"
            print(f"{tier:<5} {cpu_s:>6.1f} {kills:>5}  {test.name}")
