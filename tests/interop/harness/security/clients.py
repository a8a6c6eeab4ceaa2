"""Foreign clients with TLS and credentials against metaq.

The drivers know these users: the-writer has Pub on the topics, the-reader has Sub on the topics and groups, and
the-member has Sub on the groups alone. Each driver's check has a topic and a group of its own. Whatever has to be
refused aims at the topic Guarded, which holds one message from the start and no other at the end.
"""

import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import ClassVar

from .. import drivers, remoting, toolchain
from ..cli import expect_equal
from ..report import Report
from .scene import ACL_2, ADMIN, ENFORCING, NAME, Cli, SecuredUp, secret

RUN = "s"
GUARDED = "Guarded"
WRITER, READER, MEMBER = "the-writer", "the-reader", "the-member"
JAVA_5, JAVA_4, GO, CPP = "java-5.3.2", "java-4.9.8", "go", "python-cpp"
JAVA_CHECKS = ["consume", "transaction", "query", "refused"]
WITH_OWN_TOPIC = ["consume", "transaction", "certificate"]
# By default a Java consumer starts on its new retry topic after 20 s.
JAVA_OPTIONS = "-Drocketmq.client.rebalance.waitInterval=1000"

Processes = list[tuple[str, list[str]]]

PLAIN_ACL = """\
globalWhiteRemoteAddresses:
  - 192.0.2.*

accounts:
  - accessKey: {admin}
    secretKey: {admin_secret}
    whiteRemoteAddress: 198.51.100.1-20
    # An administrator may do everything.
    admin: true

  - accessKey: the-writer
    secretKey: the-writer-secret
    whiteRemoteAddress:
    admin: false
    defaultTopicPerm: PUB
    defaultGroupPerm: DENY

  - accessKey: the-reader
    secretKey: the-reader-secret
    whiteRemoteAddress:
    admin: false
    defaultTopicPerm: DENY
    defaultGroupPerm: DENY
    topicPerms:
{topics}
    groupPerms:
{groups}

  - accessKey: the-member
    secretKey: the-member-secret
    defaultTopicPerm: SUB
    defaultGroupPerm: SUB
    topicPerms:
      - Guarded=DENY
"""


def run(report: Report, binary: Path, directory: Path) -> None:
    wanted = [driver for driver in drivers.ALL if driver.name in (JAVA_5, JAVA_4, GO, CPP)]
    built = {driver.name: driver for driver in wanted if driver.prepare(report, "metaq")}
    scenes = [kind(report, binary, built, directory) for kind in (Tls, Acl1, Plain, Certificates)]
    # Two at a time: with more JVMs starting on two cores, the clients' fixed timeouts run out.
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda scene: scene.play(), scenes))


class Scene:
    """One cluster, and the processes that run against it side by side: a driver and its checks each."""

    name: str
    processes: ClassVar[Processes]

    def __init__(self, report: Report, binary: Path, built: dict[str, drivers.Driver], directory: Path):
        self.report = report
        self.binary = binary
        self.built = built
        self.directory = directory / self.name
        self.up = SecuredUp(binary, self.directory / "up", {})
        self.admin = Cli(binary, self.up.nameserver, ADMIN)
        self.env = {"JAVA_TOOL_OPTIONS": JAVA_OPTIONS}
        own = [own_name(d, check) for d, checks in self.processes for check in checks if check in WITH_OWN_TOPIC]
        self.topics = [GUARDED, *(f"T_{name}" for name in own)]
        self.groups = [GUARDED, *(f"G_{name}" for name in own)]

    def play(self) -> None:
        self.directory.mkdir(parents=True)
        if self.report.run("metaq", NAME, f"{self.name}-starts", self.configure, self.up.start, self.fill, self.grant):
            with ThreadPoolExecutor() as pool:
                list(pool.map(lambda process: self.drive(*process), self.processes))
            self.report.run("metaq", NAME, f"{self.name}-stores-nothing-refused", self.verify)
        self.up.kill()

    def configure(self) -> None:
        self.up.settings.update(ACL_2)

    def fill(self) -> None:
        for topic in self.topics:
            self.admin.run("topic", "create", topic, "--queues", "1")
        self.admin.run("send", GUARDED, "kept", "-k", "key")

    def grant(self) -> None:
        topics, groups = [f"Topic:{name}" for name in self.topics], [f"Group:{name}" for name in self.groups]
        for user, *rights in [(WRITER, "Pub", *topics), (READER, "Sub", *topics, *groups), (MEMBER, "Sub", *groups)]:
            self.admin.create_user(user)
            self.admin.run("acl", "grant", user, *rights)

    def drive(self, name: str, checks: list[str]) -> None:
        if name not in self.built:  # reported when it was prepared
            return
        driver, words = self.built[name], [f"secure-{check}-after" for check in checks]
        child = driver.start(self.up.nameserver, self.up.broker, RUN, self.directory, words, **self.env)
        results = driver.finish(child, words)
        for check in checks:
            reason = results.get(f"secure-{check}-after", "the driver has no such check")
            if reason is None:
                self.report.ok("metaq", NAME, f"{self.name}-{name}-{check}")
            else:
                self.report.fail("metaq", NAME, f"{self.name}-{name}-{check}", reason)

    def verify(self) -> None:
        expect_equal(["kept"], self.admin.bodies(GUARDED))


