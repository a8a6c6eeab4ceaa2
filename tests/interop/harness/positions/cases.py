"""Each case plays its events, and notes what its consumer groups are owed."""

import shutil
import time
from collections.abc import Callable

from ..failover.trio import Trio
from ..process import wait_until
from . import unfinished
from .scene import COMMIT_SECONDS, DELIVERY_SECONDS, GRPC, NEW, OLDEST, QUEUES, TOPIC, VERSIONS, Group, Scene, groups_of
from .servers import OLD_LOG, SMALL_INDEX, Up

CUT_RECORDS = 5 * QUEUES
DOWN_SECONDS = 10
# Longer than a client's heartbeats and route queries are apart.
ROUND_SECONDS = 35
UPGRADE_RATE = 10


def _running_consumers(scene: Scene) -> Up:
    """Consumers that keep their offsets in memory, and have read some messages."""
    up = scene.start_up()
    scene.create_topic()
    groups = scene.add(*groups_of("push pull own-offsets"), *groups_of("broadcasting", (NEW, OLDEST)))
    scene.join(groups)
    scene.reach(groups)
    scene.deliver(groups, scene.send(10 * QUEUES))
    time.sleep(2 * COMMIT_SECONDS)
    return up


def _lose_tail(scene: Scene) -> None:
    """A power cut takes the last messages, which all consumers have got."""
    up = _running_consumers(scene)

    def cut() -> bool:
        scene.deliver(scene.groups, scene.send(CUT_RECORDS))
        return up.cut_power(CUT_RECORDS)

    wait_until(cut, DELIVERY_SECONDS, "messages that are consumed before they are fsynced")
    time.sleep(DOWN_SECONDS)
    up.start()
    for group in scene.groups:
        group.repeats_max = 0


def reused_offsets_are_delivered(scene: Scene) -> None:
    _lose_tail(scene)
    scene.owe(scene.send(3 * CUT_RECORDS))
    scene.owe(scene.send(1000, rate=50))


def partly_reused_offsets_are_delivered(scene: Scene) -> None:
    _lose_tail(scene)
    scene.owe(scene.send(3 * QUEUES))


def _lose_volume(scene: Scene, count: int) -> None:
    up = scene.start_up()
    scene.create_topic(queues=1)
    groups = scene.add(*groups_of("push"))
    scene.join(groups)
    scene.deliver(groups, scene.send(10))
    up.lose_volume()
    up.start()
    scene.create_topic(queues=1)
    scene.owe(scene.send(count))


def empty_volume_with_fewer_messages(scene: Scene) -> None:
    _lose_volume(scene, 3)


def empty_volume_with_more_messages(scene: Scene) -> None:
    _lose_volume(scene, 30)


def stopped_group_keeps_new_topic_beyond_a_day(scene: Scene) -> None:
    up = scene.start_up(old_log=True, hours_behind=25)
    scene.create_topic()
    ran = scene.add(*groups_of("push", (NEW, GRPC)))
    scene.join(ran)
    scene.reach(ran)
    scene.leave(ran)
    (reset,) = scene.add(Group(NEW, "push", note="only-reset"))
    scene.cli.run("group", "create", reset.name)
    scene.cli.run("group", "reset", reset.name, TOPIC, "--to", "end", "--yes")

    scene.create_topic_again()
    scene.owe(scene.send(100))
    up.stop()
    up.hours_behind = 0
    up.start()
    time.sleep(ROUND_SECONDS)  # the broker's periodic work sees the new time
    scene.join(scene.groups)


def _topic_comes_later(scene: Scene, seconds: int, groups: list[Group]) -> None:
    scene.join(scene.add(*groups))
    time.sleep(seconds)
    scene.create_topic()
    scene.owe(scene.send(200, rate=5))


def start_holds_for_topic_after_35_s(scene: Scene) -> None:
    scene.start_up()
    _topic_comes_later(scene, ROUND_SECONDS, [*groups_of("push from-first pull", start="end"), *groups_of("pull")])


def start_holds_for_topic_after_5_s(scene: Scene) -> None:
    scene.start_up(old_log=True)
    _topic_comes_later(scene, 5, [*groups_of("push from-first pull", start="end"), *groups_of("push pull")])


def start_holds_for_topic_at_three_masters(scene: Scene) -> None:
    scene.start_up(old_log=True, masters=3)
    _topic_comes_later(scene, 3, [*groups_of("push pull", start="end"), *groups_of("push")])


