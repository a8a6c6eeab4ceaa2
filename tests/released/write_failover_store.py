"""Has a released metaq write the fixture of automatic failover that tests/metaq/failover/released.rs opens.

Usage: write_failover_store.py METAQ OUT_DIR

Writes failover.tar.gz: the folders m1 to m3 of three `metaq up --peers` processes, and overview.json, which is what the
leading controller knew last. The controllers have a snapshot and entries after it. One slave was stopped, and missed
the last message. Then the two other processes were killed.
"""

import json
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path
from typing import Any

from write_store import Connection, Server, sets, until, without_owner

# The controllers' files hold these addresses, so the test uses them too. Brokers may move.
NAMESERVERS = [f"127.0.5.{n}:11876" for n in (1, 2, 3)]
PEERS = ";".join(NAMESERVERS)
GET_CONTROLLERS = 70018
# Enough entries for a snapshot.
SWITCH_OVERS = 14


def overview(nameservers: list[str]) -> Any:
    """The leader's, or None."""
    for address in nameservers:
        connection = Connection(address)
        connection.call(GET_CONTROLLERS)
        if (known := json.loads(connection.body))["leads"]:
            return known
    return None


def group_of(nameservers: list[str], members: int) -> Any:
    """Waits until the group has a master and so many trusted members."""

    def group() -> Any:
        report = (overview(nameservers) or {"groups": {}})["groups"].get("broker-a")
        found = report and report["group"]
        return found if found and found["master"] and len(found["set"]) == members and not found["doubted"] else None

    until(group)
    return group()


def fill(metaq: str, servers: dict[str, Server]) -> Any:
    def tool(*words: str) -> None:
        until(lambda: subprocess.run([metaq, *words, "-n", PEERS], check=False).returncode == 0)

    for n in range(SWITCH_OVERS):
        group_of(NAMESERVERS, 3)
        tool("send", "Orders", str(n))
        tool("broker", "promote", "broker-a", "--yes")
    group = group_of(NAMESERVERS, 3)
    master = group["members"][str(group["master"])]["address"]
    stopped = next(address for address, server in servers.items() if server.printed["broker"] != master)
    servers[stopped].stop()
    others = [address for address in NAMESERVERS if address != stopped]
    group_of(others, 2)
    tool("send", "Orders", "last")
    # Both controllers have saved the last entry.
    time.sleep(1)
    return overview(others)


def main(metaq: str, out: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        servers: dict[str, Server] = {}
        try:
            for n, address in enumerate(NAMESERVERS, 1):
                listen = ["--nameserver", address, "--broker", "127.0.0.1:0", "--http", "off", "--grpc", "off"]
                servers[address] = Server(metaq, "up", "--data", f"{folder}/m{n}", "--peers", PEERS, *listen, *sets())
            Path(folder, "overview.json").write_text(json.dumps(fill(metaq, servers)))
        finally:
            for server in servers.values():
                server.process.kill()
            for server in servers.values():
                server.process.wait()
        with tarfile.open(Path(out) / "failover.tar.gz", "w:gz") as archive:
            archive.add(folder, ".", filter=without_owner)


if __name__ == "__main__":
    main(*sys.argv[1:])
