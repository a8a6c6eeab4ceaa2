"""Apache's proxy in front of a metaq broker, and a folder of Apache's broker with messages in flight."""

import json
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from .. import remoting
from ..cluster import START_SECONDS, ApacheBroker, MetaqBroker, MetaqNameServer, Node, java_argv
from ..process import free_port, wait_until
from ..report import Report
from ..security.apache import INNER
from ..security.scene import ACL_2, ADMIN, Cli, secret
from . import messages
from .agent import Agent, Message
from .scene import SETTINGS, Check, Scene, Site, bodies, expect_equal, expect_refusal, expect_whole, play

SEGMENT = {"mappedFileSizeCommitLog": 64 << 20}
PROXY_ACL_2 = {
    "authenticationEnabled": True,
    "authenticationMetadataProvider": "org.apache.rocketmq.proxy.auth.ProxyAuthenticationMetadataProvider",
    "authorizationEnabled": True,
    "authorizationMetadataProvider": "org.apache.rocketmq.proxy.auth.ProxyAuthorizationMetadataProvider",
    "enableAclRpcHookForClusterMode": True,
    **INNER,
}


class ApacheProxy(Node):
    """In cluster mode. It has no setting for the address to listen on, and listens on all."""

    def __init__(self, classpath: str, directory: Path, nameserver: str):
        super().__init__("apache-proxy", directory)
        self.classpath = classpath
        self.endpoint = f"127.0.0.1:{free_port()}"
        self.settings = {
            "rocketMQClusterName": "DefaultCluster",
            "proxyMode": "cluster",
            "namesrvAddr": nameserver,
            "grpcServerPort": int(self.endpoint.split(":")[1]),
            "remotingListenPort": free_port(),
            "localServeAddr": "127.0.0.1",
            "remotingAccessAddr": "127.0.0.1",
        }

    def argv(self) -> list[str]:
        conf = self.directory / "proxy.json"
        conf.write_text(json.dumps(self.settings))
        main = "org.apache.rocketmq.proxy.ProxyStartup"
        return java_argv(self.classpath, self.directory, main, "-pc", conf, heap="512m")

    def wait_ready(self) -> None:
        self.child.wait_for("startup successfully", START_SECONDS)


def run(report: Report, group: str, binary: Path, classpath: str, partner: Agent, directory: Path) -> None:
    with Agent("java", directory) as agent:
        with ExitStack() as stack:
            nameserver = started(stack, MetaqNameServer(binary, directory / "proxy/nameserver"))
            broker = started(stack, MetaqBroker(binary, directory / "proxy/broker", [nameserver.address], **SETTINGS))
            proxy = started(stack, ApacheProxy(classpath, directory / "proxy/proxy", nameserver.address))
            site = Site(proxy.endpoint, nameserver.address, [broker.address])
            play(report, group, "proxy", site, [agent], partner, messages.COMMON)
        with ExitStack() as stack:
            nameserver = started(stack, MetaqNameServer(binary, directory / "acl/nameserver"))
            settings = {**ACL_2, **INNER, "secretsForInnerClients": "true"}
            broker = started(stack, MetaqBroker(binary, directory / "acl/broker", [nameserver.address], **settings))
            proxy = ApacheProxy(classpath, directory / "acl/proxy", nameserver.address)
            proxy.settings.update(PROXY_ACL_2)
            site = Site(started(stack, proxy).endpoint, nameserver.address, [broker.address])
            play(report, group, "proxy", site, [agent], partner, [logins(Cli(binary, nameserver.address, ADMIN))])
        with ExitStack() as stack:
            folder = Folder(binary, classpath, agent, partner, directory / "folder", stack)
            checks = [
                ("folder-apache-has-messages-in-flight", folder.fill),
                ("folder-metaq-repeats-only-the-unacknowledged", folder.open),
                ("folder-restart-repeats-nothing", folder.reopen),
            ]
            report.run_in_turn("metaq", group, checks)


def started(stack: ExitStack, node: Node) -> Node:
    stack.callback(node.kill)
    return node.start()


