//! Deletes a topic's consume queues. A slave deletes only up to the log position at which its master deleted the topic.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::future::join;

use super::consume_queue::ConsumeQueue;
use super::error::StoreError;
use super::handle::Store;
use super::{paths, trash};
use crate::env::{BoxFuture, Canary};
use crate::maps::NameMap;
use crate::proto::PhysicalOffset;
use crate::proto::message::system;

impl Store {
    /// Deletes a topic's consume queues and their files. Its records stay in the log until their segments expire.
    /// Returns the deleted queues, so that the caller can respond to their long polls. A new topic of the same name
    /// continues at [their ends](super::old_ends).
    ///
    /// After `Ok`, no crash brings the queues back. After an error a crash may, until the deletion is repeated.
    #[cfg(feature = "internals")]
    pub async fn delete_topic(&self, topic: &str) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        self.delete_topics(&[topic]).await
    }

    /// [`Store::delete_topic`] for several topics, with one save and one fsync for all.
    pub(crate) async fn delete_topics(&self, topics: &[&str]) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        let topics = Vec::from_iter(topics.iter().copied().filter(|topic| paths::is_directory_name(topic)));
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        let directory = paths::consume_queue_dir(&self.options.root);
        let may_have_waiting = self.has_waiting_messages() && !self.env.canary(Canary::WaitingOutlivesDeletion);
        let mut all_removed = Vec::new();
        let mut removals = Vec::new();
        let mut ends = Vec::new();
        let mut lite_names = Vec::new();
        for topic in topics {
            let removed = self.queues.remove(topic, self.log.min(), |_| true);
            self.abandon(&removed);
            if self.env.canary(Canary::StaleOffsetCounts) {
                removed.iter().for_each(|queue| self.queues.forget_end(topic, queue.id()));
            }
            lite_names.push(self.lite.delete_parent(topic, u64::MAX));
            // The writer now rejects appends to these queues, so records after the log's current end belong to a new
            // topic.
            if may_have_waiting || removed.iter().any(|queue| queue.next() > 0) {
                ends.push((topic, self.log.end()));
            }
            // Move the directory away before any await, because a new topic of the same name may create it again.
            removals.push(trash::discard(&self.env.disk, &directory, &directory.join(topic), removed.first()));
            all_removed.extend(removed);
        }
        self.finish_deletion(removals, &ends, lite_names).await?;
        self.env
            .disk
            .sync_dir(&directory)
            .await
            .map_err(StoreError::io_at("fsync the consume queue directory", &directory))?;
        Ok(all_removed)
    }

    /// Like [`Store::delete_topic`], for a slave whose master deleted the topic at log position `deleted_at`. Later
    /// records belong to a new topic of the same name, and stay. Earlier records that are still to be
    /// replicated get no queue entry.
    pub async fn delete_topic_below(
        &self,
        topic: &str,
        deleted_at: PhysicalOffset,
    ) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        self.delete_topics_below(&[(topic, deleted_at)]).await
    }

    /// [`Store::delete_topic_below`] for several topics, with one save for all.
    pub(crate) async fn delete_topics_below(
        &self,
        deletions: &[(&str, PhysicalOffset)],
    ) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        let deletions = Vec::from_iter(deletions.iter().copied().filter(|(topic, _)| paths::is_directory_name(topic)));
        if deletions.is_empty() {
            return Ok(Vec::new());
        }
        // Add the tombstones first, so that the writer creates no queue for a record of a deleted topic.
        let mut deleted_topics = self.deleted_topics.lock().await;
        deletions.iter().for_each(|(topic, deleted_at)| deleted_topics.add(topic, deleted_at.0));
        drop(deleted_topics);
        let queues_folder = paths::consume_queue_dir(&self.options.root);
        let mut removed = Vec::new();
        for (topic, deleted_at) in &deletions {
            removed.extend(self.queues.remove(topic, self.log.min(), |queue| queue.extent().last_end <= deleted_at.0));
        }
        self.abandon(&removed);
        let discard = |queue: &Arc<ConsumeQueue>| {
            let folder = queues_folder.join(&**queue.topic()).join(queue.id().to_string());
            trash::discard(&self.env.disk, &queues_folder, &folder, Some(queue))
        };
        let removals = removed.iter().map(discard).collect();
        let lite_names = deletions.iter().map(|(topic, at)| self.lite.delete_parent(topic, at.0)).collect();
        let hidden = deletions.iter().try_for_each(|(topic, deleted_at)| self.hide_deleted(topic, deleted_at.0));
        self.finish_deletion(removals, &[], lite_names).await?;
        hidden.map_err(StoreError::io("read a consume queue"))?;
        for (topic, _) in deletions {
            let directory = queues_folder.join(topic);
            if self.env.disk.exists(&directory) {
                let synced = self.env.disk.sync_dir(&directory).await;
                synced.map_err(StoreError::io_at("fsync the consume queue directory", &directory))?;
            }
        }
        Ok(removed)
    }

    /// The tombstones: for each deleted topic that may still have records in the log, the log's end at its deletion.
    pub async fn deletions(&self) -> BTreeMap<Arc<str>, PhysicalOffset> {
        let deleted = self.deleted_topics.lock().await;
        deleted.ends().iter().map(|(topic, end)| (Arc::clone(topic), PhysicalOffset(end))).collect()
    }

    /// At a slave: returns the topics that the replicated log has shown to be deleted and recreated since the last
    /// call. Consumer offsets that were copied before this call belong to the old topic.
    pub(crate) async fn take_topics_begun_anew(&self) -> BTreeSet<Arc<str>> {
        std::mem::take(&mut self.deleted_topics.lock().await.begun_anew)
    }

    /// The log position at which `topic` was last deleted, or 0. Its records below that position belong to no queue.
    pub async fn deleted_at(&self, topic: &str) -> PhysicalOffset {
        PhysicalOffset(self.deleted_topics.lock().await.ends().of(topic))
    }

    /// Lowers all tombstones of deleted topics to `end`, where this log diverges from the old master's. Records that
    /// are written there later must not count as deleted.
    pub async fn end_deletions_at(&self, end: PhysicalOffset) -> Result<(), StoreError> {
        let mut deleted = self.deleted_topics.lock().await;
        deleted.on_recovered(self.log.min(), end.0);
        deleted.save(0).await.map_err(StoreError::io("save the list of deleted topics"))
    }

    /// At a slave: notes the master's current `epoch`, learned from replication or from copied metadata. If the epoch
    /// has changed, the log positions recorded for topic deletions (tombstones) are lowered to at most this log's end.
    /// Higher ones may refer to a part of the old master's log that was lost. The current master sends the deletions
    /// that still apply.
    pub async fn expect_deletions_of(&self, epoch: Option<i32>) -> Result<(), StoreError> {
        let mut deleted = self.deleted_topics.lock().await;
        if epoch.is_some()
            && std::mem::replace(&mut deleted.epoch, epoch) != epoch
            && !self.env.canary(Canary::DeletionOfAnotherEpoch)
        {
            deleted.on_recovered(self.log.min(), self.log.end());
        }
        deleted.save(0).await.map_err(StoreError::io("save the list of deleted topics"))
    }

    /// Saves the tombstones of deleted topics if they have changed, or if an earlier save failed.
    pub(crate) async fn save_deleted_topics(&self) -> io::Result<()> {
        self.deleted_topics.lock().await.save(self.log.min()).await
    }

    /// Whether the log holds delayed, timed or half messages. They are stored under system topics, and may be destined
    /// for any topic.
    fn has_waiting_messages(&self) -> bool {
        let queues = [system::SCHEDULE_TOPIC, system::TIMER_TOPIC, system::TRANS_HALF_TOPIC]
            .into_iter()
            .flat_map(|topic| self.queues_of(topic));
        queues.into_iter().any(|queue| queue.next() > queue.min().0)
    }

    fn abandon(&self, queues: &[Arc<ConsumeQueue>]) {
        for queue in queues {
            queue.mark_deleted();
            self.files.forget(queue);
        }
        self.queues_changed.fetch_or(!queues.is_empty(), Ordering::AcqRel);
    }

    /// Awaits the `removals` of files, and concurrently saves a tombstone for each topic and log position in `ends`.
    async fn finish_deletion(
        &self,
        removals: Vec<BoxFuture<'static, io::Result<()>>>,
        ends: &[(&str, u64)],
        lite_names: Vec<NameMap<u64>>,
    ) -> Result<(), StoreError> {
        let remove = async {
            let mut files_gone = Ok(());
            for removal in removals {
                files_gone = removal.await.and(files_gone);
            }
            files_gone
        };
        let note = async {
            let mut deleted_topics = self.deleted_topics.lock().await;
            ends.iter().for_each(|(topic, end)| deleted_topics.add(topic, *end));
            deleted_topics.save(self.log.min()).await
        };
        let (files_gone, noted) = join(remove, note).await;
        for names in lite_names {
            self.release_incarnations(names).await;
        }
        noted.map_err(StoreError::io("record the topic's deletion"))?;
        files_gone
            .map_err(StoreError::io_at("delete the topic's queues", &paths::consume_queue_dir(&self.options.root)))
    }
}
