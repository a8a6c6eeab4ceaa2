#!/usr/bin/env -S python3 -B
"""Sends, receives and acknowledges against metaq and against Apache's broker with its proxy, in turn.

It prints the medians of the rate and of the servers' CPU time for a message, and their ratios.
"""

from __future__ import annotations

import argparse
import json
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import compare
from compare import Row, tell
from harness import cluster, remoting, toolchain
from harness.process import free_port
from harness.sdk.apache import ApacheProxy

TOPIC = "Popped"
GROUP = "metaq_bench_pop"
CPU = "serverCpuMicrosPerMessage"
# For each load, whether it speaks gRPC.
LOADS = {"remoting POP": False, "gRPC": True}


class FastApacheProxy(ApacheProxy):
    heap = compare.FastApacheBroker.heap

    def argv(self) -> list[str]:
        return compare.optimized(super().argv(), self.heap)


@dataclass(frozen=True, eq=False)
class Side:
    """The servers that take a load. Their NameServer is not among them."""

    metaq: Path
    nameserver: str
    endpoint: str
    servers: list[cluster.Node]

    def run(self, grpc: bool, seconds: float) -> dict[str, float]:
        argv = [str(self.metaq), "bench", "pop", "-n", self.nameserver, "--topic", TOPIC, "--json"]
        argv += ["--seconds", str(seconds), *(["--grpc", self.endpoint] if grpc else [])]
        done = subprocess.run(argv, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"the load failed on {self.servers[0].name}: {done.stderr.strip()}")
        time.sleep(min(compare.PAUSE_SECONDS, seconds))
        return json.loads(done.stdout)["grpc" if grpc else "pop"]

    def compiler_seconds(self) -> float:
        return sum(compare.compiler_seconds(server.child.pid) for server in self.servers)

    def anonymous_megabytes(self) -> float:
        return sum(compare.anonymous_megabytes(server.child.pid) for server in self.servers)


def warm_up_jvms(side: Side, grpc: bool, limit: float) -> None:
    deadline = time.monotonic() + limit
    while time.monotonic() < deadline:
        before = side.compiler_seconds()
        seconds = side.run(grpc, min(compare.WARMUP_TURN_SECONDS, limit))["seconds"]
        if side.compiler_seconds() - before < compare.COMPILING_SHARE_MAX * seconds:
            return
    tell(f"warning: the JVMs still compile after {limit:g} s, so this load understates Apache; raise --warmup")


def measure(name: str, ours: Side, theirs: Side, options: argparse.Namespace) -> list[Row]:
    tell(f"{name}: warming up")
    warm_up_jvms(theirs, LOADS[name], options.warmup)
    ours.run(LOADS[name], min(options.warmup, 1))
    results: dict[Side, list[dict[str, float]]] = {ours: [], theirs: []}
    for number in range(1, options.rounds + 1):
        tell(f"{name}: round {number} of {options.rounds}")
        for side in (ours, theirs) if number % 2 else (theirs, ours):
            results[side].append(side.run(LOADS[name], options.seconds))
            if results[side][-1][CPU] is None:
                raise RuntimeError(f"{name} on {side.servers[0].name}: no message, or no CPU time of the servers")
    rows = []
    for key, row, unit in [(compare.RATE, "send, receive, ack", "/s"), (CPU, "server CPU for a message", " µs")]:
        metaq, apache = ([measured[key] for measured in results[side]] for side in (ours, theirs))
        ratio = statistics.median(metaq[at] / apache[at] for at in range(options.rounds))
        rows.append(Row(f"{name}: {row}", unit, statistics.median(metaq), statistics.median(apache), ratio))
    return rows


def start(stack: ExitStack, nameserver: cluster.MetaqNameServer, broker: cluster.Node, *more: cluster.Node) -> None:
    for node in (nameserver, broker, *more):
        stack.callback(node.kill)
        node.start()
    remoting.create_topic(broker.address, TOPIC, 4, attributes="+message.type=NORMAL")
    remoting.create_group(broker.address, GROUP, 16)
    broker.wait(lambda: remoting.route(nameserver.address, TOPIC), f"a route of {TOPIC}")


def compare_pop(options: argparse.Namespace, directory: Path) -> list[Row]:
    tell(f"starting metaq, and Apache RocketMQ {toolchain.APACHE_VERSION} with its proxy in cluster mode")
    first, second = (cluster.MetaqNameServer(options.metaq, directory / f"nameserver-{n}") for n in (1, 2))
    port, classpath = free_port(), toolchain.apache()
    metaq = cluster.MetaqBroker(options.metaq, directory / "metaq", [first.address], bindAddress="127.0.0.1")
    metaq.settings.update(options.set, grpcServerPort=port)
    apache = compare.FastApacheBroker(classpath, directory / "apache", [second.address])
    apache.settings["mappedFileSizeCommitLog"] = compare.SEGMENT_BYTES
    proxy = FastApacheProxy(classpath, directory / "proxy", second.address)
    apache.heap = proxy.heap = options.heap
    ours = Side(options.metaq, first.address, f"127.0.0.1:{port}", [metaq])
    theirs = Side(options.metaq, second.address, proxy.endpoint, [apache, proxy])
    with ExitStack() as stack:
        start(stack, first, metaq)
        start(stack, second, apache, proxy)
        rows = [row for name in LOADS for row in measure(name, ours, theirs, options)]
        memory = ours.anonymous_megabytes(), theirs.anonymous_megabytes()
        return [*rows, Row("anonymous memory after these loads", " MB", *memory, memory[0] / memory[1])]


if __name__ == "__main__":
    sys.exit(compare.main(compare_pop, __doc__))
