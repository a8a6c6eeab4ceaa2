"""How each make starts on loopback, with one copy or three, and what it has stored when it responds."""

import http.client
import json
import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

from .. import cluster, remoting, toolchain
from ..failover.trio import Trio
from ..process import free_port, wait_until
from .loads import QUEUES
from .peer import TOPIC, Peer, output, version_of
from .plan import Plan
from .setups import SEGMENT, SYNC_FLUSH, Ground, apache_group, metaq_broker

# The heap and the collector of Kafka's start scripts.
KAFKA_JVM = ["-server", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:MaxInlineLevel=15"]
KAFKA_JVM += ["-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent"]
KAFKA_CLUSTER_ID = "metaqComparesWithKafkA"
GET_BROKER_CONFIG = 26
# The probe's log is a sparse file, and larger than what a run writes.
PROBE_BYTES = 256 << 30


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


def free_addresses(count: int) -> list[str]:
    return [f"127.0.0.1:{free_port()}" for _ in range(count)]


def on_disk(copies: int, needed: str = "all three") -> str:
    return "on disk" if copies == 1 else f"on the disks of {needed} nodes"


def start_nameserver(ground: Ground) -> str:
    """For one broker. It takes no part in the loads."""
    nameserver = cluster.MetaqNameServer(ground.metaq, ground.directory / "nameserver")
    ground.start(nameserver)
    address: str = nameserver.address
    return address


class RocketMQ(Peer):
    protocol = "rocketmq"

    def stores(self) -> str:
        where = "the page cache" if self.copies == 1 else "the page cache of all three nodes"
        return f"in {where}; fsync every 500 ms"

    def create(self, topic: str) -> None:
        remoting.create_topic(self.addresses[0], topic, QUEUES)


class Metaq(RocketMQ):
    """It has its defaults, and what `--set` gives."""

    name = "metaq"
    # As the running broker reports it.
    is_sync_flush = False

    def stores(self) -> str:
        return on_disk(self.copies) if self.is_sync_flush else super().stores()

    def version(self) -> str:
        return version_of(self.ground.metaq)

    def start(self, ground: Ground) -> None:
        if self.copies == 1:
            broker = metaq_broker(ground, start_nameserver(ground))
            self.servers = [ground.start(broker)]
            self.addresses = [broker.address]
        else:
            trio = Trio(ground.metaq, ground.directory, {**SEGMENT, **ground.settings})
            master = ground.stack.enter_context(trio.running()).whole().master
            self.servers = [member.process.pid for member in trio.members]
            self.addresses = [master.broker, *(member.broker for member in trio.members if member is not master)]
        self.is_sync_flush = b"flushDiskType=SYNC_FLUSH" in remoting.call(self.addresses[0], GET_BROKER_CONFIG)[1]


class Probe(Peer):
    """The minimal server of `metaq bench ceiling`."""

    name = "probe"
    protocol = "rocketmq"
    holds_pulls = False

    def version(self) -> str:
        return version_of(self.ground.metaq)

    def stores(self) -> str:
        return "in the page cache of one node; fsync every 500 ms"

    def start(self, ground: Ground) -> None:
        command = [str(ground.metaq), "bench", "probe-server", "--log", str(ground.directory / "log")]
        node = Program("probe", ground.directory, [*command, "--bytes", str(PROBE_BYTES)], " echo ")
        self.servers = [ground.start(node)]
        assert node.child
        self.addresses = re.findall(r"probe (\S+) echo", node.child.output())

    def create(self, topic: str) -> None:
        """The first send creates a topic."""


class Apache(RocketMQ):
    name = "Apache"
    needs = ("java", "mvn")
    is_jvm = True

    def version(self) -> str:
        return f"{toolchain.APACHE_VERSION} on Java {version_of('java')}"

    def start(self, ground: Ground) -> None:
        if self.copies == 1:
            settings = {**SEGMENT, **(SYNC_FLUSH if self.fsyncs else {})}
            nameservers = [start_nameserver(ground)]
            broker = cluster.ApacheBroker(toolchain.apache(), ground.directory / "apache", nameservers, **settings)
            self.servers = [ground.start_optimized(broker)]
            self.addresses = [broker.address]
            return
        nameserver, brokers, self.servers = apache_group(ground)
        master = nameserver.group()["masterAddress"]
        self.addresses = [master, *(broker.address for broker in brokers if broker.address != master)]


class Kafka(Peer):
    name = "Kafka"
    protocol = "kafka"
    needs = ("java", "mvn")
    is_jvm = True

    def version(self) -> str:
        return f"{toolchain.KAFKA_VERSION} on Java {version_of('java')}"

    def stores(self) -> str:
        where = "the page cache" if self.copies == 1 else "the page cache of all three nodes"
        return f"in {where}; the kernel decides when to write it"

    def start(self, ground: Ground) -> None:
        java = ["java", *KAFKA_JVM, "-XX:-UseDynamicNumberOfCompilerThreads", "-cp", toolchain.kafka()]
        self.directory = ground.directory
        self.addresses = free_addresses(self.copies)
        controllers = free_addresses(self.copies)

        def start_node(index: int) -> int:
            directory = ground.directory / f"kafka-{index + 1}"
            settings = {
                "process.roles": "broker,controller",
                "node.id": index + 1,
                "controller.quorum.voters": ",".join(f"{n}@{voter}" for n, voter in enumerate(controllers, 1)),
                "controller.listener.names": "CONTROLLER",
                "listeners": f"PLAINTEXT://{self.addresses[index]},CONTROLLER://{controllers[index]}",
                "log.dirs": directory / "logs",
                # A deleted topic's files go after this time. Kafka also looks for them this often.
                "log.segment.delete.delay.ms": 500,
                "log.initial.task.delay.ms": 0,
            }
            file = directory.with_suffix(".properties")
            file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            output([*java, "kafka.tools.StorageTool", "format", "-t", KAFKA_CLUSTER_ID, "-c", str(file)])
            return ground.start(Program("kafka", directory, [*java, "kafka.Kafka", str(file)], "Kafka Server started"))

        with ThreadPoolExecutor() as pool:
            self.servers = list(pool.map(start_node, range(self.copies)))

    def with_fsyncs(self) -> Peer:
        return SyncedKafka(self)

    def clear(self) -> None:
        """A restart would lose the compiled code, so this replaces the topic of sends. The backlog for pulls stays."""
        if not self.servers:
            super().clear()
            return
        output(self.command("delete", TOPIC))
        files = f"*/logs/{self.stored_name(TOPIC)}-*"
        wait_until(lambda: not any(self.directory.glob(files)), cluster.START_SECONDS, "Kafka to delete its files")
        self.create(TOPIC)
        self.acknowledged[TOPIC] = 0


class SyncedKafka(Kafka):
    """Topics with `flush.messages=1` on the nodes of another peer, so that their JVMs are warmed up only once."""

    name = "Kafka with fsync"

    def __init__(self, host: Kafka) -> None:
        super().__init__(host.ground, host.copies)
        self.host = host
        self.fsyncs = True

    def start(self, ground: Ground) -> None:
        self.directory = self.host.directory
        self.addresses = self.host.addresses
        self.servers = self.host.servers

    def stored_name(self, topic: str) -> str:
        return f"{topic}Synced"


class Nats(Peer):
    name = "NATS"
    protocol = "nats"

    def version(self) -> str:
        return version_of(toolchain.nats())

    def stores(self) -> str:
        where = "the page cache" if self.copies == 1 else "the Raft log, in the page cache of two of three nodes"
        return f"in {where}; fsync every 2 minutes"

    def start(self, ground: Ground) -> None:
        self.addresses = free_addresses(self.copies)
        self.monitors = free_addresses(self.copies)
        routes = free_addresses(self.copies)
        self.servers = []
        for index in range(self.copies):
            directory = ground.directory / f"nats-{index + 1}"
            settings: dict[str, Any] = {
                "server_name": directory.name,
                "listen": self.addresses[index],
                "http": self.monitors[index],
                "jetstream": {"store_dir": str(directory), **({"sync_interval": "always"} if self.fsyncs else {})},
            }
            if self.copies > 1:
                urls = [f"nats://{route}" for route in routes]
                settings["cluster"] = {"name": "peers", "listen": routes[index], "routes": urls}
            file = directory.with_suffix(".conf")
            file.write_text(json.dumps(settings, indent=2))
            command = [str(toolchain.nats()), "--config", str(file)]
            self.servers.append(ground.start(Program("nats", directory, command, "Server is ready")))
        if self.copies > 1:
            wait_until(self._has_leader, cluster.START_SECONDS, "NATS to elect a leader")

    def before_turn(self) -> None:
        """Moves back a leader that an election has moved."""
        if self.copies > 1:
            self.create(TOPIC)

    def count(self, topic: str, node: int) -> int:
        accounts = self._report(node).get("account_details", [])
        streams = (stream for account in accounts for stream in account.get("stream_detail", []))
        return sum(stream["state"]["messages"] for stream in streams if stream["name"].startswith(f"{topic}-"))

    def _has_leader(self) -> bool:
        return all(self._report(node).get("meta_cluster", {}).get("leader") for node in range(self.copies))

    def _report(self, node: int) -> Any:
        """A node's own state of JetStream."""
        connection = http.client.HTTPConnection(self.monitors[node], timeout=cluster.START_SECONDS)
        try:
            connection.request("GET", "/jsz?streams=true")
            return json.load(connection.getresponse())
        finally:
            connection.close()


class Redis(Peer):
    name = "Redis"
    protocol = "redis"
    needs = ("micromamba",)

    def version(self) -> str:
        return version_of(toolchain.redis())

    def stores(self) -> str:
        return "in its memory, and in the page cache of its append-only file; fsync every second"

    def start(self, ground: Ground) -> None:
        port = free_port()
        command = [str(toolchain.redis()), "--bind", "127.0.0.1", "--port", str(port), "--dir", str(ground.directory)]
        command += ["--appendonly", "yes", "--appendfsync", "always" if self.fsyncs else "everysec"]
        # Snapshots and rewrites would copy the growing streams again and again, also during other servers' turns.
        command += ["--save", "", "--auto-aof-rewrite-percentage", "0"]
        self.servers = [ground.start(Program("redis", ground.directory, command, "Ready to accept connections"))]
        self.addresses = [f"127.0.0.1:{port}"]

    def create(self, topic: str) -> None:
        """The first entry creates a stream."""


MAKES: dict[str, type[Peer]] = {"metaq": Metaq, "apache": Apache, "kafka": Kafka, "nats": Nats, "redis": Redis}


def chosen_makes(plan: Plan, copies: int) -> list[type[Peer]]:
    """Redis takes part only with one copy: a send does not wait for its replicas."""
    return [make for key, make in MAKES.items() if key in plan.only and (copies == 1 or make is not Redis)]


def peers_of(make: type[Peer], ground: Ground, copies: int, plan: Plan) -> list[Peer]:
    """One peer, or for metaq one with each binary."""
    peers = [make(ground, copies)]
    for binary in plan.before if make is Metaq else []:
        other = Metaq(replace(ground, metaq=binary), copies)
        other.name = binary.name
        while other.name in (Probe.name, *(each.name for each in MAKES.values()), *(peer.name for peer in peers)):
            other.name += "'"
        peers.append(other)
    return peers


def describe(peer: Peer) -> str:
    synced = on_disk(peer.copies, "two of three" if isinstance(peer, Nats) else "all three")
    stores = synced if peer.fsyncs and not isinstance(peer, Metaq) else peer.stores()
    return f"- {peer.name} ({peer.version()}) responds when it has the message {stores}."
