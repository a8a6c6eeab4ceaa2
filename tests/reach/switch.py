"""Runs a test with some mutants on, through the file that mutate/switch maps."""

import ctypes
import fcntl
import os
import socket
import struct
import sys
import tempfile
from array import array
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from .runs import Limits, Outcome, Test

SLOTS = 1 << 16
ON, EXECUTED, RANK_SHIFT = 1, 2, 2

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


@dataclass(frozen=True)
class Trial:
    outcome: Outcome
    slots: array[int]

    def executed(self) -> list[int]:
        return [number for number, slot in enumerate(self.slots) if number and slot & EXECUTED]

    def infected(self, numbers: Iterable[int]) -> list[int]:
        """Those of the mutants that changed a value, or would have. The first to do so comes first."""
        return sorted((it for it in numbers if self.slots[it] >> RANK_SHIFT), key=self.slots.__getitem__)


def run(test: Test, on: Iterable[int], limits: Limits) -> Trial:
    slots = array("I", [0]) * SLOTS
    for number in on:
        slots[number] = ON
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(slots)
        outcome = test.run({"METAQ_MUTANTS": file.name, "RUST_BACKTRACE": "0"}, limits)
        return Trial(outcome, array("I", Path(file.name).read_bytes()))


def leave_network() -> None:
    """Moves this process into a network that has only loopback, since a mutated server may connect anywhere."""
    user, group = os.getuid(), os.getgid()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)):
        cause = os.strerror(ctypes.get_errno())
        sys.exit(f"error: cannot make a network namespace ({cause}); it needs root, or user namespaces")
    if user:
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
