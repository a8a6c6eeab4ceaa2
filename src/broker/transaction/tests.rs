use super::*;
use crate::env::{Canaries, Millis};
use crate::proto::{PhysicalOffset, QueueOffset};

const START: Progress = Progress { half: QueueOffset(0), op: QueueOffset(0) };
const RULES: CheckRules =
    CheckRules { timeout_ms: 6_000, patience: super::Patience::Limited { checks_max: 15, age_max_ms: 72 * 3_600_000 } };

fn ledger() -> HalfLedger {
    HalfLedger::new(START, Canaries::default())
}

fn id(key: &str) -> TransactionId {
    TransactionId { group: "pg".into(), key: key.into(), topic: "T".into() }
}

fn place(offset: u64) -> Place {
    Place { offset: QueueOffset(offset), position: PhysicalOffset(offset * 1_000) }
}

fn half(key: &str, offset: u64, since: i64) -> Half {
    Half {
        id: id(key),
        place: place(offset),
        first: None,
        checks: 0,
        immunity_ms: None,
        order_key: None,
        turn: None,
        since: Millis(since),
    }
}

/// The place of an op record that follows all half messages in the log.
fn op(offset: u64) -> Place {
    Place { offset: QueueOffset(offset), position: PhysicalOffset(10_000_000 + offset) }
}

/// Rewrites a half message for a back-check, and reads the copy from the queue.
fn put_again(ledger: &mut HalfLedger, from: u64, to: u64) {
    ledger.on_put_again(QueueOffset(from), place(to), true);
    ledger.on_half(half("read", to, 0));
}

fn end(key: &str, offset: u64) -> End {
    End { id: id(key), offset: QueueOffset(offset), from_check: false }
}

fn due_at(ledger: &HalfLedger, now: i64) -> Vec<(u64, DueKind)> {
    let due = ledger.due(QueueOffset(0)..ledger.next(), 100, &RULES, Millis(now));
    due.iter().map(|due| (due.half.0, due.kind)).collect()
}

/// A half message whose age equalled the immunity time was neither back-checked nor kept.
#[test]
fn one_of_exactly_the_age_is_asked_about_once_in_a_round() {
    let mut ledger = ledger();
    for (offset, since) in [(0, 1), (1, 0), (2, -1)] {
        ledger.on_half(half(&offset.to_string(), offset, since));
    }
    assert_eq!(due_at(&ledger, 6_000), [(1, DueKind::Ask), (2, DueKind::Ask)]);
    let to = ledger.next();
    put_again(&mut ledger, 1, 3);
    let left = ledger.due(QueueOffset(2)..to, 100, &RULES, Millis(6_000));
    assert_eq!(left.len(), 1, "what was put again lies behind the round");
    assert_eq!(due_at(&ledger, 6_001).len(), 3, "none is passed over in the next round");
}

/// Regression test: committed transactions were back-checked again and again.
#[test]
fn nobody_is_asked_about_what_has_ended_and_progress_reaches_the_end() {
    let mut ledger = ledger();
    for offset in 0..100 {
        ledger.on_half(half(&offset.to_string(), offset, 0));
        ledger.on_ended(QueueOffset(offset), Decision::Commit, op(offset));
    }
    assert_eq!(due_at(&ledger, 1_000_000), []);
    ledger.on_read_to(QueueOffset(100));
    assert_eq!(ledger.progress(), Progress { half: QueueOffset(100), op: QueueOffset(100) });
}

/// Regression test: reading one entry past the end of the op queue moved the saved read offset of that queue.
#[test]
fn progress_of_the_op_queue_counts_ops() {
    let mut ledger = ledger();
    assert_eq!(ledger.progress().op, QueueOffset(0));
    ledger.on_half(half("a", 0, 0));
    assert_eq!(ledger.progress().op, QueueOffset(0));
    ledger.on_ended(QueueOffset(0), Decision::Rollback, op(0));
    assert_eq!(ledger.progress(), START, "it may lie behind halves of the transaction that are still to be read");
    ledger.on_read_to(QueueOffset(1));
    assert_eq!(ledger.progress().op, QueueOffset(1));
}

