"""The group `pop`: Java's remoting push consumer with queues that the broker assigns, in PULL and in POP mode."""

import itertools
import threading
from pathlib import Path

from ..cluster import MetaqCluster
from ..mqadmin import MqAdmin
from ..process import wait_until
from ..report import Report
from ..security.scene import expect
from . import apache
from .agent import DEADLINE_SECONDS, Agent, Client, Message
from .messages import send_assorted
from .scene import Scene, Site, bodies, expect_equal, expect_whole, play

NAME = "pop"


def run(report: Report, binary: Path, classpath: str, directory: Path, full: bool) -> None:
    cluster = MetaqCluster(binary, directory)
    with Agent("remoting", directory) as agent:
        with MqAdmin(classpath, directory / "mqadmin") as admin:
            cluster.start()
            modes = Modes(admin)
            site = Site("", cluster.nameserver, [cluster.broker])
            checks = [modes.pull, modes.pop, modes.pop_retry, modes.pop_shares_a_queue, modes.pull_pop_pull]
            checks += [modes.new_group_by_pop]
            play(report, NAME, "assigned", site, [agent], agent, checks)
            cluster.stop()
        if full:
            apache.run(report, NAME, binary, classpath, agent, directory)


def popped(message: Message) -> bool:
    return "handle" in message


def send_until_all_got_some(scene: Scene, consumers: list[Client]) -> list[Message]:
    producer, numbers, sent = scene.start("producer"), itertools.count(), []

    def all_got_some() -> bool:
        sent.append(producer.send(scene.topic, f"m{next(numbers)}"))
        return all(consumer.told for consumer in consumers)

    wait_until(all_got_some, DEADLINE_SECONDS, "every consumer to get a message")
    scene.await_settled()
    return sent


class Modes:
    def __init__(self, admin: MqAdmin):
        self.admin = admin
        self.lock = threading.Lock()

    def set(self, scene: Scene, mode: str, known: bool = True) -> None:
        if known:
            scene.make_group()
        where = ["-n", scene.site.nameserver, "-c", "DefaultCluster", "-t", scene.topic, "-g", scene.group]
        with self.lock:
            printed = self.admin.run("setConsumeMode", *where, "-m", mode, "-q", "0")
        expect("success" in printed and "Exception" not in printed, f"setConsumeMode printed: {printed}")

    def pull(self, scene: Scene) -> None:
        """The default mode. Queues move while the second consumer joins, so messages may come twice."""
        scene.make_topic()
        consumers = [scene.start("push", assigned=True) for _ in range(2)]
        sent = send_until_all_got_some(scene, consumers)
        got = consumers[0].told + consumers[1].told
        expect_equal(set(bodies(got)), set(bodies(sent)), "bodies")
        expect(not any(map(popped, got)), "a message came by POP")

    def pop(self, scene: Scene) -> None:
        topic = scene.make_topic()
        self.set(scene, "POP")
        producer = scene.start("producer")
        sent = send_assorted(producer, topic)
        tagged = [message for message in sent if message.get("tag")]
        consumer = scene.start("push", assigned=True, filter="plain")
        consumer.await_told(len(tagged))
        scene.await_settled()
        expect_whole(consumer.told, tagged)
        expect(all(map(popped, consumer.told)), "a message came by PULL")

    def new_group_by_pop(self, scene: Scene) -> None:
        """The mode is set before the group exists."""
        topic = scene.make_topic()
        self.set(scene, "POP", known=False)
        sent = scene.start("producer").send(topic, "first")
        got = scene.start("push", assigned=True).await_told(1)
        expect_whole(got, [sent])
        expect(popped(got[0]), "the message came by PULL")

    def pop_retry(self, scene: Scene) -> None:
        """The client asks for its first retry after 10 s."""
        topic = scene.make_topic()
        self.set(scene, "POP")
        sent = scene.start("producer").send(topic, "once" + "abcdefg" * 2000, keys=["k"])
        first, second = scene.start("push", assigned=True).await_told(2)
        expect_whole([second], [sent])
        expect_equal((first["attempt"], second["attempt"]), (1, 2), "attempts")
        expect(second["came"] - first["came"] > 9, f"the retry came after {second['came'] - first['came']:.1f} s")
        scene.await_settled()

    def pop_shares_a_queue(self, scene: Scene) -> None:
        scene.make_topic(queues=1)
        self.set(scene, "POP")
        consumers = [scene.start("push", assigned=True) for _ in range(3)]
        sent = send_until_all_got_some(scene, consumers)
        expect_whole([message for consumer in consumers for message in consumer.told], sent)

    def pull_pop_pull(self, scene: Scene) -> None:
        """After each change of mode the group goes on where it was."""
        topic, producer = scene.make_topic(), scene.start("producer")
        for step, mode in enumerate(["PULL", "POP", "PULL"]):
            self.set(scene, mode)
            sent = [producer.send(topic, f"m{step}-{i}") for i in range(8)]
            consumer = scene.start("push", assigned=True)
            consumer.await_told(len(sent))
            if mode == "POP":  # its acknowledgements are asynchronous; a pulling consumer commits when it closes
                scene.await_settled()
            scene.close(consumer)
            scene.await_settled()
            expect_whole(consumer.told, sent)
            expect_equal(set(map(popped, consumer.told)), {mode == "POP"}, f"by POP in mode {mode}")
