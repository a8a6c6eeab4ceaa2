//! Tests moving masters off a host that has too many of them, or that an operator wants free of masters.

use super::*;

impl Bench {
    /// Returns a controller with two replica groups whose members all run, and whose masters are both on the host `m1`.
    fn crowded() -> Bench {
        let mut bench = Bench::settled();
        bench.add_other_group(1);
        let others = bench.brokers.clone().into_iter().map(|broker| Heartbeat { name: OTHER.into(), ..broker });
        bench.brokers.extend(others);
        bench
    }

    fn vacate(&mut self, hosts: &[&str]) {
        for host in hosts {
            self.order(Order::Vacate { name: NAME.into(), host: (*host).into(), undo: false }).unwrap();
        }
    }

    /// Returns the member to which the controller asks a master to hand over, if any.
    fn move_master(&mut self) -> Option<u64> {
        self.judge.move_master(&self.groups, self.now).map(|(_, id)| id)
    }
}

#[test]
fn a_master_leaves_a_crowded_host_only_for_a_member_that_is_as_good_and_only_in_a_whole_group() {
    let rows: [(&str, Setup, Option<u64>); 11] = [
        ("a learner is outside the set", |it| it.start(4).member.learner = true, Some(2)),
        ("2 is low on space", |it| it.report(2).fitness = Fitness::Tight, Some(3)),
        ("2 lacks old messages", |it| it.report(2).begin = 100, Some(3)),
        ("2 is not ready", |it| it.report(2).ready = false, Some(3)),
        ("2 is vacated", |it| it.vacate(&["m2"]), Some(3)),
        ("3 is down", |it| it.kill(3), None),
        ("3 is not in sync", |it| it.alter(&[1, 2]).unwrap(), None),
        ("the master is promoting", |it| it.report(1).promoting = true, None),
        ("an operator chose it", |it| it.apply(Step::Choose { epoch: it.group().epoch }).unwrap(), None),
        (
            "its host has only one more",
            |it| it.order(Order::Retire { name: OTHER.into(), force: false }).unwrap(),
            None,
        ),
        (
            "spreadMasters=false",
            |it| it.judge = Judge::new(TIMEOUT_MS, Canaries::default(), it.now).with_settings(false, false),
            None,
        ),
    ];
    for (what, setup, successor) in rows {
        let mut bench = Bench::settled();
        bench.add_other_group(1);
        setup(&mut bench);
        bench.pass(30_500);
        assert_eq!(bench.move_master(), successor, "{what}");
    }
}

#[test]
fn a_master_moves_after_30_s_in_sync_and_one_that_stays_does_not_hold_up_the_next() {
    let mut bench = Bench::crowded();
    assert_eq!(bench.seconds_until(|it| it.move_master().is_some()), 30);
    assert_eq!(bench.answer(1).hand_over, Some((bench.group().epoch, 2)));
    assert_eq!(bench.move_master(), None, "masters move one at a time");
    bench.pass(10_000);
    assert_eq!(bench.judge.move_master(&bench.groups, bench.now), Some((OTHER.to_owned(), 2)));
}

#[test]
fn elections_side_by_side_count_each_other_until_they_are_overtaken() {
    let mut bench = Bench::crowded();
    bench.kill(1);
    bench.brokers.iter_mut().for_each(|broker| broker.report.misses_master = true);
    bench.send_heartbeats();
    let version = bench.group().version;
    let election = |id| Step::Elect { version, id, forced: false };
    let first = bench.decide(NAME).unwrap();
    assert_eq!(first.step, election(2));
    bench.judge.on_proposed(&first);
    assert_eq!(bench.decide(OTHER).unwrap().step, election(3));
    bench.alter(&[1, 3]).unwrap();
    assert_eq!(bench.decide(OTHER).unwrap().step, election(2));
}

#[test]
fn a_master_leaves_a_vacated_host_at_once_for_a_member_that_can_keep_the_role() {
    let rows: [(&str, Setup, Option<u64>); 6] = [
        ("3 is down", |it| it.kill(3), Some(2)),
        ("the host has restarted", |it| it.report(1).process += 1, None),
        ("the master is promoting", |it| it.report(1).promoting = true, None),
        ("all are vacated", |it| it.vacate(&["m2", "m3"]), None),
        ("the others are full", |it| (2..=3).for_each(|store| it.report(store).fitness = Fitness::Full), None),
        ("the controller has paused", |it| it.pause(10_000), None),
    ];
    for (what, setup, successor) in rows {
        let mut bench = Bench::settled();
        bench.vacate(&["m1"]);
        setup(&mut bench);
        bench.pass(TICK_MS);
        assert_eq!(bench.move_master(), successor, "{what}");
    }
}

/// A master acts on a hand-over request once, and accepts the next only after a heartbeat response without one.
#[test]
fn a_master_whose_switch_over_has_failed_hears_a_new_request() {
    let mut bench = Bench::settled();
    bench.vacate(&["m1"]);
    let mut is_asked = Vec::new();
    for _ in 0..8_000 / TICK_MS {
        bench.pass(TICK_MS);
        bench.move_master();
        is_asked.push(bench.answer(1).hand_over.is_some());
    }
    is_asked.dedup();
    assert_eq!(is_asked, [true, false, true]);
}
