"""The columns of the table of delivery. Each event has servers of its own, and is judged once it has settled."""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase

from harness.process import wait_until

from ..cases import FULL_PERCENT
from ..deployment import ASYNC_FLUSH, LIMIT_SECONDS
from . import retention
from .cells import ASSIGN, BROADCASTING, GO_RELEASE, JAVA_5_5_1, ORDERLY, OWN_OFFSETS, POP, PULL, Cell, Kind
from .scene import COMMIT_SECONDS, HUNG, ONCE, QUEUES, TAKEN, TOPIC, Member, Scene
from .servers import Single, Trio

# Longer than a client's route queries are apart.
ROUND_SECONDS = 35
FORBIDDEN_SECONDS = 60
# How long a broker refuses sends, unless its consumers finish earlier.
REFUSING_STALL_SECONDS = 45
DOWN_SECONDS = 5
# The most that the broker allows.
FSYNC_MS = 10_000
# More than any queue had before.
MANY = (TAKEN, ONCE, TAKEN, TAKEN) * 6


def topic_comes_later(scene: Scene, _: Single) -> None:
    def needs_topic(cell: Cell) -> bool:
        return cell.library is GO_RELEASE or cell.kind is ASSIGN or not cell.library.is_remoting

    scene.create_groups()
    scene.join([member for member in scene.members if not needs_topic(member.cell)])
    time.sleep(DOWN_SECONDS)
    scene.create_topic()
    scene.send()
    scene.join([member for member in scene.members if needs_topic(member.cell)])
    scene.send()
    scene.reach()


def _create_again(scene: Scene) -> None:
    scene.command("topic", "delete", TOPIC, "--yes")
    scene.create_topic()


def _begin_with_retries(scene: Scene) -> None:
    """The members also get offsets in their retry topics."""
    scene.begin()
    scene.send(poison=False)
    scene.settle()


def created_again(scene: Scene, _: Single) -> None:
    _begin_with_retries(scene)
    _create_again(scene)
    scene.send()
    time.sleep(ROUND_SECONDS)
    scene.send(MANY)


def created_again_while_stopped(scene: Scene, _: Single) -> None:
    _begin_with_retries(scene)
    with scene.stopped():
        _create_again(scene)
        scene.send(MANY)


def queues_added(scene: Scene, _: Single) -> None:
    scene.begin()
    scene.set_queues(QUEUES + 1)
    scene.send()
    scene.reach()


def _remove_unread_queue(scene: Scene) -> None:
    scene.begin()
    # The record of misses counts from the committed offset.
    scene.settle()
    time.sleep(COMMIT_SECONDS)
    with scene.paused():
        scene.send()
        scene.set_queues(QUEUES - 1, "--force")
    scene.send()


def queues_removed(scene: Scene, _: Single) -> None:
    _remove_unread_queue(scene)


def queues_brought_back(scene: Scene, _: Single) -> None:
    _remove_unread_queue(scene)
    time.sleep(2 * ROUND_SECONDS)
    scene.set_queues(QUEUES)
    scene.send()
    scene.reach()


def master_added(scene: Scene, servers: Single) -> None:
    scene.begin()
    servers.add_master()
    scene.command("broker", "init", "broker-b", "--from", "broker-a", "--ordered", "ignore", "--yes")
    scene.send()
    scene.reach()


def reads_forbidden(scene: Scene, _: Single) -> None:
    scene.begin()
    scene.send()
    scene.command("topic", "update", TOPIC, "--perm", "w")
    scene.send()
    time.sleep(FORBIDDEN_SECONDS)
    scene.command("topic", "update", TOPIC, "--perm", "rw")
    scene.send()

    # This client does not resume a topic that has had no readable queue.
    stuck = [member for member in scene.members if member.cell == Cell(JAVA_5_5_1, PULL)]
    for member in stuck:
        scene.await_warning(member, {"stuckMember", "unownedQueues"})
    scene.leave(stuck)
    scene.join(stuck)
    for member in stuck:
        member.was_stuck = True


