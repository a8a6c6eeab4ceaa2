"""Has a released metaq write the fixture of unfinished work that tests/metaq/released_unfinished.rs opens.

Usage: write_unfinished_store.py METAQ OUT_DIR

Writes unfinished.tar.gz, with five folders:

- `plain` is of `metaq up --groups 3`, killed. A replacement of broker-a has paused the topic Fifo. The retirement of
  broker-c and a reset are unfinished too.
- `a` is of the only controller and of broker-a, whose maxMessageSize a request has changed.
- `b` is of broker-b. It has missed 257 changes. The first makes the topic Kept read-only, of which it has more queues
  than broker-a. The last creates the topic Shared.
- `bucket` has backups of two replica groups, each with one message of the topic Orders.
- `restoring` is of a `store restore --groups 2` from that bucket, which has restored only the first group.

Also writes attempts.txt, the property ATTEMPTS of a lease of the offsets 0 and 1.
"""

import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from write_groups_store import SETTINGS, await_states
from write_store import Connection, Server, without_owner

# The controller's file holds these addresses, so no test may listen on this host.
PEER, BROKER = "127.0.5.8:11876", "127.0.5.8:0"
UP = ["up", "--nameserver", PEER, "--broker", BROKER, "--http", "off", "--grpc", "off"]
MARK_CHANGE = 70039


@contextmanager
def running(metaq: str, data: Path, *arguments: str) -> Iterator[Server]:
    server = Server(metaq, *arguments, "--data", str(data), *SETTINGS)
    try:
        yield server
    finally:
        server.process.kill()
        server.process.wait()


def interrupt_a_replacement(server: Server, folder: Path) -> None:
    server.tool("topic", "create", "Fifo", "--queues", "2", "--type", "fifo", "-b", "broker-a")
    server.tool("group", "create", "g")
    server.tool("group", "reset", "g", "Fifo", "--to", "begin", "--yes")
    server.tool("send", "Fifo", "unread", "--key", "k", "--ordered")
    line = f"broker replace broker-a --with broker-b --plan plan --ordered pause --settle 0 --yes -n {PEER}"
    with subprocess.Popen([server.metaq, *line.split()], cwd=folder, stderr=subprocess.PIPE, text=True) as command:
        next(said for said in command.stderr or [] if "g in Fifo at broker-a" in said)
        command.kill()


def write_plain(metaq: str, folder: Path) -> None:
    # A store that has this file records its setting there. By itself it would choose at least 32 MiB.
    (folder / "plain/config").mkdir(parents=True)
    (folder / "plain/config/segmentSize").touch()
    with running(metaq, folder / "plain", *UP, "--groups", "3") as server:
        interrupt_a_replacement(server, folder)
        # These two commands end too soon to be interrupted, so their first changes are made here.
        server.tool("broker", "drain", "broker-c")
        server.tool("cluster", "config", "set", "broker-c", "unfinishedRetirement=broker retire broker-c --abandon")
        server.tool("cluster", "kv", "put", "METAQ_UNFINISHED", "offsets:g:Fifo", "group reset g Fifo --to 0")


def write_failover(metaq: str, folder: Path) -> None:
    member = ["broker", "-n", PEER, "--listen", BROKER, "--failover", "--set", "brokerName=broker-b"]
    with running(metaq, folder / "a", *UP, "--peers", PEER) as node, running(metaq, folder / "b", *member) as other:
        # A group of one member is formed only by force, once the controller has heard of it.
        time.sleep(3)
        for name in ("broker-a", "broker-b"):
            node.tool("broker", "promote", name, "--force", "--yes")
        await_states(node, "up", "up")
        node.tool("cluster", "config", "set", "broker-a", "maxMessageSize=12345")
        node.tool("topic", "create", "Kept", "--queues", "2")
        node.tool("topic", "update", "Kept", "--queues", "3", "-b", "broker-b")
        other.stop()
        await_states(node, "up", "down")
        node.tool("topic", "update", "Kept", "--perm", "r")
        # One request, because the steps of many commands would end in a snapshot.
        edits = [[{"topic": f"Unused{n}"}, "update"] for n in range(255)]
        missed = {"edits": edits, "holders": ["broker-a"], "lacking": ["broker-b"]}
        Connection(PEER).call(MARK_CHANGE, json.dumps(missed).encode())
        node.tool("topic", "create", "Shared", "--queues", "1")
        node.stop()
    state = (folder / "a/controller/state").read_bytes()
    if b'"markShared"' not in state or b'"kept"' not in state:
        raise RuntimeError("the controller's log lacks a step")


def write_restoring(metaq: str, folder: Path) -> None:
    bucket = ["--set", f"tieredStoreUrl=file://{folder}/bucket"]
    with running(metaq, folder / "lost", *UP, "--groups", "2", *bucket) as server:
        server.tool("topic", "create", "Orders", "--queues", "1")
        for name in ("broker-a", "broker-b"):
            server.tool("send", "Orders", f"at {name}", "-b", name)
        server.tool("tier", "flush")
        server.stop()
    # The restore fails at the missing objects.
    (tail,) = folder.glob("bucket/*/broker-b/*/tail")
    aside = tail.rename(folder / "aside")
    line = [metaq, "store", "restore", str(folder / "restoring"), "--groups", "2", "--at", "4102444800000"]
    subprocess.run([*line, *bucket, *SETTINGS], check=False)
    aside.rename(tail)
    # A half-restored store holds its absolute path, so no test could finish it elsewhere.
    # Without that store, the folder is as after a kill between the two groups.
    shutil.rmtree(folder / "restoring/group-2")
    if not (folder / "restoring/restoringGroups").exists():
        raise RuntimeError("the restore has left no marker")


def attempts(metaq: str, data: Path) -> bytes:
    with running(metaq, data, *UP) as server:
        broker = Connection(server.printed["broker"])
        for body in "01":
            broker.send("Orders", body)
        broker.call(200050, consumerGroup="g", topic="Orders", queueId=0, maxMsgNums=2, invisibleTime=1, attemptId="a")
        server.stop()
    (value,) = re.findall(b"ATTEMPTS\x01([^\x02]+)", min((data / "commitlog").iterdir()).read_bytes())
    return bytes(value)


def main(metaq: str, out: Path) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (out / "attempts.txt").write_bytes(attempts(metaq, folder / "pop") + b"\n")
        write_plain(metaq, folder)
        write_failover(metaq, folder)
        write_restoring(metaq, folder)
        with tarfile.open(out / "unfinished.tar.gz", "w:gz") as archive:
            for name in ("plain", "a", "b", "bucket", "restoring"):
                archive.add(folder / name, name, filter=without_owner)


if __name__ == "__main__":
    main(str(Path(sys.argv[1]).resolve()), Path(sys.argv[2]))
