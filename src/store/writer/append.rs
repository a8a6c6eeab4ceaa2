//! Appends a batch: checks it, assigns offsets, copies the records into the log, and publishes the new ends.

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{LogWriter, Unconfirmed};
use crate::env::{Canary, Millis};
use crate::proto::message::encode::{blank, patch_offsets};
use crate::proto::message::record::{self, BLANK_SIZE, OVERHEAD_V1};
use crate::proto::message::{lite, seal};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::batch::{AppendBatch, AppendItem, AppendResult, Stored};
use crate::store::consume_queue::{ConsumeQueue, QueueEntry};
use crate::store::derive;
use crate::store::error::{Refusal, StoreError};
use crate::store::index::HashedRecord;

/// A queue with this many unwritten entries writes them to its files at once, without waiting for the periodic write.
const UNWRITTEN_MAX: usize = 4096;
/// Written entries a queue keeps in memory for consumers that are close behind.
pub(super) const KEPT_ENTRIES: usize = 256;

/// How far [`LogWriter::append`] came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Progress {
    /// Every item has its result.
    Done,
    /// The segment is full and the next one is not ready: [`LogWriter::finish_append`] does the rest.
    NeedsSegment,
}

/// Adjacent items of a batch that go to the log in one write: those from index `first` on that already have a result.
struct Run {
    first: usize,
    /// The range of these items within the batch's bytes.
    bytes: Range<usize>,
}

impl LogWriter {
    /// Appends the items of `batch` from number `results.len()` on and adds a result for each. Offsets, store times and
    /// seals are patched into the batch's bytes. An item that is refused takes no offset; the others are stored all the same.
    ///
    /// When this returns, items with an `Ok` have been written; the caller may tell the client so at once under
    /// ASYNC_FLUSH, and under SYNC_FLUSH when the log is flushed up to [`Stored::end`].
    pub fn append(&mut self, batch: &mut AppendBatch, results: &mut Vec<AppendResult>) -> Progress {
        if let Some(refusal) = self.store.state.refusal().filter(|refusal| !(batch.makes_room && is_disk_full(refusal)))
        {
            return refuse_rest(batch, results, &refusal);
        }
        if self.following {
            let reason = "this broker is a slave: only its master accepts messages".into();
            return refuse_rest(batch, results, &StoreError::Refused { refusal: Refusal::Following, reason });
        }
        if !batch.makes_room && self.reaches_reserve(batch) {
            return Progress::NeedsSegment;
        }
        let stored = self.store.env.clock.now().max(self.last_store_time);
        self.joinable = self.unconfirmed.len();
        let progress = self.append_items(&mut batch.bytes, &batch.items, results, stored);
        self.publish();
        progress.unwrap_or_else(|refusal| refuse_rest(batch, results, &refusal))
    }

    /// Waits for the next segment and appends the rest of a batch, after [`LogWriter::append`] returned
    /// [`Progress::NeedsSegment`].
    pub async fn finish_append(&mut self, batch: &mut AppendBatch, results: &mut Vec<AppendResult>) {
        loop {
            if let Err(refusal) = self.make_room().await {
                let _ = refuse_rest(batch, results, &refusal);
                return;
            }
            crate::sometimes!(!results.is_empty(), "a batch went on in another segment");
            if self.store.env.canary(Canary::RewriteBatch) {
                results.clear();
            }
            if self.append(batch, results) == Progress::Done {
                return;
            }
        }
    }

    /// Appends the items that have no result yet. If this returns an error, the caller gives it to all remaining items.
    fn append_items(
        &mut self,
        bytes: &mut [u8],
        items: &[AppendItem],
        results: &mut Vec<AppendResult>,
        stored: Millis,
    ) -> Result<Progress, StoreError> {
        let mut run = Run { first: results.len(), bytes: 0..0 };
        while results.len() < items.len() {
            let group = group_at(items, results.len());
            if group[0].unique.is_some() && self.deduplication.repeats(group, stored) {
                crate::sometimes!(group.len() > 1, "a whole batch was a duplicate");
                self.write_run(&run, bytes, items, results)?;
                results.extend(self.deduplication.first_results(group, stored).map(Ok));
                run = Run { first: results.len(), bytes: 0..0 };
                continue;
            }
            let size = match self.check(group, bytes) {
                Ok(size) => size,
                Err(refusal) => {
                    self.write_run(&run, bytes, items, results)?;
                    results.extend(group.iter().map(|_| Err(refusal.clone())));
                    run = Run { first: results.len(), bytes: 0..0 };
                    continue;
                }
            };
            let start = group[0].start;
            if start != run.bytes.end || !self.fits(run.bytes.len() as u64 + size) {
                self.write_run(&run, bytes, items, results)?;
                run = Run { first: results.len(), bytes: start..start };
                if !self.fits(size) && !self.roll()? {
                    return Ok(Progress::NeedsSegment);
                }
            }
            for item in group {
                let position = self.position + (item.start - run.bytes.start) as u64;
                let assigned = assign(item, bytes, position, stored);
                self.deduplication.remember(item, &assigned);
                let record = &mut bytes[item.start..item.start + item.len];
                if lite::is_marked(record) {
                    self.lite_changes.extend(self.store.assign_lite(record).map(|change| (assigned.end.0, change)));
                }
                if assigned.queue_offset.0 > 0 && assigned.queue_offset == item.queue.origin() {
                    seal::mark_origin(record);
                }
                seal::fill(record);
                results.push(Ok(assigned));
            }
            run.bytes.end += size as usize;
        }
        self.write_run(&run, bytes, items, results)?;
        Ok(Progress::Done)
    }

