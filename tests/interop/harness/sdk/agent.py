"""A process that makes calls of one client library on the harness's behalf. The agents are in sdk/.

Both ways a line is a JSON object. A request has `id`, `op`, the `client`'s name and the arguments; its answer has the
same `id`, and `result` or `error`. Requests run side by side. `producer`, `simple` and `push` start a client, with
`seconds` as its request timeout; the other operations are `Client`'s methods. With `defaults`, a client keeps its
library's timeouts and threads. A simple consumer's long poll lasts `pollSeconds`, unless it keeps a default: only the
SDKs for Python and Node have one.

A listener or transaction checker reports each message as {`client`, `message`}. It refuses a body that begins with
"refuse", and on the first attempt one that begins with "once"; a listener's message then has `failed`. A broadcasting
listener refuses nothing, because its client would drop the message. The listener of a gRPC consumer that was started
with `held` reports, and then waits for `release`. With `brief`, a Java listener reports only the body's first word
and its CRC-32. With `orderly`, a remoting consumer locks its queues. An agent ends when its standard input does.

These arguments make a push consumer that is in trouble:

| argument | clients | effect |
| `pauseMs` | Java, remoting, Python | The listener takes so long for each message. |
| `fails` | Java, remoting | It fails at a body that begins with this text. |
| `hangs` | all | It reports such a body, and waits for `release`. So do the `lite` consumers, except that of `cpp`. |
| `threads` | remoting, Python | The number of listener threads. |
| `retries`, `broadcast`, `instance` | remoting | `maxReconsumeTimes`, the message model, and the instance name. |
| `queues` | remoting | It takes only so many of its queues. |
| `unreachable` | remoting, with `user` | No request to this address leaves the client. |

The remoting agent also starts a `lite` pull consumer, and sends a message with a delay `level`. The agent
`go-remoting`, in go/agent, starts only `push` (also `orderly` or `broadcast`) and `lite`, always with defaults but for
`retries` and `instance`. So do `go-release`, which is that agent with the released client, `spring`, and `cpp`, which
is python/agent.py. With `assigned`, the remoting agent lets the broker choose between pulls and POP, and with
`shortWaits` it waits 1 s before each retry in POP mode.

An agent such as `remoting-4.9.8` is the remoting agent with that version of the client. In each, a push consumer with
`fromFirst` has `CONSUME_FROM_FIRST_OFFSET`. A `lite` one with `allQueues` calls `assign` in place of `subscribe`, and
one with `ownOffsets` never commits. `classic` starts a `DefaultMQPullConsumer`. A producer with `held` sends only
transactions, and responds UNKNOW to their back-checks until its `release`.

For lite topics, Java and Python also start a `litePush` or `liteSimple` consumer. Java's tell their `names`. The agent
`lite-remoting` is the remoting agent with a newer client, whose producers also `pull` one lite topic. Node starts
`litePush`. The agent `go-checkout` is `go` with a newer SDK, and adds `push`, `litePush` and `liteSimple`.
"""

import itertools
import json
import os
import subprocess
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from pathlib import Path
from typing import Any, Self

from .. import toolchain
from ..cluster import java_argv
from ..process import wait_until

SOURCES = toolchain.HERE / "sdk"
REQUEST_SECONDS = 10
POLL_SECONDS = 5
DEADLINE_SECONDS = 60
# The least that a receive may ask for.
INVISIBLE_SECONDS = 10
# Without this variable the SDK for Go writes to /logs.
GO_LOGS = "rocketmq.client.logRoot"

# topic, body, tag, keys, properties, group, lite, at (ms), priority; once received also id, attempt, handle, and
# `came`, the time of its arrival here.
Message = dict[str, Any]


class Failed(Exception):
    """The library raised an error."""


def command(name: str, home: Path, defaults: bool = False) -> tuple[list[str], dict[str, str]]:
    """Builds or installs an agent; returns its command and environment."""
    if name == "python":
        return [str(toolchain.python_sdk()), str(SOURCES / "loopback.py"), str(SOURCES / "agent.py")], {}
    if name == "node":
        return ["node", str(SOURCES / "agent.cjs")], {"NODE_PATH": str(toolchain.node_sdk())}
    if name == "go":
        return [str(toolchain.go_sdk())], {GO_LOGS: str(home)}
    if name == "go-checkout":
        return [str(toolchain.go_sdk_checkout())], {GO_LOGS: str(home)}
    if name == "go-remoting":
        return [str(toolchain.go_remoting_agent())], {}
    if name == "go-release":
        return [str(toolchain.go_release_agent())], {}
    if name == "cpp":
        return [str(toolchain.python()), str(toolchain.HERE / "python/agent.py")], {}
    if name == "spring":
        return java_argv(toolchain.java_spring(), home, "interop.SpringAgent"), {}
    if name == "lite-remoting":
        return java_argv(toolchain.java_lite_remoting(), home, "interop.LiteRemotingAgent"), {}
    if name.startswith("remoting-"):
        classpath = toolchain.java_remoting(name.removeprefix("remoting-"))
        return java_argv(classpath, home, "interop.RemotingAgent", heap="128m"), {}
    main = {"java": "interop.GrpcAgent", "remoting": "interop.RemotingAgent"}[name]
    properties = [] if defaults else ["rocketmq.client.rebalance.waitInterval=1000"]
    return java_argv(toolchain.java_sdk(), home, main, heap="384m", properties=properties), {}


