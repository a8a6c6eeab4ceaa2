//! A snapshot of the topic table. It shares the topics' configurations instead of copying them, so the table's lock is
//! held only briefly.

use std::sync::Arc;

use super::{TopicTable, TopicView};
use crate::proto::body::{DataVersion, TopicConfigSerializeWrapper};

/// Some or all topics, and the version of their table.
pub(crate) struct Rows {
    version: DataVersion,
    topics: Vec<Arc<TopicView>>,
}

impl Rows {
    pub(crate) fn count(&self) -> usize {
        self.topics.len()
    }

    pub(crate) fn has(&self, topic: &str) -> bool {
        self.topics.iter().any(|it| **it.name() == *topic)
    }

    pub(crate) fn into_table(self) -> TopicConfigSerializeWrapper {
        let entries = self.topics.iter().map(|topic| (topic.name().to_string(), topic.config().clone()));
        TopicConfigSerializeWrapper { data_version: self.version, topic_config_table: entries.collect() }
    }
}

impl TopicTable {
    pub(crate) fn rows(&self) -> Rows {
        Rows { version: self.version, topics: self.topics.values().cloned().collect() }
    }

    /// The topics to register with the NameServers: all but those that are about to be deleted.
    pub(crate) fn routed_rows(&self) -> Rows {
        let mut rows = self.rows();
        rows.topics.retain(|topic| !self.awaits_deletion(topic.name()));
        rows
    }

    /// The topics to register that changed after change number `seen`, and the names that have left the routes since.
    /// `None` if those changes are not all remembered.
    pub(crate) fn routed_since(&self, seen: u64) -> Option<(Rows, Vec<String>)> {
        let mut rows = Rows { version: self.version, topics: Vec::new() };
        let mut removed = Vec::new();
        for name in self.changes.since(seen)? {
            match self.topics.get(name).filter(|_| !self.awaits_deletion(name)) {
                Some(topic) => rows.topics.push(Arc::clone(topic)),
                None => removed.push(name.to_string()),
            }
        }
        Some((rows, removed))
    }
}
