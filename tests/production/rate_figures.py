"""A benchmark of `group update --rate`: how close default push consumers come to a rate, with three masters."""

import contextlib
import time
from collections.abc import Sequence
from pathlib import Path

from harness.sdk.agent import Agent

from .deployment import Deployment, Plan, hosts_for
from .load import JAVA_GRPC, JAVA_REMOTING, start_agents, start_client
from .replica_groups import ReplicaGroups

RATES = (100, 5_000)
BROKERS = ("broker-a", "broker-b", "broker-c")
# By the name of its topic: the brokers that have the backlog. Both topics have queues at all.
BACKLOGS = {"Spread": BROKERS, "AtOneMaster": BROKERS[:1]}
QUEUES = 4
# From a consumer's first message to the beginning of the measurement.
WARM_SECONDS = 10
SEND_LINES = 20_000


def play(plan: Plan, rates: Sequence[int], seconds: int, directory: Path) -> None:
    with hosts_for(plan, directory) as deployment, contextlib.ExitStack() as stack:
        deployment.start()
        ReplicaGroups(deployment).await_spread()
        for topic, brokers in BACKLOGS.items():
            _fill(deployment, topic, brokers, max(rates) * (seconds + 2 * WARM_SECONDS))
        agents = start_agents(stack, deployment, [JAVA_REMOTING, JAVA_GRPC])
        for rate in rates:
            for topic in BACKLOGS:
                for library, agent in agents.items():
                    counts = _count_each_second(deployment, agent, topic, rate, seconds)
                    mean = sum(counts) / seconds
                    extremes = f"from {min(counts)} to {max(counts)} in single seconds"
                    print(f"rate {rate}, {topic}, {library}: {mean:.1f} a second ({mean / rate:.3f}), {extremes}")


def _fill(deployment: Deployment, topic: str, brokers: Sequence[str], messages: int) -> None:
    deployment.metaq("topic", "create", topic, "--queues", str(QUEUES))
    queues = [f"{broker}/{number}" for broker in brokers for number in range(QUEUES)]
    for queue in queues:
        for left in range(messages // len(queues), 0, -SEND_LINES):
            lines = "message\n" * min(left, SEND_LINES)
            deployment.client.run("metaq", "send", topic, "--queue", queue, stdin=lines)


def _count_each_second(deployment: Deployment, agent: Agent, topic: str, rate: int, seconds: int) -> list[int]:
    """The messages that the listener of a new group gets."""
    group = f"{agent.name}-{topic}-{rate}"
    deployment.metaq("group", "create", group, "--start", "begin", "--rate", str(rate))
    endpoint = deployment.nameservers if agent.name == "remoting" else deployment.grpc_endpoints[0]
    consumer = start_client(
        deployment, agent, "push", endpoint=endpoint, group=group, topic=topic, filter="*", brief=True
    )
    consumer.await_told(1)
    time.sleep(WARM_SECONDS)
    began, counts = time.monotonic(), []
    before = len(consumer.told)
    for second in range(1, seconds + 1):
        time.sleep(max(0, began + second - time.monotonic()))
        now = len(consumer.told)
        counts.append(now - before)
        before = now
    deployment.metaq("group", "pause", group)
    consumer.close()
    return counts
