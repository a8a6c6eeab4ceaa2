//! A consume queue: the messages of one (topic, queue id) in order, as entries that point into the commit log.
//!
//! ```text
//!   min ........ max ........ next          min ≤ max ≤ next
//!    |  consumers |  stored,   |
//!    |  see these |  not yet   |
//!    |            |  confirmed |
//!         written ----+
//!         first --+   |                     entries below `written` are in the queue's files,
//!                 [ tail in memory )        those from `first` on in memory
//! ```
//!
//! Only the log writer adds entries. Readers hold the queue by an `Arc` and look at the atomics; the short lock guards
//! the tail. Entries derive from the log, so they are written to files late and in pieces, and recovery makes them again.

mod entry;
mod files;
pub(crate) mod search;
mod tail;
mod waiters;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};

pub use entry::{CQ_UNIT_SIZE, QueueEntry};
pub(crate) use files::{QueueFiles, check_file_sizes};
use tail::Tail;
use waiters::Waiters;
pub use waiters::{Waiter, WaiterId};

use super::cold::Wait;
use crate::proto::QueueOffset;

/// One queue of a topic. Only the log writer adds entries; any thread may read them.
pub struct ConsumeQueue {
    topic: Arc<str>,
    id: u32,
    /// Distinguishes the queues of one store, also those of a topic that was deleted and made again.
    serial: u32,
    origin: AtomicU64,
    min: AtomicU64,
    max: AtomicU64,
    next: AtomicU64,
    deleted: AtomicBool,
    waiters: Waiters,
    tail: Mutex<Tail>,
}

/// Entries copied out of a queue.
pub(crate) struct EntryBlock {
    bytes: [u8; EntryBlock::CAPACITY * CQ_UNIT_SIZE],
    len: usize,
}

/// A queue's range of offsets and the end of its newest record, as recovery and the saved queue table use them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct QueueExtent {
    /// The first offset that a consumer can read.
    pub min: u64,
    /// The offset of the next entry.
    pub next: u64,
    /// Where the newest record of the queue ends in the log; 0 if unknown.
    pub last_end: u64,
}

impl ConsumeQueue {
    /// A queue without any entry.
    pub(crate) fn new(topic: Arc<str>, id: u32, serial: u32) -> ConsumeQueue {
        ConsumeQueue {
            topic,
            id,
            serial,
            origin: AtomicU64::new(0),
            min: AtomicU64::new(0),
            max: AtomicU64::new(0),
            next: AtomicU64::new(0),
            deleted: AtomicBool::new(false),
            waiters: Waiters::default(),
            tail: Mutex::new(Tail::default()),
        }
    }

    pub fn topic(&self) -> &Arc<str> {
        &self.topic
    }

    pub fn id(&self) -> u32 {
        self.id
    }

    /// The first message that can be read; equal to [`ConsumeQueue::max`] if there is none.
    pub fn min(&self) -> QueueOffset {
        QueueOffset(self.min.load(Ordering::Acquire)).max(self.origin())
    }

    /// The offset of the queue's very first message: 0, or the end of a deleted topic of the same name. Once that message
    /// has left the local log, a restart resets it to 0.
    pub(crate) fn origin(&self) -> QueueOffset {
        // At a slave, the deleted topic's last messages may still be unconfirmed.
        QueueOffset(self.origin.load(Ordering::Acquire)).min(self.max())
    }

    pub(crate) fn raise_origin(&self, origin: u64) {
        self.origin.fetch_max(origin, Ordering::AcqRel);
    }

    /// One above the last message that consumers may see.
    pub fn max(&self) -> QueueOffset {
        QueueOffset(self.max.load(Ordering::Acquire))
    }

    /// One above the last message there is, whether consumers may see it yet or not.
    pub fn stored_end(&self) -> QueueOffset {
        QueueOffset(self.tail().next()).max(self.max())
    }

    /// True once the topic was deleted, which can happen at any await. From then on nothing is stored under this handle, and
    /// reads through it find no entry, even if a topic of the same name is created again.
    pub fn is_deleted(&self) -> bool {
        self.deleted.load(Ordering::Acquire)
    }

    /// Registers a long poll for offset `from`. The log writer calls `waiter` once, with the new maximum, as soon as
    /// that is above `from`. If it already is, or the queue is deleted, `waiter` is returned instead.
    pub fn add_waiter(&self, from: QueueOffset, waiter: Waiter) -> Result<WaiterId, Waiter> {
        self.waiters.park(from, waiter, || self.max() > from || self.is_deleted())
    }

    /// Removes a long poll, for example on its timeout. `None` if its waiter has already been called.
    pub fn remove_waiter(&self, id: WaiterId) -> Option<Waiter> {
        self.waiters.remove(id)
    }