def end_is_when_start_returns(scene: Scene) -> None:
    scene.start_up()
    scene.create_topic()
    history = scene.send(20)
    time.sleep(2 * ROUND_SECONDS)
    # One at a time: each is owed what is sent from the moment that its own `start` returns.
    for group in scene.add(*groups_of("pull assign push", start="end")):
        scene.join([group])
        sent = scene.send(2 * QUEUES)
        for started in scene.groups:
            started.owed += sent if started.members else []
    scene.owe(scene.send(50, rate=5), earlier=history)


def _commit_in_one_queue(scene: Scene, groups: list[Group]) -> None:
    scene.create_topic()
    history = scene.send(10 * QUEUES * scene.masters)
    scene.add_first_group()
    time.sleep(5)
    scene.join(scene.add(*groups))
    scene.owe([], earlier=history)
    scene.reach(groups, "broker-a/0")
    time.sleep(ROUND_SECONDS)


def _stop_with_one_commit(scene: Scene) -> Up:
    up = scene.start_up(old_log=True)
    _commit_in_one_queue(scene, groups_of("assign pull"))
    scene.leave(scene.groups)
    scene.owe(scene.send(100))
    return up


def uncommitted_queues_wait_for_consumer(scene: Scene) -> None:
    _stop_with_one_commit(scene)
    scene.join(scene.groups)


def uncommitted_queues_survive_restart(scene: Scene) -> None:
    up = _stop_with_one_commit(scene)
    up.stop()
    up.start()
    scene.join(scene.groups)


def uncommitted_queues_survive_rebalance(scene: Scene) -> None:
    scene.start_up(old_log=True, masters=2)
    _commit_in_one_queue(scene, groups_of("pull push"))
    scene.cli.run("topic", "update", TOPIC, "--perm", "w", "-b", "broker-b")
    scene.owe(scene.send(100))
    time.sleep(2 * ROUND_SECONDS)
    scene.cli.run("topic", "update", TOPIC, "--perm", "rw", "-b", "broker-b")


def _topic_is_created_again(scene: Scene, groups: list[Group]) -> None:
    scene.start_up(old_log=True)
    scene.create_topic()
    scene.send(10 * QUEUES)
    scene.join(scene.add(*groups))
    scene.reach(groups)
    scene.deliver(groups, scene.send(10 * QUEUES))
    time.sleep(ROUND_SECONDS)
    scene.create_topic_again()
    scene.owe(scene.send(200, rate=20))


def own_offsets_follow_new_topic(scene: Scene) -> None:
    _topic_is_created_again(scene, groups_of("own-offsets assign pull push"))


def broadcasting_follows_new_topic(scene: Scene) -> None:
    _topic_is_created_again(scene, groups_of("broadcasting", VERSIONS))


def restarted_broadcasting_member_gets_new_topic(scene: Scene) -> None:
    up = scene.start_up()
    scene.create_topic(queues=1)
    groups = scene.add(*groups_of("broadcasting"))
    scene.join(groups)
    scene.reach(groups)
    scene.deliver(groups, scene.send(20))
    time.sleep(COMMIT_SECONDS)
    scene.create_topic_again(queues=1)
    scene.deliver(groups, scene.send(5))
    scene.leave(groups)
    scene.owe(scene.send(60))
    up.stop()
    up.start()
    scene.join(groups)


def restored_copy_lacks_running_groups(scene: Scene) -> None:
    up = scene.start_up(old_log=True)
    scene.create_topic()
    scene.send(QUEUES)
    scene.add_first_group()
    up.kill()
    copy = shutil.copytree(up.store, scene.directory / "copy")
    up.start()
    groups = scene.add(*groups_of("push pull"), Group(GRPC, "push"))
    scene.join(groups)
    scene.reach(groups)
    scene.deliver(groups, scene.send(5 * QUEUES))
    up.lose_volume()
    shutil.move(copy, up.store)
    up.start()
    scene.owe(scene.send(30 * QUEUES))


