//! The one timer of a connection.

use std::task::Context;
use std::time::Duration;

use futures::FutureExt;

use crate::env::{BoxFuture, Clock, Millis};

/// Rings at the time asked for, or earlier. Every frame moves a connection's deadlines on, and a new timer for each would
/// cost more than looking once too often.
#[derive(Default)]
pub(super) struct Alarm(Option<(Millis, BoxFuture<'static, ()>)>);

impl Alarm {
    /// Has it ring at `at` at the latest; both times are monotonic.
    pub(super) fn set(&mut self, clock: &dyn Clock, now: Millis, at: Millis) {
        if self.0.as_ref().is_none_or(|(set_to, _)| at < *set_to) {
            self.0 = Some((at, clock.sleep(Duration::from_millis(at.since(now).max(1)))));
        }
    }

    /// Whether it rings now; if not, the task is woken when it does.
    pub(super) fn rings(&mut self, cx: &mut Context<'_>) -> bool {
        self.0.take_if(|(_, timer)| timer.poll_unpin(cx).is_ready()).is_some()
    }
}
