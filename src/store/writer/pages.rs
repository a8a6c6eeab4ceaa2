//! Writes records to a segment efficiently: prepares page cache pages, chooses between `pwrite` and the mapping, and
//! starts writeback.
//!
//! A `pwrite` to uncached pages allocates many small folios. An aligned write of zeros allocates one large folio at
//! half the cost, and leaves it in the CPU cache. So the writer zero-fills the next *piece* of the file whenever it
//! reaches the end of one.
//!
//! Even then, a small `pwrite` costs a microsecond or more, and a copy into a mapped page a fifth of that. So small
//! writes use the mapping, except under SYNC_FLUSH, where each fsync would write-protect the current page again. There
//! the zeros help in another way: the file system marks a whole piece as written in one fsync, instead of each page in
//! its own. But the disk then writes the piece twice, so an fsync that has much to write anyway gets no zeros.
//!
//! A producer that waits for each response would pay for a new piece once in a hundred sends. So after a lone send, the
//! writer prepares a smaller piece while the response is in flight.
//!
//! A mapped write that needs a new block on a full disk raises SIGBUS. So the mapping is used only on a file system that
//! writes in place. A copy-on-write one gets no zeros either, since they would use up the preallocated space.
//!
//! Writeback of mapped writes starts piece by piece, so that an fsync has little left to do. The writer does all this
//! itself, about 100 µs at a time.
//!
//! Before it starts a writeback, the writer removes those pages from its page table. The kernel would otherwise
//! write-protect each page separately, and interrupt the other cores for it. The call can block if other processes have
//! filled the device's queue, which the simulator does not model.

use std::io;

use crate::store::LogWriter;
use crate::store::error::{StoreError, at_path};
use crate::store::options::FlushMode;
use crate::store::segment::Segment;

/// The largest write that counts as small, and may go through the mapping.
const SMALL: usize = 32 << 10;
/// The bytes of page cache that are prepared and mapped at once for small writes. The senders wait meanwhile.
const PIECE_OF_SMALL: u64 = 128 << 10;
/// The bytes of page cache that are prepared in advance after a write of just one message. That takes about as long as
/// a local client needs for its next send.
const PIECE_AHEAD: u64 = 16 << 10;
/// The bytes of page cache that are prepared at once for large writes. Larger pieces measured no faster.
const PIECE_OF_LARGE: u64 = 256 << 10;
/// The bytes of page cache that are prepared at once under SYNC_FLUSH. Each piece slows down one fsync, so larger ones
/// lengthen the tail of the latency, and smaller ones lower the rate.
const PIECE_OF_SYNCED: u64 = 256 << 10;
/// Under SYNC_FLUSH, no pages are prepared while more bytes than this wait for an fsync.
const UNSYNCED_WITH_ZEROS_MAX: u64 = 128 << 10;
/// The bytes for which writeback is started at once.
const WRITTEN_BACK: u64 = 512 << 10;
/// How many bytes writeback stays behind the log's end. Most consumers have already read that far. The distance is not
/// a multiple of [`PIECE_OF_SMALL`], so that a small write does not both prepare pages and start writeback.
const LAG: u64 = PIECE_OF_SMALL * 3 / 2;

/// Positions in the log up to which pages are ready for the writer.
#[derive(Default)]
pub(super) struct Pages {
    /// The log position up to which pages are in the page cache.
    made: u64,
    /// The log position up to which pages are also mapped for writing.
    mapped: u64,
    /// Whether the log's file system is copy-on-write. It is determined at the first write.
    copy_on_write: Option<bool>,
    writes_in_place: bool,
}

/// How the log is fsynced, and how far.
#[derive(Clone, Copy)]
struct Flushing {
    flush: FlushMode,
    flushed: u64,
    syncing: bool,
}

