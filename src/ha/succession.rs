//! Decides when a master that cannot store messages well, for example on a full disk, hands its role over to another
//! broker of its replica group. Also decides how long retention waits for that before it deletes unexpired segments.
//!
//! A broker's ability to store messages is its *fitness*. The number of elections stays bounded: a master hands over
//! only to a broker that is clearly fitter, and for a minute after trying, it reports no better fitness than it had
//! then.

use std::collections::BTreeMap;

use crate::env::Millis;
use crate::proto::controller::{Fitness, Group};

/// How often a broker measures its fitness (its ability to store messages), in ms.
const MEASURE_EVERY_MS: u64 = 1_000;
/// A master hands over once it has been unfit, for example with a full disk, for this many ms. If the other members
/// have the same problem, they have reported it by then.
const UNFIT_BEFORE_HAND_OVER_MS: u64 = 2 * MEASURE_EVERY_MS;
/// How long retention waits for a switch-over before it deletes unexpired segments, in ms. The wait is bounded because
/// a group without controllers must still free disk space.
const RETENTION_WAIT_MS: u64 = 30_000;
/// The minimum and maximum pause between two attempts to hand over the master role, in ms. Each attempt briefly blocks
/// sends.
const RETRY_MS: (u64, u64) = (1_000, 60_000);
/// After trying to hand over the master role, a broker reports no improvement of its fitness (ability to store
/// messages) for this many ms. Reopening its store may have hidden the problem without fixing it.
const PROBATION_MS: u64 = 60_000;

/// The replica group and the state of its slaves, as the master knows them.
pub(crate) struct Others<'a> {
    pub group: &'a Group,
    /// The fitness (ability to store messages) of each running slave that could be elected, now or after catching up,
    /// by member id.
    pub fitness: &'a BTreeMap<u64, Fitness>,
}

impl Others<'_> {
    fn slaves(&self) -> impl Iterator<Item = (u64, Fitness)> + '_ {
        self.fitness.iter().map(|(id, fitness)| (*id, *fitness)).filter(|(id, _)| self.group.master != Some(*id))
    }

    /// Whether the slaves that accept writes are enough for `minInSyncReplicas` without the master.
    fn suffice(&self) -> bool {
        self.slaves().filter(|(_, fitness)| *fitness < Fitness::Refusing).count() >= self.group.min_in_sync
    }
}

/// Tracks a broker's fitness (its ability to store messages), and decides when it hands over the master role. The state
/// survives reopening the store. Times are monotonic.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Succession {
    fitness: Fitness,
    measured_at: Option<Millis>,
    /// The last epoch for which this broker was elected.
    epoch: Option<i32>,
    /// Whether this broker was elected although its store refused writes, and has not fully recovered since.
    was_last_resort: bool,
    unfit_since: Option<Millis>,
    /// When this broker last tried to hand over the master role, and its fitness (ability to store messages) at that
    /// time.
    attempt: Option<(Millis, Fitness)>,
}

impl Succession {
    pub(crate) fn is_measuring_due(&self, now: Millis) -> bool {
        self.measured_at.is_none_or(|at| now.since(at) >= MEASURE_EVERY_MS)
    }

    pub(crate) fn on_measured(&mut self, fitness: Fitness, now: Millis) {
        self.fitness = fitness;
        self.measured_at = Some(now);
        self.unfit_since = self.unfit_since.or(Some(now)).filter(|_| fitness.is_unfit());
        self.was_last_resort &= fitness != Fitness::Fit;
    }

    /// Records that this broker is the master of `epoch`, or is being promoted to it.
    pub(crate) fn on_leading(&mut self, epoch: i32, now: Millis) {
        if self.epoch.replace(epoch) != Some(epoch) {
            self.was_last_resort = self.fitness == Fitness::Refusing;
            self.unfit_since = self.unfit_since.map(|_| now);
        }
    }

    /// Returns the last measured fitness.
    pub(crate) fn fitness(&self) -> Fitness {
        self.fitness
    }

    /// Returns the fitness (ability to store messages) to report to the controllers. For a minute after an attempt to
    /// hand over the master role, it is no better than it was at the attempt.
    pub(crate) fn reported(&self, now: Millis) -> Fitness {
        let attempt = self.attempt.filter(|(at, _)| now.since(*at) < PROBATION_MS);
        attempt.map_or(self.fitness, |(_, then)| then.max(self.fitness))
    }

