"""The servers of one event of the table of delivery. They check users, and take plain text too."""

import contextlib
import json
import secrets
import time
from collections.abc import Mapping
from typing import Any

from harness.positions.servers import cut_log, unsynced_records
from harness.process import wait_until

from ..deployment import LIMIT_SECONDS, SMALL_FILES, USER, Deployment
from ..network import START_SECONDS, Host, address
from ..node import Node
from ..replica_groups import ReplicaGroups

SETTINGS = {
    # No message counts as recent, as in a log that has outgrown the memory.
    "accessMessageInMemoryMaxRatio": "0",
    # A client's 16 retries take as many seconds.
    "messageDelayLevel": " ".join(["1s"] * 18),
    "cleanResourceInterval": "1000",
}
# The released clients for Go and C++ have no TLS.
PLAIN_TEXT_TOO = ["--set", "tls.server.mode=permissive"]
NODE_DISK_MIB = 256
HOST_NUMBERS = range(101, 200)
# The ports of the gateway, and those of the node behind them.
MAPPED_PORTS = {9876: 9877, 10911: 10911, 11011: 11011, 8081: 8081}


class Servers:
    def __init__(self, deployment: Deployment, masters: int) -> None:
        self.deployment = deployment
        self.brokers = [f"broker-{letter}" for letter in "abc"[:masters]]
        self.nameserver = deployment.nameservers
        self.grpc = deployment.grpc_endpoints[0]
        self.secret = ""

    def start(self) -> None:
        raise NotImplementedError

    def metaq(self, *words: str) -> str:
        raise NotImplementedError

    def rows(self, *words: str) -> Any:
        return json.loads(self.metaq(*words, "--json"))

    def lines(self, *words: str) -> list[Any]:
        return [json.loads(line) for line in self.metaq(*words, "--json").splitlines()]


class Trio(Servers):
    """The deployment's three nodes, behind its balancer."""

    def start(self) -> None:
        self.deployment.start_cluster(SETTINGS, PLAIN_TEXT_TOO)
        self.cluster = ReplicaGroups(self.deployment)
        self.cluster.await_spread()
        self.secret = self.deployment.secret

    def metaq(self, *words: str) -> str:
        return self.deployment.metaq(*words)


class Single(Servers):
    """`metaq up` without failover, on a further host of the deployment's network."""

    def __init__(self, deployment: Deployment, masters: int, settings: Mapping[str, str]) -> None:
        super().__init__(deployment, masters)
        self._settings = settings
        self.secret = secrets.token_hex(16)
        self._admin_secret = secrets.token_hex(16)
        self.host = self._add_host()
        # For a further master or a gateway. Its name is published with the others.
        self._second_host = self._add_host()
        self.node = self._node(self.host, ["up", "--broker", f"{self.host.name}:10911", "--groups", str(masters)])
        self._serve_at(self.host)

    def start(self) -> None:
        self.start_node()
        self.create_user()

    def start_node(self) -> None:
        self.node.start(self.deployment.plan.binary)
        self._await_masters()

    def create_user(self) -> None:
        self.host.run(*self._argv({"METAQ_NEW_SECRET": self.secret}, "user", "create", USER))
        self.metaq("acl", "grant", USER, "Pub,Sub", "Topic:*", "Group:*")

    def metaq(self, *words: str) -> str:
        return self.host.run(*self._argv({}, *words))

    def says(self, *words: str) -> str:
        """The output of a command, with its warnings."""
        return self.host.run("sh", "-c", '"$@" 2>&1', "sh", *self._argv({}, *words))

    def add_master(self) -> None:
        host = self._second_host
        line = ["broker", "--data", "metaq-data", "-n", self.nameserver, "--advertise", f"{host.name}:10911"]
        self._node(host, [*line, "--set", "brokerName=broker-b"]).start(self.deployment.plan.binary)
        self.brokers.append("broker-b")
        self._await_masters()

    def hide_behind_gateway(self) -> None:
        """As in a container with mapped ports: clients reach only another address. Call it before `start`."""
        gateway = self._second_host
        lines = ["defaults", "mode tcp", "timeout connect 5s", "timeout client 5m", "timeout server 5m"]
        for outside, inside in MAPPED_PORTS.items():
            lines += [f"listen port-{outside}", f"bind :{outside}", f"server node {self.host.address}:{inside}"]
        configuration = gateway.home / "haproxy.cfg"
        configuration.write_text("\n".join(lines) + "\n")
        gateway.start("haproxy", ["haproxy", "-db", "-f", str(configuration)])
        self.node.line = [*self.node.line, "--outside-address", f"{gateway.name}:10911"]
        self.deployment.network.separate(self.deployment.client.name, [self.host.name])
        self._serve_at(gateway)

    def await_fsync(self) -> None:
        """Returns just after one."""
        data = self.host.outside(self.node.data)
        checkpoint = (data / "checkpoint").read_bytes()[:8]
        wait_until(lambda: (data / "checkpoint").read_bytes()[:8] != checkpoint, LIMIT_SECONDS, "an fsync")

    def cut_power(self) -> None:
        """The log keeps only what was fsynced."""
        self.node.kill()
        data = self.host.outside(self.node.data)
        if tail := unsynced_records(data):
            cut_log(data, tail[0])

    def _add_host(self) -> Host:
        network = self.deployment.network
        used = {host.address for host in network.hosts.values()}
        number = next(number for number in HOST_NUMBERS if address(number) not in used)
        return network.add(f"host{number}", address(number))

    def _serve_at(self, host: Host) -> None:
        self.nameserver = f"{host.name}:9876"
        self.grpc = f"{host.name}:8081"

    def _node(self, host: Host, words: list[str]) -> Node:
        users = {
            "authenticationEnabled": "true",
            "authorizationEnabled": "true",
            "initAuthenticationUser": json.dumps({"username": "admin", "password": self._admin_secret}),
            "innerClientAuthenticationCredentials": json.dumps({"accessKey": "inner", "secretKey": self._admin_secret}),
        }
        settings = {**SMALL_FILES, **SETTINGS, **users, **self._settings, **self.deployment.plan.settings}
        return Node(host, ["metaq", *words], settings, NODE_DISK_MIB)

    def _argv(self, environment: dict[str, str], *words: str) -> list[str]:
        login = {"NAMESRV_ADDR": f"{self.host.name}:9876", "METAQ_USER": "admin", "METAQ_SECRET": self._admin_secret}
        variables = [f"{key}={value}" for key, value in (login | environment).items()]
        return ["env", *variables, str(self.deployment.plan.binary), *words]

    def _await_masters(self) -> None:
        def are_up() -> bool:
            time.sleep(0.5)
            self.node.expect_no_exit()
            with contextlib.suppress(RuntimeError):
                return [it["broker"] for it in self.rows("cluster", "groups") if it["state"] == "up"] == self.brokers
            return False

        wait_until(are_up, START_SECONDS, "the masters")
