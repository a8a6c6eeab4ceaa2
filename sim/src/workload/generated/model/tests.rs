//! Tests the model. Each rule gets a history that it must reject, and the nearest one that it must allow.

mod bounds;
mod exemptions;

use super::*;

const TOPIC: Name = Name { broker: 0, name: "apples" };
const GROUP: Name = Name { broker: 0, name: "poppers" };
const FIRST: Place = Place { broker: 0, queue: 0, offset: 0 };

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// Records a request at second `at` that takes half a second, to the only master of a cluster without faults.
fn call(model: &mut Model, at: u64, outcome: Outcome) -> Call {
    let responded_at = seconds(at) + Duration::from_millis(500);
    let ended = if outcome == Outcome::Unknown { NEVER } else { responded_at };
    let begun = model.begin(seconds(at));
    model.calls[begun.id] =
        Call { responded_at, ended, outcome, master: Some(1), calm_since: Some(seconds(0)), ..begun };
    model.calls[begun.id]
}

fn done(model: &mut Model, at: u64) -> Call {
    call(model, at, Outcome::Done)
}

fn set(model: &mut Model, at: u64, fact: Fact, value: i64) {
    let write = done(model, at);
    model.write(&write, fact, exactly(value), Hold::Saved);
}

fn send(model: &mut Model, at: u64, number: Message, kind: Kind) -> Call {
    let send = done(model, at);
    model.messages.insert((TOPIC.name, number), Sent { call: send.id, kind, broker: Some(0), ..Sent::default() });
    send
}

fn rejecter(verdict: crate::world::Verdict) -> Option<&'static str> {
    verdict.err().map(|violation| violation.checker)
}

fn shows(model: &mut Model, at: u64, number: Message) -> Option<&'static str> {
    let read = done(model, at);
    rejecter(model.saw_message(&read, TOPIC.name, number, FIRST))
}

#[test]
fn a_read_shows_the_last_write_or_one_without_a_response() {
    let model = &mut Model::default();
    let fact = Fact::Queues(TOPIC);
    set(model, 1, fact.clone(), 1);
    let lost = call(model, 2, Outcome::Unknown);
    model.write(&lost, fact.clone(), exactly(2), Hold::Saved);
    let refused = call(model, 3, Outcome::Refused);
    model.write(&refused, fact.clone(), exactly(3), Hold::Saved);
    set(model, 4, fact.clone(), 4);

    let read = done(model, 5);
    let allowed = Vec::from_iter((ABSENT..=5).filter(|value| model.saw(&read, &fact, *value).is_ok()));
    assert_eq!(allowed, [2, 4]);
}

#[test]
fn a_new_group_may_skip_only_what_was_sent_before_it_subscribed() {
    let model = &mut Model::default();
    set(model, 1, Fact::Queues(TOPIC), 1);
    set(model, 3, Fact::Subscription(TOPIC), 1);
    for (at, offset) in [(2, 0), (4, 1)] {
        let send = send(model, at, offset, Kind::Plain);
        model.saw_message(&send, TOPIC.name, offset, Place { offset, ..FIRST }).unwrap();
    }
    let read = done(model, 5);
    let verdicts = [ABSENT, 0, 1, 2].map(|offset| rejecter(model.saw_start(&read, TOPIC, 0, offset)));
    assert_eq!(verdicts, [Some(BEGUN), None, None, Some(BEGUN)]);
}

#[test]
fn only_another_master_may_lack_an_unsaved_commit() {
    let model = &mut Model::default();
    let fact = Fact::Offset(GROUP, TOPIC.name, 0);
    let commit = done(model, 1);
    model.write(&commit, fact.clone(), exactly(7), Hold::Lazy);

    let read = done(model, 2);
    assert_eq!(rejecter(model.saw(&read, &fact, ABSENT)), Some(FACTS));
    let at_successor = Call { master: Some(2), ..read };
    assert_eq!(rejecter(model.saw(&at_successor, &fact, ABSENT)), None);
    model.calls[commit.id].is_saved = true;
    assert_eq!(rejecter(model.saw(&at_successor, &fact, ABSENT)), Some(FACTS));
}

