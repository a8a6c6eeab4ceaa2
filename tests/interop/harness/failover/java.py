"""Apache's Java client, with its default settings, while the master fails.

Each check starts a new client. Its route leads to the master, and it will not ask again for 30 s: within the limits
below, only a slave's relay or a standby route can have served it.
"""

import contextlib
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from ..drivers import Driver
from ..process import wait_until
from .trio import NAME, QUEUES, Member, Trio

CHECK = "failover-after"
PAUSE_MAX_SECONDS = 10
# The client waits 3 s after a pull that failed, and one may fail more than once.
CONSUMER_PAUSE_MAX_SECONDS = 20
# It can miss that a connection has closed, and then waits 30 s for a pull that a killed broker never answered.
CONSUMER_PAUSE_AFTER_KILL_MAX_SECONDS = 40
# Its route poll, and a request to a NameServer that is dead too.
POLL_SECONDS = 40
MORE = 20


class Client:
    """One JVM with a producer and an orderly consumer, on a topic of its own."""

    def __init__(self, trio: Trio, java: Driver, directory: Path, name: str) -> None:
        self.java = java
        self.name = name
        self.stop_file = directory / f"{name}.stop"
        trio.create_topic(name)
        place = {"INTEROP_STOP": str(self.stop_file), "INTEROP_TOPIC": name}
        self.child = java.start(trio.peers, "", name, directory, [CHECK], **place)
        self.since = 0.0

    def times(self, event: str, detail: str = "") -> list[float]:
        found = re.findall(rf"^{event} (\d+) {detail}", self.child.output(), re.MULTILINE)
        return [int(millis) / 1000 for millis in found]

    def await_more(self, *events: str) -> None:
        now = time.time()

        def more() -> bool:
            if not self.child.alive():
                raise RuntimeError(f"the client ended: {self.child.tail()}")
            return all(sum(at > now for at in self.times(event)) >= MORE for event in events)

        wait_until(more, 60, f"more messages to be {' and '.join(events)}")

    def pause(self, event: str, detail: str = "") -> float:
        """The longest time without this event."""
        times = self.times(event, detail)
        return max(times[n] - times[n - 1] for n in range(1, len(times)) if times[n] > self.since)

    def failures(self) -> list[str]:
        found = re.findall(r"^failed (\d+) (.*)", self.child.output(), re.MULTILINE)
        return [why for millis, why in found if int(millis) / 1000 > self.since]

    def finish(self) -> None:
        self.stop_file.touch()
        if reason := self.java.finish(self.child, [CHECK])[CHECK]:
            raise AssertionError(reason)


class Scene:
    def __init__(self, trio: Trio, java: Driver, directory: Path) -> None:
        self.trio = trio
        self.java = java
        self.directory = directory

    @contextlib.contextmanager
    def client(self, name: str, sends_max: float, consumer_max: float | None) -> Iterator[Client]:
        """Yields a client that is under way. Afterwards it has to go on in time, and lose nothing."""
        client = Client(self.trio, self.java, self.directory, name)
        try:
            client.await_more("sent", "consumed")
            client.since = time.time()
            yield client
            client.await_more("sent", "consumed")
            client.finish()
        finally:
            client.child.kill()
            for member in self.trio.members:
                if not member.runs:
                    member.recover()
        sends = client.pause("sent")
        consumer = max(client.pause("consumed", f"queue {queue}$") for queue in range(QUEUES))
        print(
            f"pause failover {name}: sends {sends:.1f} s, consumer in order {consumer:.1f} s, "
            f"{len(client.failures())} failed sends",
            flush=True,
        )
        if sends > sends_max:
            raise AssertionError(f"sends paused for {sends:.1f} s; the last failure: {client.failures()[-1:]}")
        if consumer_max and consumer > consumer_max:
            raise AssertionError(f"the consumer paused for {consumer:.1f} s")

    def master_returns(self, name: str, fault: Callable[[Member], None]) -> None:
        """The old master is back at its address, as a slave, as soon as it has a successor."""
        consumer_max = CONSUMER_PAUSE_AFTER_KILL_MAX_SECONDS if fault is Member.kill else CONSUMER_PAUSE_MAX_SECONDS
        with self.client(name, PAUSE_MAX_SECONDS, consumer_max):
            master = self.trio.whole().master
            fault(master)
            self.trio.without(master)
            master.recover()

    def switch_over(self, name: str) -> None:
        with self.client(name, PAUSE_MAX_SECONDS, CONSUMER_PAUSE_MAX_SECONDS) as client:
            master = self.trio.whole().master
            self.trio.tool("broker", "promote", NAME, "--yes")
            self.trio.wait(lambda state: state.master is not master, "another master")
        if failures := client.failures():
            raise AssertionError(f"{len(failures)} sends failed: {failures[0]}")

    def master_stays_dead(self, name: str, sends_max: float) -> None:
        """The old master returns only when sends go on. Consumers need its address or a new route."""
        with self.client(name, sends_max, None) as client:
            master = self.trio.whole().master
            master.kill()
            self.trio.without(master)
            client.await_more("sent")
            master.recover()
