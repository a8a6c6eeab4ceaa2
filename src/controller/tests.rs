//! Tests of the controller's rules, with brokers that are modelled by their heartbeats.

use super::*;
use crate::env::{Canaries, Millis};
use crate::proto::controller::{Alter, Application, Fitness, Group, Heartbeat, HeartbeatAnswer, Member, Order, Report};
use crate::proto::marks::Row;

const NAME: &str = "broker-a";

struct Bench {
    groups: Groups,
    judge: Judge,
    now: Millis,
    /// Those that run.
    brokers: Vec<Heartbeat>,
}

impl Bench {
    /// Three new stores whose ids are 1 to 3, with master 1 and all trusted.
    fn settled() -> Bench {
        let mut bench = Bench::empty();
        (1..=3).for_each(|store| bench.start(store, store, None));
        bench.pass(3_000);
        assert_eq!((bench.group().master, bench.group().doubted.len()), (Some(1), 2));
        bench.alter(&[1, 2, 3]).unwrap();
        bench
    }

    fn group(&self) -> &Group {
        self.groups.get(NAME).unwrap()
    }

    fn start(&mut self, store: u64, start: u64, clean_start: Option<u64>) {
        let address = format!("m{store}:1");
        let ha_address = format!("m{store}:2");
        let member = Member { store, start, address, ha_address, min_in_sync: 2, ..Member::default() };
        let application = Some(Application { cluster: "c".into(), member, clean_start, ..Application::default() });
        let report = Report { ready: true, epochs: Some("0\n0\n".into()), ..Report::default() };
        self.brokers.push(Heartbeat { name: NAME.into(), store, start, application, report, ..Heartbeat::default() });
    }

    fn kill(&mut self, store: u64) {
        self.brokers.retain(|broker| broker.store != store);
        self.judge.on_closed(store);
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / TICK_MS {
            self.now = self.now.plus(TICK_MS as i64);
            let group = self.groups.get(NAME).cloned().unwrap_or_default();
            for broker in &mut self.brokers {
                broker.report.version = group.version;
                broker.report.epoch = group.epoch;
                self.judge.on_heartbeat(broker.store, broker, self.now).unwrap();
            }
            self.judge.on_tick(&self.groups, self.now);
            if let Some(change) = self.judge.decide(&self.groups, NAME, self.now, 1 << 20) {
                self.groups.apply(&change, &Canaries::default()).unwrap();
            }
        }
    }

    fn alter_at(&mut self, version: u64, set: &[u64]) -> Result<(), Refusal> {
        let alter = Alter { version, set: set.iter().copied().collect(), doubted: [].into(), min_in_sync: 2 };
        let step = Step::Alter { epoch: self.group().epoch, alter };
        self.groups.apply(&Change { name: NAME.into(), step }, &Canaries::default())
    }

    fn alter(&mut self, set: &[u64]) -> Result<(), Refusal> {
        self.alter_at(self.group().version, set)
    }
}

#[test]
fn a_master_is_replaced_only_if_a_slave_misses_it_too() {
    let mut bench = Bench::settled();
    let epoch = bench.group().epoch;
    bench.kill(1);
    bench.pass(5_000);
    assert_eq!(bench.group().master, Some(1));
    bench.brokers[1].report.misses_master = true;
    bench.pass(TICK_MS);
    assert_eq!((bench.group().master, &bench.group().set), (Some(2), &[2, 3].into()));
    assert_eq!(bench.group().epoch, (epoch / 1000 + 1) * 1000 + 2);
}

#[test]
fn the_set_changes_at_the_present_version_and_keeps_its_minimum() {
    let mut bench = Bench::settled();
    assert_eq!(bench.alter_at(bench.group().version - 1, &[1, 2]), Err(Refusal::Stale));
    assert!(matches!(bench.alter(&[1]), Err(Refusal::Because(_))));
    assert!(matches!(bench.alter(&[2, 3]), Err(Refusal::Because(_))));
    assert_eq!(bench.alter(&[1, 2]), Ok(()));
}

