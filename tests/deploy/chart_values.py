"""The chart's values, without pods: what Helm and the API server accept and refuse, and what upgrades keep."""

import contextlib
from functools import partial
from pathlib import Path

from .checks import DEPLOY, INPUTS, Checks, expect, refused, run
from .kubernetes import manifest
from .kubernetes.control_plane import CHART, HELM, OLD_HELM, ControlPlane

ALL = f"--values={INPUTS / 'all-values.yaml'}"
GOOD = [
    [],
    ["--set=secure.enabled=true,outside.host=mq.example.com"],
    ["--set=podMonitor.enabled=true,definition.groups[0].name=billing"],
    ["--set=restore=true,bucket.url=https://s3.example.com/bucket"],
    [ALL],
    [ALL, "--set=restore=true"],
]
# Each with what its error has to name.
BAD = {
    "replicas=5": "replicas",
    "groups=0": "groups",
    "groups=27": "groups",
    "groups=three": "groups",
    "image.repository=metaq:0.5.0": "image/repository",
    "storage.size=100GB": "storage/size",
    "resources.limits.memory=2GB": "resources/limits/memory",
    "secure.enable=true": "'enable'",
    "secure.secretName=ours": "secure.enabled",
    "outside.type=Ingress": "outside/type",
    "outside.type=NodePort": "outside.host",
    "outside.host=0.0.0.0": "outside.host",
    "outside.host=mq:9876": "outside/host",
    "outside.host=mq,outside.ports.grpc=70000": "outside/ports/grpc",
    "outside.host=mq,outside.ports.grpc=11011,groups=2": "outside.ports",
    "outside.host=mq,outside.ports.broker=65500,groups=2": "outside.ports.broker",
    "bucket.url=s3://bucket": "bucket/url",
    "bucket.secretName=key": "bucket.url",
    "restore=true": "bucket.url",
    "definition=cluster.yaml": "definition: expected YAML",
    "definition.users=shop": "definition: `users`",
    "definition.users[0]=shop": "definition: a user",
    "definition.users[0].name=a/b": "definition: a user",
    "definition.users[0].name=shop": "secure.enabled",
    "spread.zones=true": "spread/zones",
    "settings.listenPort=1": "settings.listenPort",
    "settings.tieredStoreUrl=x": "bucket.url",
    "settings.METAQ_SET_flushDiskType=SYNC_FLUSH": "settings.METAQ_SET_flushDiskType",
}


def dry_run(api: ControlPlane, objects: str) -> None:
    """A breach of the policy `restricted` is a warning."""
    api.kubectl("apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--filename=-", stdin=objects)


def accept(api: ControlPlane, helm: str) -> None:
    for values in GOOD:
        api.helm("lint", "--strict", CHART, *values, package=helm)
        dry_run(api, api.helm("template", "metaq", CHART, *values, package=helm))


def refuse(api: ControlPlane) -> None:
    for values, name in BAD.items():
        refused(name, api.helm, "template", "metaq", CHART, f"--set={values}")
    refused("release's name", api.helm, "template", "my.metaq", CHART)
    refused("restore is only for", api.helm, "template", "metaq", CHART, ALL, "--set=restore=true", "--is-upgrade")


def enforce_policy(api: ControlPlane) -> None:
    as_root = api.helm("template", "metaq", CHART).replace("runAsUser: 10911", "runAsUser: 0")
    refused("restricted", lambda: dry_run(api, as_root))


def render(api: ControlPlane, binary: Path) -> None:
    image = "metaq:" + run([str(binary), "--version"]).split()[1]
    expect(f"the default image is {image}", f'"{image}"' in api.helm("template", "metaq", CHART), True)
    rendered = api.helm("template", "metaq", CHART, ALL)
    for setting in ("mappedFileSizeCommitLog=1073741824", "autoCreateTopicEnable=false", "messageDelayLevel=1s 5s"):
        expect(f"the nodes get {setting}", f'"--set={setting}"' in rendered, True)
    expect("a Secret beside the user's own", "kind: Secret" in rendered, False)


def keep_secrets(api: ControlPlane) -> None:
    install = ["upgrade", "--install", "metaq", CHART, "--no-hooks", "--set=secure.enabled=true"]
    api.helm(*install)
    first = manifest.secret(api, "metaq-secure")

    def changed_by(*values: str) -> set[str]:
        api.helm(*install, *values)
        return {key for key, _ in manifest.secret(api, "metaq-secure").items() ^ first.items()}

    expect("keys that an upgrade changes", changed_by(), set())
    api.helm("uninstall", "metaq")
    expect("keys that a new installation changes", changed_by(), set())
    changed = changed_by("--set=outside.host=198.51.100.1,definition.users[0].name=shop")
    expect("keys that a new host and user change", changed, {"cert.pem", "key.pem", "names", "shop.secret"})
    names = run(["openssl", "x509", "-ext", "subjectAltName"], manifest.secret(api, "metaq-secure")["cert.pem"])
    expect("the certificate names the new host", "IP Address:198.51.100.1" in names, True)


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    api = ControlPlane(stack, directory)
    return [
        ("policy-is-enforced", partial(enforce_policy, api)),
        ("lint-and-dry-run", partial(accept, api, HELM)),
        ("lint-and-dry-run-with-helm-3", partial(accept, api, OLD_HELM)),
        ("dry-run-of-kustomize", lambda: dry_run(api, api.kubectl("kustomize", str(DEPLOY / "kubernetes")))),
        ("bad-values-are-named", partial(refuse, api)),
        ("values-are-rendered", partial(render, api, binary)),
        ("secrets-are-kept", partial(keep_secrets, api)),
    ]
