"""The state of a deployment with several replica groups, and waits for it."""

import contextlib
import json
import time
from collections.abc import Callable
from typing import Any

from harness.process import wait_until

from .deployment import LIMIT_SECONDS, Deployment


class ReplicaGroups:
    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.metaq = deployment.metaq

    def await_healthy(self) -> None:
        def is_clean() -> bool:
            return all(row["state"] == "ok" for row in json.loads(self.metaq("cluster", "health", "--json")))

        self._await(is_clean, "health without a warning")

    def await_spread(self) -> None:
        def are_spread() -> bool:
            masters = [group["master"] for group in self._groups().values()]
            return None not in masters and len(set(masters)) == len(masters)

        self._await(are_spread, "each master to have a host of its own")

    def kill_master(self, broker: str) -> None:
        """Returns once another node is the master."""
        old = self._groups()[broker]["master"]
        self.deployment.nodes[old].kill()
        self._await(lambda: self._groups()[broker]["master"] not in (old, None), f"a new master of {broker}")

    def check_all_have_messages(self, topic: str) -> None:
        queues = json.loads(self.metaq("topic", "show", topic, "--json"))["queues"]
        if (used := {queue["broker"] for queue in queues if queue["end"]}) != set(self._groups()):
            raise AssertionError(f"only {sorted(used)} have messages of {topic}")

    def _groups(self) -> dict[str, Any]:
        return {group["broker"]: group for group in json.loads(self.metaq("cluster", "groups", "--json"))}

    def _await(self, holds: Callable[[], bool], what: str) -> None:
        def attempt() -> bool:
            time.sleep(0.5)
            for node in self.deployment.nodes.values():
                node.expect_no_exit()
            with contextlib.suppress(RuntimeError, KeyError):
                return holds()
            return False

        wait_until(attempt, LIMIT_SECONDS, what)
