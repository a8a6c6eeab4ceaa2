"""The chart's values, without pods: what Helm and the API server accept and refuse, and what upgrades keep."""

import contextlib
import json
from functools import partial
from pathlib import Path

from .checks import DEPLOY, INPUTS, Checks, expect, refused, run
from .kubernetes import manifest
from .kubernetes.control_plane import CHART, HELM, OLD_HELM, ControlPlane, released_chart

ALL = f"--values={INPUTS / 'all-values.yaml'}"
OPEN = "--set=secure.enabled=false"
GOOD = [
    [],
    ["--set=secure.enabled=true,outside.host=mq.example.com"],
    ["--set=podMonitor.enabled=true,definition.groups[0].name=billing"],
    ["--set=restore=true,bucket.url=https://s3.example.com/bucket"],
    [f"--values={DEPLOY / 'helm/small.yaml'}"],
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
    "definition.topics[0].name=false": "definition.topics: Helm has read a `name` as false",
    "definition.groups[0].name=7": "definition.groups: Helm has read a `name` as 7",
    "definition.groups[0].name=g,definition.groups[0].forbiddenTopics[0]=7": "`forbiddenTopics` as 7",
    "secure.enabled=true,podMonitor.enabled=true": "podMonitor.user",
    "secure.enabled=true,podMonitor.enabled=true,podMonitor.user=unlisted": "podMonitor.user",
    "movingKeys=true": "movingKeys",
    "updateStrategy=Recreate": "updateStrategy",
    "podAnnotations.scrape=true": "podAnnotations/scrape",
    r"podLabels.app\.kubernetes\.io/component=mq": "podLabels",
    "extraVolumes=modules": "extraVolumes",
    "spread.zones=true": "spread/zones",
    "settings.listenPort=1": "settings.listenPort",
    "settings.tieredStoreUrl=x": "bucket.url",
    "settings.METAQ_SET_flushDiskType=SYNC_FLUSH": "settings.METAQ_SET_flushDiskType",
}


def dry_run(api: ControlPlane, objects: str) -> None:
    """A breach of the policy `restricted` is a warning."""
    api.kubectl("apply", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "--filename=-", stdin=objects)


def accept(api: ControlPlane, helm: str) -> None:
    for chosen in GOOD:
        values = chosen if ALL in chosen else [OPEN, *chosen]
        api.helm("lint", "--strict", CHART, *values, package=helm)
        dry_run(api, api.helm("template", "metaq", CHART, *values, package=helm))


def refuse(api: ControlPlane) -> None:
    for values, name in BAD.items():
        refused(name, api.helm, "template", "metaq", CHART, OPEN, f"--set={values}")
    refused("choose --set secure.enabled", api.helm, "template", "metaq", CHART)
    refused("release's name", api.helm, "template", "my.metaq", CHART, OPEN)
    refused("restore is only for", api.helm, "template", "metaq", CHART, ALL, "--set=restore=true", "--is-upgrade")


def enforce_policy(api: ControlPlane) -> None:
    as_root = api.helm("template", "metaq", CHART, OPEN).replace("runAsUser: 10911", "runAsUser: 0")
    refused("restricted", lambda: dry_run(api, as_root))


def render(api: ControlPlane, binary: Path) -> None:
    image = "metaq:" + run([str(binary), "--version"]).split()[1]
    expect(f"the default image is {image}", f'"{image}"' in api.helm("template", "metaq", CHART, OPEN), True)
    rendered = api.helm("template", "metaq", CHART, ALL)
    for setting in ("mappedFileSizeCommitLog=1073741824", "autoCreateTopicEnable=false", "messageDelayLevel=1s 5s"):
        expect(f"the nodes get {setting}", f'"--set={setting}"' in rendered, True)
    expect("Secrets beside the user's own: that with Prometheus's user name", rendered.count("kind: Secret"), 1)


