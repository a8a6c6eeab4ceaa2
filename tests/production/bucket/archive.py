"""A topic that outgrows the nodes' disks: what Java's clients send to it, and what they read."""

import base64
import itertools
import os
import threading
import time
import zlib
from collections import Counter
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor

from harness.sdk.agent import Agent, Client, Failed

from ..deployment import LIMIT_SECONDS, Deployment
from ..load import AGENTS, JAVA_GRPC, JAVA_REMOTING, label, start_client

TOPIC = "Archive"
# The remoting client would compress a body of 4 KiB, and the log would get fewer bytes than are counted.
BODY_BYTES = {JAVA_REMOTING: 4000, JAVA_GRPC: 64 << 10}
SENDERS_OF_LIBRARY = 3
REPORT_SECONDS = 10


class Archive:
    def __init__(self, deployment: Deployment, agents: Mapping[str, Agent]) -> None:
        self.deployment = deployment
        self.agents = agents
        # Each acknowledged message as a brief consumer tells it: its label and its body's checksum.
        self.acknowledged: list[str] = []
        self.bytes = 0
        self.failures: Counter[str] = Counter()
        self._attempted: set[str] = set()
        self._producers: dict[str, Client] = {}
        self._numbers = itertools.count()
        self._lock = threading.Lock()

    def start_client(self, library: str, kind: str, **arguments: object) -> Client:
        deployment = self.deployment
        endpoint = deployment.nameservers if library == JAVA_REMOTING else deployment.grpc_endpoints[0]
        return start_client(deployment, self.agents[library], kind, endpoint=endpoint, **arguments)

    def create(self) -> None:
        self.deployment.metaq("topic", "create", TOPIC, "--attribute", "reserve.time=8760")
        self._producers = {library: self.start_client(library, "producer", topic=TOPIC) for library in BODY_BYTES}

    def fill(self, total: int, halfway: Callable[[], None]) -> None:
        """Sends until the bodies of so many bytes are acknowledged. Sends go on while it calls `halfway`."""
        done = threading.Event()
        with ThreadPoolExecutor(len(BODY_BYTES) * SENDERS_OF_LIBRARY) as pool:
            libraries = list(BODY_BYTES) * SENDERS_OF_LIBRARY
            senders = [pool.submit(self._send, library, total, done) for library in libraries]
            try:
                _await_count("MiB sent", lambda: self.bytes >> 20, (self.bytes + total) // 2 >> 20)
                halfway()
                _await_count("MiB sent", lambda: self.bytes >> 20, total >> 20)
            finally:
                done.set()
            for sender in senders:
                sender.result()

    def _send(self, library: str, total: int, done: threading.Event) -> None:
        size = BODY_BYTES[library]
        while not done.is_set() and self.bytes < total:
            name = f"{AGENTS[library]}-{next(self._numbers)}"
            body = f"{name} {base64.b64encode(os.urandom(size * 3 // 4)).decode()}"[:size]
            brief = f"{name} {zlib.crc32(body.encode())}"
            self._attempted.add(brief)
            try:
                self._producers[library].send(TOPIC, body)
            except Failed as problem:
                self.failures[f"{library}: {'disk full' if 'disk' in str(problem) else 'other'}"] += 1
                time.sleep(0.2)
                continue
            with self._lock:
                self.acknowledged.append(brief)
                self.bytes += size

    def start_consumer(self, library: str) -> Client:
        """Its group has the name of its agent."""
        return self.start_client(library, "push", topic=TOPIC, group=AGENTS[library], filter="*", brief=True)

    def await_read(self, consumer: Client, first: int = 0, since: int = 0) -> None:
        """From its delivery `since` on, it has to get the acknowledged messages from `first` on, and none before."""
        owed, seen = set(self.acknowledged[first:]), since
        total = len(owed)

        def count() -> int:
            nonlocal seen
            news = consumer.told[seen:]
            seen += len(news)
            owed.difference_update(message["body"] for message in news)
            return total - len(owed)

        try:
            _await_count(f"messages read by {consumer.agent.name}", count, total)
        except TimeoutError as late:
            raise TimeoutError(f"{late}; it lacks {sorted(map(label, owed))[:10]}") from None
        read = {message["body"] for message in consumer.told[since:]}
        if wrong := read - self._attempted:
            raise AssertionError(f"{len(wrong)} bodies were never sent, such as {min(wrong)}")
        if early := read.intersection(self.acknowledged[:first]):
            raise AssertionError(f"{len(early)} messages from before the time came again, such as {min(early)}")


def _await_count(what: str, count: Callable[[], int], total: int) -> None:
    """Shows progress, and fails once there is none."""
    last, began = -1, time.monotonic()
    moved = shown = began
    while (now := count()) < total:
        time.sleep(0.1)
        if now > last:
            last, moved = now, time.monotonic()
        if time.monotonic() - moved > LIMIT_SECONDS:
            raise TimeoutError(f"{now:,} of {total:,} {what}, and no more for {LIMIT_SECONDS} s")
        if time.monotonic() - shown > REPORT_SECONDS:
            print(f"{now:,} of {total:,} {what}")
            shown = time.monotonic()
    print(f"{total:,} {what} after {time.monotonic() - began:.0f} s")
