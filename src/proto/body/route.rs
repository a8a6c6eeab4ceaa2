//! The NameServer's responses: a topic's route, and cluster information.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The response to GET_ROUTEINFO_BY_TOPIC (105). Written without whitespace, because the Go client parses `brokerAddrs`
/// by splitting strings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct TopicRouteData {
    /// The brokers, one entry per name.
    pub broker_datas: Vec<BrokerData>,
    /// Filter servers of a broker, by its address; empty today.
    pub filter_server_table: BTreeMap<String, Vec<String>>,
    /// `broker-a:8;broker-b:8` for a topic with key queues, so that its order is kept.
    pub order_topic_conf: Option<String>,
    /// The queues, one entry per broker name.
    pub queue_datas: Vec<QueueData>,
}

/// The suffix of the write-only broker names that NameServers with `standbyRoutes` add.
pub(crate) const STANDBY_SUFFIX: &str = "@standby";

impl TopicRouteData {
    /// Removes the `@standby` broker names, for a client that refetches routes after a failure and so does not need
    /// them.
    pub(crate) fn without_standbys(mut self) -> TopicRouteData {
        let is_standby = |queues: &&QueueData| {
            if super::permission::is_readable(queues.perm) {
                return false;
            }
            let name = queues.broker_name.strip_suffix(STANDBY_SUFFIX);
            name.is_some_and(|name| self.broker_datas.iter().any(|broker| broker.broker_name == name))
        };
        let names: BTreeSet<String> =
            self.queue_datas.iter().filter(is_standby).map(|queues| queues.broker_name.clone()).collect();
        self.queue_datas.retain(|queues| !names.contains(&queues.broker_name));
        self.broker_datas.retain(|broker| !names.contains(&broker.broker_name));
        self
    }
}

/// A topic's queues on one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct QueueData {
    /// The broker.
    pub broker_name: String,
    /// Permission bits: 4 to read, and 2 to write.
    pub perm: i32,
    /// Queues that consumers read.
    pub read_queue_nums: i32,
    /// System flags. Bit 0 marks a unit topic, and bit 1 a unit subscription.
    pub topic_sys_flag: i32,
    /// Queues that producers write.
    pub write_queue_nums: i32,
}

/// The addresses of one broker name.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct BrokerData {
    /// Address by broker id; 0 is the master.
    pub broker_addrs: BTreeMap<i64, String>,
    /// The name that master and slaves share.
    pub broker_name: String,
    /// The cluster.
    pub cluster: String,
    /// Whether a slave may stand in for a missing master.
    pub enable_acting_master: bool,
    /// The zone the broker is in.
    pub zone_name: Option<String>,
}

/// The response to GET_BROKER_CLUSTER_INFO (106).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClusterInfo {
    /// Brokers by name.
    pub broker_addr_table: BTreeMap<String, BrokerData>,
    /// Broker names by cluster.
    pub cluster_addr_table: BTreeMap<String, BTreeSet<String>>,
}

/// The response to GET_BROKER_MEMBER_GROUP (901).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct GetBrokerMemberGroupResponseBody {
    /// The broker's members.
    pub broker_member_group: BrokerMemberGroup,
}

/// Master and slaves of one broker name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct BrokerMemberGroup {
    /// Address by broker id.
    pub broker_addrs: BTreeMap<i64, String>,
    /// The name that master and slaves share.
    pub broker_name: String,
    /// The cluster.
    pub cluster: String,
}