def logins(admin: Cli) -> Check:
    def logins_at_apache(scene: Scene) -> None:
        """The proxy checks signatures and rights itself, with what the broker tells it of each user."""
        topic = scene.topic
        admin.run("topic", "create", topic, "--queues", "1", "--type", "normal")
        admin.run("group", "create", scene.group)
        for user, *rights in [("writer", "Pub", "Topic:T_*"), ("reader", "Sub", "Topic:T_*", "Group:G_*")]:
            admin.create_user(user)
            admin.run("acl", "grant", user, *rights)
        writer, reader = ({"user": user, "secret": secret(user)} for user in ("writer", "reader"))
        sent = scene.start("producer", **writer).send(topic, "kept")
        expect_refusal("40100", lambda: scene.start("producer", user="writer", secret="wrong").send(topic, "refused"))
        denied = f"no permission|{messages.NO_SETTINGS}"
        expect_refusal(denied, lambda: scene.start("producer", **reader).send(topic, "refused"))
        expect_whole(scene.start("simple", **reader).take(1), [sent])
        expect_equal(admin.bodies(topic), ["kept"], "the topic")

    return logins_at_apache


class Folder:
    """The Java SDK consumes through Apache's proxy and broker, then from metaq on the same folder."""

    def __init__(self, binary: Path, classpath: str, agent: Agent, partner: Agent, directory: Path, stack: ExitStack):
        self.nameserver = MetaqNameServer(binary, directory / "nameserver")
        nameservers, port = [self.nameserver.address], free_port()
        self.apache = ApacheBroker(classpath, directory / "apache", nameservers, **SEGMENT)
        self.proxy = ApacheProxy(classpath, directory / "proxy", self.nameserver.address)
        self.metaq = MetaqBroker(binary, directory / "metaq", nameservers, grpcServerPort=port, **SEGMENT)
        self.metaq.address, self.metaq.store = self.apache.address, self.apache.store
        self.metaq.settings["listenPort"] = self.apache.settings["listenPort"]
        self.endpoint = f"127.0.0.1:{port}"
        self.stack = stack
        site = Site(self.proxy.endpoint, self.nameserver.address, [self.apache.address])
        self.scene = stack.enter_context(Scene(site, agent, partner, "folder"))
        self.due: list[Message] = []

    def fill(self) -> None:
        for node in (self.nameserver, self.apache, self.proxy):
            started(self.stack, node)
        scene = self.scene
        topic = scene.make_topic("NORMAL")
        scene.make_group()
        producer, consumer = scene.start("producer"), scene.start("simple")

        # Three go to Apache's retry topic, and are received from there; one is acknowledged.
        for i in range(3):
            producer.send(topic, f"retried {i}")
        for message in consumer.take(3, ack=False):
            consumer.change(message, 1)
        retried = consumer.take(3, ack=False)
        consumer.ack(retried[0])

        for i in range(20):
            producer.send(topic, f"m{i}")
        taken = consumer.take(20, ack=False)
        for message in taken[:4]:
            consumer.change(message, 50)
        for message in taken[::2]:
            consumer.ack(message)
        self.due = retried[1:] + taken[1::2] + [producer.send(topic, f"unread {i}") for i in range(5)]
        for client in (producer, consumer):
            scene.close(client)
        self.proxy.kill()
        self.apache.stop()
        gone = lambda: not remoting.broker_addresses(self.nameserver.address)  # noqa: E731
        wait_until(gone, START_SECONDS, "Apache's broker to leave the NameServer")

    def open(self) -> None:
        started(self.stack, self.metaq)
        self.scene.site = replace(self.scene.site, endpoint=self.endpoint)
        consumer = self.scene.start("simple")
        got = consumer.take(len(self.due))
        expect_equal(sorted(bodies(got + consumer.receive(32))), sorted(bodies(self.due)), "bodies")
        expect_equal({message["topic"] for message in got}, {self.scene.topic}, "topics")
        self.scene.await_settled()
        self.scene.close(consumer)

    def reopen(self) -> None:
        """Apache's check points are still in the folder, and must not be read again."""
        self.metaq.kill()
        self.metaq.start()
        self.scene.start("producer").send(self.scene.topic, "new")
        consumer = self.scene.start("simple")
        expect_equal(bodies(consumer.take(1) + consumer.receive(32)), ["new"], "bodies")
        self.scene.await_settled()
