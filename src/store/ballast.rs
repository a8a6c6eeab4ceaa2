//! Reserves disk space for the writes that are needed to free a full disk.
//!
//! Before a segment is deleted, its consume queue entries and the timer log must be written. Before a master starts,
//! its epoch must be. A commit, a reset or a deletion that releases a segment must be saved. On a completely full disk,
//! nothing could therefore ever be deleted.
//!
//! The file `ballast` reserves blocks for these writes. It shrinks in small steps while one of them fails for lack of
//! space, so that new segments and the index get almost none of it. Its content is meaningless.

use std::io;
use std::sync::atomic::Ordering;

use super::consume_queue::ConsumeQueue;
use super::handle::Store;
use crate::env::{Canary, OpenMode, Space};
use crate::files::ballast::{self, len_of, shed};

/// The limit on the size of the ballast (reserved disk space), which is otherwise two segments: a page for each of
/// 8,192 queues.
const BYTES_MAX: u64 = 32 << 20;
/// No ballast file is created on a disk with room for this many segments.
const SEGMENTS_LEFT: u64 = 64;
/// The number of steps in which the ballast file is shrunk to nothing.
const PIECES: u64 = 8;

impl Store {
    /// Creates the ballast file (reserved disk space) or restores its full size, unless the partition is far from full
    /// or has no space to spare. Each process allocates it again, since the file's length does not prove that it has
    /// blocks.
    pub(super) async fn keep_ballast(&self, space: Space) -> io::Result<()> {
        let bytes = self.ballast_bytes();
        let is_wanted = (2 * bytes..SEGMENTS_LEFT * self.segment_size()).contains(&space.available);
        let path = ballast::path(&self.options.root);
        let is_whole = || self.has_ballast.load(Ordering::Acquire) && len_of(&*self.env.disk, &path) >= bytes;
        if !is_wanted || self.env.canary(Canary::NoBallast) || is_whole() {
            return Ok(());
        }
        self.has_ballast.store(false, Ordering::Release);
        self.env.disk.open(&path, OpenMode::CreateOrOpen)?.allocate(bytes).await?;
        self.has_ballast.store(true, Ordering::Release);
        Ok(())
    }

    /// Shrinks the ballast file (reserved disk space) by one step if `error` is an out-of-space error. Returns whether
    /// it did, so that a retry may succeed.
    pub fn shed_ballast(&self, error: &io::Error) -> bool {
        shed(&*self.env.disk, &ballast::path(&self.options.root), error, self.ballast_bytes() / PIECES)
    }

    /// Writes a queue's entries to its files, and keeps the newest `keep` in memory too. On a full disk it frees
    /// reserved space and retries.
    pub(super) fn write_entries(&self, queue: &ConsumeQueue, keep: usize) -> io::Result<()> {
        loop {
            match queue.write_tail(&self.files, keep) {
                Err(error) if self.shed_ballast(&error) => {}
                written => return written,
            }
        }
    }

    fn ballast_bytes(&self) -> u64 {
        BYTES_MAX.min(2 * self.segment_size())
    }
}
