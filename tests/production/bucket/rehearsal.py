"""A topic is deleted by mistake, and comes back by the steps of docs/object-storage.md."""

import time
from collections.abc import Mapping

from ..deployment import BUCKET_HOST, LIMIT_SECONDS, SMALL_FILES, Deployment

TOPIC = "Mistaken"
MESSAGES = 2_000
LINE = "{keys} {tag} {body}"


def delete_and_bring_back(deployment: Deployment, bucket: Mapping[str, str]) -> None:
    client = deployment.client
    deployment.metaq("topic", "create", TOPIC)
    client.run("metaq", "send", TOPIC, "--tag", "paid", stdin="".join(f"order {n}\n" for n in range(MESSAGES)))
    before = _messages(deployment)
    deployment.metaq("tier", "flush")
    moment = f"@{int(time.time() * 1000)}ms"
    deployment.metaq("topic", "delete", TOPIC, "--yes")
    for _ in range(2):
        deployment.metaq("tier", "flush")

    host = deployment.network.hosts[BUCKET_HOST]
    flags = [f"--set={key}={value}" for key, value in {**SMALL_FILES, **bucket, **deployment.plan.settings}.items()]
    host.run("metaq", "store", "restore", "copy", "--at", moment, *flags)
    copy = host.start("copy", ["metaq", "up", "--data", "copy", "--secure", "--grpc", "off", "--http", "off", *flags])
    copy.wait_for("\nready", LIMIT_SECONDS)
    connect = next(line for line in copy.output().splitlines() if line.startswith("connect "))
    host.run(*connect.split()[1:])
    saved = host.run("metaq", "tail", TOPIC, "--from", "begin", "--json")
    copy.stop()

    deployment.metaq("topic", "create", TOPIC)
    client.run("metaq", "send", TOPIC, "--input", "json", stdin=saved)
    if len(before) != MESSAGES or _messages(deployment) != before:
        raise AssertionError(f"{TOPIC} has not come back as it was")


def _messages(deployment: Deployment) -> list[str]:
    return sorted(deployment.metaq("tail", TOPIC, "--from", "begin", "--format", LINE).splitlines())
