//! Saves a fast reader of a mapping most of its `mincore` calls: one call covers its next reads too.
//!
//! The kernel may evict a page at any time after it has answered. The read then blocks for that page, with or without
//! this cache.

use std::cell::RefCell;
use std::ops::Range;
use std::time::{Duration, Instant};

use memmap2::MmapRaw;

use super::page_cache;

/// Bytes by which an answer is extended for a read near its end. They fit one call, wherever they begin.
const WINDOW: usize = 508 << 10;
/// How long an answer is used.
const FRESH: Duration = Duration::from_millis(5);

/// The kernel's last answer: these addresses were cached.
struct Answer {
    cached: Range<usize>,
    until: Instant,
}

thread_local! {
    static LAST: RefCell<Option<Answer>> = const { RefCell::new(None) };
}

/// See [`Mapping::cached_len`](crate::env::Mapping::cached_len). The range is within the mapping.
pub(super) fn cached_len(raw: &MmapRaw, at: usize, len: usize) -> usize {
    let base = raw.as_ptr() as usize;
    // The last answer may be about a neighbouring mapping.
    let ask = |address: usize, len: usize| {
        address.checked_sub(base).map_or(0, |at| page_cache::cached_len(raw, at, len.min(raw.len() - at)))
    };
    LAST.with_borrow_mut(|last| look_up(last, base + at..base + at + len, Instant::now(), ask))
}

/// `ask` tells how many of so many bytes are cached, from an address on.
fn look_up(
    last: &mut Option<Answer>,
    read: Range<usize>,
    now: Instant,
    mut ask: impl FnMut(usize, usize) -> usize,
) -> usize {
    if let Some(last) = last.as_mut().filter(|last| now < last.until && last.cached.start <= read.start) {
        // Its start stays: the pulls of several queues do not come in the log's order.
        let end = &mut last.cached.end;
        if *end < read.end && read.end <= *end + WINDOW {
            *end += ask(*end, WINDOW);
        }
        if read.end <= *end {
            return read.len();
        }
    }
    let cached = ask(read.start, read.len());
    *last = Some(Answer { cached: read.start..read.start + cached, until: now + FRESH });
    cached
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_and_prompt_reads_share_a_call() {
        let (mut last, began) = (None, Instant::now());
        // Reads 100 bytes while those below `end` are cached. Returns how many of them are, and how many were asked for.
        let mut read = |at: usize, after: Duration, end: usize| {
            let mut asked = 0;
            let cached = look_up(&mut last, at..at + 100, began + after, |from, len| {
                asked += len;
                len.min(end.saturating_sub(from))
            });
            (cached, asked)
        };
        assert_eq!(read(0, Duration::ZERO, 350), (100, 100));
        assert_eq!(read(200, Duration::ZERO, 350), (100, WINDOW));
        assert_eq!(read(100, Duration::ZERO, 350), (100, 0), "another queue is a little behind");
        assert_eq!(read(300, Duration::ZERO, 350), (50, WINDOW + 100));
        assert_eq!(read(300, Duration::ZERO, 900), (100, WINDOW), "a missing page is asked for again");
        assert_eq!(read(400, FRESH, 0), (0, 100), "an eviction is noticed");
        assert_eq!(read(2 * WINDOW, FRESH, 0), (0, 100));
    }
}
