"""An inside network with its own DNS, and an outside host that reaches it only through a gateway's forwarded ports."""

import contextlib
import itertools
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from production import names
from production.network import START_SECONDS, Host, Network, address

from .checks import refused, run

LOOPBACK = "127.0.0.1"
GATEWAY = address(254)
# From the other two blocks of RFC 5737: the gateway as the outside sees it, and virtual addresses for the inside.
PUBLIC_ADDRESS = "198.51.100.1"
PUBLIC_NAME = "mq.example.com"
OUTSIDE_ADDRESS = "198.51.100.2"
VIRTUAL_ADDRESSES = "203.0.113.0/24"

RULES = """
flush ruleset
table ip ports {{
    chain translate {{ type nat hook prerouting priority -100; {rules} }}
    chain hide {{ type nat hook postrouting priority 100; ct status dnat masquerade; }}
}}
"""


@dataclass(frozen=True)
class Forward:
    """Connections to an address go to the targets in turn."""

    address: str
    port: int
    targets: Sequence[str]
    target_port: int

    def rule(self) -> str:
        choices = ", ".join(f"{number} : {target}" for number, target in enumerate(self.targets))
        target = f"numgen inc mod {len(self.targets)} map {{ {choices} }} : {self.target_port}"
        return f"ip daddr {self.address} tcp dport {self.port} dnat to {target};"


class Site:
    def __init__(self, stack: contextlib.ExitStack, directory: Path, search: Sequence[str] = ()) -> None:
        self.directory = directory
        self._volumes = stack.enter_context(contextlib.ExitStack())
        self.network = stack.enter_context(contextlib.closing(Network(directory, GATEWAY, search)))
        self.outside = stack.enter_context(contextlib.closing(Host("outside", directory)))
        self._numbers = itertools.count(1)
        self._forwards: Sequence[Forward] = []
        self._gateway = self.network.add("gateway", GATEWAY)
        self._zone_file = self._gateway.home / "zone.json"
        self.publish({})
        dns = self._gateway.start("dns", [sys.executable, names.__file__, GATEWAY, str(self._zone_file)])
        dns.wait_for("ready", START_SECONDS)
        self._connect_outside()
        self.inside = self.add("inside")

    def add(self, name: str = "") -> Host:
        """A host inside, with an address that none has had before."""
        number = next(self._numbers)
        host = self.network.add(name or f"host-{number}", address(number))
        host.run("ip", "route", "add", VIRTUAL_ADDRESSES, "via", GATEWAY)
        return host

    def volume(self, name: str, gib: int = 2) -> Path:
        """A disk in memory. Only hosts that are added later can mount it."""
        path = self.directory / "volumes" / name
        if not path.exists():
            path.mkdir(parents=True)
            run(["mount", "-t", "tmpfs", "-o", f"size={gib}g", "volume", str(path)])
            self._volumes.callback(run, ["umount", "--lazy", str(path)])
        return path

    def publish(self, records: dict[str, list[str]]) -> None:
        names.Zone(records).save(self._zone_file)

    def forward(self, forwards: Sequence[Forward]) -> None:
        """Replaces all forwarded ports. Open connections go on."""
        if forwards == self._forwards:
            return
        self._forwards = forwards
        rules = [it.rule() for it in forwards if it.targets]
        self._gateway.run("nft", "-f", "-", stdin=RULES.format(rules=" ".join(rules)))

    def expect_hidden(self, name: str) -> None:
        """The name resolves only inside, and the outside has no route to its address."""
        its_address = self.inside.run("getent", "hosts", name).split()[0]
        refused("failed on outside", self.outside.run, "getent", "hosts", name)
        refused("unreachable", self.outside.run, "ip", "route", "get", its_address)

    def _connect_outside(self) -> None:
        self._gateway.run(*f"ip link add name eth1 type veth peer name eth1 netns {self.outside.pid}".split())
        for host, at in ((self._gateway, PUBLIC_ADDRESS), (self.outside, OUTSIDE_ADDRESS)):
            host.run("ip", "-batch", "-", stdin=f"address add {at}/24 dev eth1\nlink set eth1 up\n")
        self._gateway.run("tee", "/proc/sys/net/ipv4/ip_forward", stdin="1")
        files = {
            "hosts": f"{LOOPBACK} localhost\n{OUTSIDE_ADDRESS} outside\n{PUBLIC_ADDRESS} {PUBLIC_NAME}\n",
            "resolv.conf": f"nameserver {LOOPBACK}\n",
            "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
        }
        for name, text in files.items():
            (self.outside.home / name).write_text(text)
            self.outside.run("mount", "--bind", name, f"/etc/{name}")
