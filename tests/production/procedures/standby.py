"""docs/standby.md, over a link with a round trip of 200 ms and 1 % loss."""

import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ..deployment import BUCKET_HOST, NODES, SERVICE
from ..long_link import LongLink, Quality
from ..ordered_traffic import ORDERED, PLAIN
from ..replica_groups import ReplicaGroups
from . import guide, recovery
from .guide import CHANGE_BALANCER, INSTALL_BALANCER, INSTALL_NODE
from .operator import GROUPS, SPARE_HOSTS, Operator
from .pages import Step, steps
from .procedure import Procedure, State
from .recovery import REHEARSE, START_EMPTY

PAGE = "standby.md"
START = CERTIFICATES, START_STANDBY = steps(PAGE, "Start it", "for host", "sudo sed")
WATCH = LIST, ASK_ITSELF, FORGET = steps(
    PAGE, "Watch it", "metaq standby list", "metaq cluster health", "metaq standby forget"
)
TAKE_OVER = RECOVER, CONNECT, CHECK = steps(PAGE, "Take over", "sed", "metaq context create", "metaq cluster health")
(ARCHIVE,) = steps(PAGE, "A rehearsal", "umask")
MOVE = CLOSE, MOVE_ASIDE = steps(PAGE, "A planned move", "metaq cluster config set", "sudo mv")


@dataclass(frozen=True)
class Site:
    nodes: Sequence[str]
    balancer: str

    @property
    def standby(self) -> str:
        return self.nodes[0]

    @property
    def hosts(self) -> list[str]:
        return [*self.nodes, self.balancer]


FIRST, SECOND = Site(NODES, SERVICE), Site(list(SPARE_HOSTS), "mq2")
STANDBY = SECOND.standby
# The page's words for the way home.
EXCHANGED = dict(zip([*FIRST.nodes, *SECOND.nodes], [*SECOND.nodes, *FIRST.nodes], strict=True))
QUALITY = Quality(round_trip_ms=200, loss_percent=1)
# A standby that is no further behind has caught up.
CAUGHT_UP_MS = 5_000
# The first site works for so long without its link before it is lost.
LAST_SECONDS = 8
TIMED, RESTING = "Timed", "resting"


def set_up(operator: Operator) -> None:
    """Gives a cluster that is set up by the guide a bucket and a standby."""
    operator.add_machine(SECOND.balancer, 101)
    operator.link = LongLink(operator.deployment.network, FIRST.hosts, SECOND.hosts, QUALITY)
    guide.back_up_to_a_bucket(operator)
    operator.follow(CERTIFICATES)
    operator.follow(INSTALL_NODE, STANDBY)
    guide.give_bucket_key(operator, STANDBY)
    operator.follow(START_STANDBY, STANDBY)
    _await_caught_up(operator)


def watch(operator: Operator) -> None:
    """Through an election and a cut. Then the standby is removed, and started again."""
    link, machine = _link(operator), operator.machines[STANDBY]
    operator.follow(LIST)
    operator.follow(ASK_ITSELF)

    lost = operator.host_of_master()
    operator.machines[lost].kill()
    operator.traffic.await_sends()
    _await_caught_up(operator)
    operator.machines[lost].start()
    operator.await_clean_health()

    link.cut()
    operator.await_health_saying("it has been silent for")
    operator.traffic.await_working()
    for site, copies in {"first": _copies(operator), "second": _copies(operator, f"{STANDBY}:9876")}.items():
        if len(copies) != len(GROUPS) or any(it["state"] != "silent" or it["behindMillis"] < 30_000 for it in copies):
            raise AssertionError(f"the {site} site does not show the cut: {copies}")
    if not all(copy["behindBytes"] for copy in _copies(operator)):
        raise AssertionError(f"the first site does not show the bytes that the standby lacks: {_copies(operator)}")
    link.repair()
    _await_caught_up(operator)
    operator.await_clean_health()

    machine.stop()
    operator.await_health_saying(f"metaq standby forget {STANDBY}")
    operator.follow(FORGET)
    operator.await_clean_health()
    if copies := _copies(operator):
        raise AssertionError(f"the cluster still expects the standby: {copies}")
    machine.start()
    _await_caught_up(operator)
    _expect_no_connection_to_standby(operator)


def rehearse(operator: Operator) -> None:
    """The copy can reach both sites and the bucket."""
    operator.add_machine("trial", 7)
    owed = {send.body for send in operator.traffic.acknowledged[PLAIN]}
    _await_caught_up(operator)
    epochs = _epochs(operator)
    operator.follow(ARCHIVE, STANDBY)
    recovery.rehearse_with(operator, STANDBY, "trial", owed)
    _await_caught_up(operator)
    _check_bucket(operator)
    if (now := _epochs(operator)) != epochs:
        raise AssertionError(f"the first site has had an election: from {epochs} to {now}")


