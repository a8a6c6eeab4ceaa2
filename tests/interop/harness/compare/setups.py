"""The same set-up of both makes, and the loads that it takes."""

import json
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from .. import cluster, remoting, toolchain
from ..failover.trio import Trio
from ..process import free_port, wait_until
from ..sdk.apache import ApacheProxy
from ..security.apache import INNER, PROVIDERS
from ..security.scene import ACL_2, ADMIN, Cli
from . import loads
from .loads import Load, Side

SEGMENT = {"mappedFileSizeCommitLog": 1 << 30}  # the default of both brokers
# The collector of Apache's runbroker.sh. Its heap of 8 GB, all touched at the start, would only inflate the memory row.
COLLECTOR = ["-XX:+UseG1GC", "-XX:G1HeapRegionSize=16m", "-XX:G1ReservePercent=25"]
COLLECTOR += ["-XX:InitiatingHeapOccupancyPercent=30", "-XX:SoftRefLRUPolicyMSPerMB=0"]
SYNC_FLUSH = {"flushDiskType": "SYNC_FLUSH"}
USER = "bench"
TLS = ("--tls-insecure",)
GET_SYNC_STATE_DATA = 1006


class ControllerNameServer(cluster.ApacheNameServer):
    def __init__(self, classpath: str, directory: Path) -> None:
        super().__init__(classpath, directory)  # type: ignore[no-untyped-call]
        self.controller = f"127.0.0.1:{free_port()}"

    def argv(self) -> list[str]:
        argv: list[str] = super().argv()  # type: ignore[no-untyped-call]
        with Path(argv[-1]).open("a") as settings:
            settings.write("enableControllerInNamesrv=true\ncontrollerDLegerGroup=group\ncontrollerDLegerSelfId=n0\n")
            settings.write(f"controllerDLegerPeers=n0-{self.controller}\n")
        return argv

    def group(self) -> Any:
        """The replica group as the controller has it."""
        answer = remoting.call(self.controller, GET_SYNC_STATE_DATA, body=b'["broker-a"]')[1]
        return json.loads(answer)["replicasInfoTable"].get("broker-a", {})

    def in_sync(self) -> int:
        return len(self.group().get("inSyncReplicas", []))


@dataclass(frozen=True)
class Ground:
    stack: ExitStack
    directory: Path
    metaq: Path
    heap: str
    # Of metaq's brokers.
    settings: dict[str, str]

    def start(self, node: Any) -> int:
        self.stack.callback(node.kill)
        pid: int = node.start().child.pid
        return pid

    def start_optimized(self, node: Any) -> int:
        """With the optimizing compiler and G1. The functional tests turn both off for a quick start."""
        own, quick_start = node.argv, ("-Xmx", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel")

        def argv() -> list[str]:
            java, *rest = (word for word in own() if not word.startswith(quick_start))
            return [java, "-server", f"-Xmx{self.heap}", *COLLECTOR, "-XX:-UseDynamicNumberOfCompilerThreads", *rest]

        node.argv = argv
        return self.start(node)


@contextmanager
def temporary(ground: Ground) -> Iterator[Ground]:
    """A ground whose servers and data go when the block ends."""
    with ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(dir=ground.directory))
        yield replace(ground, stack=stack, directory=Path(directory))


def create_topics(cli: Cli) -> None:
    for topic in loads.TOPICS:
        cli.run("topic", "create", topic, "--queues", str(loads.QUEUES), "--type", "normal")
    wait_until(lambda: not any(cli.attempt("topic", "show", it).returncode for it in loads.TOPICS), 60, "the routes")
    cli.run("group", "create", "metaq_bench_pop")


def metaq_broker(ground: Ground, nameserver: str, **settings: str) -> cluster.MetaqBroker:
    broker = cluster.MetaqBroker(ground.metaq, ground.directory / "metaq", [nameserver], bindAddress="127.0.0.1")
    broker.settings.update(settings, grpcServerPort=free_port(), **ground.settings)
    return broker


def metaq_node(ground: Ground, **settings: str) -> Side:
    nameserver = cluster.MetaqNameServer(ground.metaq, ground.directory / "nameserver-1")
    ground.start(nameserver)
    metaq = metaq_broker(ground, nameserver.address, **settings)
    grpc = f"127.0.0.1:{metaq.settings['grpcServerPort']}"
    return Side("metaq", Cli(ground.metaq, nameserver.address), [ground.start(metaq)], metaq.address, grpc)


def apache_name(fsyncs: bool) -> str:
    return f"Apache {toolchain.APACHE_VERSION}{' with SYNC_FLUSH' if fsyncs else ''}"