    /// Returns the best fitness among the slaves that might take over from this master. Retention waits for such a
    /// switch-over before it deletes unexpired segments or stops writes. Returns `None` if retention should not wait.
    pub(crate) fn awaited(&self, others: &Others<'_>, now: Millis) -> Option<Fitness> {
        let may_wait = self.unfit_since.is_none_or(|since| now.since(since) < RETENTION_WAIT_MS);
        others.slaves().map(|(_, fitness)| fitness).min().filter(|_| may_wait && !self.must_stay(others))
    }

    /// Whether this master should try a switch-over now. A result of `true` is recorded as an attempt.
    pub(crate) fn hands_over(&mut self, others: &Others<'_>, now: Millis) -> bool {
        let unfit_ms = self.unfit_since.map_or(0, |since| now.since(since));
        let pause_ms = (unfit_ms / 4).clamp(RETRY_MS.0, RETRY_MS.1);
        // A slow disk is measured against the slaves' disks, and has already held up sends for long enough.
        let has_lasted = unfit_ms >= UNFIT_BEFORE_HAND_OVER_MS || self.fitness == Fitness::SlowDisk;
        let is_due = has_lasted && self.attempt.is_none_or(|(at, _)| now.since(at) >= pause_ms);
        let has_successor = others.slaves().any(|(id, it)| others.group.trusts(id) && it.relieves(self.fitness));
        let hands_over = is_due && has_successor && !self.must_stay(others);
        crate::sometimes!(is_due && has_successor && !hands_over, "a full master stayed because the set needed it");
        if hands_over {
            crate::sometimes!("an unfit master began to hand over");
            self.attempt = Some((now, self.fitness));
        }
        hands_over
    }

    /// Whether this master must keep its role despite a full disk. It was elected with that disk, and the other brokers
    /// are too few for `minInSyncReplicas`. As a slave it would block all sends, and only as the master can it free
    /// disk space.
    fn must_stay(&self, others: &Others<'_>) -> bool {
        self.was_last_resort && !others.suffice()
    }
}

#[cfg(test)]
mod tests {
    use Fitness::{Fit, Full, Refusing, SlowDisk, Tight};

    use super::*;

    /// Member 1 is the master, and the slaves are numbered from 2.
    struct Bench {
        own: Succession,
        group: Group,
        slaves: BTreeMap<u64, Fitness>,
        now: Millis,
    }

    impl Bench {
        fn elected(own: Fitness, slaves: &[Fitness]) -> Bench {
            let group = Group { master: Some(1), set: [1, 2, 3].into(), min_in_sync: 2, ..Group::default() };
            let slaves = (2..).zip(slaves.iter().copied()).collect();
            let mut bench = Bench { own: Succession::default(), group, slaves, now: Millis(0) };
            bench.own.on_measured(own, bench.now);
            bench.own.on_leading(bench.group.epoch, bench.now);
            bench
        }

        /// Runs for `seconds` seconds with fitness `own`, and returns the number of hand-over attempts. None of them
        /// succeeds.
        fn attempts(&mut self, own: Fitness, seconds: u64) -> usize {
            let others = Others { group: &self.group, fitness: &self.slaves };
            let second = |_: &u64| {
                self.now = self.now.plus(1_000);
                self.own.on_measured(own, self.now);
                self.own.on_leading(self.group.epoch, self.now);
                self.own.hands_over(&others, self.now)
            };
            (0..seconds).filter(second).count()
        }

        fn awaited(&self) -> Option<Fitness> {
            self.own.awaited(&Others { group: &self.group, fitness: &self.slaves }, self.now)
        }
    }

    #[test]
    fn a_master_hands_over_only_to_a_member_that_is_clearly_better_off() {
        for (own, slaves, expected) in [
            (Tight, [Fit, Fit], 0),
            (Full, [Full, Fit], 1),
            (Full, [Tight, Full], 0),
            (Refusing, [Refusing, Full], 1),
            (Refusing, [Refusing, Refusing], 0),
        ] {
            assert_eq!(Bench::elected(Fit, &slaves).attempts(own, 3), expected, "{own:?} with {slaves:?}");
        }
    }

