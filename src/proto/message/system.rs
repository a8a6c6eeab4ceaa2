//! The names of system topics and system groups.

use super::names;
use crate::proto::body::permission::{INHERIT, READ, WRITE};

/// Template for topics created by the first send.
pub const AUTO_CREATE_TOPIC: &str = "TBW102";
/// Holds delayed messages, one queue per level.
pub const SCHEDULE_TOPIC: &str = "SCHEDULE_TOPIC_XXXX";
/// Queues of [`SCHEDULE_TOPIC`] in its topic configuration.
pub const SCHEDULE_TOPIC_QUEUES: i32 = 18;
/// The topic for benchmarks.
pub const BENCHMARK_TOPIC: &str = "BenchmarkTest";
/// Half messages.
pub const TRANS_HALF_TOPIC: &str = "RMQ_SYS_TRANS_HALF_TOPIC";
/// Op records, which mark half messages as committed or rolled back.
pub const TRANS_OP_HALF_TOPIC: &str = "RMQ_SYS_TRANS_OP_HALF_TOPIC";
/// Half messages whose producer never decided.
pub const TRANS_CHECK_MAX_TIME_TOPIC: &str = "TRANS_CHECK_MAX_TIME_TOPIC";
/// Marks the given-up transactions that were resumed. metaq only, and known to no client.
pub const TRANS_RESUMED_TOPIC: &str = "rmq_sys_trans_resumed";
/// The journal of POP consumers. metaq only, and known to no client.
pub(crate) const POP_JOURNAL_TOPIC: &str = "rmq_sys_pop";
/// The catalog of object storage. metaq only, and known to no client.
pub(crate) const TIER_TOPIC: &str = "rmq_sys_tier";
/// The audit record of administrative changes. metaq only, and known to no client.
pub(crate) const CHANGES_TOPIC: &str = "rmq_sys_changes";
/// Records that end incarnations of lite topics. metaq only, and known to no client.
pub(crate) const LITE_ENDS_TOPIC: &str = "rmq_sys_lite";
/// The message traces that clients write.
pub const TRACE_TOPIC: &str = "RMQ_SYS_TRACE_TOPIC";
/// A legacy topic of RocketMQ's self tests.
pub const SELF_TEST_TOPIC: &str = "SELF_TEST_TOPIC";
/// RocketMQ's topic for events about consumer offsets that were moved.
pub const OFFSET_MOVED_EVENT: &str = "OFFSET_MOVED_EVENT";
/// A legacy topic of POP.
pub const CHECKPOINT_TOPIC: &str = "CHECKPOINT_TOPIC";
/// Timer messages, which have their own delivery time instead of a delay level.
pub const TIMER_TOPIC: &str = "rmq_sys_wheel_timer";
/// The prefix of all other system topics.
pub const SYSTEM_TOPIC_PREFIX: &str = "rmq_sys_";
/// The prefix of all other system groups.
pub const SYSTEM_GROUP_PREFIX: &str = "CID_RMQ_SYS_";
/// The group that reads half and op messages.
pub const TRANS_CONSUMER_GROUP: &str = "CID_RMQ_SYS_TRANS";
/// The prefix of the namespaces of a NameServer's KV config that metaq itself writes.
#[cfg(feature = "operations")]
pub(crate) const OWN_KV_PREFIX: &str = "METAQ_";
/// The namespace of a NameServer's KV config whose keys are ordered topics.
pub(crate) const ORDER_TOPIC_CONFIG: &str = "ORDER_TOPIC_CONFIG";
/// The group under which tools read without joining one.
pub(crate) const TOOLS_GROUP: &str = "TOOLS_CONSUMER";
/// A placeholder group that has an offset in each new topic whose consumer groups at other brokers are not known yet.
/// metaq only.
pub(crate) const UNSEEDED_GROUP: &str = "CID_RMQ_SYS_UNSEEDED";

const SYSTEM_TOPICS: [&str; 10] = [
    AUTO_CREATE_TOPIC,
    SCHEDULE_TOPIC,
    BENCHMARK_TOPIC,
    TRANS_HALF_TOPIC,
    TRANS_OP_HALF_TOPIC,
    TRANS_CHECK_MAX_TIME_TOPIC,
    TRACE_TOPIC,
    SELF_TEST_TOPIC,
    OFFSET_MOVED_EVENT,
    CHECKPOINT_TOPIC,
];

