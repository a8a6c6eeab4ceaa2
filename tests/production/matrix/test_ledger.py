"""What the ledger rejects, and what at-least-once delivery allows."""

import unittest
from dataclasses import replace

from harness.ledger import Account, Habits, Ledger, Miss, Phase, Queue, Send, missing

from .habits import dropped_send_backs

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

    def test_without_times_only_the_bodies_count(self) -> None:
        self.assertEqual(missing(["a", "b", "c"], ["c", "other", "a", "a"]), ["b"])

    def test_a_run_without_sends_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "owed nothing", check, "", since=9)


FIRST, SECOND = Queue("T", "broker-a", 0), Queue("T", "broker-a", 1)
RETRIES = Queue("%RETRY%g", "broker-a", 0)
LOG = {(FIRST, offset): f"a{offset}" for offset in range(5)} | {(SECOND, 0): "b0"}
STORED = [Send(body, None, Phase.EVENT, 3, 3, queue) for (queue, _), body in LOG.items()]


def miss(start: int, stop: int, count: int, queue: Queue = FIRST) -> Miss:
    return Miss(queue, range(start, stop), count, "seek")


def judge(taken: str, *misses: Miss, dead: str = "", lost: str = "", habits: Habits | None = None) -> None:
    sends = [replace(send, is_lost=send.body in lost.split()) for send in STORED]
    account = Account(set(dead.split()), misses, LOG | {(RETRIES, 0): "a1"})
    Ledger(sends, STARTED, STARTED, [(body, 7) for body in taken.split()], account, habits).check()


class Fates(unittest.TestCase):
    def test_a_dead_letter_is_a_fate(self) -> None:
        judge("a0 a2 a3 a4 b0", dead="a1")
        self.assertRaisesRegex(AssertionError, "1 missing: a1", judge, "a0 a2 a3 a4 b0")

    def test_a_foreign_dead_letter_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "1 never sent", judge, "a0 a1 a2 a3 a4 b0", dead="other")

    def test_a_report_has_to_name_all_that_is_lacking(self) -> None:
        judge("a0 a3 a4 b0", miss(1, 3, 2))
        self.assertRaisesRegex(AssertionError, "1 missing: a2", judge, "a0 a3 a4 b0", miss(1, 2, 1))

    def test_a_report_may_name_the_copy_in_the_retry_topic(self) -> None:
        judge("a0 a2 a3 a4 b0", miss(0, 1, 1, RETRIES))

    def test_a_report_of_a_finished_message_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "falsely", judge, "a0 a1 a2 a3 a4 b0", miss(1, 2, 1))
        self.assertRaisesRegex(AssertionError, "falsely", judge, "a0 a2 a3 a4 b0", miss(1, 2, 1), dead="a1")

    def test_a_report_of_offsets_without_a_message_fails(self) -> None:
        self.assertRaisesRegex(AssertionError, "falsely", judge, "a0 a1 a2 a3 b0", miss(4, 6, 2))

    def test_a_merged_report_counts_only_what_is_lacking(self) -> None:
        judge("a0 a2 a4 b0", miss(1, 4, 2))
        self.assertRaisesRegex(AssertionError, "falsely", judge, "a0 a2 a4 b0", miss(1, 4, 3))

    def test_what_the_log_has_lost_is_not_owed(self) -> None:
        judge("a0 a1 a2 b0", lost="a3 a4")
        self.assertRaisesRegex(AssertionError, "1 missing: a2", judge, "a0 a1 b0", lost="a3 a4")


class Exemptions(unittest.TestCase):
    def rejects(self, missing: str, taken: str, habits: Habits) -> None:
        self.assertRaisesRegex(AssertionError, f"^{missing} ", judge, taken, habits=habits)

    def test_a_first_offset_excuses_only_what_lies_before_a_first_delivery(self) -> None:
        habits = Habits(picks_first_offset=True)
        judge("a2 a3 a4 b0", habits=habits)
        self.rejects("1 missing: a3", "a2 a4 b0", habits)
        self.rejects("1 missing: a1", "a0 a2 a3 a4 b0", habits)
        self.rejects("1 missing: b0", "a0 a1 a2 a3 a4", habits)

    def test_a_forgotten_queue_excuses_one_gap(self) -> None:
        habits = Habits(forgotten_queues={FIRST})
        judge("a0 a3 a4 b0", habits=habits)
        self.rejects("1 missing: a3", "a0 a2 a4 b0", habits)
        self.rejects("1 missing: a4", "a0 a1 a2 a3 b0", habits)
        self.rejects("1 missing: a1", "a0 a2 a3 a4 b0", Habits(forgotten_queues={SECOND}))

    def test_a_removed_queue_excuses_only_its_end(self) -> None:
        habits = Habits(removed_queues={FIRST})
        judge("a0 a1 b0", habits=habits)
        self.rejects("1 missing: a1", "a0 a2 b0", habits)
        self.rejects("1 missing: b0", "a0 a1", habits)

    def test_each_dropped_send_back_excuses_one_message(self) -> None:
        habits = Habits(dropped_send_backs=1)
        judge("a0 a2 a3 a4 b0", habits=habits)
        self.rejects("2 missing: a1", "a0 a3 a4 b0", habits)

    def test_a_send_back_is_dropped_only_at_a_lock_or_while_a_connection_opens(self) -> None:
        stamp = "[2027-Jan-04 12:00:00.500000](error):"
        lock = f"{stamp}GetTransport of:192.0.2.1:10911 get timed_mutex timeout[CreateTransport:297]"
        silence = f"{stamp}msg: response is null,error:-1,in file <a.cpp> line:853[sendMessageBack:252]"
        refusal = f"{stamp}msg: sending message is forbidden,error:16,in file <a.cpp> line:851[sendMessageBack:252]"
        self.assertEqual(dropped_send_backs([lock, silence, silence]), 1)
        self.assertEqual(dropped_send_backs([silence, lock, refusal]), 0)

        attempt = "[2027-Jan-04 12:00:00.400000](info):try to connect to fd:51, addr:192.0.2.1[connect:172]"
        success = "[2027-Jan-04 12:00:00.600000](info):eventcb: connect to fd:51 successfully[eventCallback:193]"
        self.assertEqual(dropped_send_backs([attempt, silence, silence, success]), 2)
        self.assertEqual(dropped_send_backs([attempt, silence]), 0)
        self.assertEqual(dropped_send_backs([attempt, success, silence.replace(":00.5", ":01.5")]), 0)
