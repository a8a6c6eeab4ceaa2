//! Which consumer groups get offsets in queues that were created after the group began to consume the topic (INV-CL-4).
//!
//! A consumer without an offset may start at a queue's end, and skip messages. So a master *seeds* each topic that it
//! creates: the groups that consume the topic at other brokers get the offset 0 here.
//!
//! While a replica group does not respond, the unseeded topics are saved in the offset table, where the next master finds
//! them. That entry may come too late. So a master's first pass also seeds all *young* queues: those whose first message is
//! so recent that any group would start there anyway. In the other queues it applies the starts that it has missed.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::env::Millis;
use crate::proto::body::ConsumerOffsetSerializeWrapper;
use crate::proto::marks::Row;
use crate::proto::message::names::{is_dlq_topic, is_retry_topic};
use crate::proto::message::system::is_system_group;
use crate::proto::roster::Listed;

/// The pause before a replica group that did not respond is asked again.
const RETRY_MS: i64 = 5_000;

/// The state of one *pass*, which is complete once every other replica group has named its consumer groups.
#[derive(Default)]
pub(crate) struct LateQueues {
    has_completed_first_pass: bool,
    /// The log's end when this master began. A queue that was young then stays so while a replica group does not respond.
    first_end: Option<u64>,
    /// The new topics that this pass seeds.
    topics: BTreeSet<Arc<str>>,
    /// The topic table's change count when `topics` was last compared with it.
    seen_changes: Option<u64>,
    /// The replica groups that have responded since `topics` last changed.
    responded: BTreeSet<String>,
    retry_at: Millis,
}

/// Why a round asks the other replica groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The set of unseeded topics has changed. If the round fails, the set has to be saved for the next master.
    NewTopics,
    /// The pass is not complete.
    Incomplete,
}

/// Which queues of a topic a pass seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Queues {
    All,
    /// The queues that were young when the commit log ended at `log_end`.
    Young {
        log_end: u64,
    },
}

impl LateQueues {
    /// Takes the topic table's unseeded topics and its change count, and the log's end when this master began.
    /// `None` if this round has nothing to ask.
    pub(crate) fn on_round(
        &mut self,
        unseeded: &BTreeSet<Arc<str>>,
        table_changes: u64,
        log_end: u64,
        now: Millis,
    ) -> Option<Reason> {
        self.first_end.get_or_insert(log_end);
        let has_table_changed = self.seen_changes.replace(table_changes) != Some(table_changes);
        let has_new_topics = (has_table_changed || self.is_first_pass()) && *unseeded != self.topics;
        if has_new_topics {
            self.topics.clone_from(unseeded);
            self.responded.clear();
        }
        if self.topics.is_empty() && !self.is_first_pass() {
            None
        } else if has_new_topics {
            Some(Reason::NewTopics)
        } else {
            (now >= self.retry_at).then_some(Reason::Incomplete)
        }
    }

    /// The consumer groups of the replica group `name` have their offsets here.
    pub(crate) fn on_responded(&mut self, name: String) {
        self.responded.insert(name);
    }

    /// At least one replica group is still missing from this pass.
    pub(crate) fn on_failure(&mut self, now: Millis) {
        self.retry_at = now.plus(RETRY_MS);
    }

    pub(crate) fn on_pass_completed(&mut self) {
        *self = LateQueues { has_completed_first_pass: true, ..LateQueues::default() };
    }

    pub(crate) fn is_first_pass(&self) -> bool {
        !self.has_completed_first_pass
    }

    pub(crate) fn has_responded(&self, name: &str) -> bool {
        self.responded.contains(name)
    }

    /// The new topics that this pass seeds.
    pub(crate) fn topics(&self) -> &BTreeSet<Arc<str>> {
        &self.topics
    }

    /// `None` if this pass leaves the topic alone.
    pub(crate) fn queues_to_seed(&self, topic: &str) -> Option<Queues> {
        match self.topics.contains(topic) {
            true => Some(Queues::All),
            false => self.is_first_pass().then_some(Queues::Young { log_end: self.first_end.unwrap_or(0) }),
        }
    }
}

/// The pairs of topic and consumer group in a neighbour's offset table, except those whose deletion it has missed.
pub(crate) fn consumers(neighbour: &Listed, table: &ConsumerOffsetSerializeWrapper) -> Vec<(String, String)> {
    let is_deleted =
        |row: Row| neighbour.pending_changes().iter().any(|pending| pending.row == row && pending.deletion.is_some());
    let consumed = table.offset_table.iter().filter(|(_, queues)| queues.values().any(|offset| *offset >= 0));
    let pairs = consumed.filter_map(|(key, _)| key.split_once('@')).filter(|(topic, group)| {
        // The key of a broadcasting consumer's offsets has a third part.
        let is_ordinary =
            !is_retry_topic(topic) && !is_dlq_topic(topic) && !is_system_group(group) && !group.contains('@');
        is_ordinary && !is_deleted(Row::Topic((*topic).to_owned())) && !is_deleted(Row::Group((*group).to_owned()))
    });
    pairs.map(|(topic, group)| (topic.to_owned(), group.to_owned())).collect()
}
