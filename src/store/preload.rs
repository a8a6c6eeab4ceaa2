//! Read-ahead for consumers that work off a backlog.
//!
//! The log is divided into *stretches* of 4 MiB. When consumers read much of one stretch from the disk, a job loads it
//! and the next ones, so that the following pulls find their records in the page cache. For a while those are read
//! through the mapping, like the newest. A stretch that fails to load is still read from the file. A queue's entries
//! are loaded ahead of its reader too.
//!
//! Producers have priority: while the log grows, the job pauses after each stretch for as long as the load took, and
//! cold reads wait too. A reader that needs less than half of the disk's time stays behind the job, and is not slowed
//! down.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use parking_lot::MutexGuard;

use super::consume_queue::ConsumeQueue;
use super::handle::Store;
use crate::env::{BoxFuture, Mapping};

/// The size of a *stretch*, the unit of read-ahead in the log. Stretch `n` begins at `n * STRETCH_BYTES`. A stretch
/// that spans two segments is never loaded.
pub(super) const STRETCH_BYTES: u64 = 4 << 20;
/// Read-ahead starts once consumers have read this many bytes of one stretch of the log.
const DENSE_BYTES: u64 = STRETCH_BYTES / 8;
/// How many stretches of the log are loaded ahead: about 40 ms for a reader at full speed.
const AHEAD: u64 = 4;
/// The most stretches of the log that are tracked: enough for a dozen readers at different positions.
const KNOWN_MAX: usize = 64;
/// How long a preloaded stretch of the log is assumed to stay in the page cache.
const LOADED_TTL: Duration = Duration::from_secs(5);
/// How long to wait before retrying a stretch of the log that failed to load. A disk may spend seconds on each read of
/// a bad sector.
const FAILED_LOAD_BACKOFF: Duration = Duration::from_secs(600);
/// How long after an append the log still counts as growing, so that read-ahead yields to producers.
const GROWING: Duration = Duration::from_secs(1);
/// The longest pause between two read-ahead loads. A pause lasts as long as the load before it, so without this cap one
/// disk stall would delay readers twice.
const REST_MAX: Duration = Duration::from_millis(50);
/// Shorter pauses between read-ahead loads are skipped, because a timer would round them up to this.
const REST_MIN: Duration = Duration::from_millis(1);
/// When a reader passes a multiple of this many queue entries, twice as many are loaded ahead.
const ENTRIES_STEP: u64 = 1 << 15;

/// The state of read-ahead: which stretches of the log consumers read, and which are loaded. Times are monotonic.
#[derive(Default)]
pub(crate) struct Preload {
    /// The numbers of recently read stretches of the log, with the bytes read from each. The newest is last.
    read: VecDeque<(u64, u64)>,
    /// The recent attempts to load a stretch of the log. The newest is last.
    tried: VecDeque<LoadAttempt>,
    /// The number of the 4 MiB stretch of the log at which the next read-ahead job starts, if one is due.
    due: Option<u64>,
    under_way: bool,
    /// The log's end at the last read-ahead load, and the time until which producers count as active because that end
    /// has moved.
    growth: Option<(u64, Duration)>,
    rests_until: Duration,
}

/// An attempt to load a stretch of the log into the page cache.
struct LoadAttempt {
    stretch: u64,
    loaded: bool,
    /// The monotonic time at which this result expires.
    until: Duration,
}

impl Preload {
    /// Records that a consumer read `bytes` of old records from `stretch`, and schedules read-ahead once enough was
    /// read there.
    pub(super) fn on_read(&mut self, stretch: u64, bytes: u64) {
        let known = self.read.iter().rposition(|(known, _)| *known == stretch);
        let bytes = bytes + known.and_then(|place| self.read.remove(place)).map_or(0, |(_, before)| before);
        if bytes >= DENSE_BYTES {
            self.due = Some(stretch);
            return;
        }
        if self.read.len() == KNOWN_MAX {
            self.read.pop_front();
        }
        self.read.push_back((stretch, bytes));
    }

    pub(super) fn is_loaded(&self, stretch: u64, now: impl FnOnce() -> Duration) -> bool {
        self.tried
            .iter()
            .find(|tried| tried.stretch == stretch)
            .is_some_and(|tried| tried.loaded && now() < tried.until)
    }

    fn outcome(&self, stretch: u64, now: Duration) -> Option<bool> {
        self.tried.iter().rev().find(|tried| tried.stretch == stretch && now < tried.until).map(|tried| tried.loaded)
    }

    /// Starts a read-ahead job, and returns the stretches that it must load. Returns none while another job runs.
    fn begin(&mut self, now: Duration) -> Vec<u64> {
        let Some(due) = self.due.take_if(|_| !self.under_way) else { return Vec::new() };
        let missing: Vec<u64> = (due..=due + AHEAD).filter(|stretch| self.outcome(*stretch, now).is_none()).collect();
        self.under_way = !missing.is_empty();
        missing
    }

    /// Records the `time` that a read-ahead load took. If the log's `end` has moved recently, schedules a pause of the
    /// same length, which leaves the disk to producers.
    fn on_loaded(&mut self, time: Range<Duration>, end: u64) {
        let (known, until) = self.growth.get_or_insert((end, Duration::ZERO));
        if std::mem::replace(known, end) != end {
            *until = time.end + GROWING;
        }
        if time.end < *until {
            self.rests_until = time.end + (time.end - time.start).min(REST_MAX);
        }
    }