def take_over(operator: Operator) -> None:
    """The link fails first, so the consumers are ahead of the standby. Then the first site loses its power."""
    network, traffic = operator.deployment.network, operator.traffic
    offsets = _leave_things_to_keep(operator)
    _await_caught_up(operator)
    _link(operator).cut()
    cut = time.time()
    time.sleep(LAST_SECONDS)
    for host in FIRST.hosts:
        network.separate(host, ["client"])
    for host in FIRST.hosts:
        operator.machines[host].kill()
    lost = time.time()
    whole = lost - max(copy["behindMillis"] for copy in _copies(operator, f"{STANDBY}:9876")) / 1000
    if not cut - 2 * CAUGHT_UP_MS / 1000 < whole < cut + 1:
        raise AssertionError(f"the standby says that it has all up to {whole - cut:+.1f} s from the cut")

    _start_second_site(operator)
    operator.follow(CHECK)
    _install_second_balancer(operator)
    named = time.time()
    traffic.await_sends()
    print(f"  all producers send {time.time() - named:.0f} s after the balancer's probe")
    traffic.excuse_losses(whole, lost)
    traffic.check_log()
    gone = {send.body for send in traffic.acknowledged[PLAIN] if send.is_lost}
    if not gone:
        raise AssertionError("the cut has lost no send, so no consumer was ahead of the new log")
    traffic.await_consumers()
    print(f"  all consumers have caught up after {time.time() - named:.0f} s; {len(gone)} plain sends are lost")
    _check_things_are_kept(operator, offsets)
    _let_first_site_return(operator, gone)


def move_and_return(operator: Operator) -> None:
    offsets = _leave_things_to_keep(operator)
    _leave(operator, FIRST, SECOND)
    _start_second_site(operator)
    operator.follow(CHECK)
    _install_second_balancer(operator)
    operator.traffic.await_working()
    operator.traffic.check_log()
    _expect_no_connection_to_standby(operator)

    _link(operator).refuse_connections_from(STANDBY)
    operator.follow_at_each(MOVE_ASIDE, FIRST.nodes)
    _follow_towards(operator, FIRST, START_STANDBY)
    _await_caught_up(operator)
    _leave(operator, SECOND, FIRST)
    _follow_towards(operator, FIRST, RECOVER)
    operator.follow_at_each(START_EMPTY, FIRST.nodes[1:])
    _connect(operator, FIRST)
    operator.follow(CHECK)
    operator.deployment.point_service_name_at(FIRST.balancer)
    operator.follow(CHANGE_BALANCER, FIRST.balancer)
    _check_things_are_kept(operator, offsets)
    _check_bucket(operator)
    _expect_no_connection_to_standby(operator)


def _follow_towards(operator: Operator, site: Site, step: Step) -> None:
    """Runs a step of the way to this site."""
    operator.follow(step, site.standby, desk=None, **(EXCHANGED if site is FIRST else {}))


def _leave(operator: Operator, site: Site, target: Site) -> None:
    _follow_towards(operator, target, CLOSE)
    for host in site.nodes:
        operator.machines[host].stop()


def _start_second_site(operator: Operator) -> None:
    operator.follow(RECOVER, STANDBY)
    for host in SECOND.nodes[1:]:
        guide.install_node(operator, host)
    _connect(operator, SECOND)


def _connect(operator: Operator, site: Site) -> None:
    operator.nodes = list(site.nodes)
    _follow_towards(operator, site, CONNECT)
    operator.await_elections()


def _install_second_balancer(operator: Operator) -> None:
    operator.deployment.point_service_name_at(SECOND.balancer)
    operator.follow(INSTALL_BALANCER, SECOND.balancer, mq=SECOND.balancer)