def apache_node(ground: Ground, fsyncs: bool, with_proxy: bool) -> Side:
    classpath = toolchain.apache()
    directory = ground.directory / ("apache-sync" if fsyncs else "apache")
    nameserver = cluster.MetaqNameServer(ground.metaq, directory / "nameserver")
    ground.start(nameserver)
    settings = {**SEGMENT, **(SYNC_FLUSH if fsyncs else {})}
    apache = cluster.ApacheBroker(classpath, directory / "broker", [nameserver.address], **settings)
    servers = [ground.start_optimized(apache)]
    side = Side(apache_name(fsyncs), Cli(ground.metaq, nameserver.address), servers, apache.address)
    if not with_proxy:
        return side
    proxy = ApacheProxy(classpath, directory / "proxy", nameserver.address)
    return replace(side, servers=[*servers, ground.start_optimized(proxy)], grpc=proxy.endpoint)


def one_node(ground: Ground, fsyncs: tuple[bool, ...] = (False,), with_proxy: bool = False) -> list[Side]:
    """One of Apache's brokers for each of `fsyncs`. Each broker has a NameServer, which takes no part in the loads."""
    sides = [metaq_node(ground), *(apache_node(ground, each, with_proxy) for each in fsyncs)]
    for side in sides:
        create_topics(side.cli)
    return sides


def metaq_trio(ground: Ground) -> tuple[Cli, list[int]]:
    secure = ground.directory / "secure"
    init = [str(ground.metaq), "secure", "init", "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3", str(secure)]
    subprocess.run(init, check=True, capture_output=True)
    trio = Trio(ground.metaq, ground.directory / "metaq", {**SEGMENT, **ground.settings})
    for member in trio.members:
        member.argv += ["--secure-dir", str(secure / "127.0.0.1")]
        ground.stack.callback(member.kill)
        member.start()
    admin = Cli(ground.metaq, trio.peers, "admin", (secure / "admin.secret").read_text().strip(), TLS)

    def is_whole() -> bool:
        return admin.attempt("cluster", "list", "--format", "{inSet} {doubted}").stdout.count("yes no") == 3

    wait_until(is_whole, cluster.START_SECONDS, "metaq's in-sync set")
    return admin, [member.process.pid for member in trio.members]


def apache_group(ground: Ground, **more: Any) -> tuple[ControllerNameServer, list[cluster.ApacheBroker], list[int]]:
    """Like metaq's, a send waits for the whole in-sync set. Apache has no TLS between master and slaves."""
    classpath = toolchain.apache()
    nameserver = ControllerNameServer(classpath, ground.directory / "namesrv")
    first = ground.start_optimized(nameserver)
    settings = {"enableControllerMode": "true", "controllerAddr": nameserver.controller, "allAckInSyncStateSet": "true"}
    settings |= {"brokerId": "-1", "brokerRole": "SLAVE", **more}
    brokers = [
        cluster.ApacheBroker(classpath, ground.directory / f"apache-{n}", [nameserver.address], **SEGMENT, **settings)
        for n in range(3)
    ]
    for broker in brokers:
        broker.settings["haListenPort"] = free_port()
    with ThreadPoolExecutor() as pool:
        pids = list(pool.map(ground.start_optimized, brokers))
    wait_until(lambda: nameserver.in_sync() == 3, cluster.START_SECONDS, "Apache's in-sync set")
    return nameserver, brokers, [first, *pids]


def apache_trio(ground: Ground) -> tuple[Cli, list[int]]:
    nameserver, _, pids = apache_group(ground, **ACL_2, **INNER, **PROVIDERS, **SYNC_FLUSH)
    return Cli(ground.metaq, nameserver.address, ADMIN, tls=TLS), pids


def three_nodes(ground: Ground) -> list[Side]:
    """With an fsync of each copy, TLS, and a user with rights. NameServers and controllers count as servers."""

    def side(name: str, admin: Cli, servers: list[int]) -> Side:
        create_topics(admin)
        admin.create_user(USER)
        admin.run("acl", "grant", USER, "Pub,Sub", "Topic:*", "Group:*")
        return Side(name, Cli(ground.metaq, admin.flags[1], USER, tls=TLS), servers)

    return [side("metaq", *metaq_trio(ground)), side(apache_name(fsyncs=True), *apache_trio(ground))]


@dataclass(frozen=True)
class Setup:
    # Starts metaq, and then its rivals.
    start: Callable[[Ground], list[Side]]
    loads: list[Load]


SETUPS = {
    "node": Setup(
        lambda ground: one_node(ground, fsyncs=(False, True)),
        [loads.PIPELINED, loads.PARALLEL, loads.BATCH, loads.PARALLEL_BATCHES, loads.PULL, loads.LONE],
    ),
    "kinds": Setup(one_node, [loads.SMALL, loads.LARGE, loads.TIMED, loads.TRANSACTIONS]),
    "pop": Setup(lambda ground: one_node(ground, with_proxy=True), [loads.POP, loads.GRPC]),
    "cluster": Setup(three_nodes, [*(replace(load, sends_max=100_000) for load in loads.SENDS), loads.PULL]),
}
