//! Headers of the requests for consumer offsets and queue offsets.

use std::borrow::Cow;

use super::fields::{FieldValue, ext_fields};
use crate::proto::remoting::{ExtSink, FieldError, Text};

ext_fields! {
    /// QUERY_CONSUMER_OFFSET (14): returns a consumer group's committed offset in a queue.
    pub struct QueryConsumerOffset<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        /// Whether to return 0 for a young queue without a committed offset.
        set_zero_if_not_found: bool = "setZeroIfNotFound" or true,
    }
}

ext_fields! {
    /// UPDATE_CONSUMER_OFFSET (15): commits an offset. A missing queue id or offset has its own response code, so the
    /// handler checks for them.
    pub struct UpdateConsumerOffset<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        queue_id: Option<i32> = "queueId",
        commit_offset: Option<i64> = "commitOffset",
    }
}

ext_fields! {
    /// SEARCH_OFFSET_BY_TIMESTAMP (29): finds a queue offset by store time.
    pub struct SearchOffsetByTimestamp<'a> {
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        /// Store time, in ms.
        timestamp: i64 = "timestamp",
        boundary_type: BoundaryType = "boundaryType" or BoundaryType::Lower,
    }
}

ext_fields! {
    /// GET_MAX_OFFSET (30): returns the offset after a queue's last message.
    pub struct GetMaxOffset<'a> {
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        committed: bool = "committed" or true,
    }
}

ext_fields! {
    /// GET_MIN_OFFSET (31): returns the offset of a queue's oldest stored message.
    pub struct GetMinOffset<'a> {
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
    }
}

ext_fields! {
    /// GET_EARLIEST_MSG_STORETIME (32): returns the store time of a queue's oldest message.
    pub struct GetEarliestMsgStoretime<'a> {
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
    }
}

ext_fields! {
    /// The response to QUERY_CONSUMER_OFFSET (14), SEARCH_OFFSET_BY_TIMESTAMP (29), GET_MAX_OFFSET (30) and
    /// GET_MIN_OFFSET (31).
    pub struct OffsetResponse {
        offset: i64 = "offset",
    }
}

ext_fields! {
    /// The response to GET_EARLIEST_MSG_STORETIME (32).
    pub struct StoretimeResponse {
        /// In ms; -1 if the queue is empty.
        timestamp: i64 = "timestamp",
    }
}

/// Which message a search by time returns when the time falls between two messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BoundaryType {
    /// `LOWER`: the first message stored at or after the time.
    #[default]
    Lower,
    /// `UPPER`: the last message stored at or before the time.
    Upper,
}

impl FieldValue<'_> for BoundaryType {
    fn read(name: &'static str, text: Option<Text<'_>>) -> Result<Self, FieldError> {
        let text = text.ok_or(FieldError::Missing(name))?;
        Ok(if text.str().eq_ignore_ascii_case("UPPER") { Self::Upper } else { Self::Lower })
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        sink.put_str(name, if *self == Self::Upper { "UPPER" } else { "LOWER" });
    }
}

ext_fields! {
    /// metaq's fields of QUERY_CONSUMER_OFFSET (14), which a broker sends for a gRPC consumer.
    pub lenient struct Subscribed<'a> {
        /// The group subscribed to the topic at this time, in ms, and begins there in all queues in which it has no
        /// offset. The handler refuses a value that is no number.
        at: Option<Cow<'a, str>> = "subscribedAt",
        /// How long ago the group subscribed.
        ms_ago: Option<u64> = "subscribedMsAgo",
    }
}

ext_fields! {
    /// metaq's field of the requests that move or delete offsets.
    pub lenient struct OffsetsCommand<'a> {
        /// An id shared by all requests of one command.
        id: Option<Cow<'a, str>> = "commandId",
    }
}
