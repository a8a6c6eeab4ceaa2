//! Group commit: one fsync of the log runs at a time, and covers everything appended before it began.

use std::io;
use std::ops::Range;
use std::sync::atomic::Ordering;

use super::LogWriter;
use crate::env::{BoxFuture, Canary, Millis, debug_invariant};
use crate::proto::PhysicalOffset;
use crate::store::commit_log::Segments;
use crate::store::error::{StoreError, at_path};
use crate::store::options::FlushMode;

/// The result of an fsync of the log. Pass it to [`LogWriter::finish_sync`].
#[derive(Debug)]
pub struct SyncDone {
    up_to: u64,
    /// The store time of the last record that the fsync covers.
    store_time: Millis,
    result: io::Result<()>,
}

impl LogWriter {
    /// Returns a future that fsyncs everything appended so far, or `None` if that is flushed or an earlier future covers
    /// it. The future blocks, so run it in [`Disk::offload`](crate::env::Disk::offload), and pass its result to
    /// [`LogWriter::finish_sync`].
    ///
    /// Run these futures one at a time, in order. One that has not begun may be dropped in favour of a later one.
    ///
    /// The names and lengths of segments were synced when they were made, so only their bytes are left to do.
    pub fn start_sync(&mut self) -> Option<BoxFuture<'static, SyncDone>> {
        let flushed = self.store.log.flushed();
        let up_to = self.position;
        if self.syncing_to.unwrap_or(flushed) == up_to || self.store.state.poisoned().is_some() {
            return None;
        }
        self.syncing_to = Some(up_to);
        let segments = self.store.log.segments();
        let mapped = self.store.options.flush == FlushMode::Async;
        let store_time = self.last_store_time;
        Some(Box::pin(async move {
            let result = sync_all(&segments, flushed..up_to, mapped).await;
            SyncDone { up_to, store_time, result }
        }))
    }

    /// Applies the result of an fsync, and returns the flushed position. Under SYNC_FLUSH, the covered records become
    /// visible to consumers. After a failed fsync the store rejects writes until it is reopened, because a later
    /// success would prove nothing about these bytes.
    pub fn finish_sync(&mut self, done: SyncDone) -> Result<PhysicalOffset, StoreError> {
        self.syncing_to.take_if(|up_to| *up_to == done.up_to);
        match done.result {
            Err(error) if !self.store.env.canary(Canary::IgnoreSyncError) => {
                crate::sometimes!("the store took no more writes");
                // The kernel may have dropped the pages that it could not write, so every read must verify checksums.
                self.store.trusted_from.store(u64::MAX, Ordering::Relaxed);
                return Err(self.poison("fsync the commit log", error));
            }
            _ => {}
        }
        if let Some(poisoned) = self.store.state.poisoned() {
            return Err(poisoned);
        }
        self.store.counters.syncs.fetch_add(1, Ordering::Relaxed);
        self.store.log.publish_flushed(done.up_to);
        self.upkeep.on_flushed(done.store_time);
        if self.store.options.flush == FlushMode::Sync {
            self.confirm_up_to(done.up_to);
            debug_invariant!(
                self.confirm_limit.is_some() || self.store.log.confirmed() == self.store.log.flushed(),
                "INV-LOG-1: confirmed differs from flushed without replication"
            );
        }
        Ok(PhysicalOffset(done.up_to))
    }

    /// Whether so much is unsynced that an fsync should start before its interval is over. Otherwise the disk would
    /// idle now, and be overloaded later.
    pub fn wants_sync(&self) -> bool {
        const UNSYNCED_BYTES: u64 = 64 << 20;
        /// The limit on unsynced segments, each of which holds a file descriptor.
        const UNSYNCED_SEGMENTS: u64 = 16;
        let unsynced_max = UNSYNCED_BYTES.min(self.store.segment_size().saturating_mul(UNSYNCED_SEGMENTS));
        !self.is_syncing() && self.position.saturating_sub(self.store.log.flushed()) >= unsynced_max
    }

    /// Whether an fsync from [`LogWriter::start_sync`] has yet to finish.
    pub fn is_syncing(&self) -> bool {
        self.syncing_to.is_some()
    }
}

/// Syncs the segments that hold the log range `written`. With `mapped`, it was written through their mappings.
async fn sync_all(segments: &Segments, written: Range<u64>, mapped: bool) -> io::Result<()> {
    for segment in segments.overlapping(written.clone()) {
        let is_full = segment.end() <= written.end;
        // The fsync that ran while this one waited has finished the segment.
        if is_full && !segment.is_pinned() {
            continue;
        }
        if mapped {
            segment.release(&written).await;
        }
        segment.file()?.sync_here().await.map_err(at_path(segment.path()))?;
        if is_full {
            segment.unpin();
        }
    }
    Ok(())
}
