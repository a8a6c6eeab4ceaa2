"""Builds tests, and runs them one to a process."""

import contextlib
import json
import math
import os
import resource
import signal
import subprocess
import tempfile
import threading
import time
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "target" / "reach"
JSON = ("--message-format", "json-render-diagnostics")
MEMORY_BYTES = 6 << 30
OUTPUT_CHARS = 1 << 24
WATCH_EVERY_S = 0.2

# Set at a signal. The tests have process groups of their own, and so do not get it.
INTERRUPTED = threading.Event()


@dataclass(frozen=True)
class Limits:
    """A test that exceeds them hangs, which counts as a failure."""

    cpu_s: float = 600
    wall_s: float = 600


@dataclass(frozen=True)
class Outcome:
    passed: bool
    wall_s: float
    # With that of the servers that the test has waited for.
    cpu_s: float
    output: str


@dataclass(frozen=True)
class Test:
    name: str
    command: tuple[str, ...]
    # The folder of its package, in which cargo would run it.
    folder: Path
    stdin: str = ""

    def build(self) -> str:
        """Changes when the test is built again."""
        return str(os.stat(self.command[0]).st_mtime_ns)

    def run(self, variables: dict[str, str], limits: Limits) -> Outcome:
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch:
            given, said = Path(scratch, "stdin"), Path(scratch, "stdout")
            given.write_text(self.stdin)
            own = {"TMPDIR": scratch, "CARGO_MANIFEST_DIR": str(self.folder)}
            began = time.monotonic()
            with given.open() as stdin, said.open("w") as stdout:
                process = subprocess.Popen(
                    self.command,
                    cwd=self.folder,
                    env=os.environ | own | variables,
                    stdin=stdin,
                    stdout=stdout,
                    stderr=stdout,
                    process_group=0,
                )
            cpu_s = _wait(process, limits)
            with said.open(errors="replace") as output:
                return Outcome(process.returncode == 0, time.monotonic() - began, cpu_s, output.read(OUTPUT_CHARS))


def _wait(process: subprocess.Popen[bytes], limits: Limits) -> float:
    """Returns its CPU time. The servers that it has started end with it."""
    with contextlib.suppress(ProcessLookupError):
        resource.prlimit(process.pid, resource.RLIMIT_CPU, (math.ceil(limits.cpu_s), math.ceil(limits.cpu_s)))
        resource.prlimit(process.pid, resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
    deadline = time.monotonic() + limits.wall_s
    # The process stays a zombie until `wait4`, so that no other process gets its id.
    waiter = threading.Thread(target=os.waitid, args=(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT))
    waiter.start()
    while waiter.is_alive() and time.monotonic() < deadline and not INTERRUPTED.is_set():
        waiter.join(WATCH_EVERY_S)
    os.killpg(process.pid, signal.SIGKILL)
    waiter.join()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if INTERRUPTED.is_set():
        raise KeyboardInterrupt
    return usage.ru_utime + usage.ru_stime


def output_of(*command: str, folder: Path = ROOT) -> list[str]:
    return subprocess.run(command, cwd=folder, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def listed(executable: str, *flags: str) -> list[str]:
    # A scenario's line begins with its seeds.
    lines = output_of(executable, "--list", *flags)
    return [line.removesuffix(": test").split()[-1] for line in lines if line.endswith(": test")]


def built_tests(root: Path, *targets: str) -> dict[str, Test]:
    """Builds tests of the workspace, those of the long tier too. A name begins with its target: `lib:`, `metaq:`."""
    tests = {}
    for built in map(json.loads, output_of("cargo", "test", "--workspace", "--no-run", *targets, *JSON, folder=root)):
        if not built.get("executable") or not built["profile"]["test"]:
            continue
        folder = Path(built["manifest_path"]).parent
        target = "lib" if folder == root and built["target"]["kind"] == ["lib"] else built["target"]["name"]
        for path in listed(built["executable"]):
            name = f"{target}:{path}"
            tests[name] = Test(name, (built["executable"], "--include-ignored", "--exact", path), folder)
    return tests


def save_log(name: str, output: str) -> Path:
    path = FOLDER / "logs" / f"{name.replace(':', '-').replace(' ', '-')}.log"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(output)
    return path
