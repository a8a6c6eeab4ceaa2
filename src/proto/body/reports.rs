//! The responses to GET_GROUP_SUMMARIES, GET_GROUP_REPORT and GET_TOPIC_REPORTS (70033 to 70035). Durations are in
//! milliseconds.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::group_history::GroupStart;
use super::misses::QueueMisses;
use super::{ConsumerConnection, SubscriptionGroupConfig, TopicConfig, TopicOffset};

/// The rows that the caller has a right to, in pages.
#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rows<T> {
    pub rows: Vec<T>,
    /// Some rows are left out because the caller lacks the right to them.
    pub is_partial: bool,
}

/// One group in GET_GROUP_SUMMARIES.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct GroupSummary {
    pub group: String,
    /// Client ids.
    pub members: Vec<String>,
    pub is_broadcasting: bool,
    /// The topics in which the group has offsets.
    pub topics: Vec<String>,
    pub lag: i64,
    /// Messages delivered in a second.
    pub per_second: f64,
    pub finished_per_second: Option<f64>,
    /// The time since a consumer last used the group. Only a master of this release knows.
    pub idle_ms: Option<i64>,
    /// The broker's record has messages that the group has missed.
    pub has_missed: bool,
    pub is_paused: bool,
    /// The group's limit, in messages a second.
    pub rate: Option<u32>,
    /// The caller may not watch the group's dead letters.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hides_dead_letters: bool,
}

/// The response to GET_GROUP_SUMMARIES with `lastHour`.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct MinuteSamples {
    /// Oldest first, and at most one in each minute of the wall clock.
    pub samples: Vec<MinuteSample>,
    /// The topic that was asked for. A command of 0.7.0 drops the samples without it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
}

pub(crate) const MINUTE_MS: i64 = 60_000;

/// A master's sums over groups and topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct MinuteSample {
    /// When the sample was taken.
    pub at: i64,
    pub lag: i64,
    /// Messages stored, and messages delivered, in the minute before.
    pub messages_in: i64,
    pub messages_out: i64,
}

/// One topic in GET_TOPIC_REPORTS.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct TopicReport {
    pub config: TopicConfig,
    /// The topic's statistics. Absent if they were not requested, or the caller has no right to them.
    pub figures: Option<TopicFigures>,
    /// Absent if not requested, or if the caller has no right to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting: Option<Waiting>,
}

/// A topic's messages that are accepted, but in none of its queues yet.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Waiting {
    /// Delayed and timed messages that are not due yet.
    pub delayed: i64,
    /// The second in which the first of them is due, in milliseconds since 1970.
    pub next_due: Option<i64>,
    /// Messages of open transactions. A slave counts none.
    pub half: i64,
    /// The counts are incomplete, because the broker has not read all records yet.
    pub is_cut: bool,
}

#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct TopicFigures {
    pub messages: i64,
    /// The size of the messages' records. Absent if the broker cannot estimate it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub estimated_bytes: Option<i64>,
    /// For how long retention keeps a message. Only of a topic that was asked for by name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retention_hours: Option<i64>,
    /// When the newest message was stored; 0 if there is none.
    pub newest: i64,
    pub in_per_second: f64,
    pub out_per_second: f64,
    pub in_day: i64,
    pub out_day: i64,
    /// By queue id. Only of a dead-letter topic, or of one that was asked for by name.
    pub queues: Vec<TopicOffset>,
    /// The queues that the topic no longer has and that still hold messages, by queue id. Only of a topic that was asked
    /// for by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub removed_queues: BTreeMap<i32, TopicOffset>,
    /// The groups that consume the topic. Only of a topic that was asked for by name.
    pub groups: Vec<String>,
}

/// The response to GET_GROUP_REPORT.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct GroupReport {
    pub config: Option<SubscriptionGroupConfig>,
    pub members: Option<ConsumerConnection>,
    /// Each member's `TOPIC EXPRESSION`s by client id, if they are not the same for all.
    pub differing: BTreeMap<String, Vec<String>>,
    /// The topics with offsets.
    pub known_topics: Vec<String>,
    pub topics: Vec<TopicProgress>,
    /// Failed messages whose next delivery is still to come. Absent if the broker cannot count them.
    pub retries_waiting: Option<i64>,
    /// The waiting retries that are in a delay level, and so in no lag. Absent if the broker cannot count them.
    pub retries_delayed: Option<i64>,
    /// Failed deliveries since the broker's start.
    pub failures: Option<i64>,
    pub refusal: Option<ConsumerRefusal>,
    pub failed_login: Option<FailedLogin>,
    /// The topics with offsets that no member subscribes to.
    pub left_topics: Vec<TopicProgress>,
    /// How long the group's oldest member has been connected.
    pub members_ms: Option<i64>,
    /// The addresses of each client id that several processes use.
    pub twins: BTreeMap<String, Vec<String>>,
    /// The first topic that some members pull and others receive by POP.
    pub mixed: Option<MixedReaders>,
    /// The number of open dead letters from the last [`LATELY_MS`].
    pub new_dead_letters: i64,
    /// The last acknowledged message by client id, for members that hold POP messages under their own id.
    pub finishing: BTreeMap<String, Finishing>,
    /// Where the group began in the requested topic. Only in the response to `settingsOnly`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<GroupStart>,
    /// The broker's wall clock, to which the times of its group starts refer. Only in the response to `settingsOnly`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_ms: Option<i64>,
    /// By topic: messages that were stored after the group began, and that it has recently skipped without a reset.
    pub passed_over: BTreeMap<String, i64>,
    /// The group's misses. Absent if the broker keeps no record of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missed: Option<Vec<QueueMisses>>,
    /// The number of further missed messages, whose ranges do not fit this report.
    pub missed_unlisted: i64,
    /// The time since the group's rate last made a request wait at this broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_by_rate_ms: Option<i64>,
    /// Topics are left out for lack of rights.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
}

