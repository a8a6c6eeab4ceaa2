"""Upgrades and rollbacks beside a pod that is down. The release has the values for a small cluster."""

import contextlib
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from production.traffic import in_background

from .checks import DEPLOY, INPUTS, Checks, eventually, expect, refused
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART, MAX_UNAVAILABLE

VALUES = [
    f"--values={DEPLOY / 'helm/small.yaml'}",
    "--set=secure.enabled=true",
    f"--set-file=definition={INPUTS / 'definition.yaml'}",
]
BAD = "--set=settings.flushDiskType=SOMETIMES"
CHANGE = "--set=settings.fileReservedTime=100"


class Run:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path) -> None:
        self.cluster = Cluster(stack, binary, directory)
        self.api = self.cluster.api

    def upgrade(self, *more: str) -> None:
        self.api.helm("upgrade", "--install", "metaq", CHART, *VALUES, *more)

    def expect_untouched(self, pods: object) -> None:
        kept = [pod for pod in self.cluster.nodes() if pod.is_ready and not pod.deleted.is_set()]
        expect("the pods that serve", kept, pods)
        eventually(lambda: self.cluster.send_as("shop"))

    def roll_back(self) -> None:
        self.api.helm("rollback", "metaq")

    def is_last_pod_available(self) -> bool:
        """By the pod's own condition, as the controller decides it. The StatefulSet's status lags."""
        needed = int(self.api.kubectl("get", "statefulset/metaq", "--output=jsonpath={.spec.minReadySeconds}"))
        (ready,) = self.api.request("GET", "pods/metaq-2")["status"]["conditions"]
        since = datetime.strptime(ready["lastTransitionTime"], "%Y-%m-%dT%H:%M:%S%z")
        return bool(ready["status"] == "True") and time.time() - since.timestamp() >= needed

    def repair_installation(self) -> None:
        """With no pod ready, an upgrade passes. No pod becomes ready alone, so the update needs the deletions."""

        def delete_others() -> None:
            self.api.kubectl("wait", "statefulset/metaq", "--for=jsonpath={.status.observedGeneration}=2")
            not_replaced = broken if MAX_UNAVAILABLE else broken[:2]
            self.api.kubectl("delete", "pod", *(pod.name for pod in not_replaced))

        self.upgrade(BAD, "--no-hooks")
        eventually(lambda: expect("running pods", [pod.is_alive() for pod in self.cluster.nodes()], [False] * 3))
        broken = self.cluster.nodes()
        in_background(delete_others)
        self.upgrade()
        self.cluster.await_update()

    def wait_for_young_pod(self, change: Callable[[], object]) -> None:
        """Kubernetes 1.37 would stop at once each pod that is not available when the StatefulSet changes."""
        self.api.kubectl("delete", "pod", "metaq-2")
        self.api.kubectl("wait", "pod/metaq-2", "--for=create")
        self.api.kubectl("wait", "pod", "metaq-0", "metaq-1", "metaq-2", "--for=condition=Ready", "--timeout=4m")
        expect("metaq-2 is available before", self.is_last_pod_available(), False)
        change()
        expect("metaq-2 is available afterwards", self.is_last_pod_available(), True)

    def repair_last_pod(self, repair: Callable[[], object]) -> None:
        """With the lines of deploy/kubernetes.md."""
        others = self.cluster.nodes()[:2]
        self.api.kubectl("wait", "statefulset/metaq", "--for=jsonpath={.status.availableReplicas}=3", "--timeout=4m")
        refused("metaq", self.upgrade, BAD, "--wait", "--timeout=40s")
        eventually(lambda: expect("the last pod runs", self.cluster.nodes()[2].is_alive(), False))
        broken = self.cluster.nodes()[2]
        repair()
        if MAX_UNAVAILABLE:
            expect("the controller has deleted the broken pod", broken.deleted.is_set(), False)
            self.api.kubectl("delete", "pod", "metaq-2")
        self.cluster.await_update()
        self.expect_untouched([*others, self.cluster.nodes()[2]])

    def refuse_beside_first_pod(self) -> None:
        first, *others = self.cluster.nodes()
        first.kill()
        self.api.kubectl("wait", "pod/metaq-0", "--for=condition=Ready=false")
        refused("metaq-0 is not ready", self.upgrade, CHANGE)
        self.api.refuse_rollback("metaq-2.metaq may still not stop", "metaq")
        self.expect_untouched(others)

    def repair_first_pod(self) -> None:
        """With the lines of deploy/kubernetes.md."""
        others = self.cluster.nodes()[1:]
        self.upgrade(CHANGE, "--set=updateStrategy=OnDelete")
        self.api.kubectl("delete", "pod", "metaq-0")
        self.cluster.await_ready()
        first = self.cluster.nodes()[0]
        self.expect_untouched([first, *others])
        self.upgrade(CHANGE, "--wait", "--timeout=10m")
        expect("the old pods' hooks", [pod.hook for pod in others], ["passed"] * 2)
        expect("the repaired pod stays", self.cluster.nodes()[0], first)
        for pod in self.cluster.nodes():
            arguments = pod.spec["containers"][0]["args"]
            expect(f"{pod.name} has the change", "--set=fileReservedTime=100" in arguments, True)


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    run = Run(stack, binary, directory)
    return [
        ("upgrade-repairs-an-installation", run.repair_installation),
        ("upgrade-waits-until-pods-are-available", lambda: run.wait_for_young_pod(run.upgrade)),
        ("rollback-waits-until-pods-are-available", lambda: run.wait_for_young_pod(run.roll_back)),
        ("rollback-repairs-the-last-pod", lambda: run.repair_last_pod(run.roll_back)),
        ("upgrade-repairs-the-last-pod", lambda: run.repair_last_pod(run.upgrade)),
        ("no-second-pod-stops", run.refuse_beside_first_pod),
        ("upgrade-repairs-the-first-pod", run.repair_first_pod),
    ]
