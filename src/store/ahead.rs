//! Old records are read from the file, several at once where they lie close together: a read costs more than the bytes
//! between two messages of a queue. What has been loaded for them (`preload`) needs no read.

use std::io;

use super::commit_log::{CommitLog, Segments};
use super::consume_queue::QueueEntry;
use super::handle::Store;
use super::preload::STRETCH_BYTES;

/// Bytes that are read at once, at most, unless one record is longer.
const SPAN_MAX: u64 = 64 << 10;
/// Bytes of other queues' records between two of this queue that are read along. To copy more of them takes longer than
/// another read.
const GAP_MAX: u64 = 2 << 10;

/// Bytes of the log that were read ahead.
#[derive(Default)]
pub(super) struct Ahead {
    at: u64,
    bytes: Vec<u8>,
    /// The stretch of the last record, and whether it is loaded.
    stretch: Option<(u64, bool)>,
}

impl Ahead {
    /// Appends the record of `entry` to `out`. If it is not here it is read, and with it those of the entries `behind` it.
    /// `false` if it is not there.
    ///
    /// # Errors
    /// If the record cannot be read. That others behind it cannot be is no error.
    #[inline]
    pub(super) fn read(
        &mut self,
        store: &Store,
        segments: &Segments,
        entry: &QueueEntry,
        behind: impl Iterator<Item = QueueEntry>,
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        match self.is_loaded(store, entry) {
            true => store.log.read_loaded(segments, entry.physical.0, entry.size as usize, out),
            false => self.read_file(&store.log, segments, entry, behind, out),
        }
    }

    fn read_file(
        &mut self,
        log: &CommitLog,
        segments: &Segments,
        entry: &QueueEntry,
        behind: impl Iterator<Item = QueueEntry>,
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        let (at, size) = (entry.physical.0, entry.size as usize);
        if self.give(at, size, out) {
            return Ok(true);
        }
        let span = segments.find(at).map_or(0, |segment| span(entry, behind, segment.end()));
        if span > u64::from(entry.size) {
            self.at = at;
            self.bytes.clear();
            if let Ok(true) = log.read(segments, at, span as usize, &mut self.bytes) {
                return Ok(self.give(at, size, out));
            }
            self.bytes.clear();
        }
        log.read(segments, at, size, out)
    }

    /// The stretch of the last record.
    pub(super) fn stretch(&self) -> Option<u64> {
        self.stretch.map(|(stretch, _)| stretch)
    }

    #[inline]
    fn is_loaded(&mut self, store: &Store, entry: &QueueEntry) -> bool {
        let stretch = entry.physical.0 / STRETCH_BYTES;
        self.stretch.take_if(|(last, _)| *last != stretch);
        let ask = || (stretch, store.preload().is_loaded(stretch, store.env.clock.monotonic()));
        self.stretch.get_or_insert_with(ask).1 && entry.end().0 / STRETCH_BYTES == stretch
    }

    /// Appends the `size` bytes at `at` to `out`, if they are here.
    fn give(&self, at: u64, size: usize, out: &mut Vec<u8>) -> bool {
        let start = at.checked_sub(self.at).and_then(|start| usize::try_from(start).ok());
        let bytes = start.and_then(|start| self.bytes.get(start..start.checked_add(size)?));
        bytes.map(|bytes| out.extend_from_slice(bytes)).is_some()
    }
}

/// How many bytes to read at once: from the beginning of an entry's record on, below `end`.
fn span(entry: &QueueEntry, behind: impl Iterator<Item = QueueEntry>, end: u64) -> u64 {
    let start = entry.physical.0;
    let mut last = entry.end().0;
    for next in behind {
        let (at, behind) = (next.physical.0, next.end().0);
        let is_near = !next.is_filler() && at >= last && at - last <= GAP_MAX;
        if !is_near || behind > end || behind - start > SPAN_MAX {
            break;
        }
        last = behind;
    }
    last - start
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::PhysicalOffset;

    fn entry(at: u64, size: u32) -> QueueEntry {
        QueueEntry { physical: PhysicalOffset(at), size, tags_code: 0 }
    }

    fn span_of(behind: &[QueueEntry]) -> u64 {
        span(&entry(1_000, 100), behind.iter().copied(), 1_000_000)
    }

    #[test]
    fn what_lies_close_together_is_read_at_once() {
        assert_eq!(span_of(&[]), 100);
        assert_eq!(span_of(&[entry(1_100, 50), entry(1_200, 50)]), 250);
        assert_eq!(span_of(&[entry(1_100 + GAP_MAX, 50), entry(1_151 + 2 * GAP_MAX, 50)]), 150 + GAP_MAX, "a gap");
        assert_eq!(span_of(&[QueueEntry::FILLER, entry(1_100, 50)]), 100);
        assert_eq!(span_of(&[entry(1_050, 50)]), 100, "entries that make no sense");
        let many: Vec<_> = (0..100).map(|n| entry(1_100 + n * 1_000, 1_000)).collect();
        assert!((SPAN_MAX - 1_000..=SPAN_MAX).contains(&span_of(&many)));
        let in_two_files = [entry(1_100, 50), entry(1_150, 50)];
        assert_eq!(span(&entry(1_000, 100), in_two_files.into_iter(), 1_150), 150);
    }

    #[test]
    fn bytes_that_are_here_are_given() {
        let ahead = Ahead { at: 1_000, bytes: (0..100).collect(), stretch: None };
        let mut out = vec![7];
        assert!(ahead.give(1_010, 3, &mut out));
        assert_eq!(out, [7, 10, 11, 12]);
        assert!(!ahead.give(999, 3, &mut out) && !ahead.give(1_098, 3, &mut out) && !ahead.give(5_000, 1, &mut out));
        assert_eq!(out.len(), 4);
    }
}
