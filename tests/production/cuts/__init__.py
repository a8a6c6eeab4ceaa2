"""Single cut links behind the balancer: clients go on, health names the link, and `may-stop` tells the truth."""

import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from harness.report import Report

from .. import figures
from ..deployment import NODES, SERVICE, Plan, hosts_for
from ..load import Load, Shape
from . import clients
from .cluster import Cluster
from .rows import BROKERS, CLIENT_PORTS, FIRST, GRPC_PORT, PARTS, ROWS, SMALL_PACKET_BYTES, Row

TARGET = "production"
# Each message needs a large packet.
BODY_BYTES = 2000
# The rows place the masters.
SETTINGS = {"spreadMasters": "false"}


def play(names: list[str], plan: Plan, report: Report, directory: Path) -> None:
    outcomes = []
    for series, groups in {"one": 1, "three": 3}.items():
        if rows := {name: ROWS[name] for name in names if len(ROWS[name].masters) == groups}:
            its_plan = replace(plan, groups=groups, settings={**SETTINGS, **plan.settings})
            outcomes += _play_series(series, rows, its_plan, report, directory / series)
    print(f"\n{figures.by_case(outcomes)}\n")


def _play_series(
    series: str, rows: Mapping[str, Row], plan: Plan, report: Report, directory: Path
) -> list[figures.Outcome]:
    """Plays the rows in turn, on one deployment and under one load."""
    brokers = BROKERS[: plan.groups]
    shape = Shape(plan.groups, sends_per_second=4, body_bytes=BODY_BYTES, spread_seconds=0, brokers=brokers)
    with hosts_for(plan, directory) as deployment, Load(deployment, shape) as load:
        if not report.run(TARGET, series, "starts", deployment.start, load.start):
            return []
        timelines = {}
        for name, row in rows.items():
            began = time.monotonic()
            if not (timeline := Trial(name, row, load, report).play()):
                break
            timelines[name] = timeline
            print(f"{name} took {time.monotonic() - began:.0f} s")
        for name in rows:
            if name not in timelines:
                report.fail(TARGET, name, "all", "not run, since the cluster or its clients did not get ready")

        load.stop_sending()
        report.run(TARGET, series, "all-consumed", load.await_consumers)
        figures.log_failures(load)
        lost: list[str] = []

        def read_back() -> None:
            acknowledged, lost[:] = load.read_back()
            if lost:
                raise AssertionError(f"{len(lost)} of {acknowledged} acknowledged messages are lost: {lost[:10]}")

        report.run(TARGET, series, "nothing-lost", read_back)
        return [_outcome(name, timeline, load, set(lost)) for name, timeline in timelines.items()]


def _outcome(name: str, timeline: figures.Timeline, load: Load, lost: set[str]) -> figures.Outcome:
    rows = []
    acknowledged: set[str] = set()
    for pair in load.pairs:
        owed = {label: at for label, at in load.owed(pair).items() if timeline.fault < at < timeline.end}
        rows.append(figures.measure(pair, owed, timeline))
        acknowledged.update(owed)
    return figures.Outcome(name, rows, len(acknowledged), len(acknowledged & lost))


