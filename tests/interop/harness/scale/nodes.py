"""What both measurements ask of three nodes."""

import json
from pathlib import Path
from typing import Any

from ..compare.loads import cpu_seconds
from ..failover.trio import Trio

Row = tuple[str, str]


def cpu_of(trio: Trio) -> float:
    return sum(cpu_seconds(member.process.pid) for member in trio.members)


def largest_megabytes(trio: Trio) -> float:
    """The anonymous memory of the node that has the most."""
    lines = (line for it in trio.members for line in Path(f"/proc/{it.process.pid}/status").read_text().splitlines())
    return max(int(line.split()[1]) for line in lines if line.startswith("RssAnon:")) * 1024 / 1e6


def produce(trio: Trio, topic: str, *options: str) -> dict[str, Any]:
    measured: dict[str, Any] = json.loads(trio.tool("bench", "produce", "--topic", topic, "--json", *options))[
        "produce"
    ]
    if measured["errors"] or not measured["messages"]:
        raise RuntimeError(f"{measured['messages']} messages, error codes {measured['errors']}")
    return measured