#[test]
fn a_forgotten_offset_returns_only_after_a_restart_before_the_slaves_have_heard() {
    let model = &mut Model::default();
    let fact = Fact::Offset(GROUP, TOPIC.name, 0);
    set(model, 1, fact.clone(), 7);
    let forget = done(model, 2);
    model.write(&forget, fact.clone(), exactly(ABSENT), Hold::Lazy);

    let read = done(model, 3);
    assert_eq!(rejecter(model.saw(&read, &fact, 7)), Some(FACTS));
    let after_restart = Call { master: Some(2), ..read };
    assert_eq!(rejecter(model.saw(&after_restart, &fact, 7)), None);
    assert_eq!(rejecter(model.saw(&after_restart, &fact, 8)), Some(FACTS));
    model.calls[forget.id].is_saved = true;
    assert_eq!(rejecter(model.saw(&after_restart, &fact, 7)), Some(FACTS));
}

#[test]
fn a_send_creates_only_a_topic_that_was_deleted() {
    let model = &mut Model::default();
    let fact = Fact::Queues(TOPIC);
    set(model, 1, fact.clone(), 2);
    let send = call(model, 2, Outcome::Unknown);
    model.write(&send, fact.clone(), exactly(4), Hold::Creation);
    let read = done(model, 4);
    assert_eq!(rejecter(model.saw(&read, &fact, 4)), Some(FACTS));
    set(model, 3, Fact::Deletion(TOPIC), ABSENT);
    assert_eq!(rejecter(model.saw(&read, &fact, 4)), None);
}

#[test]
fn a_timed_message_comes_when_it_is_due_unless_it_was_recalled_or_deleted() {
    for (change, at, expected) in [
        (None, 20, None),
        (None, 5, Some(SHOWN)),
        (Some(Fact::Recall(1)), 20, Some(SHOWN)),
        (Some(Fact::Deletion(TOPIC)), 20, Some(SHOWN)),
    ] {
        let model = &mut Model::default();
        send(model, 1, 1, Kind::Timed(seconds(10)));
        change.iter().for_each(|fact| set(model, 2, fact.clone(), 1));
        assert_eq!(shows(model, at, 1), expected, "{change:?} at {at}");
    }
}

#[test]
fn a_half_message_shows_only_after_its_commit() {
    for (decision, expected) in [(None, Some(SHOWN)), (Some(0), Some(SHOWN)), (Some(1), None)] {
        let model = &mut Model::default();
        send(model, 1, 1, Kind::Half);
        decision.iter().for_each(|value| set(model, 2, Fact::Decision(1), *value));
        assert_eq!(shows(model, 3, 1), expected, "{decision:?}");
    }
}

#[test]
fn an_acknowledged_message_keeps_its_offset() {
    let model = &mut Model::default();
    let first = send(model, 1, 1, Kind::Plain);
    model.saw_message(&first, TOPIC.name, 1, FIRST).unwrap();
    send(model, 2, 2, Kind::Plain);
    assert_eq!(shows(model, 3, 2), Some(KEPT), "two messages at one offset");

    let read = done(model, 4);
    let ends = Vec::from_iter((0..4).map(|end| rejecter(model.saw_end(&read, TOPIC, 0, end))));
    assert_eq!(ends, [Some(KEPT), None, None, Some(SHOWN)]);
    let pulled = |messages| Pulled { queue: 0, passed: 0..1, tag: None, messages };
    assert_eq!(rejecter(model.saw_pull(&read, TOPIC, &pulled(vec![]))), Some(KEPT));
    assert_eq!(rejecter(model.saw_pull(&read, TOPIC, &pulled(vec![(0, 1)]))), None);
}

