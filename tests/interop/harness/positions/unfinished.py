"""The cases in which a client has begun with a message, and has not finished it."""

import time
from collections.abc import Mapping, Sequence

from ..process import wait_until
from ..sdk.scene import expect_equal
from .scene import COMMIT_SECONDS, DELIVERY_SECONDS, HUNG, LATEST, OLD, QUEUES, TOPIC, Group, Miss, Scene, groups_of

CLIENTS = (LATEST, OLD)
SEGMENT_BYTES = 1 << 20
FILLER = "Filler"
# A queue has the messages that a listener finishes, and then those at which it hangs, in two segments.
FINISHED, IN_OLDER_SEGMENT, IN_NEWER_SEGMENT = 3, 36, 41
# The broker asks less often after 15 back-checks, where Apache's gives up.
BACK_CHECKS = 45


def _await_hanging(groups: Sequence[Group]) -> None:
    """The members have also had the time to commit whatever they will."""

    def all_hang() -> bool:
        return all(any(body.startswith(HUNG) for body in group.got()) for group in groups)

    wait_until(all_hang, DELIVERY_SECONDS, "all listeners to hang")
    time.sleep(COMMIT_SECONDS)


def _fill_segment(scene: Scene) -> None:
    file = scene.directory / "filler"
    file.write_bytes(b"x" * (SEGMENT_BYTES * 2 // 3))
    for _ in range(2):
        scene.cli.run("send", FILLER, "--file", str(file), "--compress", "none", "--queue", "0")


def _expire_behind_hung_listeners(scene: Scene, settings: Mapping[str, object]) -> tuple[list[str], list[str]]:
    """Returns the unfinished messages of the expired segment, and those of the segment that is being written."""
    up = scene.start_up(more={"mappedFileSizeCommitLog": SEGMENT_BYTES, **settings})
    scene.cli.run("topic", "create", FILLER)
    _fill_segment(scene)
    scene.create_topic(queues=1)
    groups = scene.add(*groups_of("push", CLIENTS))
    with scene.doomed(groups):
        scene.deliver(groups, scene.send_to("0", FINISHED))
        older = scene.send_to("0", IN_OLDER_SEGMENT, HUNG)
        _fill_segment(scene)
        newer = scene.send_to("0", IN_NEWER_SEGMENT, HUNG)
        _await_hanging(groups)

    def has_deleted() -> bool:
        scene.cli.run("broker", "clean", "all", "expired-log", "--yes")
        time.sleep(COMMIT_SECONDS)
        return not any(up.store.rglob(f"commitlog/{0:020}"))

    scene.cli.run("cluster", "config", "set", "broker-a", "fileReservedTime=0")
    wait_until(has_deleted, DELIVERY_SECONDS, "retention to delete the segment that nobody waits for")
    return older, newer


def retention_keeps_fetched_messages(scene: Scene) -> None:
    older, newer = _expire_behind_hung_listeners(scene, {})
    scene.join(scene.groups)
    scene.owe(older + newer)


def deleted_fetched_messages_are_listed(scene: Scene) -> None:
    older, newer = _expire_behind_hung_listeners(scene, {"keepUnreadMessages": "false"})
    for group in scene.groups:
        group.missed = [Miss("retention", 0, range(FINISHED, FINISHED + len(older)), len(older))]
    scene.join(scene.groups)
    scene.owe(newer)


def fetched_messages_of_removed_queue_are_listed(scene: Scene) -> None:
    scene.start_up()
    scene.create_topic(queues=2)
    groups = scene.add(*groups_of("push", CLIENTS))
    with scene.doomed(groups):
        scene.deliver(groups, scene.send_to("1", FINISHED))
        hung = scene.send_to("1", IN_OLDER_SEGMENT + IN_NEWER_SEGMENT, HUNG)
        _await_hanging(groups)
    scene.cli.run("topic", "update", TOPIC, "--queues", "1", "--force")
    scene.join(groups)
    scene.reach(groups, "0")
    for group in groups:
        listed = [Miss("removedQueue", 1, range(FINISHED, FINISHED + len(hung)), len(hung))]
        expect_equal(scene.misses(group), listed, f"the misses of {group.name}")
        scene.cli.run("group", "missed", group.name, "--redeliver", "--yes")
    scene.owe(hung)


def _old_topic(scene: Scene) -> list[str]:
    """Returns its history, which a further group does not get."""
    scene.create_topic()
    history = scene.send(10 * QUEUES)
    scene.add_first_group()
    time.sleep(5)
    return history


def _send_to_each_queue(scene: Scene, count: int, prefix: str = "m") -> list[str]:
    return [body for queue in range(QUEUES) for body in scene.send_to(str(queue), count, prefix)]


def crash_before_first_commit_loses_nothing(scene: Scene) -> None:
    scene.start_up(old_log=True)
    history = _old_topic(scene)
    groups = scene.add(*groups_of("pull", CLIENTS))
    with scene.doomed(groups):
        time.sleep(COMMIT_SECONDS)  # the members choose their first offsets
        scene.owe(_send_to_each_queue(scene, 25, HUNG), earlier=history)
        _await_hanging(groups)
    scene.join(groups)


def _commit_between_query_and_pull(scene: Scene, restarts: bool) -> None:
    """At their second start, the members query all queues, and commit in the first before they pull the others."""
    up = scene.start_up(old_log=True)
    history = _old_topic(scene)
    groups = scene.add(*groups_of("classic", CLIENTS))
    scene.join(groups)
    scene.leave(groups)
    scene.owe(_send_to_each_queue(scene, 5), earlier=history)
    if restarts:
        up.stop()
        up.start()
    scene.join(groups)
    scene.owe(_send_to_each_queue(scene, 1))


def first_commit_skips_no_other_queue(scene: Scene) -> None:
    _commit_between_query_and_pull(scene, restarts=False)


def first_commit_after_restart_skips_no_other_queue(scene: Scene) -> None:
    _commit_between_query_and_pull(scene, restarts=True)


def undecided_transaction_is_never_given_up(scene: Scene) -> None:
    scene.start_up(more={"transactionTimeOut": 1000, "transactionCheckInterval": 100})
    scene.create_topic()
    (group,) = groups = scene.add(Group(LATEST, "push"))
    scene.join(groups)
    scene.reach(groups)
    producer = scene.start(LATEST, "producer", held=True)
    sent = [producer.send(TOPIC, "undecided")["body"]]
    producer.await_told(BACK_CHECKS, DELIVERY_SECONDS)
    expect_equal(group.lacks(sent), sent, "the messages that are withheld before the commit")
    producer.release()
    scene.owe(sent)
