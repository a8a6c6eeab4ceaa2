//! Finds the valid range of entries in a consume queue's files.

use std::io;

use super::{QueueReplay, UNIT};
use crate::store::consume_queue::search::first_unexpired;
use crate::store::consume_queue::{CQ_UNIT_SIZE, EntryBlock, QueueEntry, QueueFiles};

impl QueueReplay {
    /// The offset of the first entry whose record is at or above `log_min`, or the queue's end if there is none.
    pub(super) fn first_at_or_above(&self, files: &QueueFiles, log_min: u64) -> io::Result<u64> {
        first_unexpired(self.extent.min, self.extent.next, log_min, |number| self.on_disk(files, number))
    }

    /// The newest entry below offset `end` that points to a record, and is not a placeholder.
    pub(super) fn last_record(&self, files: &QueueFiles, first: u64, end: u64) -> io::Result<Option<QueueEntry>> {
        for at in (first..end).rev() {
            match self.on_disk(files, at)? {
                Some(entry) if entry.is_filler() => {}
                found => return Ok(found),
            }
        }
        Ok(None)
    }

    /// The range of offsets that the queue's contiguous files hold. Only the newest file with entries is scanned,
    /// unless `each` is set.
    pub(super) fn valid_range(&mut self, files: &QueueFiles, each: bool) -> io::Result<Option<(u64, u64)>> {
        for &base in &self.bases {
            files.complete(&self.queue, base)?;
        }
        // Use only the newest contiguous files. Any file before a missing one has expired too.
        let size = files.file_size();
        let breaks = self.bases.windows(2).rposition(|pair| pair[1] != pair[0] + size);
        let contiguous = &self.bases[breaks.map_or(0, |at| at + 1)..];
        let Some(&first) = contiguous.first() else { return Ok(None) };
        let mut range = None;
        for &base in contiguous.iter().rev() {
            let written = self.written_in(files, base)?;
            if written < size / UNIT || range.is_none() {
                range = (written > 0).then_some((first / UNIT, base / UNIT + written));
            }
            if range.is_some() && !each {
                break;
            }
        }
        Ok(range)
    }

    /// Whether a file has its full length and its last entry. An interrupted rebuild can leave a file with only the
    /// length.
    pub(super) fn is_filled(&self, files: &QueueFiles, base: u64) -> io::Result<bool> {
        let last = (base + files.file_size()) / UNIT - 1;
        Ok(files.is_whole(&self.queue, base)? && self.on_disk(files, last)?.is_some())
    }

    /// Counts the consecutive written entries at the start of the file that begins at `base`.
    fn written_in(&self, files: &QueueFiles, base: u64) -> io::Result<u64> {
        let mut block = EntryBlock::default();
        let per_file = files.file_size() / UNIT;
        let mut count = 0;
        while count < per_file {
            let end = base / UNIT + per_file;
            files.read_block(&self.queue, base / UNIT + count, end, &mut block)?;
            let written = block.iter().count();
            count += written as u64;
            if written == 0 || written < block.len() {
                break;
            }
        }
        Ok(count)
    }

    /// Whether the files hold stale entries after offset `end`, whose records a power cut has lost. RocketMQ would take
    /// them for its next messages. Only one page is read, since a store may have a million idle queues.
    pub(super) fn goes_on_behind(&self, files: &QueueFiles, end: u64) -> bool {
        let mut page = [0; 4096];
        // A page that cannot be read counts as stale, so that it is cleared too.
        let is_clear = files.read(&self.queue, end * UNIT, &mut page).is_ok() && page == [0; 4096];
        !is_clear || self.bases.last().is_some_and(|base| *base > end * UNIT)
    }

    /// Reads the entry at offset `number` from the queue's files.
    pub(in super::super) fn on_disk(&self, files: &QueueFiles, number: u64) -> io::Result<Option<QueueEntry>> {
        let mut bytes = [0; CQ_UNIT_SIZE];
        let read = files.read(&self.queue, number * UNIT, &mut bytes)?;
        Ok(QueueEntry::decode(&bytes).filter(|_| read == CQ_UNIT_SIZE))
    }
}