#[test]
fn a_pop_message_comes_again_after_its_lease_unless_it_was_acknowledged() {
    for (is_acked, at, expected) in [(false, 5, Some(LEASES)), (false, 20, None), (true, 20, Some(LEASES))] {
        let model = &mut Model::default();
        send(model, 1, 1, Kind::Plain);
        let first = Delivery {
            call: done(model, 2),
            group: GROUP,
            topic: TOPIC.name,
            number: 1,
            place: FIRST,
            attempts: 1,
            invisible: seconds(10),
            handle: String::new(),
            is_ordered: false,
            is_grpc: false,
        };
        model.saw_delivery(first.clone()).unwrap();
        if is_acked {
            set(model, 3, Fact::Handle(0), ABSENT);
        }
        let again = Delivery { call: done(model, at), attempts: 2, ..first };
        assert_eq!(rejecter(model.saw_delivery(again)), expected, "acknowledged: {is_acked}, at {at}");
    }
}

#[test]
fn a_lock_is_granted_exactly_if_it_is_free() {
    let model = &mut Model::default();
    set(model, 1, Fact::Claim(TOPIC, 0, "holder".to_owned()), 1);
    for (at, is_granted, expected) in
        [(2, true, Some(LOCKS)), (2, false, None), (99, true, None), (99, false, Some(LOCKS))]
    {
        let read = done(model, at);
        assert_eq!(rejecter(model.saw_lock(&read, (TOPIC, 0), "rival", is_granted)), expected, "at {at}");
    }
}

/// Delivers the message at `offset` of lite topic 0 to the member "left", with a lease of 10 s. Returns the checker
/// that rejects this, if any.
fn gets_lite(model: &mut Model, at: u64, offset: u64) -> Option<&'static str> {
    let delivery = Delivery {
        call: done(model, at),
        group: GROUP,
        topic: TOPIC.name,
        number: offset,
        place: Place { offset, ..FIRST },
        attempts: 1 + model.deliveries.iter().filter(|it| it.number == offset).count() as i64,
        invisible: seconds(10),
        handle: String::new(),
        is_ordered: true,
        is_grpc: false,
    };
    rejecter(model.saw_lite_batch(Some("left"), vec![delivery]))
}

#[test]
fn a_lite_group_gets_a_name_in_turn_and_only_by_its_subscribers() {
    let acked = Some((Fact::Handle(0), ABSENT));
    for (change, at, offset, expected) in [
        (acked.clone(), 8, 1, None),
        (None, 20, 0, None),
        (None, 8, 0, Some(IN_TURN)),
        (None, 20, 1, Some(IN_TURN)),
        (acked, 20, 0, Some(IN_TURN)),
        (Some((Fact::Subscribed(GROUP, "left", 0), 0)), 20, 0, Some(CHOSEN)),
    ] {
        let model = &mut Model::default();
        set(model, 1, Fact::Subscribed(GROUP, "left", 0), 1);
        send(model, 2, 0, Kind::Plain);
        send(model, 3, 1, Kind::Plain);
        assert_eq!(gets_lite(model, 4, 0), None);
        change.iter().for_each(|(fact, value)| set(model, 6, fact.clone(), *value));
        assert_eq!(gets_lite(model, at, offset), expected, "{change:?}, then offset {offset} at {at}");
    }
}

#[test]
fn only_the_ack_of_a_lite_messages_last_delivery_forbids_another() {
    for (acked, expected) in [(0, None), (1, Some(IN_TURN))] {
        let model = &mut Model::default();
        set(model, 1, Fact::Subscribed(GROUP, "left", 0), 1);
        send(model, 2, 0, Kind::Plain);
        assert_eq!([gets_lite(model, 4, 0), gets_lite(model, 20, 0)], [None, None]);
        set(model, 22, Fact::Handle(acked), ABSENT);
        assert_eq!(gets_lite(model, 40, 0), expected, "after the ack of delivery {acked}");
    }
}
