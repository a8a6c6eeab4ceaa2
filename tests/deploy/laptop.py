"""What the files for development promise on a small machine."""

from .checks import expect
from .engine import DockerContainer

VOLUME_BYTES_MAX = 200 << 20
# The default `start_interval` of Docker 25, in nanoseconds as all times of a health check.
START_INTERVAL = 5 * 10**9
RECOVERY_TIME = 300 * 10**9


def expect_small_volume(node: DockerContainer) -> None:
    taken = node.volume_bytes()
    if taken > VOLUME_BYTES_MAX:
        raise AssertionError(f"the volume of {node.name} takes {taken >> 20} MiB")


def expect_early_health_check(node: DockerContainer) -> None:
    """Reads the check as the engine has merged it with the image's. Docker 25 checks less often in a start period."""
    check = node.inspect()["Config"]["Healthcheck"]
    expect("the start period ends before the first check", check["StartPeriod"] < check["Interval"], True)
    expect("the first check comes before that of a start period", check["Interval"] < START_INTERVAL, True)
    expect("a long recovery has its time", check["Interval"] * check["Retries"] >= RECOVERY_TIME, True)
