//! Headers of the requests that tools send to consumers through the broker.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// INVOKE_BROKER_TO_RESET_OFFSET (222), from a tool to the broker: resets a consumer group's offsets in a topic.
    pub struct ResetOffset<'a> {
        topic: Cow<'a, str> = "topic",
        group: Cow<'a, str> = "group",
        /// Store time, in ms; -1 for the end.
        timestamp: i64 = "timestamp",
        /// Whether offsets may also move forward.
        is_force: bool = "isForce" or false,
        /// -1 for all queues.
        queue_id: i32 = "queueId" or -1,
        /// The target offset. Overrides `timestamp` unless negative.
        offset: Option<i64> = "offset",
    }
}

ext_fields! {
    /// RESET_CONSUMER_CLIENT_OFFSET (220), from the broker to a group's members: makes them adopt the reset offsets.
    pub struct ResetConsumerClientOffset<'a> {
        topic: Cow<'a, str> = "topic",
        group: Cow<'a, str> = "group",
        /// The store time that the offsets were reset to, in ms.
        timestamp: i64 = "timestamp",
        is_force: bool = "isForce" or false,
        queue_id: i32 = "queueId" or -1,
    }
}

ext_fields! {
    /// Queries the offsets that consumers hold: INVOKE_BROKER_TO_GET_CONSUMER_STATUS (223) from a tool to the broker,
    /// and GET_CONSUMER_STATUS_FROM_CLIENT (221) from the broker to the members.
    pub struct GetConsumerStatus<'a> {
        topic: Cow<'a, str> = "topic",
        group: Cow<'a, str> = "group",
        /// In a tool's request, the client id of the only member to query.
        client_addr: Option<Cow<'a, str>> = "clientAddr",
    }
}

ext_fields! {
    /// GET_CONSUMER_RUNNING_INFO (307): returns a consumer's report of its own state.
    pub struct GetConsumerRunningInfo<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        client_id: Cow<'a, str> = "clientId",
        /// Whether the client should add its threads' stacks.
        jstack_enable: bool = "jstackEnable" or false,
    }
}

ext_fields! {
    /// CONSUME_MESSAGE_DIRECTLY (309): makes one consumer process a given message. The broker adds the last three
    /// fields when it forwards the request.
    pub struct ConsumeMessageDirectly<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        client_id: Option<Cow<'a, str>> = "clientId",
        /// The offset message id.
        msg_id: Option<Cow<'a, str>> = "msgId",
        topic: Option<Cow<'a, str>> = "topic",
        broker_name: Option<Cow<'a, str>> = "brokerName",
        topic_sys_flag: Option<i32> = "topicSysFlag",
        group_sys_flag: Option<i32> = "groupSysFlag",
    }
}

ext_fields! {
    /// The fields that a broker adds when it forwards CONSUME_MESSAGE_DIRECTLY (309).
    pub struct ConsumeDirectlyContext<'a> {
        broker_name: Option<Cow<'a, str>> = "brokerName",
        topic_sys_flag: Option<i32> = "topicSysFlag",
        group_sys_flag: Option<i32> = "groupSysFlag",
    }
}

ext_fields! {
    /// What a broker reads of GET_CONSUMER_RUNNING_INFO (307) or CONSUME_MESSAGE_DIRECTLY (309) for a gRPC consumer.
    pub lenient struct RelayedToConsumer<'a> {
        consumer_group: Option<Cow<'a, str>> = "consumerGroup",
        jstack_enable: bool = "jstackEnable",
    }
}
