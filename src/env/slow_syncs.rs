//! Tracks the fsyncs of a broker's commit log that take longer than clients wait, for its health reports.

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use super::Millis;

/// How long a slow fsync is reported after its end.
const REPORTED_MS: u64 = 10 * 60_000;

/// Shared by all clones. It belongs to the broker and not to its store, because a master that a slow disk has cost its
/// role opens the store again. Times are monotonic, and one fsync runs at a time.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlowSyncs(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    running: Option<Running>,
    last_slow: Option<Ended>,
}

#[derive(Clone, Copy, Debug)]
struct Running {
    began: Millis,
    limit_ms: u64,
}

#[derive(Clone, Copy, Debug)]
struct Ended {
    at: Millis,
    took_ms: u64,
}

/// An fsync that takes, or took, too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlowSync {
    Running { limit_ms: u64 },
    Ended { took_ms: u64 },
}

impl SlowSyncs {
    /// Notes the start of an fsync, which is slow if it takes more than `limit_ms`.
    pub(crate) fn begin(&self, now: Millis, limit_ms: u64) {
        self.lock().running = Some(Running { began: now, limit_ms });
    }

    pub(crate) fn end(&self, now: Millis) {
        let mut state = self.lock();
        if let Some(slow) = state.running.take().filter(|running| running.is_slow(now)) {
            state.last_slow = Some(Ended { at: now, took_ms: now.since(slow.began) });
        }
    }

    /// The running fsync if it is slow, or else the last slow one if that is recent.
    pub(crate) fn current(&self, now: Millis) -> Option<SlowSync> {
        let state = self.lock();
        if let Some(running) = state.running.filter(|running| running.is_slow(now)) {
            return Some(SlowSync::Running { limit_ms: running.limit_ms });
        }
        let recent = state.last_slow.filter(|ended| now.since(ended.at) < REPORTED_MS)?;
        Some(SlowSync::Ended { took_ms: recent.took_ms })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }
}

impl Running {
    fn is_slow(&self, now: Millis) -> bool {
        now.since(self.began) > self.limit_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_fsync_is_reported_while_it_runs_and_for_ten_minutes() {
        let syncs = SlowSyncs::default();
        syncs.begin(Millis(0), 3_000);
        syncs.end(Millis(3_000));
        syncs.begin(Millis(3_000), 3_000);
        assert_eq!(syncs.current(Millis(6_000)), None);
        assert_eq!(syncs.current(Millis(6_001)), Some(SlowSync::Running { limit_ms: 3_000 }));

        syncs.end(Millis(10_000));
        syncs.begin(Millis(10_000), 3_000);
        syncs.end(Millis(10_001));
        assert_eq!(syncs.current(Millis(609_999)), Some(SlowSync::Ended { took_ms: 7_000 }));
        assert_eq!(syncs.current(Millis(610_000)), None);
    }
}
