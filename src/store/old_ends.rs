//! Where the queues of deleted topics ended. A topic that is created again continues there, so no offset that a client
//! has kept from the deleted topic stands for a new message (INV-OFF-5).
//!
//! Slaves and recovery refuse a record whose offset repeats or skips some of its queue's. So an end counts only while the
//! log has the record before it. Without an end, a queue begins at 0, which both take for a new topic.
//!
//! Each broker derives the ends from its own log, or gets them with the [`ExpiredQueues`]. Their file is a [`snapshot`], and is saved before each queue table:
//! recovery finds later ends in that table and in the log behind it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};

use super::consume_queue::search::first_unexpired;
use super::consume_queue::{ConsumeQueue, QueueExtent};
use super::error::OpenError;
use super::handle::Store;
use super::paths;
use crate::env::Env;
use crate::files::ballast::is_out_of_space;
use crate::files::config_file::ConfigFile;
use crate::files::snapshot::{self, Kind};
use crate::proto::body::ExpiredQueues;

const KIND: Kind = Kind { magic: *b"metaqEND", version: 1 };
/// The most queues whose ends are saved. Beyond that, those with the oldest messages are forgotten.
const QUEUES_MAX: usize = 65_536;
/// The largest file that is read, in bytes: that many topics of long names.
const LEN_MAX: u64 = 32 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OldEnd {
    /// The offset after the queue's last message.
    pub next: u64,
    /// A log position between that message and the first of the next topic, or 0 if it is unknown and has expired.
    pub position: u64,
}

impl OldEnd {
    /// The end of a queue in a log that begins at `log_min`.
    pub(super) fn of(extent: QueueExtent, log_min: u64) -> OldEnd {
        OldEnd { next: extent.next, position: extent.last_end.max(log_min) }
    }
}

/// The ends by topic and queue id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OldEnds(BTreeMap<Arc<str>, BTreeMap<u32, OldEnd>>);

impl OldEnds {
    pub(super) fn get(&self, topic: &str, id: u32) -> Option<OldEnd> {
        self.0.get(topic)?.get(&id).copied()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Arc<str>, u32, OldEnd)> {
        self.0.iter().flat_map(|(topic, ends)| ends.iter().map(move |(id, end)| (topic, *id, *end)))
    }

    /// Keeps `end` unless a later one is known. Returns whether that is a change.
    pub(super) fn note(&mut self, topic: &str, id: u32, end: OldEnd) -> bool {
        let is_new = end.next > 0 && self.get(topic, id).is_none_or(|it| it.position <= end.position && it != end);
        if is_new {
            self.0.entry(topic.into()).or_default().insert(id, end);
        }
        is_new
    }

    pub(super) fn forget(&mut self, topic: &str, id: u32) -> bool {
        let Some(ends) = self.0.get_mut(topic) else { return false };
        let was_known = ends.remove(&id).is_some();
        if ends.is_empty() {
            self.0.remove(topic);
        }
        was_known
    }

    /// The queues beyond the `most` with the newest messages.
    fn surplus(&self, most: usize) -> Vec<(Arc<str>, u32)> {
        let mut all = Vec::from_iter(self.iter());
        all.sort_by_key(|(.., end)| end.position);
        all.truncate(all.len().saturating_sub(most));
        all.into_iter().map(|(topic, id, _)| (Arc::clone(topic), id)).collect()
    }
}

pub(crate) struct OldEndsFile {
    file: ConfigFile,
    /// The [`Queues::ends_changes`](super::queues::Queues::ends_changes) that the file has.
    changes: u64,
}

impl OldEndsFile {
    pub(super) fn open(env: &Env, root: &Path) -> Result<(OldEndsFile, OldEnds), OpenError> {
        let decode = |bytes: &[u8]| snapshot::decode(KIND, bytes);
        let path = paths::old_ends(root);
        let opened =
            ConfigFile::open_or_remove(&env.disk, &path, LEN_MAX, decode, "deleted topics may begin at 0 again");
        let (file, ends) = opened.map_err(|error| OpenError::io("read", &path)(io::Error::other(error)))?;
        Ok((OldEndsFile { file: file.with_ballast_of(root), changes: 0 }, ends.unwrap_or_default()))
    }
}

impl Store {
    /// The [origin](ConsumeQueue::origin) of a queue in which a consumer group begins. The queue keeps it from now on,
    /// however many topics are deleted before its first message.
    pub(crate) fn hold_origin(&self, topic: &str, queue_id: i32) -> i64 {
        let origin = self.origin(topic, queue_id);
        if origin > 0 {
            // At the limit of queues, sends to this one fail anyway.
            let _ = self.queues.get_or_create(topic, queue_id as u32);
        }
        origin
    }

