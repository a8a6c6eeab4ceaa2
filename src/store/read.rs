//! Reads and filters a queue's messages for a pull.

use std::io;
use std::sync::atomic::Ordering;

use super::ahead::ReadAhead;
use super::cold::Wait;
use super::consume_queue::{ConsumeQueue, EntryBlock, QueueEntry};
use super::damage::is_whole;
use super::error::StoreError;
use super::handle::Store;
use super::records::keep_record_of;
use crate::env::{Millis, debug_invariant};
use crate::proto::{PhysicalOffset, QueueOffset};

/// Entries one read looks at, at least, before it gives up finding a match (`maxFilterMessageSize` of 16,000 bytes).
pub(super) const EXAMINED_MIN: u64 = 800;

/// How much a read may return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadLimits {
    /// Records wanted; at least one is returned even for 0.
    pub records: u32,
    /// Bytes wanted; the first record is returned whatever its size.
    pub bytes: u32,
    /// The limit on one response for recent records, which are near the end of the log.
    pub recent: Portion,
    /// The limit on one response for older records, which may have to be read from the disk.
    pub cold: Portion,
}

/// The most records and bytes in one response. The first record always fits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Portion {
    pub records: u32,
    pub bytes: u32,
}

impl Default for Portion {
    /// 32 records and 256 KiB, RocketMQ's limits for a pull from memory.
    fn default() -> Portion {
        Portion { records: 32, bytes: 256 << 10 }
    }
}

impl ReadLimits {
    /// Limits a read to `records` and `bytes`, with the default limits for recent and cold records.
    pub fn new(records: u32, bytes: u32) -> ReadLimits {
        ReadLimits { records, bytes, recent: Portion::default(), cold: Portion::default() }
    }
}

/// The data of a consume queue entry that a filter sees before the record is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryForFilter {
    pub offset: QueueOffset,
    /// Hash of the tag; in the delay topic the time of delivery.
    pub tags_code: i64,
    pub physical: PhysicalOffset,
    /// The record's size in bytes.
    pub size: u32,
}

/// Chooses messages. A closure over entries is a filter; one that has to see records implements the trait.
pub trait MessageFilter {
    /// Whether the message may match, judging by its queue entry alone.
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool;

    /// Whether the message matches, judging by its record. Called only if its entry has matched.
    fn matches_record(&mut self, record: &[u8]) -> bool {
        let _ = record;
        true
    }

    /// Whether the filter has used up its work budget for one read. The read then ends after the last message that it
    /// evaluated.
    fn is_exhausted(&self) -> bool {
        false
    }
}

impl<F: FnMut(&EntryForFilter) -> bool> MessageFilter for F {
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool {
        self(entry)
    }
}

/// RocketMQ's `GetMessageStatus`. The caller handles a queue that does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadStatus {
    /// At least one record was read.
    Found,
    /// Entries were looked at, none matched.
    NoMatchedMessage,
    /// Entries matched, their records are gone.
    MessageWasRemoving,
    /// The entries cannot be found; never the case with intact files.
    OffsetFoundNull,
    /// The offset is above everything stored. The next offset to read is the queue's end.
    OffsetOverflowBadly,
    /// The offset is the queue's maximum, or that of an unconfirmed message. The consumer should wait.
    OffsetOverflowOne,
    /// The offset is below the queue's minimum.
    OffsetTooSmall,
    /// The queue never had a message.
    NoMessageInQueue,
}

/// What a read found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadOutcome {
    pub status: ReadStatus,
    /// Where to read next.
    pub next: QueueOffset,
    /// The queue's minimum.
    pub min: QueueOffset,
    /// The queue's maximum.
    pub max: QueueOffset,
    /// Records appended to the output.
    pub records: u32,
    /// Whether the next entries lie in cold parts of the log, so that a slave could serve them better.
    pub cold: bool,
}

impl Store {
    /// Appends the raw records of `queue` from offset `from` on to `out`, as far as `limits` allow. A short result does
    /// not mean that the queue has ended. No record above the confirmed position is ever returned.
    ///
    /// Fails only if nothing could be read. `out` is then unchanged.
    pub fn read(
        &self,
        queue: &ConsumeQueue,
        from: QueueOffset,
        limits: &ReadLimits,
        filter: &mut dyn MessageFilter,
        out: &mut Vec<u8>,
    ) -> Result<ReadOutcome, StoreError> {
        self.read_as(Wait::ForDevice, queue, from, limits, filter, out).map(|(outcome, _)| outcome)
    }

