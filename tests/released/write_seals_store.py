#!/usr/bin/env python3
"""Usage: write_seals_store.py METAQ OUT_FOLDER

Writes seals.tar.gz: the data folder of a killed `metaq up`, without its checkpoint and queue table. The log has a
message of the lite topic `room`, `order` with the property amount=100, and last a batch of `debit` and `credit`.
"""

import struct
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from write_store import without_owner

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "interop"))
from harness import remoting

NAMESERVER = "127.0.0.1:29876"
BROKER = "127.0.0.1:29911"
SETTINGS = {
    "mappedFileSizeCommitLog": 16384,
    "mappedFileSizeConsumeQueue": 400,
    "maxHashSlotNum": 64,
    "maxIndexNum": 64,
    "grpcServerPort": 0,
}
STEPS = ["topic create Chat --type lite --queues 1", "topic create Orders --queues 1", "send Chat hello --lite room"]
SEND_MESSAGE_V2, SEND_BATCH_MESSAGE = 310, 320
LEFT_OUT = ("ballast", "checkpoint", "queueTable")


def send(code: int, properties: str, body: bytes) -> None:
    fields = {"a": "shop", "b": "Orders", "c": "TBW102", "d": 1, "e": 0, "f": 0, "g": 1, "h": 0, "i": properties}
    remoting.call(BROKER, code, fields | {"m": str(code == SEND_BATCH_MESSAGE).lower()}, body)


def item(body: bytes) -> bytes:
    return struct.pack(">5i", 22 + len(body), 0, 0, 0, len(body)) + body + struct.pack(">h", 0)


def is_kept(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    return None if any(name in entry.name for name in LEFT_OUT) else without_owner(entry)


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        ports = ["--nameserver", NAMESERVER, "--broker", BROKER]
        line = [metaq, "up", "--data", "data", *ports, *(f"--set={key}={value}" for key, value in SETTINGS.items())]
        with subprocess.Popen(line, cwd=folder, stdout=subprocess.PIPE, text=True) as server:
            try:
                next(said for said in server.stdout or [] if said.startswith("ready"))
                for step in STEPS:
                    subprocess.run([metaq, *step.split(), "-n", NAMESERVER], check=True, stdout=subprocess.DEVNULL)
                send(SEND_MESSAGE_V2, "amount\x01100\x02", b"order")
                send(SEND_BATCH_MESSAGE, "WAIT\x01true\x02", item(b"debit") + item(b"credit"))
            finally:
                server.kill()
        with tarfile.open(Path(out) / "seals.tar.gz", "w:gz") as archive:
            archive.add(Path(folder) / "data", "data", filter=is_kept)


if __name__ == "__main__":
    main(str(Path(sys.argv[1]).resolve()), sys.argv[2])
