"""Each command is killed half-way. Health has to say what is unfinished, and the same line has to finish it."""

import secrets

from ..ordered_traffic import ORDERED, PLAIN
from .cluster import NEW, OLD, QUEUES_BEFORE, Cluster
from .command import Command

THIRD_GROUP_PORT = 11111


def prepare(cluster: Cluster) -> None:
    """Every replica group has the FIFO topic, but its keys are all at the one that is replaced."""
    cluster.await_spread()
    cluster.metaq("topic", "create", ORDERED, "--queues", str(QUEUES_BEFORE), "--type", "fifo", "--broker", OLD)
    for broker in ("broker-a", NEW):
        cluster.metaq("broker", "init", broker, "--from", OLD, "--yes")
    cluster.metaq("topic", "create", PLAIN, "--queues", "2")
    cluster.traffic.start()


def replace(cluster: Cluster) -> None:
    _kill_in_pause(cluster, cluster.replace)
    cluster.expect_finding(ORDERED, "paused", state="FAILED")
    cluster.expect_finding(f"broker replace {OLD}")
    cluster.finish_replace({NEW: QUEUES_BEFORE})


def pause(cluster: Cluster) -> None:
    _kill_in_pause(cluster, cluster.pause)
    cluster.expect_finding(ORDERED, "--ordered pause", state="FAILED")
    cluster.finish_pause()


def secret(cluster: Cluster) -> None:
    """The repeated line still has the old secret in its context."""
    cluster.new_secret.write_text(secrets.token_hex(16) + "\n")
    words = ["user", "update", "admin", "--reset-secret", "--new-secret-file", str(cluster.new_secret)]
    command = Command(cluster.deployment, words)
    # The command asks all replica groups at once, so one has to be out of its reach.
    cluster.deployment.network.block_new_connections("client", THIRD_GROUP_PORT)
    command.kill_at_first_change()
    cluster.deployment.network.heal()
    cluster.expect_finding("user update admin")
    command.run()
    cluster.adopt_new_secret()


def retire(cluster: Cluster) -> None:
    cluster.retire.kill_at_first_change()
    cluster.expect_finding(f"broker retire {OLD}")
    cluster.finish_retire()


def _kill_in_pause(cluster: Cluster, command: Command) -> None:
    """The topic gets its new key queues once all replica groups refuse its sends."""
    before = cluster.key_queues()
    command.kill_when(lambda: cluster.key_queues() != before)


CASES = {"replace-killed": replace, "pause-killed": pause, "secret-killed": secret, "retire-killed": retire}
