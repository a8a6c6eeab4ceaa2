"""Checks of push consumers that wait for leases to last or to run out."""

import time
import zlib
from collections.abc import Callable

from .. import remoting
from ..process import wait_until
from ..security.scene import expect
from .agent import Agent, Client
from .messages import RETRIES
from .scene import Scene, bodies, expect_equal

# How long a push consumer's lease lasts if nothing renews it.
LEASE_SECONDS = 60
# A broker that misses a client's heartbeats drops it within 130 s. This is beyond a lease that begins then.
SLOW_SECONDS = 200
# Longer than the time between two renewals, one of which could undo the change.
RETRY_SECONDS = 30
PATIENCE_SECONDS = (RETRIES + 2) * LEASE_SECONDS
# The broker allows such a body, and the SDK for Node takes no larger response.
LARGE_BYTES = 4 << 20
# A compressed body that unpacks to so much is not converted to gzip.
BEYOND_GZIP_BYTES = 65 << 20
SEND_MESSAGE = 10
COMPRESSED = 1


def hold(scene: Scene, body: str) -> Client:
    """Starts a push consumer, and returns once its listener is busy with this message."""
    # The SDK for Node takes the seconds of a retry policy for milliseconds.
    delay_ms = RETRY_SECONDS * 1000 * (1000 if scene.agent.name == "node" else 1)
    policy = {"type": "EXPONENTIAL", "exponentialRetryPolicy": {"initial": delay_ms, "max": delay_ms, "multiplier": 1}}
    scene.make_group(RETRIES, groupRetryPolicy=policy)
    topic = scene.make_topic()
    consumer = scene.start("push", held=True)
    scene.start("producer").send(topic, body)
    consumer.await_told(1)
    return consumer


def attempts(consumer: Client) -> list[int]:
    return [message["attempt"] for message in consumer.told]


def slow_listener(scene: Scene, meanwhile: Callable[[Scene], None] = lambda _: None) -> None:
    consumer = hold(scene, "slow")
    meanwhile(scene)
    time.sleep(SLOW_SECONDS)
    consumer.release()
    scene.await_settled()
    times = [round(message["came"] - consumer.told[0]["came"]) for message in consumer.told]
    expect_equal(attempts(consumer), [1], f"attempts, after {times} s")
    expect(not remoting.route(scene.site.nameserver, f"%DLQ%{scene.group}"), "the group has dead letters")


def killed_consumer(scene: Scene) -> None:
    """Its message goes to another member, though it never said that it leaves."""
    with Agent(scene.agent.name, scene.agent.home / scene.name) as doomed:
        hold(Scene(scene.site, doomed, scene.partner, scene.name), "orphan")
    heir = scene.start("push")
    wait_until(lambda: heir.told, PATIENCE_SECONDS, "the killed consumer's message")
    scene.await_settled()
    expect_equal(attempts(heir), [2], "attempts")


def retry_after_its_delay(scene: Scene, meanwhile: Callable[[Scene], None] = lambda _: None) -> None:
    consumer = hold(scene, "once")
    meanwhile(scene)
    failed = time.time()
    consumer.release()
    # Less than a lease, so that one which just ran out does not pass.
    wait_until(lambda: len(consumer.told) > 1, LEASE_SECONDS - 5, f"a retry that is due after {RETRY_SECONDS} s")
    waited = consumer.told[1]["came"] - failed
    expect(waited > RETRY_SECONDS - 1, f"the retry came after {waited:.1f} s")
    scene.await_settled()
    expect_equal(attempts(consumer), [1, 2], "attempts")


def store(scene: Scene, body: bytes, flags: int = 0) -> None:
    """Sends to queue 0, past the size limits of client libraries."""
    fields = {"producerGroup": "harness", "topic": scene.topic, "defaultTopic": "TBW102", "defaultTopicQueueNums": 1}
    fields |= {"queueId": 0, "sysFlag": flags, "bornTimestamp": int(time.time() * 1000), "flag": 0}
    remoting.call(scene.site.brokers[0], SEND_MESSAGE, fields, body, seconds=30)


def unreadable(scene: Scene, body: bytes, flags: int = 0, backlog: bool = False, orderly: bool = False) -> None:
    """Five small messages follow one that the consumer cannot read. Only that one becomes a dead letter."""
    scene.make_group(RETRIES, consumeMessageOrderly=orderly)
    scene.make_topic(queues=1)
    small = [f"m{i}" for i in range(5)]
    if backlog:
        store(scene, small[0].encode())
    store(scene, body, flags)
    if not backlog:
        consumer = scene.start("push")
        time.sleep(20)
    for text in small[1:] if backlog else small:
        store(scene, text.encode())
    if backlog:
        consumer = scene.start("push")
    consumer.await_told(len(small), PATIENCE_SECONDS if orderly else LEASE_SECONDS)
    dead = f"%DLQ%{scene.group}"
    wait_until(lambda: remoting.route(scene.site.nameserver, dead), PATIENCE_SECONDS, "a dead letter")
    scene.await_settled()
    got = bodies(consumer.told)
    expect_equal(got if orderly else sorted(got), small, "bodies")
    expect_equal(remoting.stored(scene.site.brokers[0], dead, 1), 1, "dead letters")


def unreadable_large(scene: Scene) -> None:
    unreadable(scene, b"x" * LARGE_BYTES)


def large_in_backlog(scene: Scene) -> None:
    unreadable(scene, b"x" * LARGE_BYTES, backlog=True)


def large_in_fifo(scene: Scene) -> None:
    unreadable(scene, b"x" * LARGE_BYTES, backlog=True, orderly=True)


def unreadable_compressed(scene: Scene) -> None:
    unreadable(scene, zlib.compress(b"x" * BEYOND_GZIP_BYTES), COMPRESSED)


def compressed_in_backlog(scene: Scene) -> None:
    unreadable(scene, zlib.compress(b"x" * BEYOND_GZIP_BYTES), COMPRESSED, backlog=True)


def large_as_gzip(scene: Scene) -> None:
    """A body that unpacks to more than `maxMessageSize` arrives whole."""
    scene.make_group(RETRIES)
    scene.make_topic(queues=1)
    body = "x" * (5 << 20)
    store(scene, zlib.compress(body.encode()), COMPRESSED)
    consumer = scene.start("push")
    consumer.await_told(1, LEASE_SECONDS)
    scene.await_settled()
    got = bodies(consumer.told)
    expect(got == [body], f"the bodies have {[len(it) for it in got]} bytes")


UNREADABLE = [unreadable_large, large_in_backlog, large_in_fifo, unreadable_compressed, compressed_in_backlog]
