"""Spring applications: the Boot starter, and Spring Cloud Stream's binder."""

import contextlib
import os
import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from production.network import Network, address

from . import toolchain
from .cli import Cli
from .cluster import ANY_DISK, MetaqCluster, java_argv
from .drivers import Driver
from .failover.trio import SMALL_FILES
from .process import Child, wait_until
from .report import Report

CUT_OFF = "cut-off-master"
NODES = ("a", "b", "c")
# Above the 85 s that the manual gives a Java client with default settings.
WAIT_SECONDS = 120
MORE = 50


@dataclass(frozen=True)
class Framework:
    profile: str  # in frameworks/pom.xml; also the Java package
    client_version: str
    topics: list[str]

    def argv(self) -> list[str]:
        classpath = toolchain.java(toolchain.HERE / "frameworks", self.client_version, self.profile)
        return list(java_argv(classpath, "{home}", f"interop.{self.profile}.Application", heap="512m"))


ALL = [
    # The starter brings the client 5.3.2, whose requests report a timeout although the reply arrives.
    Framework(
        "starter", "5.5.1", ["Orders", "Tagged", "Ordered", "Delayed", "Timed", "Payments", "Poison", "Questions"]
    ),
    Framework("stream", "5.3.1", ["Sales", "Partitioned", "Words", "Shouts", "Reminders", "Jobs"]),
]
# The starter 2.2.1 with the client that it brings. It puts `WAIT=false` on every message.
OLD_STARTER = Framework("oldstarter", "4.9.1", ["Orders"])


def run(report: Report, binary: Path, directory: Path) -> None:
    cluster = MetaqCluster(binary, directory / "cluster")
    cluster.start()
    cli = Cli(binary, cluster.nameserver)
    for framework in ALL:
        driver = Driver(f"spring-{framework.profile}", ["java", "mvn"], framework.argv)
        if not driver.prepare(report, cluster.target):
            continue
        # A listener that starts before its topic exists waits up to 30 s for the route.
        for topic in framework.topics:
            cli.run("topic", "create", topic, "--queues", "4")
        driver.run(report, cluster, "frameworks", directory, ["all"])
    cluster.stop()


class Hosts:
    """A replica group with failover whose nodes each have a host, and a host for clients."""

    def __init__(self, network: Network, binary: Path) -> None:
        self.network = network
        self.binary = binary
        self.client = network.hosts["client"]

    def nameservers(self, nodes: Sequence[str] = NODES) -> str:
        return ";".join(f"{self.network.hosts[node].address}:9876" for node in nodes)

    def start(self) -> None:
        for node in NODES:
            host = self.network.hosts[node]
            argv = [str(self.binary), "up", "--broker", f"{host.address}:10911", "--peers", self.nameservers()]
            argv += ["--http", "off", "--grpc", "off", "--set=authenticationEnabled=false"]
            argv += [f"--set={key}={value}" for key, value in SMALL_FILES.items()]
            host.start("metaq", argv, {"NO_COLOR": "1", **ANY_DISK})

    def tool(self, *words: str, nodes: Sequence[str] = NODES) -> str:
        return self.client.run(str(self.binary), *words, "-n", self.nameservers(nodes))

    def await_master(self, nodes: Sequence[str]) -> str:
        """Waits until exactly these nodes are trusted and one of them is the master, which it returns."""
        by_address = {f"{self.network.hosts[node].address}:10911": node for node in NODES}

        def found() -> str | None:
            with contextlib.suppress(RuntimeError):
                fields = "{state} {inSet} {doubted} {role} {address}"
                lines = self.tool("cluster", "list", "--format", fields, nodes=nodes).splitlines()
                trusted = [line.split()[3:] for line in lines if line.startswith("up yes no ")]
                if {by_address[at] for _, at in trusted} == set(nodes):
                    return next((by_address[at] for role, at in trusted if role == "master"), None)
            time.sleep(0.5)
            return None

        master: str = wait_until(found, WAIT_SECONDS, f"a master with the in-sync set {', '.join(nodes)}")
        return master


def count(application: Child, event: str) -> int:
    return len(re.findall(rf"^{event} \d+ ", application.output(), re.MULTILINE))


def await_more(application: Child, *events: str) -> None:
    before = {event: count(application, event) for event in events}

    def more() -> bool:
        if not application.alive():
            raise RuntimeError(f"the application ended: {application.tail()}")
        return all(count(application, event) >= before[event] + MORE for event in events)

    wait_until(more, WAIT_SECONDS, f"more messages to be {' and '.join(events)}")


def cut_off_master(hosts: Hosts, driver: Driver, directory: Path) -> None:
    """The application reaches the old master throughout. The cut lasts until it works with the new one."""
    hosts.start()
    hosts.await_master(NODES)
    for topic in OLD_STARTER.topics:
        hosts.tool("topic", "create", topic, "--queues", "4")
    stop_file = directory / "stop"
    driver.argv = [*hosts.client.prefix, *OLD_STARTER.argv()]
    application = driver.start(hosts.nameservers(), "", "frameworks", directory, [CUT_OFF], INTEROP_STOP=str(stop_file))
    try:
        await_more(application, "sent", "consumed")
        master = hosts.await_master(NODES)
        others = [node for node in NODES if node != master]
        hosts.network.separate(master, others)
        hosts.await_master(others)
        await_more(application, "sent", "consumed")
        hosts.network.heal()
        hosts.await_master(NODES)
        stop_file.touch()
        reason = driver.finish(application, [CUT_OFF])[CUT_OFF]
    finally:
        application.kill()
    counts = ", ".join(f"{count(application, event)} {event}" for event in ("sent", "failed", "consumed"))
    print(f"messages {driver.name} {CUT_OFF}: {counts}", flush=True)
    if reason:
        raise AssertionError(reason)


def run_cut_off(report: Report, binary: Path, directory: Path) -> None:
    driver = Driver("spring-starter-2.2.1", ["java", "mvn", "unshare", "ip", "nft"], OLD_STARTER.argv)
    if os.geteuid() != 0:
        report.skip("metaq", driver.name, CUT_OFF, "needs root")
        return
    if not driver.prepare(report, "metaq"):
        return

    # There is no DNS server, so a look-up fails at once.
    with contextlib.closing(Network(directory, resolver="127.0.0.1")) as network:
        for number, name in enumerate([*NODES, "client"], start=1):
            network.add(name, address(number))
        report.run("metaq", driver.name, CUT_OFF, lambda: cut_off_master(Hosts(network, binary), driver, directory))
