//! Lists the messages that consumer groups wait for, so that retention keeps them (INV-RET-3).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Tables;
use crate::broker::lite::is_lite_parent;
use crate::broker::offsets::is_accounted;
use crate::proto::QueueOffset;
use crate::proto::message::names;
use crate::store::Store;
use crate::store::holds::Unread;
use crate::store::retention::Waiter;

impl Tables {
    /// Lists, for each queue with unread messages, the groups that are furthest behind: of those in use, and of the
    /// abandoned ones. Locks the offsets for one group at a time.
    pub(crate) fn unread(&self, store: &Store) -> Vec<Unread> {
        let mut furthest = BTreeMap::<(Arc<str>, u32, bool), Unread>::new();
        let mut consumed = BTreeSet::new();
        let groups = Vec::from_iter(self.offsets().groups().filter(|group| is_accounted(group)).cloned());
        for group in groups {
            let waiter = self.waiter(&group);
            let topics = Vec::from_iter(self.offsets().topics_of(&group).cloned());
            for topic in topics.into_iter().filter(|topic| self.has_positions_in(&group, topic)) {
                let positions = Vec::from_iter(self.offsets().offsets(&group, &topic));
                for (id, offset) in positions {
                    let Some(queue) = u32::try_from(id).ok().and_then(|id| store.queue(&topic, id)) else { continue };
                    let from = QueueOffset(offset as u64);
                    let key = (Arc::clone(&topic), queue.id(), matches!(waiter, Waiter::Group(_)));
                    if from < queue.stored_end() && furthest.get(&key).is_none_or(|known| from < known.from) {
                        furthest.insert(key, Unread { queue, from, waiter: waiter.clone() });
                    }
                }
                consumed.insert(topic);
            }
        }
        let mut unread = Vec::from_iter(furthest.into_values());
        for topic in store.topics().into_iter().filter(|topic| !consumed.contains(topic)) {
            let Some(waiter) = self.first_reader(&topic) else { continue };
            let whole = |queue| Unread { queue, from: QueueOffset(0), waiter: waiter.clone() };
            unread.extend(store.queues_of(&topic).into_iter().map(whole));
        }
        unread
    }

    /// The topics in which a group waits for messages that have left the local log.
    pub(crate) fn unread_in_bucket(&self, store: &Store) -> BTreeSet<Arc<str>> {
        let is_behind =
            |it: &Unread| it.waiter.group().is_some() && it.from.max(store.oldest(&it.queue)) < it.queue.min();
        self.unread(store).into_iter().filter(is_behind).map(|it| Arc::clone(it.queue.topic())).collect()
    }

    fn waiter(&self, group: &Arc<str>) -> Waiter {
        let reserved_ms = self.node.settings().config.file_reserved_time.saturating_mul(3_600_000);
        let is_in_use = self.group_directory.get(group).is_some_and(|view| {
            view.limit().is_paused
                || view.bounded_idle_ms(self.node.wall(), self.node.now()) < reserved_ms
                || self.clients().consumers.has_members(group)
        });
        if is_in_use { Waiter::Group(Arc::clone(group)) } else { Waiter::Abandoned(Arc::clone(group)) }
    }

    /// Whether the group's stored offsets in the topic say what it has finished. Those of a broadcasting group stem from a
    /// reset, and lite topics have positions of their own.
    fn has_positions_in(&self, group: &str, topic: &str) -> bool {
        self.topic_directory.get(topic).is_some_and(|view| !is_lite_parent(view.config()))
            && !self.broadcasts(group, topic)
    }

    /// Who waits for the messages of a topic in which no group has a position.
    fn first_reader(&self, topic: &str) -> Option<Waiter> {
        self.topic_directory.get(topic)?;
        if let Some(view) = names::group_of_retry_topic(topic).and_then(|group| self.group_directory.get(group)) {
            return Some(self.waiter(view.name()));
        }
        let is_own = self.topics().is_system(topic)
            || self.node.statistics.is_system(topic)
            || names::is_dlq_topic(topic)
            || names::group_of_marks_topic(topic).is_some();
        (!is_own).then_some(Waiter::AnyReader)
    }
}
