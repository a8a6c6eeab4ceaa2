//! Recognizes a topic that an interrupted command has made at only some replica groups.

use std::collections::BTreeSet;

use anyhow::Result;

use super::keys::OrderedArgs;
use super::order::{configs_at, is_ordered};
use crate::admin::moving::{Ordered, named};
use crate::admin::{Cluster, note};
use crate::proto::body::topic::ATTRIBUTE_CREATOR;
use crate::proto::body::{BrokerData, TopicConfig};
use crate::proto::key_queues;

/// Fails if the topic exists, unless it is half created: some brokers lack it or its key queues, and the others have it
/// as `desired`. Returns the options for planning its key queues.
pub(super) async fn refuse_existing(cluster: &Cluster, desired: &TopicConfig) -> Result<OrderedArgs> {
    let topic = &desired.topic_name;
    let Ok(route) = cluster.admin.route(topic).await else { return Ok(OrderedArgs::default()) };
    let holders: BTreeSet<String> = route.queue_datas.into_iter().map(|queues| queues.broker_name).collect();
    let is_everywhere = cluster.lacking(&holders).await.is_none();
    let is_finished =
        is_everywhere && !(is_ordered(desired) && is_partly_listed(cluster, &route.broker_datas, topic).await);
    if is_finished || !all_have(cluster, &route.broker_datas, desired).await {
        return Err(cluster.exists_already("topic", topic, &holders).await.into());
    }
    if is_everywhere {
        note!(cluster, "note: topic {topic} exists with these settings; giving all its brokers the key queues");
        return Ok(OrderedArgs::default());
    }
    crate::sometimes!("a repeated command went on with a half-made topic");
    note!(cluster, "note: topic {topic} exists with these settings at {}; creating it at the others", named(&holders));
    let spreads = is_ordered(desired) && spreads_keys(cluster, topic).await;
    Ok(OrderedArgs { ordered: spreads.then_some(Ordered::Ignore), ..OrderedArgs::default() })
}

/// Whether only some of the brokers store the topic's key queues.
async fn is_partly_listed(cluster: &Cluster, brokers: &[BrokerData], topic: &String) -> bool {
    let mut has_list = BTreeSet::new();
    for broker in brokers {
        for config in configs_at(cluster, broker, &[topic]).await.unwrap_or_default() {
            has_list.insert(key_queues::of(&config).is_some());
        }
    }
    has_list.len() > 1
}

async fn all_have(cluster: &Cluster, brokers: &[BrokerData], desired: &TopicConfig) -> bool {
    let is_desired = |mut found: TopicConfig| {
        found.attributes.retain(|key, _| key != ATTRIBUTE_CREATOR && key != key_queues::ATTRIBUTE);
        found == *desired
    };
    for broker in brokers {
        if !configs_at(cluster, broker, &[&desired.topic_name])
            .await
            .is_ok_and(|found| found.into_iter().all(is_desired))
        {
            return false;
        }
    }
    true
}

/// Whether the keys of a half-created topic should spread over all its brokers. They do while it has no message. The
/// user is warned, because the first message may already be in flight.
pub async fn spreads_keys(cluster: &Cluster, topic: &str) -> bool {
    let stats = cluster.admin.topic_stats(topic).await;
    let is_unused =
        stats.is_ok_and(|stats| stats.offset_table.values().all(|queue| queue.min_offset >= queue.max_offset));
    if is_unused {
        note!(cluster, "warning: the keys of {topic} move to other queues; it has no message yet");
    }
    is_unused
}
