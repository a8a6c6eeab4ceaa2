"""The binary on a test host, confined as in the image: an unprivileged user, no shell, and only its volumes."""

import shlex
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

from harness.process import Child
from production.network import Host

from .checks import run
from .node import Node

HOME = "/var/lib/metaq"
# What an engine provides, and the libraries of a dynamically linked build.
FROM_HOST = ("/proc", "/dev", "/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf", "/lib", "/lib64")


class Container(Node):
    def __init__(
        self, name: str, host: Host, binary: Path, mounts: Mapping[str, Path], environment: Mapping[str, str], user: int
    ) -> None:
        self.name = name
        self.host = host
        root = host.home / f"{name}.root"
        sources = {path: Path(path) for path in FROM_HOST if Path(path).exists()}
        sources |= {"/bin/metaq": binary, "/setpriv": Path(str(shutil.which("setpriv"))), **mounts}
        script = []
        for path, source in sources.items():
            target = root / path.lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            if source.is_dir():
                target.mkdir()
            else:
                target.touch()
            script.append(shlex.join(["mount", "--rbind", str(source), str(target)]))
        host.run("sh", "-e", stdin="\n".join(script))
        variables = [f"{key}={value}" for key, value in {"PATH": "/bin", "HOME": HOME, **environment}.items()]
        self._prefix = ["env", "--ignore-environment", *variables, str(shutil.which("chroot")), str(root), "/setpriv"]
        self._prefix += [f"--reuid={user}", f"--regid={user}", "--clear-groups", "--no-new-privs", "--pdeathsig=keep"]

    def start(self, arguments: Sequence[str]) -> Child:
        """Runs the entry point."""
        return self.host.start(self.name, [*self._prefix, "metaq", *arguments])

    def exec(self, *argv: str) -> str:
        return run([*self.host.prefix, *self._prefix, *argv])
