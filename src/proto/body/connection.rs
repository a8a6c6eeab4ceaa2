//! Bodies that list the connections of producers and consumers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::heartbeat::{ConsumeFromWhere, ConsumeType, MessageModel};
use crate::proto::filter::SubscriptionData;

/// The response to GET_CONSUMER_CONNECTION_LIST (203). Tools expect every field to be present.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ConsumerConnection {
    /// The members.
    pub connection_set: Vec<Connection>,
    /// Where the members start in a queue without a committed offset.
    pub consume_from_where: ConsumeFromWhere,
    /// The kind of consumer: pull, push or POP.
    pub consume_type: ConsumeType,
    /// Clustering or broadcasting.
    pub message_model: MessageModel,
    /// Subscription by topic.
    pub subscription_table: BTreeMap<String, SubscriptionData>,
}

/// The response to GET_PRODUCER_CONNECTION_LIST (204).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ProducerConnection {
    /// The members.
    pub connection_set: Vec<Connection>,
}

/// One client's connection.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Connection {
    /// The client's address, as `ip:port`.
    pub client_addr: String,
    /// The client's id.
    pub client_id: String,
    /// The client's language, such as `JAVA`.
    pub language: String,
    /// The client's version number.
    pub version: i32,
}

/// The response to GET_ALL_PRODUCER_INFO (328).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct ProducerTableInfo {
    /// Members by group.
    pub data: BTreeMap<String, Vec<ProducerInfo>>,
}

/// One member of a producer group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ProducerInfo {
    /// The client's id.
    pub client_id: String,
    /// The producer's language, such as `JAVA`.
    pub language: String,
    /// When the broker last heard from the producer, in ms.
    pub last_update_timestamp: i64,
    /// The producer's address.
    #[serde(rename = "remoteIP")]
    pub remote_ip: String,
    /// The client's version number.
    pub version: i32,
}
