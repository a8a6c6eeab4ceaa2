"""A slow link between two sites. Each site has a router, and vde's wirefilter delays and drops packets between them.

Not every kernel has netem. Hosts of neither site, such as the clients and DNS, stay close to both.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass

from harness.process import wait_until

from .network import START_SECONDS, Host, Network, address

ROUTERS = {"router1": 61, "router2": 62}
# Both ends of the wire have it, so the wire needs no ARP.
MAC = "02:00:00:00:00:01"
# In packets. A shorter queue would drop some while wirefilter waits for a core.
QUEUE = 30_000
# vde's programs end when their input does.
WITH_OPEN_INPUT = ["sh", "-c", 'mkfifo input.$$; exec "$@" <> input.$$', "sh"]
FIREWALL = """
add table ip link
add counter ip link refused
add chain ip link cut { type filter hook forward priority 0; }
add chain ip link connections { type filter hook forward priority 1; }
"""


@dataclass(frozen=True)
class Quality:
    round_trip_ms: int
    # In each direction.
    loss_percent: int
    # Linux's default, whatever this kernel's is.
    congestion_control: str = "cubic"


class LongLink:
    def __init__(self, network: Network, first: Sequence[str], second: Sequence[str], quality: Quality) -> None:
        """At first, only the second site can open connections."""
        self._sites = (first, second)
        self._routers = [network.add(name, address(number)) for name, number in ROUTERS.items()]
        self._lay_wire(quality)
        for number, router in enumerate(self._routers):
            router.run("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
            router.run("nft", FIREWALL)
            distant = [network.hosts[name].address for name in self._sites[1 - number]]
            _ip(router, [f"route add {at} dev wire{number}" for at in distant])
            way = f"via {router.address} congctl {quality.congestion_control}"
            for name in self._sites[number]:
                _ip(network.hosts[name], [f"route add {at} {way}" for at in distant])
        self.refuse_connections_from(first[0])

    def refuse_connections_from(self, host: str | None) -> None:
        """The site of this host cannot open connections to the other one. With None, both sites can."""
        for site, router in zip(self._sites, self._routers, strict=True):
            router.run("nft", "flush chain ip link connections; reset counter ip link refused")
            if host in site:
                rule = "iif eth0 tcp flags & (syn | ack) == syn counter name refused drop"
                router.run("nft", f"add rule ip link connections {rule}")

    def refused_connections(self) -> int:
        """The attempts since `refuse_connections_from`."""
        listings = (json.loads(router.run("nft", "--json", "list counter ip link refused")) for router in self._routers)
        return sum(listing["nftables"][-1]["counter"]["packets"] for listing in listings)

    def cut(self) -> None:
        self._routers[0].run("nft", "add rule ip link cut drop")

    def repair(self) -> None:
        self._routers[0].run("nft", "flush chain ip link cut")

    def _lay_wire(self, quality: Quality) -> None:
        near, far = self._routers
        for end in ("wire0", "wire1"):
            settings = f"address {MAC} arp off txqueuelen {QUEUE}"
            _ip(near, [f"tuntap add {end} mode tap", f"link set dev {end} {settings} up"])
        delay = ["wirefilter", "--delay", str(quality.round_trip_ms / 2), "--loss", str(quality.loss_percent)]
        # Over pipes, wirefilter loses the packets' boundaries at a few MB/s. So it connects two hubs, by datagrams.
        near.run("sh", "-c", f"echo {QUEUE} > /proc/sys/net/unix/max_dgram_qlen")
        for end in ("wire0", "wire1"):
            near.start(end, [*WITH_OPEN_INPUT, "vde_switch", "--hub", "--tap", end, "--sock", str(near.home / end)])
            wait_until((near.home / end / "ctl").exists, START_SECONDS, f"the hub of {end}")
        near.start("wire", [*WITH_OPEN_INPUT, *delay, "--vde-plug", f"{near.home}/wire0:{near.home}/wire1"])
        wait_until(lambda: "NO-CARRIER" not in near.run("ip", "link"), START_SECONDS, "the wire's plugs")
        _ip(near, [f"link set dev wire1 netns {far.pid}"])
        _ip(far, ["link set dev wire1 up"])


def _ip(host: Host, commands: Sequence[str]) -> None:
    host.run("ip", "-batch", "-", stdin="".join(f"{command}\n" for command in commands))
