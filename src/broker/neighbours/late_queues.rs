//! Which consumer groups get offsets in queues that were created after the group began to consume the topic (INV-CL-4).
//!
//! A consumer without an offset may start at a queue's end, and skip messages. So a master *seeds* each topic that it
//! creates: the groups that consume the topic at other brokers get the offset 0 here.
//!
//! While another replica group does not respond, the names of the unseeded topics are saved in the offset table, where
//! the next master finds them. A master may fail before that save. So a new master's first pass also seeds all *young*
//! queues: those whose first message is so recent that any group would start there anyway. In the other queues, it
//! derives first offsets from the groups' start positions (the times from which they must get every message) that it
//! has missed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::broker::throttle::Limit;
use crate::env::Millis;
use crate::proto::body::{ConsumerOffsetSerializeWrapper, SubscriptionGroupConfig};
use crate::proto::marks::Row;
use crate::proto::message::names::{is_dlq_topic, is_retry_topic};
use crate::proto::message::system::is_system_group;
use crate::proto::roster::Listed;

/// The pause before a replica group that did not respond is asked again.
const RETRY_MS: i64 = 5_000;

/// The state of one *pass* of giving consumer groups their first offsets in new queues. A pass is complete once every
/// other replica group has listed its consumer groups.
#[derive(Default)]
pub(crate) struct LateQueues {
    has_completed_first_pass: bool,
    /// The log's end when this broker became master. Whether a queue's first message is recent is judged against it, so
    /// the result does not change while a replica group does not respond.
    first_end: Option<u64>,
    /// The new topics in which this pass gives consumer groups the offset 0.
    topics: BTreeSet<Arc<str>>,
    /// The topic table's change count when `topics` was last compared with it.
    seen_changes: Option<u64>,
    /// The replica groups that have responded since `topics` last changed.
    responded: BTreeSet<String>,
    retry_at: Millis,
}

/// Why the other replica groups have to be queried for their consumer groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The set of new topics in which consumer groups still need their first offsets has changed. If the query fails,
    /// the set has to be saved for the next master.
    NewTopics,
    /// Some replica group has not responded yet.
    Incomplete,
}

/// The queues of a topic in which consumer groups without an offset get the offset 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Queues {
    All,
    /// The queues whose first message was still recent when the commit log ended at `log_end`.
    Young {
        log_end: u64,
    },
}

impl LateQueues {
    /// Decides whether to query the other replica groups now, and why. `unseeded` are the new topics that still need
    /// first offsets, `table_changes` is the topic table's change count, and `log_end` is the log's end when this
    /// broker became master.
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

    /// Records that the consumer groups of the replica group `name` have been given their offsets here.
    pub(crate) fn on_responded(&mut self, name: String) {
        self.responded.insert(name);
    }

    /// Schedules a retry, because at least one replica group has not responded.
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

    /// The new topics in which this pass gives consumer groups the offset 0.
    pub(crate) fn topics(&self) -> &BTreeSet<Arc<str>> {
        &self.topics
    }

    /// The queues of `topic` in which this pass gives consumer groups the offset 0; `None` if it leaves the topic
    /// alone.
    pub(crate) fn queues_to_seed(&self, topic: &str) -> Option<Queues> {
        match self.topics.contains(topic) {
            true => Some(Queues::All),
            false => self.is_first_pass().then_some(Queues::Young { log_end: self.first_end.unwrap_or(0) }),
        }
    }
}

fn awaits_deletion(neighbour: &Listed, row: &Row) -> bool {
    neighbour.pending_changes().iter().any(|pending| pending.row == *row && pending.deletion.is_some())
}

/// Those of another replica group's consumer groups that are paused or have a rate.
pub(crate) fn limited_groups(
    neighbour: &Listed,
    groups: BTreeMap<String, SubscriptionGroupConfig>,
) -> Vec<SubscriptionGroupConfig> {
    let limited = groups.into_values().filter(|config| Limit::of(config).is_set());
    limited.filter(|config| !awaits_deletion(neighbour, &Row::Group(config.group_name.clone()))).collect()
}

/// The pairs of topic and consumer group in another replica group's offset table. Leaves out topics and consumer groups
/// that were deleted in the cluster, but whose deletion that replica group has not applied yet.
pub(crate) fn consumers(neighbour: &Listed, table: &ConsumerOffsetSerializeWrapper) -> Vec<(String, String)> {
    let is_deleted = |row: Row| awaits_deletion(neighbour, &row);
    let consumed = table.offset_table.iter().filter(|(_, queues)| queues.values().any(|offset| *offset >= 0));
    let pairs = consumed.filter_map(|(key, _)| key.split_once('@')).filter(|(topic, group)| {
        // A broadcasting consumer's offsets have a key with a second `@`, which ends up in `group` here. Skip them.
        let is_ordinary =
            !is_retry_topic(topic) && !is_dlq_topic(topic) && !is_system_group(group) && !group.contains('@');
        is_ordinary && !is_deleted(Row::Topic((*topic).to_owned())) && !is_deleted(Row::Group((*group).to_owned()))
    });
    pairs.map(|(topic, group)| (topic.to_owned(), group.to_owned())).collect()
}
