"""Two volumes are lost, and the lines of deploy/kubernetes.md bring the release back from the third."""

import contextlib
import json
import shlex
from collections.abc import Callable
from pathlib import Path

from . import pages
from .checks import INPUTS, Checks, eventually, expect
from .clients import TOPIC
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART

GROUPS = 3
SENDS = 6


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    cluster = Cluster(stack, binary, directory)
    api = cluster.api
    values = directory / "values.yaml"
    pod = directory / "recover.yaml"

    def metaq(*words: str) -> str:
        return cluster.nodes()[0].container.metaq(*words)

    def install() -> None:
        definition = (INPUTS / "definition.yaml").read_text()
        values.write_text(json.dumps({"secure": {"enabled": True}, "groups": GROUPS, "definition": definition}))
        api.helm("install", "metaq", CHART, f"--values={values}", "--wait")
        for _ in range(SENDS):
            cluster.send_as("shop")

    def recover() -> None:
        first, _, last = cluster.nodes()
        first.kill()
        last.kill()
        pod.write_text(pages.block("kubernetes.md", "apiVersion: v1\nkind: Pod"))
        paths = {"recover.yaml": str(pod), "values.yaml": str(values), "deploy/helm/metaq": CHART}
        programs: dict[str, Callable[..., str]] = {"kubectl": api.kubectl, "helm": api.helm}
        for line in pages.block("kubernetes.md", "kubectl delete statefulset").splitlines():
            program, *words = shlex.split(line)
            programs[program](*(paths.get(word, word) for word in words))

    def expect_whole() -> None:
        eventually(lambda: metaq("cluster", "health", "--probe", f"--expect-brokers={3 * GROUPS}"))
        cluster.send_as("shop")
        expect("stored messages", len(metaq("tail", TOPIC, "--from=begin", "--json").splitlines()), SENDS + 1)

    return [("installs", install), ("lines-of-the-page", recover), ("nothing-is-lost", expect_whole)]
