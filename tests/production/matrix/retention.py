"""The events of the table of delivery in which retention has to wait for the groups."""

import time

from harness.process import wait_until

from ..deployment import LIMIT_SECONDS, SMALL_FILES
from .scene import COMMIT_SECONDS, HUNG, ONCE, TAKEN, Scene
from .servers import NODE_DISK_MIB, Single

EXPIRE_AT_ONCE = {"fileReservedTime": "0", "deleteWhen": ";".join(f"{hour:02}" for hour in range(24))}
SEGMENT_BYTES = int(SMALL_FILES["mappedFileSizeCommitLog"])
# A foreign file takes this much of the disk, which leaves less to send.
FOREIGN_PERCENT = 60
# Several of retention's passes.
CLEANING_SECONDS = 5


class Filler:
    """Another topic, with large messages and a group that keeps up."""

    TOPIC, GROUP = "Filler", "filler"
    MESSAGE_BYTES = SEGMENT_BYTES // 3 - 4096

    def __init__(self, scene: Scene, servers: Single) -> None:
        self._scene = scene
        self._log = servers.host.outside(servers.node.data)
        self._file = servers.host.home / "filler"
        self._file.write_bytes(b"x" * self.MESSAGE_BYTES)
        scene.metaq("topic", "create", self.TOPIC, "--queues", "1")
        scene.metaq("group", "create", self.GROUP)

    def send(self) -> str | None:
        """Sends one message, and returns the refusal."""
        refusal = self._scene.refusal("send", self.TOPIC, "--file", str(self._file), "--compress", "none")
        self._scene.metaq("group", "reset", self.GROUP, self.TOPIC, "--to", "end", "--yes")
        return refusal

    def fill_disk(self) -> None:
        """Returns when sends are refused for good, as forced cleaning has nothing more to delete."""
        for _ in range(2 * (NODE_DISK_MIB << 20) // self.MESSAGE_BYTES):
            if self.send():
                time.sleep(CLEANING_SECONDS)
                if "diskSpaceWarningLevelRatio" in (self.send() or ""):
                    return
        raise AssertionError("sends are not refused, although the groups have a backlog")

    def close_segment(self) -> int:
        """Sends until a later segment is written. Returns a position in the log below which all segments are closed."""
        for _ in range(SEGMENT_BYTES // self.MESSAGE_BYTES + 1):
            if refusal := self.send():
                raise AssertionError(refusal)
        (last,) = self._scene.servers.lines("tail", self.TOPIC, "--last", "1", "--body-max", "1")
        position = int(last["offsetId"][-16:], 16)
        return position - position % SEGMENT_BYTES

    def await_deletion(self, position: int) -> None:
        def is_deleted() -> bool:
            return min(int(segment.name) for segment in self._log.rglob("commitlog/[0-9]*")) >= position

        wait_until(is_deleted, LIMIT_SECONDS, "retention to delete what all groups have finished")
        self._scene.note(f"retention has deleted the log below {position}")


def filling_disk(scene: Scene, servers: Single) -> None:
    """The groups hold the disk twice, paused and then stopped. Nobody but their members frees it."""
    filler = Filler(scene, servers)
    scene.begin()
    servers.node.fill_disk(FOREIGN_PERCENT)
    # An open dead letter would hold the disk too, so only the last backlog has messages that fail.
    for absence, fails in ((scene.paused, False), (scene.stopped, True)):
        with absence():
            scene.send([TAKEN, ONCE if fails else TAKEN, TAKEN], poison=fails)
            filler.fill_disk()
        scene.settle()
        scene.send([TAKEN], poison=False)
        scene.settle()


def hung_listener(scene: Scene, servers: Single) -> None:
    """Each segment expires when it is closed. The members hang with fetched messages, and are killed."""
    filler = Filler(scene, servers)
    scene.begin(hangs=True)
    # Retention works. Wait for that now, because Java's pull consumers commit nothing once they hang.
    filler.await_deletion(filler.close_segment())
    scene.send([TAKEN, TAKEN, HUNG, TAKEN, HUNG, TAKEN], poison=False)
    scene.await_hanging()
    unfinished = filler.close_segment()
    time.sleep(COMMIT_SECONDS)
    scene.kill_hanging()
    time.sleep(CLEANING_SECONDS)

    scene.join(scene.members)
    scene.settle()
    for member in scene.members:
        if member.dead_letters:
            member.failure = f"it has dead letters: {', '.join(sorted(member.dead_letters))}"
    filler.await_deletion(unfinished)
