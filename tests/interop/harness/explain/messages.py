"""Each state of `message explain` that clients can bring about within a run."""

import json
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from ..sdk.agent import Message
from ..sdk.scene import expect_equal
from .cases import STATES
from .scene import Scene

HOUR_LEVEL = 17
HOUR_MS = 3_600_000
# A commit, a rollback and a recall take effect after their response. A retry is in flight for a moment.
SETTLE_SECONDS = 5


def checks(scene: Scene, parcel: Message) -> Iterator[tuple[str, Callable[[], None]]]:
    for state, groups in STATES.items():
        for group in groups:
            yield f"{state}-{group}", partial(expect_state, scene, parcel, state, group)
    yield "stored", partial(expect_state, scene, parcel, "stored")

    by_level = scene.start("remoting", "producer").send("Reminders", "later", keys=["level"], level=HOUR_LEVEL)
    yield "waiting-by-level", partial(expect_state, scene, by_level, "waiting")

    producer = scene.start("java", "producer", topic="Reminders")
    due = int(time.time() * 1000) + HOUR_MS
    by_timer = producer.send("Reminders", "later", keys=["timer"], at=due)
    yield "waiting-by-timer", partial(expect_state, scene, by_timer, "waiting")

    recalled = producer.send("Reminders", "never", keys=["recalled"], at=due)
    producer.recall(recalled)
    yield "recalled", partial(expect_state, scene, recalled, "recalled")

    producer = scene.start("java", "producer", topic="Payments")
    for end, state in {"open": "openTransaction", "rollback": "rolledBack", "commit": "stored"}.items():
        half = producer.send("Payments", "payment", transaction=end, keys=[end])
        yield f"transaction-{end}", partial(expect_state, scene, half, state)


def expect_state(scene: Scene, sent: Message, state: str, group: str = "") -> None:
    """The message has this state, or has it for `group`, both by its key and by its id."""
    for flag, value in [("--key", sent["keys"][0]), ("--id", sent["id"])]:
        deadline = time.monotonic() + SETTLE_SECONDS
        while True:
            found = scene.json("message", "explain", sent["topic"], flag, value)
            if states(found, group) == [state] or time.monotonic() > deadline:
                break
            time.sleep(0.5)
        (scene.directory / f"message-{sent['keys'][0]}.json").write_text(json.dumps(found, indent=1))
        expect_equal(states(found, group), [state], f"the states by {flag}")


def states(found: list[dict[str, Any]], group: str) -> list[str]:
    if not group:
        return [message["state"] for message in found]
    return [row["state"] for message in found for row in message["groups"] if row["group"] == group]
