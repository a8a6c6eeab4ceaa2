//! The trait that lets one import handle both topics and consumer groups.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::admin::groups::change::{check_ranges, refuse_system_group};
use crate::admin::topics::shrink::{Backlog, warn_of_hidden_messages, warn_of_unread_queues};
use crate::admin::{Cluster, Failure, note};
use crate::proto::body::topic::ATTRIBUTE_CREATOR;
use crate::proto::body::{
    BrokerData, SubscriptionGroupConfig, SubscriptionGroupList, TopicConfig, TopicConfigList, to_vec,
};
use crate::proto::message::names::{is_dlq_topic, is_retry_topic, validate_group, validate_topic};
use crate::proto::{key_pause, key_queues};

/// Attributes that are dropped on import, because they name brokers and users of the file's source cluster.
const OF_ONE_CLUSTER: [&str; 3] = [key_queues::ATTRIBUTE, key_pause::ATTRIBUTE, ATTRIBUTE_CREATOR];
use crate::proto::remoting::request;

/// The settings of a topic or a group.
pub trait Entry: Clone + Serialize + DeserializeOwned {
    const NOUN: &str;
    const REQUEST: i32;

    fn name(&self) -> &str;

    fn attributes(&mut self) -> &mut BTreeMap<String, String>;

    fn body(entries: Vec<Self>) -> Vec<u8>;

    async fn all_on(cluster: &Cluster, broker: &BrokerData) -> Result<BTreeMap<String, Self>>;

    /// Checks this entry by the rules of the `update` command. `old` is the broker's existing entry.
    async fn check(&mut self, cluster: &Cluster, broker: &str, old: Option<&Self>) -> Result<()>;

    fn as_topic(&self) -> Option<&TopicConfig> {
        None
    }

    fn as_topic_mut(&mut self) -> Option<&mut TopicConfig> {
        None
    }
}

impl Entry for TopicConfig {
    const NOUN: &str = "topic";
    const REQUEST: i32 = request::UPDATE_AND_CREATE_TOPIC_LIST;

    fn name(&self) -> &str {
        &self.topic_name
    }

    fn attributes(&mut self) -> &mut BTreeMap<String, String> {
        &mut self.attributes
    }

    fn body(topic_config_list: Vec<Self>) -> Vec<u8> {
        to_vec(&TopicConfigList { topic_config_list })
    }

    async fn all_on(cluster: &Cluster, broker: &BrokerData) -> Result<BTreeMap<String, Self>> {
        let mut topics = cluster.admin.topics_on(broker).await?;
        for topic in topics.values_mut() {
            topic.attributes.retain(|key, _| !OF_ONE_CLUSTER.contains(&key.as_str()));
        }
        Ok(topics)
    }

    async fn check(&mut self, cluster: &Cluster, broker: &str, old: Option<&Self>) -> Result<()> {
        // Apache's brokers create a group's retry and dead-letter topics whatever the length of its name.
        let is_of_group = is_retry_topic(self.name()) || is_dlq_topic(self.name());
        if old.is_none() && !is_of_group {
            validate_topic(self.name()).map_err(|why| Failure::usage(format!("topic `{}`: {why}", self.name())))?;
        }
        self.attributes.retain(|key, _| !OF_ONE_CLUSTER.contains(&key.trim_start_matches('+')));
        let readable = old.map_or(0, |old| old.read_queue_nums);
        let kept = Backlog::keep(cluster, broker, readable, self).await?;
        warn_of_hidden_messages(cluster, broker, readable, self).await;
        warn_of_unread_queues(cluster, broker, self);
        if !kept.is_empty() {
            let topic = self.name();
            note!(
                cluster,
                "note: the removed queues of {topic} on {broker} stay readable: {kept}; import again once they are drained"
            );
        }
        Ok(())
    }

    fn as_topic(&self) -> Option<&TopicConfig> {
        Some(self)
    }

    fn as_topic_mut(&mut self) -> Option<&mut TopicConfig> {
        Some(self)
    }
}

impl Entry for SubscriptionGroupConfig {
    const NOUN: &str = "group";
    const REQUEST: i32 = request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST;

    fn name(&self) -> &str {
        &self.group_name
    }

    fn attributes(&mut self) -> &mut BTreeMap<String, String> {
        &mut self.attributes
    }

    fn body(group_config_list: Vec<Self>) -> Vec<u8> {
        to_vec(&SubscriptionGroupList { group_config_list })
    }

    async fn all_on(cluster: &Cluster, broker: &BrokerData) -> Result<BTreeMap<String, Self>> {
        Ok(cluster.admin.groups_on(broker).await?)
    }

    async fn check(&mut self, _: &Cluster, _: &str, old: Option<&Self>) -> Result<()> {
        if old.is_none() {
            validate_group(self.name()).map_err(|why| Failure::usage(format!("group `{}`: {why}", self.name())))?;
        }
        // An export lists the system's groups too.
        if old.is_some_and(|old| !super::differences(old, self).is_empty()) {
            refuse_system_group(self.name())?;
        }
        check_ranges(self)
    }
}