const SYSTEM_GROUPS: [&str; 13] = [
    "DEFAULT_PRODUCER",
    "DEFAULT_CONSUMER",
    "TOOLS_CONSUMER",
    "SCHEDULE_CONSUMER",
    "FILTERSRV_CONSUMER",
    "__MONITOR_CONSUMER",
    "CLIENT_INNER_PRODUCER",
    "SELF_TEST_P_GROUP",
    "SELF_TEST_C_GROUP",
    "CID_ONS-HTTP-PROXY",
    "CID_ONSAPI_PERMISSION",
    "CID_ONSAPI_OWNER",
    "CID_ONSAPI_PULL",
];

/// Groups a broker has from its first start.
pub const BOOT_GROUPS: [&str; 8] = [
    "TOOLS_CONSUMER",
    "FILTERSRV_CONSUMER",
    "SELF_TEST_C_GROUP",
    "CID_ONS-HTTP-PROXY",
    "CID_ONSAPI_PULL",
    "CID_ONSAPI_PERMISSION",
    "CID_ONSAPI_OWNER",
    TRANS_CONSUMER_GROUP,
];

/// Whether `topic` is a system topic with a fixed name or prefix. The topics named after the cluster and its brokers
/// are system topics too; see [`boot_topics`]. Admin requests cannot create or delete system topics.
pub fn is_system_topic(topic: &str) -> bool {
    SYSTEM_TOPICS.contains(&topic) || topic.starts_with(SYSTEM_TOPIC_PREFIX)
}

/// Whether clients may not send to this topic. They may send to the other system topics.
pub fn is_forbidden_to_send(topic: &str) -> bool {
    let forbidden = [
        SCHEDULE_TOPIC,
        TRANS_HALF_TOPIC,
        TRANS_OP_HALF_TOPIC,
        TRANS_CHECK_MAX_TIME_TOPIC,
        SELF_TEST_TOPIC,
        OFFSET_MOVED_EVENT,
    ];
    forbidden.contains(&topic)
}

/// Topics in which the broker keeps messages of other topics, or records about them.
pub(crate) fn is_internal_topic(topic: &str) -> bool {
    let internal = [SCHEDULE_TOPIC, TRANS_HALF_TOPIC, TRANS_OP_HALF_TOPIC, TRANS_CHECK_MAX_TIME_TOPIC];
    internal.contains(&topic) || topic.starts_with(SYSTEM_TOPIC_PREFIX)
}

/// The prefix of a system topic whose name ends in its cluster's name.
const REVIVE_PREFIX: &str = "rmq_sys_REVIVE_LOG_";
/// The prefix of a system topic whose name ends in its broker's name.
pub(crate) const MEMBER_PREFIX: &str = "rmq_sys_SYNC_BROKER_MEMBER_";

/// The name of the cluster or the broker in the name of a system topic of RocketMQ 5.
#[cfg(feature = "operations")]
pub(crate) fn owner_named_by(topic: &str) -> Option<&str> {
    topic.strip_prefix(REVIVE_PREFIX).or_else(|| topic.strip_prefix(MEMBER_PREFIX))
}

/// The topic in which Apache's broker keeps the check points and acks of POP consumers.
pub(crate) fn revive_topic(cluster: &str) -> String {
    format!("{REVIVE_PREFIX}{cluster}")
}

/// Groups that are usable without being created.
pub fn is_system_group(group: &str) -> bool {
    SYSTEM_GROUPS.contains(&group) || group.starts_with(SYSTEM_GROUP_PREFIX)
}

/// What a broker's boot topics depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BootOptions<'a> {
    /// `brokerClusterName`.
    pub cluster: &'a str,
    /// `brokerName`.
    pub broker: &'a str,
    /// `autoCreateTopicEnable`.
    pub auto_create_topic: bool,
    /// `defaultTopicQueueNums`.
    pub default_topic_queues: i32,
    /// `clusterTopicEnable`.
    pub cluster_topic: bool,
    /// `brokerTopicEnable`.
    pub broker_topic: bool,
    /// `traceTopicEnable`.
    pub trace_topic: bool,
    /// `msgTraceTopicName`.
    pub trace_topic_name: &'a str,
    /// `timerWheelEnable`.
    pub timer: bool,
    /// `reviveQueueNum`.
    pub revive_queues: i32,
}