/// Regression test: the response to a back-check said rollback, the slow local transaction then committed, and the message was
/// delivered.
#[test]
fn the_first_decision_stands_and_later_ones_are_told_which() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    put_again(&mut ledger, 0, 1);
    let answer = End { from_check: true, ..end("a", 1) };
    assert_eq!(ledger.on_end(&answer, Millis(60_000)), Verdict::Decide(QueueOffset(1)));
    assert_eq!(ledger.op_of(QueueOffset(1)), [0, 1].map(QueueOffset));
    ledger.on_ended(QueueOffset(1), Decision::Rollback, op(0));
    for late in [end("a", 0), answer] {
        assert_eq!(ledger.on_end(&late, Millis(65_000)), Verdict::Ended(Some(Decision::Rollback)));
    }
    assert_eq!(ledger.on_end(&end("b", 0), Millis(0)), Verdict::Ended(None), "forgotten");
    assert_eq!(ledger.on_end(&end("a", 2), Millis(0)), Verdict::Unknown, "not read yet");
}

#[test]
fn a_topic_counts_each_open_transaction_once() {
    let open = |ledger: &HalfLedger| ledger.by_topic().get("T").copied();
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_half(half("b", 1, 0));
    put_again(&mut ledger, 0, 2);
    assert_eq!(open(&ledger), Some(2));
    ledger.on_ended(QueueOffset(1), Decision::Commit, op(0));
    assert_eq!(open(&ledger), Some(1));
    ledger.on_ended(QueueOffset(2), Decision::Rollback, op(1));
    assert_eq!(open(&ledger), None);
}

#[test]
fn the_op_queue_is_needed_from_the_oldest_op_that_says_something_about_an_open_half() {
    let mut ledger = ledger();
    (0..4).for_each(|offset| ledger.on_half(half(&offset.to_string(), offset, 0)));
    for (number, ended) in [2, 0, 3].into_iter().enumerate() {
        ledger.on_ended(QueueOffset(ended), Decision::Commit, op(number as u64));
    }
    assert_eq!(ledger.progress(), START, "0 may have been sent again before its op");
    ledger.on_read_to(QueueOffset(4));
    assert_eq!(ledger.progress(), Progress { half: QueueOffset(1), op: QueueOffset(0) });
    put_again(&mut ledger, 1, 4);
    ledger.on_read_to(QueueOffset(5));
    assert_eq!(ledger.progress(), Progress { half: QueueOffset(4), op: QueueOffset(3) });
}

#[test]
fn a_producer_that_wants_time_is_not_asked_before_and_decides_alone_only_in_it() {
    let mut ledger = ledger();
    ledger.on_half(Half { immunity_ms: Some(20_000), ..half("a", 0, 0) });
    assert_eq!(due_at(&ledger, 19_999), []);
    assert_eq!(due_at(&ledger, 20_000), [(0, DueKind::Ask)]);
    assert_eq!(ledger.on_end(&end("a", 0), Millis(20_000)), Verdict::Decide(QueueOffset(0)));
    assert_eq!(ledger.on_end(&end("a", 0), Millis(20_001)), Verdict::Immune);
    let answer = End { from_check: true, ..end("a", 0) };
    assert_eq!(ledger.on_end(&answer, Millis(20_001)), Verdict::Decide(QueueOffset(0)));
}

/// Only back-checks that were sent count towards `transactionCheckMax`. Regression test: a back-check was
/// counted although no producer was connected.
#[test]
fn only_back_checks_that_were_sent_count() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    for offset in 1..=15 {
        assert_eq!(due_at(&ledger, 6_000 + offset as i64 * 30_000), [(offset - 1, DueKind::Ask)]);
        put_again(&mut ledger, offset - 1, offset);
    }
    assert_eq!(due_at(&ledger, 1_000_000), [(15, DueKind::GiveUp)]);
    ledger.on_not_asked(QueueOffset(15));
    assert_eq!((ledger.checks_of(QueueOffset(15)), due_at(&ledger, 1_000_000)), (14, vec![(15, DueKind::Ask)]));
    assert_eq!(ledger.send_of(QueueOffset(15)), QueueOffset(0));
}

