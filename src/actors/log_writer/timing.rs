//! The log writer's timeouts and flush interval, which can change at run time, and its histogram of fsync latencies.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::LogWriterOptions;
use crate::broker::admin::statistics::Histogram;
use crate::env::{Clock, Env, SlowSyncs};

/// How long RocketMQ's clients wait for a send by default.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(3);

/// The durations of [`LogWriterOptions`], shared by the writer and its handles.
#[derive(Default)]
pub(super) struct Timing {
    /// How long fsyncs have taken.
    pub syncs: Histogram,
    pub sync_timeout: SharedDuration,
    pub slave_timeout: SharedDuration,
    pub flush_interval: SharedDuration,
}

impl Timing {
    pub fn set(&self, options: &LogWriterOptions) {
        self.sync_timeout.set(options.sync_timeout);
        self.slave_timeout.set(options.slave_timeout);
        self.flush_interval.set(options.flush_interval);
    }

    /// Times an fsync of the log, for the metrics and for health, until the returned value is dropped.
    pub fn time_sync(self: &Arc<Self>, env: &Env) -> TimedSync {
        let limit = self.sync_timeout.get().min(CLIENT_TIMEOUT);
        env.slow_syncs.begin(env.clock.monotonic_ms(), limit.as_millis() as u64);
        TimedSync {
            timing: Arc::clone(self),
            slow_syncs: env.slow_syncs.clone(),
            clock: Arc::clone(&env.clock),
            began: env.clock.monotonic(),
        }
    }
}

/// A running fsync of the log.
pub(super) struct TimedSync {
    timing: Arc<Timing>,
    slow_syncs: SlowSyncs,
    clock: Arc<dyn Clock>,
    began: Duration,
}

impl Drop for TimedSync {
    fn drop(&mut self) {
        self.timing.syncs.record(self.clock.monotonic().saturating_sub(self.began), 1);
        self.slow_syncs.end(self.clock.monotonic_ms());
    }
}

/// An atomic duration, in whole milliseconds.
#[derive(Default)]
pub(super) struct SharedDuration(AtomicU64);

impl SharedDuration {
    pub fn get(&self) -> Duration {
        Duration::from_millis(self.0.load(Ordering::Relaxed))
    }

    fn set(&self, duration: Duration) {
        self.0.store(duration.as_millis() as u64, Ordering::Relaxed);
    }
}
