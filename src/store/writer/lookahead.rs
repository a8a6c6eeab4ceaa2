//! Decides when a second thread makes the page cache pages ahead of the log writer.
//!
//! That thread works in *chunks* of one huge page, and keeps a core for up to 3 ms for each. On a machine without a
//! spare core, the sends in flight may wait meanwhile. That hits about one in a thousand of small lone sends, but
//! several in a hundred of batches and concurrent sends, so those get no help there.
//!
//! Time is counted in fsyncs. Each writes a dirty huge page whole, so only a log that fills a chunk between two of them
//! is fast enough.

use std::ops::Range;

/// Bytes of a chunk. Chunks are aligned within their segment.
const CHUNK: u64 = 2 << 20;
/// Bytes that are wanted beyond the writer's chunk.
const AHEAD: u64 = 4 * CHUNK;
/// Bytes of a small lone send, at most.
const LONE_MAX: u64 = 4 << 10;

/// What the writer has done in its current chunk. Positions are those of the log.
#[derive(Default)]
pub(super) struct Lookahead {
    chunk_end: u64,
    /// The fsyncs that have finished since the writer entered the chunk.
    syncs: u32,
    /// Bytes that were written since then.
    written: u64,
    /// Of these, the bytes of small lone sends.
    lone: u64,
    last_len: u64,
}

impl Lookahead {
    /// Notes a write to a segment, and returns the part of it that should be prepared now.
    #[inline]
    pub(super) fn on_write(
        &mut self,
        segment: Range<u64>,
        write: Range<u64>,
        has_spare_core: bool,
    ) -> Option<Range<u64>> {
        self.last_len = write.end - write.start;
        self.written += self.last_len;
        if write.end <= self.chunk_end {
            return None;
        }
        let suited = if has_spare_core { self.written } else { self.lone };
        let pays = self.syncs == 0 && suited >= CHUNK / 2;
        let chunk_end = segment.end.min(segment.start + (write.end - segment.start).next_multiple_of(CHUNK));
        *self = Lookahead { chunk_end, ..Lookahead::default() };
        Some(chunk_end..segment.end.min(chunk_end + AHEAD)).filter(|wanted| pays && !wanted.is_empty())
    }

    /// The last write was the only send that waited.
    #[inline]
    pub(super) fn on_lone_send(&mut self) {
        if self.last_len <= LONE_MAX {
            self.lone += std::mem::take(&mut self.last_len);
        }
    }

    pub(super) fn on_synced(&mut self) {
        self.syncs = self.syncs.saturating_add(1);
    }

    /// Whether the log has become too slow for a mapped huge page.
    pub(super) fn is_slow(&self) -> bool {
        self.syncs > 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Its base is not aligned to a chunk.
    const SEGMENT: Range<u64> = 1_000..1_000 + 7 * CHUNK;
    const ALL: [(u64, u64); 5] = [(2, 6), (3, 7), (4, 7), (5, 7), (6, 7)];

    /// The chunks that are wanted while writes of `len` bytes fill the segment.
    fn wanted(len: u64, has_spare_core: bool, after_each: fn(&mut Lookahead)) -> Vec<(u64, u64)> {
        let mut lookahead = Lookahead::default();
        let chunk = |position: u64| (position - SEGMENT.start) / CHUNK;
        let mut wanted = Vec::new();
        for at in SEGMENT.step_by(len as usize) {
            wanted.extend(lookahead.on_write(SEGMENT, at..at + len, has_spare_core));
            after_each(&mut lookahead);
        }
        wanted.into_iter().map(|range| (chunk(range.start), chunk(range.end))).collect()
    }

    #[test]
    fn small_lone_sends_get_pages_up_to_the_end_of_their_segment() {
        assert_eq!(wanted(128 << 10, false, Lookahead::on_lone_send), []);
        assert_eq!(wanted(1 << 10, false, Lookahead::on_lone_send), ALL);
    }

    #[test]
    fn other_sends_get_pages_only_from_a_spare_core() {
        assert_eq!(wanted(64 << 10, false, |_| {}), []);
        assert_eq!(wanted(64 << 10, true, |_| {}), ALL);
    }

    #[test]
    fn a_slow_log_gets_none() {
        assert_eq!(wanted(128 << 10, true, Lookahead::on_synced), []);
    }

    #[test]
    fn the_log_is_slow_from_the_second_fsync_until_the_next_chunk() {
        let mut lookahead = Lookahead::default();
        lookahead.on_write(SEGMENT, 1_000..2_000, true);
        lookahead.on_synced();
        assert!(!lookahead.is_slow());
        lookahead.on_synced();
        lookahead.on_write(SEGMENT, 2_000..CHUNK, true);
        assert!(lookahead.is_slow());
        lookahead.on_write(SEGMENT, CHUNK..CHUNK + 2_000, true);
        assert!(!lookahead.is_slow());
    }
}
