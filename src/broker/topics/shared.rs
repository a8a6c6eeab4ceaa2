//! Handles topics that exist in several replica groups: deletions that this group has missed, consumer groups that have
//! no offsets here yet, and the queues to which an ordered topic's keys map.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::TopicTable;
use crate::broker::{BrokerError, Effect};
use crate::proto::body::TopicConfig;
use crate::proto::key_queues;

#[derive(Debug, Default)]
pub(super) struct Shared {
    /// The topics that were deleted while this replica group was down. They are hidden from clients, because new
    /// messages would be lost when the deletion is applied.
    pub doomed: BTreeSet<String>,
    /// The topics that this master has created, and in which it has yet to set initial offsets for the consumer groups
    /// that already consume the topic at other replica groups.
    pub unseeded: BTreeSet<Arc<str>>,
}

impl TopicTable {
    /// Sets the topics whose deletion this replica group has missed, and hides them until they are deleted here too.
    pub(crate) fn set_awaiting_deletion(&mut self, doomed: BTreeSet<String>, out: &mut Vec<Effect>) {
        let before = std::mem::replace(&mut self.shared.doomed, doomed);
        let changed =
            before.symmetric_difference(&self.shared.doomed).filter_map(|name| self.topics.get(name.as_str()));
        for topic in changed {
            match self.shared.doomed.contains(&**topic.name()) {
                true => self.directory.withdraw(topic.name()),
                false => self.directory.publish(Arc::clone(topic.name()), Arc::clone(topic)),
            }
            self.changes.add(Arc::clone(topic.name()), self.topics.len());
            out.push(Effect::Register);
        }
    }

    pub(crate) fn awaits_deletion(&self, topic: &str) -> bool {
        self.shared.doomed.contains(topic)
    }

    pub(crate) fn unseeded(&self) -> &BTreeSet<Arc<str>> {
        &self.shared.unseeded
    }

    /// Adds topics that an earlier master created, but in which it had not yet set initial offsets for the consumer
    /// groups that consume them at other replica groups.
    pub(crate) fn add_unseeded<'a>(&mut self, topics: impl Iterator<Item = &'a Arc<str>>) {
        self.shared.unseeded.extend(topics.filter(|topic| self.topics.contains_key(*topic)).cloned());
    }

    /// Records that these new topics now have initial offsets here for the consumer groups that consume them at other
    /// replica groups.
    pub(crate) fn on_seeded(&mut self, topics: &BTreeSet<Arc<str>>) {
        self.shared.unseeded.retain(|topic| !topics.contains(topic));
    }

    /// Refuses a request that removes queues to which an ordered topic's keys map, unless it also updates the topic's
    /// attribute `key.queues`, which lists those queues. Sends with those keys would fail.
    pub(crate) fn check_key_queues(&self, broker: &str, requested: &TopicConfig) -> Result<(), BrokerError> {
        let Some(present) = self.topics.get(requested.topic_name.as_str()).map(|topic| topic.config()) else {
            return Ok(());
        };
        let listed = key_queues::of(present).and_then(|list| list.get(broker).copied()).unwrap_or(0);
        let names_list = requested.attributes.keys().any(|signed| signed.get(1..) == Some(key_queues::ATTRIBUTE));
        if names_list || requested.write_queue_nums >= listed.min(present.write_queue_nums) {
            return Ok(());
        }
        let topic = &requested.topic_name;
        let what = format!(
            "the keys of topic {topic} use {listed} queues here; change that with `metaq topic update --queues`"
        );
        Err(BrokerError::TopicConfig { what })
    }
}
