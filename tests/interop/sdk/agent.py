"""The gRPC SDK for Python, in its default of plain text unless a request has `tls`. Start it through loopback.py.

Makes the calls that the harness asks for; harness/sdk/agent.py describes the protocol.
"""

import json
import os
import sys
import threading
import time
import uuid
from typing import Any

import rocketmq
from rocketmq.grpc_protocol import FilterType
from rocketmq.v5.exception import LiteSubscriptionQuotaExceededException

Json = dict[str, Any]

SETTINGS_SECONDS = 10

clients: dict[str, Any] = {}
received: dict[str, rocketmq.Message] = {}
releases: dict[str, threading.Event] = {}
output = threading.Lock()


def say(line: Json) -> None:
    with output:
        print(json.dumps(line), flush=True)


def letter(message: rocketmq.Message) -> Json:
    if message.corrupted:
        raise ValueError(f"the digest of {message.message_id} is wrong")
    return {
        "topic": message.topic,
        "body": message.body.decode(),
        "tag": message.tag,
        "keys": list(message.keys),
        "properties": message.properties,
        "group": message.message_group,
        "lite": message.lite_topic,
        "at": message.delivery_timestamp,
        "priority": message.priority,
        "id": message.message_id,
        "attempt": message.delivery_attempt,
    }


class Callbacks(rocketmq.MessageListener, rocketmq.TransactionChecker):
    def __init__(self, request: Json):
        self.client = request["client"]
        self.pause_ms = request.get("pauseMs", 0)
        # The beginning of the bodies at which the listener waits for its release.
        self.hangs = "" if request.get("held") else request.get("hangs")
        self.seen: set[str] = set()  # the SDK does not count the attempts at a FIFO message

    def refuses(self, message: rocketmq.Message) -> bool:
        first = message.delivery_attempt == 1 and message.message_id not in self.seen
        self.seen.add(message.message_id)
        failed = message.body.startswith(b"refuse") or message.body.startswith(b"once") and first
        say({"client": self.client, "message": {**letter(message), "failed": failed}})
        return failed

    def consume(self, message: rocketmq.Message) -> rocketmq.ConsumeResult:
        refused = self.refuses(message)
        if self.hangs is not None and message.body.decode().startswith(self.hangs):
            releases[self.client].wait()
        time.sleep(self.pause_ms / 1000)
        return rocketmq.ConsumeResult.FAILURE if refused else rocketmq.ConsumeResult.SUCCESS

    def check(self, message: rocketmq.Message) -> int:
        resolution = rocketmq.TransactionResolution
        return resolution.ROLLBACK if self.refuses(message) else resolution.COMMIT


def start(request: Json) -> None:
    credentials = rocketmq.Credentials(request.get("user"), request.get("secret"))
    defaults, tls = request.get("defaults"), request.get("tls", False)
    timeout = {} if defaults else {"request_timeout": request["seconds"]}
    config = rocketmq.ClientConfiguration(request["endpoint"], credentials, **timeout)
    callbacks = Callbacks(request)
    releases[request["client"]] = threading.Event()
    threads = {} if defaults else {"consumption_thread_count": 4}
    if "threads" in request:
        threads = {"consumption_thread_count": request["threads"]}
    polling = {} if defaults else {"await_duration": request["pollSeconds"]}
    if request["op"] == "producer":
        client = rocketmq.Producer(config, [request["topic"]], callbacks, tls_enable=tls)
    elif request["op"] == "liteSimple":
        client = rocketmq.LiteSimpleConsumer(request["topic"], config, request["group"], tls_enable=tls, **polling)
    elif request["op"] == "litePush":
        group, topic = request["group"], request["topic"]
        client = rocketmq.LitePushConsumer(config, group, topic, callbacks, tls_enable=tls, **threads)
    else:
        kind = FilterType.SQL if request.get("sql") else FilterType.TAG
        subscription = {request["topic"]: rocketmq.FilterExpression(request["filter"], kind)}
        if request["op"] == "simple":
            client = rocketmq.SimpleConsumer(config, request["group"], subscription, tls_enable=tls, **polling)
        else:
            client = rocketmq.PushConsumer(config, request["group"], callbacks, subscription, tls_enable=tls, **threads)
    client.startup()
    clients[request["client"]] = client


def send(producer: rocketmq.Producer, request: Json) -> Json:
    fields, message = request["message"], rocketmq.Message()
    message.topic, message.body = fields["topic"], fields["body"].encode()
    for key in fields.get("keys", []):
        message.keys = key  # the setter adds
    for key, value in fields.get("properties", {}).items():
        message.add_property(key, value)
    for ours, theirs in {"tag": "tag", "group": "message_group", "lite": "lite_topic", "priority": "priority"}.items():
        if ours in fields:
            setattr(message, theirs, fields[ours])
    if "at" in fields:
        message.delivery_timestamp = fields["at"] // 1000
    end = request.get("transaction")
    transaction = producer.begin_transaction() if end else None
    receipt = producer.send(message, transaction)
    if end in ("commit", "rollback"):
        getattr(transaction, end)()
    return {"id": receipt.message_id, "handle": receipt.recall_handle, "transaction": receipt.transaction_id}


def subscribe(consumer: rocketmq.LitePushConsumer | rocketmq.LiteSimpleConsumer, request: Json) -> None:
    """With the remedies of docs/lite.md for the SDK's two faults."""
    deadline = time.monotonic() + SETTINGS_SECONDS
    names = list(request["names"])
    while names:
        try:
            consumer.subscribe_lite(names[-1])
            names.pop()
        except LiteSubscriptionQuotaExceededException:  # its quota is 0 until the broker's settings have arrived
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)
    consumer.subscribe_lite_all()  # `subscribe_lite` has sent each name as single characters


def keep(message: rocketmq.Message) -> Json:
    handle = str(uuid.uuid4())
    received[handle] = message
    return {**letter(message), "handle": handle}


OPERATIONS = {
    "producer": lambda _, request: start(request),
    "simple": lambda _, request: start(request),
    "push": lambda _, request: start(request),
    "liteSimple": lambda _, request: start(request),
    "litePush": lambda _, request: start(request),
    "subscribe": subscribe,
    "unsubscribe": lambda client, request: client.unsubscribe_lite(request["lite"]),
    "send": send,
    "recall": lambda client, request: client.recall_message(request["topic"], request["handle"]),
    "receive": lambda client, request: [keep(m) for m in client.receive(request["count"], request["seconds"]) or []],
    "ack": lambda client, request: client.ack(received[request["handle"]]),
    "change": lambda client, request: client.change_invisible_duration(received[request["handle"]], request["seconds"]),
    "release": lambda _, request: releases[request["client"]].set(),
    "close": lambda client, _: client.shutdown(),
}


def answer(request: Json) -> None:
    try:
        say({"id": request["id"], "result": OPERATIONS[request["op"]](clients.get(request["client"]), request)})
    except Exception as problem:  # noqa: BLE001 (the harness judges it)
        say({"id": request["id"], "error": f"{type(problem).__name__}: {problem}"})


if __name__ == "__main__":
    for line in sys.stdin:
        threading.Thread(target=answer, args=(json.loads(line),)).start()
    os._exit(0)  # some client threads are no daemons
