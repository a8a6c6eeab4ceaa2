"""One broker of either make with a lite parent, and the load generator that drives it."""

import subprocess
import time
from pathlib import Path

from .. import cluster, remoting, toolchain
from ..compare.loads import QUEUES, CpuMeter
from ..compare.setups import SEGMENT, Ground

METAQ, APACHE = "metaq", f"Apache {toolchain.APACHE_LITE_VERSION}"
PARENT, PLAIN = "Chat", "Plain"
# The generator knows these two: its group, and the names of each member.
GROUP, NAMES_OF_A_MEMBER = "peers", 1000
BODY_BYTES = 128
IN_FLIGHT = 64
# Brokers forget a subscription after 3 minutes.
RENEWAL_SECONDS = 90


class LiteBroker:
    def __init__(self, ground: Ground, make: str, names: int, title: str) -> None:
        """The broker and the generator end with the ground's stack."""
        self.names = names
        node = start_node(ground, make, names, ground.directory / title)
        self.node: cluster.Node = node
        self._store: Path = node.store
        address = node.address
        remoting.create_topic(address, PARENT, QUEUES, attributes="+message.type=LITE")
        remoting.create_topic(address, PLAIN, QUEUES)
        # Apache would put off the names beyond a member's first 400 for seconds.
        attributes = {"+lite.bind.topic": PARENT, "+lite.sub.client.max.event.cnt": str(2 * NAMES_OF_A_MEMBER)}
        remoting.create_group(address, GROUP, 16, consumeMessageOrderly=True, attributes=attributes)

        options = {"work": "lite", "protocol": "rocketmq", "address": address, "topic": PARENT, "queues": QUEUES}
        options |= {"names": names, "size": BODY_BYTES, "in-flight": IN_FLIGHT}
        argv = [toolchain.go("peers", toolchain.HERE / "peers/go"), *(f"--{key}={it}" for key, it in options.items())]
        generator = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._generator = ground.stack.enter_context(generator)
        ground.stack.callback(generator.kill)
        self._subscribed = 0.0
        self.order("connect")

    @property
    def pid(self) -> int:
        assert self.node.child
        return self.node.child.pid

    def order(self, command: str) -> int:
        """peers/go/lite.go lists the commands."""
        assert self._generator.stdin and self._generator.stdout
        print(command, file=self._generator.stdin, flush=True)
        answer = self._generator.stdout.readline()
        if not answer:
            raise RuntimeError(f"`{command}` failed at {self.node.name}")
        if command == "subscribe":
            self._subscribed = time.monotonic()
        return int(answer)

    def stay_subscribed(self) -> None:
        if time.monotonic() > self._subscribed + RENEWAL_SECONDS:
            self.order("subscribe")

    def cpu_micros(self, command: str, messages: int) -> float:
        """The broker's CPU time for each message of a command."""
        meter = CpuMeter([self.pid])
        if repeated := self.order(command):
            raise RuntimeError(f"{self.node.name} delivered {repeated} messages twice")
        return meter.micros_per_message(messages, turn_seconds=1)

    def megabytes(self, kind: str) -> float:
        """`kind` is a key of /proc/PID/status."""
        return int(Path(f"/proc/{self.pid}/status").read_text().partition(f"{kind}:")[2].split()[0]) * 1024 / 1e6

    def files(self) -> int:
        """With folders."""
        return sum(1 for _ in self._store.rglob("*"))


def start_node(ground: Ground, make: str, names: int, directory: Path) -> cluster.MetaqBroker | cluster.ApacheBroker:
    nameserver = cluster.MetaqNameServer(ground.metaq, directory / "nameserver")
    ground.start(nameserver)
    settings = {**SEGMENT, "maxLmqConsumeQueueNum": 2 * names, "maxLiteSubscriptionCount": 2 * names}
    if make == METAQ:
        metaq = cluster.MetaqBroker(ground.metaq, directory, [nameserver.address], bindAddress="127.0.0.1", **settings)
        ground.start(metaq)
        return metaq
    classpath = toolchain.java(toolchain.HERE / "apache", toolchain.APACHE_LITE_VERSION)
    apache = cluster.ApacheBroker(
        classpath, directory, [nameserver.address], enableLmq="true", enableMultiDispatch="true", **settings
    )
    ground.start_optimized(apache)
    return apache