def reset_of_paused_group_holds(scene: Scene) -> None:
    scene.start_up()
    scene.create_topic()
    groups = scene.add(*groups_of("push pull"))
    scene.join(groups)
    scene.reach(groups)
    sent = scene.send(10 * QUEUES)
    scene.deliver(groups, sent)
    time.sleep(COMMIT_SECONDS)
    for group in groups:
        scene.cli.run("group", "pause", group.name)
        scene.cli.run("group", "reset", group.name, TOPIC, "--to", "begin", "--yes")
    time.sleep(ROUND_SECONDS)
    scene.leave(groups)
    for group in groups:
        group.members.clear()
    scene.join(groups)
    for group in groups:
        scene.cli.run("group", "resume", group.name)
    scene.owe(sent)


def _first_group(scene: Scene, client: str) -> None:
    scene.start_up(old_log=True)
    scene.create_topic()
    history = scene.send(10 * QUEUES)
    scene.join(scene.add(Group(client, "push")))
    scene.owe(history)


def first_remoting_group_gets_old_messages(scene: Scene) -> None:
    _first_group(scene, NEW)


def first_grpc_group_gets_old_messages(scene: Scene) -> None:
    _first_group(scene, GRPC)


def upgrade_keeps_progress_and_starts(scene: Scene) -> None:
    """Three nodes restart one at a time, the master last."""
    trio = Trio(scene.old_binary, scene.directory, {**OLD_LOG, **SMALL_INDEX})
    first = scene.stack.enter_context(trio.running()).whole().master
    scene.connect(trio.peers)
    trio.create_topic(TOPIC)
    history = scene.send(10 * QUEUES)
    scene.add_first_group()
    time.sleep(2 * ROUND_SECONDS)

    running = scene.add(*groups_of("push pull own-offsets"), *groups_of("broadcasting", (NEW, OLDEST)))
    stopped = scene.add(*(Group(NEW, kind, note="stopped") for kind in ("push", "pull")))
    # Until it gets a message, a pull consumer commits nothing: this group has only its start.
    started = scene.add(Group(NEW, "pull", "end", "stopped"))
    scene.join(started)
    time.sleep(ROUND_SECONDS)
    scene.leave(started)
    scene.join(running + stopped)
    scene.reach(running + stopped)
    scene.leave(stopped)
    scene.owe([], earlier=history)
    (waiting,) = scene.add(Group(NEW, "push", "begin", "not-begun"))
    waiting.owed += history

    with scene.sending(UPGRADE_RATE) as sent:
        for member in sorted(trio.members, key=lambda member: member is first):
            time.sleep(DOWN_SECONDS)
            member.stop()
            member.argv[0] = str(scene.binary)
            member.start()
            trio.whole()
        time.sleep(ROUND_SECONDS)
    scene.owe(sent + scene.send(2 * QUEUES))

    for group in scene.groups:
        # A commit is up to 5 s old, and a slave's copy of it a few seconds more.
        seconds = 15
        if (group.client, group.kind) == (OLDEST, "broadcasting"):
            # It pulls at the new master before its heartbeat, up to 30 s late, and is led back to the election.
            seconds = 35
        group.repeats_max = seconds * UPGRADE_RATE if group in running else 0
    scene.join([*stopped, *started, waiting])


Case = Callable[[Scene], None]
# The longest come first.
ALL: list[Case] = [
    upgrade_keeps_progress_and_starts,
    uncommitted_queues_survive_rebalance,
    stopped_group_keeps_new_topic_beyond_a_day,
    end_is_when_start_returns,
    start_holds_for_topic_after_35_s,
    start_holds_for_topic_after_5_s,
    start_holds_for_topic_at_three_masters,
    uncommitted_queues_wait_for_consumer,
    uncommitted_queues_survive_restart,
    own_offsets_follow_new_topic,
    broadcasting_follows_new_topic,
    restarted_broadcasting_member_gets_new_topic,
    unfinished.retention_keeps_fetched_messages,
    unfinished.deleted_fetched_messages_are_listed,
    unfinished.fetched_messages_of_removed_queue_are_listed,
    unfinished.crash_before_first_commit_loses_nothing,
    unfinished.first_commit_skips_no_other_queue,
    unfinished.first_commit_after_restart_skips_no_other_queue,
    unfinished.undecided_transaction_is_never_given_up,
    restored_copy_lacks_running_groups,
    reset_of_paused_group_holds,
    reused_offsets_are_delivered,
    partly_reused_offsets_are_delivered,
    empty_volume_with_fewer_messages,
    empty_volume_with_more_messages,
    first_remoting_group_gets_old_messages,
    first_grpc_group_gets_old_messages,
]
