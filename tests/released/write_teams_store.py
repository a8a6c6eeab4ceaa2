#!/usr/bin/env python3
"""Usage: write_teams_store.py METAQ OUT_FOLDER

Writes teams.tar.gz: the folder `data` of `metaq up`, with a limited user, its topic, and a reset to undo.
"""

import json
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

NAMESERVER = "127.0.0.1:29876"
SETTINGS = {
    "mappedFileSizeCommitLog": 16384,
    "mappedFileSizeConsumeQueue": 400,
    "maxHashSlotNum": 64,
    "maxIndexNum": 64,
    "authenticationEnabled": "true",
    "authorizationEnabled": "true",
    "initAuthenticationUser": json.dumps({"username": "admin", "password": "secret of admin"}),
}
STEPS = [
    ("admin", "user create team --new-secret-file team --send-rate 10MB --connections 200 --topics 1"),
    ("admin", "acl grant team All Topic:team* Group:team*"),
    ("team", "topic create team-a --queues 1"),
    ("team", "send team-a one two"),
    ("team", "group create team-g"),
    ("team", "group reset team-g team-a --to begin --yes"),
    ("team", "group reset team-g team-a --to end --yes"),
]


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        for user in ("admin", "team"):
            (Path(folder) / user).write_text(f"secret of {user}")
        ports = ["--nameserver", NAMESERVER, "--broker", "127.0.0.1:29911", "--set=grpcServerPort=0"]
        line = [metaq, "up", "--data", "data", *ports, *(f"--set={key}={value}" for key, value in SETTINGS.items())]
        with subprocess.Popen(line, cwd=folder, stdout=subprocess.PIPE, text=True) as server:
            try:
                next(said for said in server.stdout or [] if said.startswith("ready"))
                for user, step in STEPS:
                    login = ["-n", NAMESERVER, "--user", user, "--secret-file", user]
                    subprocess.run([metaq, *step.split(), *login], cwd=folder, check=True)
            finally:
                server.terminate()
        with tarfile.open(Path(out) / "teams.tar.gz", "w:gz") as archive:
            archive.add(Path(folder) / "data", "data", filter=lambda it: None if "ballast" in it.name else it)


if __name__ == "__main__":
    main(str(Path(sys.argv[1]).resolve()), sys.argv[2])