    /// Like [`Store::read`], but also returns whether records may have been read from the disk instead of memory. The
    /// caller may then start read-ahead with [`Store::preload_job`].
    #[inline]
    pub(crate) fn read_as(
        &self,
        wait: Wait,
        queue: &ConsumeQueue,
        from: QueueOffset,
        limits: &ReadLimits,
        filter: &mut dyn MessageFilter,
        out: &mut Vec<u8>,
    ) -> Result<(ReadOutcome, bool), StoreError> {
        let start = out.len();
        let read = self.read_local(wait, queue, from, limits, filter, out);
        if !self.tier.has_bucket() {
            return read;
        }
        // Check the queue's minimum only after the local read. If retention deleted the requested offsets meanwhile,
        // that read may have skipped messages that object storage still has.
        if from < queue.min() {
            out.truncate(start);
            return self.read_below_min(queue, from, limits, filter, out);
        }
        read.map(|(outcome, is_from_device)| (ReadOutcome { min: self.oldest(queue), ..outcome }, is_from_device))
    }

    fn read_local(
        &self,
        wait: Wait,
        queue: &ConsumeQueue,
        from: QueueOffset,
        limits: &ReadLimits,
        filter: &mut dyn MessageFilter,
        out: &mut Vec<u8>,
    ) -> Result<(ReadOutcome, bool), StoreError> {
        let min = queue.min();
        let max = queue.max();
        let outcome = |status, next| (ReadOutcome { status, next, min, max, records: 0, cold: false }, false);
        if from > max {
            let stored = queue.stored_end();
            if from <= stored {
                crate::sometimes!("a pull began among messages that are not confirmed");
                return Ok(outcome(ReadStatus::OffsetOverflowOne, from));
            }
            let never_used = stored.0 == 0;
            let status = if never_used { ReadStatus::NoMessageInQueue } else { ReadStatus::OffsetOverflowBadly };
            return Ok(outcome(status, stored));
        }
        if max.0 == 0 {
            return Ok(outcome(ReadStatus::NoMessageInQueue, QueueOffset(0)));
        }
        if from < min {
            return Ok(outcome(ReadStatus::OffsetTooSmall, min));
        }
        if from == max {
            return Ok(outcome(ReadStatus::OffsetOverflowOne, from));
        }
        let segments = self.log.segments();
        let mut scan = Scan::new(self, limits, ReadAhead::new(self, &segments, wait), out);
        let end = max.0.min(from.0.saturating_add(EXAMINED_MIN.max(u64::from(limits.records))));
        scan.run(wait, queue, from.0, end, filter)?;
        let records = scan.records;
        let cold = scan.cold;
        let status = match scan {
            Scan { records: 1.., .. } => ReadStatus::Found,
            Scan { missing: true, .. } => ReadStatus::MessageWasRemoving,
            Scan { next, .. } if next == from.0 => ReadStatus::OffsetFoundNull,
            _ => ReadStatus::NoMatchedMessage,
        };
        let next = match status {
            ReadStatus::OffsetFoundNull => from.0 + 1,
            _ => scan.next,
        };
        self.counters.messages_read.fetch_add(records as u64, Ordering::Relaxed);
        let bytes = (scan.out.len() - scan.start) as u64;
        self.counters.bytes_read.fetch_add(bytes, Ordering::Relaxed);
        if let Some(stretch) = scan.ahead.stretch {
            self.preload().on_read(stretch, bytes);
        }
        let outcome = ReadOutcome { status, next: QueueOffset(next), min, max, records: records as u32, cold };
        Ok((outcome, scan.ahead.stretch.is_some()))
    }

    /// Appends up to `max` entries of `queue` from offset `from` on to `out`, each with its offset. Reads no records,
    /// and skips the placeholder entries of offsets that have no record. A short result does not mean that the queue
    /// has ended.
    pub fn entries(
        &self,
        queue: &ConsumeQueue,
        from: QueueOffset,
        max: usize,
        out: &mut Vec<(QueueOffset, QueueEntry)>,
    ) -> Result<(), StoreError> {
        let end = queue.max().0.min(from.0.saturating_add(max as u64));
        self.entries_below(queue, from, end, out)
    }

    /// Like [`Store::entries`], but includes the entries of unconfirmed records, which must not reach a consumer.
    pub(crate) fn entries_unconfirmed_too(
        &self,
        queue: &ConsumeQueue,
        from: QueueOffset,
        max: usize,
        out: &mut Vec<(QueueOffset, QueueEntry)>,
    ) -> Result<(), StoreError> {
        let end = queue.next().min(from.0.saturating_add(max as u64));
        self.entries_below(queue, from, end, out)
    }