    /// Removes all long polls, so that the caller can respond to them at shutdown or when the topic is deleted.
    pub fn take_waiters(&self) -> Vec<Waiter> {
        self.waiters.take_all()
    }

    /// The number of long polls that wait on this queue.
    #[cfg(feature = "internals")]
    pub fn waiting(&self) -> usize {
        self.waiters.len()
    }

    pub(crate) fn serial(&self) -> u32 {
        self.serial
    }

    /// The offset of the next entry. Only the log writer and recovery change it.
    pub(crate) fn next(&self) -> u64 {
        self.next.load(Ordering::Relaxed)
    }

    pub(crate) fn set_next(&self, next: u64) {
        self.next.store(next, Ordering::Relaxed);
    }

    /// Appends entries in memory, each with its offset, which must continue the queue. Returns the number of entries
    /// not yet written to the files, before and after the call.
    pub(crate) fn push(&self, entries: impl IntoIterator<Item = (u64, QueueEntry)>) -> (usize, usize) {
        let mut tail = self.tail();
        // Entries for a deleted topic's queue are dropped.
        if self.is_deleted() {
            return (0, 0);
        }
        let before = tail.unwritten();
        entries.into_iter().for_each(|(at, entry)| tail.push(at, &entry));
        (before, tail.unwritten())
    }

    /// Makes the offsets below `max` visible to consumers, and wakes the long polls that wait for them.
    pub(crate) fn publish(&self, max: u64) {
        self.max.store(max, Ordering::Release);
        self.waiters.on_published(QueueOffset(max));
    }

    pub(crate) fn mark_deleted(&self) {
        self.deleted.store(true, Ordering::Release);
        *self.tail() = Tail::default();
    }

    /// Resets the queue to the state that recovery found: entries below `extent.next` are in the files from byte
    /// `first_file` on.
    pub(crate) fn restore(&self, extent: QueueExtent, first_file: Option<u64>) {
        *self.tail() = Tail::restored(extent, first_file);
        self.origin.fetch_min(extent.min, Ordering::AcqRel);
        self.min.store(extent.min, Ordering::Release);
        self.next.store(extent.next, Ordering::Relaxed);
        self.max.store(extent.next, Ordering::Release);
    }

    /// Lowers the queue's minimum, after a corrupt record before it has been repaired.
    pub(crate) fn lower_min(&self, min: u64) {
        self.min.fetch_min(min, Ordering::AcqRel);
    }

    /// Raises the minimum, not past the maximum.
    pub(crate) fn raise_min(&self, min: u64) {
        let min = min.min(self.max.load(Ordering::Acquire));
        self.min.fetch_max(min, Ordering::AcqRel);
    }

    /// Hides the unconfirmed entries from `max` on. Call it only before any reader starts.
    pub(crate) fn lower_max(&self, max: u64) {
        self.max.store(max, Ordering::Release);
    }

    /// Removes all files of a queue whose records have expired, and keeps its next offset. The removal is fsynced: a
    /// slave sets a queue's next offset to its master's only if the queue has no files, so a power cut must not bring
    /// one back.
    pub(crate) async fn forget_all(&self, files: &QueueFiles) -> io::Result<()> {
        let bases = files.bases(self)?;
        for base in &bases {
            files.remove(self, *base)?;
        }
        self.begin_at(self.next());
        if !bases.is_empty() {
            files.sync_directory(self).await?;
        }
        Ok(())
    }

    /// Whether the queue has no entries and no files, only a next offset.
    pub(crate) fn is_bare(&self) -> bool {
        self.min().0 == self.next() && self.first_file().is_none()
    }

    /// Sets the offset of the first entry, in a queue that has no files.
    pub(crate) fn begin_at(&self, next: u64) {
        self.restore(QueueExtent { min: next, next, last_end: 0 }, None);
    }

    /// Truncates the queue at offset `next`. The removed entries must not be visible to consumers yet.
    pub(crate) fn cut(&self, files: &QueueFiles, next: u64) -> io::Result<()> {
        assert!(self.max().0 <= next, "what is confirmed is never taken back");
        let last_end = match next.checked_sub(1) {
            Some(last) => self.entry(files, last)?.map_or(0, |entry| entry.end().0),
            None => 0,
        };
        let written_beyond = self.tail().cut(next, last_end);
        self.set_next(next);
        self.origin.fetch_min(next, Ordering::AcqRel);
        if written_beyond {
            let bases = files.bases(self)?;
            files.cut(self, next * CQ_UNIT_SIZE as u64, &bases)?;
            if bases.iter().all(|base| *base >= next * CQ_UNIT_SIZE as u64) {
                self.set_first_file(None);
            }
        }
        Ok(())
    }