#[test]
fn what_is_about_to_expire_is_given_up_although_nobody_was_there_to_ask() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_half(Half { immunity_ms: Some(u64::MAX), ..half("b", 1, 0) });
    let due = due_at(&ledger, 72 * 3_600_000);
    assert_eq!(due, [(0, DueKind::GiveUp), (1, DueKind::GiveUp)]);
}

/// The response to the send of a half message was lost, and its client sent the message to the same broker again.
#[test]
fn a_retried_half_message_is_the_same_transaction_while_that_is_open() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_half(half("a", 1, 500));
    assert_eq!(ledger.on_end(&end("a", 0), Millis(0)), Verdict::Decide(QueueOffset(1)));
    ledger.on_ended(QueueOffset(1), Decision::Commit, op(0));
    assert_eq!(ledger.open(), 0);
    ledger.on_half(Half { place: Place { offset: QueueOffset(2), ..op(100) }, ..half("a", 2, 900) });
    assert_eq!(ledger.on_end(&end("a", 2), Millis(0)), Verdict::Decide(QueueOffset(2)), "sent again on purpose");
    assert_eq!(ledger.on_end(&end("a", 0), Millis(0)), Verdict::Ended(Some(Decision::Commit)), "an old end");
}

#[test]
fn a_commit_whose_op_was_lost_is_found_by_its_place_behind_the_half() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_half(half("b", 1, 0));
    let nowhere = PhysicalOffset(u64::MAX);
    let earlier = ledger.on_committed_before(Some(&id("b")), nowhere, PhysicalOffset(900));
    assert!(!earlier, "one of an earlier transaction");
    assert!(!ledger.on_committed_before(None, PhysicalOffset(17), PhysicalOffset(1_900)), "of none that is known");
    assert!(ledger.on_committed_before(Some(&id("b")), nowhere, PhysicalOffset(1_900)));
    assert_eq!(ledger.on_end(&end("b", 1), Millis(0)), Verdict::Ended(Some(Decision::Commit)));
    assert_eq!(ledger.owed(), [QueueOffset(1)]);
    ledger.on_ended(QueueOffset(0), Decision::Commit, op(0));
    ledger.on_read_to(QueueOffset(2));
    assert_eq!(ledger.progress().half, QueueOffset(1), "until its op is there");
    ledger.on_paid(QueueOffset(1), &[QueueOffset(1)]);
    ledger.on_read_to(QueueOffset(2));
    assert_eq!(ledger.progress(), Progress { half: QueueOffset(2), op: QueueOffset(2) });
}

/// A half message sent while another is rewritten precedes the copy in the queue, but reaches the ledger after it.
#[test]
fn a_half_that_comes_in_between_is_not_passed_over() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_put_again(QueueOffset(0), place(2), true);
    assert_eq!(ledger.next(), QueueOffset(1));
    assert_eq!(ledger.progress().half, QueueOffset(1));
    ledger.on_half(half("b", 1, 0));
    ledger.on_half(half("a", 2, 0));
    assert_eq!(due_at(&ledger, 10_000), [(1, DueKind::Ask), (2, DueKind::Ask)]);
    assert_eq!(ledger.checks_of(QueueOffset(2)), 1);
}

/// A half message that was sent again is stored before the record that ends its transaction, but the ledger reads it
/// only after that end. It must not open a new transaction.
#[test]
fn a_half_before_the_end_of_its_transaction_has_ended_with_it() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_ended(QueueOffset(0), Decision::Commit, op(0));
    ledger.on_half(half("a", 1, 0));
    assert_eq!((ledger.open(), ledger.owed()), (0, vec![QueueOffset(1)]));
    assert_eq!(ledger.on_end(&end("a", 1), Millis(0)), Verdict::Ended(None));
}