    /// Whether `batch` would use the end of the active segment while no next segment exists. That space is reserved for
    /// the records that retention needs before it can delete old segments: copies of undelivered messages from those
    /// segments, and records of their upload to object storage. Without the reserve, a full disk would stay full.
    ///
    /// It is half of the segment once the next one has been refused. Until then it is small, so that no send waits for a
    /// creation that is under way.
    fn reaches_reserve(&self, batch: &AppendBatch) -> bool {
        let Some(active) = self.active.as_ref().filter(|_| self.upkeep.next().is_none()) else { return false };
        let reserve = active.end() - self.store.segment_size() / if self.upkeep.cannot_prepare() { 2 } else { 16 };
        self.position + batch.bytes.len() as u64 > reserve
            && (self.store.kept_from() < active.base() || self.store.tier.has_bucket() || self.store.holds.may_roll())
    }

    /// Whether `size` more bytes, and an end-of-segment marker after them, fit the active segment.
    fn fits(&self, size: u64) -> bool {
        let active = self.active.as_ref().filter(|segment| segment.is_allocated());
        active.is_some_and(|segment| self.position + size + BLANK_SIZE as u64 <= segment.end())
    }

    /// Validates a single message or a client batch, and returns its total size.
    fn check(&self, group: &[AppendItem], bytes: &[u8]) -> Result<u64, StoreError> {
        let record_size_max = self.store.record_size_max();
        let mut size = 0;
        let mut end = group.first().map_or(0, |item| item.start);
        for item in group {
            let record = bytes.get(item.start..).and_then(|rest| rest.get(..item.len));
            let total_size = record.and_then(|record| record.first_chunk()).map(|size| u32::from_be_bytes(*size));
            if item.len < OVERHEAD_V1 || total_size != Some(item.len as u32) || item.start != end {
                return Err(StoreError::Malformed);
            }
            if item.len as u64 > record_size_max {
                return Err(StoreError::TooLarge { bytes: item.len as u64, limit: record_size_max });
            }
            if item.queue.is_deleted() {
                let topic = Arc::clone(item.queue.topic());
                let queue_id = item.queue.id();
                return Err(StoreError::QueueDeleted { topic, queue_id });
            }
            end += item.len;
            size += item.len as u64;
        }
        let limit = self.store.segment_size() - BLANK_SIZE as u64;
        if size > limit {
            return Err(StoreError::TooLarge { bytes: size, limit });
        }
        Ok(size)
    }

    /// Writes adjacent items to the log at once, and adds their queue entries. On an error, these items fail, and the
    /// store rejects writes until it is reopened.
    fn write_run(
        &mut self,
        run: &Run,
        bytes: &[u8],
        items: &[AppendItem],
        results: &mut [AppendResult],
    ) -> Result<(), StoreError> {
        if run.bytes.is_empty() {
            return Ok(());
        }
        if let Err(refusal) = self.put("write to the commit log", &bytes[run.bytes.clone()]) {
            results[run.first..].fill(Err(refusal.clone()));
            return Err(refusal);
        }
        if let Some(Ok(last)) = results.last() {
            self.last_record = last.physical.0;
            self.set_last_store_time(last.store_time);
        }
        self.enqueue(&items[run.first..results.len()], &results[run.first..], bytes);
        self.feed_index(&items[run.first..], &results[run.first..]);
        let counters = &self.store.counters;
        counters.messages_appended.fetch_add((results.len() - run.first) as u64, Ordering::Relaxed);
        counters.bytes_appended.fetch_add(run.bytes.len() as u64, Ordering::Relaxed);
        Ok(())
    }

    /// Passes the key hashes of written records to the index, for the items that have them.
    fn feed_index(&self, items: &[AppendItem], results: &[AppendResult]) {
        let Some(index) = &self.store.index else { return };
        index.feed.put(items.iter().zip(results).filter_map(|(item, result)| {
            let (Ok(stored), Some(hashes)) = (result, &item.keys) else { return None };
            let at = stored.physical.0;
            let end = stored.end.0;
            Some(HashedRecord { at, end, stored: stored.store_time, hashes: hashes.clone() })
        }));
    }

