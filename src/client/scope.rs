//! Limits a client to one cluster or one broker of those that its NameServers know.

use std::collections::BTreeSet;

use crate::proto::body::{BrokerData, ClusterInfo, TopicRouteData};

/// The brokers that a client sees. Every response of a NameServer passes through it, so no request reaches the others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scope {
    /// Only the brokers of this cluster.
    pub cluster: Option<String>,
    /// Only this broker, master and slaves: its name, or the address of one of them.
    pub broker: Option<String>,
}

impl Scope {
    /// Whether the scope includes all brokers.
    pub fn is_all(&self) -> bool {
        self.cluster.is_none() && self.broker.is_none()
    }

    pub fn holds(&self, data: &BrokerData) -> bool {
        let is_called = |name: &String| *name == data.broker_name || data.broker_addrs.values().any(|at| at == name);
        self.cluster.as_ref().is_none_or(|cluster| *cluster == data.cluster)
            && self.broker.as_ref().is_none_or(is_called)
    }

    /// The address in `self.broker`, if it is that of a slave of the replica group `data`.
    pub(super) fn named_slave<'a>(&self, data: &'a BrokerData) -> Option<&'a String> {
        data.broker_addrs.range(1..).map(|(_, address)| address).find(|at| Some(*at) == self.broker.as_ref())
    }

    pub(super) fn narrow_clusters(&self, mut info: ClusterInfo) -> ClusterInfo {
        if !self.is_all() {
            info.broker_addr_table.retain(|_, data| self.holds(data));
            info.cluster_addr_table.retain(|_, names| {
                names.retain(|name| info.broker_addr_table.contains_key(name));
                !names.is_empty()
            });
        }
        info
    }

    /// Removes the brokers outside the scope from a route. Returns `None` if no broker in the scope has the topic.
    pub(super) fn narrow_route(&self, mut route: TopicRouteData) -> Option<TopicRouteData> {
        if self.is_all() {
            return Some(route);
        }
        route.broker_datas.retain(|data| self.holds(data));
        let names: BTreeSet<&str> = route.broker_datas.iter().map(|data| data.broker_name.as_str()).collect();
        route.queue_datas.retain(|queues| names.contains(queues.broker_name.as_str()));
        if let Some(key_queues) = &mut route.order_topic_conf {
            let is_held = |entry: &&str| entry.split_once(':').is_some_and(|(broker, _)| names.contains(broker));
            *key_queues = key_queues.split(';').filter(is_held).collect::<Vec<_>>().join(";");
        }
        (!route.queue_datas.is_empty()).then_some(route)
    }
}