/// A power cut can tear the properties of the last record, and with them its transaction's id.
#[test]
fn a_torn_commit_is_found_by_its_half() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_half(half("b", 1, 0));
    put_again(&mut ledger, 0, 2);
    assert!(ledger.on_committed_before(None, place(0).position, PhysicalOffset(2_900)));
    assert_eq!((ledger.is_open(&id("a")), ledger.is_open(&id("b"))), (false, true));
}

/// However often a half message is sent under one id, its op record stays short.
#[test]
fn halves_of_one_transaction_are_bounded() {
    let mut ledger = ledger();
    (0..1_000).for_each(|offset| ledger.on_half(half("a", offset, 0)));
    assert!(ledger.open() <= 64 && ledger.op_of(QueueOffset(999)).len() <= 64);
    ledger.on_ended(QueueOffset(999), Decision::Rollback, op(0));
    ledger.on_read_to(QueueOffset(1_000));
    assert_eq!((ledger.open(), ledger.progress().half), (0, QueueOffset(1_000)));
}

#[test]
fn a_decision_may_name_the_original_after_recovery_from_a_rewritten_half_message() {
    let mut ledger = HalfLedger::new(Progress { half: QueueOffset(5), ..START }, Canaries::default());
    ledger.on_half(Half { first: Some(QueueOffset(2)), ..half("a", 5, 0) });
    assert_eq!(ledger.on_end(&end("a", 2), Millis(0)), Verdict::Decide(QueueOffset(5)));
    assert_eq!(ledger.on_end(&end("a", 1), Millis(0)), Verdict::Ended(None), "an earlier transaction with this id");
}

#[test]
fn a_message_that_is_sent_again_gets_its_own_time_before_a_back_check() {
    let mut ledger = ledger();
    ledger.on_half(half("a", 0, 0));
    ledger.on_half(half("a", 1, 5_000));
    assert_eq!((due_at(&ledger, 10_999), due_at(&ledger, 11_000)), (vec![], vec![(1, DueKind::Ask)]));
}

#[test]
fn the_rollback_of_an_earlier_send_does_not_take_the_progress_back() {
    let mut ledger = ledger();
    (0..2).for_each(|offset| ledger.on_half(half("a", offset, 0)));
    assert_eq!(ledger.progress().half, QueueOffset(1));
    let listed = ledger.rollback_op_of(QueueOffset(1), QueueOffset(0));
    ledger.on_rolled_back(QueueOffset(1), &listed, op(0));
    assert_eq!((listed, ledger.progress().half), (vec![QueueOffset(0)], QueueOffset(1)));
}

#[test]
fn a_transaction_waits_for_the_earlier_ones_of_its_order_key() {
    let mut ledger = ledger();
    for (offset, (key, order_key)) in (0..).zip([("placed", 7), ("other", 8), ("paid", 7)]) {
        ledger.on_half(Half { order_key: Some(order_key), ..half(key, offset, 0) });
    }
    assert_eq!([0, 1, 2].map(|half| ledger.has_earlier(QueueOffset(half))), [false, false, true]);

    ledger.on_put_again(QueueOffset(0), place(3), true);
    assert!(ledger.has_earlier(QueueOffset(2)), "a back-check's copy keeps its transaction's place");
    assert!(!ledger.has_earlier(QueueOffset(3)));

    ledger.on_ended(QueueOffset(3), Decision::Commit, op(0));
    assert!(!ledger.has_earlier(QueueOffset(2)));
}

#[test]
fn a_send_that_follows_its_rollback_takes_a_new_turn() {
    let mut ledger = ledger();
    for (offset, key) in (0..).zip(["placed", "paid", "placed"]) {
        ledger.on_half(Half { order_key: Some(7), ..half(key, offset, 0) });
    }
    ledger.on_rolled_back(QueueOffset(2), &[QueueOffset(0)], op(0));
    assert_eq!([1, 2].map(|half| ledger.has_earlier(QueueOffset(half))), [false, true]);
}

