//! Deletes a topic's consume queues. A slave deletes only up to the log position at which its master deleted the topic.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::Ordering;
use std::sync::Arc;

use futures::future::join;

use super::consume_queue::ConsumeQueue;
use super::error::StoreError;
use super::handle::Store;
use super::{paths, trash};
use crate::env::{BoxFuture, Canary};
use crate::maps::NameMap;
use crate::proto::message::system;
use crate::proto::PhysicalOffset;

impl Store {
    /// Deletes the queues of a topic and their files; its records stay in the log until their segments expire. Gives
    /// back the dead handles, so that the caller can answer whoever is parked on them. A topic of the same name starts
    /// anew at offset 0. When this returns `Ok`, no crash brings the queues back; after an error one may, and deleting the
    /// topic again makes it sure.
    pub async fn delete_topic(&self, topic: &str) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        self.delete_topics(&[topic]).await
    }

    /// The same for several, with one save and one fsync for all.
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
            let removed = self.queues.remove_topic(topic);
            self.abandon(&removed);
            lite_names.push(self.lite.delete_parent(topic, u64::MAX));
            // From here on the writer takes nothing for these queues, and a new topic's records come behind.
            if may_have_waiting || removed.iter().any(|queue| queue.next() > 0) {
                ends.push((topic, self.log.end()));
            }
            // Before anything is waited for: a new topic of that name may make the directory again.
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

    /// Deletes what a topic has of records below `deleted_at`: its master deleted it when the log ended there. What lies
    /// behind is a newer topic's of the same name, whose queues stay; what is still to come from below makes no queue.
    /// Otherwise as [`Store::delete_topic`].
    pub async fn delete_topic_below(
        &self,
        topic: &str,
        deleted_at: PhysicalOffset,
    ) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        self.delete_topics_below(&[(topic, deleted_at)]).await
    }

    /// The same for several, with one save for all.
    pub(crate) async fn delete_topics_below(
        &self,
        deletions: &[(&str, PhysicalOffset)],
    ) -> Result<Vec<Arc<ConsumeQueue>>, StoreError> {
        let deletions = Vec::from_iter(deletions.iter().copied().filter(|(topic, _)| paths::is_directory_name(topic)));
        if deletions.is_empty() {
            return Ok(Vec::new());
        }
        // First of all: from here on the writer makes no queue of an older record.
        let mut deleted_topics = self.deleted_topics.lock().await;
        deletions.iter().for_each(|(topic, deleted_at)| deleted_topics.add(topic, deleted_at.0));
        drop(deleted_topics);
        let queues_folder = paths::consume_queue_dir(&self.options.root);
        let mut removed = Vec::new();
        for (topic, deleted_at) in &deletions {
            // A queue's numbers begin anew with the topic, and the queue with them: none has records on both sides.
            removed.extend(self.queues.remove_some(topic, |queue| queue.extent().last_end <= deleted_at.0));
        }
        self.abandon(&removed);
        let discard = |queue: &Arc<ConsumeQueue>| {
            let folder = queues_folder.join(&**queue.topic()).join(queue.id().to_string());
            trash::discard(&self.env.disk, &queues_folder, &folder, Some(queue))
        };
        let removals = removed.iter().map(discard).collect();
        let lite_names = deletions.iter().map(|(topic, at)| self.lite.delete_parent(topic, at.0)).collect();
        self.finish_deletion(removals, &[], lite_names).await?;
        for (topic, _) in deletions {
            let directory = queues_folder.join(topic);
            if self.env.disk.exists(&directory) {
                let synced = self.env.disk.sync_dir(&directory).await;
                synced.map_err(StoreError::io_at("fsync the consume queue directory", &directory))?;
            }
        }
        Ok(removed)
    }

    /// Where the log ended when topics were deleted of which it still has records.
    pub async fn deletions(&self) -> BTreeMap<Arc<str>, PhysicalOffset> {
        let deleted = self.deleted_topics.lock().await;
        deleted.ends().iter().map(|(topic, end)| (Arc::clone(topic), PhysicalOffset(end))).collect()
    }

    /// On a slave: the topics that the log has shown to be deleted and made again, since the last call. Consumer offsets that
    /// were copied before that call are those of the old topic.
    pub(crate) async fn take_topics_begun_anew(&self) -> BTreeSet<Arc<str>> {
        std::mem::take(&mut self.deleted_topics.lock().await.begun_anew)
    }

    /// The topic's records below this belong to no queue.
    pub async fn deleted_at(&self, topic: &str) -> PhysicalOffset {
        PhysicalOffset(self.deleted_topics.lock().await.ends().of(topic))
    }

    /// The log goes on from `end` otherwise than it did at the master, where topics may have been deleted behind that: what
    /// comes to lie there now is not theirs.
    pub async fn end_deletions_at(&self, end: PhysicalOffset) -> Result<(), StoreError> {
        let mut deleted = self.deleted_topics.lock().await;
        deleted.on_recovered(self.log.min(), end.0);
        deleted.save(0).await.map_err(StoreError::io("save the list of deleted topics"))
    }

    /// A slave hears that its master writes in `epoch`, by its log or by its tables, whichever comes first. What a master of
    /// another epoch deleted beyond this log's end may lie in a part that is lost; the present one tells what still holds.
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

    /// Writes down which topics are deleted, if that could not be done at once or has changed with the log.
    pub(crate) async fn save_deleted_topics(&self) -> io::Result<()> {
        self.deleted_topics.lock().await.save(self.log.min()).await
    }

    /// Whether the log holds messages that wait or have waited for a time or a commit, and so may be any topic's.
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

    /// Waits for the `removals` of files, and meanwhile saves where the log ended for each topic.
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
