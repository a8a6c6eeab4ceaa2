"""One `metaq up` whose bucket is measured."""

import json
import os
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..process import Child, free_port, wait_until

SEGMENT_BYTES = 128 << 20
WAIT_SECONDS = 600
# A segment goes as soon as the bucket has it.
EXPIRING = {"fileReservedTime": "0", "deleteWhen": ";".join(map(str, range(24))), "cleanResourceInterval": "1000"}


class Broker:
    def __init__(self, binary: Path, data: Path, settings: Mapping[str, str]) -> None:
        self.binary = str(binary)
        self.data = data
        self.settings = {"mappedFileSizeCommitLog": str(SEGMENT_BYTES), "diskSpaceEnoughBytes": "1", **settings}
        self.nameserver = f"127.0.0.1:{free_port()}"
        self.child: Child

    def flags(self) -> list[str]:
        return [f"--set={key}={value}" for key, value in self.settings.items()]

    def start(self) -> float:
        """Returns the seconds until it was ready."""
        ports = ["--nameserver", self.nameserver, "--broker", "127.0.0.1:0", "--http", "off", "--grpc", "off"]
        argv, began = [self.binary, "up", "--data", str(self.data), *ports, *self.flags()], time.monotonic()
        self.child = Child("metaq", argv, f"{self.data}.log")
        while "\nready" not in self.child.output():
            if not self.child.alive():
                raise RuntimeError(f"the broker did not start: {self.child.tail()}")
            time.sleep(0.001)
        return time.monotonic() - began

    def restart(self) -> float:
        self.child.stop()
        return self.start()

    def argv(self, *words: object) -> list[str]:
        return [self.binary, *map(str, words), "-n", self.nameserver]

    def run(self, *words: object) -> str:
        done = subprocess.run(self.argv(*words), capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"`metaq {' '.join(map(str, words))}` failed: {done.stderr.strip()}")
        return done.stdout

    def json(self, *words: object) -> Any:
        return json.loads(self.run(*words, "--json"))

    def status(self, key: str) -> int:
        return int(self.json("tier", "status")[0][key])

    def settle(self) -> None:
        """Waits until the bucket has everything."""
        self.run("tier", "flush", "--timeout", f"{WAIT_SECONDS}s")

    def await_expiry(self) -> None:
        """The segment that is being written stays, and the next may exist already."""
        wait_until(lambda: len(self.segments()) <= 2, WAIT_SECONDS, "segments to expire")
        time.sleep(3)

    def segments(self) -> list[Path]:
        return [path for path in (self.data / "commitlog").iterdir() if path.name.isdigit()]

    def memory(self) -> int:
        """Anonymous bytes."""
        status = Path(f"/proc/{self.child.pid}/status").read_text()
        return int(status.partition("RssAnon:")[2].split()[0]) << 10

    def cpu_seconds(self, main_thread: bool = False) -> float:
        pid = self.child.pid
        fields = Path(f"/proc/{pid}/{f'task/{pid}/' if main_thread else ''}stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
