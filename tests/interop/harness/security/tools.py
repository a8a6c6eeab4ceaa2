"""Apache's mqadmin with credentials and TLS against a metaq master and its slave. With `-c` it asks both."""

import re
from pathlib import Path

from ..cli import expect_equal
from ..mqadmin import MqAdmin
from ..process import wait_until
from ..report import Report
from .scene import ACL_2, ADMIN, CLUSTER, ENFORCING, Cli, SecuredUp, expect, in_turn, secret

USER, SUBJECT = "alice", "User:alice"
FIRST_SECRET = "first-secret"
TOPIC, RESOURCE = "Orders", "Topic:Orders"
COPY_SECONDS = 10


def run(report: Report, binary: Path, classpath: str, directory: Path) -> None:
    with MqAdmin(classpath, directory, ["tls.enable=true", f"rocketmq.home.dir={directory}"]) as mqadmin:
        scene = Scene(binary, mqadmin, directory)
        checks = [scene.starts, scene.update_topic, scene.create_user, scene.update_user, scene.list_user]
        checks += [scene.create_acl, scene.update_acl, scene.list_acl, scene.refused, scene.delete_acl]
        in_turn(report, "mqadmin", [*checks, scene.delete_user, scene.delete_topic])
    scene.up.kill()


class Scene:
    def __init__(self, binary: Path, mqadmin: MqAdmin, directory: Path):
        self.binary = binary
        self.mqadmin = mqadmin
        self.tools_file = directory / "conf/tools.yml"
        self.up = SecuredUp(binary, directory / "up", {**ACL_2, **ENFORCING}, with_slave=True)
        self.admin = self.cli(ADMIN)

    def starts(self) -> None:
        self.tools_file.parent.mkdir()
        self.up.start()

    def update_topic(self) -> None:
        self.change("updateTopic", "-t", TOPIC, "-r", "1", "-w", "1", at=[self.up.broker])
        wait_until(lambda: TOPIC in self.topics(), 30, f"a route of {TOPIC}")

    def create_user(self) -> None:
        self.change("createUser", "-u", USER, "-p", FIRST_SECRET, "-t", "Normal")
        self.everywhere([[USER, "Normal", "enable"]], "getUser", "-u", USER)
        self.cli(USER, FIRST_SECRET).refused(RESOURCE, "send", TOPIC, "no right yet")

    def update_user(self) -> None:
        self.change("updateUser", "-u", USER, "-p", secret(USER))
        self.cli(USER, FIRST_SECRET).refused("the secret is wrong", "send", TOPIC, "old secret")
        self.cli(USER).refused(RESOURCE, "send", TOPIC, "no right yet")

    def list_user(self) -> None:
        users = self.table("listUser", "-c", CLUSTER)
        expect_equal([[USER, "Normal", "enable"], [ADMIN, "Super", "enable"]], sorted(users))

    def create_acl(self) -> None:
        self.change("createAcl", "-s", SUBJECT, "-r", RESOURCE, "-a", "Pub", "-d", "Allow")
        self.everywhere([[SUBJECT, "Custom", RESOURCE, "[Pub]", "Allow"]], "getAcl", "-s", SUBJECT)
        self.cli(USER).run("send", TOPIC, "allowed")

    def update_acl(self) -> None:
        self.change("updateAcl", "-s", SUBJECT, "-r", RESOURCE, "-a", "Sub", "-d", "Allow")
        self.cli(USER).refused(RESOURCE, "send", TOPIC, "no right any more")
        expect_equal(["allowed"], self.cli(USER).bodies(TOPIC))

    def list_acl(self) -> None:
        expect_equal([[SUBJECT, "Custom", RESOURCE, "[Sub]", "Allow"]], self.table("listAcl", "-c", CLUSTER))

    def refused(self) -> None:
        before = self.state()
        for user, password, *words in [
            (USER, secret(USER), "createUser", "-u", "mallory", "-p", "mallory-secret"),
            (USER, secret(USER), "updateUser", "-u", USER, "-t", "Super"),
            (USER, secret(USER), "getUser", "-u", ADMIN),
            (USER, secret(USER), "listUser"),
            (USER, secret(USER), "deleteUser", "-u", ADMIN),
            (USER, secret(USER), "createAcl", "-s", SUBJECT, "-r", "Topic:*", "-a", "All", "-d", "Allow"),
            (USER, secret(USER), "updateAcl", "-s", SUBJECT, "-r", RESOURCE, "-a", "All", "-d", "Allow"),
            (USER, secret(USER), "getAcl", "-s", SUBJECT),
            (USER, secret(USER), "listAcl"),
            (USER, secret(USER), "deleteAcl", "-s", SUBJECT),
            (USER, secret(USER), "updateTopic", "-t", "Unwanted"),
            (USER, secret(USER), "deleteTopic", "-t", TOPIC),
            (ADMIN, "wrong", "listUser"),
            ("", "", "listUser"),
        ]:
            printed = self.printed(user, password, *words, "-c", CLUSTER)
            holds = re.search(r"CODE: 16\b", printed) and not re.search(r"success|^#", printed, re.MULTILINE)
            expect(holds, f"{words[0]} as '{user}' is not refused with code 16: {printed}")
        expect_equal(before, self.state())

    def delete_acl(self) -> None:
        self.change("deleteAcl", "-s", SUBJECT)
        self.everywhere([], "getAcl", "-s", SUBJECT)
        self.cli(USER).refused(RESOURCE, "tail", TOPIC, "--from", "begin")

    def delete_user(self) -> None:
        self.change("deleteUser", "-u", USER)
        self.everywhere([], "getUser", "-u", USER)

    def delete_topic(self) -> None:
        """The NameServer has no users, and asks a broker about this one."""
        printed = self.printed(ADMIN, secret(ADMIN), "deleteTopic", "-c", CLUSTER, "-t", TOPIC)
        expect("from NameServer success" in printed and "Exception" not in printed, printed)
        wait_until(lambda: TOPIC not in self.topics(), 30, "the route to be gone")

    def cli(self, user: str, password: str = "") -> Cli:
        return Cli(self.binary, self.up.nameserver, user, password, tls=("--tls-insecure",))

    def topics(self) -> list[str]:
        return [row["topic"] for row in self.admin.rows("topic", "list")]

    def state(self) -> list[object]:
        return [self.admin.rows("user", "list"), self.admin.rows("acl", "list"), self.topics()]

    def printed(self, user: str, password: str, command: str, *words: str) -> str:
        """mqadmin reads its credentials anew for each command. No secret may ever come back."""
        self.tools_file.write_text(f"accessKey: {user}\nsecretKey: {password}\n")
        printed = self.mqadmin.run(command, "-n", self.up.nameserver, *words)
        expect("-secret" not in printed, f"{command} prints a secret: {printed}")
        return printed

    def change(self, *words: str, at: list[str] | None = None) -> None:
        """A command of the administrator that both brokers have to confirm, or those `at`."""
        printed = self.printed(ADMIN, secret(ADMIN), *words, "-c", CLUSTER)
        confirmed = re.findall(r" to (\S+) success", printed)
        holds = sorted(confirmed) == sorted(at or [self.up.broker, self.up.slave]) and "Exception" not in printed
        expect(holds, f"{words[0]} prints: {printed}")

    def table(self, *words: str) -> list[list[str]]:
        """The rows that a command of the administrator prints, without their empty cells."""
        printed = self.printed(ADMIN, secret(ADMIN), *words)
        expect("Exception" not in printed, f"{words[0]} prints: {printed}")
        lines = [line for line in printed.splitlines() if line.startswith((USER, ADMIN, SUBJECT))]
        return [[cell for cell in line.split() if cell not in ("null", "[]")] for line in lines]

    def everywhere(self, rows: list[list[str]], *words: str) -> None:
        expect_equal(rows, self.table(*words, "-c", CLUSTER))
        wait_until(lambda: self.table(*words, "-b", self.up.slave) == rows, COPY_SECONDS, f"{rows} at the slave")
