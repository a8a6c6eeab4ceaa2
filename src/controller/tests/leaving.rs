//! Tests replica groups that are retired or go back to manual promotion, and their return.

use super::*;
use crate::proto::marks::{Edit, MissedChange, Row};
use crate::proto::remoting::Reason;

fn manual() -> Order {
    Order::Manual { name: NAME.into() }
}

fn retire(force: bool) -> Order {
    Order::Retire { name: NAME.into(), force }
}

fn reinstate() -> Order {
    Order::Reinstate { name: NAME.into() }
}

#[test]
fn a_group_goes_back_to_promotion_by_hand_only_with_a_living_master_and_its_members_learn_of_it() {
    let mut bench = Bench::settled();
    bench.kill(1);
    assert_names(bench.order(manual()).err(), "no master");
    bench.elect(2);
    bench.order(manual()).unwrap();
    assert!(bench.answer(3).group.unwrap().manual);
    let shown = bench.shown().unwrap();
    assert_eq!((shown.group.as_ref(), shown.awaited), (Some(bench.group()), None));
}

#[test]
fn the_stores_of_a_retired_group_are_refused_until_it_is_reinstated() {
    let mut bench = Bench::settled();
    assert_names(bench.order(reinstate()).err(), "not retired");
    bench.order(retire(false)).unwrap();
    assert_eq!(bench.shown(), None);
    let answer = bench.answer(1);
    assert_eq!((answer.refusal_reason(), answer.group), (Some(Reason::GroupRetired), None));
    bench.start(4);
    assert_eq!(bench.answer(4).refusal, None, "an empty store may use the name");
    bench.order(reinstate()).unwrap();
    bench.pass(1_000);
    assert_eq!(bench.answer(1).refusal, None);
    assert!(bench.group().master.is_some());
}

#[test]
fn a_group_that_has_left_is_not_adopted_again_from_stores_that_have_missed_that() {
    for (order, old_stores_join) in [(manual(), true), (retire(false), false)] {
        let mut bench = Bench::settled();
        bench.order(order).unwrap();
        let left = bench.group().clone();
        (1..=3).for_each(|store| bench.crash(store).group = Some(left.id));
        bench.pass(3_000);
        assert_eq!((bench.group(), bench.groups.all_managed().count()), (&left, 0));
        bench.start_all(4..=5);
        bench.pass(3_000);
        assert!(bench.is_adopted() && bench.group().version > left.version && bench.group().epoch > left.epoch);
        assert_eq!(bench.group().id_of(1).is_some(), old_stores_join);
    }
}

#[test]
fn an_adoption_replaces_only_a_group_that_has_left_and_only_with_a_higher_version() {
    for order in [None, Some(manual()), Some(retire(false))] {
        let mut bench = Bench::settled();
        let has_left = order.is_some();
        if let Some(order) = order {
            bench.order(order).unwrap();
        }
        let version = bench.group().version;
        let adopt = |version| Step::Adopt(Box::new(Group { version, ..Group::default() }));
        assert_eq!(bench.apply(adopt(version)), Err(Refusal::Stale));
        assert_eq!(bench.apply(adopt(version + 1)).is_ok(), has_left);
    }
}

#[test]
fn only_force_retires_the_last_holder_of_a_change() {
    let mut bench = Bench::settled();
    bench.add_other_group(1);
    for (topic, holder, lacking) in [("T", NAME, OTHER), ("U", OTHER, NAME)] {
        let edits = vec![(Row::Topic(topic.into()), Edit::Add)];
        let holders = [holder.into()].into();
        let missed = MissedChange { edits, holders, lacking: [lacking.into()].into(), ..MissedChange::default() };
        bench.apply_to("", Step::Mark(missed)).unwrap();
    }
    assert_names(bench.order(retire(false)).err(), "topic T");
    bench.order(retire(true)).unwrap();
    assert!(bench.groups.iter().all(|(_, group)| group.marks.is_empty()), "{:?}", bench.groups);
}

#[test]
fn a_group_that_returns_from_retirement_has_to_copy_all_users() {
    for has_inner_credentials in [true, false] {
        let mut bench = Bench::settled();
        bench.judge = bench.judge.with_settings(true, has_inner_credentials);
        bench.add_other_group(1);
        bench.order(retire(false)).unwrap();
        bench.order(reinstate()).unwrap();
        assert_eq!(bench.group().marks.len(), usize::from(has_inner_credentials), "a copy needs credentials");
        for pending in &bench.group().marks {
            assert_eq!(pending.row, Row::AllUsers);
            assert!(pending.creates && pending.overwrites && pending.holders.contains(OTHER), "{pending:?}");
        }
    }
}
