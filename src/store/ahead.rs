//! Fetches the records of one pull.
//!
//! Records near the log's end, and those that read-ahead has loaded, are copied from the segment's memory mapping,
//! after one check that their pages are cached. Others are read from the file. Nearby records share one read, since a
//! system call costs more than the bytes between them.

use std::io;
use std::ops::Range;

use super::cold::Wait;
use super::commit_log::Segments;
use super::consume_queue::QueueEntry;
use super::handle::Store;
use super::preload::STRETCH_BYTES;
use super::segment::Segment;
use crate::env::Mapping;

/// The most bytes in one file read, unless a single record is longer.
const SPAN_MAX: u64 = 64 << 10;
/// The largest gap between two records of a queue that one file read spans. Copying a larger gap takes longer than a
/// second read.
const GAP_MAX: u64 = 2 << 10;
/// The most bytes that one page cache residency check covers. Beyond that, a check for each record is cheaper.
const RESIDENCY_CHECK_MAX: u64 = 512 << 10;

/// Copies the records of one pull out of the log, and reads neighbouring ones ahead.
pub(super) struct ReadAhead<'a> {
    store: &'a Store,
    segments: &'a Segments,
    wait: Wait,
    /// The log position at which the last record that the pull will probably return ends.
    pub horizon: u64,
    /// A range of the log that is known to be in the page cache, with its segment's mapping and base position.
    cached: Option<(Range<u64>, &'a dyn Mapping, u64)>,
    /// The log position of `bytes`, the read-ahead buffer.
    at: u64,
    bytes: Vec<u8>,
    /// The log is read ahead in units of [`STRETCH_BYTES`]. This is the number of the unit with the pull's latest
    /// record that may have come from the disk instead of the page cache.
    pub stretch: Option<u64>,
    /// The number of the read-ahead unit ([`STRETCH_BYTES`] of the log) that was looked up last, and whether it has
    /// been loaded into the page cache.
    looked_up: Option<(u64, bool)>,
}

impl<'a> ReadAhead<'a> {
    pub(super) fn new(store: &'a Store, segments: &'a Segments, wait: Wait) -> ReadAhead<'a> {
        let bytes = Vec::new();
        ReadAhead { store, segments, wait, horizon: 0, cached: None, at: 0, bytes, stretch: None, looked_up: None }
    }

    /// Appends the record of `entry` to `out`. If that needs a file read, the same read fetches nearby records of the
    /// following entries, `behind`. Returns `false` if the record is not in the confirmed log.
    ///
    /// # Errors
    /// If this record cannot be read. A failure to read ahead is no error.
    #[inline]
    pub(super) fn read(
        &mut self,
        entry: &QueueEntry,
        behind: impl Iterator<Item = QueueEntry>,
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        match self.copy_cached(entry, out) {
            true => Ok(true),
            false => self.find(entry, behind, out),
        }
    }

    #[inline]
    fn copy_cached(&self, entry: &QueueEntry, out: &mut Vec<u8>) -> bool {
        let at = entry.physical.0;
        let size = entry.size;
        match &self.cached {
            Some((range, mapping, base)) if range.start <= at && at.saturating_add(size.into()) <= range.end => {
                mapping.append_to((at - base) as usize, size as usize, out);
                true
            }
            _ => false,
        }
    }

    fn find(
        &mut self,
        entry: &QueueEntry,
        behind: impl Iterator<Item = QueueEntry>,
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        let log = &self.store.log;
        let at = entry.physical.0;
        let size = entry.size as usize;
        let confirmed = log.confirmed();
        let Some(segment) = self.segments.holding(at, size, confirmed) else { return Ok(false) };
        let limit = segment.end().min(confirmed);
        let is_preloaded = self.is_preloaded(at / STRETCH_BYTES);
        if is_preloaded {
            self.stretch = Some(at / STRETCH_BYTES);
        }
        if let Some(Ok(mapping)) = (is_preloaded || log.is_recent(at)).then(|| segment.mapping()) {
            let end = if self.horizon.wrapping_sub(at) <= RESIDENCY_CHECK_MAX { self.horizon } else { 0 };
            let len = end.clamp(entry.end().0, limit) - at;
            let cached = mapping.cached_len((at - segment.base()) as usize, len as usize);
            self.cached = Some((at..at + cached as u64, &**mapping, segment.base()));
            if self.copy_cached(entry, out) {
                return Ok(true);
            }
            self.wait.check()?;
        }
        self.stretch = Some(at / STRETCH_BYTES);
        if !self.copy_buffered(at, size, out) {
            self.read_file(segment, entry, span(entry, behind, limit), out)?;
        }
        Ok(true)
    }

    fn read_file(&mut self, segment: &Segment, entry: &QueueEntry, span: u64, out: &mut Vec<u8>) -> io::Result<()> {
        let at = entry.physical.0;
        let size = entry.size as usize;
        if span > size as u64 {
            self.at = at;
            self.bytes.clear();
            if segment.append_from_file(self.wait, at, span as usize, &mut self.bytes).is_ok() {
                out.extend_from_slice(&self.bytes[..size]);
                return Ok(());
            }
        }
        segment.append_from_file(self.wait, at, size, out)
    }

    fn is_preloaded(&mut self, stretch: u64) -> bool {
        self.looked_up.take_if(|(last, _)| *last != stretch);
        let look_up = || (stretch, self.store.preload().is_loaded(stretch, || self.store.env.clock.monotonic()));
        self.looked_up.get_or_insert_with(look_up).1
    }

    /// Appends the `size` bytes at position `at` to `out`, if they are in the read-ahead buffer.
    fn copy_buffered(&self, at: u64, size: usize, out: &mut Vec<u8>) -> bool {
        part(&self.bytes, self.at, at, size).map(|bytes| out.extend_from_slice(bytes)).is_some()
    }
}

/// The `size` bytes at position `at`, if they are among `bytes`, which begin at `base`.
fn part(bytes: &[u8], base: u64, at: u64, size: usize) -> Option<&[u8]> {
    let start = usize::try_from(at.checked_sub(base)?).ok()?;
    bytes.get(start..start.checked_add(size)?)
}

/// The length of one read that covers the record of `entry` and nearby records of the following entries, up to position
/// `end`.
fn span(entry: &QueueEntry, behind: impl Iterator<Item = QueueEntry>, end: u64) -> u64 {
    let start = entry.physical.0;
    let mut last = entry.end().0;
    for next in behind {
        let at = next.physical.0;
        let behind = next.end().0;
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
        let bytes: Vec<u8> = (0..100).collect();
        assert_eq!(part(&bytes, 1_000, 1_010, 3), Some(&[10, 11, 12][..]));
        assert!([(999, 3), (1_098, 3), (5_000, 1)].iter().all(|&(at, size)| part(&bytes, 1_000, at, size).is_none()));
    }
}
