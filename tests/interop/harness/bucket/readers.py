"""What many readers of the bucket download, for each byte that they read."""

import base64
import json
import os
import socket
import struct
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .broker import EXPIRING, Broker
from .costs import Row

QUEUES = 64
BODY_BYTES = 1000
PULL_MESSAGE = 11
HAS_SUBSCRIPTION = 4
# What is read, the queues, the groups, and whether each queue has a thread of its own.
CASES = [
    ("one group, 32 queues at once", 32, 1, True),
    ("one group, 64 queues at once", 64, 1, True),
    ("four groups at different offsets, 32 queues", 32, 4, True),
    ("one reader of 64 queues in turn", 64, 1, False),
]


class Reader:
    """Pulls 32 messages at a time."""

    def __init__(self, address: str, queue: int, offsets: range) -> None:
        host, port = address.rsplit(":", 1)
        self.stream = socket.create_connection((host, int(port))).makefile("rwb")
        self.queue, self.offset, self.end = queue, offsets.start, offsets.stop
        self.bytes = 0

    def pull(self) -> bool:
        """False once it is done."""
        fields = {"consumerGroup": "readers", "topic": "Wide", "queueId": self.queue, "queueOffset": self.offset}
        fields |= {"maxMsgNums": 32, "sysFlag": HAS_SUBSCRIPTION, "subscription": "*", "expressionType": "TAG"}
        fields |= {"commitOffset": 0, "suspendTimeoutMillis": 0, "subVersion": 0}
        texts = {key: str(value) for key, value in fields.items()}
        header = json.dumps({"code": PULL_MESSAGE, "language": "JAVA", "opaque": 1, "flag": 0, "extFields": texts})
        self.stream.write(struct.pack(">II", 4 + len(header), len(header)) + header.encode())
        self.stream.flush()
        total, header_len = struct.unpack(">II", self.stream.read(8))
        response = json.loads(self.stream.read(header_len))
        self.bytes += len(self.stream.read(total - 4 - header_len))
        self.offset = int(response["extFields"]["nextBeginOffset"])
        return self.offset < self.end

    def read_all(self) -> None:
        while self.pull():
            pass


def measure(binary: Path, directory: Path, mib: int) -> Iterator[Row]:
    broker = Broker(binary, directory / "readers", {"tieredStoreUrl": f"file://{directory}/bucket"})
    broker.start()
    broker.run("topic", "create", "Wide", "--queues", QUEUES)
    count = (mib << 20) // BODY_BYTES
    lines = b"".join(base64.b64encode(os.urandom(BODY_BYTES * 3 // 4)) + b"\n" for _ in range(count))
    subprocess.run(broker.argv("send", "Wide"), input=lines, stdout=subprocess.DEVNULL, check=True)
    broker.settings |= EXPIRING
    broker.restart()
    broker.await_expiry()
    for name, queues, groups, is_at_once in CASES:
        broker.restart()
        address = broker.json("cluster", "list")[0]["address"]
        # Three quarters have surely left the disk.
        each = count // QUEUES * 3 // 4 // groups
        parts = [range(group * each, (group + 1) * each) for group in range(groups)]
        readers = [Reader(address, queue, part) for queue in range(queues) for part in parts]
        _read(readers, is_at_once)
        ratio = broker.status("bytesRead") / sum(reader.bytes for reader in readers)
        yield f"downloaded for each byte read: {name}", f"{ratio:.2f}", "< 3"
    broker.child.stop()


def _read(readers: list[Reader], is_at_once: bool) -> None:
    if is_at_once:
        with ThreadPoolExecutor(len(readers)) as pool:
            list(pool.map(Reader.read_all, readers))
        return
    while readers:
        readers = [reader for reader in readers if reader.pull()]
