//! Applies random Raft commands to the controllers' replicated state, and checks its invariants. Some commands come
//! late, twice, or from a faulty master.

use super::*;
use crate::controller::groups::GROUPS_MAX;

/// A seeded linear congruential generator.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    fn start(&mut self, group: &Group) -> Step {
        let store = 1 + self.below(5) as u64;
        let mut application = heartbeat(store, 100 + group.version).application.unwrap();
        application.clean_start = group.id_of(store).map(|id| group.members[&id].start).filter(|_| self.one_in(2));
        application.member.learner = self.one_in(4);
        application.member.min_in_sync = self.below(4);
        Step::Start(Box::new(application))
    }

    /// Returns a random step. With `is_late`, the step is for an earlier version, epoch or group id.
    fn step(&mut self, group: &Group, is_late: bool) -> Step {
        let version = group.version - u64::from(is_late);
        let epoch = group.epoch - i32::from(is_late);
        let ids = 1..=group.next_id;
        let id = 1 + self.below(group.next_id as usize) as u64;
        match self.below(20) {
            _ if group.retired && self.one_in(2) => Step::Reinstate { version, copies_users: false },
            0..=3 if !is_late => self.start(group),
            0..=10 => {
                let set = ids.clone().filter(|id| self.one_in(8) != group.members.contains_key(id)).collect();
                let doubted = ids.filter(|_| self.one_in(8)).collect();
                let mut alter = Alter { version, set, doubted, min_in_sync: self.below(4) };
                // Either an old epoch or an old version alone must make the request stale.
                if self.one_in(2) {
                    alter.version = group.version;
                    return Step::Alter { epoch, alter };
                }
                Step::Alter { epoch: group.epoch, alter }
            }
            11..=14 => Step::Elect { version, id, forced: self.one_in(3) },
            15 => Step::Depose { version },
            16 => Step::Forget { version, id },
            17 => Step::Choose { epoch },
            18 => Step::Retire { id: group.id - u64::from(is_late), forced: false },
            _ => Step::Reinstate { version, copies_users: false },
        }
    }
}

/// Returns the invariants that an applied step must keep, each with whether it held.
fn promises(before: &Group, step: &Step, after: &Group) -> Vec<(&'static str, bool)> {
    let is_candidate = |id: &u64| after.members.get(id).is_some_and(|member| !member.learner);
    let lost_master = before.master.is_some() && after.master.is_none();
    let was_forced = after.forced_epoch != before.forced_epoch;
    let has_enough = before.set.is_subset(&after.set) || after.trusted().count() >= after.min_in_sync;
    let mut promises = vec![
        ("a change raises the version", after.version > before.version),
        ("no id is given twice", after.next_id >= before.next_id && after.members.keys().all(|id| *id < after.next_id)),
        ("the set has only members, and no learner", after.set.iter().all(is_candidate)),
        ("only members of the set are doubted", after.doubted.is_subset(&after.set)),
        ("only force shrinks the set below its minimum", has_enough || was_forced),
        ("the master is trusted", after.master.is_none_or(|master| after.trusts(master))),
        ("logs are final from the version without a master", !lost_master || after.masterless_since == after.version),
        ("a retired group has no master", !after.retired || after.master.is_none()),
        ("a retired group can only return", before.retired == matches!(step, Step::Reinstate { .. })),
    ];
    match *step {
        Step::Elect { id, forced, .. } => promises.extend([
            ("an election begins an epoch", after.epoch > before.epoch && after.master == Some(id)),
            ("only force elects outside the set", forced || before.set.contains(&id)),
            ("tails are kept if the master may lack them", (after.unsure_epoch == after.epoch) != before.trusts(id)),
            ("force counts only for a member that is not trusted", was_forced == (forced && !before.trusts(id))),
            ("no other log is a copy of one that force chose", !was_forced || after.set.len() == 1),
            ("the minimum is the new master's", after.min_in_sync == after.members[&id].min_in_sync.max(1)),
        ]),
        Step::Alter { ref alter, .. } => promises.extend([
            ("the set is the one that the master named", after.set == alter.set && after.doubted == alter.doubted),
            ("the minimum is the one that the master named", after.min_in_sync == alter.min_in_sync.max(1)),
        ]),
        _ => {}
    }
    promises
}

#[test]
fn any_steps_keep_a_group_sound_and_late_or_repeated_ones_change_nothing() {
    let settled = Bench::settled().groups;
    for seed in 0..50 {
        let mut dice = Dice(seed);
        let mut bench = Bench { groups: settled.clone(), ..Bench::empty() };
        for _ in 0..40 {
            let before = bench.group().clone();
            let is_late = dice.one_in(6);
            let step = dice.step(&before, is_late);
            if bench.apply(step.clone()).is_err() {
                assert_eq!(bench.group(), &before, "seed {seed}: {step:?} was refused");
                continue;
            }
            assert!(!is_late, "seed {seed}: {step:?} was taken");
            let after = bench.group().clone();
            for (promise, is_kept) in promises(&before, &step, &after) {
                assert!(is_kept, "seed {seed}: {promise}\n{before:?}\n{step:?}\n{after:?}");
            }
            let _ = bench.apply(step);
            assert_eq!(Group { version: after.version, ..bench.group().clone() }, after, "seed {seed}: repeated");
        }
    }
}

#[test]
fn the_set_keeps_its_master_and_its_minimum_but_may_grow_towards_that() {
    let mut bench = Bench::settled();
    assert_names(bench.alter(&[1]).err(), "minInSyncReplicas");
    assert_names(bench.alter(&[2, 3]).err(), "the master");
    bench.alter(&[1, 2]).unwrap();
    let Group { version, epoch, .. } = *bench.group();
    let alter = Alter { version, set: [1, 2, 3].into(), doubted: [2].into(), min_in_sync: 3 };
    assert_eq!(bench.apply(Step::Alter { epoch, alter }), Ok(()));
}

#[test]
fn a_group_that_went_back_to_promotion_by_hand_takes_no_step() {
    let mut bench = Bench::settled();
    bench.apply(Step::Release { version: bench.group().version }).unwrap();
    let released = bench.group().clone();
    let mut dice = Dice(0);
    for _ in 0..50 {
        assert!(bench.apply(dice.step(&released, false)).is_err());
    }
}

/// An election's epoch must not end in the digits 000, whatever the member's id. Those digits mark an epoch that began
/// with the start of a master without automatic failover, instead of with a promotion.
#[test]
fn the_epoch_of_an_election_marks_a_promotion_whatever_the_id() {
    let mut bench = Bench::settled();
    for id in [999, 1_000, 1_001] {
        bench.start(id).id = Some(id);
        bench.pass(2 * TICK_MS);
        bench.order(promote(Some(id), true)).unwrap();
        assert_ne!(bench.group().epoch % 1_000, 0, "member {id}");
    }
}

#[test]
fn the_controllers_have_a_limit_of_groups() {
    let mut bench = Bench::empty();
    let mut adopt = |number: usize| bench.apply_to(&number.to_string(), Step::Adopt(Box::default()));
    assert!((0..GROUPS_MAX).all(|number| adopt(number).is_ok()));
    assert_names(adopt(GROUPS_MAX).err(), "limit");
}

#[test]
fn the_last_version_has_no_successor() {
    let mut bench = Bench::empty();
    bench.apply(Step::Adopt(Box::new(Group { version: u64::MAX, ..Group::default() }))).unwrap();
    assert_names(bench.apply(Step::Depose { version: u64::MAX }).err(), "version numbers");
}
