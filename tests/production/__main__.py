"""The command line of tests/production/run."""

import argparse
import os
import shutil
import sys
import time
from dataclasses import replace
from pathlib import Path

from harness import toolchain
from harness.report import Report

from . import bucket, commands, cuts, figures, keep, lite, procedures, rate_figures, soak, standby_figures, teams, trial
from .bucket import servers
from .cases import CASES, MANUAL, SHORT
from .cuts import rows
from .deployment import Plan, hosts_for
from .folder import in_folder
from .load import Shape
from .matrix import cells, delivery, events, new_groups

# What provides each program: a Debian package, or a toolchain.
FOR_HOSTS = {"ip": "iproute2", "nft": "nftables", "haproxy": "haproxy", "nsenter": "util-linux"}
FOR_CLIENTS = {"java": "JDK 25", "mvn": "Maven 3.10"}
FOR_SOAK = FOR_HOSTS | FOR_CLIENTS | {"curl": "curl"}
FOR_BUCKET = FOR_SOAK | {"openssl": "openssl"}
FOR_LONG_LINK = {"wirefilter": "vde2"}
FOR_MATRIX = FOR_HOSTS | FOR_CLIENTS | {"go": "Go 1.27", "node": "Node 26", "npm": "npm"}
ROUTE_POLL_SECONDS = 30


def main() -> int:
    match sys.argv[1:]:
        case ["fault", directory, *words]:
            if error := keep.order(Path(directory), words):
                sys.exit(f"error: {error}")
            return 0
        case ["up", *words]:
            options, action, programs = up_parser().parse_args(words), up, FOR_HOSTS
        case ["soak", *words]:
            options, action, programs = soak_parser().parse_args(words), play_soak, FOR_SOAK
        case ["bucket", *words]:
            options, action, programs = bucket_parser().parse_args(words), play_bucket, FOR_BUCKET
        case ["commands", *words]:
            options, action, programs = parse_for_commands(words), play_commands, FOR_HOSTS | FOR_CLIENTS
        case ["cuts", *words]:
            options, action, programs = parse_for_cuts(words), play_cuts, FOR_HOSTS | FOR_CLIENTS
        case ["lite", *words]:
            parser = common_parser("tests/production/run lite", "Lite topics at two replica groups, with elections.")
            options, action, programs = parser.parse_args(words), play_lite, FOR_HOSTS | FOR_CLIENTS
        case ["matrix", "delivery", *words]:
            options, action, programs = parse_for_delivery(words), play_delivery, FOR_MATRIX
        case ["matrix", *words]:
            options, action, programs = parse_for_matrix(words), play_matrix, FOR_MATRIX
        case ["procedures", *words]:
            options, action = parse_for_procedures(words), play_procedures
            has_standby = any(run.needs_standby for run in options.runs)
            programs = FOR_BUCKET | FOR_LONG_LINK if has_standby else FOR_BUCKET
        case ["standby", *words]:
            options, action, programs = parse_for_standby(words), measure_standby, FOR_HOSTS | FOR_LONG_LINK
        case ["rates", *words]:
            options, action, programs = parse_for_rates(words), measure_rates, FOR_HOSTS | FOR_CLIENTS
        case ["teams", *words]:
            parser = common_parser("tests/production/run teams", "One user floods and leaks, and another team goes on.")
            options, action, programs = parser.parse_args(words), play_teams, FOR_HOSTS | FOR_CLIENTS
        case words:
            options, action, programs = parse_for_cases(words), play_cases, FOR_HOSTS | FOR_CLIENTS
    if problem := lacking(options, programs):
        sys.exit(f"error: {problem}")
    return in_folder("metaq-production-", options.keep, lambda folder: action(options, folder))


def play_cases(options: argparse.Namespace, folder: Path) -> int:
    # The hosts reach no registry.
    toolchain.java_sdk()
    toolchain.python_sdk()
    shape = Shape(options.clients, options.rate, options.size, options.spread)
    report, outcomes, began = Report(), [], time.monotonic()
    for name in options.cases:
        case = CASES[name] if options.hold is None else replace(CASES[name], hold_seconds=options.hold)
        if case.starts_with_old_binary and not options.old:
            report.skip(trial.TARGET, name, "all", "needs --from OLD_BINARY")
            continue
        its_plan = plan(options, case.service_address, options.old if case.starts_with_old_binary else None)
        its_plan = replace(its_plan, settings={**case.settings, **its_plan.settings})
        if outcome := trial.play(name, case, its_plan, shape, report, folder / name):
            outcomes.append(outcome)
    print(f"{figures.by_case(outcomes)}\n")
    print(f"took {time.monotonic() - began:.0f} s", file=sys.stderr)
    code: int = report.close()
    return code


