//! Picks the applications' entries from `topics.json`, `subscriptionGroup.json`, or the file of `mqadmin exportMetadata`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde::Deserialize;

use crate::admin::definition::inventory::{is_application_topic, is_proxy_internal};
use crate::admin::topics::Kinds;
use crate::admin::{Cluster, note};
use crate::proto::body::permission::INHERIT;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
use crate::proto::message::names::{REPLY_SUFFIX, group_of_marks_topic};
use crate::proto::message::system::{is_system_group, is_system_topic, owner_named_by};

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Tables {
    pub topic_config_table: BTreeMap<String, TopicConfig>,
    pub subscription_group_table: BTreeMap<String, SubscriptionGroupConfig>,
}

/// Leaves out the topics that brokers create. A note lists those that are named after a cluster or a broker, of the
/// file's source or of the target, since an application could have chosen such a name too.
pub async fn application_topics(cluster: &Cluster, table: BTreeMap<String, TopicConfig>) -> Result<Vec<TopicConfig>> {
    let source = names_of_source(&table);
    let target = Kinds::of(cluster).await?;
    let mut topics = Vec::new();
    let mut left_out = Vec::new();
    for (name, topic) in table {
        let is_of_group = !is_application_topic(&name) || group_of_marks_topic(&name).is_some();
        if is_of_group || is_system_topic(&name) || is_proxy_internal(&name) {
            continue;
        }
        if source.contains(name.strip_suffix(REPLY_SUFFIX).unwrap_or(&name)) || target.kind(&name) == "system" {
            left_out.push(name);
        } else {
            topics.push(topic);
        }
    }
    if !left_out.is_empty() {
        note!(cluster, "note: left out, as the topics of a cluster's or a broker's name: {}", left_out.join(", "));
        note!(cluster, "hint: if one is an application's, import it from a JSON array");
    }
    Ok(topics)
}

pub fn application_groups(mut table: BTreeMap<String, SubscriptionGroupConfig>) -> Vec<SubscriptionGroupConfig> {
    table.retain(|name, _| !is_system_group(name) && !is_proxy_internal(name));
    table.into_values().collect()
}

/// The names of the cluster and the broker whose own topics are in the table.
fn names_of_source(table: &BTreeMap<String, TopicConfig>) -> BTreeSet<String> {
    // `exportMetadata` writes none of a broker's own topics.
    if !table.keys().any(|name| is_system_topic(name)) {
        return BTreeSet::new();
    }
    let stated: BTreeSet<_> = table.keys().filter_map(|name| owner_named_by(name)).map(str::to_owned).collect();
    if !stated.is_empty() {
        return stated;
    }
    // RocketMQ 4 states neither name. Its topics of those names have the inherit bit, which others rarely have.
    table.iter().filter(|(_, topic)| topic.perm & INHERIT != 0).map(|(name, _)| name.clone()).collect()
}
