"""What many lite topics cost one broker: at rest, at a start after a crash, and for each send and receive."""

import math
import statistics
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace

from ..compare.loads import cpu_seconds
from ..compare.rounds import COMPILING_SHARE_MAX, compiler_seconds, tell
from ..compare.setups import Ground
from .lite_broker import APACHE, METAQ, PLAIN, LiteBroker
from .nodes import Row

FEW_NAMES = 1000
BATCH = 32
# Apache takes several times as long for a message, so its turns have so many times fewer.
APACHE_TURN_DIVISOR = 4


@dataclass(frozen=True)
class Extent:
    rounds: int
    # Of one turn.
    messages: int
    idle_seconds: float
    # The longest warm-up of Apache's JVMs.
    warmup_seconds: float


@dataclass(frozen=True)
class Round:
    """The broker's CPU time for one message, in µs."""

    plain_send: float
    lite_send: float
    receive_among_many: float
    receive_among_few: float


def measure(ground: Ground, make: str, names: int, extent: Extent) -> Iterator[Row]:
    many = LiteBroker(ground, make, names, "many")
    yield from filled(many, extent)
    yield from crashed(many, make)
    few = LiteBroker(ground, make, FEW_NAMES, "few")
    few.order("subscribe")
    few.order(f"send {FEW_NAMES}")
    few.order(f"receive {BATCH}")
    if make == APACHE:
        extent = replace(extent, messages=math.ceil(extent.messages / APACHE_TURN_DIVISOR))
        warm_up(many, few, extent)

    rounds = [play_round(many, few, extent.messages) for _ in range(extent.rounds)]
    yield "CPU time of a lite send / a plain one", ratio([(it.lite_send, it.plain_send) for it in rounds])
    receives = [(it.receive_among_many, it.receive_among_few) for it in rounds]
    yield f"CPU time of a receive and its ack, among all names / among {FEW_NAMES:,}", ratio(receives)


def filled(broker: LiteBroker, extent: Extent) -> Iterator[Row]:
    files = broker.files()
    began = time.monotonic()
    broker.order(f"send {broker.names}")
    broker.order("subscribe")
    broker.order(f"receive {BATCH}")
    yield "each name sent to, subscribed and acknowledged, in", f"{time.monotonic() - began:.1f} s"

    renewal = broker.cpu_micros("subscribe", broker.names) * broker.names / 1e6
    # What the load has left to write is no idle work.
    time.sleep(extent.idle_seconds)
    cpu = cpu_seconds(broker.pid)
    time.sleep(extent.idle_seconds)
    idle = (cpu_seconds(broker.pid) - cpu) / extent.idle_seconds
    yield "anonymous memory", f"{broker.megabytes('RssAnon'):,.0f} MB"
    yield "resident memory, with mapped files", f"{broker.megabytes('VmRSS'):,.0f} MB"
    yield "more files and folders", f"{broker.files() - files:,}"
    yield "idle CPU", f"{100 * idle:.1f} % of a core"
    yield "CPU time to repeat all subscriptions, as SDKs do every 30 s", f"{renewal:.2f} s"


def crashed(broker: LiteBroker, make: str) -> Iterator[Row]:
    """The kill follows an ack at once. Afterwards each name gets a new message, which a lost ack would precede."""
    broker.stay_subscribed()
    broker.order(f"send {min(broker.names, FEW_NAMES)}")
    broker.order(f"receive {BATCH}")
    broker.node.kill()

    began = time.monotonic()
    broker.node.start()
    broker.order("connect")
    broker.order("send 1")
    yield "start after `kill -9`, until a lite send is acknowledged", f"{time.monotonic() - began:.1f} s"

    broker.order("subscribe")
    broker.order(f"send {broker.names - 1}")
    lost = broker.order(f"receive {BATCH}")
    if lost and make == METAQ:
        raise RuntimeError(f"metaq has lost {lost:,} acks")
    yield "acks lost by that", f"{lost:,}"


def play_round(many: LiteBroker, few: LiteBroker, messages: int) -> Round:
    """A receive takes one message. A larger one would find several of the same name only where names are few."""
    for broker in (many, few):
        broker.stay_subscribed()
    plain_send = many.cpu_micros(f"plain {messages} {PLAIN}", messages)
    lite_send = many.cpu_micros(f"send {messages}", messages)
    among_many = many.cpu_micros("receive 1", messages)
    # Its pause keeps the sends' work out of the next figure.
    few.cpu_micros(f"send {messages}", messages)
    among_few = few.cpu_micros("receive 1", messages)
    return Round(plain_send, lite_send, among_many, among_few)


def warm_up(many: LiteBroker, few: LiteBroker, extent: Extent) -> None:
    servers = [many.pid, few.pid]
    deadline = time.monotonic() + extent.warmup_seconds
    while (began := time.monotonic()) < deadline:
        before = compiler_seconds(servers)
        play_round(many, few, extent.messages)
        if compiler_seconds(servers) - before < COMPILING_SHARE_MAX * (time.monotonic() - began):
            return
    tell(f"warning: the JVMs still compile after {extent.warmup_seconds:g} s; raise --warmup")


def ratio(pairs: list[tuple[float, float]]) -> str:
    above, below = (statistics.median(side) for side in zip(*pairs, strict=True))
    if not below:
        raise RuntimeError("a turn took less CPU time than the kernel counts; raise --messages")
    return f"{above:.1f} / {below:.1f} µs = {above / below:.2f}"