class Agent:
    def __init__(
        self,
        name: str,
        directory: Path,
        defaults: bool = False,
        prefix: Sequence[str] = (),
        environment: Mapping[str, str] | None = None,
    ):
        """`prefix` goes before the agent's command, to run it on another host."""
        self.name = name
        # The SDK for Go has no push consumer, no recall and no priority.
        self.basic = name == "go"
        self.defaults = defaults
        self.home = directory / name
        self.home.mkdir(parents=True, exist_ok=True)
        argv, env = command(name, self.home, defaults)
        self._argv = [*prefix, *argv]
        self._environment = {**os.environ, "HOME": str(self.home), **env, **(environment or {})}
        self._numbers = itertools.count()
        self._waiting: dict[int, Future] = {}
        self._told: dict[str, list[Message]] = {}
        self._lock = threading.Lock()
        self.launch()

    def launch(self) -> None:
        """Starts the process, also anew after `kill`."""
        with open(self.home / "agent.log", "a") as log:
            self._process = subprocess.Popen(
                self._argv,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                encoding="utf-8",
                cwd=self.home,
                env=self._environment,
            )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def kill(self) -> None:
        """As in a crash, its clients neither commit nor leave their groups. Their open calls fail."""
        self._process.kill()
        self._process.wait()
        self._reader.join(DEADLINE_SECONDS)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self, kind: str, **arguments: object) -> Client:
        name = f"client-{next(self._numbers)}"
        client = Client(self, name, self._told.setdefault(name, []))
        usual = {"seconds": REQUEST_SECONDS, "pollSeconds": POLL_SECONDS, "defaults": self.defaults}
        client.call(kind, **{**usual, **arguments})
        return client

    def ask(self, **request: object) -> Future:
        number, answer = next(self._numbers), Future()
        self._waiting[number] = answer
        with self._lock:
            print(json.dumps({"id": number, **request}), file=self._process.stdin, flush=True)
        return answer

    def _read(self) -> None:
        for line in self._process.stdout:
            if not line.startswith('{"') or not line.endswith("\n"):  # the library's own output, or cut off by a kill
                continue
            said = json.loads(line)
            if "client" in said:
                self._told[said["client"]].append({**said["message"], "came": time.time()})
            elif "error" in said:
                self._waiting.pop(said["id"]).set_exception(Failed(said["error"]))
            else:
                self._waiting.pop(said["id"]).set_result(said.get("result"))
        for number in list(self._waiting):
            self._waiting.pop(number).set_exception(RuntimeError(f"the agent ended; see {self.home / 'agent.log'}"))


class Client:
    """One producer or consumer of an agent."""

    def __init__(self, agent: Agent, name: str, told: list[Message]):
        self.agent = agent
        self.name = name
        self.told = told  # what its listener or checker has seen, in order

    def call(self, op: str, **arguments: object) -> Any:
        answer = self.agent.ask(op=op, client=self.name, **arguments)
        ended = threading.Event()
        answer.add_done_callback(lambda _: ended.set())
        if not ended.wait(DEADLINE_SECONDS):
            raise TimeoutError(f"waited {DEADLINE_SECONDS} s for `{op}` of {self.agent.name}")
        return answer.result()

    def send(self, topic: str, body: str, transaction: str = "", **fields: object) -> Message:
        """Returns the message with its receipt's values. A transaction is "commit", "rollback" or "open"."""
        message = {"topic": topic, "body": body, **fields}
        return {**message, **self.call("send", message=message, transaction=transaction or None)}

    def recall(self, sent: Message) -> str:
        return self.call("recall", topic=sent["topic"], handle=sent["handle"])

    def receive(self, count: int, seconds: int = INVISIBLE_SECONDS) -> list[Message]:
        return [{**message, "came": time.time()} for message in self.call("receive", count=count, seconds=seconds)]

    def ack(self, message: Message) -> None:
        self.call("ack", handle=message["handle"])

    def change(self, message: Message, seconds: int) -> None:
        self.call("change", handle=message["handle"], seconds=seconds)

    def subscribe(self, *names: str, **option: object) -> None:
        """In Java, `start` is an offset option: "last", "min", "max", or with `offset` "offset", "tail" or "time"."""
        self.call("subscribe", names=names, **option)

    def unsubscribe(self, name: str) -> None:
        self.call("unsubscribe", lite=name)

    def release(self) -> None:
        self.call("release")

    def close(self) -> Future:
        """Does not wait: a push consumer may sit out its long poll first."""
        return self.agent.ask(op="close", client=self.name)

    def take(self, count: int, ack: bool = True, seconds: int = DEADLINE_SECONDS) -> list[Message]:
        """Receives until it has at least so many messages, each invisible for `seconds`."""
        taken: list[Message] = []

        def enough() -> bool:
            for message in self.receive(min(count - len(taken), 32), seconds):
                taken.append(message)
                if ack:
                    self.ack(message)
            return len(taken) >= count

        _await_count(enough, taken, count, DEADLINE_SECONDS)
        return taken

    def await_told(self, count: int, seconds: int = DEADLINE_SECONDS) -> list[Message]:
        _await_count(lambda: len(self.told) >= count, self.told, count, seconds)
        return list(self.told)


def _await_count(enough: Callable[[], bool], messages: list[Message], count: int, seconds: int) -> None:
    try:
        wait_until(enough, seconds, f"{count} messages")
    except TimeoutError as late:
        raise TimeoutError(f"{late}; {len(messages)} came: {[m['body'][:20] for m in messages]}") from None
