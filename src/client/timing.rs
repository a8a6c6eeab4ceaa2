//! Deadlines on the `Env` clock.

use std::time::Duration;

use crate::env::Clock;

/// The time at which a wait ends, on the node's monotonic clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline(Duration);

impl Deadline {
    pub fn after(clock: &dyn Clock, limit: Duration) -> Deadline {
        Deadline(clock.monotonic().saturating_add(limit))
    }

    /// The deadline as a monotonic time.
    pub fn at(self) -> Duration {
        self.0
    }

    /// The time left; zero once the deadline has passed.
    pub fn left(self, clock: &dyn Clock) -> Duration {
        self.0.saturating_sub(clock.monotonic())
    }
}
