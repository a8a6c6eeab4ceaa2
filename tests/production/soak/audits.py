"""The bulk of the load: one `metaq audit run` after the other, each with a topic and a group of its own."""

import itertools
import json
import shutil
import threading
import time

from ..deployment import LIMIT_SECONDS, Deployment

# A round has to end before retention takes its first message.
ROUND_SECONDS = 45
PRODUCERS = 4
BODY_BYTES_MAX = 2048
KINDS = [["--fail", "2"], ["--orderly", "--retries", "2"]]
KEPT = "acknowledged messages are kept"


class Audits:
    def __init__(self, deployment: Deployment, rate: float) -> None:
        self.deployment = deployment
        self.rate = rate
        self.rounds = 0
        self.messages = 0
        self.findings: list[str] = []

    def run(self, stopping: threading.Event) -> None:
        for number, kind in enumerate(itertools.cycle(KINDS)):
            if stopping.is_set():
                return
            name = f"Audit{number}"
            self._insist("topic", "create", name, "--queues", "4")
            self._audit(name, kind)
            self._insist("group", "delete", name, "--with-topics", "--yes")
            self._insist("topic", "delete", name, "--yes")

    def _audit(self, name: str, kind: list[str]) -> None:
        history = self.deployment.client.home / name
        argv = ["metaq", "audit", "run", "--topic", name, "--group", name, "--history", str(history), "--json", *kind]
        argv += ["--producers", str(PRODUCERS), "--rate", str(self.rate / PRODUCERS), "--size", str(BODY_BYTES_MAX)]
        argv += ["--seconds", str(ROUND_SECONDS), "--settle", str(LIMIT_SECONDS)]
        audit = self.deployment.client.start("audit", argv)
        code = audit.wait(ROUND_SECONDS + 2 * LIMIT_SECONDS)
        verdicts = [json.loads(line) for line in audit.output().splitlines() if line.startswith("{")]
        outcomes = [(it["outcome"], it["promise"]) for verdict in verdicts for it in verdict["promises"]]
        if code == 0 and any(outcome == "held" and KEPT in promise for outcome, promise in outcomes):
            self.rounds += 1
            self.messages += verdicts[0]["messages"]
            shutil.rmtree(history)
        else:
            broken = [promise for outcome, promise in outcomes if outcome == "broken"]
            self.findings.append(f"{name} ended with {code}: {broken or audit.tail()}")
            print(self.findings[-1])

    def _insist(self, *words: str) -> None:
        """An election can fail a command, also after its effect."""
        deadline = time.monotonic() + LIMIT_SECONDS
        while True:
            try:
                self.deployment.metaq(*words)
                return
            except RuntimeError as problem:
                if any(text in str(problem) for text in ("already exists", "not found")):
                    return
                if time.monotonic() > deadline:
                    raise
            time.sleep(1)

    def check(self) -> None:
        print(f"{self.rounds} audits of {self.messages:,} messages held")
        if self.findings or not self.rounds:
            raise AssertionError("; ".join(self.findings) or "no audit has ended")
