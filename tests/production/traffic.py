"""What all traffic of foreign clients shares: its senders, and the ledger's judgement of its consumers."""

import contextlib
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable

from harness.ledger import Ledger, Phase, Send
from harness.process import wait_until

from .deployment import LIMIT_SECONDS, Deployment

# The acknowledged sends that each consumer group has to get.
type Owed = dict[str, list[Send]]


def in_background(action: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=action, args=arguments, daemon=True)
    thread.start()
    return thread


class Traffic(contextlib.ExitStack, ABC):
    def __init__(self, deployment: Deployment) -> None:
        super().__init__()
        self.deployment = deployment
        self._senders: list[threading.Thread] = []
        self._stopping = threading.Event()
        self.callback(self._stopping.set)

    @abstractmethod
    def _owed(self) -> Owed:
        """A copy, which later sends do not change."""

    @abstractmethod
    def _deliveries(self, group: str) -> list[tuple[str, float]]:
        """The body and time of each delivery, in order."""

    def _describe(self, group: str, bodies: list[str]) -> None:
        print(f"  {group} lacks {bodies[:5]}")

    def stop_sending(self) -> None:
        self._stopping.set()
        for sender in self._senders:
            sender.join()

    def unconsumed(self) -> dict[str, list[str]]:
        """The acknowledged messages that each group lacks, if any."""
        return self._lacking(self._owed())

    def await_consumers(self) -> None:
        """Waits until each group has got what is acknowledged now."""
        owed = self._owed()

        def have_all() -> bool:
            time.sleep(0.25)
            return not self._lacking(owed)

        def wait() -> dict[str, list[str]]:
            with contextlib.suppress(TimeoutError):
                wait_until(have_all, LIMIT_SECONDS, "the consumers")
            return self._lacking(owed)

        late = wait()
        if not late:
            return
        for group, bodies in late.items():
            self._describe(group, bodies)
        # Waiting on tells a stall from a loss. Both are failures.
        counts, left = ({group: len(bodies) for group, bodies in lacking.items()} for lacking in (late, wait()))
        raise AssertionError(
            f"consumers lack acknowledged messages after {LIMIT_SECONDS} s: {counts}; "
            f"after twice that time: {left or 'none'}"
        )

    def check_order(self) -> None:
        for group, ledger in self._ledgers(self._owed()).items():
            if overtaken := ledger.overtaken():
                raise AssertionError(f"{group} got messages out of order: {overtaken[:5]}")

    def _ledgers(self, owed: Owed) -> dict[str, Ledger]:
        return {group: Ledger(sends, 0, 0, self._deliveries(group)) for group, sends in owed.items()}

    def _lacking(self, owed: Owed) -> dict[str, list[str]]:
        missing = {group: ledger.missing(*Phase) for group, ledger in self._ledgers(owed).items()}
        return {group: [send.body for send in sends] for group, sends in missing.items() if sends}
