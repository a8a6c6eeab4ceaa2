//! Deletes topics, with their queues, consumer offsets and POP retry topics.

use std::collections::BTreeSet;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use super::TopicTable;
use crate::broker::{BrokerError, Effect};
use crate::env::Millis;
use crate::proto::message::names;
use crate::store::paths::is_directory_name;

impl TopicTable {
    /// Handles DELETE_TOPIC_IN_BROKER: deletes the topic, its queues, all offsets in it, and its POP retry topics named
    /// `%RETRY%<group>+<topic>`. (`%RETRY%a_b` stays, because it may belong to a group `a_b`.) A missing topic is not
    /// an error. Any name that a stored topic can have is accepted, because older brokers had fewer rules.
    #[cfg(feature = "internals")]
    pub fn delete(&mut self, topic: &str, wall: Millis, out: &mut Vec<Effect>) -> Result<(), BrokerError> {
        self.delete_all(&BTreeSet::from([topic]), wall, out)
    }

    /// Like [`TopicTable::delete`] for several topics: deletes all of them or none.
    pub(crate) fn delete_all(
        &mut self,
        topics: &BTreeSet<&str>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> Result<(), BrokerError> {
        for &topic in topics {
            if !self.topics.contains_key(topic) && (topic.trim().is_empty() || !is_directory_name(topic)) {
                names::validate_topic(topic)?;
            }
            self.refuse_system(topic)?;
        }
        // Such a topic does not exist, and dropping its queues would drop those of the other one.
        let topics = topics.iter().copied().filter(|topic| self.refuse_other_spelling(topic, []).is_ok()).collect();
        let retry_topics = self.retry_topics_of(&topics);
        let before = self.changes.count();
        for name in topics.into_iter().map(Arc::<str>::from).chain(retry_topics) {
            if self.withdraw(&name).is_some() {
                self.unconfirmed.on_deleted(&name);
                self.shared.unseeded.remove(&name);
            }
            *self.deleting.entry(Arc::clone(&name)).or_default() += 1;
            out.push(Effect::DropQueues { topic: Arc::clone(&name) });
            out.push(Effect::ForgetTopicOffsets { topic: name });
        }
        if self.changes.count() != before {
            self.changed(wall, out);
        }
        Ok(())
    }

    fn retry_topics_of(&self, topics: &BTreeSet<&str>) -> Vec<Arc<str>> {
        let prefix = names::retry_topic("");
        let from_prefix = self.topics.range::<str, _>((Included(prefix.as_str()), Unbounded)).map(|(name, _)| name);
        let is_of_topics = |name: &&Arc<str>| name.match_indices('+').any(|(at, _)| topics.contains(&name[at + 1..]));
        from_prefix.take_while(|name| name.starts_with(&prefix)).filter(is_of_topics).cloned().collect()
    }

    /// Records that a deletion's effects have been performed, so that the name can be used again.
    pub fn on_deleted(&mut self, topic: &str) {
        match self.deleting.get_mut(topic) {
            Some(under_way) if *under_way > 1 => *under_way -= 1,
            _ => drop(self.deleting.remove(topic)),
        }
    }
}
