//! Timeouts and deadlines on the `Env` clock.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use crate::env::Clock;

/// Runs `future` with a timeout. Returns `None` if `limit` passes first.
pub(super) async fn within<T>(clock: &dyn Clock, limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    let mut future = pin!(future);
    let mut timer = None;
    poll_fn(|cx| {
        if let Poll::Ready(value) = future.as_mut().poll(cx) {
            return Poll::Ready(Some(value));
        }
        // Create the timer only now: most futures are ready at once, and a timer costs more than polling them.
        timer.get_or_insert_with(|| clock.sleep(limit)).as_mut().poll(cx).map(|()| None)
    })
    .await
}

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
