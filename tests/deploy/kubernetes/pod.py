"""One pod's life on a test host, in a thread of its own. Unlike the kubelet, it restarts no container."""

import threading
import time
from pathlib import Path

from harness.process import Child

from ..checks import Json
from ..container import Container
from ..site import Site
from . import manifest
from .control_plane import ControlPlane

PROBE_SECONDS = 2


class Pod(threading.Thread):
    def __init__(self, api: ControlPlane, site: Site, binary: Path, pod: Json) -> None:
        super().__init__(daemon=True)
        self.name = pod["metadata"]["name"]
        self.labels: dict[str, str] = pod["metadata"].get("labels", {})
        self.spec: Json = pod["spec"]
        self.phase = "Pending"
        self._has_started = False
        self.is_ready = False
        self.deleted = threading.Event()
        # "passed", or the error of the preStop hook.
        self.hook = ""
        self.process: Child | None = None
        self._since = ""
        self._site = site
        (self._main,) = self.spec["containers"]

        volumes = {it["name"]: manifest.volume(api, site, pod, it) for it in self.spec.get("volumes", [])}
        self.host = site.add()
        self.host.run("hostname", self.name)
        user = self.spec["securityContext"]["runAsUser"]
        self._steps = []
        for spec in [*self.spec.get("initContainers", []), self._main]:
            variables = manifest.environment(api, pod, spec)
            mounts = {mount["mountPath"]: volumes[mount["name"]] for mount in spec.get("volumeMounts", [])}
            self.container = Container(f"{self.name}.{spec['name']}", self.host, binary, mounts, variables, user)
            self._steps.append((self.container, manifest.arguments(spec, variables)))

    def run(self) -> None:
        self.phase = "Running"
        has_succeeded = all(self._run_container(*step) == 0 for step in self._steps)
        self._set_ready(False)
        if self.spec["restartPolicy"] == "Never":
            self.phase = "Succeeded" if has_succeeded else "Failed"

    def kill(self) -> None:
        """The pod stays down until it is deleted."""
        if self.process and self.process.alive():
            self.process.send_kill()

    def port(self, name: str) -> int:
        return next(int(port["containerPort"]) for port in self._main["ports"] if port["name"] == name)

    def probe(self, kind: str) -> bool:
        probe = self._main[kind]
        request = probe["httpGet"]
        url = f"{request['scheme']}://{self.host.address}:{self.port(request['port'])}{request['path']}"
        try:
            self._site.inside.run("curl", "-fk", "--noproxy", "*", "--max-time", str(probe["timeoutSeconds"]), url)
        except RuntimeError:
            return False
        return True

    def status(self) -> Json:
        ready = {"type": "Ready", "status": str(self.is_ready), "lastTransitionTime": self._since or None}
        return {"phase": self.phase, "conditions": [ready]}

    def _run_container(self, container: Container, arguments: list[str]) -> int | None:
        process = self.process = container.start(arguments)
        failures = 0
        while process.alive():
            if self.deleted.wait(PROBE_SECONDS):
                self._terminate(process)
            elif readiness := self._main.get("readinessProbe"):
                self._has_started = self._has_started or self.probe("startupProbe")
                failures = 0 if self._has_started and self.probe("readinessProbe") else failures + 1
                self._set_ready(failures == 0 or (self.is_ready and failures < readiness["failureThreshold"]))
        code: int | None = process.wait(0)
        return code

    def _terminate(self, process: Child) -> None:
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        self._set_ready(False)
        if "lifecycle" in self._main:
            try:
                self.container.exec(*self._main["lifecycle"]["preStop"]["exec"]["command"])
                self.hook = "passed"
            except RuntimeError as error:
                self.hook = str(error)
        process.stop(deadline - time.monotonic())

    def _set_ready(self, is_ready: bool) -> None:
        if is_ready != self.is_ready:
            self._since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self.is_ready = is_ready
