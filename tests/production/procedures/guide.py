"""docs/production.md, by which each cluster of the procedures is set up."""

import shutil
import subprocess

from harness import toolchain

from ..bucket.servers import Server
from ..deployment import BUCKET_HOST, NODES, SERVICE, SMALL_FILES, USER
from ..ordered_traffic import ORDERED, PLAIN
from .machine import ETC
from .operator import Operator
from .pages import steps
from .procedure import Procedure, State

PAGE = "production.md"
BUILD, CERTIFICATES, THREE_GROUPS = steps(
    PAGE, "2. Make certificates and secrets", "cargo install", "metaq secure init", "sed"
)
INSTALL_NODE, START_NODE, CONNECT = steps(
    PAGE, "3. Start the nodes", "scp", "sudo systemctl enable", "metaq context create"
)
(INSTALL_BALANCER,) = steps(PAGE, "4. Start the balancer", "scp")
(APPLICATION,) = steps(PAGE, "5. Let an application in", "umask")
BUCKET_KEY, BUCKET_ON, FIRST_BACKUP = steps(PAGE, "6. Back up to a bucket", "scp", "sed", "metaq tier flush")
FIND_MASTER, WHILE_OFF, ONCE_ON = steps(
    PAGE, "8. Rehearse a failure", "metaq cluster groups", "metaq cluster health", "metaq cluster may-stop"
)
(CHANGE_NODE_ENV,) = steps(PAGE, "Changing `node.env`", "scp")
(CHANGE_SECURE_FILES,) = steps(PAGE, "Changing a node's certificate or secrets", "scp")
(CHANGE_BALANCER,) = steps(PAGE, "Changing the balancer", "scp")
SET_UP = [BUILD, CERTIFICATES, THREE_GROUPS, INSTALL_NODE, START_NODE, CONNECT, INSTALL_BALANCER, APPLICATION]

NODE_ENV, HAPROXY_CFG, UNIT = "deploy/node.env", "deploy/haproxy.cfg", "deploy/metaq-node.service"
DEPLOY_FILES = (NODE_ENV, HAPROXY_CFG, UNIT, "deploy/haproxy-groups.cfg")
BUCKET_CA = ETC / "s3.pem"


def set_up(operator: Operator, state: State) -> None:
    """Returns once the clients work."""
    deployment = operator.deployment
    deployment.ca = operator.home / "secure/ca.pem"
    deployment.start_names()
    check_out(operator, is_old=state is State.LAST_RELEASE)
    operator.follow(BUILD)
    operator.follow(CERTIFICATES)
    if state is not State.ONE_GROUP:
        operator.follow(THREE_GROUPS)
    if state is State.ONE_NODE:
        operator.nodes = [NODES[0]]
        operator.edit(NODE_ENV, r"--peers \S+", "--nameserver 0.0.0.0:9876 --advertise a:10911")

    if state is State.WITHOUT_SECURITY:
        _start_without_security(operator)
    else:
        for name in operator.nodes:
            install_node(operator, name)
        if state is State.ONE_NODE:
            operator.deployment.connect(f"{NODES[0]}:9876")
        else:
            operator.follow(CONNECT)
        operator.follow(INSTALL_BALANCER, SERVICE)
        create_users(operator)
    operator.metaq("topic", "create", ORDERED, "--queues", "2", "--type", "fifo")
    operator.metaq("topic", "create", PLAIN, "--queues", "2")
    operator.traffic.start()
    operator.traffic.await_working()


def check_out(operator: Operator, is_old: bool) -> None:
    """Gives the operator a release's clone, with the settings that these hosts need."""
    plan = operator.deployment.plan
    operator.release = plan.first_binary if is_old else plan.binary
    (operator.home / "deploy").mkdir(exist_ok=True)
    for file in DEPLOY_FILES:
        if is_old:
            show = ["git", "-C", str(toolchain.REPOSITORY), "show", f"{operator.old_commit}:{file}"]
            (operator.home / file).write_bytes(subprocess.check_output(show))
        else:
            shutil.copy(toolchain.REPOSITORY / file, operator.home / file)
    settings = {**SMALL_FILES, **plan.settings}
    operator.edit(NODE_ENV, r"\Z", "".join(f"METAQ_SET_{key}={value}\n" for key, value in settings.items()))