/// A topic that a broker makes at its start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BootTopic {
    /// The topic's name.
    pub name: String,
    /// The number of read queues, and of write queues.
    pub queues: i32,
    /// The topic's permission bits.
    pub permission: i32,
}

/// The topics a broker makes at its start, if they are not there yet.
pub fn boot_topics(options: &BootOptions<'_>) -> Vec<BootTopic> {
    const READ_WRITE: i32 = READ | WRITE;
    let topic = |name: &str, queues, permission| BootTopic { name: name.to_owned(), queues, permission };
    let inherit_or_all = |open: bool| if open { INHERIT | READ_WRITE } else { INHERIT };
    let mut topics = vec![
        topic(SELF_TEST_TOPIC, 1, READ_WRITE),
        topic(BENCHMARK_TOPIC, 1024, READ_WRITE),
        topic(options.cluster, 16, inherit_or_all(options.cluster_topic)),
        topic(options.broker, 1, inherit_or_all(options.broker_topic)),
        topic(OFFSET_MOVED_EVENT, 1, READ_WRITE),
        topic(SCHEDULE_TOPIC, SCHEDULE_TOPIC_QUEUES, READ_WRITE),
        topic(&names::reply_topic(options.cluster), 1, READ_WRITE),
        topic(&revive_topic(options.cluster), options.revive_queues, READ_WRITE),
        topic(&format!("{MEMBER_PREFIX}{}", options.broker), 1, INHERIT),
        topic(TRANS_HALF_TOPIC, 1, READ_WRITE),
        topic(TRANS_OP_HALF_TOPIC, 1, READ_WRITE),
    ];
    if options.auto_create_topic {
        topics.push(topic(AUTO_CREATE_TOPIC, options.default_topic_queues, INHERIT | READ_WRITE));
    }
    if options.trace_topic {
        topics.push(topic(options.trace_topic_name, 1, READ_WRITE));
    }
    if options.timer {
        topics.push(topic(TIMER_TOPIC, 1, READ_WRITE));
    }
    topics
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_belongs_to_the_system() {
        assert!(is_system_topic("TBW102") && is_system_topic("rmq_sys_anything"));
        assert!(!is_system_topic("TopicTest") && !is_system_topic("RMQ_SYS_other"));
        assert!(is_system_group("CID_RMQ_SYS_TRANS") && is_system_group("TOOLS_CONSUMER") && !is_system_group("cg"));
        assert!(BOOT_GROUPS.iter().all(|group| is_system_group(group)));
    }

    #[test]
    fn most_system_topics_take_messages() {
        assert!(!is_forbidden_to_send("TBW102") && !is_forbidden_to_send("rmq_sys_wheel_timer"));
        assert!(is_forbidden_to_send("SCHEDULE_TOPIC_XXXX") && is_forbidden_to_send("SELF_TEST_TOPIC"));
    }

    #[test]
    fn boot_topics_of_a_default_broker() {
        let options = BootOptions {
            cluster: "DefaultCluster",
            broker: "broker-a",
            auto_create_topic: true,
            default_topic_queues: 8,
            cluster_topic: true,
            broker_topic: true,
            trace_topic: false,
            trace_topic_name: TRACE_TOPIC,
            timer: true,
            revive_queues: 8,
        };
        let topics = boot_topics(&options);
        let of = |name: &str| topics.iter().find(|t| t.name == name).map(|t| (t.queues, t.permission));
        assert_eq!(of("TBW102"), Some((8, 7)));
        assert_eq!(of("DefaultCluster"), Some((16, 7)));
        assert_eq!(of("broker-a"), Some((1, 7)));
        assert_eq!(of("DefaultCluster_REPLY_TOPIC"), Some((1, 6)));
        assert_eq!(of("rmq_sys_SYNC_BROKER_MEMBER_broker-a"), Some((1, 1)));
        assert_eq!(of(TRACE_TOPIC), None);
    }
}
