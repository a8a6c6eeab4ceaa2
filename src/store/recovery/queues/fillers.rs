//! Writes placeholder entries (*fillers*) for the offsets of a consume queue that have no record in the log.
//!
//! A gap gets fillers only if the log between its two records has room for that many. Otherwise the later record's
//! offset is taken for corrupt, and the record is left out.

use std::io;

use super::{QueueReplay, UNIT};
use crate::files::ballast::is_out_of_space;
use crate::store::consume_queue::{QueueEntry, QueueFiles};
use crate::store::recovery::report::Repair;

impl QueueReplay {
    /// Bridges the gap from the queue's end to offset `number`, whose record is at position `before`. Entries on disk
    /// stay, since their records may only be unreadable. The other offsets get filler entries. `is_possible` has
    /// already bounded the gap.
    pub(super) fn fill_gap(&mut self, files: &QueueFiles, log_min: u64, number: u64, before: u64) -> io::Result<()> {
        self.write_piece(files)?;
        let mut at = self.extent.next;
        let mut missing = None;
        let base = files.base(number * UNIT);
        let is_near = base <= files.base(at * UNIT) + files.file_size() || self.bases.contains(&base);
        let has_expired = self.extent.last_end <= log_min;
        if has_expired && !is_near {
            // All earlier messages have expired, so restart the queue at `number` instead of writing whole files of
            // fillers.
            self.start_at(files, number)?;
            self.extent.min = number;
            missing = Some((at, number));
            at = number;
        }
        while at < number {
            if self.piece.is_empty() && self.has_entry_before(files, at, before)? {
                at += 1;
            } else {
                let from = missing.map_or(at, |(from, _)| from);
                at = self.write_fillers(files, at, number)?;
                missing = Some((from, at));
            }
        }
        if let Some((from, to)) = missing {
            self.repairs.push(Repair::EntriesMissing { queue: self.name(), from, to });
        }
        Ok(())
    }

    fn has_entry_before(&self, files: &QueueFiles, number: u64, before: u64) -> io::Result<bool> {
        Ok(self.on_disk(files, number)?.is_some_and(|entry| !entry.is_filler() && entry.end().0 <= before))
    }

    /// Writes a filler entry at offset `from`, or, in a new file, at all its offsets from there up to `limit`. On a
    /// full disk, all fillers below `limit` are kept in memory. Returns the offset after the last filler.
    fn write_fillers(&mut self, files: &QueueFiles, from: u64, limit: u64) -> io::Result<u64> {
        if self.piece.is_empty() {
            let base = files.base(from * UNIT);
            let is_new = self.bases.binary_search(&base).is_err();
            let to = if is_new { limit.min((base + files.file_size()) / UNIT) } else { from + 1 };
            match files.write(&self.queue, from * UNIT, &fillers(to - from)) {
                Ok(()) => {
                    self.note_file(base);
                    return Ok(to);
                }
                Err(error) if is_out_of_space(&error) => self.piece_at = from,
                Err(error) => return Err(error),
            }
        }
        self.piece.extend(fillers(limit - from));
        Ok(limit)
    }

    /// Restarts the queue's files at offset `number`: pads the file that holds it with filler entries, and removes all
    /// other files.
    pub(super) fn start_at(&mut self, files: &QueueFiles, number: u64) -> io::Result<()> {
        let base = files.base(number * UNIT);
        for &gone in self.bases.iter().filter(|other| **other != base) {
            files.remove(&self.queue, gone)?;
        }
        self.bases.retain(|other| *other == base);
        let from = (self.extent.next * UNIT).max(base);
        if from < number * UNIT {
            match files.write(&self.queue, from, &fillers(number - from / UNIT)) {
                Ok(()) => self.note_file(base),
                Err(error) if is_out_of_space(&error) => {
                    self.lacks_first_file = true;
                    self.bases.drain(..).try_for_each(|base| files.remove(&self.queue, base))?;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

fn fillers(count: u64) -> Vec<u8> {
    QueueEntry::FILLER.encode().repeat(count as usize)
}
