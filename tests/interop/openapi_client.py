#!/usr/bin/env python3
"""Generates a client from the OpenAPI description of a running `metaq up`, and lists topics and reads lag with it.

Usage: openapi_client.py METAQ. It needs the package openapi-python-client.
"""

import importlib
import subprocess
import sys
import tempfile
from pathlib import Path

ANY = "127.0.0.1:0"


def generate(api: str, folder: Path) -> None:
    command = [sys.executable, "-m", "openapi_python_client", "generate", "--url", f"{api}/openapi.json"]
    options = ["--meta", "none", "--output-path", str(folder / "metaq_api"), "--fail-on-warning"]
    config = folder / "config.yml"
    config.write_text("post_hooks: []\n")
    subprocess.run([*command, *options, "--config", str(config)], check=True)
    sys.path.insert(0, str(folder))


def use(api: str) -> None:
    def operation(name: str):
        return importlib.import_module(f"metaq_api.api.default.{name}").sync

    client = importlib.import_module("metaq_api").Client(base_url=api)
    models = importlib.import_module("metaq_api.models")
    operation("topic_create")(client=client, body=models.TopicCreateBody(topic="Orders", queues=2))
    operation("group_create")(client=client, body=models.GroupCreateBody(group="billing"))
    operation("send")("Orders", client=client, body=models.SendBody(body=["a book", "a pen", "a lamp"]))
    operation("group_reset")("billing", client=client, body=models.GroupResetBody(topic="Orders", to="begin"))

    topics = operation("topic_list")(client=client).data
    assert [(topic.topic, topic.queues) for topic in topics] == [("Orders", 2)], topics
    queues = operation("group_lag")("billing", client=client, topic="Orders").data
    assert sum(queue.lag for queue in queues) == 3, queues
    problem = operation("group_lag")("nobody", client=client)
    assert "not found" in problem.error, problem


def main(metaq: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        ports = ["--nameserver", ANY, "--broker", ANY, "--http", ANY]
        command = [metaq, "up", "--data", f"{folder}/data", *ports]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
            try:
                url = next(line for line in server.stdout if line.startswith("console ")).split()[1]
                next(line for line in server.stdout if line.startswith("ready"))
                generate(f"{url}/api/v1", Path(folder))
                use(f"{url}/api/v1")
            finally:
                server.terminate()
    print("the generated client lists topics and reads lag")


if __name__ == "__main__":
    main(sys.argv[1])
