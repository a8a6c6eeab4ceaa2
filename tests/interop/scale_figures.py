#!/usr/bin/env -S python3 -B
"""Measures three nodes with failover. `topics`: a very large table. `groups`: many replica groups."""

import argparse
import tempfile
from pathlib import Path

from harness import process, toolchain
from harness.scale import groups, topics


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("what", choices=["topics", "groups"])
    add("--binary", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH")
    add("--rounds", type=int, default=5, metavar="N", help="of each comparison (default: 5)")
    add("--topics", type=int, default=99_000, metavar="N", help="topics: how many are created (default: 99,000)")
    add("--seconds", type=float, default=8, metavar="S", help="topics: the length of a round (default: 8)")
    add("--groups", type=int, default=30, metavar="N", help="groups: how many each node runs (default: 30)")
    options = parser.parse_args()
    process.clean_up_at_exit()
    with tempfile.TemporaryDirectory(prefix="metaq-scale-") as folder:
        binary, directory = options.binary.resolve(), Path(folder)
        if options.what == "topics":
            rows = topics.measure(binary, directory, options.topics, options.rounds, options.seconds)
        else:
            rows = groups.measure(binary, directory, options.groups, options.rounds)
        print("| what | figure |\n| --- | --- |")
        for what, figure in rows:
            print(f"| {what} | {figure} |", flush=True)


if __name__ == "__main__":
    main()
