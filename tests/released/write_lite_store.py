#!/usr/bin/env python3
"""Usage: write_lite_store.py METAQ OUT_FOLDER

Writes lite.tar.gz: the data folder of a killed `metaq up`, with three lite topics of 40 messages.
The group `web` has acknowledged all of room-0, and the first ten of room-1.
"""

import json
import subprocess
import sys
import tarfile
import tempfile
import time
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
STEPS = [
    "topic create Chat --type lite --queues 2",
    "group create web --lite Chat",
    *(f"send Chat {' '.join(map(str, range(40)))} --lite room-{room}" for room in range(3)),
]
POP_LITE_MESSAGE, LITE_SUBSCRIPTION_CTL, ACK_MESSAGE = 200070, 200071, 200051
# For the group's offsets to reach a shelf, and the index its files.
SETTLE_SECONDS = 12


def consume(name: str, first: int, count: int) -> None:
    change = {"action": "COMPLETE_ADD", "clientId": "c", "group": "web", "topic": "Chat", "liteTopicSet": [name]}
    remoting.call(BROKER, LITE_SUBSCRIPTION_CTL, body=json.dumps({"subscriptionSet": [change]}).encode())
    of = {"consumerGroup": "web", "topic": "Chat"}
    lease, _ = remoting.call(
        BROKER, POP_LITE_MESSAGE, of | {"clientId": "c", "maxMsgNum": count, "invisibleTime": 9000}
    )
    for offset in range(first, first + count):
        handle = f"{offset} {lease['popTime']} 9000 {lease['reviveQid']} 0 broker-a 0 {offset}"
        remoting.call(
            BROKER, ACK_MESSAGE, of | {"queueId": 0, "offset": offset, "extraInfo": handle, "liteTopic": name}
        )


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        ports = ["--nameserver", NAMESERVER, "--broker", BROKER]
        line = [metaq, "up", "--data", "data", *ports, *(f"--set={key}={value}" for key, value in SETTINGS.items())]
        with subprocess.Popen(line, cwd=folder, stdout=subprocess.PIPE, text=True) as server:
            try:
                next(said for said in server.stdout or [] if said.startswith("ready"))
                for step in STEPS:
                    subprocess.run([metaq, *step.split(), "-n", NAMESERVER], check=True, stdout=subprocess.DEVNULL)
                consume("room-0", 0, 20)
                consume("room-0", 20, 20)
                # A receive ends with its run of the index, and a run ends within these ten.
                for offset in range(10):
                    consume("room-1", offset, 1)
                time.sleep(SETTLE_SECONDS)
            finally:
                server.kill()
        with tarfile.open(Path(out) / "lite.tar.gz", "w:gz") as archive:
            archive.add(
                Path(folder) / "data", ".", filter=lambda it: None if "ballast" in it.name else without_owner(it)
            )


if __name__ == "__main__":
    main(str(Path(sys.argv[1]).resolve()), sys.argv[2])
