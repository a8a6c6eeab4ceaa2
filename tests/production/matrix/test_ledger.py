"""What the matrix's ledger rejects, and what at-least-once delivery allows."""

import unittest

from .ledger import Ledger, Phase, Send

STARTED = 2
SENDS = [
    Send("old", "a", Phase.OLD, 0, 0),
    Send("early", "a", Phase.START, 1, 3),
    Send("a1", "a", Phase.START, 3, 3),
    Send("failed", "a", Phase.CALM, 4),
    Send("a2", "a", Phase.CALM, 5, 5),
    Send("b1", "b", Phase.ELECTION, 6, 6),
]


def check(bodies: str, since: float = STARTED, **times: float) -> None:
    Ledger(SENDS, STARTED, since, [(body, times.get(body, 7)) for body in bodies.split()]).check()


class Judgement(unittest.TestCase):
    def test_keys_may_interleave_and_messages_repeat(self) -> None:
        check("b1 a1 a2 a1")

    def test_early_and_failed_sends_may_come(self) -> None:
        check("early a1 a2 failed b1")

    def test_an_election_may_delay(self) -> None:
        check("a1 a2 b1", b1=60)

    def test_a_skipped_first_message_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "1 missing: a1", check, "a2 b1")

    def test_a_long_poll_at_the_wrong_master_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "1 late: 19.0 s", check, "a1 b1 a2", a2=24)

    def test_a_repeat_does_not_repair_the_order(self) -> None:
        self.assertRaisesRegex(AssertionError, "1 out of order: a1 after a2", check, "a2 a1 a2 b1")

    def test_a_start_in_the_old_log_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "1 from the old log", check, "old a1 a2 b1")

    def test_a_lite_group_is_owed_the_old_log(self) -> None:
        check("old early a1 a2 b1", since=0)
        self.assertRaisesRegex(AssertionError, "1 missing: old", check, "early a1 a2 b1", since=0)

    def test_a_foreign_message_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "1 never sent", check, "a1 a2 b1 other")

    def test_a_run_without_sends_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "owed nothing", check, "", since=9)