    /// Adds the entries of written records to their queues. Adjacent entries of one queue are added together.
    fn enqueue(&mut self, items: &[AppendItem], results: &[AppendResult], bytes: &[u8]) {
        let mut results = results.iter();
        for items in items.chunk_by(|one, next| Arc::ptr_eq(&one.queue, &next.queue)) {
            let entries = items.iter().zip(&mut results).filter_map(|(item, result)| {
                let stored = result.as_ref().ok().filter(|_| derive::has_entry(sys_flag(&bytes[item.start..])))?;
                let entry = derive::entry(stored.physical, item.len as u32, item.tags_code, stored.store_time);
                Some((stored.queue_offset.0, entry))
            });
            self.add_entries(&items[0].queue, entries);
        }
    }

    /// Adds entries with their offsets to a queue. They become visible once the last one's record is confirmed.
    pub(super) fn add_entries(
        &mut self,
        queue: &Arc<ConsumeQueue>,
        entries: impl IntoIterator<Item = (u64, QueueEntry)>,
    ) {
        let mut last = None;
        let mut entries = entries.into_iter().inspect(|(number, entry)| last = Some((entry.end().0, number + 1)));
        self.upkeep.before_push(queue);
        let (before, unwritten) = queue.push(&mut entries);
        // A deleted queue takes no entries. Drain the iterator anyway, since it sets `last`.
        entries.for_each(drop);
        let Some((end, max)) = last else { return };
        if before == 0 && unwritten > 0 {
            self.dirty.push_back(Arc::clone(queue));
        }
        if unwritten >= UNWRITTEN_MAX {
            self.write_queue(queue);
        }
        let joinable = self.unconfirmed.len() > self.joinable;
        match self.unconfirmed.back_mut().filter(|last| joinable && Arc::ptr_eq(&last.queue, queue)) {
            Some(last) => (last.end, last.max) = (end, max),
            None => self.unconfirmed.push_back(Unconfirmed { end, queue: Arc::clone(queue), max }),
        }
    }

    /// Writes the end-of-segment marker, and makes the preallocated segment the active one. Returns `false` if none is
    /// ready, or there is no disk space for the marker.
    pub(super) fn roll(&mut self) -> Result<bool, StoreError> {
        if self.active.as_ref().is_some_and(|active| !active.is_allocated()) {
            return Ok(false);
        }
        let Some(next) = self.upkeep.take_next() else { return Ok(false) };
        if let Some(active) = &self.active {
            let left = active.end() - self.position;
            let end = active.end();
            if left > 0 {
                self.put("write an end-of-segment marker", &blank(left as u32))?;
            }
            self.position = end;
        }
        assert_eq!(next.base(), self.position, "a segment begins where the one before ends");
        self.store.log.change_segments(|segments| segments.push(Arc::clone(&next)));
        self.active = Some(next);
        Ok(true)
    }

    /// Rejects all writes until the store is reopened, because it is uncertain what reached the disk. `error` must
    /// already include its path.
    pub(super) fn poison(&self, action: &'static str, error: io::Error) -> StoreError {
        self.store.state.refuse(Refusal::Poisoned, || {
            format!("cannot {action}: {error}; the store refuses writes until it is reopened")
        })
    }
}

pub(super) fn is_disk_full(refusal: &StoreError) -> bool {
    matches!(refusal, StoreError::Refused { refusal: Refusal::DiskFull, .. })
}

fn refuse_rest(batch: &AppendBatch, results: &mut Vec<AppendResult>, refusal: &StoreError) -> Progress {
    results.resize_with(batch.items.len(), || Err(refusal.clone()));
    Progress::Done
}

/// The single message or client batch that begins at index `at`: the adjacent items with its group id.
fn group_at(items: &[AppendItem], at: usize) -> &[AppendItem] {
    let rest = &items[at..];
    let len = rest.iter().take_while(|item| item.group == rest[0].group).count();
    &rest[..len]
}

/// Gives an item its offsets and writes them into its record.
fn assign(item: &AppendItem, bytes: &mut [u8], position: u64, stored: Millis) -> Stored {
    let record = &mut bytes[item.start..item.start + item.len];
    let number = if derive::has_entry(sys_flag(record)) {
        let number = item.queue.next();
        item.queue.set_next(number + 1);
        number
    } else {
        0
    };
    let physical = PhysicalOffset(position);
    let queue_offset = QueueOffset(number);
    patch_offsets(record, queue_offset, physical, stored);
    Stored {
        physical,
        end: PhysicalOffset(position + item.len as u64),
        queue_offset,
        store_time: stored,
        repeated: None,
    }
}

/// The sysFlag of a record whose length has been checked.
fn sys_flag(record: &[u8]) -> i32 {
    record[record::SYS_FLAG_AT..].first_chunk().map_or(0, |bytes| i32::from_be_bytes(*bytes))
}
