"""The network's DNS server. It reads its zone from a file for each query, so names can be made slow or stale."""

import json
import socket
import struct
import sys
import threading
from dataclasses import asdict, dataclass, field
from pathlib import Path

HEADER_BYTES = 12
TYPE_A = CLASS_IN = 1
# A response, authoritative, with recursion desired and available.
RESPONSE = 0x8580
NO_SUCH_NAME = 3
POINTER_TO_QUESTION = 0xC000 | HEADER_BYTES
TTL_SECONDS = 1


@dataclass
class Zone:
    records: dict[str, list[str]] = field(default_factory=dict)
    # The seconds that each of these askers waits for a response.
    delays: dict[str, float] = field(default_factory=dict)
    # These askers are told that no name exists.
    strangers: list[str] = field(default_factory=list)

    def save(self, file: Path) -> None:
        draft = file.with_suffix(".new")
        draft.write_text(json.dumps(asdict(self), indent=2))
        draft.replace(file)

    def respond(self, query: bytes, asker: str) -> bytes:
        labels, at = [], HEADER_BYTES
        while length := query[at]:
            labels.append(query[at + 1 : at + 1 + length].decode("ascii").lower())
            at += 1 + length
        (kind,) = struct.unpack_from(">H", query, at + 1)
        known = None if asker in self.strangers else self.records.get(".".join(labels))
        addresses = known if known and kind == TYPE_A else []
        header = query[:2] + struct.pack(">5H", RESPONSE | (0 if known else NO_SUCH_NAME), 1, len(addresses), 0, 0)
        record = struct.pack(">HHHIH", POINTER_TO_QUESTION, TYPE_A, CLASS_IN, TTL_SECONDS, 4)
        return header + query[HEADER_BYTES : at + 5] + b"".join(record + socket.inet_aton(a) for a in addresses)


def serve(address: str, file: Path) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind((address, 53))
        print("ready", flush=True)
        while True:
            query, asker = server.recvfrom(4096)
            zone = Zone(**json.loads(file.read_text()))
            try:
                response = zone.respond(query, asker[0])
            except (IndexError, ValueError, struct.error):
                print(f"not a query, from {asker[0]}: {query.hex()}", flush=True)
                continue
            threading.Timer(zone.delays.get(asker[0], 0), server.sendto, (response, asker)).start()


if __name__ == "__main__":
    serve(sys.argv[1], Path(sys.argv[2]))
