//! The single timer for the heartbeats and timeouts of a replication connection.

use std::task::Context;
use std::time::Duration;

use futures::FutureExt;

use crate::env::{BoxFuture, Clock, Millis};

/// A timer that fires at the requested time or earlier. Every frame postpones a connection's deadlines, and an early
/// wake-up costs less than a new timer for each frame.
#[derive(Default)]
pub(super) struct Alarm(Option<(Millis, BoxFuture<'static, ()>)>);

impl Alarm {
    /// Makes the timer fire at `at` at the latest. Both times are monotonic.
    pub(super) fn set(&mut self, clock: &dyn Clock, now: Millis, at: Millis) {
        if self.0.as_ref().is_none_or(|(set_to, _)| at < *set_to) {
            self.0 = Some((at, clock.sleep(Duration::from_millis(at.since(now).max(1)))));
        }
    }

    /// Whether the timer has fired. If not, the task is woken when it does.
    pub(super) fn rings(&mut self, cx: &mut Context<'_>) -> bool {
        self.0.take_if(|(_, timer)| timer.poll_unpin(cx).is_ready()).is_some()
    }
}
