"""Spring applications: the Boot starter, and Spring Cloud Stream's binder."""

from dataclasses import dataclass
from pathlib import Path

from . import toolchain
from .cli import Cli
from .cluster import MetaqCluster, java_argv
from .drivers import Driver
from .report import Report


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
