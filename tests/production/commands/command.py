"""Runs a `metaq` command to its end, or kills it half-way. Its output goes to `client/commands.log`."""

import os
import signal
import time
from collections.abc import Callable, Sequence

from harness.process import Child

from ..deployment import LIMIT_SECONDS, Deployment

COMMAND_SECONDS = 3 * LIMIT_SECONDS
# A quick command runs in slices, and the servers get some time to act on each slice's requests.
SLICE_SECONDS = 0.001
BETWEEN_SLICES_SECONDS = 0.004


class Command:
    def __init__(self, deployment: Deployment, words: Sequence[str]) -> None:
        self._deployment = deployment
        self._argv = ["metaq", *words]
        self._line = f"`{' '.join(self._argv)}`"

    def run(self) -> None:
        began = time.monotonic()
        child = self._start()
        if (code := child.wait(COMMAND_SECONDS)) != 0:
            outcome = f"ran for over {COMMAND_SECONDS} s" if code is None else f"ended with {code}"
            raise AssertionError(f"{self._line} {outcome}: {child.tail()}")
        print(f"  {self._line} took {time.monotonic() - began:.0f} s")

    def kill_when(self, is_half_way: Callable[[], bool]) -> None:
        """For a command that waits at that point."""
        self._kill(is_half_way, lambda _: time.sleep(1))

    def kill_at_first_change(self) -> None:
        """Kills it as soon as a server's audit log has a change, however quick the command is."""

        def changes() -> int:
            nodes = self._deployment.nodes.values()
            return sum(node.child.output().count('administrative change user="admin"') for node in nodes if node.child)

        def run_a_slice(child: Child) -> None:
            os.kill(child.pid, signal.SIGCONT)
            time.sleep(SLICE_SECONDS)
            os.kill(child.pid, signal.SIGSTOP)
            time.sleep(BETWEEN_SLICES_SECONDS)

        before = changes()
        self._kill(lambda: changes() > before, run_a_slice)

    def _kill(self, is_half_way: Callable[[], bool], let_run: Callable[[Child], None]) -> None:
        child = self._start()
        deadline = time.monotonic() + COMMAND_SECONDS
        while child.alive() and not is_half_way():
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self._line} did not get half-way: {child.tail()}")
            let_run(child)
        child.kill()
        if (code := child.wait(0)) != -signal.SIGKILL:
            raise AssertionError(f"{self._line} ended with {code} before it was killed: {child.tail()}")

    def _start(self) -> Child:
        return self._deployment.client.start("commands", self._argv)
