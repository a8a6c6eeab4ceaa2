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

/// Ext field of the response to GET_ROUTEINFO_BY_TOPIC (105), unknown to RocketMQ: a JSON object with the epoch of each
/// broker name that has automatic failover.
pub(crate) const FAILOVER_EPOCHS: &str = "failoverEpochs";

/// Ext field of GET_ROUTEINFO_BY_TOPIC (105), unknown to RocketMQ: `true` requests the brokers' own addresses, also
/// where a group has a service address.
pub(crate) const MEMBER_ADDRESSES: &str = "memberAddresses";

/// Ext field of the responses to GET_ROUTEINFO_BY_TOPIC (105) and GET_BROKER_CLUSTER_INFO (106), unknown to RocketMQ:
/// another NameServer may have newer data.
pub(crate) const MAY_BE_STALE: &str = "mayBeStale";

/// Ext field of GET_ROUTEINFO_BY_TOPIC (105), unknown to RocketMQ: a client's IP address. In place of the route, the
/// response has [`CLIENT_SIDE`].
pub(crate) const SIDE_OF: &str = "sideOf";
/// The port at which the client named by [`SIDE_OF`] has requested the topic's route. Absent if the NameServer does not
/// know.
pub(crate) const CLIENT_SIDE: &str = "clientSide";

/// Ext field of a controller's responses, unknown to RocketMQ: the request arrived at the outside port, so the
/// addresses that it names are out of the caller's reach.
pub(crate) const ASKED_OUTSIDE: &str = "askedOutside";

/// Ext field of the response to GET_NAMESRV_CONFIG (319), unknown to RocketMQ: an id that one running NameServer gives
/// at all its addresses.
pub(crate) const NAMESERVER_ID: &str = "nameServerId";
/// A field of the responses to GET_NAMESRV_CONFIG and GET_BROKER_CONFIG: the values in effect of the keys whose saved value
/// waits for a restart, `key=value` a line.
pub(crate) const SETTINGS_IN_EFFECT: &str = "inEffect";
/// A field of the same responses: the keys whose change would be undone, `key=source` a line.
pub(crate) const PINNED_SETTINGS: &str = "pinned";
/// A field of the response to GET_BROKER_CONFIG, from a member of a replica group with failover: it copies all shared
/// settings. An older release copies only the promised ones.
pub(crate) const SHARES_SETTINGS: &str = "sharesSettings";

/// A field of the response to GET_BROKER_CONFIG, from a member with a service address: its replica group's id.
pub(crate) const REPLICA_GROUP_ID: &str = "replicaGroupId";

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
    /// Permission bits, [`super::permission`].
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