def play_soak(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    toolchain.python_sdk()
    extent, report = soak.Extent(options.minutes, options.elect_every, options.audit_rate, options.rate), Report()
    soak.play(plan(options, options.service_address, None), extent, report, folder)
    code: int = report.close()
    return code


def play_bucket(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    servers.install(options.server)
    report = Report()
    bucket.play(plan(options, options.service_address, None), options.server, options.times, report, folder)
    code: int = report.close()
    return code


def play_commands(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    report = Report()
    names = commands.matching(options.cases or ["*"])
    commands.play(names, plan(options, options.service_address, old=None), report, folder)
    code: int = report.close()
    return code


def play_cuts(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    toolchain.python_sdk()
    report = Report()
    names = rows.matching(options.rows or (rows.SHORT if options.short else ["*"]))
    cuts.play(names, plan(options, service_address=True, old=None), report, folder)
    code: int = report.close()
    return code


def play_lite(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    toolchain.python_sdk()
    report = Report()
    lite.play(plan(options, service_address=True, old=None), report, folder)
    code: int = report.close()
    return code


def play_matrix(options: argparse.Namespace, folder: Path) -> int:
    extent = new_groups.Extent(cells.matching(options.cells or ["*"]), options.seconds, options.rate)
    report = Report()
    new_groups.play(plan(options, service_address=True, old=None), extent, report, folder)
    code: int = report.close()
    return code


def play_delivery(options: argparse.Namespace, folder: Path) -> int:
    rows = cells.matching(options.cells or (delivery.SHORT_CELLS if options.short else ["*"]), cells.RELEASED)
    columns = events.matching(options.event or (delivery.SHORT_EVENTS if options.short else ["*"]))
    report = Report()
    delivery.play(plan(options, service_address=True, old=options.old), rows, columns, report, folder)
    code: int = report.close()
    return code


def play_procedures(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    report, runs = Report(), []
    for run in options.runs:
        if run.needs_last_release and not options.old:
            report.skip(trial.TARGET, run.name, "all", "needs --from OLD_BINARY")
        else:
            runs.append(run)
    procedures.play(runs, plan(options, service_address=True, old=options.old), options.old_commit, report, folder)
    code: int = report.close()
    return code


def measure_standby(options: argparse.Namespace, folder: Path) -> int:
    parts = options.parts or list(standby_figures.PARTS)
    extent = standby_figures.Extent(options.seconds, options.size)
    standby_figures.play(parts, plan(options, False, None), extent, folder)
    return 0


def measure_rates(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    its_plan = replace(plan(options, True, None), groups=len(rate_figures.BROKERS))
    rate_figures.play(its_plan, options.rates or rate_figures.RATES, options.seconds, folder)
    return 0


def play_teams(options: argparse.Namespace, folder: Path) -> int:
    toolchain.java_sdk()
    toolchain.python_sdk()
    report = Report()
    teams.play(plan(options, False, None), report, folder)
    code: int = report.close()
    return code


def up(options: argparse.Namespace, folder: Path) -> int:
    its_plan = replace(plan(options, options.service_address, options.old), groups=options.groups)
    with hosts_for(its_plan, folder) as deployment:
        deployment.start()
        keep.keep(deployment)
    return 0


def plan(options: argparse.Namespace, service_address: bool, old: Path | None) -> Plan:
    binary = options.binary.resolve()
    return Plan(binary, old.resolve() if old else binary, service_address, options.disk, dict(options.set))


def lacking(options: argparse.Namespace, programs: dict[str, str]) -> str | None:
    if os.geteuid() != 0:
        return "only root can make the hosts' namespaces; run this with sudo"
    if packages := [package for program, package in programs.items() if not shutil.which(program)]:
        return f"programs are missing; install {', '.join(packages)}"
    for binary in filter(None, (options.binary, options.old)):
        if not os.access(binary, os.X_OK):
            return f"no binary at {binary}; build one with `cargo build --release`"
    return None


def common_parser(program: str, description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=program, description=description)
    add = parser.add_argument
    release = toolchain.REPOSITORY / "target/release/metaq"
    add(
        "--binary",
        type=Path,
        default=release,
        metavar="PATH",
        help="the binary under test (default: the release build)",
    )
    add("--from", type=Path, dest="old", metavar="OLD_BINARY", help="what the nodes run before an upgrade")
    add("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting of all nodes")
    add("--disk", type=count, default=1024, metavar="MIB", help="each node's disk, in memory (default: 1024)")
    add("--keep", action="store_true", help="keep the logs, also if nothing failed")
    return parser


def up_parser() -> argparse.ArgumentParser:
    parser = common_parser("tests/production/run up", "Start the set-up without clients, and keep it until Ctrl-C.")
    add = parser.add_argument
    add("--groups", type=count, default=1, metavar="N", help="replica groups; HAProxy serves three (default: 1)")
    add("--service-address", action="store_true", help="put the nodes behind HAProxy")
    return parser


def soak_parser() -> argparse.ArgumentParser:
    parser = common_parser("tests/production/run soak", "Mixed load and elections; fails if anything grows or is lost.")
    add = parser.add_argument
    add("--minutes", type=rate, default=60, metavar="N", help="how long the load lasts (default: 60)")
    add("--elect-every", type=rate, default=5, metavar="MINUTES", help="the time between elections (default: 5)")
    add("--audit-rate", type=rate, default=2000, metavar="N", help="the audits' sends a second (default: 2000)")
    add("--rate", type=rate, default=10, metavar="N", help="sends a second of each foreign producer (default: 10)")
    add("--service-address", action="store_true", help="put the nodes behind HAProxy")
    return parser


def bucket_parser() -> argparse.ArgumentParser:
    parser = common_parser("tests/production/run bucket", "A backlog in a real S3 server, and a restore from it.")
    add = parser.add_argument
    add("server", choices=servers.PACKAGES, help="micromamba installs it; rclone speaks TLS")
    add("--times", type=rate, default=8, metavar="N", help="how many times a node's disk is sent (default: 8)")
    add("--service-address", action="store_true", help="put the nodes behind HAProxy")
    return parser


def parse_for_commands(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run commands", "Commands that are killed, or run with a host down.")
    parser.add_argument("cases", nargs="*", metavar="CASE", help="such as pause-killed or '*-host-down' (default: all)")
    parser.add_argument("--service-address", action="store_true", help="put the nodes behind HAProxy")
    options = parser.parse_intermixed_args(words)
    if unknown := [pattern for pattern in options.cases if not commands.matching([pattern])]:
        parser.error(f"no such case: {', '.join(unknown)}; there are {', '.join(commands.matching(['*']))}")
    return options


def parse_for_cuts(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run cuts", "Cut single links behind the balancer, and stop hosts.")
    parser.add_argument("rows", nargs="*", metavar="ROW", help="such as one-master-all or '*-8081' (default: all)")
    parser.add_argument("--short", action="store_true", help=f"only {', '.join(rows.SHORT)}")
    options = parser.parse_intermixed_args(words)
    if unknown := [pattern for pattern in options.rows if not rows.matching([pattern])]:
        parser.error(f"no such row: {', '.join(unknown)}; there are {', '.join(rows.ROWS)}")
    if options.short and options.rows:
        parser.error("give either rows or --short")
    return options


def parse_for_matrix(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run matrix", "Every client's kinds of consumers, at three replica groups.")
    add = parser.add_argument
    add("cells", nargs="*", metavar="CELL", help="such as node-push, or a pattern such as '*-simple' (default: all)")
    add("--seconds", type=rate, default=30, metavar="S", help="how long each phase sends (default: 30)")
    add("--rate", type=rate, default=2, metavar="N", help="steady sends a second to each topic, at most (default: 2)")
    options = parser.parse_intermixed_args(words)
    if unknown := [pattern for pattern in options.cells if not cells.matching([pattern])]:
        parser.error(f"no such cell: {', '.join(unknown)}; there are {', '.join(cell.name for cell in cells.ALL)}")
    return options


def parse_for_delivery(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run matrix delivery", "Released clients fail messages amid each event.")
    add = parser.add_argument
    add("cells", nargs="*", metavar="CELL", help="such as cpp-push, or a pattern such as 'go-*' (default: all)")
    add("--event", action="append", metavar="NAME", help="such as drain, or a pattern; repeatable (default: all)")
    add("--short", action="store_true", help=f"only {' and '.join(delivery.SHORT_EVENTS)}, with a few clients")
    options = parser.parse_intermixed_args(words)
    if unknown := [pattern for pattern in options.cells if not cells.matching([pattern], cells.RELEASED)]:
        parser.error(f"no such cell: {', '.join(unknown)}; there are {', '.join(it.name for it in cells.RELEASED)}")
    if unknown := [pattern for pattern in options.event or [] if not events.matching([pattern])]:
        parser.error(f"no such event: {', '.join(unknown)}; there are {', '.join(it.name for it in events.ALL)}")
    return options


def parse_for_procedures(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run procedures", "The manual's procedures, with the lines of its pages.")
    add = parser.add_argument
    add("names", nargs="*", metavar="NAME", help="such as new-ca, or a pattern such as '*-slow-a' (default: all)")
    add("--short", action="store_true", help=f"only {' and '.join(procedures.SHORT)}")
    add("--from-commit", dest="old_commit", default="HEAD", metavar="REV", help="has the `deploy` folder of OLD_BINARY")
    options = parser.parse_intermixed_args(words)
    if unknown := [pattern for pattern in options.names if not procedures.matching([pattern])]:
        names = ", ".join(procedure.name for procedure in procedures.PROCEDURES)
        parser.error(f"no such procedure: {', '.join(unknown)}; there are {names}")
    options.runs = procedures.matching(options.names or (procedures.SHORT if options.short else ["*"]))
    return options


def parse_for_rates(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run rates", "Measures how close consumers come to their group's rate.")
    parser.add_argument("rates", nargs="*", type=count, metavar="RATE", help="messages a second (default: 100 5000)")
    parser.add_argument("--seconds", type=count, default=60, help="of each measurement (default: 60)")
    return parser.parse_args(words)


def parse_for_standby(words: list[str]) -> argparse.Namespace:
    parser = common_parser("tests/production/run standby", "Measure a standby's lag, its cost, and a lossy link.")
    add, parts = parser.add_argument, ", ".join(standby_figures.PARTS)
    add("parts", nargs="*", metavar="PART", help=f"default: all of {parts}")
    add("--seconds", type=rate, default=50, metavar="S", help="how long `lag` and `lossy` measure (default: 50)")
    add("--size", type=count, default=1024, metavar="BYTES", help="of a message's body (default: 1024)")
    options = parser.parse_intermixed_args(words)
    if unknown := [part for part in options.parts if part not in standby_figures.PARTS]:
        parser.error(f"no such part: {', '.join(unknown)}; there are {parts}")
    return options


def parse_for_cases(words: list[str]) -> argparse.Namespace:
    about = "Faults of three secure nodes under foreign clients. `tests/production/run up` only starts the set-up."
    parser = common_parser("tests/production/run", about)
    add = parser.add_argument
    add("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(CASES)}")
    add("--short", action="store_true", help=f"only {' and '.join(SHORT)}; --clients 3 --spread 0 --hold 10")
    add("--manual", action="store_true", help="the cases whose pauses the manual gives")
    add("--clients", type=count, default=6, metavar="N", help="producers, and consumers, of each library (default: 6)")
    add("--rate", type=rate, default=5, metavar="N", help="sends a second of each producer, at most (default: 5)")
    add("--size", type=count, default=200, metavar="BYTES", help="of a message's body (default: 200)")
    add("--spread", type=seconds, default=ROUTE_POLL_SECONDS, metavar="S", help="clients start over it (default: 30)")
    add("--hold", type=seconds, metavar="S", help="a fault lasts at least so long (default: by case, mostly 60)")
    if parser.parse_intermixed_args(words).short:
        parser.set_defaults(clients=3, spread=0, hold=10)
    options = parser.parse_intermixed_args(words)
    if unknown := [name for name in options.cases if name not in CASES]:
        parser.error(f"no such case: {', '.join(unknown)}; there are {', '.join(CASES)}")
    if not options.old and any(CASES[name].starts_with_old_binary for name in options.cases):
        parser.error("an upgrade needs --from OLD_BINARY")
    chosen = options.cases or (MANUAL if options.manual else SHORT if options.short else CASES)
    options.cases = list(dict.fromkeys(chosen))
    return options


def setting(text: str) -> tuple[str, str]:
    key, value = text.split("=", 1)
    return key, value


def count(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def rate(text: str) -> float:
    if not float(text) > 0:
        raise argparse.ArgumentTypeError("must be above 0")
    return float(text)


def seconds(text: str) -> float:
    if not float(text) >= 0:
        raise argparse.ArgumentTypeError("must be at least 0")
    return float(text)


if __name__ == "__main__":
    sys.exit(main())
