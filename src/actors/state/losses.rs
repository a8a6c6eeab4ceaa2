//! Counts the messages that were deleted from the log or the bucket before a consumer group had read them.

use std::sync::{Arc, MutexGuard};

use super::{lock, Tables};
use crate::broker::offsets::losses::{Losses, Sequence};
use crate::proto::message::system::is_internal_topic;
use crate::store::Store;

/// The most consumer groups whose lost messages are logged after one deletion.
pub(super) const LOGGED_MAX: usize = 20;

impl Tables {
    /// Locks the counts of messages that were deleted unread, by group and topic. First drops the counts of groups that
    /// no longer consume the topic: they have no offsets in it, and are not lite groups with it as their parent topic.
    pub(crate) fn losses(&self) -> MutexGuard<'_, Losses> {
        let mut losses = lock(&self.losses);
        losses.retain(|group, topic| {
            self.offsets().offsets(group, topic).next().is_some() || self.is_bound(group, topic)
        });
        losses
    }

    /// Counts the messages that were deleted before their groups read them. Call it after each deletion in the log or
    /// the bucket. Locks the offsets for one group at a time.
    pub(crate) fn note_losses(&self, store: &Store) {
        let groups = Vec::from_iter(self.offsets().groups().cloned());
        let is_applications =
            |topic: &&Arc<str>| !is_internal_topic(topic) && self.topic_directory.get(topic).is_some();
        let mut logged = 0..LOGGED_MAX;
        for group in groups {
            let topics = Vec::from_iter(self.offsets().topics_of(&group).cloned());
            for topic in topics.iter().filter(is_applications) {
                let messages = self.note_loss(store, &group, topic);
                if messages > 0 && logged.next().is_some() {
                    log_loss(&group, topic, messages);
                }
            }
        }
        self.note_cut_incarnations(store);
    }

    fn note_loss(&self, store: &Store, group: &Arc<str>, topic: &Arc<str>) -> i64 {
        let committed = Vec::from_iter(self.offsets().offsets(group, topic));
        let unread = committed.into_iter().filter_map(|(id, offset)| {
            let queue = store.queue(topic, u32::try_from(id).ok()?)?;
            Some((Sequence::Queue(id), offset..store.oldest(&queue).0 as i64))
                .filter(|(_, unread)| offset >= 0 && !unread.is_empty())
        });
        let add =
            |(id, unread)| lock(&self.losses).add((Arc::clone(group), Arc::clone(topic)), id, unread, self.node.now());
        unread.map(add).sum()
    }
}

pub(super) fn log_loss(group: &str, topic: &str, messages: i64) {
    tracing::warn!(messages, topic, group, "retention has deleted unread messages");
}
