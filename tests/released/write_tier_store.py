"""Has a released metaq write the fixture of a store with a bucket that tests/metaq/tier/restoring.rs opens.

Usage: write_tier_store.py METAQ OUT_DIR

Writes tier.tar.gz: the data folder of a broker that was killed, and the folder that is its bucket.
"""

import json
import sys
import tarfile
import tempfile
from pathlib import Path

from write_store import Connection, until, up, without_owner

EXPIRED = ["fileReservedTime=0", "cleanResourceInterval=100", "deleteWhen=" + ";".join(map(str, range(24)))]


def fill(metaq: str, folder: Path) -> None:
    data, url = folder / "data", f"tieredStoreUrl=file://{folder}/bucket"
    server = up(metaq, data, 0, url)
    server.tool("topic", "create", "Orders", "--queues", "1", "--attribute", "reserve.time=876000")
    broker = Connection(server.printed["broker"])
    for n in range(100):
        broker.send("Orders", f"{n:0600}")
    server.tool("tier", "flush")
    server.stop()

    server = up(metaq, data, 0, url, *EXPIRED)
    until(lambda: not (data / "commitlog" / f"{32768:020}").exists())
    server.stop()

    server = up(metaq, data, 0, url)
    try:
        broker = Connection(server.printed["broker"])
        broker.call(200, json.dumps({"groupName": "billing"}).encode())
        broker.call(15, consumerGroup="billing", commitOffset=7, topic="Orders", queueId=0)
        broker.half("undecided", "pg")
        broker.send("Reminders", "timed", TIMER_DELAY_SEC=5)
        server.tool("tier", "flush")
        until(lambda: any("@billing" in saved.read_text() for saved in data.glob("config/consumerOffset.json")))
    finally:
        server.process.kill()
        server.process.wait()


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        fill(metaq, Path(folder))
        with tarfile.open(Path(out) / "tier.tar.gz", "w:gz") as archive:
            archive.add(folder, ".", filter=without_owner)


if __name__ == "__main__":
    main(*sys.argv[1:])
