//! Masters' requests, and operators' orders to promote a member.

use super::*;
use crate::proto::controller::{MasterRequest, Wish};
use crate::proto::marks::{Row, SHARED_PENDING_CHANGES_MAX, Served};

impl Bench {
    fn request(&self, id: u64, epoch: i32, wish: Wish) -> Result<Option<Change>, Refusal> {
        self.judge.on_request(&self.groups, &MasterRequest { name: NAME.into(), id, epoch, wish }, self.now)
    }
}

#[test]
fn only_the_master_of_the_present_epoch_is_served() {
    let bench = Bench::settled();
    let epoch = bench.group().epoch;
    assert_eq!(bench.request(1, epoch, Wish::Probe), Ok(None));
    assert_eq!(bench.request(2, epoch, Wish::Probe), Err(Refusal::Stale));
    assert_eq!(bench.request(1, epoch - 1_000, Wish::HandOver(None)), Err(Refusal::Stale));
}

#[test]
fn a_master_may_report_as_many_steps_as_a_group_can_have_pending() {
    let bench = Bench::settled();
    let step = Served { row: Row::AllUsers, number: 1, was_deletion: false };
    let report = |steps| bench.request(1, bench.group().epoch, Wish::Served(vec![step.clone(); steps]));
    assert!(report(SHARED_PENDING_CHANGES_MAX + 1).is_ok(), "the change for all users needs no room");
    assert!(report(SHARED_PENDING_CHANGES_MAX + 2).is_err());
}

#[test]
fn a_promotion_is_ordered_also_in_the_moment_after_an_election() {
    let mut bench = Bench::settled();
    let version = bench.group().version;
    bench.apply(Step::Elect { version, id: 2, forced: false }).unwrap();
    bench.order(promote(Some(3), false)).unwrap();
    bench.pass(250);
    assert_eq!(bench.answer(2).hand_over, Some((bench.group().epoch, 3)));
}

#[test]
fn a_living_master_is_asked_to_hand_over_and_a_dead_one_is_replaced() {
    let mut bench = Bench::settled();
    let epoch = bench.group().epoch;
    bench.order(promote(Some(3), false)).unwrap();
    assert_eq!((bench.group().master, bench.answer(1).hand_over), (Some(1), Some((epoch, 3))));
    let election = bench.request(1, epoch, Wish::HandOver(Some(3))).unwrap().unwrap();
    bench.apply(election.step).unwrap();
    assert_eq!(bench.group().master, Some(3));
    bench.kill(3);
    bench.order(promote(None, false)).unwrap();
    assert_eq!(bench.group().master, Some(2));
}

#[test]
fn force_elects_without_waiting_for_the_master() {
    let mut bench = Bench::settled();
    bench.order(promote(Some(3), true)).unwrap();
    assert_eq!(bench.group().master, Some(3));
}

#[test]
fn the_master_learns_who_is_fit_and_an_operator_cannot_switch_to_a_member_that_would_hand_back() {
    let mut bench = Bench::settled();
    bench.report(2).fitness = Fitness::Full;
    bench.pass(TICK_MS);
    assert_eq!(bench.answer(1).fitness, [(2, Fitness::Full), (3, Fitness::Fit)].into());
    assert_names(bench.order(promote(Some(2), false)).err(), "member 2 has a disk above");
    bench.report(1).fitness = Fitness::Tight;
    bench.pass(TICK_MS);
    assert!(bench.order(promote(Some(2), false)).is_ok(), "all are nearly as full");
}

#[test]
fn a_refused_promotion_names_its_cause_and_offers_force_only_where_that_helps() {
    let mut bench = Bench::settled();
    bench.report(3).ready = false;
    bench.start(4).member.learner = true;
    bench.start(5);
    bench.pass(1_000);
    for (id, cause) in [(1, "is the master"), (3, "is starting"), (4, "learner"), (9, "no member"), (5, "--force")] {
        assert_names(bench.order(promote(Some(id), false)).err(), cause);
        assert_eq!(bench.order(promote(Some(id), true)).is_ok(), cause == "--force", "member {id}");
    }
}

#[test]
fn only_force_elects_a_member_outside_the_set() {
    let mut bench = Bench::settled();
    bench.alter(&[1, 2]).unwrap();
    bench.kill(1);
    bench.kill(2);
    bench.report(3).misses_master = true;
    bench.pass(5_000);
    assert_names(bench.order(promote(None, false)).err(), "can lose acknowledged messages");
    bench.order(promote(None, true)).unwrap();
    assert_eq!((bench.group().master, &bench.group().set), (Some(3), &[3].into()));
}

#[test]
fn force_elects_the_newest_final_log_and_prefers_the_set_while_no_log_is_final() {
    for (is_deposed, elected) in [(true, 4), (false, 3)] {
        let mut bench = Bench::settled();
        bench.kill(1);
        bench.crash(2);
        bench.crash(3);
        bench.start(4);
        for (store, end, ready) in [(2, 50, false), (3, 100, true), (4, 500, true)] {
            bench.report(store).end = end;
            bench.report(store).ready = ready;
        }
        if is_deposed {
            bench.apply(Step::Depose { version: bench.group().version }).unwrap();
        }
        bench.pass(1_000);
        bench.order(promote(None, true)).unwrap();
        assert_eq!(bench.group().master, Some(elected));
    }
}

#[test]
fn force_waits_only_for_a_broker_that_may_have_a_longer_log_and_can_be_elected() {
    for (what, is_learner, is_admitted, end, waits) in [
        ("a member that is starting", false, true, 500, true),
        ("a learner", true, true, 500, false),
        ("an applicant with a log", false, false, 500, true),
        ("an empty applicant", false, false, 0, false),
    ] {
        let mut bench = Bench::settled();
        bench.kill(3);
        bench.crash(2);
        // The master has the longest log, and member 2 goes on applying after it is admitted. Neither is waited for.
        (bench.report(1).end, bench.report(2).end) = (900, 100);
        bench.without_responses.insert(2);
        bench.pass(TICK_MS);

        bench.start(4).member.learner = is_learner;
        (bench.report(4).end, bench.report(4).ready) = (end, false);
        if is_admitted {
            bench.pass(TICK_MS);
        }
        bench.send_heartbeats();
        assert_eq!(bench.order(promote(None, true)).is_err(), waits, "{what}");
        assert_eq!(bench.group().master, Some(if waits { 1 } else { 2 }), "{what}");
    }
}
