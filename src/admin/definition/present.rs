//! Finds the present entries from which a definition's omitted safeguards take their values. A broker that gets a new
//! topic, consumer group or user follows one that has it already.

use super::entries::{Entry, GroupEntry, TopicEntry};
use super::inventory::Inventory;
use super::user_entry::UserEntry;
use crate::proto::body::TopicConfig;

/// Each topic, consumer group and user of a cluster, as one of its brokers has it.
#[derive(Default)]
pub(super) struct Present(Inventory);

impl Present {
    /// Adds what only this broker has so far. For an ordered topic, a broker that has some of its keys goes first.
    pub fn add(&mut self, broker: &str, has: &Inventory) {
        let Present(all) = self;
        let Inventory { topics, groups, users, mut key_queues, .. } = has.clone().before_pauses();
        for (name, topic) in topics {
            if let Some(list) = key_queues.remove(&name).filter(|list| list.contains_key(broker)) {
                all.key_queues.insert(name.clone(), list);
                all.topics.insert(name, topic);
            } else {
                all.topics.entry(name).or_insert(topic);
            }
        }
        for (name, group) in groups {
            all.groups.entry(name).or_insert(group);
        }
        for (name, user) in users {
            all.users.entry(name).or_insert(user);
        }
    }

    /// A topic that is closed only for a pause counts as open. So it is during the pause, and at a broker that was to get
    /// keys in a pause that has been interrupted or cancelled.
    pub fn topic(&self, broker: &str, has: &Inventory, name: &str) -> Option<TopicEntry> {
        let own = has.topics.get(name);
        if let Some((topic, pause)) = own.zip(has.pauses.get(name)) {
            return Some(TopicEntry::of(name, &TopicConfig { perm: pause.perm_after, ..topic.clone() }));
        }
        let lacks_keys = self.0.key_queues.get(name).is_some_and(|list| !list.contains_key(broker));
        let topic = match own {
            Some(own) if !lacks_keys => own,
            _ => self.0.topics.get(name)?,
        };
        Some(TopicEntry::of(name, topic))
    }

    pub fn group(&self, has: &Inventory, name: &str) -> Option<GroupEntry> {
        has.groups.get(name).or(self.0.groups.get(name)).map(|group| GroupEntry::of(name, group))
    }

    pub fn user(&self, has: &Inventory, name: &str) -> Option<UserEntry> {
        has.users.get(name).or(self.0.users.get(name)).map(|user| UserEntry::of(name, user))
    }
}
