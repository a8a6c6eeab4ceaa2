//! Paces a master's rounds of synchronization with the other replica groups, and decides when a failed round is logged.

use std::time::Duration;

use crate::env::Millis;

/// The pause between two rounds, unless a request or an election ends it early.
const PAUSE: Duration = Duration::from_secs(1);
/// The pause after a failure that is not logged yet. Clients may be waiting for users or topics.
const URGENT_PAUSE: Duration = Duration::from_millis(200);
/// How long rounds may fail before that is logged. Replica groups that start together wait for each other.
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