    /// The [origin](ConsumeQueue::origin) of a queue, or 0 if there is no such queue.
    pub(crate) fn origin(&self, topic: &str, queue_id: i32) -> i64 {
        let queue = u32::try_from(queue_id).ok().and_then(|id| self.queue(topic, id));
        queue.map_or(0, |queue| queue.origin().0 as i64)
    }

    /// The log position below which a queue's records are known to be those of a deleted topic.
    pub(crate) fn old_end_position(&self, topic: &str, queue_id: u32) -> u64 {
        self.queues.end_of(topic, queue_id).map_or(0, |end| end.position)
    }

    /// Adds the ends that a log which begins at `log_min` no longer shows, unless a queue already continues there.
    pub(super) fn add_expired_ends(&self, expired: &mut ExpiredQueues, log_min: u64) {
        for (topic, id, end) in self.queues.ends().iter() {
            if end.position <= log_min && self.queues.listed(topic, id).is_none() {
                expired.next.entry(format!("{}{topic}", ExpiredQueues::DELETED)).or_default().insert(id, end.next);
            }
        }
    }

    /// Takes over the end of a deleted queue from a master or a backup, unless this log shows a later one.
    pub(super) fn adopt_end(&self, topic: &str, id: u32, next: u64) {
        if self.queues.end_of(topic, id).is_none_or(|own| own.next != next && own.position <= self.log.min()) {
            self.queues.forget_end(topic, id);
            self.queues.note_end(topic, id, OldEnd { next, position: 0 });
            self.queues_changed.store(true, Ordering::Release);
        }
    }

    /// Hides the messages below the position of their topic's deletion. If a slave crashes before it has saved a deletion,
    /// its recovery appends the new topic's messages to the same queues.
    pub(super) fn hide_deleted(&self, topic: &str, deleted_at: u64) -> io::Result<()> {
        for queue in self.queues.of_topic(topic) {
            let QueueExtent { min, next, .. } = queue.extent();
            let first = first_unexpired(min, next, deleted_at, |number| queue.entry(&self.files, number))?;
            if first > min {
                queue.raise_origin(first);
                self.queues.note_end(topic, queue.id(), OldEnd { next: first, position: deleted_at });
            }
        }
        Ok(())
    }

    /// Forgets the ends that a log without the records above `log_end` no longer proves. Returns their queues.
    pub(super) fn forget_ends_beyond(&self, log_end: u64) -> Vec<Arc<ConsumeQueue>> {
        let mut queues = Vec::new();
        for (topic, id, _) in self.queues.ends().iter().filter(|(.., end)| end.position > log_end) {
            self.queues.forget_end(topic, id);
            queues.extend(self.queues.get(topic, id));
        }
        queues
    }

    /// After recovery: gives the recovered queues their origins, and forgets the ends that the log contradicts.
    pub(super) async fn continue_at_old_ends(&self) -> io::Result<()> {
        let known = self.queues.ends_changes();
        self.forget_ends_beyond(self.log.end());
        let has_lost_ends = self.queues.ends_changes() != known;
        for (topic, deleted_at) in self.deletions().await {
            self.hide_deleted(&topic, deleted_at.0)?;
        }
        for (topic, id, end) in self.queues.ends().iter() {
            let Some(queue) = self.queues.listed(topic, id) else { continue };
            if queue.min().0 == queue.next() && queue.next() < end.next {
                // A crash has taken the new topic's messages, and left the queue's folder.
                queue.forget_all(&self.files).await?;
                queue.begin_at(end.next);
            }
            if queue.min().0 == end.next {
                queue.raise_origin(end.next);
            } else if queue.min().0 < end.next {
                self.queues.forget_end(topic, id);
            }
        }
        // A lost end would seem to count again once the log has grown. The store must open on a full disk.
        if has_lost_ends
            && let Err(error) = self.save_old_ends().await
            && !is_out_of_space(&error)
        {
            return Err(error);
        }
        Ok(())
    }

