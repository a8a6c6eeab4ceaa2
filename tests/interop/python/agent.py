"""The consumers of the C++ client, as PyPI's `rocketmq` wraps it, with default settings. The endpoint is a NameServer.

Makes the calls that the harness asks for; harness/sdk/agent.py describes the protocol. The library lets the pull
consumers of a process share one NameServer, so start one agent for each cluster.
"""

import json
import os
import sys
import threading
from collections.abc import Callable
from ctypes import POINTER, c_int, pointer
from typing import Any

from rocketmq.client import PullConsumer, PushConsumer, RecvMessage
from rocketmq.ffi import MessageModel, _CConsumeStatus, _CMessageQueue, _CPullStatus, dll

Json = dict[str, Any]

PULL_REST_SECONDS = 1
PULL_MESSAGES = 32

# A client that the garbage collector takes is shut down, so none is removed.
closers: dict[str, Callable[[], None]] = {}
releases: dict[str, threading.Event] = {}
output = threading.Lock()


def say(line: Json) -> None:
    with output:
        print(json.dumps(line), flush=True)


def tell(request: Json, body: str, failed: bool) -> None:
    say({"client": request["client"], "message": {"body": body, "failed": failed}})


def connect(consumer: PushConsumer | PullConsumer, request: Json) -> None:
    consumer.set_namesrv_addr(request["endpoint"])
    if "user" in request:
        consumer.set_session_credentials(request["user"], request["secret"], "ALIYUN")


def push(request: Json) -> None:
    orderly, broadcast = request.get("orderly", False), request.get("broadcast", False)
    seen: set[str] = set()  # an orderly consumer does not count its attempts
    released = releases[request["client"]] = threading.Event()

    def listen(_consumer: object, handle: object) -> int:
        body = RecvMessage(handle).body.decode()
        fails_once = body.startswith(("once", "refuse")) and body not in seen
        # An orderly consumer has no limit of retries, and would stay at such a message.
        fails_always = body.startswith("refuse") and not orderly
        failed = (fails_once or fails_always) and not broadcast
        seen.add(body)
        tell(request, body, failed)
        if "hangs" in request and body.startswith(request["hangs"]):
            released.wait()
        return int((_CConsumeStatus.RECONSUME_LATER if failed else _CConsumeStatus.CONSUME_SUCCESS).value)

    model = MessageModel.BROADCASTING if broadcast else MessageModel.CLUSTERING
    consumer = PushConsumer(request["group"], orderly, model)
    connect(consumer, request)
    consumer.set_instance_name(request.get("instance", request["client"]))
    # The wrapper's `subscribe` raises a listener's error into C, which leaves the result undefined.
    dll.Subscribe(consumer._handle, request["topic"].encode(), request["filter"].encode())
    consumer._register_callback(listen)
    closers[request["client"]] = consumer.shutdown
    consumer.start()


def pull(request: Json) -> None:
    """With offsets in memory, from 0 on. The wrapper's `pull` mixes up the masters' offsets, and hangs at an error."""
    consumer, closed = PullConsumer(request["group"]), threading.Event()
    connect(consumer, request)
    consumer.start()
    closers[request["client"]] = closed.set
    offsets: dict[tuple[bytes, int], int] = {}

    def pull_queue(queue: _CMessageQueue) -> None:
        key = queue.brokerName, queue.queueId
        offset = offsets.get(key, 0)
        result = dll.Pull(consumer._handle, pointer(queue), request["filter"].encode(), offset, PULL_MESSAGES)
        for index in range(result.size):
            tell(request, RecvMessage(result.msgFoundList[index]).body.decode(), failed=False)
        # A pull that fails has the status FOUND, and no messages.
        if result.size or result.pullStatus not in (_CPullStatus.FOUND, _CPullStatus.BROKER_TIMEOUT):
            offsets[key] = result.nextBeginOffset
        dll.ReleasePullResult(result)

    def poll() -> None:
        while not closed.wait(PULL_REST_SECONDS):
            queues, count = POINTER(_CMessageQueue)(), c_int()
            topic = request["topic"].encode()
            if dll.FetchSubscriptionMessageQueues(consumer._handle, topic, pointer(queues), pointer(count)) == 0:
                for index in range(count.value):
                    pull_queue(queues[index])
                dll.ReleaseSubscriptionMessageQueue(queues)

    threading.Thread(target=poll).start()


OPERATIONS: dict[str, Callable[[Json], None]] = {
    "push": push,
    "lite": pull,
    "release": lambda request: releases[request["client"]].set(),
    "close": lambda request: closers[request["client"]](),
}


def answer(request: Json) -> None:
    try:
        OPERATIONS[request["op"]](request)
        say({"id": request["id"]})
    except Exception as problem:  # noqa: BLE001 (the harness judges it)
        say({"id": request["id"], "error": f"{type(problem).__name__}: {problem}"})


if __name__ == "__main__":
    for line in sys.stdin:
        threading.Thread(target=answer, args=(json.loads(line),)).start()
    os._exit(0)  # the library's threads outlive a proper exit
