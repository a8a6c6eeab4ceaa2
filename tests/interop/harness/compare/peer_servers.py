"""metaq, Kafka, Redis and NATS as servers on loopback, which one load generator drives."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from .. import cluster, remoting, toolchain
from ..process import free_port, wait_until
from .loads import PIPELINED, PRELOAD, PULL, QUEUES, CpuMeter, Load, Turn, generate
from .setups import Ground, metaq_broker

# The heap and the collector of Kafka's start scripts.
KAFKA_JVM = ["-server", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:MaxInlineLevel=15"]
KAFKA_JVM += ["-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent"]
KAFKA_CLUSTER_ID = "metaqComparesWithKafkA"


class Program(cluster.Node):
    """A server that its command line describes, and that prints a line when it is ready."""

    def __init__(self, name: str, directory: Path, command: list[str], ready: str) -> None:
        super().__init__(name, directory)
        self.command = command
        self.ready = ready

    def argv(self) -> list[str]:
        return self.command

    def wait_ready(self) -> None:
        assert self.child
        self.child.wait_for(self.ready, cluster.START_SECONDS)


class Peer:
    """One server. It runs, with empty topics, after `clear`."""

    name: str
    protocol: str
    version: str

    def __init__(self, ground: Ground, node: cluster.Node, address: str) -> None:
        self.node = node
        self.address = address
        self.generator = toolchain.go("peers", toolchain.HERE / "peers/go")
        ground.stack.callback(node.kill)

    @property
    def servers(self) -> list[int]:
        assert self.node.child
        return [self.node.child.pid]

    def clear(self) -> None:
        """Frees the disk space and the memory of the last load."""
        self.node.kill()
        if self.node.directory.exists():
            shutil.rmtree(self.node.directory)
        self.start()

    def start(self) -> None:
        self.node.start()
        for topic in (PIPELINED.topic, PULL.topic):
            self.create(topic)

    def create(self, topic: str) -> None:
        output(self.command("create", topic))

    def run(self, load: Load, seconds: float) -> Turn:
        messages = PRELOAD.sends_max if load.work == "consume" else load.sends_max
        argv = self.command(load.work, load.topic) + load.arguments.split()
        argv += ["--size", str(load.size), "--seconds", str(seconds), "--messages", str(messages)]

        meter = CpuMeter(self.servers)
        measured = generate(argv, f"{load.name} on {self.name}")
        cpu_micros = meter.micros_per_message(measured["messages"], seconds)
        # Kafka and NATS leave dirty pages, which the kernel would write during another server's turn.
        os.sync()
        return Turn(
            rate=measured["messages"] / measured["seconds"],
            p99_micros=measured["p99Micros"],
            cpu_micros=cpu_micros,
            seconds=measured["seconds"],
            p50_micros=measured["p50Micros"],
            generator_share=measured["generatorShare"],
        )

    def command(self, work: str, topic: str) -> list[str]:
        server = ["--protocol", self.protocol, "--address", self.address]
        return [str(self.generator), *server, "--work", work, "--topic", topic, "--queues", str(QUEUES)]


class Metaq(Peer):
    protocol = "rocketmq"

    def __init__(self, ground: Ground, name: str) -> None:
        self.name = name
        nameserver = cluster.MetaqNameServer(ground.metaq, ground.directory / "nameserver")
        ground.start(nameserver)
        broker = metaq_broker(ground, nameserver.address)
        super().__init__(ground, broker, broker.address)
        self.version = version_of([str(ground.metaq)])

    def create(self, topic: str) -> None:
        remoting.create_topic(self.address, topic, QUEUES)


class Kafka(Peer):
    name = "Kafka"
    protocol = "kafka"

    def __init__(self, ground: Ground) -> None:
        self.java = ["java", *KAFKA_JVM, "-XX:-UseDynamicNumberOfCompilerThreads", "-cp", toolchain.kafka()]
        self.settings = ground.directory / "kafka.properties"
        command = [*self.java, "kafka.Kafka", str(self.settings)]
        node = Program("kafka", ground.directory / "kafka", command, "Kafka Server started")
        super().__init__(ground, node, f"127.0.0.1:{free_port()}")
        self.logs = node.directory / "logs"
        self.version = f"{toolchain.KAFKA_VERSION} on Java {version_of(['java'])}"

    def start(self) -> None:
        controller = f"127.0.0.1:{free_port()}"
        settings = {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@{controller}",
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}",
            "log.dirs": self.logs,
            # A deleted topic's files go after this time. Kafka also looks for them this often.
            "log.segment.delete.delay.ms": 500,
            "log.initial.task.delay.ms": 0,
        }
        self.settings.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        output([*self.java, "kafka.tools.StorageTool", "format", "-t", KAFKA_CLUSTER_ID, "-c", str(self.settings)])
        super().start()

    def clear(self) -> None:
        """A restart would lose the compiled code, so this replaces the topic of sends. The backlog for pulls stays."""
        if not self.node.child:
            self.start()
            return
        topic = PIPELINED.topic
        output(self.command("delete", topic))
        wait_until(lambda: not any(self.logs.glob(f"{topic}-*")), cluster.START_SECONDS, "Kafka to delete its files")
        self.create(topic)


class Redis(Peer):
    name = "Redis"
    protocol = "redis"

    def __init__(self, ground: Ground) -> None:
        program, port, directory = toolchain.redis(), free_port(), ground.directory / "redis"
        command = [*program, "--bind", "127.0.0.1", "--port", str(port), "--dir", str(directory)]
        command += ["--appendonly", "yes", "--appendfsync", "everysec"]
        # Snapshots and rewrites would copy the growing streams again and again, also during other servers' turns.
        command += ["--save", "", "--auto-aof-rewrite-percentage", "0"]
        node = Program("redis", directory, command, "Ready to accept connections")
        super().__init__(ground, node, f"127.0.0.1:{port}")
        self.version = version_of(program)

    def create(self, topic: str) -> None:
        """The first entry creates a stream."""


class Nats(Peer):
    name = "NATS"
    protocol = "nats"

    def __init__(self, ground: Ground) -> None:
        program, port, directory = toolchain.nats(), free_port(), ground.directory / "nats"
        command = [*program, "--addr", "127.0.0.1", "--port", str(port), "--jetstream", "--store_dir", str(directory)]
        super().__init__(ground, Program("nats", directory, command, "Server is ready"), f"127.0.0.1:{port}")
        self.version = version_of(program)


def output(argv: list[str]) -> str:
    done = subprocess.run(argv, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{Path(argv[0]).name} failed: {(done.stdout + done.stderr).strip()[-1500:]}")
    return done.stdout


def version_of(program: list[str]) -> str:
    found = re.search(r"\d+(\.\d+)+", output([*program, "--version"]))
    return found[0] if found else "of unknown version"