    /// Writes what is not in the files yet and keeps at most `keep` entries in memory.
    pub(crate) fn write_tail(&self, files: &QueueFiles, keep: usize) -> io::Result<()> {
        let mut tail = self.tail();
        // Check under the lock. A topic's deletion takes the same lock before it removes the files.
        if self.is_deleted() {
            return Ok(());
        }
        tail.write(self, files, keep)
    }

    /// Frees the in-memory copies of the entries that are already in the files.
    pub(crate) fn rest(&self) {
        self.tail().forget_written(0);
    }

    /// The queue's range of offsets, including entries that are only in memory.
    pub(crate) fn extent(&self) -> QueueExtent {
        let tail = self.tail();
        QueueExtent { min: self.min().0, next: tail.next(), last_end: tail.last_end() }
    }

    /// Byte at which the first file begins; `None` if there is no file.
    pub(crate) fn first_file(&self) -> Option<u64> {
        self.tail().first_file
    }

    /// Removes the queue's first file, if that still begins at `base`. Retention runs concurrently with the writer,
    /// which may have reused the path for another queue.
    pub(crate) fn remove_first_file(&self, files: &QueueFiles, base: u64) -> io::Result<()> {
        // Keep the file open, so that its blocks are freed only after the lock is released.
        let _open = files.open(self, base, false);
        let mut tail = self.tail();
        if self.is_deleted() || tail.first_file != Some(base) {
            return Ok(());
        }
        match files.remove(self, base) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => tail.first_file = Some(base + files.file_size()),
        }
        Ok(())
    }

    pub(crate) fn set_first_file(&self, base: Option<u64>) {
        self.tail().first_file = base;
    }

    /// Copies up to [`EntryBlock::CAPACITY`] entries from the offsets `from..end` into `block`. A short block does not
    /// mean that the queue has ended.
    pub(crate) fn entries(&self, files: &QueueFiles, from: u64, end: u64, block: &mut EntryBlock) -> io::Result<()> {
        self.entries_as(Wait::ForDevice, files, from, end, block)
    }

    pub(crate) fn entries_as(
        &self,
        wait: Wait,
        files: &QueueFiles,
        from: u64,
        end: u64,
        block: &mut EntryBlock,
    ) -> io::Result<()> {
        block.len = 0;
        let count = end.saturating_sub(from).min(EntryBlock::CAPACITY as u64) as usize;
        if count == 0 {
            return Ok(());
        }
        let in_files = {
            let tail = self.tail();
            let in_files = tail.first().saturating_sub(from);
            if in_files == 0 {
                block.len = tail.copy(from, count, &mut block.bytes);
                return Ok(());
            }
            in_files
        };
        files.read_block_as(wait, self, from, end.min(from + in_files), block)
    }

    /// The entry at offset `at`, or `None` if there is none.
    pub(crate) fn entry(&self, files: &QueueFiles, at: u64) -> io::Result<Option<QueueEntry>> {
        let mut block = EntryBlock::default();
        self.entries(files, at, at + 1, &mut block)?;
        let entry = block.iter().next();
        Ok(entry)
    }

    fn tail(&self) -> MutexGuard<'_, Tail> {
        // Ignore poisoning: no code panics under this lock, and the tail's counters would still be consistent.
        self.tail.lock()
    }
}

impl std::fmt::Debug for ConsumeQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let min = self.min().0;
        let max = self.max().0;
        write!(f, "ConsumeQueue({}/{} {min}..{max})", self.topic, self.id)
    }
}

impl EntryBlock {
    /// Entries a block holds: enough for two ordinary pulls, small enough for the stack.
    pub(crate) const CAPACITY: usize = 64;

    /// The entries, up to the first that was never written.
    pub(crate) fn iter(&self) -> impl Iterator<Item = QueueEntry> + '_ {
        QueueEntry::decode_all(&self.bytes[..self.len * CQ_UNIT_SIZE])
    }

    /// The entries from the one with this index on, up to the first that was never written.
    pub(crate) fn iter_from(&self, first: usize) -> impl Iterator<Item = QueueEntry> + '_ {
        QueueEntry::decode_all(self.bytes[..self.len * CQ_UNIT_SIZE].get(first * CQ_UNIT_SIZE..).unwrap_or_default())
    }

    /// The number of entries in the block, including any that were never written.
    pub(crate) fn len(&self) -> usize {
        self.len
    }
}

impl Default for EntryBlock {
    fn default() -> EntryBlock {
        EntryBlock { bytes: [0; EntryBlock::CAPACITY * CQ_UNIT_SIZE], len: 0 }
    }
}
