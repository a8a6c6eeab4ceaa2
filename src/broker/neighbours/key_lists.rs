//! Chooses an ordered topic's *key queues* (the stored list of queues to which its ordering keys map) if no command has
//! set them.
//!
//! Such a topic comes from an older release or from Apache's tool. Its list is taken from its route while all replica
//! groups are up. Producers already map keys to those queues, so no key moves to another queue.
//!
//! | the topic is at | it gets its list |
//! | --- | --- |
//! | several replica groups | once two scans in a row find the same route |
//! | this replica group alone | after the first send that this process sees, or else after five minutes |
//!
//! Until that send, a tool may still be creating the topic elsewhere, or other brokers that have it may be starting.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::broker::topics::TopicTable;
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::{TopicConfig, TopicRouteData};
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::names::is_retry_topic;
use crate::proto::roster::Roster;

/// The interval between scans of the routes. A route is trusted once two scans in a row find it unchanged, because
/// tools create a topic at one broker after the other.
const SCAN_INTERVAL_MS: i64 = 10_000;
/// A producer picks an ordered topic's queue by mapping the message's ordering key onto a list of queues, which brokers
/// store with the topic. If a topic lacks that list, exists only in this replica group and gets no sends, the list is
/// stored after this time.
const IDLE_MS: i64 = 300_000;
/// How many routes one scan looks up.
const TOPICS_MAX: usize = 200;

/// Scans the routes of the ordered topics that lack a stored list of the queues to which their keys map.
#[derive(Default)]
pub(crate) struct KeyLists {
    next_scan: Millis,
    /// The ordered topics that do not store yet which queues producers map their ordering keys to.
    unlisted: BTreeMap<Arc<str>, Unlisted>,
    /// The topic table's change count when `unlisted` was last updated.
    seen_changes: Option<u64>,
    /// The position in `unlisted` of the next topic to scan.
    cursor: usize,
    /// By topic: the queues for ordering keys that the previous scan derived from the route. This scan has to find the
    /// same.
    previous: BTreeMap<Arc<str>, KeyQueues>,
    /// By topic: the queues for ordering keys that this scan has derived from the route. The next scan has to find the
    /// same.
    current: BTreeMap<Arc<str>, KeyQueues>,
}

#[derive(Clone, Copy)]
struct Unlisted {
    /// When the topic was first seen without the stored list of the queues to which producers map ordering keys.
    since: Millis,
    /// The earliest time of the next check whether only this replica group has the topic.
    next_check: Millis,
}

impl KeyLists {
    /// The ordered topics that should now store which queues their ordering keys map to, provided that no other replica
    /// group has the topic. Call it after [`KeyLists::on_round`].
    pub(crate) fn due_if_alone(&mut self, now: Millis, has_sends: impl Fn(&str) -> bool) -> Vec<Arc<str>> {
        let mut due = Vec::from_iter(self.unlisted.iter_mut());
        due.retain(|(topic, it)| it.next_check <= now && (it.since.plus(IDLE_MS) <= now || has_sends(topic)));
        due.sort_by_key(|(_, it)| it.next_check);
        due.truncate(TOPICS_MAX);
        due.iter_mut().for_each(|(_, it)| it.next_check = now.plus(SCAN_INTERVAL_MS));
        due.into_iter().map(|(topic, _)| Arc::clone(topic)).collect()
    }

    /// Begins a scan if one is due. Returns whether there are routes to look up.
    pub(crate) fn on_round(&mut self, table: &TopicTable, now: Millis) -> bool {
        self.update_unlisted(table, now);
        if now < self.next_scan {
            return false;
        }
        self.next_scan = now.plus(SCAN_INTERVAL_MS);
        self.previous = std::mem::take(&mut self.current);
        !self.unlisted.is_empty()
    }

    /// The topics whose routes this scan looks up: those with a result of the previous scan to confirm, or else the
    /// next ones in turn.
    pub(crate) fn next_topics(&mut self) -> Vec<Arc<str>> {
        if !self.previous.is_empty() {
            return self.previous.keys().cloned().collect();
        }
        let first = if self.cursor < self.unlisted.len() { self.cursor } else { 0 };
        self.cursor = first + TOPICS_MAX;
        self.unlisted.keys().skip(first).take(TOPICS_MAX).cloned().collect()
    }

    /// Takes the route of an ordered topic that several replica groups have. Returns the queues to which producers map
    /// ordering keys under this route, if the previous scan found the same queues.
    pub(crate) fn on_route(&mut self, topic: &Arc<str>, route: &TopicRouteData) -> Option<KeyQueues> {
        let list = list_of(route).filter(|list| list.len() > 1 || route.broker_datas.len() > 1)?;
        if self.previous.get(topic) == Some(&list) {
            return Some(list);
        }
        self.current.insert(Arc::clone(topic), list);
        None
    }

    fn update_unlisted(&mut self, table: &TopicTable, now: Millis) {
        let new = Unlisted { since: now, next_check: now };
        let Some(changed) = self.seen_changes.replace(table.changes()).and_then(|seen| table.changes_since(seen))
        else {
            let unlisted = table.iter().filter(|topic| lacks_list(topic.config()));
            self.unlisted = unlisted.map(|topic| (Arc::clone(topic.name()), new)).collect_map();
            return;
        };
        for (name, _) in changed {
            match table.get(&name).is_some_and(|topic| lacks_list(topic.config())) {
                true => self.unlisted.insert(name, new),
                false => self.unlisted.remove(&name),
            };
        }
    }
}

/// The queues to which ordering keys map under this route; `None` while one of its brokers has no master, or none
/// accepts sends.
pub(crate) fn list_of(route: &TopicRouteData) -> Option<KeyQueues> {
    let list = key_queues::in_route(route);
    let has_all_masters = route.broker_datas.iter().all(|broker| broker.broker_addrs.contains_key(&0));
    (has_all_masters && key_queues::is_valid(&key_queues::print(&list))).then_some(list)
}

/// Whether the topic is ordered, but has no stored list of the queues to which its keys map.
pub(crate) fn lacks_list(topic: &TopicConfig) -> bool {
    let is_ordered = key_queues::has_ordered_type(topic) || topic.order && !is_retry_topic(&topic.topic_name);
    is_ordered && !topic.attributes.contains_key(key_queues::ATTRIBUTE)
}

/// Whether routes are complete enough to derive from them the queues to which ordering keys map: every other replica
/// group has a master, and has missed no change of a topic, group or user.
pub(crate) fn are_routes_complete(others: &Roster) -> bool {
    others.values().all(|it| it.routed_master().is_some() && it.pending_changes().is_empty())
}
