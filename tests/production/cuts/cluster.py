"""What an operator does and asks around a cut."""

import json
import time
from collections.abc import Collection, Mapping

from harness.process import wait_until

from ..deployment import NODES
from ..replica_groups import ReplicaGroups

# Health needs about 6 s to name a link.
FINDING_SECONDS = 30


class Cluster(ReplicaGroups):
    def nodes_from_leader(self) -> tuple[str, ...]:
        """All nodes, beginning with that of the controllers' leader."""
        controllers = json.loads(self.metaq("cluster", "controllers", "--json"))
        (leader,) = (host_of(it["address"]) for it in controllers if it["role"] == "leader")
        at = NODES.index(leader)
        return NODES[at:] + NODES[:at]

    def place_masters(self, hosts: Mapping[str, str]) -> None:
        """`hosts` has a host for each replica group."""
        for member in json.loads(self.metaq("cluster", "list", "--json")):
            if host_of(member["address"]) == hosts[member["broker"]] and member["role"] != "master":
                self.metaq("broker", "promote", member["broker"], "--id", str(member["memberId"]), "--yes")
        self._await(lambda: {name: it["master"] for name, it in self._groups().items()} == hosts, f"masters {hosts}")
        self.deployment.await_whole()

    def await_cut_links(self, *links: Collection[str]) -> None:
        """Waits until health exits with 0, and warns of these links and no others. A link is its two hosts."""
        expected = [("warning", sorted(link)) for link in links]
        findings: list[str] = []

        def are_named() -> bool:
            time.sleep(0.5)
            code, output = self._ask("cluster health --json")
            rows = [row for row in json.loads(output or "[]") if row["state"] != "ok"]
            findings[:] = [f"exit code {code}", *(f"{it['state']} at {it['address']}: {it['what']}" for it in rows)]
            named = [(row["state"], sorted(row["address"].split(", "))) for row in rows if row["kind"] == "link"]
            return code == 0 and named == expected

        try:
            wait_until(are_named, FINDING_SECONDS, f"health to name {links[0] if links else 'no link'}")
        except TimeoutError as late:
            raise TimeoutError(f"{late}; {'; '.join(findings)}") from None

    def await_may_stop(self, host: str) -> None:
        self.metaq("cluster", "may-stop", host, "--wait", f"{FINDING_SECONDS}s")

    def may_stop(self, host: str) -> bool:
        code, output = self._ask(f"cluster may-stop {host} 2>&1")
        print(" ", *output.splitlines()[:1])
        if code not in (0, 1):
            raise AssertionError(f"`metaq cluster may-stop {host}` ended with {code}: {output}")
        return code == 0

    def _ask(self, line: str) -> tuple[int, str]:
        """Returns a command's exit code and output."""
        output, _, code = self.deployment.client.run("sh", "-c", f"metaq {line}; printf ' %s' $?").rpartition(" ")
        return int(code), output


def host_of(address: str) -> str:
    return address.partition(":")[0]
