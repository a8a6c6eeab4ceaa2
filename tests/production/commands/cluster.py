"""The commands under test, and the state and the health that each has to leave."""

import contextlib
import json
from dataclasses import dataclass
from pathlib import Path

from ..deployment import Deployment
from ..ordered_traffic import ORDERED, OrderedTraffic
from ..replica_groups import ReplicaGroups
from .command import Command

OLD = "broker-c"
NEW = "broker-b"
QUEUES_BEFORE = 2
QUEUES_AFTER = 3
# Default clients refresh their routes every 30 s.
SETTLE_SECONDS = 35
WITH_PAUSE = ["--ordered", "pause", "--settle", f"{SETTLE_SECONDS}s"]


@dataclass(frozen=True)
class Finding:
    """A row of `cluster health` that is not `ok`."""

    state: str
    kind: str
    name: str | None
    address: str
    what: str


class Cluster(ReplicaGroups):
    def __init__(self, deployment: Deployment, traffic: OrderedTraffic) -> None:
        super().__init__(deployment)
        self.traffic = traffic
        self.secret = deployment.ca.with_name("admin.secret")
        self.new_secret = deployment.directory / "admin.new"
        self.is_drained = False
        self._lost_host: str | None = None

        self.pause = Command(deployment, ["topic", "update", ORDERED, "--queues", str(QUEUES_AFTER), *WITH_PAUSE])
        replace = ["broker", "replace", OLD, "--with", NEW, "--plan", "move.json", "--yes"]
        self.replace = Command(deployment, [*replace, *WITH_PAUSE])
        self.retire = Command(deployment, ["broker", "retire", OLD, "--yes"])

    # Commands that run to their end

    def finish_pause(self) -> None:
        self.pause.run()
        brokers = set(self._groups()) - ({OLD} if self.is_drained else set())
        self._expect_key_queues(dict.fromkeys(brokers, QUEUES_AFTER))

    def finish_replace(self, key_queues: dict[str, int]) -> None:
        self.replace.run()
        self.is_drained = True
        self._expect_key_queues(key_queues)

    def finish_retire(self) -> None:
        self.retire.run()
        self.is_drained = False
        if self._is_listed(OLD):
            raise AssertionError(f"{OLD} is not retired")

    def adopt_new_secret(self) -> None:
        """Only the new secret may work, at every replica group. Commands use it from now on."""
        old = self.new_secret.with_suffix(".old")
        old.write_text(self.secret.read_text())
        self.secret.write_text(self.new_secret.read_text())
        if refusing := set(self._groups()) - self._groups_accepting(self.secret):
            raise AssertionError(f"the new secret does not work at {sorted(refusing)}")
        if accepting := self._groups_accepting(old):
            raise AssertionError(f"the old secret still works at {sorted(accepting)}")

    # Hosts

    def power_off(self, host: str) -> None:
        node = self.deployment.nodes[host]
        self.deployment.silence(node)
        node.kill()
        self._lost_host = host
        self._await(lambda: all(it["master"] not in (host, None) for it in self._groups().values()), "new masters")

    def heal(self) -> None:
        self.deployment.heal()
        self._lost_host = None
        self.await_usual_health()

    # State

    def _is_listed(self, broker: str) -> bool:
        return broker in self._groups() and self._groups()[broker]["state"] != "retired"

    def _groups_accepting(self, secret: Path) -> set[str]:
        accepting = set()
        for broker in self._groups():
            with contextlib.suppress(RuntimeError):
                self.metaq("user", "list", "--broker", broker, "--user", "admin", "--secret-file", str(secret))
                accepting.add(broker)
        return accepting

    def key_queues(self) -> dict[str, int]:
        return {row["broker"]: row["queues"] for row in json.loads(self.metaq("topic", "order", ORDERED, "--json"))}

    def _expect_key_queues(self, expected: dict[str, int]) -> None:
        if (found := self.key_queues()) != expected:
            raise AssertionError(f"the key queues are {found}, not {expected}")

    # Health

    def findings(self) -> list[Finding]:
        # Exit code 1 means that a row has failed.
        rows = json.loads(self.deployment.client.run("sh", "-c", "metaq cluster health --json || [ $? = 1 ]"))
        findings = (Finding(row["state"], row["kind"], row["name"], row["address"], row["what"]) for row in rows)
        return [finding for finding in findings if finding.state != "ok"]

    def expect_finding(self, *texts: str, state: str | None = None) -> None:
        """One finding has to have all these texts."""
        findings = self.findings()
        for finding in findings:
            if state in (None, finding.state) and all(text in f"{finding.name} {finding.what}" for text in texts):
                print(f"  health: {finding.state}: {finding.what}")
                return
        raise AssertionError(f"health does not name {texts}: {findings}")

    def await_usual_health(self) -> None:
        """Waits until health warns of a lost host and of a drained replica group, and finds nothing else."""
        findings: list[Finding] = []

        def is_usual() -> bool:
            findings[:] = self.findings()
            of_host = [it for it in findings if self._is_of_lost_host(it)]
            of_drain = [it for it in findings if it.name == OLD and "broker drain" in it.what]
            return (
                bool(of_host) == bool(self._lost_host)
                and bool(of_drain) == self.is_drained
                and all(it.state == "warning" and it in of_host + of_drain for it in findings)
            )

        try:
            self._await(is_usual, "the usual health")
        except TimeoutError:
            print(*findings, sep="\n")
            raise

    def _is_of_lost_host(self, finding: Finding) -> bool:
        if not self._lost_host:
            return False
        lacks_spare = finding.kind == "controller" or "1 of 2 slaves in sync" in finding.what
        return lacks_spare or finding.address.partition(":")[0] == self._lost_host
