"""docs/security.md: turning security on, and rotating the CA and the secrets."""

import json
import shutil
import time
from collections.abc import Iterable

from ..deployment import NODES, USER
from ..node import Node
from .operator import TOPIC, Operator

# A node takes a changed file within this time.
RELOAD_SECONDS = 3
REFUSED = "a new connection to"
NOT_YET = [
    "tls.server.mode=permissive",
    "innerCredentialsEnforced=false",
    "authenticationEnabled=false",
    "authorizationEnabled=false",
]


def turn_security_on(operator: Operator) -> None:
    """GR-15."""
    deployment, metaq = operator.deployment, operator.metaq
    deployment.make_nodes({})
    secure_lines = {name: list(node.line) for name, node in deployment.nodes.items()}
    for node in deployment.nodes.values():
        line = list(node.line)
        at = line.index("--secure-dir")
        node.line = [*line[:at], *line[at + 2 :]]
        operator.start(node)
    metaq("context", "create", "open", "--use", "-n", deployment.nameservers)
    operator.await_health()
    operator.fill()

    def restart_with(settings: list[str]) -> None:
        operator.restart_in_turn(
            lambda node: [*secure_lines[node.name], *(f"--set={it}".replace("HOST", node.name) for it in settings)]
        )

    restart_with([*NOT_YET, "tls.enable=false", "brokerIP1=HOST"])
    restart_with(NOT_YET)
    deployment.create_user()
    deployment.connect(deployment.nameservers)
    restart_with([])
    metaq("send", TOPIC, "x", "--user", USER, "--secret-file", str(deployment.directory / f"{USER}.secret"))
    if not operator.is_refused("send", TOPIC, "x", "--context", "open"):
        raise AssertionError("a client without TLS and credentials still sends")


def rotate_the_ca(operator: Operator) -> None:
    """GR-11: first in the wrong order, which health has to notice."""
    operator.begin()
    old, new = operator.secure, operator.secure.with_name("new")
    operator.metaq("secure", "init", "--hosts", ",".join(NODES), str(new))
    old_ca, new_ca = ((folder / "ca.pem").read_text() for folder in (old, new))

    def trust(text: str, folders: Iterable[str]) -> None:
        for folder in folders:
            (old / folder / "ca.pem").write_text(text)
        time.sleep(RELOAD_SECONDS)

    trust(old_ca + new_ca, ["."])
    for name in NODES:
        for file in ("cert.pem", "key.pem"):
            shutil.copy(new / name / file, old / name / file)
    operator.await_health(REFUSED)
    if not operator.is_refused("cluster", "health"):
        raise AssertionError("health passes although the nodes do not trust each other")
    trust(old_ca + new_ca, NODES)
    operator.await_health()
    operator.send()
    trust(new_ca, [".", *NODES])
    operator.await_health()


def rotate_secrets(operator: Operator) -> None:
    """The inner secret, with one node that misses a step at first; then a user's."""
    operator.begin()
    nodes = list(operator.deployment.nodes.values())
    old = json.loads((operator.secure / NODES[0] / "inner.json").read_text())
    new = {**old, "secretKey": old["secretKey"][::-1]}

    def write(credentials: list[object], to: list[Node]) -> None:
        for node in to:
            (operator.secure / node.name / "inner.json").write_text(json.dumps(credentials))
        time.sleep(RELOAD_SECONDS)

    late = operator.deployment.slave()
    others = [node for node in nodes if node is not late]
    write([old, new], nodes)
    operator.send()
    write([new, old], others)
    write([new], others)
    operator.wait(lambda: operator.is_refused("cluster", "health"), "health to fail")
    write([new, old], [late])
    operator.await_health()
    write([new], nodes)
    operator.send()

    before, after = (operator.deployment.directory / f"{USER}.{end}" for end in ("secret", "new"))
    after.write_text(operator.metaq("user", "rotate", USER))
    send = ("send", TOPIC, "x", "--user", USER, "--secret-file")
    operator.metaq(*send, str(before))
    operator.metaq("user", "rotate", USER, "--finish")
    operator.metaq(*send, str(after))
    if not operator.is_refused(*send, str(before)):
        raise AssertionError("the old secret still works")
