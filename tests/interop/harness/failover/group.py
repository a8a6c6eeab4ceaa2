"""The checks of the group `failover`."""

from functools import partial
from pathlib import Path

from ..drivers import Driver
from ..mqadmin import MqAdmin
from ..report import Report
from .java import PAUSE_MAX_SECONDS, POLL_SECONDS, Scene
from .tools import Tools
from .trio import Member, Trio


def run(report: Report, binary: Path, classpath: str, java: Driver, directory: Path, full: bool) -> None:
    check = partial(report.run, "metaq", "failover")
    with Trio(binary, directory / "default").running() as trio:
        scene = Scene(trio, java, directory)
        for name, fault in [("kill-and-restart", Member.kill), ("pause-and-resume", Member.pause)]:
            check(name, partial(scene.master_returns, name, fault))
        check("switch-over", partial(scene.switch_over, "switch-over"))
        if full:
            check("stop-and-restart", partial(scene.master_returns, "stop-and-restart", Member.stop))
            check("dead-address", partial(scene.master_stays_dead, "dead-address", POLL_SECONDS))
        with MqAdmin(classpath, directory / "mqadmin") as admin:
            for name, action in Tools(trio, admin).checks().items():
                check(f"mqadmin-{name}", action)
    with Trio(binary, directory / "standby", {"standbyRoutes": "true"}).running() as trio:
        scene = Scene(trio, java, directory)
        check("standby-route", partial(scene.master_stays_dead, "standby-route", PAUSE_MAX_SECONDS))
