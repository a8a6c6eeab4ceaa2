//! Headers of the POP requests: receive, acknowledge, and change the invisible time.

use std::borrow::Cow;

use super::fields::ext_fields;

/// A field in the response to 200051: the ack had no effect. Only metaq sends it, for brokers that forward gRPC calls.
pub(crate) const STALE_HANDLE: &str = "staleHandle";

// Fields that a broker adds when it forwards gRPC calls. Apache's broker and earlier releases ignore them.
/// The id of a push consumer. 200050: its leases are renewable. 200053: a renewal, not a change. 35: it has terminated.
pub(crate) const LEASE_HOLDER: &str = "leaseHolder";
/// 200053: the message did not reach its consumer. The value is the receive's attempt id, or `-`.
pub(crate) const UNDELIVERED: &str = "undelivered";
/// In a renewal: the attempt id of the receive that brought the message.
pub(crate) const ATTEMPT_ID: &str = "attemptId";
/// 200053: the message becomes a dead letter. The response repeats the field if that was done.
pub(crate) const DEAD_LETTER: &str = "deadLetter";
/// 34, with `true`: the client speaks gRPC, so it never pulls.
pub(crate) const IS_GRPC: &str = "grpc";
/// 14: the group subscribed to the topic at this time, and begins there in all queues in which it has no offset.
pub(crate) const SUBSCRIBED_AT: &str = "subscribedAt";
/// With that: how long ago it was.
pub(crate) const SUBSCRIBED_MS_AGO: &str = "subscribedMsAgo";
/// 200054: where a new group begins, as in 200050.
pub(crate) const INIT_MODE: &str = "initMode";

/// In a pull, an ack or a change: the name of a lite topic, within which the offsets count.
pub(crate) const LITE_TOPIC: &str = "liteTopic";
/// 200053, for a lite topic: the delivery does not count.
pub(crate) const SUSPEND: &str = "suspend";
/// In 200054, with `true`: it asks for the lite topics of the member that [`LITE_CLIENT`] names.
pub(crate) const IS_LITE_CONSUMER: &str = "isLiteConsumer";
pub(crate) const LITE_CLIENT: &str = "clientId";
/// In the response to 200071: the broker had no set for the client. Only metaq sends it.
pub(crate) const NEW_SET: &str = "newSet";

ext_fields! {
    /// 200070. Its response is that of 200050.
    pub struct PopLiteMessage<'a> {
        client_id: Cow<'a, str> = "clientId",
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        max_msg_num: i32 = "maxMsgNum",
        invisible_time: i64 = "invisibleTime",
        /// How long the broker may hold the request, in ms.
        poll_time: i64 = "pollTime" or 0,
        /// By the client's clock, so metaq does not use it.
        born_time: i64 = "bornTime" or 0,
        attempt_id: Option<Cow<'a, str>> = "attemptId",
    }
}

ext_fields! {
    /// 200073.
    pub struct NotifyUnsubscribeLite<'a> {
        lite_topic: Cow<'a, str> = "liteTopic",
        consumer_group: Cow<'a, str> = "consumerGroup",
        client_id: Cow<'a, str> = "clientId",
    }
}

ext_fields! {
    /// 200050.
    pub struct PopMessage<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        /// -1 for any queue.
        queue_id: i32 = "queueId",
        max_msg_nums: i32 = "maxMsgNums",
        invisible_time: i64 = "invisibleTime",
        /// How long the broker may hold the request, in ms.
        poll_time: i64 = "pollTime" or 0,
        /// By the client's clock, so metaq does not use it.
        born_time: i64 = "bornTime" or 0,
        /// Where a new group starts. 0: at the first message, 1: at the end.
        init_mode: i32 = "initMode" or 0,
        exp_type: Option<Cow<'a, str>> = "expType",
        exp: Option<Cow<'a, str>> = "exp",
        order: bool = "order" or false,
        attempt_id: Option<Cow<'a, str>> = "attemptId",
    }
}

ext_fields! {
    /// Java reads the first four on every response that it takes for "nothing".
    pub struct PopResponse<'a> {
        pop_time: i64 = "popTime",
        invisible_time: i64 = "invisibleTime",
        revive_qid: i32 = "reviveQid",
        /// Messages that are left.
        rest_num: i64 = "restNum",
        /// `retryFlag queueId offset`, with `;` between queues.
        start_offset_info: Option<Cow<'a, str>> = "startOffsetInfo",
        /// `retryFlag queueId offset,offset,…`, with `;` between queues.
        msg_offset_info: Option<Cow<'a, str>> = "msgOffsetInfo",
    }
}

ext_fields! {
    /// 200051, and 200053 with `invisible_time`.
    pub struct AckMessage<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        /// The topic in which the message lies, which can be a retry topic of Apache's.
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        /// The receipt handle.
        extra_info: Cow<'a, str> = "extraInfo",
        offset: i64 = "offset",
        invisible_time: Option<i64> = "invisibleTime",
    }
}

ext_fields! {
    /// The client makes a new receipt handle of these.
    pub struct ChangeInvisibleTimeResponse {
        pop_time: i64 = "popTime",
        invisible_time: i64 = "invisibleTime",
        revive_qid: i32 = "reviveQid",
    }
}

ext_fields! {
    /// 200052, 200054 and 200055.
    pub struct PopQueue<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        /// -1 for any queue.
        queue_id: i32 = "queueId",
        /// Of a peek.
        max_msg_nums: i32 = "maxMsgNums" or 1,
        /// Of a notification.
        poll_time: i64 = "pollTime" or 0,
        order: bool = "order" or false,
        attempt_id: Option<Cow<'a, str>> = "attemptId",
    }
}