    fn entries_below(
        &self,
        queue: &ConsumeQueue,
        from: QueueOffset,
        end: u64,
        out: &mut Vec<(QueueOffset, QueueEntry)>,
    ) -> Result<(), StoreError> {
        let mut block = EntryBlock::default();
        let mut next = from.max(queue.min()).0;
        while next < end {
            queue.entries(&self.files, next, end, &mut block).map_err(StoreError::io("read the consume queue"))?;
            let before = next;
            for entry in block.iter() {
                if !entry.is_filler() {
                    out.push((QueueOffset(next), entry));
                }
                next += 1;
            }
            if next == before {
                break;
            }
        }
        Ok(())
    }

    /// The store time of the message at `offset`, or `None` if it does not exist.
    pub fn store_time(&self, queue: &ConsumeQueue, offset: QueueOffset) -> Result<Option<Millis>, StoreError> {
        if offset < queue.min() || offset >= queue.max() {
            return Ok(None);
        }
        let entry = queue.entry(&self.files, offset.0).map_err(StoreError::io("read the consume queue"))?;
        match entry {
            Some(entry) if !entry.is_filler() => self.store_time_at(&entry),
            _ => Ok(None),
        }
    }

    /// When the oldest message of a queue that is still there was stored.
    pub fn earliest_store_time(&self, queue: &ConsumeQueue) -> Result<Option<Millis>, StoreError> {
        self.store_time(queue, queue.min())
    }

    /// Sets how close to the log's end a record must be to count as in memory. See
    /// [`StoreOptions::memory_window`](super::StoreOptions).
    pub fn set_memory_window(&self, bytes: u64) {
        self.log.set_memory_window(bytes);
    }

    /// Whether the message at `offset` exists, and is near enough to the log's end that it is probably in memory.
    #[cfg(feature = "internals")]
    pub fn is_recent(&self, queue: &ConsumeQueue, offset: QueueOffset) -> bool {
        self.was_recent(queue, offset, self.log.end())
    }

    /// Like [`Store::is_recent`], but measures from the earlier log end `end`. A record after `end` counts as recent.
    pub(crate) fn was_recent(&self, queue: &ConsumeQueue, offset: QueueOffset, end: u64) -> bool {
        if offset < queue.min() || offset >= queue.max() {
            return false;
        }
        match queue.entry(&self.files, offset.0) {
            Ok(Some(entry)) => !entry.is_filler() && self.log.was_recent(entry.physical.0, end),
            _ => false,
        }
    }
}

/// The state of one running read of a queue.
struct Scan<'a> {
    store: &'a Store,
    limits: &'a ReadLimits,
    out: &'a mut Vec<u8>,
    start: usize,
    records: usize,
    /// The queue offset of the next entry to examine.
    next: u64,
    /// Whether the record of a matching entry had expired or was corrupt.
    missing: bool,
    cold: bool,
    ahead: ReadAhead<'a>,
    /// The offset after the last entry whose record was read. It equals `next` unless entries were skipped since.
    unbroken: u64,
}

