//! Tests when the controllers start to manage (adopt) a replica group that they do not know, and with which members.

use super::*;
use crate::controller::groups::MEMBERS_MAX;

impl Bench {
    /// Starts the broker with the store id `store`, as one that ran without automatic failover before and whose log
    /// ends in `epoch`.
    fn move_in(&mut self, store: u64, epoch: i32, is_master: bool) -> &mut Application {
        let application = self.start(store);
        application.past.epoch = epoch;
        application.past.was_master = is_master;
        application.past.is_master = is_master;
        application
    }
}

/// A test case's changes to the applications with which two brokers ask to form a replica group.
type Pair = fn(&mut Application, &mut Application);

/// Returns a test controller to which brokers 1 and 2 have applied, in this order, to form a replica group.
fn applied(pair: Pair) -> Bench {
    let mut bench = Bench::empty();
    // The number that identifies a broker's start is random, so the broker that starts later can have the lower one.
    let mut first = heartbeat(1, 200);
    let mut second = heartbeat(2, 100);
    pair(first.application.as_mut().unwrap(), second.application.as_mut().unwrap());
    second.store = second.application.as_ref().unwrap().member.store;
    for broker in [first, second] {
        bench.brokers.push(broker);
        bench.pass(TICK_MS);
    }
    bench
}

#[test]
fn a_group_is_adopted_one_time_out_after_its_second_member_has_applied() {
    let mut bench = Bench::empty();
    bench.start(1);
    bench.pass(5_000);
    bench.start(2);
    bench.pass(1_000);
    bench.start(3);
    assert_eq!(bench.seconds_until(|it| it.is_adopted()), 1);
    assert_eq!(bench.group().members.len(), 3);
}

#[test]
fn after_a_pause_the_controller_listens_for_more_applicants() {
    let mut bench = applied(|_, _| {});
    bench.pause(10_000);
    assert_eq!(bench.seconds_until(|it| it.is_adopted()), 2);
}

#[test]
fn the_adoption_waits_for_two_members_and_all_that_they_remember() {
    let rows: [(Pair, Option<&str>); 7] = [
        (|_, two| two.member.learner = true, Some("a second member")),
        (|one, two| (one.past.expected, two.id) = ([7].into(), Some(7)), None),
        (|one, two| (one.past.expected, two.id) = ([7, 8].into(), Some(7)), Some("member 8")),
        (|one, _| one.past.expected = [0].into(), Some("the master")),
        (|one, two| (one.past.expected, two.past.was_master) = ([0].into(), true), None),
        (|one, two| (one.past.expected, two.past.was_master) = ([0, 8].into(), true), Some("member 8")),
        // Broker 1 waits for the old master (id 0). Broker 2 was a member of a group under automatic failover, so that
        // master has become an ordinary member, and is not waited for.
        (|one, two| (one.past.expected, two.group) = ([0].into(), Some(5)), None),
    ];
    for (row, (pair, awaited)) in rows.into_iter().enumerate() {
        let mut bench = applied(pair);
        let shown = bench.shown().unwrap();
        assert_eq!(shown.applicants, ["m1:1", "m2:1"]);
        assert_eq!(shown.awaited.as_deref(), awaited, "row {row}");
        bench.pass(2_500);
        assert_eq!(bench.is_adopted(), awaited.is_none(), "row {row}");
    }
}

#[test]
fn the_later_of_two_applicants_that_conflict_is_refused_once_the_conflict_has_lasted() {
    let rows: [(Pair, &str); 5] = [
        (|one, two| (one.group, two.group) = (Some(5), Some(6)), "different clusters"),
        (|_, two| two.cluster = "other".into(), "brokerClusterName"),
        (|_, two| two.member.store = 1, "a copy of this store"),
        (|one, two| (one.id, two.id) = (Some(5), Some(5)), "the same brokerId"),
        (|one, two| (one.past.was_master, two.past.was_master) = (true, true), "also a master"),
    ];
    for (pair, cause) in rows {
        let mut bench = applied(pair);
        let refusal =
            |bench: &Bench, at: usize| bench.judge.answer(&bench.groups, &bench.brokers[at], true, bench.now).refusal;
        bench.pass(TIMEOUT_MS);
        assert_eq!(refusal(&bench, 1), None, "the first one may just have died");
        bench.pass(5_000);
        assert_names(refusal(&bench, 1), cause);
        assert_eq!((refusal(&bench, 0), bench.is_adopted()), (None, false));
    }
}

#[test]
fn a_group_has_a_limit_of_members() {
    let mut bench = Bench::empty();
    let one_more = MEMBERS_MAX as u64 + 1;
    bench.start_all(1..=one_more);
    bench.pass(2_500);
    assert_eq!(bench.group().members.len(), MEMBERS_MAX);
    assert_names(bench.answer(one_more).refusal, "broker forget");
}

#[test]
fn controllers_without_files_continue_the_group_that_its_members_remember() {
    let mut bench = Bench::empty();
    // Member 7 has missed many elections.
    for (store, id, version, epoch) in [(1, 7, 40, 500_007), (2, 4, 900, 900_004)] {
        let application = bench.start(store);
        application.group = Some(5);
        application.id = Some(id);
        application.past.version = version;
        application.past.epoch = epoch;
    }
    bench.pass(2_500);
    let group = bench.group();
    assert_eq!((group.id, group.id_of(1), group.id_of(2)), (5, Some(7), Some(4)));
    assert!(group.version > 900 && group.epoch > 900_004, "{group:?}");
}