class Tls(Scene):
    """ACL 2.0, and TLS with the certificate that metaq creates."""

    name = "tls"
    processes: ClassVar[Processes] = [
        (JAVA_5, [*JAVA_CHECKS, "plain"]),
        (JAVA_4, [*JAVA_CHECKS, "plain"]),
        (GO, ["consume", "refused"]),
        (GO, ["plain"]),
    ]

    def configure(self) -> None:
        self.up.settings.update({**ACL_2, **ENFORCING})
        self.admin = Cli(self.binary, self.up.nameserver, ADMIN, tls=("--tls-insecure",))
        self.env["JAVA_TOOL_OPTIONS"] += " -Dtls.enable=true"

    def verify(self) -> None:
        """A plain client gets no route, so it never tries the broker's port."""
        super().verify()
        for address in (self.up.nameserver, self.up.broker):
            try:
                remoting.call(address, remoting.GET_CLUSTER)
            except ConnectionError:
                continue
            raise AssertionError(f"{address} answers plain text")


class Plain(Scene):
    """ACL 2.0 without TLS, for the client that has none."""

    name = "plain"
    processes: ClassVar[Processes] = [(CPP, ["consume", "refused", "refused-pull"])]


class Acl1(Scene):
    name = "acl1"
    processes: ClassVar[Processes] = [(JAVA_4, JAVA_CHECKS)]

    def configure(self) -> None:
        topics, groups = ("\n".join(f"      - {name}=SUB" for name in names) for names in (self.topics, self.groups))
        file = self.directory / "plain_acl.yml"
        file.write_text(PLAIN_ACL.format(admin=ADMIN, admin_secret=secret(ADMIN), topics=topics, groups=groups))
        self.up.settings.update(aclEnable="true", aclFile=file)

    def grant(self) -> None:
        """The file has the rights."""


class Certificates(Scene):
    """No users: a certificate of the cluster's CA lets a client in, and the client verifies the server."""

    name = "mtls"
    processes: ClassVar[Processes] = [(JAVA_5, ["certificate"])]

    def play(self) -> None:
        absent = toolchain.missing("openssl")
        if absent:
            self.report.skip("metaq", NAME, self.name, absent)
        else:
            super().play()

    def configure(self) -> None:
        ca, _ = self.certify("ca")
        (server, server_key), (client, client_key) = self.certify("server", "ca"), self.certify("client", "ca")
        # Its CA has the same name, or Java would not offer it to the server.
        self.certify("other-ca", subject="ca")
        foreign, foreign_key = self.certify("foreign", "other-ca")
        as_client = {
            "tls.enable": "true",
            "tls.test.mode.enable": "false",
            "tls.client.authServer": "true",
            "tls.client.trustCertPath": ca,
            "tls.client.certPath": client,
            "tls.client.keyPath": client_key,
        }
        as_server = {
            "tls.server.certPath": server,
            "tls.server.keyPath": server_key,
            "tls.server.need.client.auth": "require",
            "tls.server.trustCertPath": ca,
        }
        self.up.settings.update({**ENFORCING, **as_server, **as_client})
        tls = ("--tls-ca", ca, "--tls-cert", client, "--tls-key", client_key)
        self.admin = Cli(self.binary, self.up.nameserver, tls=tls)
        self.env["JAVA_TOOL_OPTIONS"] += "".join(f' "-D{key}={value}"' for key, value in as_client.items())
        self.env.update(INTEROP_FOREIGN_CERTIFICATE=foreign, INTEROP_FOREIGN_KEY=foreign_key)

    def grant(self) -> None:
        """There are no users."""

    def verify(self) -> None:
        super().verify()
        expect_equal(["certified"], self.admin.bodies(self.topics[1]))

    def certify(self, name: str, issuer: str = "", subject: str = "") -> tuple[str, str]:
        """Creates a certificate and its key, a CA's if there is no issuer. Returns their paths."""
        argv = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        argv += ["-days", "2", "-subj", f"/CN={subject or name}", "-out", f"{name}.pem", "-keyout", f"{name}.key"]
        if issuer:
            argv += ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key", "-addext", "subjectAltName=IP:127.0.0.1"]
            argv += ["-addext", "basicConstraints=critical,CA:FALSE"]
        subprocess.run(argv, cwd=self.directory, stdin=subprocess.DEVNULL, capture_output=True, check=True)
        return str(self.directory / f"{name}.pem"), str(self.directory / f"{name}.key")


def own_name(driver: str, check: str) -> str:
    """What the drivers call a check's topic and group, after `T_` and `G_`."""
    return re.sub("[^A-Za-z0-9_-]", "-", f"{RUN}_{driver}_secure-{check}")