def drain(scene: Scene, _: Single) -> None:
    scene.begin()
    with scene.paused():
        scene.send()
        scene.command("broker", "drain", "broker-a")
    scene.settle(REFUSING_STALL_SECONDS)
    scene.command("broker", "undrain", "broker-a")
    scene.send(poison=False)


def full_disk(scene: Scene, servers: Single) -> None:
    def refuses_sends() -> bool:
        time.sleep(0.5)
        return scene.refusal("send", "Probe", "x", "--queue", "broker-a/0") is not None

    scene.metaq("topic", "create", "Probe")
    scene.begin()
    with scene.paused():
        scene.send()
        servers.node.fill_disk(FULL_PERCENT)
        wait_until(refuses_sends, LIMIT_SECONDS, "the full disk to be noticed")
    scene.settle(REFUSING_STALL_SECONDS)
    servers.node.free_disk()
    scene.note("the disk has room")
    scene.send(poison=False)
    # The broker makes up for refused send-backs at the group's next heartbeat.
    time.sleep(ROUND_SECONDS)


def election(scene: Scene, servers: Trio) -> None:
    """The master that has the gRPC connections dies amid failures. A second one dies with a backlog."""
    scene.begin()
    scene.send()
    servers.cluster.kill_master("broker-a")
    servers.deployment.heal()
    servers.deployment.await_whole()
    with scene.paused():
        scene.send()
        # It stays down, so the address in its records is dead.
        servers.cluster.kill_master("broker-a")
    scene.send()


def _lose_tail(scene: Scene, servers: Single) -> None:
    """The members get some messages, the power fails before their fsync, and new messages reuse their offsets."""
    scene.command("cluster", "config", "set", "broker-a", f"flushIntervalCommitLog={FSYNC_MS}")
    time.sleep(COMMIT_SECONDS)
    scene.send([TAKEN], poison=False)
    servers.await_fsync()
    scene.send(poison=False)
    time.sleep(FSYNC_MS / 1000 / 2)
    servers.cut_power()
    time.sleep(DOWN_SECONDS)
    servers.start_node()
    scene.forget_lost()
    scene.send(MANY)


def power_cut(scene: Scene, servers: Single) -> None:
    """The lost messages have been consumed, retried and committed."""
    _begin_with_retries(scene)
    _lose_tail(scene, servers)


def power_cut_with_backlog(scene: Scene, servers: Single) -> None:
    """The lost messages still wait in the clients. These have finished nothing in one queue, and some in the other."""
    scene.for_each_group("create")
    scene.create_topic()
    scene.join(scene.members, hangs=True)
    fresh, used = scene.queues()
    scene.send_to(used, [TAKEN, TAKEN])
    scene.settle()
    for queue in (fresh, used):
        scene.send_to(queue, [HUNG])
    scene.await_hanging()
    _lose_tail(scene, servers)
    time.sleep(ROUND_SECONDS)  # the members pull again
    scene.note("the listeners go on")
    for member in scene.members:
        member.clients[-1].release()


def empty_volume(scene: Scene, servers: Single) -> None:
    _begin_with_retries(scene)
    servers.node.kill()
    servers.node.wipe()
    servers.start_node()
    scene.create_groups()
    # A receiver has no offset that shows its age, so its group is new here. These servers have no young queues either.
    for member in scene.members:
        if member.cell.kind is POP or not member.cell.library.is_remoting:
            scene.metaq("group", "update", member.group, "--start", "begin")
    scene.create_topic()
    servers.create_user()
    scene.forget_lost()
    scene.send()
    time.sleep(ROUND_SECONDS)
    scene.send(MANY)


def outside_port(scene: Scene, _: Single) -> None:
    scene.begin()
    scene.send()


