"""Apache's broker with ACL 2.0 and TLS, between a metaq NameServer, a metaq slave and our command line."""

import base64
import hmac
import json
import re
from pathlib import Path

from .. import remoting
from ..cli import expect_equal
from ..cluster import START_SECONDS, ApacheBroker, MetaqBroker, MetaqNameServer
from ..process import free_port, wait_until
from ..report import Report
from .scene import ACL_2, ADMIN, NO_PERMISSION, Cli, expect, in_turn, secret

USER = "alice"
TOPIC, GROUP = "Orders", "billing"
COPY_SECONDS = 10
GET_MAX_OFFSET = 30
INNER = {"innerClientAuthenticationCredentials": json.dumps({"accessKey": "inner", "secretKey": secret("inner")})}
_AUTH = "org.apache.rocketmq.auth"
PROVIDERS = {
    "authenticationMetadataProvider": f"{_AUTH}.authentication.provider.LocalAuthenticationMetadataProvider",
    "authorizationMetadataProvider": f"{_AUTH}.authorization.provider.LocalAuthorizationMetadataProvider",
}
SLAVE = {
    "brokerId": 1,
    "brokerRole": "SLAVE",
    "mappedFileSizeCommitLog": 64 << 20,
    "tls.enable": "true",
    "tls.client.authServer": "false",
    "haPlainText": "true",
}


def run(report: Report, binary: Path, classpath: str, directory: Path) -> None:
    scene = Scene(binary, classpath, directory)
    checks = [scene.registers_signed, scene.user_create, scene.acl_grant, scene.acl_check, scene.allowed, scene.refused]
    in_turn(report, "apache", checks)
    in_turn(report, "apache", [scene.refused_in_group])
    in_turn(report, "apache", [scene.slave_copies_users, scene.user_delete, scene.unsigned_is_not_registered])
    for node in (scene.slave, scene.master, scene.unsigned, scene.nameserver):
        node.kill()


class GuardedNameServer(MetaqNameServer):
    def argv(self) -> list[str]:
        file = self.directory / "namesrv.conf"
        file.write_text("".join(f"{key}={value}\n" for key, value in INNER.items()))
        return [*super().argv(), "-c", str(file)]


class EnforcingBroker(ApacheBroker):
    def argv(self) -> list[str]:
        java, *rest = super().argv()
        return [java, "-Dtls.server.mode=enforcing", *rest]


class UnwantedBroker(ApacheBroker):
    def wait_ready(self) -> None:
        """It boots while other checks run."""


