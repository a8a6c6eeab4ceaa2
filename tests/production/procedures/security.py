"""docs/security.md, and the rotation of a user's secret."""

import json
import shutil
import ssl

from ..deployment import SERVICE, USER
from ..ordered_traffic import PLAIN
from . import guide
from .guide import CHANGE_BALANCER, CHANGE_NODE_ENV, CHANGE_SECURE_FILES, CONNECT, NODE_ENV
from .machine import ETC
from .operator import Operator
from .pages import steps
from .procedure import Procedure, State

PAGE = "security.md"
(RENEW,) = steps(PAGE, "Renewing a certificate", "mv")
INNER = NEW_SECRET, *SECRET_VERSIONS = steps(PAGE, "Rotating the inner secret", "umask", 'echo "[', 'echo "[', "cat")
CA = TRUST_BOTH, REPLACE_CERTIFICATE, TRUST_NEW = steps(
    PAGE, "Rotating the CA", "metaq secure init", "cp new/HOST", "cp new/ca.pem"
)
ROUNDS = OVERRIDES, FIRST_ROUND, SECOND_ROUND, THIRD_ROUND = steps(
    PAGE, "Turning it on in a running cluster", "--set", "scp", "sed", "sed"
)
USER_SECRET = BOTH_SECRETS, FINISH = steps(
    "access-control.md", "Rotating a secret", "metaq user rotate", "metaq user rotate"
)

SECURE = ETC / "secure"


def turn_security_on(operator: Operator) -> None:
    guide.check_out(operator, is_old=False)
    operator.follow(guide.THREE_GROUPS)
    operator.edit(NODE_ENV, r'(?m)^(FLAGS=".*)"', rf'\1 {operator.read(OVERRIDES)}"')
    operator.follow_at_each(FIRST_ROUND)
    operator.traffic.await_sends()

    operator.follow(SECOND_ROUND)
    operator.follow_at_each(CHANGE_NODE_ENV)
    operator.follow(CONNECT)
    operator.follow(CHANGE_BALANCER, SERVICE)
    guide.create_users(operator)
    operator.deployment.has_secure_clients = True
    operator.traffic.restart_clients()

    operator.follow(THIRD_ROUND)
    operator.follow_at_each(CHANGE_NODE_ENV)
    if not operator.is_refused("send", "Orders", "x", "--context", "open"):
        raise AssertionError("a client without TLS and credentials still sends")


def renew_a_certificate(operator: Operator) -> None:
    host = operator.host_of_master()
    before = _served_certificate(operator, host)
    operator.follow(RENEW, host)
    operator.follow(CHANGE_SECURE_FILES, host)
    if _served_certificate(operator, host) == before:
        raise AssertionError(f"{host} still has its old certificate")


def _served_certificate(operator: Operator, host: str) -> bytes:
    script = f"openssl s_client -connect {host}:5557 2> /dev/null | openssl x509"
    return ssl.PEM_cert_to_DER_cert(operator.deployment.client.run("sh", "-c", script))


def rotate_the_ca(operator: Operator) -> None:
    def spread_trust() -> None:
        operator.follow_at_each(CHANGE_SECURE_FILES)
        operator.follow(CHANGE_BALANCER, SERVICE)

    old_ca = shutil.copy(operator.deployment.ca, operator.home / "old-ca.pem")
    operator.follow(TRUST_BOTH)
    spread_trust()
    operator.traffic.restart_clients()
    for host in operator.nodes:
        operator.follow(REPLACE_CERTIFICATE, host)
        operator.follow(CHANGE_SECURE_FILES, host)
        operator.traffic.await_sends()
    operator.follow(TRUST_NEW)
    spread_trust()
    if not operator.is_refused("topic", "list", "--tls-ca", str(old_ca)):
        raise AssertionError("a node still has a certificate of the old CA")


def rotate_the_inner_secret(operator: Operator) -> None:
    old = json.loads((operator.home / "secure/a/inner.json").read_text())["secretKey"]
    operator.follow(NEW_SECRET)
    for version in SECRET_VERSIONS:
        operator.follow(version)
        operator.follow_at_each(CHANGE_SECURE_FILES)
    for host in operator.nodes:
        if old in operator.machines[host].file(SECURE / "inner.json").read_text():
            raise AssertionError(f"{host} still accepts the old secret")


def take_steps_too_early(operator: Operator) -> None:
    """A host gets a certificate, and then a secret, that the others do not accept yet. Health has to fail."""
    host = operator.other_than(operator.host_of_master())
    operator.metaq("secure", "init", "--hosts", host, "--also-name", SERVICE, "early")
    for files in (["cert.pem", "key.pem"], ["inner.json"]):
        for file in files:
            shutil.copyfile(operator.home / "early" / host / file, operator.machines[host].file(SECURE / file))
        operator.wait(lambda: operator.is_refused("cluster", "health"), "health to fail")
        for file in files:
            shutil.copyfile(operator.home / "secure" / host / file, operator.machines[host].file(SECURE / file))
        operator.await_clean_health()


def rotate_a_users_secret(operator: Operator) -> None:
    file = operator.home / "secrets" / USER
    old = shutil.copy(file, operator.home / f"{USER}.old")
    operator.follow(BOTH_SECRETS, billing=USER)
    operator.traffic.await_sends()
    operator.deployment.secret = (operator.home / f"{USER}.new").replace(file).read_text().strip()
    operator.traffic.restart_clients()
    operator.follow(FINISH, billing=USER)
    if not operator.is_refused("topic", "show", PLAIN, "--user", USER, "--secret-file", str(old)):
        raise AssertionError("the old secret still works")


PROCEDURES = [
    Procedure("new-certificate", renew_a_certificate, [RENEW, CHANGE_SECURE_FILES]),
    Procedure("new-ca", rotate_the_ca, [*CA, CHANGE_SECURE_FILES, CHANGE_BALANCER]),
    Procedure("new-inner-secret", rotate_the_inner_secret, [*INNER, CHANGE_SECURE_FILES]),
    Procedure("new-user-secret", rotate_a_users_secret, USER_SECRET),
    Procedure("steps-too-early", take_steps_too_early, []),
    Procedure("security-on", turn_security_on, [*ROUNDS, CHANGE_NODE_ENV], finds=State.WITHOUT_SECURITY),
]
