//! The operating system's clocks.

use std::sync::Once;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use jiff::Timestamp;

use crate::env::{BoxFuture, Clock, Millis};

/// Wall clock, monotonic clock and tokio's timers (1 ms ticks).
pub(super) struct SystemClock {
    started: Instant,
}

impl Default for SystemClock {
    fn default() -> Self {
        SystemClock { started: Instant::now() }
    }
}

impl Clock for SystemClock {
    fn now(&self) -> Millis {
        // A clock set before 1970 reads as 1970.
        Millis(SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64))
    }

    fn steady(&self) -> Millis {
        #[cfg(linux_calls)]
        const WITH_SLEEP: libc::clockid_t = libc::CLOCK_BOOTTIME;
        #[cfg(not(linux_calls))]
        const WITH_SLEEP: libc::clockid_t = libc::CLOCK_MONOTONIC;
        // SAFETY: clock_gettime writes into the `timespec` we own; an all-zero one is a valid value.
        let time = unsafe {
            let mut time: libc::timespec = std::mem::zeroed();
            libc::clock_gettime(WITH_SLEEP, &mut time);
            time
        };
        Millis(Duration::new(time.tv_sec as u64, time.tv_nsec as u32).as_millis() as i64)
    }

    fn monotonic(&self) -> Duration {
        self.started.elapsed()
    }

    fn local_offset_seconds(&self) -> i32 {
        static CHECKED: Once = Once::new();
        CHECKED.call_once(|| {
            if let Some(problem) = super::zone_problem() {
                tracing::warn!("{problem}; the hours of deleteWhen may not be those that you mean");
            }
        });
        Timestamp::from_millisecond(self.now().0).map_or(0, |now| super::local_zone().to_offset(now).seconds())
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        Box::pin(tokio::task::yield_now())
    }
}
