//! Finds the valid range of entries in a consume queue's files.

use std::io;

use super::{QueueReplay, UNIT};
use crate::store::consume_queue::search::first_living;
use crate::store::consume_queue::{EntryBlock, QueueEntry, QueueFiles, CQ_UNIT_SIZE};

impl QueueReplay {
    /// The first entry whose record is still in the log; the end if there is none.
    pub(super) fn first_at_or_above(&self, files: &QueueFiles, log_min: u64) -> io::Result<u64> {
        first_living(self.extent.min, self.extent.next, log_min, |number| self.on_disk(files, number))
    }

    /// The newest entry below `end` that is no filler.
    pub(super) fn last_record(&self, files: &QueueFiles, first: u64, end: u64) -> io::Result<Option<QueueEntry>> {
        for at in (first..end).rev() {
            match self.on_disk(files, at)? {
                Some(entry) if entry.is_filler() => {}
                found => return Ok(found),
            }
        }
        Ok(None)
    }

    /// Numbers of the first entry and of the one behind the last, going by files in a row. Only the newest file with
    /// entries is looked into, or, to be sure of all, `each`.
    pub(super) fn valid_range(&mut self, files: &QueueFiles, each: bool) -> io::Result<Option<(u64, u64)>> {
        for &base in &self.bases {
            files.complete(&self.queue, base)?;
        }
        // The newest row of files counts: what lies before a missing file has expired with it.
        let size = files.file_size();
        let breaks = self.bases.windows(2).rposition(|pair| pair[1] != pair[0] + size);
        let row = &self.bases[breaks.map_or(0, |at| at + 1)..];
        let Some(&first) = row.first() else { return Ok(None) };
        let mut range = None;
        for &base in row.iter().rev() {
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

    /// Whether a file has its length and its last entry. A start that was interrupted while it made the file again has left
    /// only the length.
    pub(super) fn is_filled(&self, files: &QueueFiles, base: u64) -> io::Result<bool> {
        let last = (base + files.file_size()) / UNIT - 1;
        Ok(files.is_whole(&self.queue, base)? && self.on_disk(files, last)?.is_some())
    }

    /// Entries in a row from the start of a file on.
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

    /// Whether the files hold something behind `end`: entries that reached the disk before a power cut took their records. Left
    /// there, they would be RocketMQ's next messages. Only a page is looked at, for a store may have a million idle queues.
    pub(super) fn goes_on_behind(&self, files: &QueueFiles, end: u64) -> bool {
        let mut page = [0; 4096];
        // What cannot be read there is best cleared too.
        let is_clear = files.read(&self.queue, end * UNIT, &mut page).is_ok() && page == [0; 4096];
        !is_clear || self.bases.last().is_some_and(|base| *base > end * UNIT)
    }

    /// The entry with this number in the files.
    pub(in super::super) fn on_disk(&self, files: &QueueFiles, number: u64) -> io::Result<Option<QueueEntry>> {
        let mut bytes = [0; CQ_UNIT_SIZE];
        let read = files.read(&self.queue, number * UNIT, &mut bytes)?;
        Ok(QueueEntry::decode(&bytes).filter(|_| read == CQ_UNIT_SIZE))
    }
}
