//! Headers of metaq's own report requests, for tools.

use std::borrow::Cow;

use super::fields::{LenientValue, ext_fields};
use crate::proto::remoting::{ExtSink, Text};

ext_fields! {
    /// GET_GROUP_SUMMARIES (70033): returns the members and the lag of each consumer group.
    pub struct GetGroupSummaries<'a> {
        /// Requests the samples of the last hour instead of the summaries.
        last_hour: Option<bool> = "lastHour",
        /// With `lastHour`: only this group's lag.
        group: Option<Cow<'a, str>> = "group",
        /// With `lastHour`: only this topic's traffic.
        topic: Option<Cow<'a, str>> = "topic",
    }
}

ext_fields! {
    /// GET_GROUP_REPORT (70034): returns one consumer group's settings, members and progress.
    pub struct GetGroupReport<'a> {
        group: Cow<'a, str> = "group",
        topic: Option<Cow<'a, str>> = "topic",
        /// Leaves out members and offsets.
        settings_only: Option<bool> = "settingsOnly",
    }
}

ext_fields! {
    /// GET_TOPIC_REPORTS (70035): returns topics' settings and statistics.
    pub struct GetTopicReports<'a> {
        /// If absent, all topics that the caller may see.
        topic: Option<Cow<'a, str>> = "topic",
        with_figures: Option<bool> = "withFigures",
        with_waiting: Option<bool> = "withWaiting",
    }
}

ext_fields! {
    /// GET_MESSAGE_STATES (70043): finds the messages with a key, and returns their state in each consumer group.
    pub struct GetMessageStates<'a> {
        topic: Cow<'a, str> = "topic",
        /// One of a message's keys, or its unique id.
        key: Cow<'a, str> = "key",
        /// The commit log offset of a message to include as well, even if only object storage has it.
        position: Option<i64> = "position",
    }
}

ext_fields! {
    /// GET_WAITING_MESSAGES (70044): returns a page of a topic's scheduled messages that are not yet due.
    pub struct GetWaitingMessages<'a> {
        topic: Cow<'a, str> = "topic",
        /// The cursor `next` of the previous page.
        after: Option<Cow<'a, str>> = "after",
    }
}

ext_fields! {
    /// FORGET_OFFSETS (70045): deletes a consumer group's offsets in one topic.
    pub struct ForgetOffsets<'a> {
        group: Cow<'a, str> = "group",
        topic: Cow<'a, str> = "topic",
    }
}

ext_fields! {
    /// SKIP_MESSAGE (70050): dead-letters a group's oldest unfinished message in a queue, and moves the group past it.
    pub struct SkipMessage<'a> {
        group: Cow<'a, str> = "group",
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        offset: i64 = "offset",
        /// The message's position in the commit log.
        position: i64 = "position",
    }
}

ext_fields! {
    /// GET_LITE_TOPICS (70046): returns a parent's lite topics, and the progress of its lite groups.
    pub struct GetLiteTopics<'a> {
        topic: Cow<'a, str> = "topic",
        /// Only this lite topic.
        lite_topic: Option<Cow<'a, str>> = "liteTopic",
        /// Only this lite group.
        group: Option<Cow<'a, str>> = "group",
    }
}

ext_fields! {
    /// Narrows GET_GROUP_SUMMARIES (70033) to the names from `first` to `last`.
    pub struct NameRange<'a> {
        first: Option<Cow<'a, str>> = "firstName",
        last: Option<Cow<'a, str>> = "lastName",
    }
}

impl NameRange<'_> {
    pub(crate) const ALL: Self = NameRange { first: None, last: None };
}

ext_fields! {
    /// Requests one of RocketMQ's numbered pages from GET_ALL_TOPIC_CONFIG (21).
    pub struct TopicsFrom {
        /// The number of rows to skip.
        start: Option<i32> = "topicSeq",
        rows_max: Option<i32> = "maxTopicNum",
    }
}

ext_fields! {
    /// Requests one of RocketMQ's numbered pages from GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201).
    pub struct GroupsFrom {
        /// The number of rows to skip.
        start: Option<i32> = "groupSeq",
        rows_max: Option<i32> = "maxGroupNum",
    }
}

ext_fields! {
    /// The response to SKIP_MESSAGE (70050).
    pub lenient struct SkipMessageResponse {
        /// `false` if the group was already past the message.
        is_skipped: Option<bool> = "skipped",
    }
}

ext_fields! {
    /// The response to a request with [`TopicsFrom`].
    pub struct TopicsTotal {
        rows: u64 = "totalTopicNum",
    }
}

ext_fields! {
    /// The response to a request with [`GroupsFrom`].
    pub struct GroupsTotal {
        rows: u64 = "totalGroupNum",
    }
}

ext_fields! {
    /// PROBE_PEERS (70042): makes a broker probe other servers.
    pub lenient struct ProbePeers<'a> {
        scope: Option<ProbeScope> = "report",
        /// The address for [`ProbeScope::Member`].
        member: Option<Cow<'a, str>> = "memberAddr",
    }
}

/// The servers that PROBE_PEERS (70042) probes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeScope {
    /// All servers. An unknown value means this too.
    All,
    /// Only the broker's master.
    Master,
    /// Only one member of the broker's replica group. Release 0.7.0 probes all servers instead.
    Member,
}

impl LenientValue<'_> for Option<ProbeScope> {
    fn pick(text: Option<Text<'_>>) -> Self {
        Some(match &*text?.str() {
            "master" => ProbeScope::Master,
            "member" => ProbeScope::Member,
            _ => ProbeScope::All,
        })
    }

    fn put(&self, name: &'static str, sink: &mut impl ExtSink) {
        match self {
            Some(ProbeScope::All) => sink.put_plain(name, "all"),
            Some(ProbeScope::Master) => sink.put_plain(name, "master"),
            Some(ProbeScope::Member) => sink.put_plain(name, "member"),
            None => {}
        }
    }
}
