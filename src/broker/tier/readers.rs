//! Sizes the read-ahead for each consumer that reads from the bucket.
//!
//! A reader gets as much read-ahead as it has read sequentially, within its share of the cache. So wasted downloads
//! stay proportional to useful ones, however many readers there are.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::env::Millis;

const AHEAD_BYTES_MAX: usize = 8 << 20;
/// The cache's size divided by this number is available for read-ahead. The rest is needed because blocks that were
/// already read stay cached too, and count as more recently used.
const CACHE_PARTS: usize = 3;
/// A reader is considered active for this long after it began to read a block.
const READER_MS: u64 = 30_000;
const READERS_MAX: usize = 65_536;

/// The consumers that read from the bucket, each identified by its queue's serial number and the end offset of its
/// current block. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct Readers {
    /// For each reader: the bytes that it has read sequentially, and when it began its current block.
    all: BTreeMap<(u32, u64), (usize, Millis)>,
    swept_at: Millis,
}

impl Readers {
    /// Records that a consumer has begun to read the block with these offsets and size. Returns how many bytes to read
    /// ahead.
    pub(crate) fn on_begun(
        &mut self,
        serial: u32,
        block: Range<u64>,
        bytes: usize,
        cache_bytes: usize,
        now: Millis,
    ) -> usize {
        if now.since(self.swept_at) >= READER_MS / 10 {
            self.all.retain(|_, (_, at)| now.since(*at) < READER_MS);
            self.swept_at = now;
        }
        let before = [block.start, block.end].map(|end| self.all.remove(&(serial, end)).map_or(0, |(bytes, _)| bytes));
        let sequential_bytes = (before[0].max(before[1]) + bytes).min(AHEAD_BYTES_MAX);
        if self.all.len() < READERS_MAX {
            self.all.insert((serial, block.end), (sequential_bytes, now));
        }
        sequential_bytes.min(cache_bytes / CACHE_PARTS / self.all.len())
    }

    /// Shrinks the read-ahead of a consumer whose block is neither cached nor being downloaded. The block may have been
    /// evicted unread.
    pub(crate) fn on_missed(&mut self, serial: u32, block: Range<u64>) {
        for (_, (sequential_bytes, _)) in
            self.all.range_mut((serial, block.start)..=(serial, block.end.max(block.start)))
        {
            *sequential_bytes /= 4;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_earns_its_window_and_shares_the_cache() {
        let mut readers = Readers::default();
        let mut begin = |block| readers.on_begun(1, block, 100, 750, Millis(0));
        assert_eq!([begin(0..10), begin(10..20), begin(20..30)], [100, 200, 250]);
        assert_eq!([begin(90..100), begin(30..40)], [100, 125]);
        readers.on_missed(1, 40..50);
        assert_eq!(readers.on_begun(1, 40..50, 100, 9_000, Millis(0)), 200);
    }
}
