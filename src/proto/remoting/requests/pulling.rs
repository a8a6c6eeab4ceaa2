//! Headers of pull requests and their responses.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// PULL_MESSAGE (11) and LITE_PULL_MESSAGE (361): read messages of a queue from an offset.
    pub struct PullHeader<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        /// The first offset wanted.
        queue_offset: i64 = "queueOffset",
        max_msg_nums: i32 = "maxMsgNums",
        /// 1: commit `commit_offset`, 2: may be held, 4: `subscription` is there, 8: class filter, 16: lite pull.
        sys_flag: i32 = "sysFlag",
        /// The offset to commit, or -1 if the client has none.
        commit_offset: i64 = "commitOffset" or 0,
        /// How long the broker may hold the request, in ms.
        suspend_timeout_millis: i64 = "suspendTimeoutMillis" or 0,
        subscription: Option<Cow<'a, str>> = "subscription",
        sub_version: i64 = "subVersion" or 0,
        /// `TAG`, which is also meant if absent, or `SQL92`.
        expression_type: Option<Cow<'a, str>> = "expressionType",
        /// Bytes of records wanted at most.
        max_msg_bytes: Option<i32> = "maxMsgBytes",
        request_source: Option<i32> = "requestSource",
        /// The spelling is RocketMQ's.
        proxy_forward_client_id: Option<Cow<'a, str>> = "proxyFrowardClientId",
    }
}

ext_fields! {
    /// The response to a pull. Clients need the first four fields with `SUCCESS`, `PULL_NOT_FOUND`,
    /// `PULL_RETRY_IMMEDIATELY` and `PULL_OFFSET_MOVED`.
    pub struct PullResponse {
        suggest_which_broker_id: i64 = "suggestWhichBrokerId",
        next_begin_offset: i64 = "nextBeginOffset",
        min_offset: i64 = "minOffset",
        max_offset: i64 = "maxOffset",
        /// Added to every offset by the client: for static topics only.
        offset_delta: Option<i64> = "offsetDelta",
        topic_sys_flag: Option<i32> = "topicSysFlag",
        group_sys_flag: Option<i32> = "groupSysFlag",
    }
}

impl PullResponse {
    /// A response with only the fields that clients need.
    pub(crate) fn new(suggest_which_broker_id: i64, next_begin_offset: i64, min_offset: i64, max_offset: i64) -> Self {
        PullResponse {
            suggest_which_broker_id,
            next_begin_offset,
            min_offset,
            max_offset,
            offset_delta: None,
            topic_sys_flag: None,
            group_sys_flag: None,
        }
    }
}

ext_fields! {
    /// The response to a refused pull.
    pub struct PullRefusal {
        /// What forbids it. 1: the broker, 2: the group, 3: the topic, 4: broadcasting, 5: the subscription.
        forbidden_type: Option<i32> = "forbiddenType",
    }
}
