"""Runs the manual's lines on the right hosts, and waits for the cluster."""

import contextlib
import json
import os
import pty
import re
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from harness.process import Child, wait_until

from ..bucket.servers import Server
from ..deployment import LIMIT_SECONDS, NODES, SERVICE, Deployment
from ..long_link import LongLink
from ..network import Host, address
from ..ordered_traffic import OrderedTraffic
from .machine import Machine
from .pages import Step

SPARE_HOSTS = {"d": 4, "e": 5, "f": 6}
GROUPS = ("broker-a", "broker-b", "broker-c")
STAND_INS = Path(__file__).with_name("stand-ins.sh")
# The longest lines wait for a pause of ordered topics.
LINE_SECONDS = 3 * LIMIT_SECONDS
PROBE, PROBE_ATTEMPTS = "metaq cluster health --probe", 3


class Operator:
    """The client host is also the operator's own machine."""

    def __init__(self, deployment: Deployment, traffic: OrderedTraffic, old_commit: str) -> None:
        self.deployment = deployment
        self.traffic = traffic
        # The commit that has the last release's `deploy` folder.
        self.old_commit = old_commit
        self.metaq = deployment.metaq
        self.home = deployment.client.home
        for name, number in SPARE_HOSTS.items():
            deployment.network.add(name, address(number))
        hosts = deployment.network.hosts
        names = (*NODES, *SPARE_HOSTS, SERVICE)
        self.machines = {name: Machine(hosts[name], deployment.plan.disk_mib) for name in names}
        # The hosts that the cluster has now.
        self.nodes = list(NODES)
        # What `cargo install` gives.
        self.release = deployment.plan.binary
        self.bucket: Server | None = None
        # To the second site, if there is one.
        self.link: LongLink | None = None
        self.followed: set[Step] = set()
        # Holds the slowing of a host.
        self._brake = contextlib.ExitStack()
        self._slow_host: str | None = None
        self._log = deployment.directory / "steps.log"

    def add_machine(self, name: str, number: int) -> None:
        host = self.deployment.network.add(name, address(number))
        self.machines[name] = Machine(host, self.deployment.plan.disk_mib)
        self.deployment.publish_names()

    # The manual's lines

    def follow(self, step: Step, host: str = "", *, desk: Host | None = None, **words: str) -> str:
        """Runs the lines with `sudo` on the host, and the others at the desk. Returns the output of the last line.

        `HOST` stands for the host, and each key of `words` for its value.
        """
        umask, output = "", ""
        words = {"HOST": host, **words}
        for written in step.lines():
            line = re.sub(rf"(?<![\w-])({'|'.join(words)})\b", lambda found: words[found[0]], written)
            if line.startswith("umask "):
                umask = f"{line}\n"
            elif line.startswith("sudo systemctl "):
                self._note(host, line)
                self.machines[host].systemctl(line.split()[2:])
            elif "metaq up " in line:
                self.serve(desk or self.deployment.client, line)
            elif "sudo " in line:
                output = self._run(self.machines[host].host, umask + line)
            elif line == PROBE:
                output = self._probe()
            else:
                output = self._run(desk or self.deployment.client, umask + line)
        self.followed.add(step)
        return output

    def follow_at_each(self, step: Step, hosts: Iterable[str] | None = None) -> None:
        for host in hosts or self.nodes:
            self.follow(step, host)

    def read(self, step: Step) -> str:
        """The text of a block that goes into a file, in one line."""
        self.followed.add(step)
        return " ".join(step.lines())

    def edit(self, file: str, pattern: str, replacement: str) -> None:
        """Changes a file on the operator's machine, where a page says so in prose."""
        text, count = re.subn(pattern, replacement, (self.home / file).read_text())
        if not count:
            raise AssertionError(f"{file} has no `{pattern}`")
        (self.home / file).write_text(text)

    def serve(self, host: Host, line: str) -> Child:
        """Starts a line that does not end, as the host's service."""
        self._note(host.name, line)
        server = self.machines[host.name].service = host.start("metaq", ["bash", "-c", line], {"NO_COLOR": "1"})
        server.wait_for("\nready", LIMIT_SECONDS)
        return server

    def _probe(self) -> str:
        """A probe fails if it meets the move of a master. A wrong step fails each attempt."""
        for _ in range(PROBE_ATTEMPTS - 1):
            try:
                return self._run(self.deployment.client, PROBE)
            except RuntimeError as problem:
                print(f"note: the probe is repeated after {' '.join(str(problem).split())}")
                time.sleep(3)
        return self._run(self.deployment.client, PROBE)

    def _run(self, host: Host, line: str) -> str:
        """At a terminal, where the answer to each question is yes."""
        self._note(host.name, line)
        environment = {"HOMES": str(self.deployment.directory), "RELEASE": str(self.release)}
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"y\n" * 10)
        script = f"exec < {os.ttyname(terminal)}; source {STAND_INS}\n{line}"
        shell = host.start("lines", ["bash", "-e", "-o", "pipefail", "-c", script], environment)
        try:
            wait_until(lambda: self._has_ended(shell), LINE_SECONDS, f"`{line}` on {host.name}")
        finally:
            shell.kill()
            os.close(keyboard)
            os.close(terminal)
            output: str = shell.output()
            with self._log.open("a") as log:
                log.write(output)
        if code := shell.wait(0):
            raise RuntimeError(f"`{line}` ended with {code} on {host.name}: {shell.tail()}")
        return output

    def _has_ended(self, shell: Child) -> bool:
        self._expect_no_exit()
        return not shell.alive()

    def _note(self, host: str, line: str) -> None:
        with self._log.open("a") as log:
            print(f"{time.strftime('%H:%M:%S')} {host}$ {line}", file=log)

    # The cluster

    def masters(self) -> dict[str, str | None]:
        """The host of each replica group's master."""
        return {row["broker"]: row["master"] for row in json.loads(self.metaq("cluster", "groups", "--json"))}

    def host_of_master(self, group: str = GROUPS[0]) -> str:
        self.wait(lambda: self.masters().get(group) is not None, f"a master of {group}")
        return str(self.masters()[group])

    @contextlib.contextmanager
    def slowing(self, host: str | None) -> Iterator[None]:
        """Slows the host's node, until `await_elections` or the end of the block."""
        self._slow_host = host
        with self._brake:
            self._slow_down()
            yield

    @contextlib.contextmanager
    def all_in_sync(self) -> Iterator[None]:
        """Slows no host within the block, and first waits for every member to be in its in-sync set."""
        self._brake.close()
        self.await_clean_health()
        yield
        self._slow_down()

    def _slow_down(self) -> None:
        if self._slow_host:
            self._brake.enter_context(self.machines[self._slow_host].slowed())

    def await_elections(self) -> None:
        """Until each replica group has a master. From then on, no host is slowed."""

        def have_masters() -> bool:
            masters = self.masters()
            return bool(masters) and all(masters.values())

        self.wait(have_masters, "a master of each replica group")
        self._brake.close()

    def other_than(self, host: str) -> str:
        return next(name for name in self.nodes if name != host)

    def health(self) -> str:
        """Its output, also if it fails."""
        return self.deployment.client.run("sh", "-c", "metaq cluster health 2>&1 || true")

    def await_health_saying(self, text: str) -> None:
        def says_it() -> bool:
            if text not in (health := self.health()):
                raise RuntimeError(health)
            return True

        self.wait(says_it, f"health to say `{text}`")

    def await_clean_health(self) -> None:
        def is_clean() -> bool:
            rows = json.loads(self.metaq("cluster", "health", "--json"))
            if findings := [row for row in rows if row["state"] != "ok"]:
                raise RuntimeError(findings)
            return True

        self.wait(is_clean, "health without a warning")

    def is_refused(self, *words: str) -> bool:
        with contextlib.suppress(RuntimeError):
            self.metaq(*words)
            return False
        return True

    def wait(self, holds: Callable[[], bool], what: str) -> None:
        """A command that fails meanwhile is tried again."""
        problem = "none"

        def attempt() -> bool:
            nonlocal problem
            self._expect_no_exit()
            try:
                if holds():
                    return True
            except RuntimeError as error:
                problem = str(error)
            time.sleep(1)
            return False

        try:
            wait_until(attempt, LIMIT_SECONDS, what)
        except TimeoutError as late:
            self._note(self.deployment.client.name, f"metaq cluster health\n{self.health()}")
            raise TimeoutError(f"{late}; the last error: {problem}") from None

    def _expect_no_exit(self) -> None:
        for machine in self.machines.values():
            machine.expect_no_exit()
