//! Headers of the requests that manage topics and consumer groups.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// UPDATE_AND_CREATE_TOPIC (17): creates a topic, or changes its settings.
    pub struct UpdateAndCreateTopic<'a> {
        topic: Cow<'a, str> = "topic",
        /// Ignored.
        default_topic: Option<Cow<'a, str>> = "defaultTopic",
        read_queue_nums: i32 = "readQueueNums",
        write_queue_nums: i32 = "writeQueueNums",
        perm: i32 = "perm",
        /// `SINGLE_TAG` or `MULTI_TAG`.
        topic_filter_type: Option<Cow<'a, str>> = "topicFilterType",
        topic_sys_flag: i32 = "topicSysFlag" or 0,
        order: bool = "order" or false,
        /// `+key=value,-key`.
        attributes: Option<Cow<'a, str>> = "attributes",
        force: bool = "force" or false,
    }
}

ext_fields! {
    /// DELETE_TOPIC_IN_BROKER (215): deletes a topic at one broker.
    pub struct DeleteTopicInBroker<'a> {
        topic: Cow<'a, str> = "topic",
    }
}

ext_fields! {
    /// GET_TOPIC_CONFIG (351): returns one topic's settings.
    pub struct GetTopicConfig<'a> {
        topic: Cow<'a, str> = "topic",
        /// Whether a static topic's queues are meant.
        logical: Option<bool> = "lo",
    }
}

ext_fields! {
    /// metaq's field of GET_TOPIC_CONFIG (351). A request has it to ask whether an orderly group is there to consume the
    /// topic, and the response has the answer.
    pub lenient struct OrderlyGroup {
        exists: Option<bool> = "orderlyGroup",
    }
}

ext_fields! {
    /// DELETE_SUBSCRIPTIONGROUP (207): deletes a consumer group.
    pub struct DeleteSubscriptionGroup<'a> {
        group_name: Cow<'a, str> = "groupName",
        /// Whether to delete the group's offsets too. RocketMQ 4.9 calls the field `removeOffset`.
        clean_offset: bool = "cleanOffset" | "removeOffset" or false,
    }
}

ext_fields! {
    /// GET_SUBSCRIPTIONGROUP_CONFIG (352): returns one consumer group's settings.
    pub struct GetSubscriptionGroupConfig<'a> {
        group: Cow<'a, str> = "group",
    }
}

ext_fields! {
    /// UPDATE_AND_GET_GROUP_FORBIDDEN (353): sets or returns whether a consumer group may read a topic.
    pub struct UpdateAndGetGroupForbidden<'a> {
        group: Cow<'a, str> = "group",
        topic: Cow<'a, str> = "topic",
        /// The new permission. If absent, the request only reads the current one.
        readable: Option<bool> = "readable",
    }
}

ext_fields! {
    /// GET_ALL_TOPIC_CONFIG (21): returns all topics' settings. Tools after 5.3.3 request pages; a response without
    /// `totalTopicNum` counts as complete.
    pub struct GetAllTopicConfig<'a> {
        topic_seq: Option<i32> = "topicSeq",
        data_version: Option<Cow<'a, str>> = "dataVersion",
        max_topic_num: Option<i32> = "maxTopicNum",
    }
}

ext_fields! {
    /// GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201): returns all consumer groups' settings. Tools after 5.3.3 request pages;
    /// a response without `totalGroupNum` counts as complete.
    pub struct GetAllSubscriptionGroupConfig<'a> {
        group_seq: Option<i32> = "groupSeq",
        data_version: Option<Cow<'a, str>> = "dataVersion",
        max_group_num: Option<i32> = "maxGroupNum",
    }
}

ext_fields! {
    /// EXCHANGE_BROKER_HA_INFO (906), request and response: the master's addresses and flush offset.
    pub struct ExchangeBrokerHaInfo<'a> {
        master_ha_address: Option<Cow<'a, str>> = "masterHaAddress",
        master_flush_offset: Option<i64> = "masterFlushOffset",
        master_address: Option<Cow<'a, str>> = "masterAddress",
    }
}

ext_fields! {
    /// RESET_MASTER_FLUSH_OFFSET (908): in RocketMQ, sets the master's flush offset as a slave knows it. metaq does not
    /// serve it.
    pub struct ResetMasterFlushOffset {
        master_flush_offset: i64 = "masterFlushOffset",
    }
}

ext_fields! {
    /// Marks UPDATE_BROKER_CONFIG (25): the change is meant for the replica group, so with failover only its master may
    /// take it. metaq only.
    pub lenient struct MasterOnly {
        is_set: bool = "masterOnly" if present,
    }
}
