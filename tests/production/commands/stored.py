"""Checks in the brokers' logs that a key changes its queue only across a pause.

Consumers without lag get a key in order even if it moves without a pause, so their deliveries alone prove too little.
"""

import itertools
import json
from collections import defaultdict
from dataclasses import dataclass

from harness.ledger import missing

from ..deployment import Deployment
from ..ordered_traffic import ORDERED, OrderedTraffic, key_of
from .cluster import SETTLE_SECONDS


@dataclass(frozen=True)
class Place:
    queue: str
    stored_ms: int


class Log:
    def __init__(self, deployment: Deployment, traffic: OrderedTraffic) -> None:
        self._deployment = deployment
        self._traffic = traffic
        # By body. It keeps the messages of a replica group that has been retired since.
        self._places: dict[str, Place] = {}

    def check(self) -> None:
        acknowledged = [send.body for send in list(self._traffic.acknowledged[ORDERED])]
        self._read()
        if lost := missing(acknowledged, self._places):
            raise AssertionError(f"{len(lost)} acknowledged messages are in no log: {lost[:10]}")

        by_key: dict[str, list[Place]] = defaultdict(list)
        for body in acknowledged:
            by_key[key_of(body)].append(self._places[body])
        for key, places in by_key.items():
            for old, new in itertools.pairwise(places):
                gap_ms = new.stored_ms - old.stored_ms
                if old.queue != new.queue and gap_ms < SETTLE_SECONDS * 1000:
                    raise AssertionError(f"{key} moved from {old.queue} to {new.queue} within {gap_ms} ms")

    def _read(self) -> None:
        for line in self._deployment.metaq("tail", ORDERED, "--from", "begin", "--json").splitlines():
            message = json.loads(line)
            place = Place(f"{message['broker']}/{message['queue']}", message["stored"])
            self._places.setdefault(message["body"], place)
