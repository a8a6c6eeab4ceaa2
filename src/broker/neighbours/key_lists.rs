//! Which key queues an ordered topic gets if several replica groups share it, and no command has listed them.
//!
//! Such a topic comes from an older release or from Apache's tool. Its list is its route with all replica groups up, so
//! no key moves to another queue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::broker::topics::TopicTable;
use crate::env::Millis;
use crate::proto::body::{TopicConfig, TopicRouteData};
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::names::is_retry_topic;
use crate::proto::roster::Roster;

/// A route counts once two scans in a row find it unchanged: tools create a topic at one broker after the other.
const SCAN_INTERVAL_MS: i64 = 10_000;
/// How many routes one scan looks up.
const TOPICS_MAX: usize = 200;

/// Scans the routes of the ordered topics that lack a list of key queues.
#[derive(Default)]
pub(crate) struct KeyLists {
    next_scan: Millis,
    /// The ordered topics without a list.
    unlisted: BTreeSet<Arc<str>>,
    /// The topic table's change count when `unlisted` was last updated.
    seen_changes: Option<u64>,
    /// The position in `unlisted` of the next topic to scan.
    cursor: usize,
    /// The lists that the previous scan found, for this one to confirm.
    previous: BTreeMap<Arc<str>, KeyQueues>,
    /// The lists that this scan has found, for the next one to confirm.
    current: BTreeMap<Arc<str>, KeyQueues>,
}

impl KeyLists {
    /// Begins a scan if one is due. Returns whether there are routes to look up.
    pub(crate) fn on_round(&mut self, table: &TopicTable, now: Millis) -> bool {
        if now < self.next_scan {
            return false;
        }
        self.next_scan = now.plus(SCAN_INTERVAL_MS);
        self.previous = std::mem::take(&mut self.current);
        self.update_unlisted(table);
        !self.unlisted.is_empty()
    }

    /// The topics of this scan: those with a list to confirm, or else the next ones in turn.
    pub(crate) fn next_topics(&mut self) -> Vec<Arc<str>> {
        if !self.previous.is_empty() {
            return self.previous.keys().cloned().collect();
        }
        let first = if self.cursor < self.unlisted.len() { self.cursor } else { 0 };
        self.cursor = first + TOPICS_MAX;
        self.unlisted.iter().skip(first).take(TOPICS_MAX).cloned().collect()
    }

    /// Returns the list to store, if the previous scan found the same. A topic at a single replica group needs none.
    pub(crate) fn on_route(&mut self, topic: &Arc<str>, route: &TopicRouteData) -> Option<KeyQueues> {
        let list = key_queues::in_route(route);
        let has_all_masters = route.broker_datas.iter().all(|broker| broker.broker_addrs.contains_key(&0));
        if !has_all_masters || list.len() < 2 || !key_queues::is_valid(&key_queues::print(&list)) {
            return None;
        }
        if self.previous.get(topic) == Some(&list) {
            return Some(list);
        }
        self.current.insert(Arc::clone(topic), list);
        None
    }

    fn update_unlisted(&mut self, table: &TopicTable) {
        let Some(changed) = self.seen_changes.replace(table.changes()).and_then(|seen| table.changes_since(seen))
        else {
            let unlisted = table.iter().filter(|topic| lacks_list(topic.config()));
            self.unlisted = unlisted.map(|topic| Arc::clone(topic.name())).collect();
            return;
        };
        for (name, _) in changed {
            match table.get(&name).is_some_and(|topic| lacks_list(topic.config())) {
                true => self.unlisted.insert(name),
                false => self.unlisted.remove(&name),
            };
        }
    }
}

/// Whether the topic is ordered, and has no list of key queues.
pub(crate) fn lacks_list(topic: &TopicConfig) -> bool {
    let is_ordered = key_queues::has_ordered_type(topic) || topic.order && !is_retry_topic(&topic.topic_name);
    is_ordered && !topic.attributes.contains_key(key_queues::ATTRIBUTE)
}

/// Whether routes can become lists now: there are other replica groups, and each has a master and no pending change.
pub(crate) fn are_routes_complete(others: &Roster) -> bool {
    !others.is_empty() && others.values().all(|it| it.routed_master().is_some() && it.pending_changes().is_empty())
}