class Trial:
    """One row."""

    def __init__(self, name: str, row: Row, load: Load, report: Report) -> None:
        self.name = name
        self.row = row
        self.load = load
        self.report = report
        self.deployment = load.deployment
        self.cluster = Cluster(load.deployment)
        # The hosts at the ends of the cut.
        self._ends: list[str] = []
        self._judged_until = 0.0

    def play(self) -> figures.Timeline | None:
        """Returns nothing if the cut could not begin."""
        if not self._check("is-ready", self._arrange):
            return None
        fault = self._judged_until = time.time()
        self._cut()
        self._check("health-names-it", partial(self.cluster.await_cut_links, self._ends))
        self._check("clients-go-on", self._judge_clients, partial(clients.check_new_producer, self.load))
        self._check("given-up-is-reset", self._check_nothing_lingers)
        self._check("may-stop", self._ask_about_each_host)
        for host in self._ends:
            if host != SERVICE and not self._check(f"stop-of-{host}", partial(self._stop_if_allowed, host)):
                break

        repair = time.time()
        deployment = self.deployment
        self._check("heals", deployment.heal, deployment.await_whole, self._judge_clients, self.cluster.await_cut_links)
        return figures.Timeline(fault, repair, time.time())

    def _check(self, check: str, *actions: Callable[[], object]) -> bool:
        passed: bool = self.report.run(TARGET, self.name, check, *actions)
        return passed

    def _arrange(self) -> None:
        """Connections stay where earlier rows have driven them, and there this cut might not touch them.

        So the balancer restarts while the first node has all masters, and all clients connect to that node.
        """
        self.deployment.await_whole()
        hosts = {SERVICE: SERVICE, **dict(zip(PARTS, self.cluster.nodes_from_leader(), strict=True))}
        self._ends = [hosts[end] for end in self.row.cut.ends]
        masters = {broker: hosts[part] for broker, part in zip(BROKERS, self.row.masters, strict=False)}

        gathered = dict.fromkeys(masters, hosts[FIRST])
        self.cluster.place_masters(gathered)
        self.deployment.restart_balancer()
        clients.await_progress(self.load)
        if masters != gathered:
            self.cluster.place_masters(masters)
            clients.await_progress(self.load)
        self.cluster.await_cut_links()
        print(f"  the masters are on {', '.join(masters.values())}")

    def _cut(self) -> None:
        network, cut = self.deployment.network, self.row.cut
        source, target = self._ends
        print(f"  the cut between {source} and {target} begins at {figures.clock(time.time())}")
        if cut.port:
            network.block_port(source, target, cut.port)
            return
        match = f"ip length > {SMALL_PACKET_BYTES}" if cut.spares_small else "ether type ip"
        network.drop(source, target, match)
        if not cut.is_one_way:
            network.drop(target, source, match)

    def _check_nothing_lingers(self) -> None:
        """The kernel would deliver what a closed connection has left unsent after the repair, behind later sends."""
        closed = ["state", "fin-wait-1", "state", "closing", "state", "last-ack"]
        ports = " or ".join(f"dport = :{port}" for port in (*CLIENT_PORTS.values(), GRPC_PORT))
        for host in self._ends:
            sockets = self.deployment.network.hosts[host].run("ss", "-tnH", *closed, f"( {ports} )").splitlines()
            # The third column has the unacknowledged bytes. Only a message has so many.
            if lingering := [socket for socket in sockets if int(socket.split()[2]) >= BODY_BYTES]:
                raise AssertionError(f"{host} still sends on connections that it has given up: {lingering}")

    def _judge_clients(self) -> None:
        """Judges the time since the last judgement, so that no part of the row is left out."""
        start = self._judged_until
        try:
            clients.await_progress(self.load)
        finally:
            self._judged_until = time.time()
        clients.check_pauses(self.load, start, self._judged_until)

    def _ask_about_each_host(self) -> None:
        # The ends come first: once they may stop, only the cut can be the reason for an objection.
        for host in NODES:
            if host in self._ends and self.row.ends_have_to_be_stoppable():
                self.cluster.await_may_stop(host)
        if allowed := [host for host in NODES if host not in self._ends and self.cluster.may_stop(host)]:
            raise AssertionError(f"`may-stop` says yes for {' and '.join(allowed)}, beside the cut")

    def _stop_if_allowed(self, host: str) -> None:
        if self.row.ends_have_to_be_stoppable():
            self.cluster.await_may_stop(host)
        elif not self.cluster.may_stop(host):
            return
        trusted_before = len(self.deployment.trusted_members())
        node = self.deployment.nodes[host]
        print(f"  {host} stops at {figures.clock(time.time())}")
        if self.deployment.plan.groups > 1:
            self.deployment.metaq("cluster", "vacate", host)
        node.stop()
        self._judge_clients()
        node.start(self.deployment.plan.binary)
        # Otherwise it may not reach the leader or a master, and then rejoins only after the repair.
        if self.row.ends_have_to_be_stoppable():
            self.deployment.await_master(lambda _, trusted: trusted >= trusted_before, f"{host} to be in sync again")
