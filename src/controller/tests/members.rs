//! Tests which starting brokers a replica group admits, and which members it removes.

use super::*;
use crate::controller::groups::MEMBERS_MAX;

impl Bench {
    fn forget(&mut self, id: u64) -> Result<(), Refusal> {
        self.order(Order::Forget { name: NAME.into(), id })
    }
}

#[test]
fn a_member_is_doubted_unless_it_stopped_cleanly() {
    let mut bench = Bench::settled();
    bench.restart(2);
    bench.crash(3);
    bench.pass(1_000);
    assert_eq!((bench.group().master, &bench.group().doubted), (Some(1), &[3].into()));
}

#[test]
fn a_clean_restart_with_sync_flush_counts_only_for_a_member_that_is_not_doubted() {
    let mut bench = Bench::settled();
    bench.crash(2);
    bench.pass(1_000);
    bench.sync_flush = true;
    bench.restart(2);
    bench.restart(3);
    bench.pass(1_000);
    assert_eq!([2, 3].map(|id| bench.group().members[&id].sync_flush), [false, true]);
}

#[test]
fn a_member_returns_at_any_address_and_is_shown_as_an_applicant_until_then() {
    let mut bench = Bench::settled();
    let group = Some(bench.group().id);
    let application = bench.crash(3);
    application.group = group;
    application.member.address = "new:1".into();
    bench.send_heartbeats();
    assert_eq!(bench.shown().unwrap().applicants, ["new:1"]);
    bench.pass(TICK_MS);
    assert_eq!(bench.group().members[&3].address, "new:1");
}

#[test]
fn a_start_that_has_been_silent_for_a_time_out_is_not_proposed_even_before_the_next_tick() {
    let mut bench = Bench::settled();
    bench.start(4);
    bench.send_heartbeats();
    assert!(bench.decide(NAME).is_some());
    bench.pause(TIMEOUT_MS + 1);
    assert_eq!(bench.decide(NAME), None);
}

#[test]
fn a_start_is_proposed_once_however_often_it_applies() {
    let mut bench = Bench::settled();
    bench.without_responses.insert(3);
    bench.crash(3);
    bench.pass(TICK_MS);
    assert_eq!(bench.decide(NAME), None);
}

#[test]
fn a_store_of_another_cluster_is_refused() {
    let mut bench = Bench::settled();
    bench.start(4).group = Some(bench.group().id + 1);
    bench.start(5).cluster = "other".into();
    bench.pass(1_000);
    assert_eq!(bench.group().members.len(), 3);
    assert_names(bench.answer(4).refusal, "another cluster");
    assert_names(bench.answer(5).refusal, "brokerClusterName");
}

#[test]
fn a_start_that_lost_its_power_does_not_displace_the_next_one() {
    let mut bench = Bench::settled();
    let version = bench.group().version;
    bench.hang(3);
    bench.start(3);
    bench.send_heartbeats();
    bench.hang(3);
    let start = bench.start(3).member.start;
    bench.pass(1_000);
    assert_eq!((bench.group().members[&3].start, bench.group().version), (start, version + 1));
}

#[test]
fn a_start_waits_only_for_a_living_start_of_its_store_that_was_heard_later() {
    let mut bench = Bench::settled();
    bench.judge.on_heartbeat(40, &heartbeat(4, 40), bench.now).unwrap();
    bench.pause(1);
    bench.send_heartbeats();
    bench.judge.on_heartbeat(41, &heartbeat(4, 41), bench.now).unwrap();
    bench.judge.on_closed(41);
    bench.pass(TICK_MS);
    assert_eq!(bench.group().members[&4].start, 40);
}

#[test]
fn a_copy_of_a_running_store_is_refused() {
    let mut bench = Bench::settled();
    let before = bench.group().clone();
    bench.start(1).member.address = "copy:1".into();
    let refusal = |bench: &Bench| bench.judge.answer(&bench.groups, &bench.brokers[3], true, bench.now).refusal;
    bench.pass(TIMEOUT_MS);
    assert_eq!(refusal(&bench), None, "the original may just have died");
    bench.pass(5_000);
    assert_names(refusal(&bench), "the broker at m1:1 runs on a copy of this store");
    assert_eq!(bench.group(), &before);
}

#[test]
fn a_member_becomes_a_learner_unless_the_set_needs_it() {
    let mut bench = Bench::settled();
    bench.crash(3).member.learner = true;
    bench.restart(2).member.learner = true;
    bench.pass(1_000);
    assert_eq!(bench.group().set, [1, 2].into());
    assert_names(bench.answer(2).refusal, "cannot become a learner");
    bench.crash(2);
    bench.crash(3).member.learner = true;
    bench.pass(1_000);
    assert!(!bench.answer(3).apply, "a learner restarts however few are trusted");
}

#[test]
fn a_member_of_the_set_is_not_forgotten_even_if_it_is_doubted() {
    let mut bench = Bench::settled();
    bench.crash(3);
    bench.pass(1_000);
    assert_eq!((&bench.group().set, &bench.group().doubted), (&[1, 2, 3].into(), &[3].into()));
    for id in [2, 3] {
        bench.kill(id);
        assert_names(bench.forget(id).err(), "is in the in-sync set");
        assert!(bench.group().members.contains_key(&id));
    }
}

#[test]
fn a_forgotten_store_does_not_join_again() {
    let mut bench = Bench::settled();
    bench.alter(&[1, 2]).unwrap();
    assert_names(bench.forget(3).err(), "stop it first");
    bench.kill(3);
    bench.forget(3).unwrap();
    bench.start_all(3..=4);
    bench.pass(3_000);
    assert_eq!([3, 4].map(|store| bench.group().id_of(store)), [None, Some(4)]);
}

#[test]
fn a_group_remembers_only_the_last_stores_that_it_has_forgotten() {
    let mut bench = Bench::settled();
    for store in 4..=40 {
        bench.start(store);
        bench.pass(TICK_MS);
        bench.kill(store);
        bench.forget(bench.group().id_of(store).unwrap()).unwrap();
    }
    let forgotten = &bench.group().forgotten;
    assert!(forgotten.len() <= MEMBERS_MAX && forgotten.contains(&40), "{forgotten:?}");
}

#[test]
fn an_absent_member_outside_the_set_is_forgotten_once_a_newer_one_at_its_address_is_trusted() {
    // Members 3 and 4 have the same address. The columns are the in-sync set, the killed members, and the members that
    // remain in the group.
    for (set, killed, remaining) in [
        (&[1, 2, 4][..], &[3][..], &[1, 2, 4][..]),
        (&[1, 2], &[3], &[1, 2, 3, 4]),
        (&[1, 2, 3, 4], &[3], &[1, 2, 3, 4]),
        (&[1, 2, 4], &[], &[1, 2, 3, 4]),
        (&[1, 2, 4], &[3, 4], &[1, 2, 3, 4]),
        (&[1, 2, 3], &[4], &[1, 2, 3, 4]),
        (&[1, 3, 4], &[2], &[1, 2, 3, 4]),
    ] {
        let mut bench = Bench::settled();
        let application = bench.start(4);
        application.member.address = "m3:1".into();
        let start = Step::Start(Box::new(application.clone()));
        bench.apply(start).unwrap();
        bench.pass(TICK_MS);
        bench.alter(set).unwrap();
        killed.iter().for_each(|store| bench.kill(*store));
        bench.pass(TICK_MS);
        assert!(bench.group().members.keys().eq(remaining), "set {set:?}, killed {killed:?}");
    }
}
