//! Paces a master's rounds of synchronization with the other replica groups, and decides when a failed round is logged.

use std::time::Duration;

use crate::env::Millis;

/// The pause between two rounds, unless a request or an election ends it early.
const PAUSE: Duration = Duration::from_secs(1);
/// The shorter pause after a failed round of synchronization, until rounds have failed for [`GRACE_MS`]. Clients may be
/// waiting for the users or topics that a round copies.
const URGENT_PAUSE: Duration = Duration::from_millis(200);
/// How long rounds of synchronization with the other replica groups may fail before that is logged. Brief failures are
/// normal when replica groups start together.
const GRACE_MS: u64 = 5_000;

/// Tracks for how long the rounds have been failing.
#[derive(Default)]
pub(crate) struct Pace {
    failing_since: Option<Millis>,
    is_in_grace: bool,
}

impl Pace {
    pub(crate) fn on_success(&mut self) {
        *self = Pace::default();
    }

    pub(crate) fn on_failure(&mut self, now: Millis) {
        let since = *self.failing_since.get_or_insert(now);
        self.is_in_grace = now.since(since) < GRACE_MS;
    }

    /// Whether rounds fail, but not yet for long enough to be logged.
    pub(crate) fn is_in_grace(&self) -> bool {
        self.is_in_grace
    }

    /// The pause before the next round.
    pub(crate) fn pause(&self) -> Duration {
        match self.is_in_grace {
            true => URGENT_PAUSE,
            false => PAUSE,
        }
    }
}
