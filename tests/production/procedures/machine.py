"""A host on which the manual's `sudo` lines can run, with a stand-in for systemd."""

import contextlib
import os
import shlex
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from threading import Event, Lock

from harness.process import Child

from ..deployment import LIMIT_SECONDS
from ..network import Host
from ..node import STOP_SECONDS
from ..traffic import in_background

DATA = Path("/var/lib/metaq/node")
ETC = Path("/etc/metaq")
HAPROXY_CFG = "/etc/haproxy/haproxy.cfg"
# A slowed node runs for a tenth of the time.
RUN_SECONDS, REST_SECONDS = 0.01, 0.09

# What the lines write below these folders stays on the host. The overlay hides the host's own files for names.
OWN_FOLDERS = """
mkdir .etc .etc-work
cp /etc/resolv.conf /etc/hosts /etc/nsswitch.conf .etc
mount -t overlay -o lowerdir=/etc,upperdir=$PWD/.etc,workdir=$PWD/.etc-work overlay /etc
mount -t tmpfs -o mode=755 none /usr/local/bin
mount -t tmpfs -o mode=755 none /var/log
mount -t tmpfs -o mode=755,size=${1}m disk /var/lib
"""


class Machine:
    """It runs one service: a node, or HAProxy."""

    def __init__(self, host: Host, disk_mib: int) -> None:
        self.host = host
        self.name = host.name
        self.service: Child | None = None
        self._freezing = Lock()
        host.run("sh", "-ec", OWN_FOLDERS, "sh", str(disk_mib))

    def file(self, path: Path) -> Path:
        return self.host.outside(path)

    def systemctl(self, words: list[str]) -> None:
        match words:
            case ["daemon-reload"]:
                pass
            case ["start", "metaq-node"] | ["enable", "--now", "metaq-node"]:
                self.start()
            case ["stop", "metaq-node"] | ["disable", "--now", "metaq-node"]:
                self.stop()
            case ["restart", "metaq-node"]:
                self.stop()
                self.start()
            case ["restart", "haproxy"]:
                self.kill()
                self.host.run("haproxy", "-c", "-f", HAPROXY_CFG)
                self.service = self.host.start("haproxy", ["haproxy", "-W", "-db", "-f", HAPROXY_CFG])
                self.service.wait_for("Loading success", LIMIT_SECONDS)
            case ["reload", "haproxy"]:
                self.host.run("haproxy", "-c", "-f", HAPROXY_CFG)
                self._signal(signal.SIGUSR2)
            case _:
                raise AssertionError(f"the test has no stand-in for `systemctl {' '.join(words)}`")

    def start(self) -> None:
        """Returns once the node is ready, as with `Type=notify`."""
        (self.service or self.launch()).wait_for("\nready", LIMIT_SECONDS)

    def launch(self) -> Child:
        """Starts the node as its installed unit says."""
        unit = assignments(self.file(Path("/etc/systemd/system/metaq-node.service")).read_text())
        environment = assignments(self.file(Path(unit["EnvironmentFile"])).read_text())
        user, folder = unit["User"], f"/var/lib/{unit['StateDirectory']}"
        self.host.run("install", "-d", "-o", user, "-g", user, "-m", unit["StateDirectoryMode"], folder)
        argv = ["setpriv", "--reuid", user, "--regid", user, "--clear-groups", "--pdeathsig", "KILL"]
        argv += ["env", "-i", "--chdir=/", "NO_COLOR=1", *(f"{key}={value}" for key, value in environment.items())]
        for word in shlex.split(unit["ExecStart"]):
            argv += environment[word[1:]].split() if word.startswith("$") else [word]
        self.service = self.host.start("metaq", argv)
        return self.service

    def stop(self) -> None:
        """SIGTERM, which has to end the service with exit code 0."""
        if service := self.service:
            service.stop(STOP_SECONDS)
            self.service = None
            if code := service.wait(0):
                raise RuntimeError(f"{self.name} ended with {code} at SIGTERM: {service.tail()}")

    def kill(self) -> None:
        service, self.service = self.service, None
        if service:
            service.kill()

    def lose_disk(self) -> None:
        self.kill()
        self.host.run("rm", "-rf", str(DATA.parent))

    def _signal(self, number: int) -> None:
        if (service := self.service) and service.alive():
            with contextlib.suppress(ProcessLookupError):
                os.kill(service.pid, number)

    def expect_no_exit(self) -> None:
        if (service := self.service) and not service.alive():
            self.service = None
            raise AssertionError(f"{self.name} ended by itself: {service.tail()}")

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        with self._freezing:
            self._signal(signal.SIGSTOP)
            try:
                yield
            finally:
                self._signal(signal.SIGCONT)

    @contextlib.contextmanager
    def slowed(self) -> Iterator[None]:
        """Also slows a service that starts within the block."""
        ended = Event()

        def brake() -> None:
            while not ended.wait(RUN_SECONDS):
                with self.frozen():
                    time.sleep(REST_SECONDS)

        thread = in_background(brake)
        try:
            yield
        finally:
            ended.set()
            thread.join()


def assignments(text: str) -> dict[str, str]:
    """Of a unit or an environment file."""
    pairs = (line.split("=", 1) for line in text.splitlines() if "=" in line and not line.startswith("#"))
    return {key: value.strip('"') for key, value in pairs}
