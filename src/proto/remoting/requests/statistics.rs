//! Headers of the requests for a broker's statistics and connections.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// The response to GET_BROKER_CONFIG (26).
    pub struct GetBrokerConfigResponse<'a> {
        /// A data version as JSON text.
        version: Cow<'a, str> = "version",
    }
}

ext_fields! {
    /// GET_TOPIC_STATS_INFO (202): returns the offset range of each queue of a topic.
    pub struct GetTopicStatsInfo<'a> {
        topic: Cow<'a, str> = "topic",
    }
}

ext_fields! {
    /// GET_CONSUMER_CONNECTION_LIST (203): lists a consumer group's connections.
    pub struct GetConsumerConnectionList<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
    }
}

ext_fields! {
    /// GET_PRODUCER_CONNECTION_LIST (204): lists a producer group's connections.
    pub struct GetProducerConnectionList<'a> {
        producer_group: Cow<'a, str> = "producerGroup",
    }
}

ext_fields! {
    /// GET_CONSUME_STATS (208): returns a consumer group's progress in each queue.
    pub struct GetConsumeStats<'a> {
        consumer_group: Cow<'a, str> = "consumerGroup",
        topic: Option<Cow<'a, str>> = "topic",
        /// Topics with semicolons between them.
        topic_list: Option<Cow<'a, str>> = "topicList",
    }
}

ext_fields! {
    /// QUERY_TOPIC_CONSUME_BY_WHO (300): lists the groups that consume a topic.
    pub struct QueryTopicConsumeByWho<'a> {
        topic: Cow<'a, str> = "topic",
    }
}

ext_fields! {
    /// QUERY_CONSUME_TIME_SPAN (303): returns the store times of each queue's oldest, newest and last consumed message.
    pub struct QueryConsumeTimeSpan<'a> {
        topic: Cow<'a, str> = "topic",
        group: Cow<'a, str> = "group",
    }
}

ext_fields! {
    /// QUERY_CORRECTION_OFFSET (308): returns each queue's lowest committed offset among the groups, compared with
    /// `compare_group`.
    pub struct QueryCorrectionOffset<'a> {
        topic: Cow<'a, str> = "topic",
        compare_group: Cow<'a, str> = "compareGroup",
        /// Groups with commas between them.
        filter_groups: Option<Cow<'a, str>> = "filterGroups",
    }
}

ext_fields! {
    /// CLONE_GROUP_OFFSET (314): copies one consumer group's offsets to another.
    pub struct CloneGroupOffset<'a> {
        src_group: Cow<'a, str> = "srcGroup",
        dest_group: Cow<'a, str> = "destGroup",
        topic: Option<Cow<'a, str>> = "topic",
        offline: bool = "offline" or false,
    }
}

ext_fields! {
    /// VIEW_BROKER_STATS_DATA (315): returns one of the broker's throughput statistics.
    pub struct ViewBrokerStatsData<'a> {
        stats_name: Cow<'a, str> = "statsName",
        stats_key: Cow<'a, str> = "statsKey",
    }
}

ext_fields! {
    /// GET_BROKER_CONSUME_STATS (317): returns the progress of all consumer groups at a broker.
    pub struct GetBrokerConsumeStats {
        is_order: bool = "isOrder" or false,
    }
}

ext_fields! {
    /// QUERY_CONSUME_QUEUE (321): returns entries of a consume queue.
    pub struct QueryConsumeQueue<'a> {
        topic: Cow<'a, str> = "topic",
        queue_id: i32 = "queueId",
        /// The first entry wanted.
        index: i64 = "index",
        count: i32 = "count",
        consumer_group: Option<Cow<'a, str>> = "consumerGroup",
    }
}

ext_fields! {
    /// QUERY_TOPICS_BY_CONSUMER (343): lists the topics that a group consumes.
    pub struct QueryTopicsByConsumer<'a> {
        group: Cow<'a, str> = "group",
    }
}

ext_fields! {
    /// QUERY_SUBSCRIPTION_BY_CONSUMER (345): returns a group's subscription to a topic.
    pub struct QuerySubscriptionByConsumer<'a> {
        group: Cow<'a, str> = "group",
        topic: Option<Cow<'a, str>> = "topic",
    }
}

ext_fields! {
    /// metaq's fields of the response to GET_BROKER_CONFIG (26). A NameServer sends the last two as well.
    pub lenient struct SettingsState<'a> {
        /// From a member with a service address: its replica group's id.
        replica_group_id: Option<u64> = "replicaGroupId",
        /// The broker is a member of a replica group with failover, and copies all shared settings. Release 0.7.0 copies
        /// only the promised ones.
        shares_settings: bool = "sharesSettings" if present,
        /// The keys whose change would be undone, `key=source` a line.
        pinned: Option<Cow<'a, str>> = "pinned",
        /// The values in effect of the keys whose saved value waits for a restart, `key=value` a line.
        in_effect: Option<Cow<'a, str>> = "inEffect",
    }
}
