//! Reads messages that have left the local log, from the cache of object storage. A read never waits: on a cache miss
//! it fails with [`StoreError::InBucket`], and the caller downloads the block and reads again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::BlockEntry;
use super::block::{Flaw, unseal};
use crate::env::Millis;
use crate::proto::message::{BodyCrc, RecordView, hash, properties, record, system};
use crate::proto::tier::{Kept, QueueName};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::read::EXAMINED_MIN;
use crate::store::{
    ConsumeQueue, EntryForFilter, MessageFilter, ReadLimits, ReadOutcome, ReadStatus, Store, StoreError,
};

/// A decoded block from the bucket: records of one queue, in order.
pub(crate) struct Block {
    /// The lowest offset that this block serves. It is below the first record's offset if messages were lost before the
    /// upload.
    from: AtomicU64,
    bytes: Vec<u8>,
    /// Each record's queue entry, with the record's start in `bytes`.
    entries: Vec<(EntryForFilter, u32)>,
    was_read: AtomicBool,
}

impl Block {
    /// Decompresses a block, and checks that it matches the queue and the index `entry`.
    pub(crate) fn decode(mut bytes: &[u8], (topic, id): &QueueName, entry: &BlockEntry) -> Result<Block, Flaw> {
        const OTHER: Flaw = Flaw::Corrupt("a block is not the one that the index names");
        let bytes = unseal(&mut bytes)?;
        let mut entries = Vec::new();
        let mut start = 0;
        for record in record::iterate(&bytes, BodyCrc::Trust) {
            let is_own = |it: &RecordView<'_>| it.topic_bytes() == topic.as_bytes() && it.queue_id() as u32 == *id;
            let record = record.ok().filter(is_own).ok_or(OTHER)?;
            let [tag] = properties::find_each(record.properties_bytes(), [properties::TAGS]);
            let offset = record.queue_offset();
            let physical = record.physical_offset();
            let size = record.total_size();
            entries.push((EntryForFilter { offset, tags_code: tag.map_or(0, hash::tags_code), physical, size }, start));
            start += size;
        }
        let ends = entries.first().zip(entries.last());
        let ends =
            ends.map(|((first, _), (last, _))| (first.physical.0, first.offset.0, last.offset.0.saturating_add(1)));
        if ends != Some((entry.position, entry.first, entry.end)) {
            return Err(OTHER);
        }
        Ok(Block { bytes, entries, ..Block::hole(entry.first) })
    }

    /// An empty block, which says that the bucket has no message from offset `from` on.
    pub(crate) fn hole(from: u64) -> Block {
        Block { from: from.into(), bytes: Vec::new(), entries: Vec::new(), was_read: false.into() }
    }

    /// Lets the block serve reads from `offset` on, because the index has no message between there and its first
    /// record.
    pub(crate) fn extend_to(&self, offset: u64) {
        self.from.fetch_min(offset, Ordering::Relaxed);
    }

    pub(crate) fn record_at(&self, at: PhysicalOffset) -> Option<&[u8]> {
        self.entries.iter().find(|(entry, _)| entry.physical == at).map(|it| self.record(it))
    }

    /// The offset and the store time of the block's first message that was stored at or after `time`.
    pub(crate) fn first_from(&self, time: Millis) -> Option<(u64, Millis)> {
        let mut records = record::iterate(&self.bytes, BodyCrc::Trust).flatten();
        records.find(|it| it.store_timestamp() >= time).map(|it| (it.queue_offset().0, it.store_timestamp()))
    }

    fn stored_from(&self, offset: u64) -> Option<Millis> {
        let found = self.entries.get(self.entries.partition_point(|(entry, _)| entry.offset.0 < offset))?;
        record::iterate(self.record(found), BodyCrc::Trust).flatten().next().map(|it| it.store_timestamp())
    }

    pub(super) fn serves(&self, offset: u64) -> bool {
        self.from.load(Ordering::Relaxed) <= offset
    }

    pub(crate) fn offsets(&self) -> std::ops::Range<u64> {
        let ends = self.entries.first().zip(self.entries.last());
        ends.map_or(0..0, |((first, _), (last, _))| first.offset.0..last.offset.0.saturating_add(1))
    }

    /// The block's size in memory, in bytes.
    pub(crate) fn size(&self) -> usize {
        self.bytes.len() + self.entries.capacity() * size_of::<(EntryForFilter, u32)>()
    }

    fn record(&self, (entry, start): &(EntryForFilter, u32)) -> &[u8] {
        &self.bytes[*start as usize..][..entry.size as usize]
    }
}

impl Store {
    /// The first offset that a consumer can read, from the local log or from object storage. It is the queue's origin while
    /// this broker has no up-to-date catalog of the bucket's content, so that no message wrongly counts as expired.
    #[inline]
    pub(crate) fn oldest(&self, queue: &ConsumeQueue) -> QueueOffset {
        let min = queue.min();
        if !self.tier.has_bucket() || min == queue.origin() {
            return min;
        }
        self.in_bucket(queue).map_or(queue.origin(), |kept| kept.map_or(min, |kept| min.min(QueueOffset(kept.lowest))))
    }

