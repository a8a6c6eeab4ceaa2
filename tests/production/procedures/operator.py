"""What all procedures do: sends between their steps, restarts, and the check of health."""

import contextlib
import json
import time
from collections.abc import Callable, Sequence

from harness.process import wait_until

from ..deployment import LIMIT_SECONDS, Deployment
from ..node import Node

TOPIC = "Orders"


class Operator:
    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.metaq = deployment.metaq
        self.secure = deployment.ca.parent
        self.sent: list[str] = []

    def begin(self) -> None:
        self.deployment.start_cluster({})
        self.fill()

    def fill(self) -> None:
        self.metaq("topic", "create", TOPIC)
        self.send()

    def send(self) -> None:
        body = f"message-{len(self.sent)}"
        self.insist("send", TOPIC, body)
        self.sent.append(body)

    def insist(self, *words: str) -> None:
        self.wait(lambda: self.metaq(*words) is not None, f"`metaq {' '.join(words)}` to succeed")

    def wait(self, holds: Callable[[], bool], what: str) -> None:
        problem = "none"

        def attempt() -> bool:
            nonlocal problem
            for node in self.deployment.nodes.values():
                node.expect_no_exit()
            try:
                return holds()
            except RuntimeError as error:
                problem = str(error)
                time.sleep(0.5)
                return False

        try:
            wait_until(attempt, LIMIT_SECONDS, what)
        except TimeoutError as late:
            raise TimeoutError(f"{late}; the last error: {problem}") from None

    def health(self) -> str:
        """Its output, also if it fails."""
        return self.deployment.client.run("sh", "-c", "metaq cluster health 2>&1 || true")

    def await_health(self, says: str = "") -> None:
        """Without `says`, until the group is whole and health passes."""

        def is_so() -> bool:
            if says and says not in (health := self.health()):
                raise RuntimeError(health)
            return bool(says) or "2 of 2 slaves in sync" in self.metaq("cluster", "health")

        self.wait(is_so, f"health to say {says or 'healthy'}")

    def await_voters(self) -> None:
        """Until health has no warning, as of a controller that does not vote yet."""
        states = ("cluster", "health", "--format", "{state}")
        self.wait(lambda: set(self.metaq(*states).split()) == {"ok"}, "health without a warning")

    def start(self, node: Node) -> None:
        node.start(self.deployment.plan.binary)

    def restart_in_turn(self, line: Callable[[Node], Sequence[str]]) -> None:
        """The master last."""
        master = self.deployment.master()
        for node in sorted(self.deployment.nodes.values(), key=lambda node: node is master):
            node.stop()
            node.line = line(node)
            self.start(node)
            self.await_health()
            self.send()

    def restart_master(self) -> None:
        self.await_voters()
        master = self.deployment.master()
        master.kill()
        self.send()
        self.start(master)
        self.await_health()

    def read_back(self) -> None:
        lines = self.metaq("tail", TOPIC, "--from", "begin", "--json").splitlines()
        if lost := set(self.sent) - {json.loads(line)["body"] for line in lines}:
            raise AssertionError(f"acknowledged messages are lost: {sorted(lost)}")

    def is_refused(self, *words: str) -> bool:
        with contextlib.suppress(RuntimeError):
            self.metaq(*words)
            return False
        return True