impl<'a> Scan<'a> {
    fn new(store: &'a Store, limits: &'a ReadLimits, ahead: ReadAhead<'a>, out: &'a mut Vec<u8>) -> Scan<'a> {
        let start = out.len();
        Scan { store, limits, out, start, records: 0, next: 0, missing: false, cold: false, ahead, unbroken: 0 }
    }

    fn run(
        &mut self,
        wait: Wait,
        queue: &ConsumeQueue,
        from: u64,
        end: u64,
        filter: &mut dyn MessageFilter,
    ) -> Result<(), StoreError> {
        let mut block = EntryBlock::default();
        self.next = from;
        self.unbroken = from;
        while self.next < end {
            let read = queue.entries_as(wait, &self.store.files, self.next, end, &mut block);
            if let Err(error) = read {
                return self.failed(StoreError::io("read the consume queue")(error));
            }
            let before = self.next;
            let last = block.len().min(self.limits.records as usize).saturating_sub(1);
            self.ahead.horizon = block.iter_from(last).next().map_or(0, |entry| entry.end().0);
            for (index, entry) in block.iter().enumerate() {
                let behind = block.iter_from(index + 1);
                match self.add(queue, &entry, behind, filter) {
                    Ok(true) if filter.is_exhausted() => {
                        self.next += 1;
                        return Ok(());
                    }
                    Ok(true) => self.next += 1,
                    Ok(false) => return Ok(()),
                    Err(error) => return self.failed(error),
                }
            }
            if self.next == before {
                return self.no_entry(queue);
            }
        }
        Ok(())
    }

    /// Handles an entry that is missing from the queue's files. After a failed fsync this is an error, because a
    /// restart rebuilds the entry and consumers must not skip it. Otherwise it is logged as corruption.
    fn no_entry(&self, queue: &ConsumeQueue) -> Result<(), StoreError> {
        if queue.is_deleted() {
            return Ok(());
        }
        if self.store.files.has_failed_sync() {
            let lost = io::Error::other("a failed fsync has lost entries; restart the broker");
            return self.failed(StoreError::io("read the consume queue")(lost));
        }
        self.log_corruption(queue, None);
        Ok(())
    }

    /// Returns `error` only if no record has been read yet. Otherwise the partial result is sent, and the next read
    /// hits the error again.
    fn failed(&self, error: StoreError) -> Result<(), StoreError> {
        if self.records > 0 { Ok(()) } else { Err(error) }
    }

    /// Filters one entry, and appends its record if it matches. Returns `false` if the response has no room for it.
    fn add(
        &mut self,
        queue: &ConsumeQueue,
        entry: &QueueEntry,
        behind: impl Iterator<Item = QueueEntry>,
        filter: &mut dyn MessageFilter,
    ) -> Result<bool, StoreError> {
        if entry.is_filler() {
            return Ok(true);
        }
        self.cold = !self.store.log.is_recent(entry.physical.0);
        if self.is_full(entry.size as usize) {
            return Ok(false);
        }
        let QueueEntry { physical, size, tags_code } = *entry;
        if !filter.matches_entry(&EntryForFilter { offset: QueueOffset(self.next), tags_code, physical, size }) {
            return Ok(true);
        }
        let before = self.out.len();
        let found = self.read_record(entry, behind)?;
        let verifies = self.ahead.stretch.is_some() || self.store.verifies(physical);
        if !found || verifies && !is_whole(&self.out[before..], queue, self.next) {
            self.out.truncate(before);
            let is_there = physical >= self.store.min() && physical < self.store.confirmed();
            if is_there && self.store.report_corruption(physical) {
                return Err(StoreError::Damaged { at: physical });
            }
            self.missing = true;
            self.log_corruption(queue, Some(physical));
        } else if filter.matches_record(&self.out[before..]) {
            debug_invariant!(
                entry.end() <= self.store.confirmed(),
                "INV-CQ-2: a record above the confirmed position is read"
            );
            self.records += 1;
        } else {
            self.out.truncate(before);
        }
        Ok(true)
    }

    /// Appends an entry's record; `false` if none begins there.
    fn read_record(
        &mut self,
        entry: &QueueEntry,
        behind: impl Iterator<Item = QueueEntry>,
    ) -> Result<bool, StoreError> {
        // Read ahead only if the previous entry was read too. With a selective filter, the following records are
        // probably not needed.
        let wants_all = self.unbroken == self.next;
        self.unbroken = self.next + 1;
        let before = self.out.len();
        let wanted = if wants_all { self.limits.records.min(self.limits.cold.records) as usize } else { 0 };
        let read = self.ahead.read(entry, behind.take(wanted.saturating_sub(self.records + 1)), self.out);
        if !read.map_err(StoreError::io("read the commit log"))? {
            return Ok(false);
        }
        Ok(keep_record_of(self.out, before, entry.physical))
    }

    /// Logs a rate-limited warning that a pull skipped a corrupt message, unless the message has merely expired.
    fn log_corruption(&self, queue: &ConsumeQueue, at: Option<PhysicalOffset>) {
        if at.is_some_and(|at| at < self.store.min()) {
            return;
        }
        crate::sometimes!("a pull met a damaged record");
        let now = self.store.env.clock.monotonic_ms();
        if let Some(left_out) = self.store.corruption_log_limit.ask(now) {
            let topic = queue.topic();
            let id = queue.id();
            tracing::warn!(
                topic = &**topic,
                queue = id,
                offset = self.next,
                position = at.map(|at| at.0),
                left_out,
                "a pull skipped a corrupt message; `metaq store check` lists all corruption"
            );
        }
    }

    /// Whether a record of `size` bytes does not fit any more. The first one always does.
    fn is_full(&self, size: usize) -> bool {
        if self.records == 0 {
            return false;
        }
        let portion = if self.cold { self.limits.cold } else { self.limits.recent };
        let total = self.out.len() - self.start + size;
        self.records >= portion.records.min(self.limits.records) as usize
            || total > portion.bytes.min(self.limits.bytes) as usize
    }
}
