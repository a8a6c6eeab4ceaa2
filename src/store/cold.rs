//! Cold reads: keeps a page cache miss from blocking a thread that serves connections.
//!
//! A thread that serves connections reads with [`Wait::Never`]. If that fails with [`StoreError::is_cold`], the read is
//! repeated on a thread that may block. The store's public functions all wait for the device.

use std::io;
use std::ops::Range;

use super::consume_queue::ConsumeQueue;
use super::error::StoreError;
use super::handle::Store;
use super::read::EXAMINED_MIN;
use crate::env::File;
use crate::proto::QueueOffset;

/// Records at most this many bytes apart are prefetched in one request, since a second request would cost the disk
/// more.
const GAP_MAX: u64 = 16 << 10;
/// The most bytes that are prefetched for one read.
const PREFETCHED_MAX: u64 = 4 << 20;

/// Whether a read may block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    Never,
    ForDevice,
}

impl Wait {
    pub(super) fn read_at(self, file: &dyn File, at: u64, into: &mut [u8]) -> io::Result<usize> {
        match self {
            Wait::Never => file.read_cached_at(at, into),
            Wait::ForDevice => file.read_at(at, into),
        }
    }

    /// Fails with `WouldBlock` if the read must not block. Call it before reading data that is known not to be in the
    /// page cache.
    pub(super) fn check(self) -> io::Result<()> {
        match self {
            Wait::Never => Err(io::ErrorKind::WouldBlock.into()),
            Wait::ForDevice => Ok(()),
        }
    }
}

impl StoreError {
    /// Whether a read with [`Wait::Never`] would have blocked.
    pub(crate) fn is_cold(&self) -> bool {
        matches!(self, StoreError::Io { error, .. } if error.kind() == io::ErrorKind::WouldBlock)
    }
}

impl Store {
    /// Starts concurrent disk reads for up to `records` records from offset `from` on whose tags code passes
    /// `is_wanted`. Blocks while it reads the queue's entries. Ignores errors, which the later read reports.
    pub(crate) fn prefetch(
        &self,
        queue: &ConsumeQueue,
        from: QueueOffset,
        records: usize,
        is_wanted: impl Fn(i64) -> bool,
    ) {
        let mut entries = Vec::new();
        let _ = self.entries(queue, from, EXAMINED_MIN as usize, &mut entries);
        let wanted = entries.iter().map(|(_, entry)| entry).filter(|entry| is_wanted(entry.tags_code)).take(records);
        let segments = self.log.segments();
        for piece in merged(wanted.map(|entry| entry.physical.0..entry.end().0)) {
            for segment in [piece.start, piece.end - 1].into_iter().filter_map(|at| segments.find(at)) {
                let start = piece.start.max(segment.base());
                let end = piece.end.min(segment.end());
                if let Ok(file) = segment.file() {
                    file.prefetch(start - segment.base(), end - start);
                }
                if end == piece.end {
                    break;
                }
            }
        }
    }
}

/// Joins ranges that lie close together, up to [`PREFETCHED_MAX`] bytes in all.
fn merged(ranges: impl Iterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut pieces = Vec::<Range<u64>>::new();
    let mut bytes = 0;
    for range in ranges.filter(|range| !range.is_empty()) {
        let near = pieces.last_mut().filter(|last| (last.end..=last.end + GAP_MAX).contains(&range.start));
        bytes += range.end - near.as_ref().map_or(range.start, |last| last.end);
        match near {
            _ if bytes > PREFETCHED_MAX => break,
            Some(last) => last.end = range.end,
            None => pieces.push(range),
        }
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_records_are_one_piece_and_the_total_is_bounded() {
        let far = 300 + 2 * GAP_MAX;
        let ranges = [0..100, 100..200, 200 + GAP_MAX..299 + GAP_MAX, far..far + 1, 1 << 30..2 << 30, 3 << 30..3 << 30];
        assert_eq!(merged(ranges.into_iter()), [0..299 + GAP_MAX, far..far + 1]);
    }
}
