"""The command line."""

import argparse
import signal
import subprocess
import sys

from . import marks, mutants, reasons, score
from .hunt import Options
from .mutants import Mutant
from .results import RESULTS
from .runs import INTERRUPTED
from .suites import README_SUITES, SUITES


def _positive(text: str) -> int:
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number of 1 or more")
    return int(text)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="tests/reach/run", description="Measures what the tests reach and find.")
    parser.add_argument("--jobs", type=_positive, default=4, metavar="N", help="tests at the same time (default: 4)")
    commands = parser.add_subparsers(dest="command", required=True)

    commands.add_parser("marks", help="check that the tests in sim/marks.txt reach their marks")

    find = commands.add_parser("find", help="list the unit tests and tests over TCP that reach a mark")
    find.add_argument("mark")
    find.add_argument("--only", default="", metavar="TEXT", help="try only tests whose names contain this")

    scoring = commands.add_parser("score", help="try the tests against mutants, and print those that survive")
    scoring.add_argument("paths", nargs="*", metavar="PATH", help="only mutants in these folders or files of src/")
    scoring.add_argument("--since", metavar="COMMIT", help="only mutants on lines that have changed since then")
    scoring.add_argument("--sample", type=_positive, metavar="N", help="only so many of those, drawn by the seed")
    scoring.add_argument("--seed", type=int, default=0, help="of the sample (default: 0)")
    suites = f"the tests to try, in this order (default: {' '.join(README_SUITES)})"
    scoring.add_argument("--suites", nargs="+", choices=SUITES, default=README_SUITES, help=suites)
    scoring.add_argument("--alone", action="store_true", help="one mutant in each run: slow, but none hides another")
    scoring.add_argument("--anew", action="store_true", help="forget the results of earlier commands")
    scoring.add_argument("--strict", action="store_true", help="fail if a survivor is not in survivors.txt")
    return parser


def _selected(every: list[Mutant], args: argparse.Namespace) -> list[Mutant]:
    if not (args.paths or args.since or args.sample):
        sys.exit(f"error: all {len(every)} mutants would take a day; give a PATH, --since or --sample")
    for path in args.paths:
        if not mutants.located(path).exists():
            sys.exit(f"error: src/ has no file or folder {path}")
        if not mutants.under(every, path):
            sys.exit(f"error: {path} has no mutants; tests/reach/mutants.py lists the folders of the core")
    selected = list({it: None for path in args.paths for it in mutants.under(every, path)}) or every
    if args.since:
        selected = mutants.changed_since(selected, args.since)
    return mutants.sample(selected, args.sample, args.seed) if args.sample else selected


def _score(args: argparse.Namespace) -> None:
    listed = reasons.read()
    every = mutants.find()
    selected = _selected(every, args)
    if not selected:
        print(f"no line with a mutant has changed since {args.since}")
        return
    if args.anew:
        RESULTS.unlink(missing_ok=True)
    result = score.measure(every, selected, list(dict.fromkeys(args.suites)), Options(args.jobs, args.alone))
    open_survivors = score.print_survivors(result, listed)
    score.print_table(result, listed)
    stale = sorted(listed.keys() - {it.name for it in every})
    for name in stale:
        print(f"warning: survivors.txt lists a mutant that is gone: {name}", file=sys.stderr)
    if args.strict and (open_survivors or stale):
        sys.exit(f"error: survivors that survivors.txt lacks: {open_survivors}; its stale lines: {len(stale)}")


def _interrupt(*_: object) -> None:
    INTERRUPTED.set()
    raise KeyboardInterrupt


def main() -> None:
    args = _parser().parse_args()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, _interrupt)
    match args.command:
        case "marks":
            marks.check(args.jobs)
        case "find":
            marks.find(args.mark, args.only, args.jobs)
        case "score":
            _score(args)


try:
    main()
except subprocess.CalledProcessError as error:
    sys.exit(f"error: `{' '.join(error.cmd[:8])}` failed")
except KeyboardInterrupt:
    sys.exit(130)
