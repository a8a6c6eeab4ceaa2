//! [`TimerStatus`]: the timer's progress and its counts of recalls, which sessions use without asking the `TimerActor`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::broker::BrokerError;
use crate::broker::admin::facts::TimerFacts;
use crate::broker::timer::DueSecond;
use crate::env::Millis;
use crate::proto::QueueOffset;

/// The most recalls of messages that are due in the same second. Their keys are held in memory during its delivery.
pub const RECALLS_PER_SECOND_MAX: u32 = 65_536;

/// A slave scans its log once a second for the timed messages that its master has delivered. The scan counts as lagging
/// if it has not reached the log's end for this long.
const SCAN_LAG_MS_MAX: i64 = 3_000;

/// The timer's progress. The `TimerActor` writes it, and client sessions read it.
#[derive(Debug)]
pub struct TimerStatus {
    /// The delivery of timed messages has begun for every second up to this one.
    frontier: AtomicI64,
    pending: AtomicU64,
    next: AtomicU64,
    /// The earliest due second of a pending message, or `i64::MAX` if there is none.
    first: AtomicI64,
    /// The latest due second of a pending message, or 0 if there is none.
    last: AtomicI64,
    /// The number of messages that are being delivered.
    under_way: AtomicU64,
    /// The number of recalls for each due second.
    recalls: Mutex<BTreeMap<i64, u32>>,
    /// At a slave: the monotonic time from which its scan of the log for delivered timed messages counts as lagging.
    scan_lags_from: AtomicI64,
}

impl Default for TimerStatus {
    fn default() -> TimerStatus {
        TimerStatus {
            frontier: AtomicI64::new(0),
            pending: AtomicU64::new(0),
            next: AtomicU64::new(0),
            first: AtomicI64::new(i64::MAX),
            last: AtomicI64::new(0),
            under_way: AtomicU64::new(0),
            recalls: Mutex::default(),
            scan_lags_from: AtomicI64::new(0),
        }
    }
}

impl TimerStatus {
    /// Marks the start of delivery for all seconds up to `second`, so that later recalls fail. The timer calls this
    /// before it reads the last recalls.
    pub fn begin(&self, second: DueSecond) {
        self.frontier.fetch_max(second.0, Ordering::SeqCst);
        let mut recalls = self.recalls.lock();
        while recalls.first_entry().is_some_and(|first| *first.key() <= second.0) {
            recalls.pop_first();
        }
    }

    /// Whether messages due in `second` may already have been delivered.
    pub fn has_begun(&self, second: DueSecond) -> bool {
        self.frontier.load(Ordering::SeqCst) >= second.0
    }

    /// Counts a recall of a message due in `second`. Returns `false` if that second has too many.
    pub fn admit_recall(&self, second: DueSecond) -> bool {
        let mut recalls = self.recalls.lock();
        let count = recalls.entry(second.0).or_default();
        let admitted = *count < RECALLS_PER_SECOND_MAX;
        *count += u32::from(admitted);
        admitted
    }

    /// Like [`TimerStatus::admit_recall`], but returns the error for the client.
    pub(crate) fn reserve_recall(&self, second: DueSecond) -> Result<(), BrokerError> {
        self.admit_recall(second).then_some(()).ok_or(BrokerError::TimerRecallsFull { limit: RECALLS_PER_SECOND_MAX })
    }

    /// Adds the recall counts per second that were recovered from the timer log.
    pub fn set_recalls(&self, known: impl Iterator<Item = (i64, u32)>) {
        self.recalls.lock().extend(known);
    }

    /// Publishes the timer's progress. `first` is the earliest due second of a pending message.
    pub fn set_progress(&self, pending: u64, next: QueueOffset, first: Option<i64>, under_way: u64) {
        self.pending.store(pending, Ordering::Relaxed);
        self.next.store(next.0, Ordering::Relaxed);
        self.first.store(first.unwrap_or(i64::MAX), Ordering::Relaxed);
        self.under_way.store(under_way, Ordering::Relaxed);
    }

    /// The time below which all timed messages are delivered, on the scale of `TIMER_OUT_MS`.
    pub fn read_ms(&self) -> i64 {
        let begun = self.frontier.load(Ordering::SeqCst);
        DueSecond(begun.min(self.first.load(Ordering::Relaxed))).out_ms()
    }

    /// The timer's lag, for admin tools. `end` is the end offset of the timer topic.
    pub fn facts(&self, wall: Millis, end: QueueOffset) -> TimerFacts {
        let first = self.first.load(Ordering::Relaxed);
        let late = if first == i64::MAX { 0 } else { wall.0 - DueSecond(first).begins().0 };
        TimerFacts {
            seconds_behind: late.max(0) / 1000,
            not_taken_in: end.0.saturating_sub(self.next().0),
            under_way: self.under_way.load(Ordering::Relaxed),
        }
    }

    /// Notes that this slave has scanned the whole confirmed log for the timed messages that its master has delivered.
    pub(super) fn on_scanned(&self, now: Millis) {
        self.scan_lags_from.store(now.plus(SCAN_LAG_MS_MAX).0, Ordering::Relaxed);
    }

    /// Whether this slave, if it were elected now, would have to read much of the log before it delivers.
    pub(crate) fn scan_lags(&self, now: Millis) -> bool {
        now.0 >= self.scan_lags_from.load(Ordering::Relaxed)
    }

    pub(super) fn set_last(&self, second: Option<i64>) {
        self.last.store(second.unwrap_or(0), Ordering::Relaxed);
    }

    /// The latest delivery time among the indexed timed messages.
    pub(crate) fn last_due(&self) -> Option<Millis> {
        Some(self.last.load(Ordering::Relaxed))
            .filter(|second| *second > 0)
            .map(|second| DueSecond(second).deliver_at())
    }

    /// The number of indexed timed messages that are still pending.
    pub fn pending(&self) -> u64 {
        self.pending.load(Ordering::Relaxed)
    }

    /// The first offset of the timer topic that is not indexed yet.
    pub fn next(&self) -> QueueOffset {
        QueueOffset(self.next.load(Ordering::Relaxed))
    }
}
