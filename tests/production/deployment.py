"""The whole set-up: three secure nodes, a client host, DNS and the balancer, and the faults that it can have."""

import contextlib
import json
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from harness import toolchain
from harness.process import Child, wait_until

from . import names
from .network import COMMAND_SECONDS, START_SECONDS, Network, address
from .node import Node

NODES = ("a", "b", "c")
SERVICE = "mq"
BUCKET_HOST = "s3"
# The nodes are equally far from the client by RFC 6724, so resolvers keep the order of their addresses.
NUMBERS = {"a": 1, "b": 2, "c": 3, "dns": 53, BUCKET_HOST: 90, SERVICE: 100, "client": 200}
# An SDK takes only one host name. Each of these has all nodes' addresses, and begins with another.
GRPC_NAMES = {f"{NODES[first]}-first": NODES[first:] + NODES[:first] for first in range(len(NODES))}
BALANCER_FILES = [toolchain.REPOSITORY / "deploy" / name for name in ("haproxy.cfg", "haproxy-groups.cfg")]
USER = "app"
# The disks are in memory.
SMALL_FILES = {
    "mappedFileSizeCommitLog": str(8 << 20),
    "mappedFileSizeConsumeQueue": "200000",
    "maxHashSlotNum": "10000",
    "maxIndexNum": "200000",
}
ASYNC_FLUSH = {"flushDiskType": "ASYNC_FLUSH"}
# How long the cluster or a client may take to go on. A pause is measured; only beyond this limit is it a failure.
LIMIT_SECONDS = 120


@dataclass(frozen=True)
class Plan:
    binary: Path
    # What the nodes run until they are restarted.
    first_binary: Path
    service_address: bool
    disk_mib: int
    settings: Mapping[str, str] = field(default_factory=dict)
    # The replica groups that the nodes start with.
    groups: int = 1


