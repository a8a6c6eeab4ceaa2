//! A topic's queues are in a folder of its name. On a file system that ignores case, as macOS's does by default, `Orders`
//! and `orders` would share that folder. The table then allows only one of them.

use super::TopicTable;
use crate::broker::BrokerError;

impl TopicTable {
    /// Says whether the store's file system takes names that differ only in case for the same.
    pub(crate) fn with_case_ignored(self, is_case_ignored: bool) -> TopicTable {
        TopicTable { is_case_ignored, ..self }
    }

    /// Fails if `topic` is not in the table, and its folder is that of another topic. `added` are the topics that the same
    /// request creates.
    pub(super) fn refuse_other_spelling<'a>(
        &'a self,
        topic: &str,
        added: impl IntoIterator<Item = &'a str>,
    ) -> Result<(), BrokerError> {
        if !self.is_case_ignored || self.topics.contains_key(topic) {
            return Ok(());
        }
        let mut others = self.topics.keys().chain(self.deleting.keys()).map(|name| &**name).chain(added);
        match others.find(|other| *other != topic && other.eq_ignore_ascii_case(topic)) {
            Some(other) => Err(BrokerError::TopicSpelling { topic: topic.to_owned(), other: other.to_owned() }),
            None => Ok(()),
        }
    }
}
