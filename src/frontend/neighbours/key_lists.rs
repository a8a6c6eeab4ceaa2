//! Gives an ordered topic that several replica groups share its list of queues, if no command did. An older release or Apache's
//! tool has created it. The list is the route with all groups up, so no key moves.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Result;

use super::{survey, Parts};
use crate::actors::broker::route_lookup::{self, RouteResponse};
use crate::broker::topics::TopicView;
use crate::env::Millis;
use crate::ops::admin::changes::save_topics;
use crate::proto::body::TopicConfig;
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::names::is_retry_topic;
use crate::proto::message::system::ORDER_TOPIC_CONFIG;

/// A route counts once it is the same after so many ms: tools create a topic at one broker after the other.
const SCAN_INTERVAL_MS: i64 = 10_000;
/// Topics whose routes are asked for in one round.
const TOPICS_MAX: usize = 200;

#[derive(Default)]
pub(super) struct KeyLists {
    next_scan: Millis,
    /// The ordered topics without a list, after so many changes of the table.
    listless: (Option<u64>, BTreeSet<Arc<str>>),
    /// What their routes were at the last scan.
    seen: BTreeMap<Arc<str>, KeyQueues>,
    /// Where the next scan begins among them, once `seen` is empty.
    cursor: usize,
}

fn is_listless(topic: &TopicView) -> bool {
    let config = topic.config();
    let is_ordered = key_queues::has_ordered_type(config) || config.order && !is_retry_topic(topic.name());
    is_ordered && !config.attributes.contains_key(key_queues::ATTRIBUTE)
}

impl KeyLists {
    pub(super) async fn round(&mut self, parts: &Parts) -> Result<()> {
        let Parts { node, tables, .. } = parts;
        if node.now() < self.next_scan {
            return Ok(());
        }
        self.next_scan = node.now().plus(SCAN_INTERVAL_MS);
        self.find_listless(parts);
        let before = std::mem::take(&mut self.seen);
        if self.listless.1.is_empty() {
            return Ok(());
        }
        let Ok(others) = survey::others(parts).await else { return Ok(()) };
        if others.is_empty()
            || others.values().any(|it| it.routed_master().is_none() || !it.pending_changes().is_empty())
        {
            return Ok(());
        }
        let at_nameservers = survey::pairs(node, ORDER_TOPIC_CONFIG).await?;
        let mut settled = Vec::new();
        for topic in self.next_topics(&before) {
            let has_type =
                tables.topic_directory.get(&topic).is_some_and(|it| key_queues::has_ordered_type(it.config()));
            let Some(list) =
                self.shared_list(parts, &topic).await.filter(|_| has_type || at_nameservers.contains_key(&*topic))
            else {
                continue;
            };
            match before.get(&topic) == Some(&list) {
                true => settled.push((topic, list)),
                false => drop(self.seen.insert(topic, list)),
            }
        }
        save(parts, settled).await
    }

    fn find_listless(&mut self, parts: &Parts) {
        let table = parts.tables.topics();
        let (seen, listless) = &mut self.listless;
        let Some(changed) = seen.replace(table.changes()).and_then(|seen| table.changes_since(seen)) else {
            *listless = table.iter().filter(|topic| is_listless(topic)).map(|it| Arc::clone(it.name())).collect();
            return;
        };
        for (name, _) in changed {
            match table.get(&name).is_some_and(|topic| is_listless(topic)) {
                true => listless.insert(name),
                false => listless.remove(&name),
            };
        }
    }

    /// Those that were seen last time, or else the next ones in turn.
    fn next_topics(&mut self, before: &BTreeMap<Arc<str>, KeyQueues>) -> Vec<Arc<str>> {
        if !before.is_empty() {
            return before.keys().cloned().collect();
        }
        let all = &self.listless.1;
        let first = if self.cursor < all.len() { self.cursor } else { 0 };
        self.cursor = first + TOPICS_MAX;
        all.iter().skip(first).take(TOPICS_MAX).cloned().collect()
    }

    /// `None` if one replica group has all keys. They cannot go elsewhere.
    async fn shared_list(&self, parts: &Parts, topic: &str) -> Option<KeyQueues> {
        let RouteResponse::Route(route) = route_lookup::ask_all(&parts.node, topic, None).await else { return None };
        let is_whole = route.broker_datas.iter().all(|it| it.broker_addrs.contains_key(&0));
        Some(key_queues::in_route(&route))
            .filter(|list| is_whole && list.len() > 1 && key_queues::is_valid(&key_queues::print(list)))
    }
}

async fn save(Parts { node, tables, .. }: &Parts, lists: Vec<(Arc<str>, KeyQueues)>) -> Result<()> {
    let with_list = |(topic, list): (Arc<str>, KeyQueues)| {
        let view = tables.topic_directory.get(&topic).filter(|view| is_listless(view))?;
        let list = key_queues::print(&list);
        tracing::info!(topic = &*topic, list, "the keys of an ordered topic stay in these queues from now on");
        Some(TopicConfig {
            attributes: [(format!("+{}", key_queues::ATTRIBUTE), list)].into(),
            ..view.config().clone()
        })
    };
    let configs: Vec<TopicConfig> = lists.into_iter().filter_map(with_list).collect();
    if !configs.is_empty() {
        save_topics(node, tables, None, configs).await?;
    }
    Ok(())
}
