//! Reads and filters a queue's messages for a pull.

use std::io;
use std::sync::atomic::Ordering;

use super::ahead::Ahead;
use super::cold::Wait;
use super::consume_queue::{ConsumeQueue, EntryBlock, QueueEntry};
use super::damage::is_whole;
use super::error::StoreError;
use super::handle::Store;
use super::records::keep_record_of;
use crate::env::{debug_invariant, Millis};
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
    /// What one answer holds at most of records near the end of the log.
    pub recent: Portion,
    /// What it holds at most of records further back.
    pub cold: Portion,
}

/// The most that one answer holds; the first record always fits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Portion {
    /// Records.
    pub records: u32,
    /// Bytes.
    pub bytes: u32,
}

impl Default for Portion {
    /// 32 records and 256 KiB, RocketMQ's portion from memory.
    fn default() -> Portion {
        Portion { records: 32, bytes: 256 << 10 }
    }
}

impl ReadLimits {
    /// So many records and bytes, in portions of the default size.
    pub fn new(records: u32, bytes: u32) -> ReadLimits {
        ReadLimits { records, bytes, recent: Portion::default(), cold: Portion::default() }
    }
}

/// What a filter is told of an entry before its record is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryForFilter {
    /// The entry's number.
    pub offset: QueueOffset,
    /// Hash of the tag; in the delay topic the time of delivery.
    pub tags_code: i64,
    /// Where the record lies.
    pub physical: PhysicalOffset,
    /// Bytes of the record.
    pub size: u32,
}

/// Chooses messages. A closure over entries is a filter; one that has to see records implements the trait.
pub trait MessageFilter {
    /// Whether the entry's message may be wanted.
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool;

    /// Whether the message is wanted, now that its record is there.
    fn matches_record(&mut self, record: &[u8]) -> bool {
        let _ = record;
        true
    }

    /// Whether it has done as much work as one read may ask: the read ends behind the last message it decided on.
    fn is_exhausted(&self) -> bool {
        false
    }
}

impl<F: FnMut(&EntryForFilter) -> bool> MessageFilter for F {
    fn matches_entry(&mut self, entry: &EntryForFilter) -> bool {
        self(entry)
    }
}

/// RocketMQ's `GetMessageStatus`. A queue that does not exist is the caller's case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadStatus {
    /// At least one record.
    Found,
    /// Entries were looked at, none matched.
    NoMatchedMessage,
    /// Entries matched, their records are gone.
    MessageWasRemoving,
    /// The entries cannot be found; never the case with intact files.
    OffsetFoundNull,
    /// Above everything stored; the next to read is where the next message goes.
    OffsetOverflowBadly,
    /// At the maximum, or among messages that are not confirmed yet: wait for the next one.
    OffsetOverflowOne,
    /// Below the minimum.
    OffsetTooSmall,
    /// The queue never had a message.
    NoMessageInQueue,
}

/// What a read found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadOutcome {
    /// What was found.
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
    /// Appends records of `queue` from number `from` on to `out`, raw and one behind the other, as far as `limits`
    /// allow. A short answer is no sign of the end. No record above the confirmed position is ever returned.
    ///
    /// An error only if nothing could be read; `out` is as before then.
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

    /// [`Store::read`], which also says whether records may have come from the device: see [`Store::preload_job`].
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
        // Only now: a read that retention has overtaken may have passed over records.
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
        let mut scan = Scan::new(self, limits, Ahead::new(self, &segments, wait), out);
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

    /// Appends up to `max` entries of `queue` from number `from` on to `out`, each with its number, and reads no records.
    /// None is appended for what was never written. A short answer is no sign of the end.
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

    /// As [`Store::entries`], and those whose records are not confirmed yet as well: nothing that a consumer may see.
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

    /// When the message with number `offset` was stored; `None` if it is not there.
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

    /// What counts as recent from now on, see [`StoreOptions::memory_window`](super::StoreOptions).
    pub fn set_memory_window(&self, bytes: u64) {
        self.log.set_memory_window(bytes);
    }

    /// Whether an entry is there and its record is near enough to the log's end to be in memory, presumably.
    pub fn is_recent(&self, queue: &ConsumeQueue, offset: QueueOffset) -> bool {
        self.was_recent(queue, offset, self.log.end())
    }

    /// [`Store::is_recent`] when the log ended at `end`. A later record counts as recent.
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

/// One read under way.
struct Scan<'a> {
    store: &'a Store,
    limits: &'a ReadLimits,
    out: &'a mut Vec<u8>,
    start: usize,
    records: usize,
    /// Number of the next entry to look at.
    next: u64,
    /// A matching entry's record is gone.
    missing: bool,
    cold: bool,
    ahead: Ahead<'a>,
    /// The next entry, as long as none was passed over.
    unbroken: u64,
}

impl<'a> Scan<'a> {
    fn new(store: &'a Store, limits: &'a ReadLimits, ahead: Ahead<'a>, out: &'a mut Vec<u8>) -> Scan<'a> {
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

    /// The queue's files have nothing where an entry was written. After a failed sync the next start writes it again, and
    /// consumers wait for that.
    fn no_entry(&self, queue: &ConsumeQueue) -> Result<(), StoreError> {
        if queue.is_deleted() {
            return Ok(());
        }
        if self.store.files.has_failed_sync() {
            let lost = io::Error::other("a failed fsync has lost entries; restart the broker");
            return self.failed(StoreError::io("read the consume queue")(lost));
        }
        self.tell_damage(queue, None);
        Ok(())
    }

    /// What has been read already is worth an answer; the next read meets the error again.
    fn failed(&self, error: StoreError) -> Result<(), StoreError> {
        if self.records > 0 {
            Ok(())
        } else {
            Err(error)
        }
    }

    /// Looks at one entry; `false` if the answer is full without it.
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
            if is_there && self.store.note_damage(physical) {
                return Err(StoreError::Damaged { at: physical });
            }
            self.missing = true;
            self.tell_damage(queue, Some(physical));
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
        // Where a filter wants few messages those between them are not worth reading.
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

    /// An entry's message is not where it should be: if it has not expired it is damaged, and its consumers miss it.
    fn tell_damage(&self, queue: &ConsumeQueue, at: Option<PhysicalOffset>) {
        if at.is_some_and(|at| at < self.store.min()) {
            return;
        }
        crate::sometimes!("a pull met a damaged record");
        let now = self.store.env.clock.monotonic_ms();
        if let Some(left_out) = self.store.damage_told.ask(now) {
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
