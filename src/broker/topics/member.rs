//! Replicates the topic table under automatic failover. A slave mirrors its master's exactly.

use std::sync::Arc;

use super::{STORED_NAME_MAX, TopicTable, warn_of_unserved};
use crate::broker::Effect;
use crate::broker::table_copy::Delta;
use crate::proto::body::{TopicConfig, TopicConfigSerializeWrapper};

impl TopicTable {
    /// The changes after change number `seen`, for a slave; `None` if they are not all remembered, or too many.
    pub(crate) fn delta(&self, seen: u64) -> Option<Delta<TopicConfig>> {
        Delta::of(self.version, self.changes_since(seen)?.into_iter().map(|(name, config)| (name, config.cloned())))
    }

    /// The changes that make this table equal to the master's, whatever their versions are.
    pub(crate) fn delta_to(&self, master: TopicConfigSerializeWrapper) -> Delta<TopicConfig> {
        let gone = self.topics.keys().filter(|name| !master.topic_config_table.contains_key(&***name));
        let removed = gone.map(|name| name.to_string()).collect();
        let put =
            master.topic_config_table.into_iter().map(|(name, config)| TopicConfig { topic_name: name, ..config });
        Delta { version: master.data_version, put: put.collect(), removed }
    }

    /// Applies changes from the elected master.
    pub(crate) fn mirror(&mut self, Delta { version, put, removed }: Delta<TopicConfig>, out: &mut Vec<Effect>) {
        let before = (self.changes.count(), std::mem::replace(&mut self.version, version));
        for config in put.into_iter().filter(|config| (1..=STORED_NAME_MAX).contains(&config.topic_name.len())) {
            if self.topics.get(config.topic_name.as_str()).is_none_or(|own| *own.config() != config) {
                warn_of_unserved(&self.put(config));
            }
        }
        for name in removed {
            let Some(name) = self.withdraw(&name) else { continue };
            out.push(Effect::DropQueues { topic: Arc::clone(&name) });
            out.push(Effect::ForgetTopicOffsets { topic: name });
        }
        if before != (self.changes.count(), version) {
            out.extend([Effect::PersistTopics, Effect::Register]);
        }
    }
}
