"""Credentials; this client has no TLS. The users, their rights and the topics are in harness/security/clients.py."""

import ctypes
import os
import re
from pathlib import Path

from rocketmq.exceptions import RocketMQException
from rocketmq.ffi import _CMessageQueue, dll
from scene import Inbox, Scene, expect_equal, message, send_many, wait_until

GUARDED = "Guarded"
WRITER = ("the-writer", "the-writer-secret")
READER = ("the-reader", "the-reader-secret")
MEMBER = ("the-member", "the-member-secret")


def consume(name: str) -> None:
    """Pub is enough to send; Sub on topic and group is enough to consume."""
    scene, inbox = Scene(name, WRITER), Inbox()
    bodies = send_many(scene.producer(), scene.topic_name, "m", 3)
    scene.credentials = READER
    scene.consume(scene.topic_name, inbox)
    inbox.await_exactly(bodies)


def refused(name: str) -> None:
    scene = Scene(name)
    for user, remark in [(None, "not signed"), ((WRITER[0], "wrong"), "secret is wrong"), (READER, "Pub on Topic")]:
        scene.credentials = user
        try:
            scene.producer().send_sync(message(GUARDED, "from C++"))
        except RocketMQException:
            await_refusal(remark)
        else:
            raise AssertionError(f"a send as {user} succeeds")


def refused_pull(name: str) -> None:
    scene = Scene(name)
    queue = _CMessageQueue(GUARDED.encode(), b"broker-a", 0)

    def pulled(user: tuple[str, str] | None, group: str) -> int:
        scene.credentials, scene.group = user, group
        consumer = scene.pull_consumer()
        count = dll.Pull(consumer._handle, ctypes.pointer(queue), b"*", 0, 32).size
        consumer.shutdown()
        return count

    expect_equal(1, pulled(READER, GUARDED), "messages that the reader pulls")
    for user, group, remark in [
        (None, GUARDED, "not signed"),
        ((READER[0], "wrong"), GUARDED, "secret is wrong"),
        (MEMBER, GUARDED, "Sub on Topic"),
        (READER, "Foreign", "Sub on Group"),
    ]:
        expect_equal(0, pulled(user, group), f"messages that {user} pulls in the group {group}")
        await_refusal(remark)


def await_refusal(remark: str) -> None:
    """The client shows the broker's code only in its log: a send ends in "No route info", a pull finds nothing."""
    log = Path.home() / f"logs/rocketmq-cpp/{os.getpid()}_rocketmq-cpp.log.0"
    line = re.compile(rf"{remark}.*error( code)?:16\b")
    wait_until(lambda: line.search(log.read_text(errors="replace")), lambda: f"code 16 with '{remark}' in {log}", 10)


CHECKS = {"secure-consume-after": consume, "secure-refused-after": refused, "secure-refused-pull-after": refused_pull}