def fit_pods(api: ControlPlane) -> None:
    """Each value reaches the pods that values.yaml names."""
    rendered = api.helm("template", "metaq", CHART, ALL, "--set=restore=true")
    objects = json.loads(api.kubectl("apply", "--dry-run=client", "--output=json", "--filename=-", stdin=rendered))
    owners = [it for it in objects["items"] if it["kind"] in ("StatefulSet", "Job")]
    pods = {it["metadata"]["name"]: json.dumps(it["spec"]["template"]) for it in owners}
    jobs = {"metaq-restore", "metaq-rollback"}
    with_store = {"metaq", "metaq-restore"}
    for text, names in {
        '"team": "payments"': {"metaq", *jobs},
        '"key": "pool"': {"metaq", *jobs},
        '"priorityClassName": "queues"': {"metaq", *jobs},
        '"supplementalGroups"': {"metaq", *jobs},
        '"readOnlyRootFilesystem": false': {"metaq", *jobs},
        '"memory": "1Gi"': {"metaq-rollback"},
        '"runAsUser"': set(),
        '"fsGroup"': set(),
        "prometheus.io/scrape": {"metaq"},
        "sidecar.istio.io/inject": jobs,
        "Asia/Shanghai": with_store,
        "/etc/metaq/modules": with_store,
        '"name": "first"': {"metaq"},
        '"name": "sidecar"': {"metaq"},
    }.items():
        expect(f"pods with {text}", {name for name, pod in pods.items() if text in pod}, names)


def roll_back_secrets(api: ControlPlane, directory: Path, helm: str) -> None:
    """No rollback loses a key, also between the released chart and this one."""
    release = "old" if helm == OLD_HELM else "new"
    values = ["--no-hooks", "--set=secure.enabled=true"]
    api.helm("install", release, released_chart(directory), *values, package=helm)
    first = manifest.secret(api, f"{release}-secure")
    api.helm("upgrade", release, CHART, *values, package=helm)
    api.helm("upgrade", release, CHART, *values, "--set=definition.users[0].name=mail", package=helm)
    whole = manifest.secret(api, f"{release}-secure")
    expect("keys that the upgrades change", {key for key, _ in whole.items() ^ first.items()}, {"mail.secret"})
    for revision in ("2", "3", "1", "2"):
        api.helm("rollback", release, revision, "--no-hooks", package=helm)
        changed = {key for key, _ in whole.items() ^ manifest.secret(api, f"{release}-secure").items()}
        expect(f"keys that the rollback to {revision} changes", changed, set())


def expect_strategy(api: ControlPlane, release: str, strategy: str) -> None:
    found = api.kubectl("get", f"statefulset/{release}", "--output=jsonpath={.spec.updateStrategy.type}")
    expect("the strategy", found, strategy)


def switch_strategy(api: ControlPlane, helm: str) -> None:
    """The API server fills in fields of `rollingUpdate`, and refuses them beside `OnDelete`."""
    release = "switched-old" if helm == OLD_HELM else "switched-new"
    api.helm("install", release, CHART, OPEN, package=helm)
    for strategy in ("OnDelete", "RollingUpdate"):
        api.helm("upgrade", release, CHART, OPEN, f"--set=updateStrategy={strategy}", package=helm)
        expect_strategy(api, release, strategy)
    for revision, strategy in (("2", "OnDelete"), ("1", "RollingUpdate")):
        api.helm("rollback", release, revision, "--no-hooks", package=helm)
        expect_strategy(api, release, strategy)


def hold_upgraded_pods(api: ControlPlane, directory: Path) -> None:
    api.helm("install", "upgraded", released_chart(directory))
    for strategy in ("RollingUpdate", "OnDelete"):
        api.helm("upgrade", "upgraded", CHART, OPEN, f"--set=updateStrategy={strategy}")
        expect_strategy(api, "upgraded", strategy)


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
        ("values-reach-the-pods", partial(fit_pods, api)),
        ("secrets-are-kept", partial(keep_secrets, api)),
        ("rollbacks-keep-secrets", partial(roll_back_secrets, api, directory, HELM)),
        ("rollbacks-keep-secrets-with-helm-3", partial(roll_back_secrets, api, directory, OLD_HELM)),
        ("strategy-switches", partial(switch_strategy, api, HELM)),
        ("strategy-switches-with-helm-3", partial(switch_strategy, api, OLD_HELM)),
        ("upgraded-chart-goes-to-on-delete", partial(hold_upgraded_pods, api, directory)),
    ]
