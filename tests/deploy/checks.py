"""What the cases share: running commands, waiting, and comparing."""

import shlex
import subprocess
import time
from collections.abc import Callable, Sequence
from typing import Any

from harness import toolchain
from harness.sdk.agent import Failed

DEPLOY = toolchain.REPOSITORY / "deploy"
INPUTS = toolchain.REPOSITORY / "tests/deploy/inputs"
# Enough for a debug build on busy cores.
WAIT_SECONDS = 240
COMMAND_SECONDS = 660

# Named steps, each of which builds on the one before it.
Checks = list[tuple[str, Callable[[], object]]]
Json = dict[str, Any]


def run(argv: Sequence[str], stdin: str = "") -> str:
    done = subprocess.run(argv, input=stdin, capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False)
    if done.returncode != 0:
        raise RuntimeError(done.stderr.strip() or done.stdout or f"`{shlex.join(argv[-4:])}` failed")
    return done.stdout


def eventually[T](action: Callable[[], T]) -> T:
    """Repeats the action until it raises nothing."""
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            return action()
        except (AssertionError, Failed, RuntimeError, TimeoutError):
            if time.monotonic() > deadline:
                raise
        time.sleep(1)


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise AssertionError(f"{what}: expected {expected!r}, found {found!r}")


def refused(words: str, action: Callable[..., object], *arguments: str) -> None:
    """The action has to fail with an error that has these words."""
    try:
        action(*arguments)
    except RuntimeError as error:
        if words not in str(error):
            raise AssertionError(f"the error for {arguments} lacks {words!r}: {error}") from None
    else:
        raise AssertionError(f"{arguments} was not refused")
