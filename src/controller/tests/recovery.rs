//! Tests the way back from a disaster: founders, stores from before a recovery, and empty members.

use super::*;
use crate::proto::controller::Recovery;

const FORMER: u64 = 5;

impl Bench {
    fn start_founder(&mut self, store: u64, former_group: u64, serves_alone: bool) {
        let past = &mut self.start(store).past;
        past.epoch = 7_001;
        past.recovery = Some(Recovery { former_groups: vec![99, former_group], serves_alone, time: None });
        self.report(store).end = 500;
    }

    /// Two empty members and the survivor 3 apply under SYNC_FLUSH to controllers without files.
    fn with_slow_survivor() -> Bench {
        let mut bench = Bench { sync_flush: true, ..Bench::empty() };
        bench.start_all(1..=2);
        let survivor = bench.start(3);
        (survivor.id, survivor.group, survivor.past.epoch) = (Some(3), Some(FORMER), 7_001);
        survivor.past.expected = [1, 2, 3].into();
        (bench.report(3).end, bench.report(3).ready) = (500, false);
        bench.pass(2_500);
        bench
    }
}

#[test]
fn an_empty_member_does_not_win_while_the_survivor_is_starting_also_by_force() {
    let mut bench = Bench::with_slow_survivor();
    bench.order(promote(None, true)).unwrap();
    bench.pass(10_000);
    assert_eq!(bench.group().master, None);
    assert_names(bench.order(promote(None, true)).err(), "m3:1 may have the longest log");
    assert_names(bench.order(promote(bench.group().id_of(1), true)).err(), "has no messages, and the broker at m3:1");
    bench.report(3).ready = true;
    bench.pass(500);
    assert_eq!(bench.group().master, Some(3));

    bench.kill(3);
    for store in 1..=2 {
        (bench.report(store).end, bench.report(store).misses_master) = (100, true);
    }
    bench.pass(10_000);
    assert_eq!(bench.group().elected, 3, "members that are still copying take over");
}

#[test]
fn empty_members_form_no_group_that_a_recovered_node_has_reserved() {
    let judge = Bench::empty().judge.with_reserved([NAME.to_owned()].into());
    let mut bench = Bench { judge, ..Bench::empty() };
    bench.start_all(1..=2);
    bench.pass(10_000);
    assert_names(bench.order(promote(None, true)).err(), "waits for its recovered store");
    bench.start_founder(3, FORMER, false);
    bench.pass(1_000);
    assert_eq!(bench.group().master, bench.group().id_of(3));
}

#[test]
fn an_empty_founder_is_refused_beside_a_broker_with_messages() {
    let mut bench = Bench::empty();
    bench.start_founder(1, FORMER, false);
    bench.report(1).end = 0;
    bench.pass(1_000);
    bench.start(2).group = Some(FORMER);
    bench.report(2).end = 900;
    bench.pass(10_000);
    assert!(!bench.is_adopted());
    assert_names(bench.answer(1).refusal, "the broker at m2:1 has some");
}

#[test]
fn a_set_without_logs_elects_only_while_no_other_member_has_confirmed_messages() {
    for has_confirmed in [false, true] {
        let mut bench = Bench::settled();
        bench.alter(&[1, 2]).unwrap();
        (bench.report(3).end, bench.report(3).has_confirmed) = (500, has_confirmed);
        bench.crash(1);
        bench.crash(2);
        bench.pass(5_000);
        assert_eq!(bench.group().master.is_none(), has_confirmed);
        assert_eq!(bench.shown().unwrap().awaited.is_some(), has_confirmed);
    }
}

#[test]
fn force_waits_for_a_store_that_is_being_opened() {
    let mut bench = Bench::with_slow_survivor();
    let opening = Heartbeat { name: NAME.into(), start: 99, opening: Some("m3:1".into()), ..Heartbeat::default() };
    bench.kill(3);
    bench.brokers.push(opening);
    bench.pass(TICK_MS);
    assert_names(bench.order(promote(None, true)).err(), "m3:1 is still opening its store");
}

#[test]
fn a_founder_is_elected_at_once_and_stores_from_before_are_refused() {
    let mut bench = Bench::empty();
    bench.start(1).group = Some(FORMER);
    bench.report(1).end = 900;
    bench.start(2);
    bench.start_founder(3, FORMER, false);
    bench.pass(2_500);
    let group = bench.group();
    assert_eq!((group.master, group.set.len(), group.min_in_sync), (group.id_of(3), 1, 2));
    assert!(group.id != FORMER && group.epoch > 7_001 && group.id_of(2).is_some());
    assert_names(bench.answer(1).refusal, "from before the recovery");
}

#[test]
fn a_group_serves_alone_until_its_master_asks_for_its_usual_minimum() {
    let mut bench = Bench::empty();
    bench.start_founder(1, FORMER, true);
    bench.pass(2_500);
    bench.crash(1);
    bench.pass(1_000);
    assert_eq!((bench.group().master, bench.group().min_in_sync), (Some(1), 1));
    bench.start(2);
    bench.pass(500);
    bench.alter(&[1, 2]).unwrap();
    assert_eq!((bench.group().serves_alone, bench.group().min_in_sync), (false, 2));
}

#[test]
fn a_founder_replaces_its_former_group_only_while_none_of_that_runs() {
    for (running, is_former, refusal) in
        [(1, true, Some("still runs")), (0, false, Some("without it")), (0, true, None)]
    {
        let mut bench = Bench::settled();
        let former = bench.group().clone();
        (running + 1..=3).for_each(|store| bench.kill(store));
        bench.start_founder(4, former.id + u64::from(!is_former), false);
        bench.pass(7_000);
        match refusal {
            Some(cause) => assert_names(bench.answer(4).refusal, cause),
            None => assert!(bench.group().epoch > former.epoch && bench.group().master == bench.group().id_of(4)),
        }
        assert_eq!(bench.group().id == former.id, refusal.is_some());
    }
}

#[test]
fn controllers_from_before_a_recovery_leave_its_members_alone() {
    let mut bench = Bench::settled();
    let former = bench.group().id;
    bench.start(4).group = Some(former + 1);
    assert_names(bench.answer(4).refusal, "another cluster");
    bench.broker(4).former_groups = vec![99, former];
    assert_eq!(bench.answer(4), HeartbeatAnswer::default());
}
