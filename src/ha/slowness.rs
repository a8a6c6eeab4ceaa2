//! Tells when a member's disk, or its link, holds up the sends of a replica group with automatic failover.
//!
//! A *round* lasts until the member has stored all that it lacked when the round began. A send that arrives during one
//! round may have to wait for the next too, so two slow rounds in a row count together.

use crate::env::Millis;

/// The delay that one member causes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Slowness {
    has: u64,
    /// The position that ends the present round, and when the round began.
    round: Option<(u64, Millis)>,
    /// What the last round adds to the present one: its length if it was slow, otherwise 0.
    carried_ms: u64,
    /// When the last round ended, if it and the one before it were slow.
    slow_again_at: Option<Millis>,
}

impl Slowness {
    /// Records that the member has the log up to `has`, and should have it up to `required`. Call this regularly. A
    /// round is slow from half of `limit_ms` on.
    pub(super) fn note(&mut self, has: u64, required: u64, limit_ms: u64, now: Millis) {
        let has_advanced = std::mem::replace(&mut self.has, has) < has;
        match self.round {
            Some((target, since)) if has >= target.min(required) => self.end_round(now.since(since), limit_ms, now),
            // A whole round has passed between two calls.
            None if has_advanced => self.end_round(0, limit_ms, now),
            Some(_) | None => {}
        }
        if has < required {
            self.round.get_or_insert((required, now));
        }
    }

    fn end_round(&mut self, took_ms: u64, limit_ms: u64, now: Millis) {
        let is_slow = took_ms >= limit_ms / 2;
        self.slow_again_at = (is_slow && self.carried_ms > 0).then_some(now);
        // After a long stall, a member that is fast again must not reach the limit with its first byte.
        self.carried_ms = if is_slow { took_ms.min(limit_ms * 3 / 4) } else { 0 };
        self.round = None;
    }

    /// For how long the member has held up sends, in ms.
    pub(super) fn delay_ms(&self, now: Millis) -> u64 {
        self.round.map_or(0, |(_, since)| self.carried_ms + now.since(since))
    }

    /// Whether the member's last two rounds were slow, and ended less than `within_ms` ago.
    pub(super) fn is_lasting(&self, within_ms: u64, now: Millis) -> bool {
        self.slow_again_at.is_some_and(|at| now.since(at) < within_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays rounds of these lengths, one after the other. Returns the largest delay, and whether the slowness lasts.
    fn play(rounds_ms: &[i64]) -> (u64, bool) {
        let mut slowness = Slowness::default();
        let mut now = Millis(0);
        let mut largest = 0;
        for (has, took_ms) in (0..).zip(rounds_ms) {
            slowness.note(has, has + 1, 2_000, now);
            now = now.plus(*took_ms);
            largest = largest.max(slowness.delay_ms(now));
            slowness.note(has + 1, has + 1, 2_000, now);
        }
        (largest, slowness.is_lasting(1, now))
    }

    #[test]
    fn only_slow_rounds_in_a_row_add_up() {
        assert_eq!(play(&[900, 900, 900]), (900, false));
        assert_eq!(play(&[1_200, 1_200]), (2_400, true));
        assert_eq!(play(&[1_200, 10, 1_200]), (1_210, false));
        assert_eq!(play(&[1_200, 1_200, 10]), (2_400, false));
    }

    #[test]
    fn a_member_causes_no_delay_once_what_it_lacks_is_no_longer_required() {
        let mut slowness = Slowness::default();
        slowness.note(5, 10, 2_000, Millis(0));
        slowness.note(5, 0, 2_000, Millis(250));
        assert_eq!(slowness.delay_ms(Millis(9_000)), 0);
    }

    #[test]
    fn a_stall_is_forgotten_once_the_member_keeps_up() {
        let mut slowness = Slowness::default();
        slowness.note(0, 1, 2_000, Millis(0));
        slowness.note(1, 2, 2_000, Millis(9_000));
        assert_eq!(slowness.delay_ms(Millis(9_250)), 1_750);
        slowness.note(2, 2, 2_000, Millis(10_000));
        slowness.note(3, 4, 2_000, Millis(10_250));
        assert_eq!(slowness.delay_ms(Millis(10_500)), 250);
    }
}
