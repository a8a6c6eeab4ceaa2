"""The command line of tests/deploy/run."""

import argparse
import contextlib
import os
import sys
from pathlib import Path

from harness import toolchain
from harness.report import Report
from production.folder import in_folder

from . import (
    chart_node_ports,
    chart_own_secret,
    chart_pod_down,
    chart_recover,
    chart_release,
    chart_rollback,
    chart_secure,
    chart_values,
    compose,
    compose_released,
    docker_run,
    testcontainers,
)

CASES = {
    "compose": {
        "docker-run": docker_run.case,
        "one-node": compose.one_node,
        "three-nodes": compose.three_nodes,
        "released-volumes": compose_released.case,
        "testcontainers": testcontainers.case,
    },
    "chart": {
        "values": chart_values.case,
        "secure": chart_secure.case,
        "own-secret": chart_own_secret.case,
        "node-ports": chart_node_ports.case,
        "pod-down": chart_pod_down.case,
        "rollback": chart_rollback.case,
        "recover": chart_recover.case,
        "release": chart_release.case,
    },
}


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/deploy/run", description="Run the deployment files on test hosts.")
    release = toolchain.REPOSITORY / "target/release/metaq"
    parser.add_argument("part", choices=CASES)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="default: all of that part")
    parser.add_argument("--binary", type=Path, default=release, metavar="FILE", help="default: the release build")
    parser.add_argument("--keep", action="store_true", help="keep the logs, also if nothing failed")
    options = parser.parse_intermixed_args()
    if unknown := [name for name in options.cases if name not in CASES[options.part]]:
        parser.error(f"no such case: {', '.join(unknown)}; there are {', '.join(CASES[options.part])}")
    if not os.access(options.binary, os.X_OK):
        parser.error(f"no binary at {options.binary}; build one with `cargo build --release`")
    return in_folder("metaq-deploy-", options.keep, lambda folder: play(options, folder))


def play(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    report = Report()
    cases = CASES[options.part]
    for name in dict.fromkeys(options.cases or cases):
        with contextlib.ExitStack() as stack:
            report.run_in_turn(options.part, name, cases[name](stack, options.binary.resolve(), folder / name))
    code: int = report.close()
    return code


if __name__ == "__main__":
    sys.exit(main())
