"""Has a released metaq write the fixture of POP state that tests/metaq/pop/state.rs opens.

Usage: write_pop_store.py METAQ OUT_DIR

Writes pop.tar.gz, the data folder of a broker that was killed. Its journal has every kind of operation but Expire.
"""

import json
import sys
import tarfile
import tempfile
import time
from pathlib import Path

from write_store import Connection, until, up, without_owner

QUEUE = {"topic": "Orders", "queueId": 0}


def receive(broker: Connection, group: str, count: int, invisible_ms: int, order: str = "false") -> str:
    """Returns the part that the batch's receipt handles share."""
    got = broker.call(200050, consumerGroup=group, maxMsgNums=count, invisibleTime=invisible_ms, order=order, **QUEUE)
    return f"0 {got['popTime']} {got['invisibleTime']} {got['reviveQid']} 0 broker-a 0"


def ack(broker: Connection, group: str, lease: str, offset: int) -> None:
    broker.call(200051, consumerGroup=group, extraInfo=f"{lease} {offset}", offset=offset, **QUEUE)


def has_dead_letter(broker: Connection) -> bool:
    broker.call(200054, consumerGroup="hopeless", **QUEUE)
    return broker.call(30, topic="%DLQ%hopeless", queueId=0)["offset"] == "1"


def fill(broker: Connection) -> None:
    for n in range(6):
        broker.send("Orders", str(n))
    lease = receive(broker, "cg", 4, 1000)
    ack(broker, "cg", lease, 1)
    ack(broker, "cg", lease, 3)
    broker.call(200053, consumerGroup="cg", extraInfo=f"{lease} 2", offset=2, invisibleTime=0, **QUEUE)
    broker.call(401, json.dumps({"topic": "Orders", "consumerGroup": "cg", "mode": "POP"}).encode())

    lease = receive(broker, "fifo", 3, 1000, "true")
    ack(broker, "fifo", lease, 0)
    ack(broker, "fifo", lease, 2)

    broker.call(200, json.dumps({"groupName": "hopeless", "retryMaxTimes": 0}).encode())
    receive(broker, "hopeless", 1, 1)
    until(lambda: has_dead_letter(broker))

    receive(broker, "pulls", 6, 1000)
    broker.call(15, consumerGroup="pulls", commitOffset=5, **QUEUE)
    # The offsets are saved.
    time.sleep(3)


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        server = up(metaq, Path(folder), 0)
        try:
            fill(Connection(server.printed["broker"]))
        finally:
            server.process.kill()
            server.process.wait()
        with tarfile.open(Path(out) / "pop.tar.gz", "w:gz") as archive:
            archive.add(folder, ".", filter=without_owner)


if __name__ == "__main__":
    main(*sys.argv[1:])
