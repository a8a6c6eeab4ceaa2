#!/usr/bin/env python3
"""Usage: write_accounts_store.py METAQ OUT_FOLDER

Writes accounts.tar.gz: the folder of a killed `metaq up`. In `Orders`, the group `seeker` has missed two messages and
has a provisional position. `Again` was created again under the groups `billing` and `everyone`, which broadcasts. The
start of `billing` in the missing topic `Later` is only in the journal.
"""

import json
import sys
import tarfile
import tempfile
import time
from pathlib import Path

from write_store import Connection, Server, up, without_owner

# More than the number from which changes go to a journal beside the table's file.
STARTS = 300


def heartbeat(broker: Connection, group: str, topics: list[str], **kind: str) -> None:
    subscriptions = [{"topic": topic, "subString": "*", "subVersion": 1} for topic in topics]
    member = {"groupName": group, "subscriptionDataSet": subscriptions, **kind}
    broker.call(34, json.dumps({"clientID": "writer", "consumerDataSet": [member]}).encode())


def pull(broker: Connection, group: str, topic: str, offset: int) -> None:
    fixed = {"queueId": 0, "sysFlag": 20, "commitOffset": 0, "suspendTimeoutMillis": 0, "subVersion": 0}
    broker.call(11, consumerGroup=group, topic=topic, queueOffset=offset, maxMsgNums=1, subscription="*", **fixed)


def fill(server: Server) -> None:
    broker = Connection(server.printed["broker"])
    for number in range(5):
        broker.send("Orders", str(number))
    pull(broker, "seeker", "Orders", 0)
    pull(broker, "seeker", "Orders", 3)

    broker.send("Again", "old")
    heartbeat(broker, "billing", ["Again", *(f"Missing{number}" for number in range(STARTS))])
    heartbeat(broker, "everyone", ["Again"], messageModel="BROADCASTING")
    server.tool("topic", "delete", "Again", "--yes")
    for body in ["new", "newer"]:
        broker.send("Again", body)
    time.sleep(12)
    heartbeat(broker, "billing", ["Later"])


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        server = up(metaq, Path(folder), 0)
        try:
            fill(server)
        finally:
            server.process.kill()
            server.process.wait()
        with tarfile.open(Path(out) / "accounts.tar.gz", "w:gz") as archive:
            archive.add(folder, ".", filter=without_owner)


if __name__ == "__main__":
    main(*sys.argv[1:])
