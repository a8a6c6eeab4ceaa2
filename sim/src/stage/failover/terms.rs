//! When each master served, and whether it had started with a wrong clock.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::LOOK_EVERY;

/// The masters that were seen, by replica group and epoch.
#[derive(Default)]
pub(crate) struct Terms(BTreeMap<(usize, i32), Term>);

struct Term {
    seen: Range<Duration>,
    started_days_ahead: bool,
}

impl Terms {
    /// Notes that a group's master of `epoch` serves now. The question about its clock is asked once for a term.
    pub fn see(&mut self, broker: usize, epoch: i32, now: Duration, started_days_ahead: impl FnOnce() -> bool) {
        let first_sight = || Term { seen: now..now, started_days_ahead: started_days_ahead() };
        self.0.entry((broker, epoch)).or_insert_with(first_sight).seen.end = now;
    }

    /// Where and when a process that had started with its clock days ahead was the master. It goes by that clock until it has
    /// heard two controllers agree, and hands over then.
    pub fn of_wrong_clocks(&self) -> Vec<(usize, Range<Duration>)> {
        let widened = |seen: &Range<Duration>| seen.start.saturating_sub(LOOK_EVERY)..seen.end + LOOK_EVERY;
        let wrong = self.0.iter().filter(|(_, term)| term.started_days_ahead);
        wrong.map(|((broker, _), term)| (*broker, widened(&term.seen))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_terms_of_a_wrong_clock_count() {
        let at = Duration::from_millis;
        let mut terms = Terms::default();
        // Group 0 has the wrong clock in epochs 1 and 3, and a right one between them. Group 1 has a right one.
        for (broker, epoch, ms, is_wrong) in
            [(0, 1, 1_000, true), (0, 1, 2_000, true), (1, 1, 2_000, false), (0, 2, 3_000, false), (0, 3, 5_000, true)]
        {
            terms.see(broker, epoch, at(ms), || is_wrong);
        }
        assert_eq!(terms.of_wrong_clocks(), [(0, at(950)..at(2_050)), (0, at(4_950)..at(5_050))]);
    }
}
