//! Tracks when each master served, to find the periods in which a master had a wrong clock.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::LOOK_EVERY;
use crate::world::NodeId;

/// The masters that were seen, by replica group and epoch.
#[derive(Default)]
pub(crate) struct Terms(BTreeMap<(usize, i32), Term>);

struct Term {
    seen: Range<Duration>,
    master: NodeId,
}

impl Terms {
    /// Notes that a group's master of `epoch` serves now.
    pub fn see(&mut self, broker: usize, epoch: i32, now: Duration, master: NodeId) {
        self.0.entry((broker, epoch)).or_insert(Term { seen: now..now, master }).seen.end = now;
    }

    /// Returns the replica groups and periods in which the master had a wrong clock. `is_wrong` says whether the
    /// process on a node had one at a given time. Such a period lasts until the master is replaced: it gives up its
    /// role once it finds that its clock differs from the controllers'.
    pub fn of_wrong_clocks(&self, is_wrong: impl Fn(NodeId, Duration) -> bool) -> Vec<(usize, Range<Duration>)> {
        let widened = |seen: &Range<Duration>| seen.start.saturating_sub(LOOK_EVERY)..seen.end + LOOK_EVERY;
        let wrong = self.0.iter().filter(|(_, term)| is_wrong(term.master, term.seen.end));
        wrong.map(|((broker, _), term)| (*broker, widened(&term.seen))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_terms_of_a_wrong_clock_count() {
        let at = Duration::from_millis;
        let [wrong, right] = [NodeId(1), NodeId(2)];
        let mut terms = Terms::default();
        // The master of group 0 has a wrong clock in epochs 1 and 3, and a correct one in epoch 2. The master of group
        // 1 has a correct one.
        for (broker, epoch, ms, master) in [
            (0, 1, 1_000, wrong),
            (0, 1, 2_000, wrong),
            (1, 1, 2_000, right),
            (0, 2, 3_000, right),
            (0, 3, 5_000, wrong),
        ] {
            terms.see(broker, epoch, at(ms), master);
        }
        let found = terms.of_wrong_clocks(|node, _| node == wrong);
        assert_eq!(found, [(0, at(950)..at(2_050)), (0, at(4_950)..at(5_050))]);
    }
}
