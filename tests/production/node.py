"""One metaq process on its host, with a disk of its own."""

import json
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from harness.process import Child

from .network import Host

STOP_SECONDS = 45


class Node:
    def __init__(self, host: Host, line: Sequence[str], settings: Mapping[str, str], disk_mib: int) -> None:
        """`line` is the node's start line. The settings reach it through the environment."""
        self.host = host
        self.name = host.name
        self.line = line
        self.environment = {"NO_COLOR": "1", **{f"METAQ_SET_{key}": value for key, value in settings.items()}}
        self.disk = host.home / "disk"
        self.data = self.disk / "metaq-data"
        self.child: Child | None = None
        self.disk.mkdir()
        host.run("mount", "-t", "tmpfs", "-o", f"size={disk_mib}m", "disk", str(self.disk))

    def start(self, binary: Path) -> None:
        if self.child:
            raise RuntimeError(f"{self.name} runs already")
        arguments = list(self.line[1:])
        if "--secure-dir" in arguments and "--secure-dir" not in self.host.run(str(binary), "up", "--help"):
            arguments = self._with_settings_for_secure_dir(arguments)
        argv = ["env", f"--chdir={self.disk}", str(binary), *arguments]
        self.child = self.host.start("metaq", argv, self.environment)

    def stop(self) -> None:
        """SIGTERM, which has to end it with exit code 0."""
        child, self.child = self.child, None
        if child:
            child.stop(STOP_SECONDS)
            if code := child.wait(0):
                raise RuntimeError(f"{self.name} ended with {code} at SIGTERM: {child.tail()}")

    def kill(self) -> None:
        child, self.child = self.child, None
        if child:
            child.kill()

    def run(self, *words: str) -> str:
        """Runs a `metaq` command on its host, with its settings."""
        return self.host.run("env", *(f"{key}={value}" for key, value in self.environment.items()), "metaq", *words)

    def wipe(self) -> None:
        shutil.rmtree(self.host.outside(self.data))

    def expect_no_exit(self) -> None:
        if self.child and not self.child.alive():
            child, self.child = self.child, None
            raise AssertionError(f"{self.name} ended by itself: {child.tail()}")

    def fill_disk(self, percent: int) -> None:
        """Writes a foreign file that leaves the disk so full."""
        self.free_disk()
        usage = shutil.disk_usage(self.host.outside(self.disk))
        size = min(usage.total * percent // 100 - usage.used, usage.free)
        if size <= 0:
            raise RuntimeError(f"the disk of {self.name} is {percent}% full already")
        self.host.run("fallocate", "--length", str(size), str(self.disk / "filler"))

    def free_disk(self) -> None:
        self.host.outside(self.disk / "filler").unlink(missing_ok=True)

    def save_disk(self) -> None:
        """Copies the disk to the host's home, where it outlasts the host."""
        self.free_disk()
        source = f"{self.host.outside(self.disk)}/."
        subprocess.run(["cp", "--archive", "--sparse=always", source, self.disk], check=False)

    def _with_settings_for_secure_dir(self, arguments: list[str]) -> list[str]:
        """The same line for a release that is older than `--secure-dir`."""
        at = arguments.index("--secure-dir")
        folder = Path(arguments[at + 1])
        admin = {"username": "admin", "password": (folder / "admin.secret").read_text().strip()}
        settings = {
            "tls.server.mode": "enforcing",
            "tls.server.certPath": folder / "cert.pem",
            "tls.server.keyPath": folder / "key.pem",
            "tls.enable": "true",
            "tls.client.trustCertPath": folder / "ca.pem",
            "innerCredentialsFile": folder / "inner.json",
            "authenticationEnabled": "true",
            "authorizationEnabled": "true",
            "initAuthenticationUser": json.dumps(admin),
            "brokerIP1": self.name,
        }
        return [*arguments[:at], *arguments[at + 2 :], *(f"--set={key}={value}" for key, value in settings.items())]
