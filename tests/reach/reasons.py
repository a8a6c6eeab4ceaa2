"""survivors.txt: the mutants that no test has to kill, and why."""

import sys

from .runs import ROOT

PATH = ROOT / "tests/reach/survivors.txt"
KINDS = ("equivalent", "speed", "wording")


def parse(text: str) -> dict[str, str]:
    """An indented line is the reason for the mutants above it. Raises ValueError for a bad line."""
    reasons: dict[str, str] = {}
    waiting: list[str] = []
    for number, line in enumerate(text.splitlines(), start=1):
        if not line.strip() or line.startswith("#"):
            continue
        if not line[0].isspace():
            waiting.append(line.rstrip())
            continue
        kind, _, why = line.strip().partition(":")
        if kind not in KINDS or not why or not waiting:
            raise ValueError(f"line {number}: below mutants, expected one of {', '.join(KINDS)}, a colon and why")
        reasons.update(dict.fromkeys(waiting, line.strip()))
        waiting.clear()
    if waiting:
        raise ValueError(f"the last mutant has no reason: {waiting[-1]}")
    return reasons


def read() -> dict[str, str]:
    try:
        return parse(PATH.read_text(encoding="utf-8-sig"))
    except ValueError as error:
        sys.exit(f"error: {PATH.relative_to(ROOT)}: {error}")
