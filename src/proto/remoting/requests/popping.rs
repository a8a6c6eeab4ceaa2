//! Headers of the POP requests: receive, acknowledge, and change the invisible time.

use std::borrow::Cow;

use super::fields::ext_fields;

/// A field in the response to ACK_MESSAGE (200051): the ack had no effect. Only metaq sends it, for brokers that
/// forward gRPC calls.
pub(crate) const STALE_HANDLE: &str = "staleHandle";

// Fields that a broker adds when it forwards gRPC calls. Apache's broker and earlier releases ignore them.
/// The id of a push consumer. In POP_MESSAGE (200050), it makes the leases renewable. In CHANGE_MESSAGE_INVISIBLETIME
/// (200053), it marks a renewal instead of a change. In UNREGISTER_CLIENT (35), it means that the consumer has
/// terminated.
pub(crate) const LEASE_HOLDER: &str = "leaseHolder";
/// A field of POP_MESSAGE and NOTIFICATION from metaq's library: keep the order if the consumer group is orderly, as for a
/// gRPC consumer.
pub(crate) const ORDER_BY_GROUP: &str = "orderByGroup";
/// In CHANGE_MESSAGE_INVISIBLETIME (200053): the message did not reach its consumer. The value is the receive's attempt
/// id, or `-`.
pub(crate) const UNDELIVERED: &str = "undelivered";
/// In a renewal: the attempt id of the receive that brought the message.
pub(crate) const ATTEMPT_ID: &str = "attemptId";
/// In CHANGE_MESSAGE_INVISIBLETIME (200053): the message becomes a dead letter. The response repeats the field if that
/// was done.
pub(crate) const DEAD_LETTER: &str = "deadLetter";
/// In HEART_BEAT (34), with `true`: the client speaks gRPC, so it never pulls.
pub(crate) const IS_GRPC: &str = "grpc";
/// In QUERY_CONSUMER_OFFSET (14): the group subscribed to the topic at this time, and begins there in all queues in
/// which it has no offset.
pub(crate) const SUBSCRIBED_AT: &str = "subscribedAt";
/// Sent with [`SUBSCRIBED_AT`]: how long ago the group subscribed, in ms.
pub(crate) const SUBSCRIBED_MS_AGO: &str = "subscribedMsAgo";
/// In NOTIFICATION (200054): where a new group begins, as in POP_MESSAGE (200050).
pub(crate) const INIT_MODE: &str = "initMode";

/// In a pull, an ack or a change: the name of a lite topic, within which the offsets count.
pub(crate) const LITE_TOPIC: &str = "liteTopic";
/// In CHANGE_MESSAGE_INVISIBLETIME (200053), for a lite topic: the delivery does not count as an attempt.
pub(crate) const SUSPEND: &str = "suspend";
/// In NOTIFICATION (200054), with `true`: the request is about the lite topics of the member that [`LITE_CLIENT`]
/// names.
pub(crate) const IS_LITE_CONSUMER: &str = "isLiteConsumer";
pub(crate) const LITE_CLIENT: &str = "clientId";
/// In the response to LITE_SUBSCRIPTION_CTL (200071): the broker had no set of lite topics for the client. Only metaq
/// sends it.
pub(crate) const NEW_SET: &str = "newSet";

ext_fields! {
    /// POP_LITE_MESSAGE (200070): receives messages of lite topics. The response is that of POP_MESSAGE (200050).
    pub struct PopLiteMessage<'a> {
        client_id: Cow<'a, str> = "clientId",
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        max_msg_num: i32 = "maxMsgNum",
        invisible_time: i64 = "invisibleTime",
        /// How long the broker may hold the request, in ms.
        poll_time: i64 = "pollTime" or 0,
        /// When the request was made, by the client's clock. metaq therefore does not use it.
        born_time: i64 = "bornTime" or 0,
        attempt_id: Option<Cow<'a, str>> = "attemptId",
    }
}

ext_fields! {
    /// NOTIFY_UNSUBSCRIBE_LITE (200073): tells a client that another member of its exclusive lite group has taken over
    /// a lite topic.
    pub struct NotifyUnsubscribeLite<'a> {
        lite_topic: Cow<'a, str> = "liteTopic",
        consumer_group: Cow<'a, str> = "consumerGroup",
        client_id: Cow<'a, str> = "clientId",
    }
}

ext_fields! {
    /// POP_MESSAGE (200050): receives messages, and hides them from other consumers for the invisible time.
    pub struct PopMessage<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        /// -1 for any queue.
        queue_id: i32 = "queueId",
        max_msg_nums: i32 = "maxMsgNums",
        invisible_time: i64 = "invisibleTime",
        /// How long the broker may hold the request, in ms.
        poll_time: i64 = "pollTime" or 0,
        /// When the request was made, by the client's clock. metaq therefore does not use it.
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
    /// The response to POP_MESSAGE (200050). The Java client reads the first four fields even from a response that it
    /// treats as "no messages".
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
    /// ACK_MESSAGE (200051) acknowledges a message. CHANGE_MESSAGE_INVISIBLETIME (200053) has the same fields, and
    /// `invisible_time`.
    pub struct AckMessage<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        /// The topic that stores the message, which can be one of Apache's retry topics.
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        /// The receipt handle.
        extra_info: Cow<'a, str> = "extraInfo",
        offset: i64 = "offset",
        invisible_time: Option<i64> = "invisibleTime",
    }
}

ext_fields! {
    /// The response to CHANGE_MESSAGE_INVISIBLETIME (200053). The client builds a new receipt handle from these fields.
    pub struct ChangeInvisibleTimeResponse {
        pop_time: i64 = "popTime",
        invisible_time: i64 = "invisibleTime",
        revive_qid: i32 = "reviveQid",
    }
}

ext_fields! {
    /// Names the queue for PEEK_MESSAGE (200052), NOTIFICATION (200054) and POLLING_INFO (200055).
    pub struct PopQueue<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        /// -1 for any queue.
        queue_id: i32 = "queueId",
        /// The most messages that a peek returns.
        max_msg_nums: i32 = "maxMsgNums" or 1,
        /// How long the broker may hold a notification request, in ms.
        poll_time: i64 = "pollTime" or 0,
        order: bool = "order" or false,
        attempt_id: Option<Cow<'a, str>> = "attemptId",
    }
}
