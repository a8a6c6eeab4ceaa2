"""Programs from conda-forge, in the cache of tests/interop."""

import shutil
import subprocess
import sys
from pathlib import Path

from harness import toolchain


def install(package: str) -> Path:
    """Takes NAME=VERSION, and returns the folder of its programs."""
    prefix = toolchain.cache() / package.replace("=", "-")
    if not (prefix / "conda-meta/history").is_file():
        if not shutil.which("micromamba"):
            sys.exit(f"error: micromamba is missing; it installs {package} from conda-forge")
        create = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix)]
        subprocess.run([*create, "--override-channels", "--channel", "conda-forge", package], check=True)
    return Path(prefix / "bin")
