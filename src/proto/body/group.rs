//! A consumer group's settings (`SubscriptionGroupConfig`) and retry policy.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::DataVersion;
use super::json::known_or_default;

/// One consumer group on one broker.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SubscriptionGroupConfig {
    /// Named properties of the group.
    pub attributes: BTreeMap<String, String>,
    /// The broker to read from: 0, the master.
    pub broker_id: i64,
    /// Whether members may consume by broadcast.
    pub consume_broadcast_enable: bool,
    /// Whether the group may consume at all.
    pub consume_enable: bool,
    /// Whether the group may start at a queue's minimum offset.
    pub consume_from_min_enable: bool,
    /// Whether the group consumes in order (pop).
    pub consume_message_orderly: bool,
    /// Minutes a message may be in consumption.
    pub consume_timeout_minute: i32,
    /// Somebody has turned `consume_message_orderly` off, so the broker does not turn it on for an ordered topic. metaq
    /// only.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub declines_order: bool,
    /// The group's name.
    pub group_name: String,
    /// The delays before failed messages are redelivered (POP only).
    pub group_retry_policy: GroupRetryPolicy,
    /// System flags. Bit 0 marks unit mode.
    pub group_sys_flag: i32,
    /// Whether the broker notifies the members when one joins or leaves.
    pub notify_consumer_ids_changed_enable: bool,
    /// How often a message is delivered again before it goes to the dead letters.
    pub retry_max_times: i32,
    /// The retry topic's number of queues. With 0, failed messages are dropped.
    pub retry_queue_nums: i32,
    /// Fixed subscriptions of the group.
    pub subscription_data_set: Option<Vec<SimpleSubscriptionData>>,
    /// The broker to read from while the group is far behind.
    pub which_broker_when_consume_slowly: i64,
}

impl Default for SubscriptionGroupConfig {
    fn default() -> SubscriptionGroupConfig {
        SubscriptionGroupConfig::new(String::new())
    }
}

impl SubscriptionGroupConfig {
    /// A group with the default settings.
    pub fn new(name: impl Into<String>) -> SubscriptionGroupConfig {
        SubscriptionGroupConfig {
            attributes: BTreeMap::new(),
            broker_id: 0,
            consume_broadcast_enable: true,
            consume_enable: true,
            consume_from_min_enable: true,
            consume_message_orderly: false,
            consume_timeout_minute: 15,
            declines_order: false,
            group_name: name.into(),
            group_retry_policy: GroupRetryPolicy::default(),
            group_sys_flag: 0,
            notify_consumer_ids_changed_enable: true,
            retry_max_times: 16,
            retry_queue_nums: 1,
            subscription_data_set: None,
            which_broker_when_consume_slowly: 1,
        }
    }

    /// Whether the group consumes in order. `None` while that is undecided.
    pub fn orderly(&self) -> Option<bool> {
        (self.consume_message_orderly || self.declines_order).then_some(self.consume_message_orderly)
    }

    /// Decides whether the group consumes in order.
    pub fn set_orderly(&mut self, is_orderly: bool) {
        self.consume_message_orderly = is_orderly;
        self.declines_order = !is_orderly;
    }
}

/// The delays before failed messages are redelivered. Used for POP only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct GroupRetryPolicy {
    /// The steps of a customized policy.
    pub customized_retry_policy: Option<CustomizedRetryPolicy>,
    /// The parameters of an exponential policy.
    pub exponential_retry_policy: Option<ExponentialRetryPolicy>,
    /// Which of the two policies applies.
    #[serde(rename = "type", deserialize_with = "known_or_default")]
    pub kind: GroupRetryPolicyType,
}

/// The kind of a retry policy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum GroupRetryPolicyType {
    /// Exponential backoff.
    Exponential,
    /// An explicit list of delays, or the broker's default list.
    #[default]
    Customized,
}

/// A retry policy with an explicit list of delays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct CustomizedRetryPolicy {
    /// The waits in ms.
    pub next: Vec<i64>,
}

/// A retry policy with exponential backoff.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct ExponentialRetryPolicy {
    /// The first wait in ms.
    pub initial: i64,
    /// The longest wait in ms.
    pub max: i64,
    /// The factor from one delay to the next.
    pub multiplier: i64,
}

impl Default for ExponentialRetryPolicy {
    fn default() -> ExponentialRetryPolicy {
        ExponentialRetryPolicy { initial: 5_000, max: 7_200_000, multiplier: 2 }
    }
}

/// A subscription fixed in a group's configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SimpleSubscriptionData {
    /// The filter expression.
    pub expression: String,
    /// `TAG` or `SQL92`.
    pub expression_type: String,
    /// The subscribed topic.
    pub topic: String,
    /// The subscription's version. Larger is newer.
    pub version: i64,
}

/// All groups of a broker: the response to GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201) and `subscriptionGroup.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SubscriptionGroupWrapper {
    /// Version of the table.
    pub data_version: DataVersion,
    /// Denied permissions by group and topic, as bits of [`super::permission`] (4: may not read).
    pub forbidden_table: BTreeMap<String, BTreeMap<String, i32>>,
    /// Group by name.
    pub subscription_group_table: BTreeMap<String, SubscriptionGroupConfig>,
}

/// Body of UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST (225).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SubscriptionGroupList {
    /// The groups to create or change.
    pub group_config_list: Vec<SubscriptionGroupConfig>,
}

/// The response to UPDATE_AND_GET_GROUP_FORBIDDEN (353).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct GroupForbidden {
    /// The group.
    pub group: String,
    /// Whether the group may read the topic.
    pub readable: bool,
    /// The topic.
    pub topic: String,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::{from_slice, to_vec};

    #[test]
    fn a_new_group_is_written_as_java_writes_it() {
        let json = br#"{"attributes":{},"brokerId":0,"consumeBroadcastEnable":true,"consumeEnable":true,"consumeFromMinEnable":true,"consumeMessageOrderly":false,"consumeTimeoutMinute":15,"groupName":"g1","groupRetryPolicy":{"type":"CUSTOMIZED"},"groupSysFlag":0,"notifyConsumerIdsChangedEnable":true,"retryMaxTimes":16,"retryQueueNums":1,"whichBrokerWhenConsumeSlowly":1}"#;
        let group = SubscriptionGroupConfig::new("g1");
        assert_eq!(to_vec(&group), json);
        assert_eq!(from_slice(json), Ok(group.clone()));
        assert_eq!(from_slice(br#"{"groupName":"g1","subscriptionDataSet":null}"#), Ok(group));
    }
}