class Scene:
    def __init__(self, binary: Path, classpath: str, directory: Path):
        self.binary = binary
        self.nameserver = GuardedNameServer(binary, directory / "namesrv")
        at = [self.nameserver.address]
        settings = {**ACL_2, **INNER, **PROVIDERS}
        self.master = EnforcingBroker(classpath, directory / "master", at, haListenPort=free_port(), **settings)
        self.slave = MetaqBroker(binary, directory / "slave", at, **settings, **SLAVE)
        self.unsigned = UnwantedBroker(classpath, directory / "unsigned", at, "broker-b", haListenPort=free_port())
        self.admin, self.user = self.cli(ADMIN), self.cli(USER)

    def registers_signed(self) -> None:
        self.nameserver.start()
        self.master.start()
        self.unsigned.start()

    def user_create(self) -> None:
        self.admin.create_user(USER)
        expect_equal({ADMIN: "super", "inner": "super", USER: "normal"}, self.users())

    def acl_grant(self) -> None:
        self.admin.run("acl", "grant", USER, "Pub,Sub", f"Topic:{TOPIC}")
        self.admin.run("acl", "grant", USER, "Sub", f"Group:{GROUP}")
        rows = self.admin.rows("acl", "list")
        expected = [(USER, f"Group:{GROUP}", "Allow", ["Sub"]), (USER, f"Topic:{TOPIC}", "Allow", ["Pub", "Sub"])]
        expect_equal(expected, sorted((row["user"], row["resource"], row["decision"], row["actions"]) for row in rows))

    def acl_check(self) -> None:
        for topic, code, allowed in [(TOPIC, 0, True), ("Other", 1, False)]:
            done = self.admin.attempt("acl", "check", USER, "Pub", f"Topic:{topic}", "--json")
            expect_equal((code, [allowed]), (done.returncode, [row["allowed"] for row in json.loads(done.stdout)]))

    def allowed(self) -> None:
        for topic in (TOPIC, "Other"):
            self.admin.run("topic", "create", topic, "--queues", "1")
            wait_until(lambda topic=topic: remoting.route(self.nameserver.address, topic), 30, f"a route of {topic}")
        self.admin.run("send", "Other", "kept")
        self.user.run("send", TOPIC, "a book")
        expect_equal(["a book"], self.user.bodies(TOPIC, "-g", GROUP, "--max", "1"))

    def refused(self) -> None:
        self.cli("").refused("username cannot be null", "send", TOPIC, "no credentials")
        self.cli(USER, "wrong").refused("check signature failed", "send", TOPIC, "a wrong secret")
        self.user.refused("no permission", "send", "Other", "no right")
        self.user.refused("no permission", "tail", "Other", "--from", "begin")
        self.user.refused("no permission", "user", "create", "mallory", METAQ_NEW_SECRET=secret("mallory"))
        # Shows that the rest went over TLS. No send: Apache closes a plain connection, but runs its first request.
        Cli(self.binary, self.nameserver.address, ADMIN).refused(self.master.address, "user", "list")
        expect_equal([["a book"], ["kept"]], [self.admin.bodies(topic) for topic in (TOPIC, "Other")])
        expect("mallory" not in self.users(), "the refused user exists")

    def refused_in_group(self) -> None:
        self.user.refused("no permission", "tail", "Other", "-g", GROUP, "--from", "begin", "--max", "1")
        self.user.refused("no permission", "tail", TOPIC, "-g", "foreign", "--from", "begin", "--max", "1")

    def slave_copies_users(self) -> None:
        self.slave.start()
        wait_until(lambda: self.at_slave(secret(USER), TOPIC) == "1 stored", COPY_SECONDS, "the user at the slave")
        refusals = [self.at_slave("wrong", TOPIC), self.at_slave(secret(USER), "Other")]
        expect_equal([f"code {NO_PERMISSION}"] * 2, refusals)

    def user_delete(self) -> None:
        self.admin.run("user", "delete", USER, "--yes")
        expect(USER not in self.users(), "the user is still listed")
        self.user.refused("is not found", "send", TOPIC, "deleted")
        refusal = f"code {NO_PERMISSION}"
        wait_until(lambda: self.at_slave(secret(USER), TOPIC) == refusal, COPY_SECONDS, "the slave to refuse the user")

    def unsigned_is_not_registered(self) -> None:
        self.unsigned.child.wait_for("boot success", START_SECONDS)
        refusal = re.compile('refused a request.*"REGISTER_BROKER".*not signed')
        wait_until(lambda: refusal.search(self.nameserver.child.output()), 30, "the refusal in the NameServer's log")
        expect_equal({self.master.address, self.slave.address}, remoting.broker_addresses(self.nameserver.address))

    def cli(self, user: str, password: str = "") -> Cli:
        return Cli(self.binary, self.nameserver.address, user, password, tls=("--tls-insecure",))

    def users(self) -> dict[str, str]:
        return {row["user"]: row["type"] for row in self.admin.rows("user", "list")}

    def at_slave(self, password: str, topic: str) -> str:
        """What the slave answers the user who asks for the length of a queue."""
        fields = {"AccessKey": USER, "queueId": "0", "topic": topic}
        content = "".join(value for _, value in sorted(fields.items()))
        fields["Signature"] = base64.b64encode(hmac.digest(password.encode(), content.encode(), "sha1")).decode()
        try:
            return f"{remoting.call(self.slave.address, GET_MAX_OFFSET, fields)[0]['offset']} stored"
        except remoting.Refused as refusal:
            return f"code {refusal.code}"
