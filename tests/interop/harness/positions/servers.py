"""`metaq up`, and what can happen to its disk and its clock."""

import os
import shutil
import signal
import struct
from collections.abc import Mapping
from pathlib import Path

from .. import remoting
from ..cluster import MetaqUp
from ..failover.trio import PORTS_BETWEEN_GROUPS, SMALL_FILES
from ..process import free_port

# No queue is young, as in a log that has outgrown the memory.
OLD_LOG = {"accessMessageInMemoryMaxRatio": 0}
SMALL_INDEX = {"maxHashSlotNum": 1000, "maxIndexNum": 40000}
# Otherwise a power cut would take no acknowledged message.
UNSYNCED = {"flushDiskType": "ASYNC_FLUSH"}
FAKETIME = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
# Of a record from an IPv4 address: its size and its store time.
RECORD = struct.Struct(">i52xq")


class Up(MetaqUp):
    """One process with small files and ASYNC_FLUSH, and with one or several masters."""

    def __init__(self, binary: Path, directory: Path, old_log: bool, masters: int, more: Mapping[str, object]) -> None:
        port = free_port(below=2, above=1, times=masters, step=PORTS_BETWEEN_GROUPS)
        self.masters = [f"127.0.0.1:{port + n * PORTS_BETWEEN_GROUPS}" for n in range(masters)]
        self.grpc = f"127.0.0.1:{free_port()}"
        self.hours_behind = 0  # of its wall clock, from its next start on
        settings = {**SMALL_FILES, **SMALL_INDEX, **UNSYNCED, **(OLD_LOG if old_log else {}), **more}
        super().__init__(binary, directory, f"127.0.0.1:{free_port()}", self.masters[0], settings)

    def argv(self) -> list[str]:
        clock = ["env", f"LD_PRELOAD={FAKETIME}", f"FAKETIME=-{self.hours_behind}h", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
        flags = ["--groups", str(len(self.masters)), "--grpc", self.grpc, "--http", "off"]
        return [*(clock if self.hours_behind else []), *super().argv(), *flags]

    def wait_ready(self) -> None:
        super().wait_ready()
        self.wait(lambda: set(self.masters) <= remoting.broker_addresses(self.nameserver), "all masters in the route")

    def lose_volume(self) -> None:
        self.kill()
        shutil.rmtree(self.store)

    def cut_power(self, records: int) -> bool:
        """Kills the process and zeroes the log's last records. Does neither if the checkpoint vouches for them."""
        assert self.child
        os.kill(self.child.pid, signal.SIGSTOP)
        os.waitid(os.P_PID, self.child.pid, os.WSTOPPED)
        tail = unsynced_records(self.store)
        if len(tail) < records:
            os.kill(self.child.pid, signal.SIGCONT)
            return False

        self.kill()
        cut_log(self.store, tail[-records])
        return True


def unsynced_records(store: Path) -> list[int]:
    """Where the records begin that the checkpoint does not vouch for. The log has one segment."""
    segment = _segment(store)
    (fsynced,) = struct.unpack_from(">q", (segment.parent.parent / "checkpoint").read_bytes())
    log, end, found = segment.read_bytes(), 0, []
    while (record := RECORD.unpack_from(log, end))[0]:
        size, stored = record
        if stored > fsynced:
            found.append(end)
        end += size
    return found


def cut_log(store: Path, position: int) -> None:
    segment = _segment(store)
    with segment.open("r+b") as file:
        file.seek(position)
        file.write(bytes(segment.stat().st_size - position))


def _segment(store: Path) -> Path:
    (segment,) = store.rglob(f"commitlog/{0:020}")
    return segment
