//! JSON bodies of requests and responses, and the same types as stored in the files of `config/`.
//!
//! The structs name their members in alphabetical order, because that is the order Java writes and `json` keeps the
//! order of the declaration. Every member may be missing; its default is the one Java's bean has.

pub(crate) mod access;
pub(crate) mod accounts;
pub(crate) mod acks;
pub(crate) mod lite;
pub(crate) mod changes;
pub mod client;
pub mod config_files;
pub mod connection;
pub mod data_version;
pub(crate) mod dead_letters;
#[cfg(feature = "internals")]
pub mod fuzzing;
pub mod group;
pub(crate) mod group_history;
pub mod ha;
pub mod heartbeat;
pub mod json;
pub(crate) mod misses;
pub(crate) mod modes;
pub mod offsets;
pub(crate) mod peers;
pub mod permission;
pub mod queue;
pub(crate) mod rates;
pub mod register;
pub(crate) mod reports;
pub mod route;
pub(crate) mod running;
pub mod small;
pub mod stats;
pub mod topic;
pub(crate) mod unrouted;
pub(crate) mod usage;
pub(crate) mod whereabouts;
pub(crate) mod lists;

pub use client::{CheckClientRequestBody, ConsumeMessageDirectlyResult};
pub use connection::{Connection, ConsumerConnection, ProducerConnection, ProducerInfo, ProducerTableInfo};
pub use data_version::DataVersion;
pub use group::{
    GroupForbidden, GroupRetryPolicy, SimpleSubscriptionData, SubscriptionGroupConfig, SubscriptionGroupList,
    SubscriptionGroupWrapper,
};
pub use ha::{HaClientRuntimeInfo, HaConnectionRuntimeInfo, HaRuntimeInfo};
pub use heartbeat::{ConsumeFromWhere, ConsumeType, ConsumerData, HeartbeatData, MessageModel, ProducerData};
pub use json::{JsonError, from_slice, to_vec, to_vec_pretty};
pub use offsets::{
    ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper, GetConsumerStatusBody, ResetOffsetBody,
    ResetOffsetBodyForC,
};
pub use queue::{
    LockBatchRequestBody, LockBatchResponseBody, MessageQueue, MessageQueueAssignment, MessageRequestMode,
    QueryAssignmentRequestBody, QueryAssignmentResponseBody, SetMessageRequestModeRequestBody,
};
pub use register::RegisterBrokerBody;
#[cfg(feature = "internals")]
pub use register::RegisterBrokerError;
pub use route::{BrokerData, BrokerMemberGroup, ClusterInfo, QueueData, TopicRouteData};
pub use small::{GroupList, KvTable, TopicList};
pub use stats::{
    BrokerStatsData, ConsumeStats, ConsumeStatsList, OffsetWrapper, QueryConsumeTimeSpanBody, TopicOffset,
    TopicStatsTable,
};
pub use topic::{
    DeletedTopics, ExpiredQueues, TopicConfig, TopicConfigList, TopicConfigSerializeWrapper, TopicFilterType,
};