    /// Records an attempt to load `stretch`. Returns the oldest tracked stretch if it had to be evicted.
    fn on_tried(&mut self, stretch: u64, loaded: bool, now: Duration) -> Option<u64> {
        self.tried.retain(|tried| tried.stretch != stretch);
        self.tried.push_back(LoadAttempt {
            stretch,
            loaded,
            until: now + if loaded { LOADED_TTL } else { FAILED_LOAD_BACKOFF },
        });
        (self.tried.len() > KNOWN_MAX).then(|| self.tried.pop_front())?.map(|oldest| oldest.stretch)
    }
}

impl Store {
    /// Returns a read-ahead job, if one is due. Call it after a cold read of the offsets `read` of `queue`, and run the
    /// job to completion in the background. Without the job, readers are only slower.
    pub fn preload_job(self: &Arc<Self>, queue: &ConsumeQueue, read: Range<u64>) -> Option<BoxFuture<'static, ()>> {
        if read.start / ENTRIES_STEP < read.end / ENTRIES_STEP {
            // Errors are ignored here: the reader of these entries will get them.
            let load = self.files.load_ahead(queue, read.end, ENTRIES_STEP)?;
            return Some(Box::pin(load.map(drop)));
        }
        let stretches = self.preload().begin(self.env.clock.monotonic());
        if stretches.is_empty() {
            return None;
        }
        let store = Arc::clone(self);
        Some(Box::pin(async move {
            for stretch in stretches {
                store.load(stretch).await;
                store.yield_to_sends().await;
            }
            store.preload().under_way = false;
        }))
    }

    /// Sleeps while read-ahead pauses to leave the disk to producers. Await it before a consumer's read that needs the
    /// disk.
    pub(crate) async fn yield_to_sends(&self) {
        let rest = self.preload().rests_until.saturating_sub(self.env.clock.monotonic());
        if rest >= REST_MIN {
            self.env.clock.sleep(rest).await;
        }
    }

    async fn load(&self, stretch: u64) {
        let Some((mapping, at)) = self.mapping_of(stretch) else { return };
        let began = self.env.clock.monotonic();
        let loaded = mapping.load(at, STRETCH_BYTES as usize).await.is_ok();
        self.preload().on_loaded(began..self.env.clock.monotonic(), self.log.end());
        let forgotten = self.preload().on_tried(stretch, loaded, self.env.clock.monotonic());
        // Unmap the evicted stretch's pages, or the process's page tables would grow with the backlog.
        if let Some((mapping, at)) = forgotten.and_then(|stretch| self.mapping_of(stretch)) {
            mapping.release(at, STRETCH_BYTES as usize).await;
        }
    }

    /// The mapping that holds a stretch of the log, and its offset there. `None` unless the stretch is fully written
    /// and within one segment.
    fn mapping_of(&self, stretch: u64) -> Option<(Arc<dyn Mapping>, usize)> {
        let at = stretch * STRETCH_BYTES;
        let segments = self.log.segments();
        let segment = segments.find(at).filter(|segment| at + STRETCH_BYTES <= segment.end().min(self.log.end()))?;
        Some((Arc::clone(segment.mapping().ok()?), (at - segment.base()) as usize))
    }

    pub(super) fn preload(&self) -> MutexGuard<'_, Preload> {
        self.preload.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::ZERO;

    #[test]
    fn only_dense_reading_loads_and_only_what_is_missing() {
        let mut preload = Preload::default();
        (0..1_000).for_each(|stretch| preload.on_read(stretch, DENSE_BYTES - 1));
        assert!(preload.begin(NOW).is_empty() && preload.read.len() == KNOWN_MAX);
        preload.on_tried(1_001, true, NOW);
        preload.on_read(999, 1);
        assert_eq!(preload.begin(NOW), [999, 1_000, 1_002, 1_003]);
        preload.on_read(0, DENSE_BYTES);
        assert!(preload.begin(NOW).is_empty(), "one job at a time");
    }

    #[test]
    fn loading_rests_as_long_as_it_worked_but_only_while_the_log_grows() {
        let mut preload = Preload::default();
        let ms = Duration::from_millis;
        let mut rest = |began, ended, end| {
            preload.on_loaded(ms(began)..ms(ended), end);
            preload.rests_until.saturating_sub(ms(ended)).as_millis()
        };
        assert_eq!([rest(0, 4, 7), rest(4, 8, 7)], [0, 0]);
        assert_eq!([rest(8, 12, 9), rest(16, 19, 9), rest(22, 900, 9), rest(1_100, 1_104, 9)], [4, 3, 50, 0]);
    }

    #[test]
    fn what_the_device_refused_is_not_asked_for_again_soon() {
        for (now, wanted) in [(LOADED_TTL, &[0, 1, 3, 4][..]), (FAILED_LOAD_BACKOFF, &[0, 1, 2, 3, 4])] {
            let mut preload = Preload::default();
            preload.on_tried(2, false, NOW);
            assert!(!preload.is_loaded(2, || NOW));
            preload.on_read(0, DENSE_BYTES);
            assert_eq!(preload.begin(now), wanted);
        }
    }

    #[test]
    fn what_is_loaded_is_forgotten_in_time_and_for_others() {
        let mut preload = Preload::default();
        assert!((0..KNOWN_MAX as u64).all(|stretch| preload.on_tried(stretch, true, NOW).is_none()));
        assert_eq!(preload.on_tried(100, true, NOW), Some(0));
        assert!(preload.is_loaded(1, || NOW) && !preload.is_loaded(1, || LOADED_TTL) && !preload.is_loaded(0, || NOW));
    }
}