def install_node(operator: Operator, name: str) -> None:
    operator.follow(INSTALL_NODE, name)
    give_bucket_key(operator, name)
    operator.follow(START_NODE, name)


def create_users(operator: Operator) -> None:
    """The guide's own, and that of the clients."""
    operator.follow(APPLICATION)
    operator.deployment.create_user()
    (operator.home / "secrets" / USER).write_text(f"{operator.deployment.secret}\n")


def _start_without_security(operator: Operator) -> None:
    operator.deployment.has_secure_clients = False
    operator.edit(UNIT, r" --secure-dir \S+", " --set authenticationEnabled=false")
    operator.edit(HAPROXY_CFG, r"(?m)^ *default-server check-ssl.*\n| verifyhost \w+", "")
    for name in NODES:
        install_node(operator, name)
        operator.machines[name].host.run("rm", "-r", "/etc/metaq/secure")
    operator.metaq("context", "create", "open", "--use", "-n", ";".join(f"{name}:9876" for name in NODES))
    operator.wait(lambda: sum(map(bool, operator.masters().values())) == len(NODES), "the first elections")
    operator.follow(INSTALL_BALANCER, SERVICE)


def back_up_to_a_bucket(operator: Operator) -> None:
    if not operator.bucket:
        operator.bucket = bucket = Server("rclone", operator.deployment.network.hosts[BUCKET_HOST])
        bucket.start()
        shutil.copy(bucket.settings["tieredStoreCredentialsFile"], operator.home / "s3.key")
        for name in operator.nodes:
            give_bucket_key(operator, name)
        name_the_bucket(operator)
        operator.follow_at_each(CHANGE_NODE_ENV)
        operator.await_clean_health()
    operator.follow(FIRST_BACKUP)


def give_bucket_key(operator: Operator, name: str) -> None:
    """If the cluster has a bucket. Its server's certificate signs itself, so the host needs that too."""
    if operator.bucket:
        machine = operator.machines[name]
        operator.follow(BUCKET_KEY, name)
        shutil.copy(operator.bucket.settings["tieredStoreTrustCertPath"], machine.file(BUCKET_CA))


def name_the_bucket(operator: Operator) -> None:
    """In `node.env`, if the cluster has a bucket."""
    if operator.bucket:
        operator.edit(NODE_ENV, r"https://s3\.example\.com\S+", operator.bucket.settings["tieredStoreUrl"])
        operator.edit(NODE_ENV, r"\Z", f"METAQ_SET_tieredStoreTrustCertPath={BUCKET_CA}\n")
        operator.follow(BUCKET_ON)


def rehearse_a_failure(operator: Operator) -> None:
    """The host loses its power, so none of its connections is closed."""
    network = operator.deployment.network
    operator.follow(FIND_MASTER)
    host = operator.host_of_master()
    network.separate(host, [name for name in network.hosts if name != host])
    operator.machines[host].kill()
    operator.traffic.await_sends()
    operator.await_elections()
    operator.follow(WHILE_OFF)
    operator.await_health_saying("warning")
    network.heal()
    operator.machines[host].start()
    operator.follow(ONCE_ON, OTHER=operator.other_than(host))


PROCEDURES = [
    Procedure("bucket", back_up_to_a_bucket, [BUCKET_KEY, BUCKET_ON, CHANGE_NODE_ENV, FIRST_BACKUP]),
    Procedure("rehearsed-failure", rehearse_a_failure, [FIND_MASTER, WHILE_OFF, ONCE_ON], slowed=NODES),
]