#[test]
fn a_member_of_the_set_is_not_forgotten_even_if_it_is_doubted() {
    let mut bench = Bench::settled();
    bench.kill(3);
    bench.start(3, 30, None);
    bench.pass(1_000);
    assert_eq!((&bench.group().set, &bench.group().doubted), (&[1, 2, 3].into(), &[3].into()));
    for id in [2, 3] {
        let step = Step::Forget { version: bench.group().version, id };
        let result = bench.groups.apply(&Change { name: NAME.into(), step }, &Canaries::default());
        assert!(matches!(&result, Err(Refusal::Because(why)) if why.contains("is in the in-sync set")), "{result:?}");
        assert!(bench.group().members.contains_key(&id));
    }
}

#[test]
fn a_forgotten_store_does_not_join_again() {
    let mut bench = Bench::settled();
    bench.kill(3);
    bench.alter(&[1, 2]).unwrap();
    let step = Step::Forget { version: bench.group().version, id: 3 };
    bench.groups.apply(&Change { name: NAME.into(), step }, &Canaries::default()).unwrap();
    bench.start(3, 30, Some(3));
    bench.start(4, 40, None);
    bench.pass(3_000);
    assert_eq!([3, 4].map(|store| bench.group().id_of(store).is_some()), [false, true]);
}

#[test]
fn a_member_is_doubted_unless_it_stopped_cleanly() {
    let mut bench = Bench::settled();
    bench.kill(2);
    bench.kill(3);
    bench.start(2, 20, Some(2));
    bench.start(3, 30, None);
    bench.pass(1_000);
    assert_eq!((bench.group().master, &bench.group().doubted), (Some(1), &[3].into()));
}

#[test]
fn after_a_crash_of_all_the_whole_set_is_awaited_and_the_longest_log_wins() {
    let mut bench = Bench::settled();
    (1..=3).for_each(|store| bench.kill(store));
    bench.start(1, 10, None);
    bench.start(2, 20, None);
    bench.brokers[1].report.end = 500;
    bench.pass(5_000);
    assert_eq!(bench.group().master, None);
    assert_eq!(bench.judge.reports(&bench.groups, bench.now)[NAME].awaited.as_deref(), Some("member 3 at m3:1"));
    bench.start(3, 30, None);
    bench.pass(1_000);
    assert_eq!(bench.group().master, Some(2));
}

#[test]
fn only_force_elects_a_member_outside_the_set() {
    let mut bench = Bench::settled();
    bench.alter(&[1, 2]).unwrap();
    bench.kill(1);
    bench.kill(2);
    bench.brokers[0].report.misses_master = true;
    bench.pass(5_000);
    let order = |force| Order::Promote { name: NAME.into(), id: None, force };
    let refusal = bench.judge.on_order(&bench.groups, &order(false), bench.now, 0).unwrap_err();
    assert!(refusal.to_string().contains("can lose acknowledged messages"), "{refusal}");
    let Ok(Ordered::Propose(change)) = bench.judge.on_order(&bench.groups, &order(true), bench.now, 0) else {
        panic!("no election");
    };
    bench.groups.apply(&change, &Canaries::default()).unwrap();
    assert_eq!((bench.group().master, &bench.group().set), (Some(3), &[3].into()));
    assert_eq!(bench.group().unsure_epoch, bench.group().epoch);
}

impl Bench {
    fn empty() -> Bench {
        let judge = Judge::new(2_000, Canaries::default(), Millis(0));
        Bench { groups: Groups::default(), judge, now: Millis(0), brokers: Vec::new() }
    }

    /// Starts a store that ran without failover, and whose log is of this epoch.
    fn move_in(&mut self, store: u64, epoch: i32, is_master: bool) {
        self.start(store, store, None);
        let broker = self.brokers.last_mut().unwrap();
        let past = &mut broker.application.as_mut().unwrap().past;
        past.epoch = epoch;
        past.was_master = is_master;
        past.is_master = is_master;
        broker.report.end = 60 << 20;
    }

    fn answer(&self, index: usize) -> HeartbeatAnswer {
        self.judge.answer(&self.groups, &self.brokers[index], true, self.now)
    }
}

