//! The [`Clock`] trait, and the timestamp type [`Millis`].

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime};

use futures::future::BoxFuture;
use pin_project_lite::pin_project;

/// A time in milliseconds: since 1970-01-01 UTC for the wall clock, or since an arbitrary start for the other clocks.
/// It is signed, as in RocketMQ's formats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct Millis(pub i64);

impl Millis {
    /// Milliseconds from `earlier` to this time; 0 if `earlier` is later.
    pub fn since(self, earlier: Millis) -> u64 {
        self.0.saturating_sub(earlier.0).max(0) as u64
    }

    /// This time moved by `millis`, which may be negative.
    pub fn plus(self, millis: i64) -> Millis {
        Millis(self.0.saturating_add(millis))
    }
}

impl From<Millis> for SystemTime {
    fn from(Millis(ms): Millis) -> SystemTime {
        let distance = Duration::from_millis(ms.unsigned_abs());
        if ms < 0 { SystemTime::UNIX_EPOCH - distance } else { SystemTime::UNIX_EPOCH + distance }
    }
}

impl From<SystemTime> for Millis {
    /// Drops the fraction of a millisecond. A time beyond the range becomes the range's nearest end.
    fn from(time: SystemTime) -> Millis {
        match time.duration_since(SystemTime::UNIX_EPOCH) {
            Ok(after) => Millis(i64::try_from(after.as_millis()).unwrap_or(i64::MAX)),
            Err(before) => Millis(i64::try_from(before.duration().as_millis()).map_or(i64::MIN, |ms| -ms)),
        }
    }
}

/// The clocks and timers of one node.
pub trait Clock: Send + Sync + 'static {
    /// Wall-clock time. It may jump in both directions; measure waits with [`Clock::monotonic`].
    fn now(&self) -> Millis;

    /// Time since an arbitrary start that includes system suspend, and does not jump when the wall clock is set, like
    /// Linux's `CLOCK_BOOTTIME`. The default returns [`Clock::now`], so it takes every jump for elapsed time.
    fn steady(&self) -> Millis {
        self.now()
    }

    /// Time since an arbitrary start; never goes backwards.
    fn monotonic(&self) -> Duration;

    /// [`Clock::monotonic`] in milliseconds, the form that the state machines take.
    fn monotonic_ms(&self) -> Millis {
        Millis(self.monotonic().as_millis() as i64)
    }

    /// What to add to UTC to get this node's local time now, in seconds: retention hours and index file names are local.
    fn local_offset_seconds(&self) -> i32 {
        0
    }

    /// Completes once `duration` of monotonic time has passed. Resolution 1 ms.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;

    /// Yields to the executor, so that ready connections are served during long work. The default returns at once,
    /// which suits a simulation, where work takes no time.
    fn yield_now(&self) -> BoxFuture<'static, ()> {
        Box::pin(std::future::ready(()))
    }
}

impl dyn Clock {
    /// Runs `work` for at most `limit`, counted from the first poll. Gives `None` if the limit passes first. Work that
    /// is ready wins over a limit that has passed. To go on with late work, pin it and pass a reference.
    pub fn timeout<F: Future>(&self, limit: Duration, work: F) -> Timeout<'_, F> {
        Timeout { work, timer: None, clock: self, limit }
    }
}

pin_project! {
    /// Work with a time limit. An `async fn` would take twice the size of `work`, as its argument and pinned.
    #[must_use = "a future does nothing unless it is awaited"]
    pub struct Timeout<'a, F> {
        #[pin]
        work: F,
        timer: Option<BoxFuture<'static, ()>>,
        clock: &'a (dyn Clock + 'static),
        limit: Duration,
    }
}

impl<F: Future> Future for Timeout<'_, F> {
    type Output = Option<F::Output>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let this = self.project();
        if let Poll::Ready(value) = this.work.poll(cx) {
            return Poll::Ready(Some(value));
        }
        // Create the timer only now: most work is ready at once, and a timer costs more than polling it.
        let timer = this.timer.get_or_insert_with(|| this.clock.sleep(*this.limit));
        timer.as_mut().poll(cx).map(|()| None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_timestamp_survives_the_conversion_to_system_time() {
        for ms in [i64::MIN, -1, 0, 1_700_000_000_456, i64::MAX] {
            assert_eq!(Millis::from(SystemTime::from(Millis(ms))), Millis(ms));
        }
        assert_eq!(Millis::from(SystemTime::from(Millis(i64::MAX)) + Duration::from_secs(1)), Millis(i64::MAX));
    }
}
