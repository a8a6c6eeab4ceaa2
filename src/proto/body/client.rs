//! Bodies of requests about one client: checking its filter, querying its subscription, and direct consumption.

use serde::{Deserialize, Serialize};

use super::json::known_or_default;
use crate::proto::filter::SubscriptionData;

/// Body of CHECK_CLIENT_CONFIG (46).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct CheckClientRequestBody {
    /// The requesting client's id.
    pub client_id: String,
    /// The client's consumer group.
    pub group: String,
    /// The client's namespace.
    pub namespace: Option<String>,
    /// The subscription to check.
    pub subscription_data: SubscriptionData,
}

/// The response to QUERY_SUBSCRIPTION_BY_CONSUMER (345).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct QuerySubscriptionResponseBody {
    /// The group.
    pub group: String,
    /// The group's subscription to the topic, absent if it has none.
    pub subscription_data: Option<SubscriptionData>,
    /// The topic.
    pub topic: String,
}

/// A client's response to CONSUME_MESSAGE_DIRECTLY (309). A broker relays the bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ConsumeMessageDirectlyResult {
    /// Whether an orderly listener commits by itself.
    pub auto_commit: bool,
    /// The listener's result.
    #[serde(deserialize_with = "known_or_default")]
    pub consume_result: ConsumeResult,
    /// Whether the listener is an orderly one.
    pub order: bool,
    /// The text of an exception.
    pub remark: Option<String>,
    /// How long the listener ran, in ms.
    pub spent_time_mills: i64,
}

/// A message listener's result for one message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[allow(clippy::enum_variant_names, reason = "these are the names on the wire")]
pub enum ConsumeResult {
    /// The message was consumed.
    #[default]
    CrSuccess,
    /// The message should be retried later.
    CrLater,
    /// Roll back (orderly, without auto-commit).
    CrRollback,
    /// Commit (orderly, without auto-commit).
    CrCommit,
    /// The listener threw an exception.
    CrThrowException,
    /// The listener returned null.
    CrReturnNull,
}
