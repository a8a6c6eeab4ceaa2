"""dockerd and containerd on a test host without a route out, with their own files, sockets and cgroup."""

import json
import secrets
import shutil
import sys
from pathlib import Path

from harness.process import wait_until
from production.network import Host

from ..checks import WAIT_SECONDS

# In the host's own /run. The path of a socket has at most 108 bytes.
STATE = "/run/engine"
SOCKET = f"unix://{STATE}/docker.sock"
CGROUPS = Path("/sys/fs/cgroup")

CONTAINERD_SETTINGS = """
version = 2
root = "{data}/containerd"
state = "{state}/containerd"
# The second one writes to /opt.
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
grpc.address = "{state}/containerd.sock"
"""


class Daemon:
    def __init__(self, host: Host) -> None:
        self._host = host
        self._data = host.home / "data"
        # As a relative name, it keeps the containers within the limits of the cgroup that runs the test.
        self._cgroup = f"metaq-test-{secrets.token_hex(4)}"
        self._hide_machine()
        self._write_settings()
        # All containers end with the first process of this PID namespace, also if the test is killed.
        first = ["unshare", "--pid", "--kill-child", "--mount-proc", "tini-static", "--"]
        both = "containerd --config containerd.toml & exec dockerd --config-file daemon.json"
        self._process = host.start("engine", [*first, "sh", "-c", both])

    def wait_until_ready(self) -> None:
        try:
            self._process.wait_for("API listen on", WAIT_SECONDS)
        except (RuntimeError, TimeoutError) as error:
            sys.exit(f"error: this machine refuses the Docker engine: {error}")

    def log(self) -> str:
        return str(self._process.output())

    def outside(self, path: str) -> Path:
        """Where other processes find a file of the engine's own mounts."""
        return Path(f"/proc/{self._process.pid}/root{path}")

    def close(self) -> None:
        self._process.kill()
        wait_until(self._remove_cgroups, WAIT_SECONDS, f"the end of the processes in the cgroup {self._cgroup}")
        shutil.rmtree(self._data, ignore_errors=True)

    def _hide_machine(self) -> None:
        """Hides the machine's name servers, and its sockets: Docker's default one is in /run."""
        files = {"resolv.conf": "nameserver 127.0.0.1\n", "hosts": f"127.0.0.1 localhost {self._host.name}\n"}
        for name, text in files.items():
            (self._host.home / name).write_text(text)
            self._host.run("mount", "--bind", name, f"/etc/{name}")
        self._host.run("mount", "-t", "tmpfs", "run", "/run")

    def _write_settings(self) -> None:
        settings = {
            "hosts": [SOCKET],
            "group": "root",
            "data-root": str(self._data / "docker"),
            "deprecated-key-path": str(self._data / "key.json"),
            "exec-root": f"{STATE}/docker",
            "pidfile": f"{STATE}/docker.pid",
            "containerd": f"{STATE}/containerd.sock",
            "exec-opts": ["native.cgroupdriver=cgroupfs"],
            "cgroup-parent": self._cgroup,
            # Otherwise containers get public name servers.
            "dns": ["127.0.0.1"],
        }
        (self._host.home / "daemon.json").write_text(json.dumps(settings))
        (self._host.home / "containerd.toml").write_text(CONTAINERD_SETTINGS.format(data=self._data, state=STATE))

    def _remove_cgroups(self) -> bool:
        """Says whether all are gone. The kernel keeps a cgroup until its last process has ended."""
        try:
            for parent in list(CGROUPS.rglob(self._cgroup)):
                for child in parent.iterdir():
                    if child.is_dir():
                        child.rmdir()
                parent.rmdir()
        except OSError:
            return False
        return True
