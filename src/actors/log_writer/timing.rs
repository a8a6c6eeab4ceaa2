//! The log writer's timeouts and flush interval, which can change at run time, and its histogram of fsync latencies.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::LogWriterOptions;
use crate::broker::admin::statistics::Histogram;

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
