"""Runs tests and simulations one to a process, with the switch and the trace of src/env/scoring.rs."""

import contextlib
import json
import os
import signal
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# A test that takes longer hangs, which counts as a failure.
LIMIT_S = 600
FOLDER = ROOT / "target" / "reach"
JSON = ("--message-format", "json-render-diagnostics")


@dataclass(frozen=True)
class Outcome:
    passed: bool
    seconds: float
    # Each mark or `bug N` that was reached, with the arguments of the processes that got there.
    reached: dict[str, list[list[str]]]
    output: str


@dataclass(frozen=True)
class Test:
    name: str
    command: tuple[str, ...]
    # The folder of its package, in which cargo would run it.
    folder: Path

    def run(self, bug: int | None = None, limit_s: float = LIMIT_S) -> Outcome:
        with tempfile.NamedTemporaryFile("r") as trace, tempfile.TemporaryFile("w+", errors="replace") as output:
            variables = os.environ | {"METAQ_TEST_TRACE": trace.name, "METAQ_TEST_BUG": "" if bug is None else str(bug)}
            began = time.monotonic()
            process = subprocess.Popen(
                self.command,
                cwd=self.folder,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                process_group=0,
            )
            passed = _wait(process, limit_s)
            reached: dict[str, list[list[str]]] = {}
            for name, arguments in map(json.loads, trace):
                reached.setdefault(name, []).append(arguments)
            output.seek(0)
            return Outcome(passed, time.monotonic() - began, reached, output.read())


def _wait(process: subprocess.Popen[bytes], limit_s: float) -> bool:
    """Whether it ends well in time. The servers that it has started end with it."""
    try:
        return process.wait(limit_s) == 0
    except subprocess.TimeoutExpired:
        return False
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def output_of(*command: str) -> list[str]:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def all_tests() -> dict[str, Test]:
    """Builds the tests of `cargo test --workspace`. Their names begin with their target: `lib:`, `metaq:`, ..."""
    tests = {}
    for built in map(json.loads, output_of("cargo", "test", "--workspace", "--no-run", *JSON)):
        if not built.get("executable") or not built["profile"]["test"]:
            continue
        folder = Path(built["manifest_path"]).parent
        target = "lib" if folder == ROOT and built["target"]["kind"] == ["lib"] else built["target"]["name"]
        for line in output_of(built["executable"], "--list"):
            if line.endswith(": test"):
                # A scenario's line begins with its seeds.
                path = line.removesuffix(": test").split()[-1]
                name = f"{target}:{path}"
                tests[name] = Test(name, (built["executable"], "--exact", path), folder)
    return tests


def optimized_simulator() -> str:
    """Builds what `cargo sim` runs, and returns its path."""
    lines = output_of("cargo", "build", "--profile", "sweep", "-p", "sim", "--no-default-features", *JSON)
    return next(str(built["executable"]) for built in map(json.loads, lines) if built.get("executable"))
