"""The image of deploy/package."""

import functools
from dataclasses import dataclass
from pathlib import Path

from ..checks import DEPLOY, run


@dataclass(frozen=True)
class Image:
    version: str
    archive: Path

    @property
    def name(self) -> str:
        return f"metaq:{self.version}"


@functools.cache
def pack(binary: Path, out: Path) -> Image:
    """The cases of a run share one image."""
    run([str(DEPLOY / "package"), "--binary", str(binary), "--no-deb", "--out", str(out)])
    (archive,) = out.glob("metaq-*-image-*.tar")
    return Image(run([str(binary), "--version"]).split()[1], archive)
