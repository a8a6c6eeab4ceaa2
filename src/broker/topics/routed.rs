//! Topics that exist because of a setting, and what routes show of them once it is off.
//!
//! They stay in the table, with their messages, and come back as they were when the setting is on again.

use std::collections::BTreeMap;

use super::TopicTable;
use crate::proto::body::{permission, TopicConfig};
use crate::proto::message::system::{self, BootOptions};

impl TopicTable {
    /// Makes the topics that these settings call for and that are missing; `true` if there were any.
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

/// Takes out of a registration what the settings have switched off.
pub(crate) fn hide_switched_off(topics: &mut BTreeMap<String, TopicConfig>, boot: &BootOptions<'_>) {
    if !boot.auto_create_topic {
        topics.remove(system::AUTO_CREATE_TOPIC);
    }
    // The setting makes it with one queue. A trace topic with more was made by a client or an operator.
    if !boot.trace_topic && topics.get(boot.trace_topic_name).is_some_and(|topic| topic.write_queue_nums == 1) {
        topics.remove(boot.trace_topic_name);
    }
    // These two are always there; switched off, they can be neither read nor written.
    for (name, is_on) in [(boot.cluster, boot.cluster_topic), (boot.broker, boot.broker_topic)] {
        if let Some(topic) = topics.get_mut(name).filter(|_| !is_on) {
            topic.perm &= permission::INHERIT;
        }
    }
}
