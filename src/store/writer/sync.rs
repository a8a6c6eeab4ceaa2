//! Group commit: one fsync of the log runs at a time, and covers everything appended before it began.

use std::io;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::Arc;

use super::LogWriter;
use crate::env::{debug_invariant, BoxFuture, Canary, Millis};
use crate::proto::PhysicalOffset;
use crate::store::error::{at_path, StoreError};
use crate::store::options::FlushMode;
use crate::store::segment::Segment;

/// The result of an fsync of the log. Pass it to [`LogWriter::finish_sync`].
#[derive(Debug)]
pub struct SyncDone {
    up_to: u64,
    /// The store time of the last record that the fsync covers.
    store_time: Millis,
    result: io::Result<()>,
}

impl LogWriter {
    /// Returns a future that fsyncs everything appended so far, or `None` if all is flushed or an fsync is running. Run
    /// it concurrently with the writer, so that the next batches gather meanwhile, and pass its result to
    /// [`LogWriter::finish_sync`].
    ///
    /// The names and lengths of segments were synced when they were made, so only their bytes are left to do.
    pub fn start_sync(&mut self) -> Option<BoxFuture<'static, SyncDone>> {
        let flushed = self.store.log.flushed();
        let up_to = self.position;
        if self.syncing || flushed == up_to || self.store.state.poisoned().is_some() {
            return None;
        }
        self.syncing = true;
        let segments = self.store.log.segments();
        let dirty = segments.iter().filter(|segment| segment.end() > flushed && segment.base() < up_to);
        let dirty: Vec<Arc<Segment>> = dirty.cloned().collect();
        let mapped = self.store.options.flush == FlushMode::Async;
        let store_time = self.last_store_time;
        Some(Box::pin(async move {
            let result = sync_all(&dirty, up_to, mapped.then_some(flushed..up_to)).await;
            SyncDone { up_to, store_time, result }
        }))
    }

    /// Applies the result of an fsync, and returns the flushed position. Under SYNC_FLUSH, the covered records become
    /// visible to consumers. After a failed fsync the store rejects writes until it is reopened, because a later
    /// success would prove nothing about these bytes.
    pub fn finish_sync(&mut self, done: SyncDone) -> Result<PhysicalOffset, StoreError> {
        self.syncing = false;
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
        self.position.saturating_sub(self.store.log.flushed()) >= unsynced_max
    }

    /// Whether a sync is running.
    pub fn is_syncing(&self) -> bool {
        self.syncing
    }
}

/// Syncs the segments, which are written up to `up_to`. `mapped` is what was written through their mappings.
async fn sync_all(dirty: &[Arc<Segment>], up_to: u64, mapped: Option<Range<u64>>) -> io::Result<()> {
    for segment in dirty {
        if let Some(written) = &mapped {
            segment.release(written).await;
        }
        segment.file()?.sync().await.map_err(at_path(segment.path()))?;
        if segment.end() <= up_to {
            segment.unpin();
        }
    }
    Ok(())
}
