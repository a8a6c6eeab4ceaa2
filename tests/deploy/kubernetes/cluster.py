"""Runs the API server's pods and Services, in place of the scheduler, kubelet, kube-proxy, DNS and a load balancer."""

import contextlib
import threading
from pathlib import Path

from production.traffic import in_background

from ..checks import Json, eventually, expect
from ..clients import TOPIC
from ..site import PUBLIC_ADDRESS, Forward, Site
from . import manifest
from .control_plane import NAMESPACE, ControlPlane, Gone
from .pod import Pod

DOMAIN = f"{NAMESPACE}.svc.cluster.local"


class Cluster:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path) -> None:
        self.site = Site(stack, directory, search=[DOMAIN, "svc.cluster.local"])
        self.api = ControlPlane(stack, directory)
        self.binary = binary
        # Images that hold another binary.
        self.images: dict[str, Path] = {}
        # Both by the pod's uid.
        self._pods: dict[str, Pod] = {}
        self._reported: dict[str, Json] = {}
        self._closing = threading.Event()
        stack.callback(in_background(self._serve).join)
        stack.callback(self._closing.set)

    def select(self, labels: dict[str, str]) -> list[Pod]:
        pods = [pod for pod in list(self._pods.values()) if labels.items() <= pod.labels.items()]
        return sorted(pods, key=lambda pod: pod.name)

    def nodes(self) -> list[Pod]:
        return self.select({"app.kubernetes.io/component": "node"})

    def await_ready(self) -> None:
        eventually(lambda: expect("ready pods", sum(pod.is_ready for pod in self.nodes()), 3))

    def await_update(self) -> None:
        self.api.kubectl("rollout", "status", "statefulset/metaq", "--timeout=10m")
        self.await_ready()

    def send_as(self, user: str, release: str = "metaq", topic: str = TOPIC) -> None:
        """Sends through the Service, with the user's secret from the release's Secret."""
        secret = manifest.secret(self.api, f"{release}-secure")
        home = self.site.inside.home
        (home / "ca.pem").write_text(secret["ca.pem"])
        (home / "user.secret").write_text(secret[f"{user}.secret"])
        login = [f"--user={user}", "--secret-file=user.secret", "--tls-ca=ca.pem"]
        self.site.inside.run(str(self.binary), "send", topic, "a book", "-n", f"{release}-broker-a:9876", *login)

    def _serve(self) -> None:
        while not self._closing.wait(1):
            for pod in self.api.request("GET", "pods")["items"]:
                with contextlib.suppress(Gone):
                    self._tend(pod)
            self._route(self.api.request("GET", "services")["items"])

    def _tend(self, wanted: Json) -> None:
        metadata = wanted["metadata"]
        uid = metadata["uid"]
        path = f"pods/{metadata['name']}"
        is_deleted = "deletionTimestamp" in metadata
        if "nodeName" not in wanted["spec"] and not is_deleted:
            binding = {"metadata": {"name": metadata["name"]}, "target": {"name": "machine"}}
            self.api.request("POST", f"{path}/binding", binding)
            binary = self.images.get(wanted["spec"]["containers"][0]["image"], self.binary)
            self._pods[uid] = Pod(self.api, self.site, binary, wanted)
            self._pods[uid].start()
        if not (pod := self._pods.get(uid)):
            return
        has_ended = not pod.is_alive()
        if (status := pod.status()) != self._reported.get(uid):
            self.api.request("PATCH", f"{path}/status", {"status": status})
            self._reported[uid] = status
        if is_deleted:
            pod.deleted.set()
        if is_deleted and has_ended:
            self.site.network.remove(self._pods.pop(uid).host)
            self.api.request("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def _route(self, services: list[Json]) -> None:
        records = {name: [host.address] for name, host in list(self.site.network.hosts.items())}
        forwards = []
        for service in services:
            name = service["metadata"]["name"]
            spec = service["spec"]
            pods = [it for it in self.select(spec["selector"]) if it.is_ready or spec.get("publishNotReadyAddresses")]
            targets = [pod.host.address for pod in pods]
            if spec["clusterIP"] == "None":
                records[f"{name}.{DOMAIN}"] = targets
                named = [pod for pod in pods if pod.spec.get("subdomain") == name]
                records |= {f"{pod.name}.{name}.{DOMAIN}": [pod.host.address] for pod in named}
                continue
            records[f"{name}.{DOMAIN}"] = [spec["clusterIP"]]
            for port in spec["ports"]:
                forwards.append(Forward(spec["clusterIP"], port["port"], targets, port["targetPort"]))
                if public := {"LoadBalancer": "port", "NodePort": "nodePort"}.get(spec["type"]):
                    forwards.append(Forward(PUBLIC_ADDRESS, port[public], targets, port["targetPort"]))
        self.site.publish(records)
        self.site.forward(forwards)
