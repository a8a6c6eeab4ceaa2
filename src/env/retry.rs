//! Retries and polling: the pause between attempts, its backoff, and when to give up.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use super::trouble::Trouble;
use super::{BoxFuture, Clock};

/// The schedule of one loop that retries or polls.
///
/// The caller writes the loop and decides which errors are worth a retry. An attempt can then borrow freely and its future
/// stays `Send`, which the compiler often cannot prove for an async closure.
///
/// ```text
/// let mut retry = Retry::every(&env.clock, Duration::from_millis(200)).within(LIMIT);
/// loop {
///     match request().await {
///         Err(error) if error.retryable() && !retry.is_over() => retry.pause().await,
///         outcome => return outcome,
///     }
/// }
/// ```
///
/// The deadline cuts short neither a pause nor an attempt, so an attempt needs a time-out of its own.
#[must_use]
pub(crate) struct Retry {
    clock: Arc<dyn Clock>,
    pause_first: Duration,
    pause_max: Duration,
    backoff_factor: u32,
    /// In monotonic time.
    began: Duration,
    limit: Duration,
    retries: u32,
    retries_max: Option<u32>,
    trouble: Trouble,
}

impl Retry {
    /// A schedule that begins now, has a constant `pause` between attempts, and never gives up.
    pub(crate) fn every(clock: &Arc<dyn Clock>, pause: Duration) -> Retry {
        Retry {
            clock: Arc::clone(clock),
            pause_first: pause,
            pause_max: pause,
            backoff_factor: 1,
            began: clock.monotonic(),
            limit: Duration::MAX,
            retries: 0,
            retries_max: None,
            trouble: Trouble::default(),
        }
    }

    /// Sets the deadline to `limit` after the beginning.
    pub(crate) fn within(self, limit: Duration) -> Retry {
        Retry { limit, ..self }
    }

    /// Allows `retries` attempts after the first one.
    pub(crate) fn at_most(self, retries: u32) -> Retry {
        Retry { retries_max: Some(retries), ..self }
    }

    /// Makes each pause `factor` times the one before, up to `pause_max`. No pause is shorter than the first.
    pub(crate) fn with_backoff(self, factor: u32, pause_max: Duration) -> Retry {
        Retry { backoff_factor: factor, pause_max, ..self }
    }

    /// Whether the deadline has come or the retries are used up.
    pub(crate) fn is_over(&self) -> bool {
        self.retries_max.is_some_and(|max| self.retries >= max)
            || self.clock.monotonic().saturating_sub(self.began) >= self.limit
    }

    /// Counts a retry, and sleeps until it is due.
    pub(crate) fn pause(&mut self) -> BoxFuture<'static, ()> {
        let pause = self.pause_first.saturating_mul(self.backoff_factor.saturating_pow(self.retries));
        self.retries = self.retries.saturating_add(1);
        self.clock.sleep(pause.min(self.pause_max).max(self.pause_first))
    }

    /// Starts the deadline, the count and the backoff again, as after an attempt that made progress.
    pub(crate) fn reset(&mut self) {
        self.began = self.clock.monotonic();
        self.retries = 0;
    }

    /// Polls until `condition` holds. Returns `false` if it still does not when the schedule is over.
    pub(crate) async fn until(mut self, mut condition: impl FnMut() -> bool) -> bool {
        while !condition() {
            if self.is_over() {
                return false;
            }
            self.pause().await;
        }
        true
    }

    /// Logs an attempt's result if it is a new error or a recovery, as [`Trouble::note`] does.
    pub(crate) fn note<T, E: Display>(&mut self, what: impl Display, result: &Result<T, E>) {
        self.trouble.note(what, result);
    }

    /// Records why another attempt is needed, and returns whether the reason has changed. A command prints it only then.
    #[cfg(any(test, feature = "operations"))]
    pub(crate) fn is_new_reason(&mut self, reason: &str) -> bool {
        self.trouble.change(&Err::<(), _>(reason)).is_some()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use futures::FutureExt;

    use super::*;
    use crate::env::Millis;

    /// A clock whose sleeps advance it and complete at once.
    struct SkippingClock(AtomicU64);

    impl Clock for SkippingClock {
        fn now(&self) -> Millis {
            unreachable!("retries must not depend on the wall clock")
        }

        fn monotonic(&self) -> Duration {
            ms(self.0.load(Ordering::Relaxed))
        }

        fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
            self.0.fetch_add(duration.as_millis() as u64, Ordering::Relaxed);
            Box::pin(std::future::ready(()))
        }
    }

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn every(pause_ms: u64) -> Retry {
        let clock: Arc<dyn Clock> = Arc::new(SkippingClock(AtomicU64::new(7_000)));
        Retry::every(&clock, ms(pause_ms))
    }

    fn run<T>(future: impl std::future::Future<Output = T> + Send) -> T {
        future.now_or_never().unwrap()
    }

    /// The pauses that are left, in milliseconds.
    fn pauses(retry: &mut Retry) -> Vec<u128> {
        let mut pauses = Vec::new();
        while !retry.is_over() {
            let before = retry.clock.monotonic();
            run(retry.pause());
            pauses.push((retry.clock.monotonic() - before).as_millis());
        }
        pauses
    }

    #[test]
    fn the_deadline_or_the_count_ends_it_whichever_comes_first() {
        assert_eq!(pauses(&mut every(10).within(ms(20)).at_most(9)), [10, 10]);
        assert_eq!(pauses(&mut every(10).within(ms(21))), [10, 10, 10]);
        assert_eq!(pauses(&mut every(10).within(ms(90)).at_most(1)), [10]);
        assert!(every(10).within(Duration::ZERO).is_over());
        assert!(every(10).at_most(0).is_over());
    }

    #[test]
    fn the_time_of_attempts_counts_towards_the_deadline() {
        let mut retry = every(10).within(ms(100));
        run(retry.clock.sleep(ms(95)));
        assert_eq!(pauses(&mut retry), [10]);
    }

    #[test]
    fn backoff_stays_between_the_first_pause_and_its_maximum() {
        let doubled = pauses(&mut every(10).with_backoff(2, ms(50)).at_most(100));
        assert_eq!(doubled[..3], [10, 20, 40]);
        assert_eq!(doubled[3..], [50; 97]);
        assert_eq!(pauses(&mut every(80).with_backoff(2, ms(50)).at_most(2)), [80, 80]);
    }

    #[test]
    fn a_reset_renews_deadline_count_and_backoff() {
        let mut retry = every(10).with_backoff(4, ms(900)).within(ms(50)).at_most(2);
        assert_eq!(pauses(&mut retry), [10, 40]);
        retry.reset();
        assert_eq!(pauses(&mut retry), [10, 40]);
    }

    #[test]
    fn polling_checks_before_the_first_pause_and_after_the_last() {
        for (holds_after, expected, waited) in [(0, true, 0), (5, true, 10), (30, true, 30), (31, false, 30)] {
            let retry = every(10).within(ms(30));
            let clock = Arc::clone(&retry.clock);
            let began = clock.monotonic();
            assert_eq!(run(retry.until(|| clock.monotonic() >= began + ms(holds_after))), expected);
            assert_eq!(clock.monotonic() - began, ms(waited));
        }
    }

    #[test]
    fn a_reason_is_reported_once_until_it_changes_or_an_attempt_succeeds() {
        let mut retry = every(10);
        assert!(retry.is_new_reason("no master"));
        retry.reset();
        assert!(!retry.is_new_reason("no master"));
        assert!(retry.is_new_reason("busy"));
        retry.note("send", &Ok::<(), &str>(()));
        assert!(retry.is_new_reason("busy"));
    }
}
