"""Debian's Docker, unpacked into the cache of tests/interop. Nothing is installed, so no service starts."""

import os
import shutil
from pathlib import Path

from harness import toolchain

from ..checks import run

PROGRAMS = ["docker.io", "containerd", "runc", "tini", "iptables"]
# What the programs load, beyond the libraries of iproute2 and nftables.
LIBRARIES = ["libdevmapper1.02.1", "libseccomp2", "libip4tc2", "libip6tc2", "libnetfilter-conntrack3", "libnfnetlink0"]


def environment() -> list[str]:
    """The variables with which a command finds these programs first, as arguments of `env`."""
    root: Path = toolchain.cache() / "docker"
    if not root.exists():
        _unpack(root)
    programs = [f"{root}/usr/bin", f"{root}/usr/sbin", os.environ["PATH"]]
    libraries = [str(folder) for folder in root.glob("**/lib/*-linux-*")]
    (extensions,) = root.glob("usr/lib/*-linux-*/xtables")
    return [f"PATH={':'.join(programs)}", f"LD_LIBRARY_PATH={':'.join(libraries)}", f"XTABLES_LIBDIR={extensions}"]


def _unpack(root: Path) -> None:
    draft = root.with_suffix(".new")
    shutil.rmtree(draft, ignore_errors=True)
    draft.mkdir(parents=True)
    run(["apt-get", "update", "-qq"])
    run(["env", f"--chdir={draft}", "apt-get", "download", *PROGRAMS, *LIBRARIES])
    for package in list(draft.glob("*.deb")):
        run(["dpkg", "--extract", str(package), str(draft)])
        package.unlink()
    # An installation makes this link with update-alternatives.
    (draft / "usr/sbin/iptables").symlink_to("iptables-nft")
    draft.rename(root)
