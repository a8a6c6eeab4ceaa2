"""One user floods and leaks connections at its limits, while another team's default clients work."""

import json
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

from harness.process import wait_until
from harness.report import Report

from .deployment import LIMIT_SECONDS, Deployment, Plan, hosts_for
from .load import AGENTS, Load, Shape

USER = "flood"
RATE, CONNECTIONS, SENDERS = 2_000_000, 200, 8
PHASE_SECONDS, ROUNDS = 8, 5
# It opens signed connections to all nodes in turn, keeps those that are served, and never stops trying.
LEAK = """
import base64, hmac, itertools, json, socket, ssl, struct, sys, time
ca, user, secret = sys.argv[1:]
signature = base64.b64encode(hmac.digest(secret.encode(), user.encode(), "sha1")).decode()
header = json.dumps({"code": 35, "opaque": 1, "extFields": {"AccessKey": user, "Signature": signature}}).encode()
context, kept = ssl.create_default_context(cafile=ca), []
for host in itertools.cycle("abc"):
    peer = context.wrap_socket(socket.create_connection((host, 10911)), server_hostname=host)
    peer.sendall(struct.pack(">II", len(header) + 4, len(header)) + header)
    if b"its limit" in peer.recv(4096):
        peer.close()
        time.sleep(0.02)
    else:
        kept.append(peer)
"""


def play(plan: Plan, report: Report, directory: Path) -> None:
    shape = Shape(topics=1, sends_per_second=50, body_bytes=200, spread_seconds=0)
    with hosts_for(plan, directory) as deployment, Load(deployment, shape) as load:
        flood = Flood(deployment, load)
        steps: dict[str, list[Callable[[], object]]] = {
            "starts": [deployment.start, flood.create_user, load.start],
            "stays-within-limits": [flood.alternate],
            "no-errors": [load.stop_sending, flood.expect_no_errors],
            "nothing-lost": [flood.expect_no_loss],
        }
        if all(report.run("production", "teams", name, *actions) for name, actions in steps.items()):
            flood.print_latencies()


class Flood:
    def __init__(self, deployment: Deployment, load: Load) -> None:
        self.deployment = deployment
        self.load = load
        self.secret = deployment.directory / f"{USER}.secret"
        self.phases: dict[str, list[tuple[float, float]]] = {"calm": [], "flood": []}

    def create_user(self) -> None:
        metaq = self.deployment.metaq
        self.secret.write_text(
            metaq("user", "create", USER, "--send-rate", str(RATE), "--connections", str(CONNECTIONS))
        )
        metaq("acl", "grant", USER, "All", "Topic:Flood")
        metaq("topic", "create", "Flood")

    def alternate(self) -> None:
        time.sleep(PHASE_SECONDS)
        for _ in range(ROUNDS):
            self._measure("calm")
            self._flood()

    def _measure(self, phase: str) -> None:
        began = time.time()
        time.sleep(PHASE_SECONDS)
        self.phases[phase].append((began, time.time()))

    def _flood(self) -> None:
        client = self.deployment.client
        login = ["--user", USER, "--secret-file", str(self.secret)]
        bench = [
            "metaq",
            "bench",
            "produce",
            "--topic",
            "Flood",
            "--connections",
            str(SENDERS),
            "--seconds",
            "600",
            *login,
        ]
        children = [client.start("flood", bench)]
        try:
            wait_until(
                lambda: self._usage()["sentBytes"] > 0 and self._usage()["bytesPerSecond"] > 0,
                LIMIT_SECONDS,
                "the flood",
            )
            leak = [sys.executable, "-c", LEAK, str(self.deployment.ca), USER, self.secret.read_text().strip()]
            children.append(client.start("leak", leak))
            wait_until(
                lambda: self._usage()["connections"] == CONNECTIONS, LIMIT_SECONDS, "the leak to reach its limit"
            )
            began, before = time.monotonic(), self._usage()
            self._measure("flood")
            after = self._usage()
            # The rate allows a burst of a second, and sends count when they begin to wait.
            allowed = RATE * (time.monotonic() - began + 3)
            if not RATE < after["sentBytes"] - before["sentBytes"] <= allowed or after["connections"] > CONNECTIONS:
                raise AssertionError(f"the flood is not at its limits: {before}, then {after}")
        finally:
            for child in children:
                child.kill()

    def _usage(self) -> dict[str, float]:
        rows = json.loads(self.deployment.metaq("user", "top", "--json"))
        return next((row for row in rows if row["user"] == USER), {"sentBytes": 0})

    def expect_no_errors(self) -> None:
        if errors := [error for pair in self.load.pairs for at, error in pair.failures if at > self.load.warm_since]:
            raise AssertionError(f"{len(errors)} sends failed: {errors[0]}")

    def expect_no_loss(self) -> None:
        acknowledged, lost = self.load.read_back()
        if lost:
            raise AssertionError(f"{len(lost)} of {acknowledged} acknowledged messages are lost")
        wait_until(lambda: not self.load.unconsumed(), LIMIT_SECONDS, "the consumers")
        print(f"{acknowledged} messages were acknowledged, stored and consumed")

    def print_latencies(self) -> None:
        """The median over the rounds of each round's p99."""
        for library in AGENTS:
            sends = [send for pair in self.load.pairs if pair.library == library for send in pair.latencies]
            p99 = {
                phase: statistics.median(
                    statistics.quantiles([took for at, took in sends if began < at < ended], n=100)[-1]
                    for began, ended in rounds
                )
                for phase, rounds in self.phases.items()
            }
            calm, flood = p99["calm"] * 1000, p99["flood"] * 1000
            print(f"{library}: p99 of sends {calm:.1f} ms, in the flood {flood:.1f} ms ({flood / calm:.2f} times)")
