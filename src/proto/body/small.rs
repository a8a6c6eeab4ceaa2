//! Small bodies with one or two fields.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// Topic names: the response to GET_ALL_TOPIC_LIST_FROM_NAMESERVER (206) and the other requests that list topics (224,
/// 304, 305, 311 to 313 and 343).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct TopicList {
    /// The address of one broker, in the responses to GET_SYSTEM_TOPIC_LIST_FROM_NS (304) and QUERY_TOPICS_BY_CONSUMER
    /// (343).
    pub broker_addr: Option<String>,
    /// The names.
    pub topic_list: BTreeSet<String>,
}

/// A table of strings: the response to GET_BROKER_RUNTIME_INFO (28), REGISTER_BROKER (103) and GET_KVLIST_BY_NAMESPACE
/// (219).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct KvTable {
    /// The pairs.
    pub table: BTreeMap<String, String>,
}

/// Group names: the response to QUERY_TOPIC_CONSUME_BY_WHO (300).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct GroupList {
    /// The names.
    pub group_list: BTreeSet<String>,
}

/// The response to GET_CONSUMER_LIST_BY_GROUP (38).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct GetConsumerListByGroupResponseBody {
    /// The members' client ids.
    pub consumer_id_list: Vec<String>,
}
