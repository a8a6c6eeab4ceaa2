//! The responses to GET_MESSAGE_STATES (70043) and GET_WAITING_MESSAGES (70044). Times are milliseconds since 1970.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The response to GET_MESSAGE_STATES.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct MessageStates {
    pub messages: Vec<FoundMessage>,
    /// The groups that read the topic here, as far as the caller may see them.
    pub groups: BTreeSet<String>,
    /// Retries and dead letters. Their messages may be at other brokers.
    pub failures: Vec<FailedMessage>,
    /// Groups are left out for lack of rights.
    pub is_partial: bool,
    /// There are more messages or groups than one response has, or the index is behind.
    pub is_cut: bool,
    /// Messages may be missing that wait in a delay level, in the timer or in a transaction.
    pub is_waiting_cut: bool,
    /// The position that was asked for lies before the log, and no bucket has it.
    pub is_expired: bool,
    /// How far back the index goes, if older messages are in a bucket.
    pub reach: Option<String>,
}

/// The response to GET_WAITING_MESSAGES.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct WaitingMessages {
    pub messages: Vec<FoundMessage>,
    /// Absent on the last page.
    pub next: Option<String>,
}

#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct FoundMessage {
    /// The unique id, or else the offset id.
    pub id: String,
    pub offset_id: String,
    pub tag: Option<String>,
    pub keys: Vec<String>,
    pub stored: i64,
    pub state: MessageState,
    pub due: Option<i64>,
    /// `queue`, `offset` and `readers` are set only once the message is in a queue of its topic.
    pub queue: Option<i32>,
    pub offset: Option<i64>,
    pub readers: Vec<Reader>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum MessageState {
    Waiting,
    /// The delivery time has passed, but the message is not in its topic.
    Due,
    Recalled,
    OpenTransaction,
    RolledBack,
    GivenUp,
    Stored,
    InBucket,
    Expired,
    #[default]
    #[serde(other)]
    Unknown,
}

/// The state of one message in one consumer group.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Reader {
    pub group: String,
    pub state: ReaderState,
    /// The retry that is in flight or awaited, from 1. For a dead letter, the number of failed deliveries.
    pub retry: Option<i32>,
    pub due: Option<i64>,
    pub client: Option<String>,
    /// The filter expression that excludes the message.
    pub filter: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum ReaderState {
    NotReached,
    InFlight,
    FilteredOut,
    WaitsForRetry,
    DeadLetter,
    Passed,
    /// The message's lite topic has ended.
    Expired,
    #[default]
    #[serde(other)]
    Unknown,
}

/// A retry or dead-letter copy of a message that a group has failed.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct FailedMessage {
    pub id: String,
    pub stored: i64,
    pub reader: Reader,
}