    /// The catalog's entry for a queue, with the offsets that the bucket holds. The queue's local minimum must be above
    /// 0.
    ///
    /// The entry cannot belong to a deleted topic of the same name. That ends at the queue's origin, or else the queue has
    /// begun at 0, and its minimum rises only after an upload that has replaced the older entry.
    pub(crate) fn in_bucket(&self, queue: &ConsumeQueue) -> Result<Option<Kept>, StoreError> {
        if queue.is_deleted() || system::is_internal_topic(queue.topic()) {
            return Ok(None);
        }
        let name = (Arc::clone(queue.topic()), queue.id());
        let is_own = |kept: &Kept| !kept.is_empty() && kept.next > queue.origin().0;
        self.whole_catalog(|catalog| catalog.queues.get(&name).copied().filter(is_own))
    }

    /// The store time of a message in the bucket, if that is known without a request. It is exact for a cached message.
    /// For a queue's first message, it is the newest time in its uploaded range.
    pub(crate) fn time_in_bucket(&self, queue: &ConsumeQueue, offset: u64) -> Option<Millis> {
        let block = self.tier.cache().block(queue.serial(), offset);
        block.and_then(|block| block.stored_from(offset)).or_else(|| {
            let kept = self.in_bucket(queue).ok()?.filter(|kept| kept.lowest == offset)?;
            self.tier.catalog(|catalog| catalog.ranges_from(kept.since).next().map(|range| range.newest))?
        })
    }

    /// Calls `inspect` with the catalog. Fails if the catalog is unknown or out of date, so that it may lack messages
    /// that have left the local log.
    pub(crate) fn whole_catalog<T>(
        &self,
        inspect: impl FnOnce(&crate::proto::tier::Catalog) -> Option<T>,
    ) -> Result<Option<T>, StoreError> {
        let log_min = self.log.min();
        let view = self.tier.view.read();
        match &view.catalog {
            Some(catalog) if catalog.to >= log_min => Ok(inspect(catalog)),
            None if view.has_none => Ok(None),
            _ => Err(StoreError::Bucket { what: "this broker has no up-to-date catalog of the bucket".into() }),
        }
    }

    /// Like [`Store::read_as`], for an offset that has left the local log. It reads from the cache of blocks from
    /// object storage. The returned flag is set when a block is read for the first time.
    pub(in crate::store) fn read_below_min(
        &self,
        queue: &ConsumeQueue,
        from: QueueOffset,
        limits: &ReadLimits,
        filter: &mut dyn MessageFilter,
        out: &mut Vec<u8>,
    ) -> Result<(ReadOutcome, bool), StoreError> {
        let local_min = queue.min();
        let max = queue.max();
        let kept = self.in_bucket(queue)?;
        let min = kept.map_or(local_min, |kept| local_min.min(QueueOffset(kept.lowest)));
        let mut outcome =
            ReadOutcome { status: ReadStatus::OffsetTooSmall, next: min, min, max, records: 0, cold: false };
        let Some(kept) = kept.filter(|_| from >= min) else { return Ok((outcome, false)) };
        let not_loaded =
            || StoreError::InBucket { topic: Arc::clone(queue.topic()), queue_id: queue.id(), offset: from };
        let block = match from.0 < kept.next {
            true => self.tier.cache().block(queue.serial(), from.0).ok_or_else(not_loaded)?,
            false => Arc::new(Block::hole(from.0)),
        };
        // This is the result if the block has no records: skip to the local minimum.
        outcome.status = ReadStatus::MessageWasRemoving;
        outcome.next = local_min;
        let start = out.len();
        let first = block.entries.partition_point(|(entry, _)| entry.offset < from);
        let records_max = limits.recent.records.min(limits.records);
        let bytes_max = limits.recent.bytes.min(limits.bytes);
        for found in block.entries[first..].iter().take(EXAMINED_MIN.max(limits.records.into()) as usize) {
            let entry = &found.0;
            let record = block.record(found);
            let is_full = outcome.records >= records_max || out.len() - start + record.len() > bytes_max as usize;
            if outcome.records > 0 && is_full || entry.offset >= max {
                break;
            }
            if filter.matches_entry(entry) && filter.matches_record(record) {
                out.extend_from_slice(record);
                outcome.records += 1;
            }
            outcome.next = QueueOffset(entry.offset.0 + 1);
            outcome.status = if outcome.records > 0 { ReadStatus::Found } else { ReadStatus::NoMatchedMessage };
            if filter.is_exhausted() {
                break;
            }
        }
        crate::sometimes!(outcome.records > 0, "messages were read from the bucket");
        self.counters.messages_read.fetch_add(outcome.records.into(), Ordering::Relaxed);
        self.counters.bytes_read.fetch_add((out.len() - start) as u64, Ordering::Relaxed);
        Ok((outcome, !block.entries.is_empty() && !block.was_read.swap(true, Ordering::Relaxed)))
    }
}
