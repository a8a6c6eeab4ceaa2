use std::collections::BTreeSet;
use std::sync::Arc;

use super::subscriptions::*;
use crate::broker::BrokerError;
use crate::broker::pop::Holder;
use crate::env::{ConnectionId, Millis};

const SHARED: Terms = Terms { quota: 2, all: 400, is_exclusive: false };
const EXCLUSIVE: Terms = Terms { is_exclusive: true, ..SHARED };
const NOW: Millis = Millis(0);

fn reader(client: &str) -> Reader {
    Reader { parent: "Chat".into(), group: "web".into(), member: Some(Holder::of(client, None)) }
}

fn names(numbers: std::ops::Range<usize>) -> BTreeSet<Arc<str>> {
    numbers.map(|number| format!("n{number}").into()).collect()
}

fn change(
    all: &mut Subscriptions,
    client: &str,
    action: Action,
    numbers: std::ops::Range<usize>,
    terms: Terms,
) -> Result<Changed, BrokerError> {
    let contact = Contact { client_id: client.into(), connection: ConnectionId(1) };
    all.change((&reader(client), contact), action, &names(numbers), terms, NOW)
}

#[test]
fn in_an_exclusive_group_only_an_addition_takes_a_name_from_another_member() {
    let mut all = Subscriptions::default();
    let notified =
        |changed: Changed| Vec::from_iter(changed.notices.iter().map(|(name, to)| format!("{name} {}", to.client_id)));
    change(&mut all, "a", Action::Add, 0..2, EXCLUSIVE).unwrap();
    assert_eq!(notified(change(&mut all, "b", Action::Add, 1..3, EXCLUSIVE).unwrap()), ["n1 a"]);
    assert_eq!(notified(change(&mut all, "a", Action::Replace, 0..2, EXCLUSIVE).unwrap()), ["n1 a"]);
    assert_eq!(BTreeSet::from_iter(all.take(&reader("a"), 9, NOW)), names(0..1));
    assert_eq!(BTreeSet::from_iter(all.take(&reader("b"), 9, NOW)), names(1..3));

    change(&mut all, "b", Action::Remove, 1..2, EXCLUSIVE).unwrap();
    assert!(notified(change(&mut all, "a", Action::Replace, 0..2, EXCLUSIVE).unwrap()).is_empty());
    assert!(all.wants(&reader("a"), "n1"));
}

#[test]
fn a_change_beyond_a_bound_leaves_the_set_as_it_was() {
    let mut all = Subscriptions::default();
    assert!(!change(&mut all, "a", Action::Add, 0..302, SHARED).unwrap().had_set);
    let refusal = change(&mut all, "a", Action::Replace, 500..803, SHARED).unwrap_err();
    assert!(refusal.to_string().contains("lite.sub.client.quota"), "{refusal}");
    let refusal = change(&mut all, "b", Action::Add, 0..99, SHARED).unwrap_err();
    assert!(refusal.to_string().contains("maxLiteSubscriptionCount"), "{refusal}");
    assert_eq!(BTreeSet::from_iter(all.take(&reader("a"), 999, NOW)), names(0..302));
    assert!(!all.on_receive(&reader("b"), NOW));

    all.end_silent(NOW.plus(SILENCE_MS_MAX as i64 + 1));
    assert_eq!(all.is_subscribed("Chat", "web", &"n0".into()), None);
    change(&mut all, "b", Action::Add, 0..302, SHARED).unwrap();
}

#[test]
fn a_name_is_ready_once_and_only_for_its_subscribers() {
    let mut all = Subscriptions::default();
    let name: Arc<str> = "n0".into();
    change(&mut all, "a", Action::Add, 0..1, SHARED).unwrap();
    change(&mut all, "b", Action::Replace, 1..2, SHARED).unwrap();
    assert_eq!(all.take(&reader("a"), 9, NOW), std::slice::from_ref(&name));
    assert_eq!(all.on_change(&"Chat".into(), None, &name)[..], [reader("a").line()]);
    assert_eq!(all.on_change(&"Chat".into(), None, &name)[..], []);

    let taken = all.take(&reader("a"), 9, NOW);
    change(&mut all, "a", Action::Remove, 0..1, SHARED).unwrap();
    all.put_back(&reader("a"), taken, vec![(name, NOW)]);
    assert_eq!(all.take(&reader("a"), 9, NOW), []);
}

#[test]
fn the_earlier_of_two_timers_counts() {
    let mut all = Subscriptions::default();
    change(&mut all, "a", Action::Add, 0..1, SHARED).unwrap();
    let name = all.take(&reader("a"), 9, NOW).remove(0);
    for (at, wakes) in [(50, true), (20, true), (70, false)] {
        assert_eq!(all.put_back(&reader("a"), Vec::new(), vec![(name.clone(), Millis(at))]), wakes);
    }
    assert_eq!(all.take(&reader("a"), 9, Millis(19)), []);
    assert_eq!(all.take(&reader("a"), 9, Millis(20)), [name]);
    assert_eq!(all.next_timer(&reader("a")), None);
}

#[test]
fn a_member_that_displaced_another_keeps_the_name_with_its_next_whole_set() {
    let mut all = Subscriptions::default();
    change(&mut all, "a", Action::Add, 0..1, EXCLUSIVE).unwrap();
    change(&mut all, "b", Action::Add, 0..1, EXCLUSIVE).unwrap();
    assert!(change(&mut all, "b", Action::Replace, 0..1, EXCLUSIVE).unwrap().notices.is_empty());
    assert_eq!(BTreeSet::from_iter(all.take(&reader("b"), 9, NOW)), names(0..1));
}

#[test]
fn a_repeated_whole_set_brings_back_a_name_that_was_removed_or_lost_in_between() {
    let mut all = Subscriptions::default();
    change(&mut all, "a", Action::Replace, 0..2, EXCLUSIVE).unwrap();
    for client in ["a", "b"] {
        change(&mut all, client, Action::Add, 0..1, EXCLUSIVE).unwrap();
        change(&mut all, client, Action::Remove, 0..1, EXCLUSIVE).unwrap();
        assert!(!all.wants(&reader("a"), "n0"));
        change(&mut all, "a", Action::Replace, 0..2, EXCLUSIVE).unwrap();
        assert!(all.wants(&reader("a"), "n0"));
    }
}
