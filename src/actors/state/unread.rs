//! Lists the messages that consumer groups wait for, so that retention keeps them (INV-RET-3).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Tables;
use crate::broker::groups::GroupView;
use crate::broker::lite::is_lite_parent;
use crate::broker::offsets::is_accounted;
use crate::broker::topics::TopicView;
use crate::proto::QueueOffset;
use crate::proto::message::names;
use crate::store::Store;
use crate::store::holds::Unread;
use crate::store::retention::Waiter;

impl Tables {
    /// Lists, for each queue with unread messages, the group in use that is furthest behind, and the furthest of the
    /// others. Locks the offsets for one group at a time.
    pub(crate) fn unread(&self, store: &Store) -> Vec<Unread> {
        let mut furthest = BTreeMap::<(u32, bool), Unread>::new();
        let mut hold = |topic: &str, id: i32, offset: i64, waiter: &Waiter| {
            let Some(queue) = u32::try_from(id).ok().and_then(|id| store.queue(topic, id)) else { return };
            let from = QueueOffset(offset as u64);
            let key = (queue.serial(), matches!(waiter, Waiter::Group(_) | Waiter::Paused(_)));
            if from < queue.stored_end() && furthest.get(&key).is_none_or(|known| from < known.from) {
                furthest.insert(key, Unread { queue, from, waiter: waiter.clone() });
            }
        };
        let mut consumed = BTreeSet::new();
        let groups = Vec::from_iter(self.offsets().groups().filter(|group| is_accounted(group)).cloned());
        for view in groups.iter().filter_map(|group| self.group_directory.get(group)) {
            let group = view.name();
            let (waiter, missing) = (self.waiter(&view), Waiter::Missing(Arc::clone(group)));
            let topics = Vec::from_iter(self.offsets().topics_of(group).cloned());
            for topic in topics.iter().filter_map(|topic| self.topic_directory.get(topic)) {
                if self.has_positions_in(group, &topic) {
                    let positions = Vec::from_iter(self.offsets().offsets(group, topic.name()));
                    for (id, offset) in positions {
                        let is_stranded = self.is_stranded(group, &topic, id);
                        hold(topic.name(), id, offset, if is_stranded { &missing } else { &waiter });
                    }
                    consumed.insert(Arc::clone(topic.name()));
                }
            }
            let refused = self.offsets().refused_send_backs(group);
            for (key, offsets) in refused {
                // One that is deleted stays a miss, and holds nothing.
                if store
                    .queue(&key.topic, key.queue_id as u32)
                    .is_some_and(|it| offsets.end > store.oldest(&it).0 as i64)
                {
                    hold(&key.topic, key.queue_id, offsets.start, &missing);
                }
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

    /// The queues in which a group waits for messages that have left the local log.
    pub(crate) fn unread_in_bucket(&self, store: &Store) -> Vec<Unread> {
        let is_behind =
            |it: &Unread| it.waiter.group().is_some() && it.from.max(store.oldest(&it.queue)) < it.queue.min();
        self.unread(store).into_iter().filter(is_behind).collect()
    }

    pub(super) fn waiter(&self, view: &GroupView) -> Waiter {
        let reserved_ms = self.node.settings().config.file_reserved_time.saturating_mul(3_600_000);
        let group = Arc::clone(view.name());
        if view.limit().is_paused {
            return Waiter::Paused(group);
        }
        let is_in_use = view.bounded_idle_ms(self.node.wall(), self.node.now()) < reserved_ms
            || self.clients().consumers.has_members(&group);
        if is_in_use { Waiter::Group(group) } else { Waiter::Abandoned(group) }
    }

    /// Whether the group's stored offsets in the topic say what it has finished. Those of a broadcasting group stem from a
    /// reset or from before it broadcast, and lite topics have positions of their own.
    fn has_positions_in(&self, group: &str, topic: &TopicView) -> bool {
        !is_lite_parent(topic.config())
            && !self.broadcasts(group, topic.name())
            && !self.clients().consumers.only_broadcasts(group)
    }

    /// Who waits for the messages of a topic in which no group has a position.
    fn first_reader(&self, topic: &str) -> Option<Waiter> {
        self.topic_directory.get(topic)?;
        if let Some(group) = names::group_of_retry_topic(topic) {
            return self.group_directory.get(group).map(|view| self.waiter(&view));
        }
        let is_own = self.topics().is_system(topic)
            || self.node.statistics.is_system(topic)
            || names::is_dlq_topic(topic)
            || names::group_of_marks_topic(topic).is_some();
        (!is_own).then_some(Waiter::AnyReader)
    }
}
