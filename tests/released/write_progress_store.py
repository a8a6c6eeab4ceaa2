#!/usr/bin/env python3
"""Usage: write_progress_store.py METAQ OUT_FOLDER

Writes progress.tar.gz: the folder of a killed `metaq up`. `Orders` has two messages from the first delay level, of
which `delayOffset.json` counts only the first. The commit of the group `billing` past both is only in the journal.
"""

import sys
import tarfile
import tempfile
from pathlib import Path

from write_store import Connection, Server, until, up, without_owner


def deliver_and_commit(broker: Connection, body: str, end: int) -> None:
    broker.send("Orders", body, DELAY=1)
    until(lambda: int(broker.call(30, topic="Orders", queueId=0)["offset"]) == end)
    broker.call(15, consumerGroup="billing", topic="Orders", queueId=0, commitOffset=end)


def fill(server: Server, data: Path) -> None:
    broker = Connection(server.printed["broker"])
    server.tool("topic", "create", "Orders", "-q", "1")
    server.tool("group", "create", "billing")
    deliver_and_commit(broker, "saved", 1)
    delays = data / "config/delayOffset.json"
    until(lambda: delays.exists() and "countedTo" in delays.read_text())
    deliver_and_commit(broker, "only in the log", 2)


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        server = up(metaq, Path(folder), 0, "flushConsumerOffsetInterval=600000", "flushDelayOffsetInterval=3000")
        try:
            fill(server, Path(folder))
        finally:
            server.process.kill()
            server.process.wait()
        with tarfile.open(Path(out) / "progress.tar.gz", "w:gz") as archive:
            archive.add(folder, ".", filter=without_owner)


if __name__ == "__main__":
    main(*sys.argv[1:])