pub(crate) const LATELY_MS: i64 = 300_000;

/// The client ids of the members that read one topic.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct MixedReaders {
    pub topic: Arc<str>,
    pub pulling: Vec<Arc<str>>,
    pub receiving: Vec<Arc<str>>,
}

/// The last message that a member has acknowledged.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Finishing {
    pub acknowledged_ms: i64,
    pub delivered_ms: i64,
}

/// A filter that matches none of a topic's newest messages.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Unmatched {
    pub expression: String,
    pub is_of_tags: bool,
    pub messages: i64,
    /// A sample of those messages' tags.
    pub tags: Vec<String>,
}

/// A consumer group's progress in one topic.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct TopicProgress {
    pub topic: String,
    /// Members subscribe to the topic, but the group has no offset yet.
    pub is_new: bool,
    /// The group has only the offsets that it began with.
    pub is_untouched: bool,
    /// Messages delivered in a second.
    pub per_second: f64,
    pub finished_per_second: Option<f64>,
    /// Messages delivered since the broker's start.
    pub delivered: i64,
    /// The topic has the type FIFO.
    pub is_fifo: bool,
    /// A member has pulled or received.
    pub is_asked_for: bool,
    pub unmatched: Option<Unmatched>,
    /// The age at which retention deletes unread messages; `None` if it keeps them.
    pub retention_ms: Option<i64>,
    pub barrier: Option<Barrier>,
    /// Why reads from the bucket fail, if the group's next messages are there.
    pub bucket_failure: Option<String>,
    /// Messages that retention has deleted unread, as far as this master has seen lately.
    pub deleted_unread: i64,
    /// For a lite group: unfinished messages that do not count as lag, because no member has subscribed to their lite
    /// topics.
    pub without_subscriber: i64,
    /// Messages in write queues that are not read queues. They do not count as lag.
    pub unreachable: i64,
    /// The part of the lag in queues that were removed from the topic, which pulling members do not read.
    pub in_removed_queues: i64,
    pub queues: Vec<QueueProgress>,
}

/// A setting that keeps a group from a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Barrier {
    GroupDisabled,
    TopicNotReadable,
    TopicForbidden,
    BrokerNotReadable,
}

/// A consumer group's progress in one queue.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct QueueProgress {
    pub queue: i32,
    pub begin: i64,
    pub end: i64,
    /// The committed offset. Below `begin` if retention has deleted unread messages.
    pub committed: i64,
    pub pulled: i64,
    /// The number of messages between the committed offset and the end that the members' filter excludes. In a long
    /// queue it is an estimate.
    pub left_out: i64,
    /// The part of `left_out` that is below `pulled`.
    pub left_out_pulled: i64,
    pub is_in_flight_estimated: bool,
    /// When the last consumed message was stored; 0 if that is unknown.
    pub last_consumed: i64,
    /// The offset of the oldest unfinished message. `oldest_ms` is its age.
    pub oldest: i64,
    pub oldest_ms: Option<i64>,
    /// The age of the oldest message that no member has got.
    pub unread_ms: Option<i64>,
    /// The member that reads the queue or, with POP, holds its oldest message.
    pub owner: Option<String>,
    /// For how long the group has not got past its oldest message.
    pub still_ms: Option<i64>,
    /// How long the group has finished no message at all, if it has ever finished one.
    pub idle_ms: Option<i64>,
    pub in_per_second: Option<f64>,
    pub out_per_second: Option<f64>,
    /// The group consumes by POP, so the queue needs no owner.
    pub is_shared: bool,
    pub is_ordered: bool,
    /// The topic has lost this queue, and the group's members pull, so none of them reads it.
    pub is_stranded: bool,
    /// With POP: the part of the lag that has failed before, and whether the oldest message is among it.
    pub retrying: i64,
    pub is_oldest_retried: bool,
}

impl QueueProgress {
    /// The offset at which the group resumes.
    pub(crate) fn resumes_at(&self) -> i64 {
        self.committed.max(self.begin.min(self.end))
    }

    pub(crate) fn lag(&self) -> i64 {
        (self.end - self.resumes_at() - self.left_out).max(0)
    }

    pub(crate) fn in_flight(&self) -> i64 {
        (self.pulled.min(self.end) - self.resumes_at() - self.left_out_pulled).clamp(0, self.lag())
    }

    /// Messages that retention deleted before the group read them.
    #[cfg(feature = "operations")]
    pub(crate) fn expired(&self) -> i64 {
        self.resumes_at() - self.committed
    }
}

/// The last request of a group's consumer that lacked a right.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ConsumerRefusal {
    pub user: String,
    /// As in `Topic:Orders`.
    pub resource: String,
    pub address: String,
    pub age_ms: i64,
    /// The user's entry that denies the right.
    pub denied_by: Option<String>,
    /// The user's entry that allows the right only from other addresses.
    pub limited_by: Option<String>,
}

/// The last login that was refused to a consumer of the group, or to a client that may be one.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct FailedLogin {
    /// Absent if the client sent no credentials.
    pub user: Option<String>,
    pub is_disabled: bool,
    /// The client's request named the group. A gRPC client that starts names only a topic.
    pub names_group: bool,
    pub address: String,
    pub age_ms: i64,
}

#[cfg(feature = "operations")]
impl TopicProgress {
    /// Messages finished in a second. Other kinds of broker count only what they deliver.
    pub(crate) fn consumed_per_second(&self) -> f64 {
        self.finished_per_second.unwrap_or(self.per_second)
    }
}
