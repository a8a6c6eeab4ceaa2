"""Judges whether the clients go on. Each topic is at one replica group, so no other group can hide its pause."""

import contextlib
import time

from harness.process import wait_until

from .. import figures
from ..load import CALL_ERRORS, JAVA_GRPC, JAVA_REMOTING, Load, Pair, body, start_client

PAUSE_SECONDS = 15
# These consumers can miss a closed connection, and wait for their call's time-out. The figures are their longest pauses
# in the case `silent-master`. Python's consumer of the same topic shows that it is served.
CONSUMER_PAUSE_SECONDS = {JAVA_REMOTING: 39, JAVA_GRPC: 37}
# The balancer needs so long to act on its checks. Progress before that proves nothing.
REACTION_SECONDS = 3
WAIT_SECONDS = 60


def await_progress(load: Load) -> None:
    """Waits until each producer has sent, and each consumer has received, after the balancer has seen all changes."""
    time.sleep(REACTION_SECONDS)
    since = time.time()

    def stopped() -> list[str]:
        time.sleep(0.2)
        producers = [f"producer {pair.name}" for pair in load.pairs if pair.send_times()[-1] < since]
        return producers + [f"consumer {pair.name}" for pair in load.pairs if pair.delivery_times()[-1] < since]

    with contextlib.suppress(TimeoutError):
        wait_until(lambda: not stopped(), WAIT_SECONDS, "the clients")
    if names := stopped():
        errors = (failure for pair in load.pairs for failure in pair.failures if failure[0] > since)
        _, error = max(errors, default=(0, "none"))
        raise TimeoutError(f"waited {WAIT_SECONDS} s for {', '.join(names)}; the last error: {error}")


def check_pauses(load: Load, start: float, end: float) -> None:
    too_long = []
    for pair in load.pairs:
        sends = figures.longest_pause(pair.send_times(), start, end).value
        if sends > PAUSE_SECONDS:
            too_long.append(f"producer {pair.name} for {sends:.1f} s")

        consumption = figures.longest_pause(pair.delivery_times(), start, end).value
        bound = CONSUMER_PAUSE_SECONDS.get(pair.library, PAUSE_SECONDS)
        if consumption > bound:
            too_long.append(f"consumer {pair.name} for {consumption:.1f} s")
        elif consumption > PAUSE_SECONDS:
            print(f"  note: consumer {pair.name} paused for {consumption:.1f} s; its library may take {bound} s")
    if too_long:
        raise AssertionError(f"clients paused: {', '.join(too_long)}")


def check_new_producer(load: Load) -> None:
    """Running clients keep their routes, so only a new remoting client needs the NameServers' port."""
    pairs = [pair for pair in load.pairs if pair.library == JAVA_REMOTING]
    producer = start_client(load.deployment, pairs[0].producer.agent, "producer", endpoint=pairs[0].endpoint)

    def send(pair: Pair) -> None:
        deadline = time.monotonic() + PAUSE_SECONDS
        while True:
            try:
                producer.send(pair.topic, body("new-producer", load.shape.body_bytes))
                return
            except CALL_ERRORS as problem:
                if time.monotonic() > deadline:
                    raise TimeoutError(f"a new producer cannot send to {pair.topic}: {problem}") from None
                time.sleep(0.2)

    try:
        for pair in pairs:
            send(pair)
    finally:
        producer.close()