#[test]
fn a_running_master_is_adopted_once_a_second_member_has_caught_up() {
    let mut bench = Bench::empty();
    bench.move_in(1, 500_000, true);
    (2..=3).for_each(|store| bench.start(store, store, None));
    bench.brokers[1].report.behind = Some(3 << 20);
    bench.brokers[2].report.behind = Some(0);
    bench.pass(10_000);
    let answer = bench.answer(1);
    assert_eq!(answer.awaited.unwrap(), "a second member to catch up (m2:1 lacks 3.0 MiB, m3:1 is not following yet)");
    assert_eq!(answer.running_master.map(|it| (it.ha_address, it.end)), Some(("m1:2".to_owned(), 60 << 20)));
    assert_eq!(bench.groups.get(NAME), None);
    bench.brokers[1].report.behind = None;
    bench.pass(1_000);
    assert_eq!((bench.group().master, bench.group().members.len()), (Some(1), 3));
}

#[test]
fn empty_members_wait_for_a_store_that_is_being_opened() {
    let mut bench = Bench::empty();
    (2..=3).for_each(|store| bench.start(store, store, None));
    bench.brokers.push(Heartbeat { name: NAME.into(), start: 9, opening: Some("m1:1".into()), ..Heartbeat::default() });
    bench.pass(10_000);
    assert_eq!(bench.answer(0).awaited.unwrap(), "the broker at m1:1 to open its store");
    assert_eq!(bench.groups.get(NAME), None);
    bench.kill(0);
    bench.pass(1_000);
    assert_eq!(bench.group().members.len(), 2);
}

#[test]
fn a_store_of_another_history_is_neither_adopted_nor_admitted() {
    let mut bench = Bench::empty();
    bench.move_in(1, 900_000, false);
    bench.move_in(2, 500_000, true);
    bench.move_in(3, 499_000, false);
    bench.pass(5_000);
    assert_eq!((bench.group().id_of(1), bench.group().members.len(), bench.group().epoch / 1_000), (None, 2, 501));
    assert!(bench.answer(0).refusal.unwrap().contains("another history"));
    bench.move_in(4, 498_000, false);
    bench.pass(1_000);
    assert!(bench.group().id_of(4).is_some(), "a slave of this history may come late");
}

#[test]
fn a_store_of_another_cluster_is_refused() {
    let mut bench = Bench::settled();
    bench.start(4, 4, None);
    bench.brokers[3].application.as_mut().unwrap().group = Some(bench.groups.get(NAME).unwrap().id + 1);
    bench.pass(1_000);
    assert_eq!(bench.group().members.len(), 3);
    let answer = bench.judge.answer(&bench.groups, &bench.brokers[3], true, bench.now);
    assert!(answer.refusal.unwrap().contains("another cluster"));
}

#[test]
fn a_start_that_lost_its_power_does_not_displace_the_next_one() {
    let mut bench = Bench::settled();
    bench.kill(3);
    bench.start(3, 30, None);
    // Its connection stays open.
    let dead = bench.brokers.pop().unwrap();
    bench.judge.on_heartbeat(99, &dead, bench.now).unwrap();
    let version = bench.group().version;
    bench.start(3, 31, None);
    bench.pass(1_000);
    assert_eq!((bench.group().members[&3].start, bench.group().version), (31, version + 1));
}

#[test]
fn an_unfit_member_is_elected_last_and_of_fit_ones_the_log_that_begins_first() {
    use Fitness::{Fit, Full, Refusing};
    for (second, third, elected) in [
        ((Fit, 0), (Fit, 0), 2),
        ((Full, 0), (Fit, 0), 3),
        ((Refusing, 0), (Full, 0), 3),
        ((Refusing, 0), (Refusing, 0), 2),
        ((Fit, 100), (Fit, 0), 3),
    ] {
        let mut bench = Bench::settled();
        bench.kill(1);
        for (broker, (fitness, begin)) in bench.brokers.iter_mut().zip([second, third]) {
            broker.report.fitness = fitness;
            broker.report.begin = begin;
            broker.report.misses_master = true;
        }
        bench.pass(TICK_MS);
        assert_eq!(bench.group().master, Some(elected), "{second:?} or {third:?}");
    }
}

