"""The command line."""

import argparse
import subprocess
import sys

from . import marks, score


def main() -> None:
    parser = argparse.ArgumentParser(prog="tests/reach/run", description="Measures what the tests reach and find.")
    parser.add_argument("--jobs", type=int, default=4, help="tests at the same time (default: 4)")
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("marks", help="check that the tests in sim/marks.txt reach their marks")
    find = commands.add_parser("find", help="list the unit tests and tests over TCP that reach a mark")
    find.add_argument("mark")
    find.add_argument("--only", default="", metavar="TEXT", help="try only tests whose names contain this")
    scoring = commands.add_parser("score", help="switch each blind bug on, and report what finds it")
    scoring.add_argument("bugs", type=int, nargs="*", help="their numbers (default: all in src/)")
    scoring.add_argument("--sweep", type=float, metavar="MINUTES", help="score a sweep in place of the tests")
    args = parser.parse_args()
    if args.jobs < 1:
        parser.error("--jobs must be 1 or more")

    if args.command == "marks":
        marks.check(args.jobs)
    elif args.command == "find":
        marks.find(args.mark, args.only, args.jobs)
    elif args.sweep is None:
        score.score_tests(_bugs(args.bugs), args.jobs)
    elif args.sweep > 0:
        score.score_sweep(_bugs(args.bugs), args.sweep, args.jobs)
    else:
        parser.error("--sweep must be above 0")


def _bugs(chosen: list[int]) -> list[int]:
    planted = score.planted()
    if not planted:
        sys.exit("error: src/ has no call of `blind_bug`; tests/reach/README.md says how to plant one")
    if unknown := sorted(set(chosen) - set(planted)):
        sys.exit(f"error: src/ has no bug {unknown[0]}")
    return sorted(set(chosen)) or planted


try:
    main()
except subprocess.CalledProcessError as error:
    sys.exit(f"error: `{' '.join(error.cmd)}` failed")
except KeyboardInterrupt:
    sys.exit(130)
