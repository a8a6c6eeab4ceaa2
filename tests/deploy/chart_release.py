"""The chart and the binary of the last release are upgraded, with their values unchanged."""

import contextlib
import os
from pathlib import Path

from .checks import INPUTS, Checks, expect
from .clients import TOPIC
from .kubernetes import manifest
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART, released_chart

VALUES = ["--set=secure.enabled=true,groups=2", f"--set-file=definition={INPUTS / 'definition.yaml'}"]
WAIT = ["--wait", "--timeout=10m"]


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    cluster = Cluster(stack, binary, directory)
    api = cluster.api
    kept: dict[str, str] = {}

    def expect_whole(sent: int) -> None:
        cluster.send_as("shop")
        stored = cluster.nodes()[0].container.metaq("tail", TOPIC, "--from=begin", "--json")
        expect("stored messages", len(stored.splitlines()), sent)
        expect("the Secret is the same", manifest.secret(api, "metaq-secure") == kept, True)

    def install() -> None:
        if "METAQ_OLD" not in os.environ:
            raise RuntimeError("METAQ_OLD has to name the last release's binary; `.ci/full chart` builds it")
        cluster.images["metaq:released"] = Path(os.environ["METAQ_OLD"]).resolve()
        api.helm("install", "metaq", released_chart(directory), *VALUES, "--set=image.tag=released", *WAIT)
        kept.update(manifest.secret(api, "metaq-secure"))
        expect_whole(1)

    def upgrade_chart() -> None:
        """The new chart's defaults are missing, and its Jobs run the old binary."""
        pods = cluster.nodes()
        api.helm("upgrade", "metaq", CHART, "--reuse-values", *WAIT)
        api.helm("rollback", "metaq", "2", *WAIT)
        expect("the pods", cluster.nodes(), pods)
        expect_whole(2)

    def upgrade_image() -> None:
        pods = cluster.nodes()
        api.helm("upgrade", "metaq", CHART, *VALUES, *WAIT)
        expect("the old pods' hooks", [pod.hook for pod in pods], ["passed"] * 3)
        expect_whole(3)

    return [("release-installs", install), ("new-chart", upgrade_chart), ("new-image", upgrade_image)]