#[test]
fn a_learner_is_adopted_outside_the_set_and_cannot_form_a_group() {
    let mut bench = Bench::empty();
    bench.start(1).member.learner = true;
    bench.pass(TICK_MS);
    assert_eq!(bench.order(promote(None, true)), Err(Refusal::Unknown));
    bench.start(2).member.min_in_sync = 0;
    bench.pass(TICK_MS);
    bench.order(promote(None, true)).unwrap();
    assert_eq!((bench.group().members.len(), &bench.group().set), (2, &[2].into()));
    assert_eq!(bench.group().min_in_sync, 1, "a set is never empty");
}

#[test]
fn a_running_master_is_kept_unless_another_store_has_newer_tables() {
    // Broker 1 has the shorter log.
    for (what, was_master, is_master, state_version, is_followed, elected) in [
        ("it serves", true, true, 2, true, 1),
        ("it takes no sends", true, false, 2, false, 2),
        ("it was replaced", true, true, 0, false, 2),
        ("controllers have elected it", false, true, 2, false, 1),
    ] {
        let mut bench = Bench::empty();
        let past = &mut bench.move_in(1, 500_000, is_master).past;
        past.was_master = was_master;
        past.state_version = state_version;
        let past = &mut bench.move_in(2, 500_000, false).past;
        past.was_master = true;
        past.state_version = 1;
        bench.report(2).end = 500;
        bench.pass(TICK_MS);
        assert_eq!(bench.answer(2).running_master.is_some(), is_followed, "{what}");
        bench.pass(2_500);
        assert_eq!(bench.group().master, Some(elected), "{what}");
    }
}

#[test]
fn a_running_master_is_adopted_once_a_second_member_has_caught_up() {
    let mut bench = Bench::empty();
    bench.move_in(1, 500_000, true).member.min_in_sync = 1;
    bench.start_all(2..=3);
    bench.start(4).member.learner = true;
    bench.report(1).end = 60 << 20;
    bench.report(2).behind = Some(3 << 20);
    bench.report(3).behind = Some(0);
    bench.pass(5_000);
    let answer = bench.answer(2);
    assert_eq!(answer.awaited.unwrap(), "a second member to catch up (m2:1 lacks 3.0 MiB, m3:1 is not following yet)");
    assert_eq!(answer.running_master.map(|it| (it.ha_address, it.end)), Some(("m1:2".to_owned(), 60 << 20)));
    assert!(!bench.is_adopted());
    bench.report(2).behind = None;
    bench.pass(1_000);
    assert_eq!((bench.group().master, bench.group().members.len()), (Some(1), 4));
}

#[test]
fn a_running_master_is_not_adopted_with_fewer_copies_than_its_sends_would_need() {
    let mut bench = Bench::empty();
    bench.move_in(1, 500_000, true).member.min_in_sync = 3;
    bench.start(2);
    bench.pass(5_000);
    assert_eq!(bench.answer(1).awaited.unwrap(), "another member");
    bench.start(3);
    assert_eq!(bench.seconds_until(|it| it.is_adopted()), 2);
}

#[test]
fn empty_members_wait_for_a_store_that_is_being_opened() {
    let mut bench = Bench::empty();
    bench.start_all(2..=3);
    bench.brokers.push(Heartbeat { name: NAME.into(), start: 9, opening: Some("m1:1".into()), ..Heartbeat::default() });
    bench.pass(5_000);
    assert_eq!(bench.answer(2).awaited.unwrap(), "the broker at m1:1 to open its store");
    assert!(!bench.is_adopted());
    bench.kill(0);
    bench.pass(1_000);
    assert_eq!(bench.group().members.len(), 2);
}

#[test]
fn an_empty_store_that_applies_first_does_not_exclude_one_with_a_log() {
    let mut bench = applied(|_, two| two.past.epoch = 500_000);
    bench.report(2).end = 500;
    bench.pass(2_500);
    assert_eq!(bench.group().master, Some(2));
}

#[test]
fn a_store_of_another_history_is_neither_adopted_nor_admitted() {
    let mut bench = Bench::empty();
    bench.move_in(1, 900_000, false);
    bench.move_in(2, 500_000, true);
    bench.move_in(3, 499_000, false);
    bench.pass(3_000);
    assert_eq!((bench.group().id_of(1), bench.group().members.len(), bench.group().epoch / 1_000), (None, 2, 501));
    assert_names(bench.answer(1).refusal, "another history");
    bench.move_in(4, 498_000, false);
    bench.pass(1_000);
    assert!(bench.group().id_of(4).is_some(), "a slave of this history may come late");
    bench.crash(4).past.epoch = 1_000;
    bench.pass(TICK_MS);
    assert!(!bench.answer(4).apply, "a member is known by its store, whatever its log");
}

#[test]
fn an_empty_store_stays_outside_the_set_unless_it_is_the_master_or_only_a_learner_has_a_log() {
    let rows: [(Pair, &[u64]); 3] =
        [(|_, _| {}, &[2]), (|one, _| one.past.is_master = true, &[1, 2]), (|_, two| two.member.learner = true, &[1])];
    for (row, (pair, set)) in rows.into_iter().enumerate() {
        let mut bench = applied(pair);
        bench.report(2).end = 500;
        bench.pass(TICK_MS);
        bench.order(promote(None, true)).unwrap();
        assert_eq!(Vec::from_iter(bench.group().set.iter().copied()), set, "row {row}");
    }
}
