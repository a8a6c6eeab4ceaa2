//! Tests the way back from a disaster: founders, stores from before a recovery, and empty members.

use super::*;
use crate::proto::controller::Recovery;

const FORMER: u64 = 5;

impl Bench {
    fn start_founder(&mut self, store: u64, former_group: u64, serves_alone: bool) -> &mut Application {
        let past = &mut self.start(store).past;
        past.epoch = 7_001;
        past.recovery = Some(Recovery { former_groups: vec![99, former_group], serves_alone, time: None });
        self.report(store).end = 500;
        self.broker(store).application.as_mut().unwrap()
    }

    /// Starts the broker at `m3:1`, which is still opening its store. Its heartbeats have the store id 0.
    fn start_opening(&mut self) {
        let opening = Some("m3:1".into());
        self.brokers.push(Heartbeat { name: NAME.into(), start: 99, opening, ..Heartbeat::default() });
    }

    /// A settled group whose members have all stopped, and the founder 4 that was recovered from it.
    fn with_founder_of_stopped_group() -> Bench {
        let mut bench = Bench::settled();
        let former = bench.group().id;
        (1..=3).for_each(|store| bench.kill(store));
        bench.start_founder(4, former, false);
        bench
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

    bench.order(Order::Retire { name: NAME.into(), force: true }).unwrap();
    (1..=3).for_each(|store| bench.kill(store));
    bench.start_all(4..=5);
    bench.pass(3_000);
    assert!(bench.is_adopted(), "the reservation has ended with the founding");
}

#[test]
fn an_empty_founder_gives_other_brokers_one_time_out_to_apply() {
    let events: [Setup; 2] = [|_| {}, |it| it.pause(10_000)];
    for (row, event) in events.into_iter().enumerate() {
        let mut bench = Bench::empty();
        bench.pass(5_000);
        bench.start_founder(1, FORMER, false);
        bench.report(1).end = 0;
        bench.pass(TICK_MS);
        event(&mut bench);
        assert_eq!(bench.seconds_until(|it| it.is_adopted()), 2, "row {row}");
    }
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
    for (has_confirmed, is_learner, waits) in [(false, false, false), (true, false, true), (true, true, false)] {
        let mut bench = Bench::settled();
        bench.alter(&[1, 2]).unwrap();
        bench.restart(3).member.learner = is_learner;
        (bench.report(3).end, bench.report(3).has_confirmed) = (500, has_confirmed);
        bench.crash(1);
        bench.crash(2);
        bench.pass(5_000);
        assert_eq!(bench.group().master.is_none(), waits);
        assert_eq!(bench.shown().unwrap().awaited.is_some(), waits);
    }
}

#[test]
fn a_set_without_logs_waits_for_a_store_that_is_being_opened() {
    let mut bench = Bench::settled();
    bench.alter(&[1, 2]).unwrap();
    bench.kill(3);
    bench.start_opening();
    bench.crash(1);
    bench.crash(2);
    bench.pass(5_000);
    assert_eq!(bench.group().master, None);
    bench.kill(0);
    assert_eq!(bench.seconds_until(|it| it.group().master.is_some()), 0);
}

#[test]
fn force_waits_for_a_store_that_is_being_opened() {
    let mut bench = Bench::with_slow_survivor();
    bench.kill(3);
    bench.start_opening();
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
fn a_founded_group_has_its_founders_minimum_and_an_epoch_above_its_tables() {
    for (serves_alone, setting, min_in_sync) in [(false, 3, 3), (false, 0, 1), (true, 3, 1)] {
        let mut bench = Bench::empty();
        let founder = bench.start_founder(1, FORMER, serves_alone);
        founder.member.min_in_sync = setting;
        founder.past.state_version = 9_001;
        bench.pass(TICK_MS);
        assert_eq!(bench.group().min_in_sync, min_in_sync);
        bench.pass(2_500);
        assert!(bench.group().epoch > 9_001);
    }
}

#[test]
fn a_founder_that_crashes_before_it_has_saved_its_membership_is_admitted_again() {
    let mut bench = Bench::empty();
    bench.start_founder(1, FORMER, false);
    bench.pass(TICK_MS);
    bench.kill(1);
    let start = bench.start_founder(1, FORMER, false).member.start;
    bench.pass(2_500);
    assert_eq!(bench.group().master_member().map(|master| master.start), Some(start));
}

#[test]
fn a_learner_neither_founds_a_group_nor_replaces_one() {
    let mut bench = Bench::empty();
    bench.start_founder(1, FORMER, false).member.learner = true;
    bench.pass(7_000);
    assert!(!bench.is_adopted());
    assert_names(bench.answer(1).refusal, "without asyncLearner");

    let mut bench = Bench::with_founder_of_stopped_group();
    let former = bench.group().clone();
    bench.broker(4).application.as_mut().unwrap().member.learner = true;
    bench.pass(7_000);
    assert_eq!(bench.group(), &former);
}

#[test]
fn a_group_serves_alone_until_its_master_asks_for_its_usual_minimum() {
    for (usual, serves_alone) in [(2, false), (3, true)] {
        let mut bench = Bench::empty();
        bench.start_founder(1, FORMER, true);
        bench.pass(2_500);
        bench.crash(1).member.min_in_sync = usual;
        bench.pass(1_000);
        assert_eq!((bench.group().master, bench.group().min_in_sync), (Some(1), 1));
        bench.start(2);
        bench.pass(500);
        bench.alter(&[1, 2]).unwrap();
        assert_eq!((bench.group().serves_alone, bench.group().min_in_sync), (serves_alone, 2));
    }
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
fn a_former_group_is_retired_only_after_a_time_out_without_a_sign_of_its_members() {
    let rows: [(&str, Setup, bool); 4] = [
        ("nothing happens", |_| {}, true),
        ("the controller has paused", |it| it.pause(10_000), false),
        ("a member opens its store", |it| it.start_opening(), false),
        ("a member applies", |it| it.start(1).group = Some(it.group().id), false),
    ];
    for (what, event, is_retired) in rows {
        let mut bench = Bench::with_founder_of_stopped_group();
        bench.pass(TIMEOUT_MS);
        assert_eq!(bench.answer(4).refusal, None, "the founder has to wait");
        bench.pause(2 * TICK_MS);
        event(&mut bench);
        bench.send_heartbeats();
        let step = bench.decide(NAME).map(|change| change.step);
        assert_eq!(matches!(step, Some(Step::Retire { .. })), is_retired, "{what}");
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
