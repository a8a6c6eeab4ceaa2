//! The body of HEART_BEAT (34): a client's producer groups, consumer groups and subscriptions.

use serde::{Deserialize, Serialize};

use super::json::known_or_default;
use crate::proto::filter::SubscriptionData;

/// Body of HEART_BEAT (34).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct HeartbeatData {
    /// The id that identifies the client within its groups.
    #[serde(rename = "clientID")]
    pub client_id: String,
    /// The client's consumer groups.
    pub consumer_data_set: Vec<ConsumerData>,
    /// A fingerprint that changes only when the subscriptions change. 0 if the client computes none.
    pub heartbeat_fingerprint: i32,
    /// The client's producer groups.
    pub producer_data_set: Vec<ProducerData>,
    /// The subscriptions are omitted, because the broker already has them.
    pub without_sub: bool,
}

/// A client's membership in a producer group.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ProducerData {
    /// The group.
    pub group_name: String,
}

/// A client's membership in a consumer group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ConsumerData {
    /// Where the client starts in a queue without a committed offset.
    #[serde(deserialize_with = "known_or_default")]
    pub consume_from_where: ConsumeFromWhere,
    /// The kind of consumer: pull, push or POP.
    #[serde(deserialize_with = "known_or_default")]
    pub consume_type: ConsumeType,
    /// The group.
    pub group_name: String,
    /// Whether members share the messages.
    #[serde(deserialize_with = "known_or_default")]
    pub message_model: MessageModel,
    /// Whether the client is metaq's library, whose push consumer can seek. metaq only.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub metaq_library: bool,
    /// The client's subscriptions, including that to the retry topic.
    pub subscription_data_set: Vec<SubscriptionData>,
    /// Whether the client runs in RocketMQ's unit mode, in which a deployment is split into units.
    pub unit_mode: bool,
}

/// The kind of a consumer: pull, push or POP.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ConsumeType {
    /// A pull consumer: the application fetches messages.
    ConsumeActively,
    /// A push consumer: the client library pulls messages, and passes them to a listener.
    #[default]
    ConsumePassively,
    /// The client library receives messages by POP.
    ConsumePop,
}

/// Whether the members of a group share its messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum MessageModel {
    /// Every member gets every message.
    Broadcasting,
    /// Each message goes to one member.
    #[default]
    Clustering,
}

/// Where a consumer begins in a queue its group has no offset for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ConsumeFromWhere {
    /// At the end.
    #[default]
    ConsumeFromLastOffset,
    /// Deprecated. Treated as `ConsumeFromLastOffset`.
    ConsumeFromLastOffsetAndFromMinWhenBootFirst,
    /// Deprecated. Treated as `ConsumeFromFirstOffset`.
    ConsumeFromMinOffset,
    /// Deprecated. Treated as `ConsumeFromLastOffset`.
    ConsumeFromMaxOffset,
    /// At the oldest stored message.
    ConsumeFromFirstOffset,
    /// At the first message stored at or after a given time.
    ConsumeFromTimestamp,
}
