"""The uses of lite topics: replies to one subscriber, workers that share all names, and reading one name by offset."""

import time
from collections.abc import Iterable
from functools import partial

from .. import remoting
from ..process import wait_until
from ..security.scene import expect
from .agent import DEADLINE_SECONDS, Agent, Client, Message
from .messages import RETRIES
from .scene import LISTED_RETRIES, QUEUES, Check, Scene, bodies, expect_equal, expect_whole, side_by_side

# So many that each broker gets some.
NAMES = [f"room-{number}" for number in range(12)]
WILDCARD = {"lite.sub.wildcard": "true", "lite.sub.model": "Shared"}
# Each retry after 5 s.
SLOW_RETRIES = {"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [5000] * 18}}
DEFERRAL_SECONDS = 3


def prepare(scene: Scene, attributes: dict[str, str] | None = None, retries: object = LISTED_RETRIES) -> Client:
    """Makes the parent and its lite group as `mqadmin` does, and returns a producer."""
    topic = scene.make_topic("LITE")
    added = {f"+{key}": value for key, value in {"lite.bind.topic": topic, **(attributes or {})}.items()}
    scene.make_group(RETRIES, consumeMessageOrderly=True, groupRetryPolicy=retries, attributes=added)
    return scene.start("producer")


def send_each(scene: Scene, producer: Client, names: Iterable[str], word: str) -> list[Message]:
    return [producer.send(scene.topic, f"{word} {name}", lite=name) for name in names]


def by_name(messages: Iterable[Message]) -> dict[str, list[str]]:
    """The bodies of each name, in their order."""
    grouped: dict[str, list[str]] = {}
    for message in messages:
        grouped.setdefault(message["lite"], []).append(message["body"])
    return grouped


def replies(scene: Scene) -> None:
    """Two push consumers of one group each get only their names, which change while they run."""
    producer = prepare(scene)
    mine, theirs, added = NAMES[:4], NAMES[4:8], NAMES[8:]
    consumer, other = scene.start("litePush"), scene.start("litePush")
    consumer.subscribe(*mine)
    other.subscribe(*theirs)
    first = send_each(scene, producer, NAMES, "first")
    expect_whole(consumer.await_told(4), first[:4])
    expect_whole(other.await_told(4), first[4:8])

    # A new name begins at its oldest message.
    consumer.subscribe(*added)
    expect_whole(consumer.await_told(8)[4:], first[8:])

    for name in mine:
        consumer.unsubscribe(name)
    second = send_each(scene, producer, mine + added, "second")
    consumer.await_told(12)
    # The removed names have kept their messages, and the group its place in them.
    other.subscribe(*mine)
    expect_whole(other.await_told(8)[4:], second[:4])
    expect_whole(consumer.told[8:], second[4:])


def simple(scene: Scene) -> None:
    """A simple consumer gets its names with all that their messages have, and none after their removal."""
    producer = prepare(scene)
    consumer = scene.start("liteSimple")
    expect_equal(consumer.receive(32), [], "messages before the first subscription")
    consumer.subscribe(*NAMES[1:])
    send = partial(producer.send, scene.topic, tag="reply", keys=["k"], properties={"colour": "blau-grün"})
    sent = [send(f"first {name}", lite=name) for name in NAMES]
    expect_whole(consumer.take(len(sent) - 1), sent[1:])

    consumer.unsubscribe(NAMES[1])
    sent = send_each(scene, producer, NAMES, "second")
    expect_whole(consumer.take(len(sent) - 2), sent[2:])
    expect_equal(consumer.receive(32), [], "messages of other names")


def order(scene: Scene) -> None:
    """Two push consumers share all names. A message that fails once is repeated before those behind it."""
    producer = prepare(scene)
    consumers = [scene.start("litePush"), scene.start("litePush")]
    for consumer in consumers:
        consumer.subscribe(*NAMES)
    steps = [f"{'once' if step == 3 else 'step'} {step}" for step in range(8)]
    for step in steps:
        for name in NAMES:
            producer.send(scene.topic, step, lite=name)

    def told() -> list[Message]:
        return sorted(consumers[0].told + consumers[1].told, key=lambda message: message["came"])

    wait_until(lambda: bodies(told()).count(steps[-1]) >= len(NAMES), DEADLINE_SECONDS, "each name's last message")
    expect_equal(by_name(told()), dict.fromkeys(NAMES, steps[:4] + steps[3:]), "deliveries")


def dead_letter(scene: Scene) -> None:
    """Other names go on while a message fails. Its own name goes on once it is a dead letter."""
    producer = prepare(scene, retries=SLOW_RETRIES)
    failing, *others = NAMES
    consumer = scene.start("litePush")
    consumer.subscribe(*NAMES)
    refused, _ = [producer.send(scene.topic, body, lite=failing) for body in ("refuse", "next")]
    consumer.await_told(1)
    sent = send_each(scene, producer, others, "other")

    got = consumer.await_told(RETRIES + 2 + len(sent))
    expect_equal(by_name(got)[failing], ["refuse"] * (RETRIES + 1) + ["next"], "the failing name")
    expect_whole([message for message in got if message["lite"] != failing], sent)
    expect_equal(bodies(got[-2:]), ["refuse", "next"], "the last deliveries")

    # Only the broker of that name has the topic.
    queue = f"%DLQ%{scene.group}"
    wait_until(lambda: remoting.route(scene.site.nameserver, queue), DEADLINE_SECONDS, "the dead letters' route")
    (dead,) = scene.start("simple", topic=queue, group=f"{scene.group}_dead").take(1)
    expect_equal((dead["id"], dead["body"]), (refused["id"], "refuse"), "the dead letter")


def workers(scene: Scene) -> None:
    """The members of a wildcard group subscribe to nothing, and share all names from their first messages on."""
    producer = prepare(scene, WILDCARD)
    sent = [message for step in range(3) for message in send_each(scene, producer, NAMES, f"step {step}")]
    members = [scene.start("liteSimple"), scene.start("liteSimple")]
    shares = side_by_side(*(partial(member.take, len(sent) // 2) for member in members))
    got = sorted(shares[0] + shares[1], key=lambda message: message["came"])
    expect_whole(got, sent)
    expect_equal(by_name(got), by_name(sent), "order")


def ack_by_another(scene: Scene) -> None:
    """A name has one batch out, so its next message shows that the ack has counted."""
    producer = prepare(scene, WILDCARD)
    reader, writer = scene.start("liteSimple"), scene.start("liteSimple")
    send_each(scene, producer, NAMES, "first")
    held = reader.take(len(NAMES), ack=False, seconds=300)
    second = send_each(scene, producer, NAMES, "second")
    expect_equal(writer.receive(32), [], "messages behind those in flight")
    for message in held:
        writer.ack(message)
    expect_whole(reader.take(len(second)), second)


def deferral(scene: Scene) -> None:
    """A deferred message comes again at its time, and before the one behind it. A longer deferral holds up no other."""
    producer = prepare(scene, WILDCARD)
    worker = scene.start("liteSimple")
    send_each(scene, producer, NAMES[:2], "first")
    soon, late = worker.take(2, ack=False)
    worker.change(late, 300)
    changed = time.time()
    worker.change(soon, DEFERRAL_SECONDS)
    send_each(scene, producer, NAMES[:2], "second")

    again, behind = worker.take(2)
    # The SDK for Java sets `suspend` in each change of a lite message, so that the delivery does not count.
    attempt = 1 if scene.agent.name == "java" else 2
    expect_equal((again["id"], again["attempt"]), (soon["id"], attempt), "the second delivery")
    waited = again["came"] - changed
    expect(waited > DEFERRAL_SECONDS - 0.1, f"it came {waited:.1f} s after a change to {DEFERRAL_SECONDS} s")
    expect_equal(behind["body"], f"second {soon['lite']}", "the message behind it")
    worker.ack(late)
    expect_equal(bodies(worker.take(1)), [f"second {late['lite']}"], "the other name, after its ack")


def exclusive(scene: Scene) -> None:
    """A name's new subscriber displaces the old one, which is told so and keeps its other names."""
    producer = prepare(scene, {"lite.sub.model": "Exclusive"})
    taken, kept = NAMES[:6], NAMES[6:]
    old, new = scene.start("liteSimple"), scene.start("litePush")
    old.subscribe(*NAMES)
    first = send_each(scene, producer, NAMES, "first")
    expect_whole(old.take(len(first)), first)

    new.subscribe(*taken)
    wait_until(lambda: set(old.call("names")) == set(kept), DEADLINE_SECONDS, "the old subscriber to drop the names")
    second = send_each(scene, producer, NAMES, "second")
    expect_whole(old.take(len(kept)), second[6:])
    expect_whole(new.await_told(len(taken)), second[:6])


def offset_options(scene: Scene) -> None:
    """Each option has a name with five messages, of which the group has consumed three."""
    producer = prepare(scene)
    consumer = scene.start("liteSimple")
    firsts = {"last": 3, "min": 0, "max": 5, "offset": 1, "tail": 2, "time": 4}
    consumer.subscribe(*firsts)
    for number in range(3):
        send_each(scene, producer, firsts, str(number))
    consumer.take(3 * len(firsts))
    for name in firsts:
        consumer.unsubscribe(name)
    send_each(scene, producer, firsts, "3")
    time.sleep(0.01)
    between_ms = int(time.time() * 1000)
    time.sleep(0.01)
    send_each(scene, producer, firsts, "4")

    for name in firsts:
        consumer.subscribe(name, start=name, offset=between_ms if name == "time" else 1)
    send_each(scene, producer, firsts, "5")
    wanted = {name: [f"{number} {name}" for number in range(first, 6)] for name, first in firsts.items()}
    expect_equal(by_name(consumer.take(sum(map(len, wanted.values())))), wanted, "deliveries")


def pull_by_name(scene: Scene) -> None:
    """The remoting client sends to all queues of the parent in turn. A pull of queue 0 finds a name in all of them."""
    sdk_producer = prepare(scene)
    client = scene.start("producer", on_remoting=True)
    name, *others = NAMES[:3]
    sent = [message for step in range(2 * QUEUES) for message in send_each(scene, client, [name, *others], f"m{step}")]
    sent = sent[::3] + send_each(scene, sdk_producer, [name], "last")
    pull = partial(client.call, "pull", endpoint=scene.site.brokers[0], topic=scene.topic, group="reader", lite=name)

    # A send is acknowledged before a pull has to find it.
    wait_until(lambda: pull(offset=0, count=32)["next"] >= len(sent), DEADLINE_SECONDS, "the name's last message")
    head = pull(offset=0, count=5)
    rest = pull(offset=head["next"], count=32)
    expect_equal((head["next"], rest["next"]), (5, len(sent)), "the next offsets")
    expect_equal(bodies(head["messages"] + rest["messages"]), bodies(sent), "order")
    expect_whole(head["messages"] + rest["messages"], sent)
    expect_equal(pull(offset=len(sent), count=32)["status"], "NO_NEW_MSG", "a pull at the end")
    expect_equal(pull(offset=0, count=32, queue=1)["status"], "NO_NEW_MSG", "a pull of queue 1")


def from_remoting(scene: Scene) -> None:
    """A name keeps its order although its messages lie in several queues of the parent."""
    prepare(scene)
    consumer, producer = scene.start("litePush"), scene.start("producer", on_remoting=True)
    consumer.subscribe(*NAMES[:3])
    sent = [message for step in range(2 * QUEUES) for message in send_each(scene, producer, NAMES[:3], f"m{step}")]
    got = consumer.await_told(len(sent))
    expect_whole(got, sent)
    expect_equal(by_name(got), by_name(sent), "order")


# With one broker only: the remoting client does not choose the broker by the name.
WITH_REMOTING = [pull_by_name, from_remoting]


def checks_of(agent: Agent) -> list[Check]:
    """The SDK for Python has no offset options, and ignores that it was displaced."""
    checks: list[Check] = [replies, simple, order, dead_letter, workers, ack_by_another, deferral]
    return checks + ([exclusive, offset_options] if agent.name == "java" else [])
