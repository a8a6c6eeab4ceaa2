"""The life of a cluster under ordered traffic: upgraded, grown to three replica groups, struck, and shrunk again."""

import contextlib
import json
from collections.abc import Callable
from pathlib import Path

from harness.process import Child, wait_until
from harness.report import Report

from .deployment import LIMIT_SECONDS, NODES, SMALL_FILES, Plan, hosts_for
from .ordered_traffic import ORDERED, PLAIN, Traffic
from .replica_groups import ReplicaGroups

TARGET, CASE = "production", "growth"
# A group of one broker on the client's host. It can be down as a whole while the three nodes run.
APART = "broker-d"
LEAVER = "leaver"


def play(plan: Plan, report: Report, directory: Path) -> None:
    with hosts_for(plan, directory) as deployment, Traffic(deployment) as traffic:
        cluster = Growth(deployment)
        steps: dict[str, list[Callable[[], object]]] = {
            "starts": [deployment.start, cluster.create_topics, traffic.start],
            "upgrades": [lambda: deployment.restart_in_turn(deployment.master())],
            "grows": [lambda: cluster.restart_in_turn(groups=3), cluster.fill_new_groups, cluster.await_spread],
            "loses-a-machine": [cluster.silence_a_node],
            "gets-it-back": [deployment.heal, cluster.await_healthy, cluster.await_spread],
            "revokes-a-secret": [cluster.revoke_while_a_group_is_down],
            "retires-a-group": [cluster.retire_the_third_group, lambda: cluster.restart_in_turn(groups=2)],
        }
        for name, actions in steps.items():
            if not report.run(TARGET, CASE, name, *actions, traffic.await_working):
                return
        traffic.stop_sending()
        report.run(TARGET, CASE, "all-consumed", traffic.await_consumers)
        report.run(TARGET, CASE, "in-order", traffic.check_order)
        report.run(TARGET, CASE, "ends-clean", cluster.await_healthy, cluster.await_spread)
        counts = {topic: len(bodies) for topic, bodies in traffic.acknowledged.items()}
        print(f"acknowledged: {counts}; failed sends, also those in the pauses: {traffic.failed}")


class Growth(ReplicaGroups):
    def create_topics(self) -> None:
        self.metaq("topic", "create", ORDERED, "--queues", "2", "--type", "fifo")
        self.metaq("topic", "create", PLAIN, "--queues", "2")

    def restart_in_turn(self, groups: int) -> None:
        for node in self.deployment.nodes.values():
            node.stop()
            line = list(node.line)
            if "--groups" in line:
                del line[line.index("--groups") :]
            node.line = [*line, "--groups", str(groups)]
            node.start(self.deployment.plan.binary)
            self._await(self._are_all_in_sync, "all members to be in sync")

    def fill_new_groups(self) -> None:
        self._await(lambda: [group["state"] for group in self._groups().values()] == ["up"] * 3, "three masters")
        self.metaq("broker", "init", "broker-b", "--from", "broker-a", "--yes")
        self._run_long("broker", "init", "broker-c", "--from", "broker-a", "--yes", "--ordered", "pause")
        self.await_healthy()

    def silence_a_node(self) -> None:
        self.deployment.silence(self.deployment.nodes[self._groups()["broker-c"]["master"]])

    def revoke_while_a_group_is_down(self) -> None:
        old, new = (self.deployment.directory / f"{LEAVER}.{age}" for age in ("old", "new"))
        old.write_text(self.metaq("user", "create", LEAVER))
        self.metaq("acl", "grant", LEAVER, "Pub", "Topic:*")
        secure = str(self.deployment.ca.parent)
        line = json.loads(self.metaq("secure", "add", "client", secure, "--broker-name", APART, "--json"))["command"]
        broker = self._start_apart(line)
        self._await(lambda: self.metaq("broker", "promote", APART, "--force", "--yes") is not None, f"{APART} to form")
        self._await(lambda: self._groups()[APART]["state"] == "up", f"{APART} to have a master")
        self.metaq("topic", "create", "Apart", "--queues", "1", "--broker", APART)
        self._await(lambda: self._sends(old), "the secret to work")

        broker.stop(LIMIT_SECONDS)
        new.write_text(self.metaq("user", "update", LEAVER, "--reset-secret"))
        self._start_apart(line)

        def has_caught_up() -> bool:
            if self._sends(old):
                raise AssertionError(f"the revoked secret works at {APART}")
            return self._sends(new)

        wait_until(has_caught_up, LIMIT_SECONDS, "the new secret to work")
        self.metaq("broker", "retire", APART, "--force", "--yes")
        self.metaq("user", "delete", LEAVER, "--yes")

    def retire_the_third_group(self) -> None:
        plan = str(self.deployment.directory / "move.json")
        flags = ["--with", "broker-b", "--ordered", "pause", "--plan", plan, "--yes"]
        self._run_long("broker", "replace", "broker-c", *flags)
        self.metaq("broker", "retire", "broker-c", "--yes")

    def _start_apart(self, line: list[str]) -> Child:
        settings = SMALL_FILES | {"minInSyncReplicas": "1", "diskSpaceEnoughBytes": "1"}
        client = self.deployment.client
        argv = ["env", f"--chdir={client.home}", str(self.deployment.plan.binary), *line[1:]]
        return client.start(APART, argv, {f"METAQ_SET_{key}": value for key, value in settings.items()})

    def _sends(self, secret: Path) -> bool:
        with contextlib.suppress(RuntimeError):
            self.metaq("send", "Apart", "x", "--user", LEAVER, "--secret-file", str(secret))
            return True
        return False

    def _run_long(self, *words: str) -> None:
        command = self.deployment.client.start(words[1], [str(self.deployment.plan.binary), *words])
        if command.wait(5 * LIMIT_SECONDS):
            raise AssertionError(f"`metaq {' '.join(words)}` failed: {command.tail()}")

    def _are_all_in_sync(self) -> bool:
        """A new group has no members until two nodes run it."""
        listed = self.metaq("cluster", "list", "--format", "{broker} {state} {inSet} {doubted}").splitlines()
        members = [line for line in listed if " joining " not in line]
        return listed.count("broker-a up yes no") == len(NODES) and all(it.endswith(" up yes no") for it in members)
