//! Passes the key hashes of new records from the log writer to the index, through a bounded queue.
//!
//! The keys are at hand when a message is encoded, and reading them back from the log would cost as much as the rest of
//! a batched send. This is only a shortcut: records that do not fit the queue, or come without hashes, are read from
//! the log.

use std::collections::VecDeque;

use parking_lot::{Mutex, MutexGuard};

use super::keys::KeyHashes;
use crate::env::Millis;

/// The most records that wait to be indexed, at 56 bytes each: enough for sends at full speed until the index builder
/// (the dispatcher) next runs.
const WAITING_MAX: usize = 64 * 1024;

/// The position, store time and key hashes of a new record, which the log writer passes to the index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HashedRecord {
    /// The log position at which the record begins.
    pub(crate) at: u64,
    /// The log position at which the record ends.
    pub(crate) end: u64,
    pub(crate) stored: Millis,
    pub(crate) hashes: KeyHashes,
}

/// A bounded queue of new records' key hashes, in log order. The log writer adds to it, and the dispatcher drains it.
#[derive(Default)]
pub(crate) struct Feed {
    queue: Mutex<VecDeque<HashedRecord>>,
}

impl Feed {
    /// Adds records; those that find no room are left to be read from the log.
    pub(crate) fn put(&self, records: impl Iterator<Item = HashedRecord>) {
        let mut queue = self.lock();
        let room = WAITING_MAX.saturating_sub(queue.len());
        queue.extend(records.take(room));
    }

    /// Drops the records that end above `end`, where the log was truncated.
    pub(crate) fn cut(&self, end: u64) {
        self.lock().retain(|fed| fed.end <= end);
    }

    /// Moves up to `max` records to `out`: those that begin at log position `from`, follow each other without a gap,
    /// and end at or below `limit`. Drops queued records that begin before `from`.
    pub(crate) fn take(&self, from: u64, limit: u64, max: usize, out: &mut Vec<HashedRecord>) {
        let mut queue = self.lock();
        while queue.front().is_some_and(|first| first.at < from) {
            queue.pop_front();
        }
        let mut next = from;
        let follows = |fed: &&HashedRecord| std::mem::replace(&mut next, fed.end) == fed.at && fed.end <= limit;
        let count = queue.iter().take(max).take_while(follows).count();
        out.extend(queue.drain(..count));
    }

    /// Frees the queue's unused capacity.
    pub(crate) fn rest(&self) {
        self.lock().shrink_to_fit();
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<HashedRecord>> {
        self.queue.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fed(at: u64, end: u64) -> HashedRecord {
        HashedRecord { at, end, stored: Millis(1), hashes: KeyHashes::new() }
    }

    fn taken(feed: &Feed, from: u64, limit: u64) -> Vec<u64> {
        let mut out = Vec::new();
        feed.take(from, limit, 10, &mut out);
        out.iter().map(|fed| fed.at).collect()
    }

    #[test]
    fn only_what_follows_without_a_gap_and_is_confirmed_is_taken() {
        let feed = Feed::default();
        feed.put([fed(0, 10), fed(10, 20), fed(30, 40), fed(40, 50)].into_iter());
        assert_eq!(taken(&feed, 0, 15), [0]);
        assert_eq!(taken(&feed, 10, 50), [10], "a gap ends it");
        assert_eq!(taken(&feed, 20, 50), [0; 0], "the log is read from 20 to 30");
        assert_eq!(taken(&feed, 40, 50), [40], "what was read from the log is passed over");
        assert_eq!(taken(&feed, 50, 50), [0; 0]);
    }

    #[test]
    fn a_full_row_takes_no_more() {
        let feed = Feed::default();
        feed.put((0..2 * WAITING_MAX as u64).map(|at| fed(at, at + 1)));
        let mut out = Vec::new();
        feed.take(0, u64::MAX, usize::MAX, &mut out);
        assert_eq!(out.len(), WAITING_MAX);
    }
}