impl Pages {
    /// Writes `bytes` at position `at`, the log's end. While an fsync runs, no writeback is started, since the disk may
    /// be too slow for both.
    fn write(&mut self, segment: &Segment, at: u64, bytes: &[u8], flushing: Flushing) -> io::Result<()> {
        let Flushing { flush, flushed, syncing } = flushing;
        let base = segment.base();
        let end = at + bytes.len() as u64;
        if self.copy_on_write.is_none() {
            let file = segment.file()?;
            self.copy_on_write = Some(file.is_copy_on_write());
            self.writes_in_place = file.writes_in_place();
        }
        let is_large_sync = flush == FlushMode::Sync && end - flushed > UNSYNCED_WITH_ZEROS_MAX;
        if self.copy_on_write == Some(true) || is_large_sync {
            return segment.file()?.write_at(at - base, bytes);
        }
        let piece = match flush {
            FlushMode::Sync => PIECE_OF_SYNCED,
            FlushMode::Async if bytes.len() > SMALL => PIECE_OF_LARGE,
            FlushMode::Async => PIECE_OF_SMALL,
        };
        // Returns the file offset and length of the pages that this write still needs, rounded up to a whole piece, and
        // advances `ready`.
        let missing = |ready: &mut u64| {
            (end > *ready).then(|| {
                let from = at.max(*ready);
                *ready = segment.end().min(base + (end - base).next_multiple_of(piece));
                (from - base, *ready - from)
            })
        };
        if let Some((from, len)) = missing(&mut self.made) {
            segment.file()?.make_pages(from, len)?;
        }
        let is_mapped = self.writes_in_place && piece == PIECE_OF_SMALL;
        let Some(Ok(mapping)) = is_mapped.then(|| segment.mapping()) else {
            return segment.file()?.write_at(at - base, bytes);
        };
        if let Some((from, len)) = missing(&mut self.mapped) {
            mapping.prefault(from as usize, len as usize);
        }
        mapping.write((at - base) as usize, bytes);
        let left_behind = |position: u64| (position - base).saturating_sub(LAG) / WRITTEN_BACK;
        if !syncing && left_behind(end) > left_behind(at) {
            mapping.write_back((left_behind(at) * WRITTEN_BACK) as usize, WRITTEN_BACK as usize);
        }
        Ok(())
    }
}

impl LogWriter {
    /// Whether the pages that are ready for small writes are nearly used up.
    #[inline]
    pub(crate) fn wants_pages(&self) -> bool {
        let Pages { made, mapped, .. } = self.pages;
        let is_near = made == mapped && (self.position..self.position + PIECE_AHEAD / 2).contains(&made);
        is_near && self.active.as_ref().is_some_and(|segment| (segment.base() + 1..segment.end()).contains(&made))
    }

    /// Prepares the next few pages of the log, if they are [nearly used up](LogWriter::wants_pages). After a failure,
    /// the write that needs them tries again.
    pub(crate) fn make_pages_ahead(&mut self) {
        let Some(segment) = self.active.as_ref().filter(|it| self.wants_pages() && it.is_allocated()) else { return };
        let from = self.pages.made - segment.base();
        let end = segment.end().min(segment.base() + (from + 1).next_multiple_of(PIECE_AHEAD));
        let len = end - self.pages.made;
        if let (Ok(()), Ok(mapping)) = (segment.file().and_then(|file| file.make_pages(from, len)), segment.mapping()) {
            mapping.prefault(from as usize, len as usize);
            self.pages.made = end;
            self.pages.mapped = end;
        }
    }

    /// Writes `bytes` at the log's end, in the active segment, which must have room. After an error the store rejects
    /// writes until it is reopened.
    pub(super) fn put(&mut self, action: &'static str, bytes: &[u8]) -> Result<(), StoreError> {
        let segment = self.active.as_ref().expect("a segment with the room");
        let flushing =
            Flushing { flush: self.store.options.flush, flushed: self.store.log.flushed(), syncing: self.is_syncing() };
        let written = self.pages.write(segment, self.position, bytes, flushing);
        written.map_err(at_path(segment.path())).map_err(|error| self.poison(action, error))?;
        self.position += bytes.len() as u64;
        Ok(())
    }
}
