//! Tests the model after a permitted loss of log records or of a master. It must allow the effects of that loss, such
//! as a lost message being missing, and still reject every other violation.

use super::bounds::{gets, leased_at};
use super::*;
use crate::stage::kept::POP_JOURNAL;

#[test]
fn only_a_lost_message_may_be_missing_and_leave_its_offset_to_another() {
    for (topic, lost, expected) in [(TOPIC.name, 1, None), (TOPIC.name, 7, Some(KEPT)), ("%DLQ%poppers", 1, Some(KEPT))]
    {
        let model = &mut Model::default();
        send(model, 5, 1, Kind::Plain);
        assert_eq!(shows(model, 6, 1), None);
        model.take_losses(Losses::of_one(topic, lost, 0).into());
        let read = done(model, 11);
        assert_eq!(rejecter(model.saw_end(&read, TOPIC, 0, 0)), expected, "#{lost} of {topic}");
        send(model, 12, 2, Kind::Plain);
        assert_eq!(shows(model, 13, 2), expected, "#{lost} of {topic}");
    }
}

#[test]
fn a_loss_undoes_only_the_acks_and_leases_of_its_time() {
    for (at, expected) in [(3, Some(LEASES)), (6, None), (11, Some(LEASES))] {
        let acked = &mut leased_at(2);
        set(acked, at, Fact::Handle(0), ABSENT);
        acked.take_losses(Losses::of_one(POP_JOURNAL, 0, 0).into());
        assert_eq!(gets(acked, 20, 2), expected, "acknowledged at {at}");

        let leased = &mut leased_at(at);
        leased.take_losses(Losses::of_one(POP_JOURNAL, 0, 0).into());
        assert_eq!(gets(leased, at + 8, 1), expected, "leased at {at}");
    }
}

#[test]
fn a_loss_undoes_only_changes_that_the_new_master_has_missed() {
    for (left_set_at, expected) in [(None, Some(FACTS)), (Some(7), Some(FACTS)), (Some(5), None)] {
        let model = &mut Model::default();
        set(model, 6, Fact::Queues(TOPIC), 4);
        model.brokers.insert(0, TOPIC.broker);
        let mut losses = Losses::of_one(TOPIC.name, 1, 0);
        losses.0[0].left_set_at = left_set_at.map(seconds);
        model.take_losses(losses.into());
        let read = done(model, 11);
        assert_eq!(rejecter(model.saw(&read, &Fact::Queues(TOPIC), ABSENT)), expected, "{left_set_at:?}");
    }
}

#[test]
fn an_offset_falls_no_further_than_its_queue() {
    let model = &mut Model::default();
    let fact = Fact::Offset(GROUP, TOPIC.name, 0);
    set(model, 6, fact.clone(), 4);
    model.take_losses(Losses::of_one(TOPIC.name, 1, 3).into());
    let read = done(model, 11);
    assert_eq!([2, 3].map(|offset| rejecter(model.saw(&read, &fact, offset))), [Some(FACTS), None]);
}

#[test]
fn a_lost_master_excuses_only_its_own_locks_and_no_second_delivery() {
    for (broker, at, is_excused) in [(0, 105, true), (0, 5, false), (1, 105, false)] {
        let model = &mut Model::default();
        send(model, 100, 1, Kind::Delayed(seconds(1)));
        assert_eq!(shows(model, 102, 1), None);
        model.master_lost_at.insert(broker, seconds(at));
        let read = done(model, 110);
        let again = model.saw_message(&read, TOPIC.name, 1, Place { offset: 1, ..FIRST });
        let refusal = model.saw_lock(&read, (TOPIC, 0), "client", false);
        assert_eq!([again.is_ok(), refusal.is_ok()], [false, is_excused], "broker {broker} at {at}");
    }
}

#[test]
fn a_new_master_refuses_a_free_lock_only_for_the_documented_time() {
    let model = &mut Model::default();
    model.master_lost_at.insert(0, seconds(10));
    for (at, is_excused) in [(50, true), (53, false)] {
        let read = done(model, at);
        assert_eq!(model.saw_lock(&read, (TOPIC, 0), "client", false).is_ok(), is_excused, "at {at}");
    }
}
