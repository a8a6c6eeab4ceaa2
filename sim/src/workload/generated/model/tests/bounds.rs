//! Tests the model's lower and upper bounds for lease times and attempt numbers.

use super::super::attempts::COUNTED;
use super::*;

fn delivery(call: Call, attempts: i64) -> Delivery {
    Delivery {
        call,
        group: GROUP,
        topic: TOPIC.name,
        number: 1,
        place: FIRST,
        attempts,
        invisible: seconds(10),
        handle: String::new(),
        is_ordered: false,
        is_grpc: false,
    }
}

/// Delivers message 1 at second `at`, with a lease of 10 s. Returns the checker that rejects this, if any.
pub(super) fn gets(model: &mut Model, at: u64, attempts: i64) -> Option<&'static str> {
    let receive = done(model, at);
    rejecter(model.saw_delivery(delivery(receive, attempts)))
}

/// A model in which message 1 was first delivered at second `at`.
pub(super) fn leased_at(at: u64) -> Model {
    let mut model = Model::default();
    send(&mut model, 1, 1, Kind::Plain);
    assert_eq!(gets(&mut model, at, 1), None);
    model
}

#[test]
fn the_last_acknowledged_invisible_time_is_owed() {
    use Outcome::{Done, Unknown};
    for (changes, at, expected) in [
        (vec![(Done, 30_000)], 20, Some(LEASES)),
        (vec![(Done, 30_000)], 40, None),
        (vec![(Unknown, 30_000)], 20, None),
        (vec![(Done, 30_000), (Done, 2_000)], 20, None),
        (vec![(Done, 2_000), (Done, 30_000)], 20, Some(LEASES)),
        (vec![(Unknown, 2_000), (Done, 30_000)], 20, None),
    ] {
        let model = &mut leased_at(2);
        for (&(outcome, ms), requested_at) in changes.iter().zip(3..) {
            let change = call(model, requested_at, outcome);
            model.write(&change, Fact::Handle(0), exactly(ms), Hold::Saved);
        }
        let ack = done(model, at);
        assert_eq!(rejecter(model.saw_stale(&ack, 0)), expected, "a stale handle at {at} after {changes:?}");
        assert_eq!(gets(model, at, 2), expected, "a delivery at {at} after {changes:?}");
    }
}

#[test]
fn a_delivery_is_counted_unless_a_reset_follows() {
    let model = &mut leased_at(2);
    assert_eq!(gets(model, 20, 1), Some(COUNTED));
    set(model, 21, Fact::Leases(GROUP, TOPIC.name), 1);
    assert_eq!(gets(model, 22, 1), None);
}

#[test]
fn only_the_groups_own_receive_without_a_response_may_count_unseen() {
    for (group, outcome, most) in [
        (GROUP.name, Outcome::Unknown, 3),
        (GROUP.name, Outcome::Done, 2),
        (GROUP.name, Outcome::Refused, 2),
        ("others", Outcome::Unknown, 2),
    ] {
        let model = &mut leased_at(2);
        set(model, 3, Fact::Handle(0), 1_000);
        let receive = call(model, 15, outcome);
        model.brokers.insert(receive.id, 0);
        model.receives.insert(receive.id, Source { group, topic: TOPIC.name, is_grpc: false });
        assert_eq!([gets(model, 30, most + 1), gets(model, 30, most)], [Some(COUNTED), None], "{group}, {outcome:?}");
    }
}

#[test]
fn a_receive_without_a_response_uses_up_no_attempt_of_a_much_later_message() {
    for (sent_at, expected) in [(5, None), (30, Some(COUNTED))] {
        let model = &mut Model::default();
        let receive = call(model, 1, Outcome::Unknown);
        model.receives.insert(receive.id, Source { group: GROUP.name, topic: TOPIC.name, is_grpc: true });
        send(model, sent_at, 1, Kind::Plain);
        assert_eq!(gets(model, 40, 2), expected, "sent at {sent_at}");
    }
}

#[test]
fn in_a_fifo_batch_only_the_first_message_has_to_be_counted() {
    let model = &mut Model::default();
    send(model, 1, 0, Kind::Plain);
    send(model, 2, 1, Kind::Plain);
    for (at, expected) in [(3, [None, None]), (20, [Some(COUNTED), None])] {
        let first = Delivery { is_ordered: true, ..delivery(done(model, at), 1) };
        let batch = [0, 1].map(|offset| Delivery { number: offset, place: Place { offset, ..FIRST }, ..first.clone() });
        assert_eq!(batch.map(|it| rejecter(model.saw_delivery(it))), expected, "at {at}");
    }
}
