"""kill -9 of the broker while every SDK sends, receives and acknowledges."""

import itertools
import threading
import time
from contextlib import ExitStack, suppress

from ..ledger import missing
from ..process import wait_until
from ..report import Report
from ..security.scene import expect
from .agent import DEADLINE_SECONDS, Agent, Failed, Message
from .scene import GrpcUp, Scene, bodies, expect_equal, side_by_side

# So many acknowledgements of each SDK before the kill, and so many sends after it.
ENOUGH = 50
HELD = 3
PAUSE_SECONDS = 0.02


class Load:
    """One SDK's traffic, and what the broker has promised it."""

    def __init__(self, scene: Scene):
        self.scene = scene
        self.sent: set[str] = set()
        self.acked: set[tuple[str, int]] = set()
        self.got: list[tuple[str, int]] = []  # body and attempt
        self.repeated: list[str] = []
        self.held: list[Message] = []
        self.stop_sending = threading.Event()
        self.stop_receiving = threading.Event()

    def begin(self) -> None:
        topic = self.scene.make_topic()
        self.producer, self.consumer = self.scene.start("producer"), self.scene.start("simple")
        # A push consumer that has nothing in flight at the kill: that would stay invisible for a minute.
        if not self.scene.agent.basic:
            self.pushed = self.scene.start("push", group=f"{self.scene.group}_push", filter="pushed")
        self.sent.update(self.producer.send(topic, f"held {i}")["body"] for i in range(HELD))
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.send, self.receive)]
        self.threads[0].start()

    def hold(self) -> None:
        """Takes messages that it will not acknowledge, then starts the consumer that does."""
        self.held = self.consumer.take(HELD, ack=False, seconds=15)
        self.threads[1].start()
        wait_until(lambda: len(self.acked) >= ENOUGH, DEADLINE_SECONDS, f"{ENOUGH} acknowledgements")

    def send(self) -> None:
        for number in itertools.count():
            if self.stop_sending.wait(PAUSE_SECONDS):
                return
            with suppress(Failed):
                self.sent.add(self.producer.send(self.scene.topic, f"m{number}")["body"])

    def receive(self) -> None:
        while not self.stop_receiving.wait(PAUSE_SECONDS):
            with suppress(Failed):
                for message in self.consumer.receive(8):
                    # A send that the SDK repeated is stored twice: each copy has a first attempt of its own.
                    if any((message["body"], earlier) in self.acked for earlier in range(1, message["attempt"])):
                        self.repeated.append(message["body"])
                    self.got.append((message["body"], message["attempt"]))
                    self.consumer.ack(message)
                    self.acked.add((message["body"], message["attempt"]))

    def verify(self) -> None:
        try:
            wanted = len(self.sent) + ENOUGH
            wait_until(lambda: len(self.sent) >= wanted, DEADLINE_SECONDS, "sends after the restart")
            self.stop_sending.set()
            self.threads[0].join()
            self.sent.add(self.producer.send(self.scene.topic, "pushed", tag="pushed")["body"])
            if not self.scene.agent.basic:
                expect_equal(bodies(self.pushed.await_told(1)), ["pushed"], "what the push consumer got")
            self.scene.await_settled()
            expect(self.threads[1].is_alive(), "the receiving thread has failed")
        finally:
            self.stop_sending.set()
            self.stop_receiving.set()
        # Its last receive may still bring a message that was acknowledged.
        self.threads[1].join()
        expect_equal(missing(sorted(self.sent), (body for body, _ in self.got)), [], "lost")
        expect_equal(self.repeated, [], "delivered after their acknowledgement")
        copies = self.scene.stored() - len({body for body, _ in self.got})
        twice = len(self.got) - len(set(self.got))
        expect(twice <= copies, f"{twice} deliveries came twice with one attempt, but only {copies} sends did")
        for message in self.held:
            expect((message["body"], 2) in self.got, f"{message['body']} was in flight, and had no second attempt")


def run(report: Report, group: str, up: GrpcUp, agents: list[Agent], partner: Agent) -> None:
    with ExitStack() as stack:
        loads = [Load(stack.enter_context(Scene(up.site, a, partner, f"kill-{a.name}"))) for a in agents]
        for load in loads:
            stack.callback(load.stop_sending.set)
            stack.callback(load.stop_receiving.set)

        def crash() -> None:
            side_by_side(*(load.begin for load in loads))
            side_by_side(*(load.hold for load in loads))
            up.kill()
            time.sleep(0.5)  # so that every SDK meets a closed port
            up.start()

        def verify(load: Load) -> None:
            report.run("metaq", group, f"kill-{load.scene.agent.name}-nothing-lost-or-repeated", load.verify)

        if report.run("metaq", group, "kill-under-load", crash):
            side_by_side(*(lambda load=load: verify(load) for load in loads))
