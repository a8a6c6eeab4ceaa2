//! Saves a fast reader of a mapping most of its `mincore` calls: one call covers its next reads too.
//!
//! The kernel may evict a page at any time after it has answered. The read then blocks for that page, with or without
//! this cache.

use std::cell::RefCell;
use std::ops::Range;
use std::time::{Duration, Instant};

use memmap2::MmapRaw;

use super::page_cache;

/// Bytes that one call covers for a reader that goes on near its last read.
const WINDOW: usize = 512 << 10;
/// How long an answer is used.
const FRESH: Duration = Duration::from_millis(2);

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
    let start = raw.as_ptr() as usize + at;
    let ask = |len: usize| page_cache::cached_len(raw, at, len.min(raw.len() - at));
    LAST.with_borrow_mut(|last| look_up(last, start..start + len, Instant::now(), ask))
}

/// `ask` tells how many of so many bytes are cached, from the start of `read` on.
fn look_up(last: &mut Option<Answer>, read: Range<usize>, now: Instant, ask: impl FnOnce(usize) -> usize) -> usize {
    let asked = match last.as_ref().filter(|last| now < last.until).map(|last| &last.cached) {
        Some(cached) if cached.start <= read.start && read.end <= cached.end => return read.len(),
        Some(cached) if read.start.abs_diff(cached.end) <= WINDOW => read.len().max(WINDOW),
        _ => read.len(),
    };
    let cached = ask(asked);
    *last = Some(Answer { cached: read.start..read.start + cached, until: now + FRESH });
    cached.min(read.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_near_and_prompt_read_shares_a_call() {
        let (mut last, began) = (None, Instant::now());
        // Reads 100 bytes while those below `end` are cached. Returns how many of them are, and what was asked.
        let mut read = |at: usize, after: Duration, end: usize| {
            let mut asked = 0;
            let cached = look_up(&mut last, at..at + 100, began + after, |len| {
                asked = len;
                len.min(end.saturating_sub(at))
            });
            (cached, asked)
        };
        assert_eq!(read(0, Duration::ZERO, 350), (100, 100));
        assert_eq!(read(100, Duration::ZERO, 350), (100, WINDOW));
        assert_eq!(read(200, Duration::ZERO, 350), (100, 0));
        assert_eq!(read(300, Duration::ZERO, 350), (50, WINDOW));
        assert_eq!(read(300, Duration::ZERO, 900), (100, WINDOW), "a missing page is asked for again");
        assert_eq!(read(400, FRESH, 0), (0, 100), "an eviction is noticed");
        assert_eq!(read(2 * WINDOW, FRESH, 0), (0, 100));
    }
}
