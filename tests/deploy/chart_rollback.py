"""What the volumes keep through upgrades and rollbacks. The pods have another user id."""

import base64
import contextlib
import json
from pathlib import Path

from .checks import Checks, expect, refused
from .clients import TOPIC
from .kubernetes import manifest
from .kubernetes.cluster import Cluster
from .kubernetes.control_plane import CHART

USER_ID = 1000660000
VALUES = {
    "secure": {"enabled": True},
    "groups": 2,
    "podSecurityContext": {"runAsUser": USER_ID, "runAsGroup": USER_ID, "fsGroup": USER_ID},
}


class Run:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path) -> None:
        self.cluster = Cluster(stack, binary, directory)
        self.api = self.cluster.api
        self.file = directory / "values.json"

    def upgrade(self, *more: str, users: str = "shop mail", queues: int = 2) -> None:
        rights = [{"resource": f"Topic:{TOPIC}", "allow": "Pub"}]
        definition = {
            "topics": [{"name": TOPIC, "queues": 2}, {"name": "Parcels", "queues": queues, "type": "fifo"}],
            "users": [{"name": name, "rights": rights} for name in users.split()],
        }
        self.file.write_text(json.dumps(VALUES | {"definition": definition}))
        self.api.helm("upgrade", "--install", "metaq", CHART, f"--values={self.file}", *more)

    def metaq(self, *words: str) -> str:
        return self.cluster.nodes()[0].container.metaq(*words)

    def key_queues(self) -> list[str]:
        return self.metaq("topic", "order", "Parcels", "--format={queues}").split()

    def keep_user(self) -> None:
        self.upgrade(users="shop")
        self.upgrade()
        self.api.helm("rollback", "metaq", "1")
        self.cluster.send_as("mail")
        self.upgrade()
        self.cluster.send_as("mail")

    def name_other_secret(self) -> None:
        def store(secret: str) -> None:
            data = {"mail.secret": base64.b64encode(secret.encode()).decode()}
            self.api.request("PATCH", "secrets/metaq-secure", {"data": data})

        in_use = manifest.secret(self.api, "metaq-secure")["mail.secret"]
        store("not the secret of the brokers")
        refused("another secret than `--secrets` for mail", self.upgrade)
        store(in_use)
        self.upgrade()
        self.api.refuse_rollback("another secret than `--secrets` for mail", "metaq")
        self.cluster.send_as("mail")

    def move_keys(self) -> None:
        refused("the keys of Parcels would move", lambda: self.upgrade(queues=3))
        expect("key queues after the refusal", self.key_queues(), ["2", "2"])
        self.metaq("group", "create", "slow")
        self.metaq("send", "Parcels", "unread", "--key=1", "--ordered")
        self.metaq("group", "reset", "slow", "Parcels", "--to=begin", "--yes")
        refused("post-upgrade", lambda: self.upgrade("--set=movingKeys=pause", "--timeout=30s", queues=3))
        refused("forbidden", self.metaq, "send", "Parcels", "early", "--key=1", "--ordered")
        self.api.kubectl("delete", "job", "metaq-definition", "--cascade=foreground")
        self.metaq("group", "reset", "slow", "Parcels", "--to=end", "--yes")
        self.upgrade("--set=movingKeys=pause", queues=3)
        self.metaq("cluster", "health")
        expect("key queues", self.key_queues(), ["3", "3"])
        expect("the Job's log has the plan", "keyQueues" in self.api.kubectl("logs", "job/metaq-definition"), True)
        self.api.helm("rollback", "metaq", "1")
        expect("key queues after a rollback", self.key_queues(), ["3", "3"])

    def keep_groups(self) -> None:
        pods = self.cluster.nodes()
        for strategy in ("RollingUpdate", "OnDelete"):
            refused("needs `--groups 2`", self.upgrade, f"--set=groups=1,updateStrategy={strategy}")
        # The target is the revision that has just been refused.
        self.api.refuse_rollback("needs `--groups 2`", "metaq")
        expect("the pods", [pod for pod in self.cluster.nodes() if not pod.deleted.is_set()], pods)


def case(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    run = Run(stack, binary, directory)
    return [
        ("rollback-keeps-a-secret", run.keep_user),
        ("other-secret-is-named", run.name_other_secret),
        ("keys-move-only-by-a-value", run.move_keys),
        ("no-group-is-left-out", run.keep_groups),
    ]
