"""etcd, the API server and the controllers on a host of their own, with kubectl and Helm."""

import contextlib
import http.client
import json
import os
import secrets
import socket
import sys
from pathlib import Path

from harness import toolchain
from production.network import Host

from ..checks import DEPLOY, INPUTS, WAIT_SECONDS, Json, eventually, refused, run
from ..site import VIRTUAL_ADDRESSES
from . import logs

ETCD = "etcd=3.4.16"
SERVER = "kubernetes-server=1.34.3"
CLIENT = "kubernetes-client=1.34.3"
HELM = "kubernetes-helm=4.2.0"
OLD_HELM = "kubernetes-helm=3.15.1"
CHART = str(DEPLOY / "helm/metaq")
LAST_RELEASE = os.environ.get("LAST_RELEASE", "cff09d15")
NAMESPACE = "queues"
# As in inputs/cluster.yaml.
KUBELET_PORT = 10250
CONTROLLERS = "statefulset,job,disruption,garbagecollector,serviceaccount,pvc-protection"
# The feature gate changes the defaults of a StatefulSet, and how its pods are updated.
MAX_UNAVAILABLE = os.environ.get("MAX_UNAVAILABLE") == "1"
GATES = f"--feature-gates=MaxUnavailableStatefulSet={MAX_UNAVAILABLE}"


def released_chart(directory: Path) -> str:
    """Unpacks the chart of the last release there."""
    folder = directory / "released-chart"
    if not folder.exists():
        folder.mkdir()
        archive = str(folder / "chart.tar")
        run(["git", "-C", str(DEPLOY.parent), "archive", f"--output={archive}", f"{LAST_RELEASE}:deploy/helm"])
        run(["tar", "-xf", archive, "-C", str(folder)])
    return str(folder / "metaq")


class Gone(RuntimeError):
    """The object does not exist, or another one has its name by now."""


class ControlPlane:
    def __init__(self, stack: contextlib.ExitStack, directory: Path) -> None:
        self._host = stack.enter_context(contextlib.closing(Host("control", directory)))
        self._config = f"--kubeconfig={self._host.home / 'kubeconfig'}"
        self._kubectl = [str(toolchain.conda(CLIENT) / "kubectl"), self._config]
        self._start_api_server()
        manager = [str(toolchain.conda(SERVER) / "kube-controller-manager"), self._config, "--secure-port=0"]
        manager += ["--leader-elect=false", f"--controllers={CONTROLLERS}", GATES]
        self._host.start("controllers", manager)
        self._host.start("logs", [sys.executable, logs.__file__, str(directory), str(KUBELET_PORT)])
        proxy = self._host.start("proxy", [*self._kubectl, "proxy", "--unix-socket=api.socket"])
        proxy.wait_for("Starting to serve", WAIT_SECONDS)
        self.kubectl("apply", "--filename", str(INPUTS / "cluster.yaml"))
        eventually(lambda: self.kubectl("get", "podmonitors"))
        eventually(lambda: self.request("GET", "serviceaccounts/default"))

    def kubectl(self, *words: str, stdin: str = "") -> str:
        return run([*self._host.prefix, *self._kubectl, *words], stdin)

    def helm(self, *words: str, package: str = HELM) -> str:
        return run([*self._host.prefix, str(toolchain.conda(package) / "helm"), self._config, *words])

    def refuse_rollback(self, words: str, release: str, *revision: str) -> None:
        """Then frees the release with the line of deploy/kubernetes.md."""
        refused(words, self.helm, "rollback", release, *revision)
        self.kubectl("delete", "secret", f"--selector=owner=helm,name={release},status=pending-rollback")

    def request(self, method: str, path: str, body: Json | None = None) -> Json:
        """For the core API in the namespace. Polling with kubectl would take a core."""
        form = "application/merge-patch+json" if method == "PATCH" else "application/json"
        url = f"/api/v1/namespaces/{NAMESPACE}/{path}"
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(str(self._host.home / "api.socket"))
            connection.request(method, url, json.dumps(body) if body else None, {"Content-Type": form})
            response = connection.getresponse()
            text = response.read().decode()
        if response.status in (http.client.NOT_FOUND, http.client.CONFLICT):
            raise Gone(f"{method} {path}: {text}")
        if response.status >= http.client.BAD_REQUEST:
            raise RuntimeError(f"{method} {path}: {text}")
        return dict(json.loads(text))

    def _start_api_server(self) -> None:
        host = self._host
        token = secrets.token_hex()
        (host.home / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
        cluster = {"server": "https://127.0.0.1:6443", "certificate-authority": "apiserver.crt"}
        config = {
            "clusters": [{"name": "test", "cluster": cluster | {"tls-server-name": "kubernetes.default"}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin", "namespace": NAMESPACE}}],
            "current-context": "test",
        }
        (host.home / "kubeconfig").touch(0o600)
        (host.home / "kubeconfig").write_text(json.dumps(config))
        host.run("openssl", "genrsa", "-out", "accounts.key", "2048")
        host.start("etcd", [str(toolchain.conda(ETCD) / "etcd"), "--unsafe-no-fsync"])
        server = [str(toolchain.conda(SERVER) / "kube-apiserver"), "--etcd-servers=http://127.0.0.1:2379"]
        server += ["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=.", GATES]
        server += ["--token-auth-file=tokens.csv", f"--service-cluster-ip-range={VIRTUAL_ADDRESSES}"]
        server += ["--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key"]
        host.start("api-server", [*server, "--service-account-issuer=https://localhost"])
        eventually(lambda: self.kubectl("get", "--raw=/readyz"))
