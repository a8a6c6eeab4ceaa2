//! Reads single records by their position in the commit log.

use super::cold::Wait;
use super::commit_log::Segments;
use super::consume_queue::{EntryBlock, QueueEntry};
use super::error::StoreError;
use super::handle::Store;
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::message::record::{self, BodyCrc, MAGIC_V1, MAGIC_V2};
use crate::proto::message::{Parsed, parse};

impl Store {
    /// Appends the record that begins at `at` to `out`. Checks that one does: a position from a message id may be
    /// anything.
    ///
    /// # Errors
    /// [`StoreError::NoRecord`] if none does, or if it is not confirmed.
    pub fn record_at(&self, at: PhysicalOffset, out: &mut Vec<u8>) -> Result<(), StoreError> {
        self.record_as(Wait::ForDevice, at, out)
    }

    pub(crate) fn record_as(&self, wait: Wait, at: PhysicalOffset, out: &mut Vec<u8>) -> Result<(), StoreError> {
        self.record_below(wait, self.log.confirmed(), at, out)
    }

    /// Like [`Store::record_at`], but also reads unconfirmed records, for the broker's own use. A newly promoted master
    /// may hold far more than it knows to be confirmed.
    ///
    /// # Errors
    /// [`StoreError::NoRecord`] if no record begins there.
    pub fn stored_record_at(&self, at: PhysicalOffset, out: &mut Vec<u8>) -> Result<(), StoreError> {
        self.record_below(Wait::ForDevice, self.log.end(), at, out)
    }

    /// Like [`Store::stored_record_at`], but succeeds only if the record's consume queue has an entry that points to
    /// `at`. Without that check, a producer could forge a record of any topic inside a message's body.
    pub(crate) fn listed_record_at(&self, wait: Wait, at: PhysicalOffset, out: &mut Vec<u8>) -> Result<(), StoreError> {
        self.record_below(wait, self.log.end(), at, out)?;
        let missing = || StoreError::NoRecord { at };
        let Ok(Parsed::Record(record)) = parse(out, BodyCrc::Trust) else { return Err(missing()) };
        let queue = self.queue(&record.topic(), record.queue_id() as u32).ok_or_else(missing)?;
        let number = record.queue_offset().0;
        if !(queue.min().0..queue.next()).contains(&number) {
            return Err(missing());
        }
        let mut block = EntryBlock::default();
        queue
            .entries_as(wait, &self.files, number, number + 1, &mut block)
            .map_err(StoreError::io("read a consume queue"))?;
        let is_listed = block.iter().any(|entry| entry.physical == at);
        is_listed.then_some(()).ok_or_else(missing)
    }

    fn record_below(&self, wait: Wait, limit: u64, at: PhysicalOffset, out: &mut Vec<u8>) -> Result<(), StoreError> {
        let segments = self.log.segments();
        let start = out.len();
        // Validate the header first. Any four bytes could pass for a size, of up to a whole segment.
        let found = self.read_record(wait, &segments, limit, at, record::OVERHEAD_V1, out)?;
        let size = out[start..].first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
        out.truncate(start);
        let size = if found && size >= record::OVERHEAD_V1 as u32 { size as usize } else { 0 };
        if size == 0 || !self.read_record(wait, &segments, limit, at, size, out)? {
            return Err(StoreError::NoRecord { at });
        }
        if self.verifies(at) && is_corrupt(&out[start..]) {
            self.report_corruption(at);
            out.truncate(start);
            return Err(StoreError::NoRecord { at });
        }
        Ok(())
    }

    /// Appends the first `size` bytes of the record at `at`, which must end at or below `limit`. Returns `false` if no
    /// record begins there, or it has expired. Verifies no checksum.
    fn read_record(
        &self,
        wait: Wait,
        segments: &Segments,
        limit: u64,
        at: PhysicalOffset,
        size: usize,
        out: &mut Vec<u8>,
    ) -> Result<bool, StoreError> {
        let start = out.len();
        let failed = StoreError::io("read the commit log");
        if !self.log.read(wait, limit, segments, at.0, size, out).map_err(failed)? {
            return Ok(false);
        }
        Ok(keep_record_of(out, start, at))
    }

    /// Store time of the record an entry points to; `None` if the record is gone.
    pub(crate) fn store_time_at(&self, entry: &QueueEntry) -> Result<Option<Millis>, StoreError> {
        let mut head = Vec::with_capacity(record::OVERHEAD_V1);
        let segments = self.log.segments();
        let len = record::OVERHEAD_V1.min(entry.size as usize);
        if !self.read_record(Wait::ForDevice, &segments, self.log.confirmed(), entry.physical, len, &mut head)? {
            return Ok(None);
        }
        let sys_flag = head[record::SYS_FLAG_AT..].first_chunk().map_or(0, |bytes| i32::from_be_bytes(*bytes));
        let time = head.get(record::store_timestamp_at(sys_flag)..).and_then(|rest| rest.first_chunk());
        Ok(time.map(|bytes| Millis(i64::from_be_bytes(*bytes))))
    }
}

/// Checks that `out[start..]` begins with a record that was written at position `at`. If not, removes those bytes and
/// returns `false`.
pub(super) fn keep_record_of(out: &mut Vec<u8>, start: usize, at: PhysicalOffset) -> bool {
    let right = is_record_of(&out[start..], at);
    if !right {
        out.truncate(start);
    }
    right
}

/// Whether bytes read from `at` are those of a record that was written there, or the beginning of one.
fn is_record_of(bytes: &[u8], at: PhysicalOffset) -> bool {
    let magic = bytes.get(record::MAGIC_AT..).and_then(|rest| rest.first_chunk()).map(|m| u32::from_be_bytes(*m));
    let written = bytes.get(record::PHYSICAL_OFFSET_AT..).and_then(|rest| rest.first_chunk());
    matches!(magic, Some(MAGIC_V1 | MAGIC_V2)) && written.map(|p| u64::from_be_bytes(*p)) == Some(at.0)
}

/// Whether a record fails to parse, or has a wrong checksum.
fn is_corrupt(bytes: &[u8]) -> bool {
    parse(bytes, BodyCrc::VerifyRecord).is_err()
}
