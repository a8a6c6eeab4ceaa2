//! Headers of the POP requests: receive, acknowledge, and change the invisible time.

use std::borrow::Cow;

use super::fields::ext_fields;
use crate::proto::remoting::ExtSource;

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

ext_fields! {
    /// metaq's fields of the responses to ACK_MESSAGE (200051) and CHANGE_MESSAGE_INVISIBLETIME (200053), for brokers
    /// that forward gRPC calls.
    pub lenient struct AckOutcome {
        /// The ack had no effect.
        is_stale: bool = "staleHandle" if present,
        /// The message has become a dead letter, as requested.
        is_dead_letter: bool = "deadLetter" if present,
    }
}

ext_fields! {
    /// The push consumer for which a broker forwards a gRPC call. In POP_MESSAGE (200050), it makes the leases
    /// renewable. In CHANGE_MESSAGE_INVISIBLETIME (200053), it marks a renewal instead of a change. In UNREGISTER_CLIENT
    /// (35), it means that the consumer has terminated. Apache's broker ignores it.
    pub lenient struct LeaseHolder<'a> {
        client_id: Option<Cow<'a, str>> = "leaseHolder",
    }
}

ext_fields! {
    /// The optional fields of CHANGE_MESSAGE_INVISIBLETIME (200053).
    pub lenient struct ChangeOptions<'a> {
        /// For a lite topic: the delivery does not count as an attempt.
        suspends: bool = "suspend",
        /// The message becomes a dead letter. metaq only.
        gives_up: bool = "deadLetter" if present,
        /// The message did not reach its consumer. The value is the receive's attempt id, or `-`. metaq only.
        undelivered: Option<Cow<'a, str>> = "undelivered",
        /// In a renewal: the attempt id of the receive that brought the message. metaq only.
        attempt_id: Option<Cow<'a, str>> = "attemptId",
    }
}

ext_fields! {
    /// Marks POP_MESSAGE (200050) or NOTIFICATION (200054) from metaq's library: keep the order if the consumer group is
    /// orderly, as for a gRPC consumer.
    pub lenient struct OrderByGroup {
        is_set: bool = "orderByGroup" if present,
    }
}

ext_fields! {
    /// The fields of NOTIFICATION (200054) beyond [`PopQueue`].
    pub lenient struct NotificationOptions<'a> {
        /// The request is about the lite topics of the member `client_id`.
        is_lite_consumer: bool = "isLiteConsumer",
        client_id: Option<Cow<'a, str>> = "clientId",
        /// Where a new group starts, as in POP_MESSAGE (200050). metaq only.
        init_mode: Option<i32> = "initMode",
        /// When the request was made. Apache's broker counts the poll time from it.
        born_time: Option<i64> = "bornTime",
    }
}

ext_fields! {
    /// The response to NOTIFICATION (200054).
    pub lenient struct NotificationResponse {
        has_messages: Option<bool> = "hasMsg",
        /// The broker holds too many long polls to hold this one.
        is_polling_full: Option<bool> = "pollingFull",
    }
}

ext_fields! {
    /// The response to POLLING_INFO (200055).
    pub struct PollingInfoResponse {
        /// The number of long polls that wait.
        waiting: u64 = "pollingNum",
    }
}

ext_fields! {
    /// The response to LITE_SUBSCRIPTION_CTL (200071).
    pub lenient struct LiteSubscriptionResponse {
        /// The broker had no set of lite topics for the client. metaq only.
        is_new_set: bool = "newSet" if present,
    }
}

ext_fields! {
    /// In a pull, a search by time, an ack or a change: the lite topic within which the offsets count.
    pub lenient struct LiteTopicName<'a> {
        name: Option<Cow<'a, str>> = "liteTopic",
    }
}

impl<'a> LiteTopicName<'a> {
    /// The lite topic that a request names. An empty name means none.
    #[inline]
    pub(crate) fn given(ext: impl ExtSource<'a>) -> Option<Cow<'a, str>> {
        LiteTopicName::of(ext).name.filter(|name| !name.is_empty())
    }
}
