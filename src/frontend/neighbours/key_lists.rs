//! Looks up the routes of ordered topics that lack a list of key queues, and stores those routes as their lists.

use std::sync::Arc;

use anyhow::Result;

use super::{survey, Parts};
use crate::actors::broker::route_lookup::{self, RouteResponse};
use crate::broker::neighbours::key_lists::{are_routes_complete, lacks_list, KeyLists};
use crate::ops::admin::changes::save_topics;
use crate::proto::body::TopicConfig;
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::system::ORDER_TOPIC_CONFIG;

/// Runs a scan if one is due.
pub(super) async fn round(rules: &mut KeyLists, parts: &Parts) -> Result<()> {
    let Parts { node, tables, .. } = parts;
    let has_topics = rules.on_round(&tables.topics(), node.now());
    if !has_topics || !survey::others(parts).await.is_ok_and(|others| are_routes_complete(&others)) {
        return Ok(());
    }
    let ordered_at_nameservers = survey::pairs(node, ORDER_TOPIC_CONFIG).await?;
    let mut confirmed = Vec::new();
    for topic in rules.next_topics() {
        let has_type = tables.topic_directory.get(&topic).is_some_and(|it| key_queues::has_ordered_type(it.config()));
        let RouteResponse::Route(route) = route_lookup::ask_all(node, &topic, None).await else { continue };
        if has_type || ordered_at_nameservers.contains_key(&*topic) {
            confirmed.extend(rules.on_route(&topic, &route).map(|list| (topic, list)));
        }
    }
    save(parts, confirmed).await
}

/// Stores each list, unless a command has deleted its topic or given it a list meanwhile.
async fn save(Parts { node, tables, .. }: &Parts, lists: Vec<(Arc<str>, KeyQueues)>) -> Result<()> {
    let with_list = |(topic, list): (Arc<str>, KeyQueues)| {
        let view = tables.topic_directory.get(&topic).filter(|view| lacks_list(view.config()))?;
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
