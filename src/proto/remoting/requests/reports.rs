//! Headers of metaq's own report requests, for tools.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// 70033.
    pub struct GetGroupSummaries<'a> {
        /// Asks for the samples of the last hour, in place of the rows.
        last_hour: Option<bool> = "lastHour",
        /// With `lastHour`: only this group's lag.
        group: Option<Cow<'a, str>> = "group",
        /// With `lastHour`: only this topic's traffic.
        topic: Option<Cow<'a, str>> = "topic",
    }
}

ext_fields! {
    /// 70034.
    pub struct GetGroupReport<'a> {
        group: Cow<'a, str> = "group",
        topic: Option<Cow<'a, str>> = "topic",
        /// Leaves out members and offsets.
        settings_only: Option<bool> = "settingsOnly",
    }
}

ext_fields! {
    /// 70035.
    pub struct GetTopicReports<'a> {
        /// Without it, all that the caller may see.
        topic: Option<Cow<'a, str>> = "topic",
        with_figures: Option<bool> = "withFigures",
        with_waiting: Option<bool> = "withWaiting",
    }
}

ext_fields! {
    /// 70043.
    pub struct GetMessageStates<'a> {
        topic: Cow<'a, str> = "topic",
        /// One of a message's keys, or its unique id.
        key: Cow<'a, str> = "key",
        /// A commit log offset whose message counts too, also if only the bucket has it.
        position: Option<i64> = "position",
    }
}

ext_fields! {
    /// 70044.
    pub struct GetWaitingMessages<'a> {
        topic: Cow<'a, str> = "topic",
        /// `next` of the page before.
        after: Option<Cow<'a, str>> = "after",
    }
}

ext_fields! {
    /// 70045.
    pub struct ForgetOffsets<'a> {
        group: Cow<'a, str> = "group",
        topic: Cow<'a, str> = "topic",
    }
}

ext_fields! {
    /// 70050. The response has the field [`SKIPPED`].
    pub struct SkipMessage<'a> {
        group: Cow<'a, str> = "group",
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        offset: i64 = "offset",
        /// The message's position in the commit log.
        position: i64 = "position",
    }
}

/// `true`, or `false` if the group was already past the message.
pub const SKIPPED: &str = "skipped";

ext_fields! {
    /// 70046.
    pub struct GetLiteTopics<'a> {
        topic: Cow<'a, str> = "topic",
        /// Only this name.
        lite_topic: Option<Cow<'a, str>> = "liteTopic",
        /// Only this lite group.
        group: Option<Cow<'a, str>> = "group",
    }
}

ext_fields! {
    /// Narrows 70033 to the names from `first` to `last`. Release 0.6.0 ignores it, and returns all rows.
    pub struct NameRange<'a> {
        first: Option<Cow<'a, str>> = "firstName",
        last: Option<Cow<'a, str>> = "lastName",
    }
}

impl NameRange<'_> {
    pub(crate) const ALL: Self = NameRange { first: None, last: None };
}

ext_fields! {
    /// Asks 21 for one of RocketMQ's numbered pages.
    pub struct TopicsFrom {
        /// The number of rows to skip.
        start: Option<i32> = "topicSeq",
        rows_max: Option<i32> = "maxTopicNum",
    }
}

ext_fields! {
    /// Asks 201 for one of RocketMQ's numbered pages.
    pub struct GroupsFrom {
        /// The number of rows to skip.
        start: Option<i32> = "groupSeq",
        rows_max: Option<i32> = "maxGroupNum",
    }
}
