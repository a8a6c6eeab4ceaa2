#!/usr/bin/env -S python3 -B
"""Measures one broker with a bucket. `costs`: packing, and reads from afar. `scale`: very many messages."""

import argparse
import tempfile
from pathlib import Path

from harness import process, toolchain
from harness.bucket import costs, readers, scale


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("what", choices=["costs", "scale"])
    add("--binary", type=Path, default=toolchain.REPOSITORY / "target/release/metaq", metavar="PATH")
    add("--rounds", type=int, default=5, metavar="N", help="of each figure (default: 5)")
    add("--mib", type=int, default=1024, metavar="N", help="costs: the size of the messages' bodies (default: 1024)")
    add("--messages", type=int, default=10**9, metavar="N", help="scale: how many are sent (default: 10^9)")
    add("--minutes", type=float, default=60, metavar="N", help="scale: sending ends after this time (default: 60)")
    options = parser.parse_args()
    process.clean_up_at_exit()
    with tempfile.TemporaryDirectory(prefix="metaq-bucket-") as folder:
        binary, directory = options.binary.resolve(), Path(folder)
        if options.what == "costs":
            print("| what | figure | target |\n| --- | --- | --- |")
            for row in costs.measure(binary, directory, options.mib, options.rounds):
                print(f"| {' | '.join(row)} |", flush=True)
            for row in readers.measure(binary, directory, options.mib):
                print(f"| {' | '.join(row)} |", flush=True)
        else:
            few, many = scale.measure(binary, directory, options.messages, options.minutes, options.rounds)
            print("| what | few | many | ratio |\n| --- | --- | --- | --- |")
            for name in few:
                print(f"| {name} | {few[name]:,.1f} | {many[name]:,.1f} | {many[name] / few[name]:.2f} |")


if __name__ == "__main__":
    main()
