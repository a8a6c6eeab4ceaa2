//! Looks up the routes of ordered topics that lack a list of key queues, and stores those routes as their lists.

use std::sync::Arc;

use anyhow::Result;

use super::{Parts, survey};
use crate::actors::broker::route_lookup::{self, RouteResponse};
use crate::broker::neighbours::key_lists::{KeyLists, are_routes_complete, lacks_list, list_of};
use crate::ops::admin::changes::save_topics;
use crate::proto::body::{TopicConfig, TopicConfigSerializeWrapper};
use crate::proto::key_queues::{self, KeyQueues};
use crate::proto::message::system::ORDER_TOPIC_CONFIG;
use crate::proto::remoting::request;
use crate::proto::roster::Roster;

/// Stores the key queues of the due topics that exist only in this replica group. If a scan is due, also checks the
/// routes of the other ordered topics, and stores those that a second scan has confirmed.
pub(super) async fn round(rules: &mut KeyLists, parts: &Parts) -> Result<()> {
    let Parts { node, tables, .. } = parts;
    let scans = rules.on_round(&tables.topics(), node.now());
    let mut due = rules.due_if_alone(node.now(), |topic| node.statistics.has_puts(topic));
    if !scans && due.is_empty() {
        return Ok(());
    }
    let Some(others) = survey::others(parts).await.ok().filter(are_routes_complete) else { return Ok(()) };
    let mut scanned = if scans && !others.is_empty() { rules.next_topics() } else { Vec::new() };

    // Skip a topic that has only the flag `order` and no entry: an operator has freed its keys.
    let ordered_at_nameservers = survey::agreed_keys(node, ORDER_TOPIC_CONFIG).await?;
    for topics in [&mut due, &mut scanned] {
        topics.retain(|topic| {
            let has_type =
                tables.topic_directory.get(topic).is_some_and(|it| key_queues::has_ordered_type(it.config()));
            has_type || ordered_at_nameservers.contains(&**topic)
        });
    }
    let mut confirmed = Vec::new();
    for topic in scanned {
        let RouteResponse::Route(route) = route_lookup::ask_all(node, &topic, None).await else { continue };
        confirmed.extend(rules.on_route(&topic, &route).map(|list| (topic, list)));
    }
    save(parts, confirmed).await?;
    save(parts, lists_if_alone(parts, &others, due).await?).await
}

/// The key queues of those `topics` that no other replica group has.
async fn lists_if_alone(
    Parts { node, tables, .. }: &Parts,
    others: &Roster,
    topics: Vec<Arc<str>>,
) -> Result<Vec<(Arc<str>, KeyQueues)>> {
    let mut routes = Vec::new();
    for topic in topics {
        match route_lookup::ask_all(node, &topic, None).await {
            RouteResponse::Route(route) if route.queue_datas.len() == 1 => routes.push((topic, route)),
            _ => {}
        }
    }
    if routes.is_empty() {
        return Ok(Vec::new());
    }
    // No second scan confirms these routes, so check the other masters' tables: a NameServer may lack a registration.
    for other in others.values() {
        let theirs: TopicConfigSerializeWrapper =
            survey::table_at(node, survey::master_of(other)?, request::GET_ALL_TOPIC_CONFIG).await?;
        routes.retain(|(topic, _)| !theirs.topic_config_table.contains_key(&**topic));
    }
    routes.retain(|(topic, route)| {
        let routed = &route.queue_datas[0];
        let own_queues = tables.topic_directory.get(topic).map(|own| own.write_queues());
        routed.broker_name == node.settings().config.broker_name && own_queues == Some(routed.write_queue_nums)
    });
    Ok(routes.into_iter().filter_map(|(topic, route)| Some((topic, list_of(&route)?))).collect())
}

/// Stores each list, unless a command has deleted its topic or given it a list meanwhile.
async fn save(Parts { node, log, tables, .. }: &Parts, lists: Vec<(Arc<str>, KeyQueues)>) -> Result<()> {
    let with_list = |(topic, list): (Arc<str>, KeyQueues)| {
        let view = tables.topic_directory.get(&topic).filter(|view| lacks_list(view.config()))?;
        if !list.contains_key(&node.settings().config.broker_name) {
            tracing::warn!(
                topic = &*topic,
                "the keys of an ordered topic stay at other brokers; `metaq topic update --ordered pause` spreads them"
            );
        }
        let list = key_queues::print(&list);
        tracing::info!(topic = &*topic, list, "the keys of an ordered topic stay in these queues from now on");
        Some(TopicConfig {
            attributes: [(format!("+{}", key_queues::ATTRIBUTE), list)].into(),
            ..view.config().clone()
        })
    };
    let configs: Vec<TopicConfig> = lists.into_iter().filter_map(with_list).collect();
    if !configs.is_empty() {
        save_topics(node, log, tables, None, configs).await?;
    }
    Ok(())
}