#[test]
fn the_master_learns_who_is_fit_and_an_operator_cannot_switch_to_a_member_that_would_hand_back() {
    let mut bench = Bench::settled();
    bench.brokers[1].report.fitness = Fitness::Full;
    bench.pass(TICK_MS);
    let answer = bench.judge.answer(&bench.groups, &bench.brokers[0], true, bench.now);
    assert_eq!(answer.fitness, [(2, Fitness::Full), (3, Fitness::Fit)].into());
    let order = Order::Promote { name: NAME.into(), id: Some(2), force: false };
    let refusal = bench.judge.on_order(&bench.groups, &order, bench.now, 0).unwrap_err();
    assert!(refusal.to_string().starts_with("member 2 has a disk above"), "{refusal}");
    bench.brokers[0].report.fitness = Fitness::Tight;
    bench.pass(TICK_MS);
    assert!(bench.judge.on_order(&bench.groups, &order, bench.now, 0).is_ok(), "all are nearly as full");
}

#[test]
fn reports_of_other_releases_are_understood() {
    let fitness = |json| serde_json::from_str::<Report>(json).unwrap().fitness;
    assert_eq!(fitness(r#"{"ready":true}"#), Fitness::Fit);
    assert_eq!(fitness(r#"{"fitness":"overheated"}"#), Fitness::Refusing);
}

/// The request was renewed without a gap, so the master never tried again, and no other master was moved either.
#[test]
fn a_master_whose_switch_over_has_failed_hears_a_new_request() {
    let mut bench = Bench::settled();
    let vacate = Order::Vacate { name: NAME.into(), host: "m1".into(), undo: false };
    let Ok(Ordered::Propose(change)) = bench.judge.on_order(&bench.groups, &vacate, bench.now, 0) else {
        panic!("nothing is vacated");
    };
    bench.groups.apply(&change, &Canaries::default()).unwrap();
    let mut is_asked = Vec::new();
    for _ in 0..8_000 / TICK_MS {
        bench.pass(TICK_MS);
        bench.judge.move_master(&bench.groups, bench.now);
        is_asked.push(bench.answer(0).hand_over.is_some());
    }
    is_asked.dedup();
    assert_eq!(is_asked, [true, false, true]);
}

#[test]
fn under_async_flush_two_crashed_slaves_wait_for_the_log_of_their_master() {
    let mut bench = Bench::settled();
    let epoch = bench.group().epoch;
    (1..=3).for_each(|store| bench.kill(store));
    bench.start(2, 20, None);
    bench.start(3, 30, None);
    bench.brokers[0].report.misses_master = true;
    bench.pass(5_000);
    assert_eq!((bench.group().master, bench.group().epoch, &bench.group().doubted), (Some(1), epoch, &[2, 3].into()));
    bench.start(1, 10, None);
    bench.brokers[2].report.end = 500;
    bench.pass(3_000);
    assert_eq!(bench.group().master, Some(1));
    assert!(bench.group().epoch > epoch);
}

#[test]
fn a_copy_of_a_running_store_is_refused() {
    let mut bench = Bench::settled();
    let before = bench.group().clone();
    bench.start(1, 10, None);
    // `Bench::pass` would send its heartbeats over the original's connection.
    let mut copy = bench.brokers.pop().unwrap();
    copy.application.as_mut().unwrap().member.address = "copy:1".into();
    for _ in 0..30_000 / TICK_MS {
        bench.judge.on_heartbeat(10, &copy, bench.now.plus(TICK_MS as i64)).unwrap();
        bench.pass(TICK_MS);
    }
    let refusal = bench.judge.answer(&bench.groups, &copy, true, bench.now).refusal.unwrap();
    assert!(refusal.contains("the broker at m1:1 runs on a copy of this store"), "{refusal}");
    assert_eq!(bench.group(), &before);
}

#[test]
fn a_group_that_returns_from_retirement_has_to_copy_all_users() {
    let mut bench = Bench::settled();
    let group = bench.group().clone();
    for (name, step) in [
        ("broker-b", Step::Adopt(Box::new(Group { id: group.id + 1, ..group.clone() }))),
        (NAME, Step::Retire { id: group.id, forced: false }),
        (NAME, Step::Reinstate { version: group.version + 1, copies_users: true }),
    ] {
        bench.groups.apply(&Change { name: name.into(), step }, &Canaries::default()).unwrap();
    }
    let returned = bench.group();
    assert_eq!((returned.retired, returned.marks.len()), (false, 1));
    let pending = &returned.marks[0];
    assert_eq!(pending.row, Row::AllUsers);
    assert!(pending.creates && pending.overwrites && pending.holders.contains("broker-b"), "{pending:?}");
}
