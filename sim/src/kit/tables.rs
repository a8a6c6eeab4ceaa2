//! Requests that change a broker's tables (topics, groups, offsets and delay progress), and a function that reads them
//! all.

use std::collections::BTreeMap;

use metaq::proto::body::{
    DelayOffsetSerializeWrapper, SubscriptionGroupWrapper, TopicConfigSerializeWrapper, from_slice,
};
use metaq::proto::remoting::{Command, request};

use super::replication::slaves::{all_offsets, ask};
use crate::client::requests;
use crate::cluster::Cluster;
use crate::well_known::TOPIC;
use crate::world::NodeId;

/// Each entry of a broker's tables as text, by its table and key.
pub(crate) type Entries = BTreeMap<String, String>;

pub(crate) async fn entries(cluster: &Cluster, node: NodeId) -> Option<Entries> {
    let body = |code| async move { Some(ask(cluster, node, Command::request(code)).await?.body) };
    let topics: TopicConfigSerializeWrapper = from_slice(&body(request::GET_ALL_TOPIC_CONFIG).await?).ok()?;
    let groups: SubscriptionGroupWrapper = from_slice(&body(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).await?).ok()?;
    let delays = body(request::GET_ALL_DELAY_OFFSET).await.unwrap_or_default();
    let delays: DelayOffsetSerializeWrapper = from_slice(&delays).unwrap_or_default();
    let offsets = all_offsets(cluster, node).await?.offset_table;
    let topics = topics.topic_config_table.iter().map(|(key, it)| (format!("topic {key}"), format!("{it:?}")));
    let groups = groups.subscription_group_table.iter().map(|(key, it)| (format!("group {key}"), format!("{it:?}")));
    let offsets = offsets.iter().map(|(key, it)| (format!("the offsets of {key}"), format!("{it:?}")));
    let delays = delays.offset_table.iter().map(|(key, it)| (format!("delay level {key}"), it.to_string()));
    Some(topics.chain(groups).chain(offsets).chain(delays).collect())
}

pub(crate) fn commit(group: &str, offset: i64) -> Command {
    requests::commit(group, TOPIC, 0, offset as u64)
}

/// Creates `topic-N` with one to four queues.
pub(crate) fn make_topic(number: u64) -> Command {
    requests::make_topic(&format!("topic-{number}"), 1 + number as u32 % 4)
}
