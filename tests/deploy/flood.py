"""Sends bodies of 4 MB on many connections at once, and prints the keys that were acknowledged.

Usage: python3 -m deploy.flood BROKER TOPIC
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from harness import remoting

from .checks import WAIT_SECONDS

# One body on each is twice the memory of the broker under test.
CONNECTIONS = 128
SENDS = 256
BODY = b"x" * 4_000_000
SEND_MESSAGE = 10
SYSTEM_BUSY = 2
FLUSH_DISK_TIMEOUT = 10


def send(broker: str, topic: str, key: str) -> bool:
    """Says whether the broker has acknowledged the message. It may only be too busy for it."""
    fields = {
        "producerGroup": "flood",
        "topic": topic,
        "defaultTopic": "TBW102",
        "defaultTopicQueueNums": 1,
        "queueId": 0,
        "sysFlag": 0,
        "bornTimestamp": 0,
        "flag": 0,
        "properties": f"KEYS\x01{key}\x02",
    }
    try:
        remoting.call(broker, SEND_MESSAGE, fields, BODY, WAIT_SECONDS)
    except remoting.Refused as refusal:
        if refusal.code not in (SYSTEM_BUSY, FLUSH_DISK_TIMEOUT):
            raise
        return False
    return True


def main(broker: str, topic: str) -> None:
    keys = [f"key-{number}" for number in range(SENDS)]
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        for key, is_acknowledged in zip(keys, pool.map(partial(send, broker, topic), keys), strict=True):
            if is_acknowledged:
                print(key)


if __name__ == "__main__":
    main(*sys.argv[1:])
