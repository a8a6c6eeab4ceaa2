"""Hosts on one bridge, with no route out.

A host is a sleeping process with network, mount and host name namespaces of its own. The namespaces have no names, so
runs cannot collide. The kernel removes them, with their links, rules and mounts, when their last process ends.
"""

import os
import shlex
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from harness.process import Child

START_SECONDS = 60
COMMAND_SECONDS = 120
# Ends a process with the thread that started it, even if this program is killed.
WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]


def address(number: int) -> str:
    """From the block that RFC 5737 keeps for examples."""
    return f"192.0.2.{number}"


class Host:
    def __init__(self, name: str, directory: Path) -> None:
        self.name = name
        self.home = directory / name
        self.address = ""
        argv = [*WITH_PARENT, "unshare", "--net", "--mount", "--uts", "sh", "-c", "echo ready; exec sleep infinity"]
        holder = Child(name, argv, str(self.home / "host.log"))
        self._children = [holder]
        holder.wait_for("ready", START_SECONDS)
        self.pid = holder.pid
        # A command after this prefix runs on the host, and finds the programs in `bin` first.
        self.prefix = ["nsenter", f"--target={self.pid}", "--net", "--mount", "--uts", "env", f"--chdir={self.home}"]
        self.prefix += [f"HOME={self.home}", f"XDG_CONFIG_HOME={self.home}/.config"]
        self.prefix += [f"PATH={directory / 'bin'}:{os.environ['PATH']}"]
        self.run("sh", "-ec", f"hostname {name}; ip link set lo up")

    def run(self, *argv: str, stdin: str = "") -> str:
        """Runs a command to its end, and returns its standard output."""
        command = [*self.prefix, *argv]
        done = subprocess.run(
            command, input=stdin, capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False
        )
        if done.returncode != 0:
            raise RuntimeError(f"`{shlex.join(argv)}` failed on {self.name}: {done.stderr.strip() or done.stdout}")
        return done.stdout

    def start(self, name: str, argv: Sequence[str], environment: Mapping[str, str] | None = None) -> Child:
        """Starts a server, whose output goes to NAME.log in the host's home."""
        command = [*WITH_PARENT, *self.prefix, *argv]
        child = Child(f"{name} on {self.name}", command, str(self.home / f"{name}.log"), env=environment)
        self._children.append(child)
        return child

    def outside(self, path: Path) -> Path:
        """Where other hosts' processes find a file of this host's own mounts."""
        return Path(f"/proc/{self.pid}/root{path}")

    def close(self) -> None:
        for child in reversed(self._children):
            child.kill()


class Network:
    """The bridge is on a host of its own. It drops packets there, so no sender sees an error."""

    def __init__(self, directory: Path, resolver: str, search: Sequence[str] = ()) -> None:
        self.directory = directory
        self.hosts: dict[str, Host] = {}
        self._files = {
            "resolv.conf": f"nameserver {resolver}\n" + (f"search {' '.join(search)}\n" if search else ""),
            "hosts": "127.0.0.1 localhost\n",
            "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
        }
        self._switch = Host("switch", directory)
        for name, text in self._files.items():
            (self._switch.home / name).write_text(text)
        self._switch.run("ip", "link", "add", "name", "bridge0", "up", "type", "bridge")
        self._nft("add table bridge faults; add chain bridge faults forward { type filter hook forward priority 0; }")

    def add(self, name: str, at: str) -> Host:
        host = self.hosts[name] = Host(name, self.directory)
        link = f"link add name to-{name} up master bridge0 type veth peer name eth0 netns {host.pid}"
        self._switch.run("ip", *link.split())
        host.run("ip", "link", "set", "eth0", "up")
        for file in self._files:
            host.run("mount", "--bind", str(self._switch.home / file), f"/etc/{file}")
        self._assign(host, at)
        return host

    def remove(self, host: Host) -> None:
        self._switch.run("ip", "link", "delete", f"to-{host.name}")
        self.hosts.pop(host.name).close()

    def move(self, addresses: Mapping[str, str]) -> None:
        """Gives hosts other addresses."""
        for name, at in addresses.items():
            self._assign(self.hosts[name], at)
        for host in self.hosts.values():
            host.run("ip", "neighbour", "flush", "all")

    def separate(self, name: str, others: Sequence[str]) -> None:
        """Drops all IP packets between a host and the others. ARP passes, as if a router stood between them."""
        for other in others:
            self.drop(name, other)
            self.drop(other, name)

    def drop(self, source: str, target: str, match: str = "ether type ip") -> None:
        """Drops packets in one direction. `match` chooses them, in the words of nftables."""
        self._nft(f"add rule bridge faults forward iif to-{source} oif to-{target} {match} drop")

    def block_port(self, client: str, server: str, port: int) -> None:
        """Drops the packets of a host's open and new connections to one port of another, in both directions."""
        self.drop(client, server, f"tcp dport {port}")
        self.drop(server, client, f"tcp sport {port}")

    def block_new_connections(self, name: str, port: int) -> None:
        """Drops a host's attempts to connect to this port. Its open connections go on."""
        self._nft(f"add rule bridge faults forward iif to-{name} tcp dport {port} tcp flags syn drop")

    def heal(self) -> None:
        self._nft("flush chain bridge faults forward")

    def close(self) -> None:
        for host in [*self.hosts.values(), self._switch]:
            host.close()

    def _assign(self, host: Host, at: str) -> None:
        host.run("ip", "-batch", "-", stdin=f"address flush dev eth0\naddress add {at}/24 dev eth0\n")
        host.address = at

    def _nft(self, commands: str) -> None:
        self._switch.run("nft", commands)
