//! The built-in topics that exist because of a setting, and how routes show them once that setting is off.
//!
//! They stay in the table, with their messages, and come back as they were when the setting is on again.

use std::collections::BTreeMap;

use super::TopicTable;
use crate::proto::body::{TopicConfig, permission};
use crate::proto::message::system::{self, BootOptions};

impl TopicTable {
    /// Creates the missing built-in topics that these settings call for. Returns `true` if there were any.
    pub(crate) fn add_boot_topics(&mut self, boot: &BootOptions<'_>) -> bool {
        let mut made = false;
        for topic in system::boot_topics(boot) {
            self.own_system.insert(topic.name.clone());
            if !self.topics.contains_key(topic.name.as_str()) {
                self.put(TopicConfig::new(topic.name.as_str(), topic.queues, topic.permission));
                made = true;
            }
        }
        made
    }
}

/// Removes from a registration, or makes inaccessible, the built-in topics whose settings are off.
pub(crate) fn hide_switched_off(topics: &mut BTreeMap<String, TopicConfig>, boot: &BootOptions<'_>) {
    if !boot.auto_create_topic {
        topics.remove(system::AUTO_CREATE_TOPIC);
    }
    // The setting creates the trace topic with one queue. One with more was created by a client or an operator, and
    // stays.
    if !boot.trace_topic && topics.get(boot.trace_topic_name).is_some_and(|topic| topic.write_queue_nums == 1) {
        topics.remove(boot.trace_topic_name);
    }
    // The cluster's and the broker's topics are always registered. When switched off, they can be neither read nor
    // written.
    for (name, is_on) in [(boot.cluster, boot.cluster_topic), (boot.broker, boot.broker_topic)] {
        if let Some(topic) = topics.get_mut(name).filter(|_| !is_on) {
            topic.perm &= permission::INHERIT;
        }
    }
}
