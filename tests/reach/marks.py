"""The marks that a unit test or a test over TCP reaches."""

import difflib
import re
import sys

from .runs import ROOT, built_tests
from .traces import reaching, trace

SHOWN = 5


def _named_tests() -> dict[str, str]:
    lines = (ROOT / "sim" / "marks.txt").read_text(encoding="utf-8-sig").splitlines()
    rows = [[cell.strip() for cell in line.split("|")] for line in lines if not line.startswith("#")]
    return {row[0]: row[2] for row in rows if len(row) == 3 and row[1] == "test"}


def check(jobs: int) -> None:
    """Exits unless each test that sim/marks.txt names reaches its mark."""
    tests = built_tests(ROOT)
    named = _named_tests()
    traces = trace({tests[name] for name in named.values() if name in tests}, jobs)
    findings = []
    for mark, name in named.items():
        if name not in tests:
            findings.append(f'"{mark}": there is no test {name}')
        elif mark not in traces[tests[name]].reached:
            findings.append(f'"{mark}": {name} does not reach it')
    if findings:
        sys.exit("\n".join(findings))
    print(f"{len(traces)} tests reach their {len(named)} marks")


def find(mark: str, only: str, jobs: int) -> None:
    """Prints lines for sim/marks.txt, that of the quickest test first."""
    known = re.findall(r'^ +"(.*)",$', (ROOT / "src/env/marks/list.rs").read_text(), re.MULTILINE)
    if mark not in known:
        [nearest] = difflib.get_close_matches(mark, known, n=1, cutoff=0)
        sys.exit(f'error: the product has no mark "{mark}"; the nearest is "{nearest}"')
    tests = [test for test in built_tests(ROOT).values() if test.folder == ROOT and only in test.name]
    found = reaching(mark, trace(tests, jobs))
    if not found:
        sys.exit(f'none of {len(tests)} tests reaches "{mark}"')
    for test in found[:SHOWN]:
        print(f"{mark} | test | {test.name}")
