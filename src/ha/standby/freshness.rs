//! Finds the latest moment up to which a standby has all that its master has confirmed (INV-SB-3).

use std::collections::VecDeque;

use crate::env::Millis;

/// With more samples than this, every second one is dropped.
const SAMPLES_MAX: usize = 256;

/// The master's confirmed positions that the standby has not reached yet, oldest first, each with its time.
#[derive(Debug, Default)]
pub(crate) struct Freshness {
    ahead: VecDeque<(Millis, u64)>,
    master_end: Option<u64>,
    whole_at: Option<Millis>,
    has_gap: bool,
}

impl Freshness {
    /// The standby has saved the tables that the master had at `time`, when its log was confirmed up to `confirmed`.
    pub(crate) fn on_tables_saved(&mut self, time: Millis, confirmed: u64) {
        if self.ahead.len() >= SAMPLES_MAX {
            self.ahead = self.ahead.iter().copied().step_by(2).collect();
        }
        self.ahead.push_back((time, confirmed));
        self.master_end = Some(confirmed);
    }

    /// The standby has the master's confirmed log up to `end`.
    pub(crate) fn on_log(&mut self, end: u64) {
        while let Some(&(time, _)) = self.ahead.front().filter(|(_, confirmed)| *confirmed <= end) {
            self.ahead.pop_front();
            self.whole_at = Some(time);
            self.has_gap = false;
        }
    }

    /// After a forced election, the new master's log may never reach the old one's positions.
    pub(crate) fn on_master_left(&mut self) {
        self.ahead.clear();
    }

    /// The standby may delete what it was whole with. It is whole again once it reaches a later sample.
    pub(crate) fn on_gap(&mut self) {
        *self = Freshness { master_end: self.master_end, has_gap: true, ..Freshness::default() };
    }

    /// Whether what was known of the store before, also from an earlier process, no longer holds.
    pub(crate) fn has_gap(&self) -> bool {
        self.has_gap
    }

    pub(crate) fn whole_at(&self) -> Option<Millis> {
        self.whole_at
    }

    pub(crate) fn master_end(&self) -> Option<u64> {
        self.master_end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_whole_up_to_the_last_moment_whose_log_it_has() {
        let mut freshness = Freshness::default();
        for (time, confirmed) in [(1, 100), (2, 200), (3, 200), (4, 300)] {
            freshness.on_tables_saved(Millis(time), confirmed);
        }
        assert_eq!(freshness.master_end(), Some(300));
        let mut whole_with = |end| {
            freshness.on_log(end);
            freshness.whole_at().map(|time| time.0)
        };
        assert_eq!([99, 100, 299, 300].map(&mut whole_with), [None, Some(1), Some(3), Some(4)]);
    }

    #[test]
    fn a_long_lag_keeps_few_samples_and_claims_no_more_than_is_there() {
        let mut freshness = Freshness::default();
        (1..=10_000).for_each(|time| freshness.on_tables_saved(Millis(time), time as u64));
        assert!(freshness.ahead.len() <= SAMPLES_MAX);
        freshness.on_log(9_900);
        assert!((9_800..=9_900).contains(&freshness.whole_at().unwrap().0));
    }

    #[test]
    fn after_a_gap_only_a_later_sample_makes_a_copy_whole() {
        let mut freshness = Freshness::default();
        freshness.on_tables_saved(Millis(1), 100);
        freshness.on_gap();
        freshness.on_tables_saved(Millis(2), 200);
        freshness.on_log(100);
        assert_eq!((freshness.whole_at(), freshness.has_gap()), (None, true));
        freshness.on_log(200);
        assert_eq!((freshness.whole_at(), freshness.has_gap()), (Some(Millis(2)), false));
    }

    #[test]
    fn a_former_masters_positions_hold_nothing_up() {
        let mut freshness = Freshness::default();
        freshness.on_tables_saved(Millis(1), 900);
        freshness.on_master_left();
        freshness.on_tables_saved(Millis(2), 500);
        freshness.on_log(500);
        assert_eq!(freshness.whole_at(), Some(Millis(2)));
    }
}
