"""docs/operations.md, "With automatic failover", and docs/failover.md, "Replacing a disk or a node"."""

import json
import shutil
import time

from ..deployment import SMALL_FILES, USER
from ..network import address
from ..node import Node
from .operator import Operator

PROMOTE = ("broker", "promote", "broker-a", "--force", "--yes")


def from_one_survivor(operator: Operator) -> None:
    """GR-3."""
    operator.begin()
    survivor, *lost = operator.deployment.nodes.values()
    for node in lost:
        node.kill()
        node.wipe()
    survivor.stop()
    shutil.rmtree(survivor.host.outside(survivor.data / "controller"))
    _start_and_promote(operator, [survivor, *lost])


def from_a_backup(operator: Operator) -> None:
    operator.begin()
    nodes = list(operator.deployment.nodes.values())
    archive = str(operator.deployment.directory / "broker-a.tgz")
    slave = operator.deployment.slave()
    slave.stop()
    slave.host.run("tar", "-C", str(slave.data), "-cSzf", archive, ".")
    for node in nodes:
        node.kill()
        node.wipe()
    first = nodes[0]
    first.host.run("mkdir", "--mode=700", str(first.data))
    first.host.run("tar", "-C", str(first.data), "-xzf", archive)
    first.host.run("sh", "-c", f"cd {first.data} && rm -rf controller */config/member.json* config/member.json*")
    _start_and_promote(operator, nodes)


def _start_and_promote(operator: Operator, nodes: list[Node]) -> None:
    for node in nodes:
        operator.start(node)
        time.sleep(2)
    operator.wait(
        lambda: "wait" in operator.health() or not operator.is_refused("cluster", "health"), "the controllers"
    )
    if "wait" in operator.health():
        secret = str(operator.deployment.directory / f"{USER}.secret")
        if not operator.is_refused(*PROMOTE, "--user", USER, "--secret-file", secret):
            raise AssertionError("an ordinary user has promoted a member")
        operator.metaq(*PROMOTE)
    operator.await_health()
    if USER not in operator.metaq("user", "list", "--format", "{user}").split():
        raise AssertionError("the users are lost")


def replace_a_disk(operator: Operator) -> None:
    operator.begin()
    master = operator.deployment.master()
    master.kill()
    master.wipe()
    operator.start(master)
    operator.await_health()


def move_a_node(operator: Operator) -> None:
    operator.begin()
    deployment, metaq = operator.deployment, operator.metaq
    peers = "a:9876;b:9876;d:9876"

    def with_new_peers(line: list[str]) -> list[str]:
        line[line.index("--peers") + 1] = peers
        return line

    host = deployment.network.add("d", address(4))
    deployment.publish_names()
    line = json.loads(metaq("secure", "add", "d", str(operator.secure), "--json"))["command"]
    new = Node(host, with_new_peers(line), SMALL_FILES, deployment.plan.disk_mib)
    operator.start(new)
    operator.insist("cluster", "controllers", "--add", "d:9876", "--yes")
    operator.await_health("3 of 3 slaves in sync")
    members = dict(row.split() for row in metaq("cluster", "list", "--format", "{address} {memberId}").splitlines())
    deployment.nodes.pop("c").stop()
    deployment.nodes["d"] = new
    operator.insist("cluster", "controllers", "--remove", "c:9876", "--yes")
    operator.insist("broker", "forget", "broker-a", "--id", members["c:10911"], "--yes")
    deployment.connect(peers)
    operator.restart_in_turn(lambda node: with_new_peers(list(node.line)))
