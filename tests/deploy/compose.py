"""The compose files: `docker compose config` reads them, and each service runs on a test host."""

import contextlib
import json
from functools import partial
from pathlib import Path

from harness.process import Child
from production import conda

from .checks import DEPLOY, WAIT_SECONDS, Checks, Json, eventually, expect, run
from .clients import TOPIC, Clients, Place
from .container import Container
from .site import LOOPBACK, Forward, Site

COMPOSE = "docker-compose=5.5.1"


class Project:
    """Does what an engine does with a file's commands, variables, volumes, names, ports and health checks."""

    def __init__(self, site: Site, binary: Path, file: Path) -> None:
        config = [str(conda.install(COMPOSE) / "docker-compose"), "--file", str(file), "config", "--format=json"]
        self.services: dict[str, Json] = json.loads(run(config))["services"]
        self.containers: dict[str, Container] = {}
        self._processes: dict[str, Child] = {}
        self._site = site
        self._binary = binary

    def up(self) -> None:
        """Creates the containers that are missing, and waits until all are healthy."""
        missing = {name: service for name, service in self.services.items() if name not in self.containers}
        for name, service in missing.items():
            mounts = {volume["target"]: self._site.volume(volume["source"]) for volume in service["volumes"]}
            environment = service.get("environment", {})
            self.containers[name] = Container(name, self._site.add(), self._binary, mounts, environment)
        self._connect()
        for name, service in missing.items():
            self._processes[name] = self.containers[name].start(service["command"])
        for name, service in self.services.items():
            self._processes[name].wait_for("\nready", WAIT_SECONDS)
            form, *command = service["healthcheck"]["test"]
            expect("the form of a health check without a shell", form, "CMD")
            eventually(partial(self.containers[name].exec, *command))

    def kill(self, name: str) -> None:
        self._processes.pop(name).kill()
        self._site.network.remove(self.containers.pop(name).host)
        self._connect()

    def down(self) -> None:
        for name, process in list(self._processes.items()):
            process.stop(int(self.services[name]["stop_grace_period"].removesuffix("s")))
            expect(f"the exit code of {name}", process.wait(0), 0)
            self.kill(name)

    def _connect(self) -> None:
        records = {"inside": [self._site.inside.address]}
        forwards = []
        for name, container in self.containers.items():
            service = self.services[name]
            address = container.host.address
            for alias in [name, *(service["networks"]["default"] or {}).get("aliases", [])]:
                records.setdefault(alias, []).append(address)
            for port in service["ports"]:
                forwards.append(Forward(port["host_ip"], int(port["published"]), [address], port["target"]))
        self._site.publish(records)
        self._site.forward(forwards)


class Run:
    def __init__(self, stack: contextlib.ExitStack, binary: Path, directory: Path, file: str) -> None:
        self.site = Site(stack, directory)
        self.project = Project(self.site, binary, DEPLOY / "compose" / file)
        self.clients = stack.enter_context(Clients())

    def node(self) -> Container:
        return next(iter(self.project.containers.values()))

    def on_host(self, first_port: int) -> list[str]:
        return [f"{LOOPBACK}:{first_port + 10 * number}" for number in range(len(self.project.services))]

    def start(self) -> None:
        self.project.up()
        version = self.node().metaq("--version").split()[1]
        for name, service in self.project.services.items():
            expect(f"the image of {name}", service["image"], f"metaq:{version}")
            self.site.expect_hidden(name)
        self.node().metaq("topic", "create", TOPIC, "--queues=2")

    def open_consoles(self) -> None:
        for address in self.on_host(8082):
            topics = self.site.outside.run("curl", "-fsS", "--noproxy", "*", f"http://{address}/api/v1/topics")
            expect(f"the console at {address} lists the topic", TOPIC in topics, True)

    def exchange(self) -> None:
        """With the addresses of deploy/compose.md."""
        inside = Place(self.site.inside, ";".join(f"{name}:9876" for name in self.project.services), "metaq:8081")
        outside = Place(self.site.outside, ";".join(self.on_host(9876)), ";".join(self.on_host(8081)))
        self.clients.start(self.node(), inside)
        self.clients.start(self.node(), outside)
        self.clients.exchange()

    def kill_master(self) -> None:
        self.project.kill(self.node().master_host())
        self.clients.exchange()
        self.project.up()

    def recreate(self) -> None:
        self.clients.close()
        self.project.down()
        self.project.up()
        eventually(lambda: self.clients.expect_stored(self.node(), groups=1))

    def checks(self, faults: Checks) -> Checks:
        return [
            ("becomes-healthy", self.start),
            ("console-on-the-host", self.open_consoles),
            ("clients-inside-and-outside", self.exchange),
            *faults,
            ("down-and-up-keeps-messages", self.recreate),
        ]


def one_node(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    return Run(stack, binary, directory, "compose.yaml").checks([])


def three_nodes(stack: contextlib.ExitStack, binary: Path, directory: Path) -> Checks:
    three = Run(stack, binary, directory, "three-nodes.yaml")
    return three.checks([("killed-master", three.kill_master)])