    /// Saves the ends if they have changed.
    pub(super) async fn save_old_ends(&self) -> io::Result<()> {
        let mut saved = self.old_ends_file.lock().await;
        if saved.changes == self.queues.ends_changes() {
            return Ok(());
        }
        for (topic, id) in self.queues.ends().surplus(QUEUES_MAX) {
            self.queues.forget_end(&topic, id);
        }
        let changes = self.queues.ends_changes();
        saved.file.save(&snapshot::encode(KIND, &self.queues.ends()).map_err(io::Error::other)?).await?;
        saved.changes = changes;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::PhysicalOffset;
    use crate::store::tests::slave::Record::Plain;
    use crate::store::tests::slave::Slave;

    #[test]
    fn the_end_of_the_latest_message_counts_even_if_it_is_lower() {
        let mut ends = OldEnds::default();
        let noted = [(0, 50), (7, 700), (7, 700), (9, 300), (2, 900), (8, 800)];
        let changes = noted.map(|(next, position)| ends.note("T", 0, OldEnd { next, position }));
        assert_eq!(changes, [false, true, false, false, true, false]);
        assert_eq!(ends.get("T", 0), Some(OldEnd { next: 2, position: 900 }));
        assert!(ends.forget("T", 0));
        assert_eq!(ends, OldEnds::default());
    }

    #[test]
    fn the_queues_with_the_oldest_messages_are_forgotten_first() {
        let mut ends = OldEnds::default();
        for (topic, id, position) in [("A", 0, 900), ("B", 0, 100), ("B", 1, 500)] {
            ends.note(topic, id, OldEnd { next: 1, position });
        }
        assert_eq!(ends.surplus(3), []);
        assert_eq!(ends.surplus(1), [("B".into(), 0), ("B".into(), 1)]);
    }

    #[test]
    fn the_other_queues_of_a_topic_keep_their_ends_when_one_is_forgotten() {
        let mut ends = OldEnds::default();
        let end = OldEnd { next: 1, position: 100 };
        ends.note("T", 0, end);
        ends.note("T", 1, end);
        ends.forget("T", 0);
        assert_eq!([ends.get("T", 0), ends.get("T", 1)], [None, Some(end)]);
    }

    #[tokio::test]
    async fn the_saved_ends_are_bounded_but_a_queue_in_which_a_group_began_keeps_its_origin() {
        let slave = Slave::start().await;
        for id in 0..QUEUES_MAX as u32 + 2 {
            slave.store.queues.note_end("T", id, OldEnd { next: 5, position: id.into() });
        }
        assert_eq!(slave.store.hold_origin("T", 0), 5);
        slave.store.save_old_ends().await.unwrap();
        assert_eq!([0, 1, 2].map(|id| slave.store.origin("T", id)), [5, 0, 5]);
    }

    #[tokio::test]
    async fn a_master_passes_on_an_end_once_its_log_no_longer_shows_it() {
        let slave = Slave::start().await;
        slave.store.queues.note_end("T", 0, OldEnd { next: 5, position: 500 });
        assert!(slave.store.queues_below(499).next.is_empty());
        assert_eq!(slave.store.queues_below(500).next["deleted/T"][&0], 5);
    }

    #[tokio::test]
    async fn a_master_s_end_replaces_only_one_that_this_log_no_longer_shows() {
        let mut slave = Slave::start().await;
        slave.writer.begin_anew(PhysicalOffset(4096)).await.unwrap();
        for (id, position, next) in [(0, 4096, 9), (1, 4097, 5)] {
            slave.store.queues.note_end("T", id, OldEnd { next: 5, position });
            slave.store.adopt_end("T", id, 9);
            assert_eq!(slave.store.queue("T", id).unwrap().next(), next, "its own is at {position}");
        }
    }

    #[tokio::test]
    async fn an_end_that_the_log_contradicts_is_forgotten_in_replication_and_at_a_start() {
        let mut slave = Slave::start().await;
        let end = OldEnd { next: 5, position: 0 };
        slave.store.queues.note_end("T", 0, end);
        slave.copy(&[Plain("T", 0)]).await;
        assert_eq!(slave.store.queues.end_of("T", 0), None);
        slave.store.queues.note_end("T", 0, end);
        assert_eq!(slave.restart().await.store.queues.end_of("T", 0), None);
    }

    #[tokio::test]
    async fn a_queue_of_which_a_crash_left_only_the_folder_has_its_origin_at_the_old_end() {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("U", 0)]).await;
        slave.store.queues.note_end("T", 0, OldEnd { next: 5, position: 0 });
        slave.store.env.disk.create_dir_all(&paths::queue_dir(slave.store.root(), "T", 0)).unwrap();
        assert_eq!(slave.restart().await.store.origin("T", 0), 5);
    }
}