def _let_first_site_return(operator: Operator, lost: set[str]) -> None:
    """It can reach the second site and the bucket, and takes sends. Meanwhile nothing else can write to the bucket."""
    network, link = operator.deployment.network, _link(operator)
    there = ["--context", "prod", "-n", ";".join(f"{host}:9876" for host in FIRST.nodes)]
    epochs = _epochs(operator)
    network.heal()
    network.separate(BUCKET_HOST, SECOND.nodes)
    link.repair()
    link.refuse_connections_from(None)
    time.sleep(2)
    objects = _objects(operator)

    for host in FIRST.nodes:
        operator.machines[host].launch()
    operator.machines[FIRST.balancer].systemctl(["restart", "haproxy"])
    operator.wait(lambda: lost <= _bodies(operator, PLAIN, *there), "the first site to serve the lost messages")
    for group in GROUPS:
        send = ["send", PLAIN, "stray", "--queue", f"{group}/0", *there]
        operator.wait(lambda: not operator.is_refused(*send), f"the old {group} to take a send")  # noqa: B023
    if not operator.is_refused("tier", "flush", *there):
        raise AssertionError("the first site has made a backup")
    operator.traffic.await_working()
    for host in FIRST.nodes:
        operator.machines[host].stop()

    if changed := objects ^ _objects(operator):
        raise AssertionError(f"the first site has changed the bucket: {sorted(changed)}")
    if (lost | {"stray"}) & _bodies(operator, PLAIN):
        raise AssertionError("the second site has got messages from the first")
    if (now := _epochs(operator)) != epochs:
        raise AssertionError(f"the second site has had an election: from {epochs} to {now}")
    network.heal()
    _check_bucket(operator)


def _leave_things_to_keep(operator: Operator) -> list[str]:
    """A setting, a timed message, and a consumer group without members. Returns that group's offsets."""
    recovery.change_a_setting(operator)
    operator.metaq("topic", "create", TIMED, "--type", "delay")
    operator.metaq("send", TIMED, "due", "--delay", "60s")
    operator.metaq("group", "create", RESTING)
    operator.metaq("group", "reset", RESTING, ORDERED, "--to", "end", "--yes")
    return _offsets(operator)


def _check_things_are_kept(operator: Operator, offsets: list[str]) -> None:
    recovery.check_the_setting(operator)
    operator.wait(lambda: "due" in _bodies(operator, TIMED), "the timed message")
    if (now := _offsets(operator)) != offsets:
        raise AssertionError(f"a group's offsets have changed from {offsets} to {now}")


def _await_caught_up(operator: Operator) -> None:
    """Until the standby has all that the cluster has now, and is close behind."""
    began = time.time()

    def has_caught_up() -> bool:
        allowed_ms = min((time.time() - began) * 1000, CAUGHT_UP_MS)
        copies = _copies(operator)
        lags = [copy[key] for copy in copies for key in ("behindMillis", "offsetsBehindMillis")]
        if len(copies) != len(GROUPS) or None in lags or max(lags) > allowed_ms:
            raise RuntimeError(copies)
        return True

    operator.wait(has_caught_up, "the standby to catch up")


def _check_bucket(operator: Operator) -> None:
    operator.wait(lambda: bool(operator.metaq("tier", "flush", "--json")), "a backup")
    operator.metaq("tier", "check")


def _expect_no_connection_to_standby(operator: Operator) -> None:
    if attempts := _link(operator).refused_connections():
        raise AssertionError(f"the cluster has tried {attempts} times to connect to its standby's site")


def _link(operator: Operator) -> LongLink:
    assert operator.link
    return operator.link


def _copies(operator: Operator, asked: str | None = None) -> list[dict[str, Any]]:
    connection = ["--context", "prod", "-n", asked] if asked else []
    return list(json.loads(operator.metaq("standby", "list", "--json", *connection)))


def _bodies(operator: Operator, topic: str, *connection: str) -> set[str]:
    return set(operator.metaq("tail", topic, "--from", "begin", "--format", "{body}", *connection).splitlines())


def _offsets(operator: Operator) -> list[str]:
    return sorted(operator.metaq("group", "lag", RESTING, "--format", "{broker}/{queue} {committed}").splitlines())


def _epochs(operator: Operator) -> list[str]:
    """Once the controllers have no reason to move a master."""
    ReplicaGroups(operator.deployment).await_spread()
    return sorted(set(operator.metaq("cluster", "list", "--format", "{broker} {epoch}").splitlines()))


def _objects(operator: Operator) -> set[tuple[str, int]]:
    """The name of each object in the bucket, and when it was written."""
    assert operator.bucket
    return {(str(file), file.stat().st_mtime_ns) for file in operator.bucket.data.rglob("*") if file.is_file()}


PROCEDURES = [
    Procedure("standby-watch", watch, WATCH, finds=State.WITH_STANDBY, leaves=State.WITH_STANDBY),
    Procedure("standby-rehearsal", rehearse, [ARCHIVE, REHEARSE], finds=State.WITH_STANDBY, leaves=State.WITH_STANDBY),
    Procedure("standby-take-over", take_over, TAKE_OVER, State.WITH_STANDBY, leaves=None, slowed=[STANDBY]),
    Procedure("standby-move", move_and_return, [START_STANDBY, *TAKE_OVER, *MOVE], State.WITH_STANDBY, leaves=None),
]