    #[test]
    fn a_cause_that_passes_starts_no_switch_over() {
        let mut bench = Bench::elected(Fit, &[Fit, Fit]);
        assert_eq!([Refusing, Fit, Refusing].map(|own| bench.attempts(own, 2)), [0; 3]);
    }

    #[test]
    fn a_master_with_a_slow_disk_hands_over_at_once() {
        assert_eq!(Bench::elected(Fit, &[Fit, Fit]).attempts(SlowDisk, 1), 1);
    }

    #[test]
    fn retention_waits_for_a_member_that_catches_up_but_not_for_ever() {
        let mut bench = Bench::elected(Fit, &[Fit, Full]);
        bench.group.doubted.insert(2);
        assert_eq!(bench.awaited(), Some(Fit), "before the disk fills");
        assert_eq!((bench.attempts(Full, 30), bench.awaited()), (0, Some(Fit)));
        assert_eq!((bench.attempts(Full, 1), bench.awaited()), (0, None));
        bench.group.doubted.clear();
        assert_eq!(bench.attempts(Full, 1), 1);
    }

    #[test]
    fn attempts_that_fail_become_rare() {
        let mut bench = Bench::elected(Fit, &[Fit, Fit]);
        assert_eq!(bench.attempts(Full, 8), 4, "after 2, 3, 4 and 6 s");
        bench.attempts(Full, 600);
        assert_eq!(bench.attempts(Full, 600), 10);
    }

    #[test]
    fn a_member_that_has_handed_over_is_no_successor_for_a_minute() {
        let mut bench = Bench::elected(Fit, &[Fit, Fit]);
        bench.attempts(Refusing, 3);
        bench.attempts(Fit, 59);
        assert_eq!(bench.own.reported(bench.now), Refusing);
        bench.attempts(Fit, 1);
        assert_eq!(bench.own.reported(bench.now), Fit);
    }

    #[test]
    fn a_full_member_that_was_elected_stays_while_the_group_needs_its_copy() {
        assert_eq!(Bench::elected(Fit, &[Fit]).attempts(Full, 3), 1, "the first time it tries");
        let mut bench = Bench::elected(Refusing, &[Fit]);
        assert_eq!((bench.attempts(Refusing, 5), bench.awaited()), (0, None));
        assert_eq!([Tight, Full].map(|own| bench.attempts(own, 5)), [0; 2], "also once cleaning has made room");
        bench.slaves.insert(3, Refusing);
        assert_eq!(bench.attempts(Full, 1), 0, "a slave that refuses writes makes no copy");
        bench.slaves.insert(3, Fit);
        assert_eq!(bench.attempts(Full, 1), 1);
    }

    #[test]
    fn a_full_member_that_was_elected_hands_over_like_any_master_once_it_has_been_fit() {
        let mut bench = Bench::elected(Refusing, &[Fit]);
        assert_eq!([Full, Fit, Full].map(|own| bench.attempts(own, 3)), [0, 0, 1]);
    }

    #[test]
    fn the_waits_of_an_unfit_master_count_from_its_election() {
        let mut bench = Bench::elected(Full, &[]);
        bench.attempts(Full, 60);
        bench.group.epoch += 1;
        bench.slaves.insert(2, Fit);
        assert_eq!((bench.attempts(Full, 2), bench.awaited()), (0, Some(Fit)));
    }

    #[test]
    fn a_new_master_does_not_wait_for_itself_while_the_last_response_lists_it_as_a_slave() {
        let mut bench = Bench::elected(Fit, &[]);
        bench.slaves.insert(1, Fit);
        assert_eq!((bench.attempts(Full, 3), bench.awaited()), (0, None));
    }

    #[test]
    fn a_member_that_has_handed_over_reports_a_worse_fitness_at_once() {
        let mut bench = Bench::elected(Fit, &[Fit, Fit]);
        assert_eq!(bench.attempts(Full, 3), 1);
        bench.own.on_measured(Refusing, bench.now);
        assert_eq!(bench.own.reported(bench.now), Refusing);
    }

    #[test]
    fn a_member_judges_its_fitness_at_its_start_and_then_once_a_second() {
        let mut own = Succession::default();
        assert!(own.is_measuring_due(Millis(0)));
        own.on_measured(Fit, Millis(0));
        assert_eq!([900, 1_100].map(|now| own.is_measuring_due(Millis(now))), [false, true]);
    }
}