#[test]
fn a_repeated_transaction_keeps_its_turn_at_a_restart() {
    let ordered = |key, offset| Half { order_key: Some(7), ..half(key, offset, 0) };
    let (mut running, mut restarted) = (ledger(), ledger());
    for (offset, key) in (0..).zip(["placed", "paid", "placed"]) {
        running.on_half(ordered(key, offset));
    }
    assert_eq!(running.progress().half, QueueOffset(0), "only the first send shows the turn");

    let turn = running.turn_of(QueueOffset(2));
    running.on_put_again(QueueOffset(2), place(3), true);
    assert_eq!(running.progress().half, QueueOffset(1), "now the copy shows it");
    restarted.on_half(ordered("paid", 1));
    restarted.on_half(ordered("placed", 2));
    restarted.on_half(Half { first: Some(QueueOffset(2)), turn, ..ordered("placed", 3) });
    assert_eq!([1, 3].map(|half| restarted.has_earlier(QueueOffset(half))), [true, false]);

    restarted.on_half(ordered("shipped", 4));
    restarted.on_ended(QueueOffset(3), Decision::Commit, op(0));
    restarted.on_ended(QueueOffset(1), Decision::Commit, op(1));
    assert!(!restarted.has_earlier(QueueOffset(4)), "the repeated send leaves no turn behind");
}

#[test]
fn a_transaction_is_overdue_only_until_it_ends() {
    let mut ledger = ledger();
    ledger.on_half(Half { checks: 15, ..half("a", 0, 0) });
    assert_eq!(ledger.overdue(), 1);
    ledger.on_ended(QueueOffset(0), Decision::Commit, op(0));
    assert_eq!(ledger.overdue(), 0);
}

/// After a restart that reads from "paid" at 2. "placed" has unread sends before that, one at 3, and its copy at 4.
fn restarted_behind_the_first_sends() -> HalfLedger {
    let ordered = |key, offset| Half { order_key: Some(7), ..half(key, offset, 0) };
    let mut ledger = ledger();
    ledger.on_half(ordered("paid", 2));
    ledger.on_half(ordered("placed", 3));
    ledger.on_half(Half { first: Some(QueueOffset(3)), turn: Some(QueueOffset(0)), ..ordered("placed", 4) });
    ledger
}

#[test]
fn the_rollback_of_an_unread_send_ends_its_turn_for_good() {
    let waiting = |ledger: &HalfLedger| [2, 4].map(|half| ledger.has_earlier(QueueOffset(half)));
    for named in [0, 1].map(QueueOffset) {
        let mut running = restarted_behind_the_first_sends();
        let listed = running.rollback_op_of(QueueOffset(4), named);
        let turn = running.turn_after_rollback(QueueOffset(4), named);
        running.on_rolled_back(QueueOffset(4), &listed, op(0));
        assert_eq!(waiting(&running), [false, true]);

        let mut restarted = restarted_behind_the_first_sends();
        restarted.on_op(QueueOffset(0), &listed, true, turn);
        restarted.on_read_to(QueueOffset(5));
        assert_eq!(waiting(&restarted), [false, true]);
        assert_eq!(restarted.progress().op, QueueOffset(0), "the next restart reads the rollback too");
    }
}

#[test]
fn a_rollback_passes_the_turn_to_a_send_that_a_restart_does_not_read() {
    let mut running = ledger();
    for (offset, key) in (0..).zip(["placed", "placed", "paid", "placed"]) {
        running.on_half(Half { order_key: Some(7), ..half(key, offset, 0) });
    }
    running.on_put_again(QueueOffset(3), place(4), true);
    let listed = running.rollback_op_of(QueueOffset(4), QueueOffset(0));
    let turn = running.turn_after_rollback(QueueOffset(4), QueueOffset(0));

    let mut restarted = restarted_behind_the_first_sends();
    restarted.on_op(QueueOffset(0), &listed, true, turn);
    assert_eq!([2, 4].map(|half| restarted.has_earlier(QueueOffset(half))), [true, false]);
    assert_eq!(restarted.turn_of(QueueOffset(4)), Some(QueueOffset(1)));
}
