//! Replicates the topic table under automatic failover. A slave mirrors its master's exactly, and a master tracks which
//! topics the in-sync set has not confirmed yet.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use super::{warn_of_unserved, TopicTable, STORED_NAME_MAX};
use crate::broker::table_copy::Delta;
use crate::broker::Effect;
use crate::proto::body::{TopicConfig, TopicConfigSerializeWrapper};

/// Topics whose sends have to wait for the table.
#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// Whether there is any. Sessions read it without the table's lock.
    any: Arc<AtomicBool>,
    /// Nothing is confirmed in this run yet. An unacknowledged topic of an earlier master may have reached only this broker.
    all: bool,
    /// Topics that it has made as the master, each with the change that made it. `None` without failover.
    made: Option<BTreeMap<Arc<str>, u64>>,
}

impl Unconfirmed {
    /// Call it before the topic is published.
    pub(super) fn on_made(&mut self, topic: &Arc<str>, change: u64) {
        if let Some(made) = &mut self.made {
            made.insert(Arc::clone(topic), change);
            self.any.store(true, Ordering::Release);
        }
    }

    pub(super) fn on_deleted(&mut self, topic: &str) {
        self.made.as_mut().map(|made| made.remove(topic));
    }

    pub(super) fn any(&self) -> bool {
        self.any.load(Ordering::Acquire)
    }
}

impl TopicTable {
    /// From now on a topic counts only once [`TopicTable::on_confirmed`] covers it.
    pub(crate) fn await_confirmations(&mut self) {
        self.unconfirmed.all = true;
        self.unconfirmed.made = Some(BTreeMap::new());
        self.unconfirmed.any.store(true, Ordering::Release);
    }

    /// While this is `false`, no topic [is unconfirmed](TopicTable::is_unconfirmed).
    pub(crate) fn unconfirmed_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.unconfirmed.any)
    }

    /// Whether a member of the in-sync set may lack this topic.
    pub(crate) fn is_unconfirmed(&self, topic: &str) -> bool {
        self.unconfirmed.all || self.unconfirmed.made.as_ref().is_some_and(|made| made.contains_key(topic))
    }

    /// So many changes are on this broker's disk.
    pub(crate) fn saved_changes(&self) -> u64 {
        self.saved
    }

    /// The whole set has saved the first so many changes.
    pub(crate) fn on_confirmed(&mut self, changes: u64) {
        let Some(made) = &mut self.unconfirmed.made else { return };
        made.retain(|_, change| *change > changes);
        self.unconfirmed.all = false;
        self.unconfirmed.any.store(!made.is_empty(), Ordering::Release);
    }

    /// For a slave that has the first `seen` changes; `None` if that is too long ago.
    pub(crate) fn delta(&self, seen: u64) -> Option<Delta<TopicConfig>> {
        let mut delta = Delta { version: self.version, put: Vec::new(), removed: Vec::new() };
        for (name, config) in self.changes_since(seen)? {
            match config {
                Some(config) => delta.put.push(config.clone()),
                None => delta.removed.push(name.to_string()),
            }
        }
        Some(delta)
    }

    /// What makes this table equal to the master's, whatever their versions are.
    pub(crate) fn delta_to(&self, master: TopicConfigSerializeWrapper) -> Delta<TopicConfig> {
        let gone = self.topics.keys().filter(|name| !master.topic_config_table.contains_key(&***name));
        let removed = gone.map(|name| name.to_string()).collect();
        let put =
            master.topic_config_table.into_iter().map(|(name, config)| TopicConfig { topic_name: name, ..config });
        Delta { version: master.data_version, put: put.collect(), removed }
    }

    /// Takes changes of the elected master.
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
