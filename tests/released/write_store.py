"""Has a released metaq write the fixtures that tests/metaq/released.rs opens.

Usage: write_store.py METAQ OUT_DIR

Writes stopped.tar.gz and killed.tar.gz. Each is the data folder of `metaq up --slaves 1`
after a promotion, with every kind of state that the current format version has.
"""

import json
import socket
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ANY = "127.0.0.1:0"
# Small files, and retention that does not reach a fixture in any later year.
SETTINGS = """mappedFileSizeCommitLog=16384
mappedFileSizeConsumeQueue=400
maxHashSlotNum=64
maxIndexNum=64
fileReservedTime=876000
messageDelayLevel=1s 60s
recallMessageEnable=true
flushConsumerOffsetInterval=100
flushDelayOffsetInterval=100
transactionTimeOut=3600000
"""
COMMIT, ROLLBACK = 8, 12
# More than the numbers from which changes go to a journal beside the table's file.
TOPICS, GROUPS = 1034, 266


class Connection:
    """A remoting connection that ignores the server's own requests."""

    def __init__(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        self.stream = socket.create_connection((host, int(port)), timeout=30).makefile("rwb")
        self.body = b""  # of the last response

    def call(self, code: int, body: bytes = b"", /, **fields: object) -> dict[str, str]:
        ext = {key: str(value) for key, value in fields.items()}
        header = {"code": code, "language": "JAVA", "version": 475, "opaque": 1, "flag": 0, "extFields": ext}
        text = json.dumps(header).encode()
        self.stream.write(struct.pack(">II", 4 + len(text) + len(body), len(text)) + text + body)
        self.stream.flush()
        while True:
            length, size = struct.unpack(">II", self.stream.read(8))
            frame, size = self.stream.read(length - 4), size & 0xFFFFFF
            response, self.body = json.loads(frame[:size]), frame[size:]
            if response["flag"] & 1:
                break
        if response["code"] != 0:
            raise RuntimeError(f"request {code}: {response}")
        return dict(response.get("extFields") or {})

    def send(self, topic: str, body: str, /, **properties: object) -> dict[str, str]:
        text = "".join(f"{key}\x01{value}\x02" for key, value in properties.items())
        fields = {"a": "pg", "b": topic, "c": "TBW102", "d": 1, "e": 0, "f": 0, "g": 1, "h": 0, "i": text}
        return self.call(310, body.encode(), **fields)

    def half(self, body: str, group: str) -> dict[str, str]:
        return self.send("Payments", body, TRAN_MSG="true", PGROUP=group, UNIQ_KEY=body)

    def end(self, half: dict[str, str], decision: int) -> None:
        place = {"tranStateTableOffset": half["queueOffset"], "commitLogOffset": position(half)}
        self.call(37, producerGroup="pg", commitOrRollback=decision, **place)


class Server:
    """A server process, and the addresses that it printed."""

    def __init__(self, metaq: str, *arguments: str) -> None:
        self.metaq = metaq
        self.process = subprocess.Popen([metaq, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if self.process.stdin:
            self.process.stdin.close()
        self.printed: dict[str, str] = {}
        for line in self.process.stdout or []:
            if line.startswith("ready"):
                return
            self.printed[line.split()[0]] = line.split()[1].rstrip(",")
        raise RuntimeError(f"{arguments} did not start")

    def tool(self, *arguments: str) -> str:
        return subprocess.check_output([self.metaq, *arguments, "-n", self.printed["nameserver"]], text=True)

    def listed(self, *arguments: str) -> Any:
        return json.loads(self.tool(*arguments, "--json"))

    def stop(self) -> None:
        self.process.terminate()
        if self.process.wait() != 0:
            raise RuntimeError("a server did not stop cleanly")


def position(sent: dict[str, str]) -> int:
    return int(sent["msgId"][-16:], 16)


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.1)


def sets(*more: str) -> list[str]:
    return [word for pair in [*SETTINGS.splitlines(), *more] for word in ("--set", pair)]


def up(metaq: str, data: Path, slaves: int, *more: str) -> Server:
    listen = ["--nameserver", ANY, "--broker", ANY]
    return Server(metaq, "up", "--data", str(data), "--slaves", str(slaves), *listen, *sets(*more))


def give_up_a_transaction(metaq: str, data: Path) -> None:
    server = up(metaq, data, 1, "transactionTimeOut=0", "transactionCheckInterval=100", "transactionCheckMax=1")
    broker = Connection(server.printed["broker"])
    broker.call(34, json.dumps({"clientID": "silent", "producerDataSet": [{"groupName": "silent"}]}).encode())
    broker.half("given up", "silent")
    until(lambda: int(broker.call(30, topic="TRANS_CHECK_MAX_TIME_TOPIC", queueId=0)["offset"]))
    time.sleep(2)
    server.stop()


def promote_the_slave(metaq: str, data: Path) -> None:
    """Leaves one message that only the old master has: it is parked at the next start."""
    server = up(metaq, data, 0, "brokerRole=ASYNC_MASTER")
    Connection(server.printed["broker"]).send("Payments", "only on the old master")
    server.stop()
    # A pipe cannot be written, so changed settings go to the overrides.
    unwritable = ["-c", "/dev/stdin"]
    nameserver = Server(metaq, "nameserver", *unwritable, "--listen", ANY, "--data", str(data))
    place = ["-n", nameserver.printed["nameserver"], "--listen", ANY, "--data", str(data / "slave-1")]
    slave = Server(metaq, "broker", *unwritable, *place, "--broker-id", "1", *sets("brokerName=broker-a"))
    time.sleep(2)
    nameserver.tool("broker", "promote", "broker-a", "--yes", "--force")
    Connection(slave.printed["broker"]).call(25, b"transactionCheckMax=7")
    Connection(nameserver.printed["nameserver"]).call(318, b"maxBrokers=77")
    slave.stop()
    nameserver.stop()


def fill(server: Server, data: Path) -> None:
    broker = Connection(server.printed["broker"])
    nameserver = Connection(server.printed["nameserver"])
    nameserver.call(100, namespace="fixture", key="key", value="value")
    nameserver.call(318, b"scanNotActiveBrokerInterval=4321")
    broker.call(25, b"maxMessageSize=12345")
    server.tool("audit", "run", "--topic", "Audit", "--history", str(data / "history"), "--seconds", "1", "--rate", "5")

    server.tool("topic", "create", "Orders", "-q", "2", "--order", "-a", "deduplication.window=600000")
    orders = [
        broker.send("Orders", f"order {n} ".ljust(300, "."), TAGS="paid", KEYS=f"key-{n}", UNIQ_KEY=f"U{n}", n=n)
        for n in range(100)
    ]
    server.tool("send", "Compressed", "x" * 5000, "--queue", "0")
    broker.send("Deleted", "deleted")
    server.tool("topic", "delete", "Deleted", "--yes")

    server.tool("group", "create", "billing", "--retries", "3")
    broker.call(15, consumerGroup="billing", topic="Orders", queueId=0, commitOffset=60)
    broker.call(36, offset=position(orders[0]), group="billing", delayLevel=-1, maxReconsumeTimes=3)
    server.tool("group", "create", "rewound")
    broker.call(15, consumerGroup="rewound", topic="Orders", queueId=0, commitOffset=90)
    server.tool("group", "reset", "rewound", "Orders", "--queue", "0", "--to", "10", "--yes")

    # These can take a minute, so they come before the lock and the waiting messages, which last only that long.
    topic = {"defaultTopic": "TBW102", "readQueueNums": 1, "writeQueueNums": 1, "perm": 6, "order": "false"}
    for n in range(TOPICS):
        broker.call(17, topic=f"Many{n}", topicFilterType="SINGLE_TAG", **topic)
    for n in range(GROUPS):
        broker.call(200, json.dumps({"groupName": f"many{n}"}).encode())

    queue = {"topic": "Orders", "brokerName": "broker-a", "queueId": 1}
    # A promoted broker grants no lock for 41 s.
    time.sleep(45)
    broker.call(41, json.dumps({"clientId": "holder", "consumerGroup": "billing", "mqSet": [queue]}).encode())

    broker.end(broker.half("committed", "pg"), COMMIT)
    broker.end(broker.half("rolled back", "pg"), ROLLBACK)
    broker.half("open", "pg")

    broker.send("Later", "level, delivered", DELAY=1)
    broker.send("Later", "timer, delivered", TIMER_DELAY_MS=1000)
    until(lambda: broker.call(30, topic="Later", queueId=0)["offset"] == "2")
    # These wait when the broker ends, and are overdue when a test opens the folder.
    broker.call(36, offset=position(orders[1]), group="billing", delayLevel=2, maxReconsumeTimes=3)
    broker.send("Later", "level, waiting", DELAY=2)
    broker.send("Later", "timer, waiting", TIMER_DELAY_SEC=60, UNIQ_KEY="WAITING")
    recalled = broker.send("Later", "timer, recalled", TIMER_DELAY_SEC=60, UNIQ_KEY="RECALLED")
    broker.call(370, producerGroup="pg", topic="Later", recallHandle=recalled["recallHandle"])

    # Offsets and delay progress are saved, and the slave has copied them.
    time.sleep(3)
    broker.call(17, topic="Last", topicFilterType="SINGLE_TAG", **topic)
    server.tool("group", "create", "last", "--retries", "5")
    broker.send("Last", "last", KEYS="last")
    if broker.call(30, topic="Later", queueId=0)["offset"] != "2":
        raise RuntimeError("a message that should wait was delivered")


def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


def main(metaq: str, out: str) -> None:
    for name in ["stopped", "killed"]:
        with tempfile.TemporaryDirectory() as folder:
            data = Path(folder)
            give_up_a_transaction(metaq, data)
            promote_the_slave(metaq, data)
            server = up(metaq, data, 1)
            try:
                fill(server, data)
                if name == "stopped":
                    server.stop()
            finally:
                server.process.kill()
                server.process.wait()
            with tarfile.open(Path(out) / f"{name}.tar.gz", "w:gz") as archive:
                archive.add(data, ".", filter=without_owner)


if __name__ == "__main__":
    main(*sys.argv[1:])
