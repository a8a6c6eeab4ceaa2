//! Decides whether a replica has caught up with a log that keeps growing.

use crate::env::Millis;

/// A replica counts as caught up if it needs at most this many ms to reach the position at which the master's log ended
/// when the measurement began. Sends wait about that long when a group switches to automatic failover.
const LEVEL_WITHIN_MS: u64 = 1_000;

/// Decides whether a replica has caught up. Under load, a replica never has the very last byte. So this measures how
/// long the replica takes to reach an earlier end of the log, and then starts the next measurement.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace {
    round: Option<(u64, Millis)>,
    is_level: bool,
}

impl Pace {
    /// Records the replica's position `has` and the master's log end `required`, and returns whether the replica has
    /// caught up. Call this several times a second.
    pub(crate) fn note(&mut self, has: u64, required: u64, now: Millis) -> bool {
        let (target, since) = *self.round.get_or_insert((required, now));
        let is_in_time = now.since(since) <= LEVEL_WITHIN_MS;
        if has >= target {
            self.round = None;
        }
        self.is_level = is_in_time && (self.is_level || has >= target);
        self.is_level
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_level_once_a_round_is_short() {
        let mut pace = Pace::default();
        assert!(!pace.note(0, 1_000, Millis(0)));
        assert!(!pace.note(1_000, 1_500, Millis(5_000)), "the log has grown during a long round");
        assert!(!pace.note(1_100, 1_510, Millis(5_100)));
        assert!(pace.note(1_510, 1_550, Millis(5_500)));
        assert!(pace.note(1_520, 1_560, Millis(5_600)), "it need not have the last byte");
        assert!(!pace.note(1_520, 1_900, Millis(6_700)), "it has stalled");
    }

    #[test]
    fn a_whole_copy_is_level_at_once() {
        assert!(Pace::default().note(700, 700, Millis(0)));
    }
}
