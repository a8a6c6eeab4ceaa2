"""What the command line asks of the comparisons with peers, and the file of their raw figures."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any


class Journal:
    """A JSON array with an object for each measured turn. The file is whole after each."""

    def __init__(self, path: Path | None) -> None:
        self.path = path
        self.lines: list[str] = []

    def add(self, setup: str, row: str, server: str, turn: Any) -> None:
        self.lines.append(json.dumps({"setup": setup, "row": row, "server": server, **asdict(turn)}))
        if self.path:
            self.path.write_text("[\n" + ",\n".join(self.lines) + "\n]\n")


@dataclass(frozen=True)
class Plan:
    rounds: int
    seconds: float
    # The longest warm-up of a new JVM.
    warmup: float
    # Further metaq binaries.
    before: list[Path]
    # Keys of `MAKES`.
    only: list[str]
    rates: list[int]
    fsync_rate: int
    picture: Path | None
    journal: Journal

    @property
    def rewarmup(self) -> float:
        """The longest warm-up of a warm JVM with another load."""
        return self.warmup / 6
