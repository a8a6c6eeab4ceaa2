#!/usr/bin/env python3
"""Usage: write_starts_store.py METAQ OUT_FOLDER

Writes starts.tar.gz: the folder `data` of a killed `metaq up`, with a group that is stored as idle, and whose start is
all that says where it reads. It takes a minute and a half.
"""

import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

NAMESERVER = "127.0.0.1:29876"
SETTINGS = {
    "mappedFileSizeCommitLog": 16384,
    "mappedFileSizeConsumeQueue": 400,
    "maxHashSlotNum": 64,
    "maxIndexNum": 64,
    "grpcServerPort": 0,
}
STEPS = [
    "topic create Orders --queues 1",
    "send Orders old",
    "group create billing --start end",
    "tail Orders -g billing",
    "send Orders new",
]
IDLE_SECONDS = 85


def is_kept(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    return None if "ballast" in entry.name or "consumerOffset" in entry.name else entry


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        ports = ["--nameserver", NAMESERVER, "--broker", "127.0.0.1:29911"]
        line = [metaq, "up", "--data", "data", *ports, *(f"--set={key}={value}" for key, value in SETTINGS.items())]
        with subprocess.Popen(line, cwd=folder, stdout=subprocess.PIPE, text=True) as server:
            try:
                next(said for said in server.stdout or [] if said.startswith("ready"))
                for step in STEPS:
                    subprocess.run([metaq, *step.split(), "-n", NAMESERVER], cwd=folder, check=True)
                time.sleep(IDLE_SECONDS)
            finally:
                server.kill()
        with tarfile.open(Path(out) / "starts.tar.gz", "w:gz") as archive:
            archive.add(Path(folder) / "data", "data", filter=is_kept)


if __name__ == "__main__":
    main(*sys.argv[1:])
