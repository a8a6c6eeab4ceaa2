//! Flushes and closes the store at a clean shutdown.

use std::io;
use std::sync::atomic::Ordering;

use super::LogWriter;
use crate::env::{Millis, offload};
use crate::store::error::StoreError;
use crate::store::paths;
use crate::store::queue_table::QueueTable;

impl LogWriter {
    /// Writes and fsyncs everything, so that the next start need not read the log. Then removes the `abort` marker and
    /// unlocks the store. Reads still work, and appends are rejected.
    ///
    /// Finish all running fsyncs and background jobs first. On an error the marker stays, and the next start recovers.
    pub async fn close(mut self) -> Result<(), StoreError> {
        self.store.set_closing(true);
        let closed = self.write_everything().await;
        self.store.unlock();
        closed
    }

    async fn write_everything(&mut self) -> Result<(), StoreError> {
        if let Some(poisoned) = self.store.state.poisoned() {
            return Err(poisoned);
        }
        self.syncing_to = None;
        if let Some(sync) = self.start_sync() {
            let done = offload(&*self.store.env.disk, sync).await;
            self.finish_sync(done)?;
        }
        self.write_all_queues().await?;
        let synced = self.close_index().await?;
        self.save_state_for_good(synced).await?;
        self.remove_segment_ahead().await?;
        let disk = &self.store.env.disk;
        let root = &self.store.options.root;
        disk.remove_file(&paths::abort(root)).map_err(StoreError::io_at("remove the abort marker", root))?;
        disk.sync_dir(root).await.map_err(StoreError::io_at("fsync the store's directory", root))
    }

    async fn write_all_queues(&mut self) -> Result<(), StoreError> {
        let files = &self.store.files;
        while let Some(queue) = self.dirty.pop_front() {
            self.store.write_entries(&queue, 0).map_err(StoreError::io("write a consume queue"))?;
        }
        files.sync(files.take_unsynced()).await.map_err(StoreError::io("fsync the consume queues"))
    }

    /// Writes and fsyncs the key index. Returns `index_next` and `indexed` for the [`QueueTable`].
    async fn close_index(&self) -> Result<(u64, u64), StoreError> {
        let Some(index) = &self.store.index else { return Ok((0, 0)) };
        let indexed = self.store.dispatched().0;
        if let Some(synced) = index.close().await.map_err(StoreError::index)? {
            self.store.index_synced.fetch_max(synced.0, Ordering::AcqRel);
        }
        Ok((index.next().0, indexed))
    }

    async fn save_state_for_good(&mut self, (index_next, indexed): (u64, u64)) -> Result<(), StoreError> {
        let (mut files, mut checkpoint) = self.upkeep.take_state()?;
        let table = QueueTable { index_next, indexed, ..self.queue_table() };
        let unsaved = |error| StoreError::io("save the queue table")(error);
        let table = table.encode().map_err(io::Error::other).map_err(unsaved)?;
        self.store.save_old_ends().await.map_err(StoreError::io("save the ends of deleted queues"))?;
        files.queue_table.save(&table).await.map_err(io::Error::other).map_err(unsaved)?;
        self.store.save_deleted_topics().await.map_err(StoreError::io("save the deleted topics"))?;
        checkpoint.logics_msg_timestamp = self.last_store_time;
        checkpoint.confirm_phy_offset = self.store.log.confirmed().min(self.store.log.flushed()) as i64;
        checkpoint.index_msg_timestamp = Millis(self.store.index_synced.load(Ordering::Acquire));
        files.checkpoint.save(&checkpoint).await.map_err(StoreError::io("save the checkpoint"))
    }
}
