//! `MessageQueue`, and the bodies of lock and assignment requests.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::heartbeat::MessageModel;
use super::json::known_or_default;

/// One queue of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct MessageQueue {
    /// The name of the broker that holds the queue.
    pub broker_name: String,
    /// The queue's id within the topic at that broker, from 0.
    pub queue_id: i32,
    /// The topic.
    pub topic: String,
}

/// Body of LOCK_BATCH_MQ (41) and UNLOCK_BATCH_MQ (42).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct LockBatchRequestBody {
    /// The id of the client that locks or unlocks.
    pub client_id: String,
    /// The client's consumer group.
    pub consumer_group: String,
    /// The queues.
    pub mq_set: BTreeSet<MessageQueue>,
    /// Tells the broker not to consult the rest of its replica group. Has no effect.
    pub only_this_broker: bool,
}

/// The response to LOCK_BATCH_MQ (41): the queues the client now holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct LockBatchResponseBody {
    /// The queues held.
    #[serde(rename = "lockOKMQSet")]
    pub lock_ok_mq_set: BTreeSet<MessageQueue>,
}

/// Body of QUERY_ASSIGNMENT (400).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct QueryAssignmentRequestBody {
    /// The requesting client's id.
    pub client_id: String,
    /// The group.
    pub consumer_group: String,
    /// Whether members share the messages.
    #[serde(deserialize_with = "known_or_default")]
    pub message_model: MessageModel,
    /// `AVG` or `AVG_BY_CIRCLE`.
    pub strategy_name: String,
    /// The topic.
    pub topic: String,
}

/// The response to QUERY_ASSIGNMENT (400).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct QueryAssignmentResponseBody {
    /// The queues the client is to consume.
    pub message_queue_assignments: Vec<MessageQueueAssignment>,
}

/// A queue and how to get its messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct MessageQueueAssignment {
    /// Further properties.
    pub attachments: Option<BTreeMap<String, String>>,
    /// The queue. For POP, the id −1 may stand for all queues of the broker.
    pub message_queue: MessageQueue,
    /// Pull or pop.
    pub mode: MessageRequestMode,
}

/// How a consumer gets messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum MessageRequestMode {
    /// By PULL_MESSAGE.
    #[default]
    Pull,
    /// By POP_MESSAGE.
    Pop,
}

/// Body of SET_MESSAGE_REQUEST_MODE (401).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SetMessageRequestModeRequestBody {
    /// The group.
    pub consumer_group: String,
    /// The group's mode for the topic.
    pub mode: MessageRequestMode,
    /// For POP: with how many neighboring members a member shares queues.
    pub pop_share_queue_num: i32,
    /// The topic.
    pub topic: String,
}