class Deployment:
    def __init__(self, plan: Plan, directory: Path, network: Network) -> None:
        self.plan = plan
        self.directory = directory
        self.network = network
        self.nodes: dict[str, Node] = {}
        self.ca = directory / "secure/ca.pem"
        self.secret = ""  # of USER
        # Whether clients that start from now on use TLS and that user.
        self.has_secure_clients = True
        self.nameservers = f"{SERVICE}:9876" if plan.service_address else ";".join(f"{name}:9876" for name in NODES)
        self.grpc_endpoints = [f"{name}:8081" for name in ([SERVICE] if plan.service_address else GRPC_NAMES)]
        self._balancer: Child | None = None
        self._contexts = 0
        # The host that the name of the service leads to.
        self._service_host = SERVICE
        self._zone = names.Zone()
        self._zone_file = directory / "dns/zone.json"
        for name, number in NUMBERS.items():
            network.add(name, address(number))
        self.client = network.hosts["client"]

    def start(self) -> None:
        """Does what an operator does, and waits until the cluster is whole."""
        self.start_names()
        self.start_cluster({})

    def start_names(self) -> None:
        self.publish_names()
        dns = self.network.hosts["dns"]
        server = dns.start("dns", [sys.executable, names.__file__, dns.address, str(self._zone_file)])
        server.wait_for("ready", START_SECONDS)

    def start_cluster(self, more_settings: Mapping[str, str], more_flags: Sequence[str] = ()) -> None:
        self.make_nodes(more_settings)
        for node in self.nodes.values():
            node.line = [*node.line, *more_flags]
            node.start(self.plan.first_binary)
        if self.plan.service_address:
            self.restart_balancer()
        self.await_whole()
        self.create_user()

    def restart_balancer(self) -> None:
        """Starts HAProxy. One that runs ends first, with all its connections."""
        if self._balancer:
            self._balancer.kill()
        argv = ["haproxy", "-db", "--", *map(str, BALANCER_FILES)]
        self._balancer = self.network.hosts[SERVICE].start("haproxy", argv, {"METAQ_CA": str(self.ca)})

    def create_user(self) -> None:
        self.secret = self.metaq("user", "create", USER).strip()
        (self.directory / f"{USER}.secret").write_text(self.secret + "\n")
        self.metaq("acl", "grant", USER, "Pub,Sub", "Topic:*", "Group:*")

    def connect(self, nameservers: str) -> None:
        """Commands run as the super user from now on."""
        self._contexts += 1
        login = ["--user", "admin", "--secret-file", str(self.ca.with_name("admin.secret")), "--tls-ca", str(self.ca)]
        self.metaq("context", "create", f"cluster{self._contexts}", "--use", "-n", nameservers, *login)

    def make_nodes(self, more_settings: Mapping[str, str]) -> None:
        (self.directory / "bin").mkdir()
        (self.directory / "bin/metaq").symlink_to(self.plan.binary)
        settings = {**SMALL_FILES, **more_settings, **self.plan.settings}
        more_names = ",".join([SERVICE, *GRPC_NAMES])
        init = ["secure", "init", "--hosts", ",".join(NODES), "--also-name", more_names, "--json", str(self.ca.parent)]
        made = json.loads(self.metaq(*init))
        connection = ["-n", made["nameservers"], "--user", made["user"], "--secret-file", made["secretFile"]]
        self.metaq("context", "create", "cluster", "--use", *connection, "--tls-ca", made["tlsCa"])
        for node in made["nodes"]:
            line = node["command"]
            if self.plan.groups > 1:
                line += ["--groups", str(self.plan.groups)]
            if self.plan.service_address:
                line += ["--service-address", f"{SERVICE}:10911", "--set", "metricsExporterType=PROM"]
            self.nodes[node["host"]] = Node(self.network.hosts[node["host"]], line, settings, self.plan.disk_mib)

    def metaq(self, *words: str) -> str:
        """Runs a command on the client host, as the super user."""
        return self.client.run("metaq", *words)

    def restart_in_turn(self, master: Node, before_stop: Callable[[], object] = lambda: None) -> None:
        """As docs/upgrading.md says: one node at a time, the master last."""
        for node in sorted(self.nodes.values(), key=lambda node: node is master):
            # The command has to give its objections before it is killed.
            self.metaq("cluster", "may-stop", node.name, "--wait", f"{COMMAND_SECONDS - 10}s")
            before_stop()
            if self.plan.groups > 1:
                self.metaq("cluster", "vacate", node.name)
            node.stop()
            node.start(self.plan.binary)
        self.await_whole()

    # The group's state

    def master(self) -> Node:
        return self.await_master(lambda _master, _trusted: True, "a master")

    def slave(self) -> Node:
        master = self.master()
        return next(node for node in self.nodes.values() if node is not master)

    def trusted_members(self) -> list[list[str]]:
        """The role and the address of each trusted member that responds."""
        listed = self.metaq("cluster", "list", "--format", "{state} {inSet} {doubted} {role} {address}")
        return [line.split()[3:] for line in listed.splitlines() if line.startswith("up yes no ")]

    def await_whole(self) -> None:
        members = len(NODES) * self.plan.groups
        self.await_master(lambda _, trusted: trusted == members, "a master with all nodes in its in-sync set")

    def await_master(self, holds: Callable[[Node, int], bool], what: str) -> Node:
        """Waits until a condition holds of the master and of the number of trusted members that respond."""

        def found() -> Node | None:
            for node in self.nodes.values():
                node.expect_no_exit()
            with contextlib.suppress(RuntimeError):
                trusted = self.trusted_members()
                by_host = {node.host.address: node for node in self.nodes.values()} | self.nodes
                masters = [by_host[at.split(":")[0]] for role, at in trusted if role == "master"]
                if masters and holds(masters[0], len(trusted)):
                    return masters[0]
            time.sleep(0.5)
            return None

        master: Node = wait_until(found, LIMIT_SECONDS, what)
        return master

    # Faults, besides those of a `Node`

    def silence(self, node: Node) -> None:
        """Drops all its packets, as after a power cut."""
        self.network.separate(node.name, [name for name in self.network.hosts if name != node.name])

    def cut_off(self, node: Node) -> None:
        """Drops its packets to and from the other nodes. Clients and the balancer still reach it."""
        self.network.separate(node.name, [name for name in NODES if name != node.name])

    def slow_names(self, seconds: float) -> None:
        """Delays the nodes' look-ups."""
        self._zone.delays = {node.host.address: seconds for node in self.nodes.values()}
        self._zone.save(self._zone_file)

    def hide_names_from_balancer(self) -> None:
        """From now on DNS knows no name, as for one that the balancer has from /etc/hosts or a search domain."""
        self._zone.strangers = [self.network.hosts[SERVICE].address]
        self._zone.save(self._zone_file)

    def rotate_addresses(self) -> None:
        """Gives each node the address of the next. The names are stale until they are published."""
        now = [node.host.address for node in self.nodes.values()]
        self.network.move(dict(zip(NODES, now[1:] + now[:1], strict=True)))

    def renew_addresses(self) -> None:
        """Gives `b` the address of `a`, and the others unused ones. The names are stale until they are published."""
        used = {host.address for host in self.network.hosts.values()}
        free = (address(number) for number in range(4, NUMBERS["dns"]) if address(number) not in used)
        self.network.move({"a": next(free), "b": self.nodes["a"].host.address, "c": next(free)})

    def publish_names(self) -> None:
        hosts = self.network.hosts
        self._zone.records = {name: [host.address] for name, host in hosts.items()}
        self._zone.records |= {name: [hosts[node].address for node in order] for name, order in GRPC_NAMES.items()}
        self._zone.records[SERVICE] = [hosts[self._service_host].address]
        self._zone.save(self._zone_file)

    def point_service_name_at(self, host: str) -> None:
        self._service_host = host
        self.publish_names()

    def heal(self) -> None:
        """Ends every fault, and starts the nodes that are down."""
        self.network.heal()
        self._zone.delays = {}
        self.publish_names()
        for node in self.nodes.values():
            node.free_disk()
            if not node.child:
                node.start(self.plan.binary)


@contextlib.contextmanager
def hosts_for(plan: Plan, directory: Path) -> Iterator[Deployment]:
    """A deployment that is yet to be started. Its hosts and all their processes end with the block."""
    with contextlib.closing(Network(directory, resolver=address(NUMBERS["dns"]))) as network:
        yield Deployment(plan, directory, network)