def clone(scene: Scene, servers: Single) -> None:
    """Each group stops amid its retries. Only if the command warns of them, its member finishes them first."""

    def is_warned(member: Member) -> bool:
        return "waiting for a retry" in servers.says("group", "clone", member.group, "Trial", "--dry-run")

    scene.metaq("group", "create", "Trial")
    scene.begin()
    scene.send()
    time.sleep(DOWN_SECONDS)
    scene.leave(scene.members)
    warned = list(filter(is_warned, scene.members))
    scene.join(warned)
    scene.settle(members=warned)
    scene.leave(warned)
    scene.send()
    for member in scene.members:
        member.former_groups.append(member.group)
        member.group += "-clone"
    scene.create_groups()
    scene.set_modes()
    for member in scene.members:
        scene.command("group", "clone", member.former_groups[-1], member.group, "--yes")
    scene.join(scene.members)
    scene.send()


def reset(scene: Scene, _: Single) -> None:
    """Each group is owed all messages once more."""
    _begin_with_retries(scene)
    for member in scene.members:
        member.rewound = time.time()
        scene.command("group", "reset", member.group, TOPIC, "--to", "begin", "--yes")
    scene.send()


def reset_undone(scene: Scene, _: Single) -> None:
    scene.begin()
    scene.leave(scene.members)
    scene.send()
    scene.for_each_group("reset", TOPIC, "--to", "end", "--yes")
    scene.join(scene.members)
    time.sleep(COMMIT_SECONDS)
    scene.send()
    scene.for_each_group("reset", TOPIC, "--undo", "--yes")


def upgrade(scene: Scene, servers: Trio) -> None:
    """Only the new version stops amid failures, in a second round, because a fault of the old one cannot be mended."""
    deployment = servers.deployment
    _begin_with_retries(scene)
    with scene.paused():
        deployment.restart_in_turn(deployment.master(), before_stop=scene.send)
    deployment.restart_in_turn(deployment.master(), before_stop=scene.send)
    scene.send()


@dataclass(frozen=True)
class Event:
    name: str
    play: Callable[..., None]
    masters: int = 2
    has_failover: bool = False
    is_outside: bool = False
    starts_with_old_binary: bool = False
    settings: Mapping[str, str] = field(default_factory=dict, hash=False)
    # The kinds that keep their offsets themselves, so that its commands cannot move them, or retention ignores them.
    left_out: tuple[Kind, ...] = ()
    only: Kind | None = None
    # Its members need processes of their own.
    kills_members: bool = False
    # Whether a message may be lacking if `group missed` lists it.
    may_miss: bool = True

    def applies_to(self, cell: Cell) -> bool:
        return cell.kind not in self.left_out and self.only in (None, cell.kind)


WITHOUT_COMMITS = (BROADCASTING, OWN_OFFSETS)
ALL = [
    Event("election", election, has_failover=True),
    Event("drain", drain),
    Event("full-disk", full_disk),
    Event("filling-disk", retention.filling_disk, masters=1, left_out=WITHOUT_COMMITS, may_miss=False),
    Event(
        "hung-listener",
        retention.hung_listener,
        masters=1,
        settings=retention.EXPIRE_AT_ONCE,
        left_out=WITHOUT_COMMITS,
        kills_members=True,
        may_miss=False,
    ),
    Event("outside-port", outside_port, is_outside=True),
    Event("power-cut", power_cut, masters=1, settings=ASYNC_FLUSH),
    Event("power-cut-backlog", power_cut_with_backlog, masters=1, settings=ASYNC_FLUSH, only=ORDERLY),
    Event("empty-volume", empty_volume, masters=1),
    Event("upgrade", upgrade, masters=1, has_failover=True, starts_with_old_binary=True),
    Event("late-topic", topic_comes_later),
    Event("again-running", created_again),
    Event("again-stopped", created_again_while_stopped),
    Event("master-added", master_added, masters=1),
    Event("forbidden", reads_forbidden),
    Event("queues-added", queues_added),
    Event("queues-removed", queues_removed),
    Event("queues-back", queues_brought_back),
    Event("clone", clone, left_out=WITHOUT_COMMITS),
    Event("reset", reset, left_out=(OWN_OFFSETS,)),
    Event("undo", reset_undone, left_out=WITHOUT_COMMITS),
]


def matching(patterns: Sequence[str]) -> list[Event]:
    return [event for event in ALL if any(fnmatchcase(event.name, pattern) for pattern in patterns)]
