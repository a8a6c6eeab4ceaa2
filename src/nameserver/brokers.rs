//! The registered broker processes, grouped by broker name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::env::{ConnectionId, Millis};
use crate::proto::body::DataVersion;

use super::Effect;

/// The id of a master within its broker name; slaves have larger ids.
pub const MASTER_ID: i64 = 0;

/// A change of the smallest broker id within a broker name, as sent in NOTIFY_MIN_BROKER_ID_CHANGE.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MinBrokerChange {
    /// The broker name.
    pub broker_name: String,
    /// The smallest id now.
    pub min_broker_id: i64,
    /// The `ip:port` of the broker with that id.
    pub min_broker_address: String,
    /// The `ip:port` of the broker that is gone, if that is the reason.
    pub offline_address: Option<String>,
    /// The replication `ip:port` of the broker with the smallest id, if it has just registered.
    pub ha_address: Option<String>,
}

/// One registered broker process.
#[derive(Debug)]
pub(super) struct Member {
    /// `ip:port` that clients dial.
    pub address: String,
    /// `ip:port` that slaves dial to replicate.
    pub ha_address: String,
    /// `host:port` that clients are to dial for the broker's whole replica group, such as a load balancer's.
    pub service_address: Option<String>,
    /// `host:port` at which clients of the NameServer's outside port reach the broker.
    pub outside_address: Option<String>,
    /// The cluster that the broker registered under.
    pub cluster: String,
    /// The connection of the broker's last request.
    pub connection: ConnectionId,
    /// The time of the broker's last request.
    pub last_seen: Millis,
    /// The heartbeat timeout, in milliseconds.
    pub timeout_ms: i64,
    /// The version of the topic table in the broker's last registration.
    pub version: DataVersion,
    /// Addresses of its filter servers (legacy).
    pub filter_servers: Vec<String>,
}

impl Member {
    /// Records a request from the broker on `connection`. The broker is tied to its newest connection, so the late
    /// close of an older one does not remove it.
    pub fn on_heartbeat(&mut self, now: Millis, connection: ConnectionId) {
        self.last_seen = now;
        self.connection = self.connection.max(connection);
    }

    /// Whether the broker's heartbeat has timed out.
    pub fn expired(&self, now: Millis) -> bool {
        self.last_seen.plus(self.timeout_ms) < now
    }
}

/// The processes that share one broker name: a master and its slaves. Never empty inside a [`BrokerTable`].
#[derive(Debug, Default)]
pub(super) struct Group {
    /// Processes by broker id.
    pub members: BTreeMap<i64, Member>,
    /// The zone, for zone-aware routes.
    pub zone: Option<String>,
    /// True if a slave stands in for a missing master.
    pub acting_master: bool,
    /// With automatic failover: the epoch of the last master that registered, or 0.
    pub epoch: Option<i64>,
    /// With automatic failover: when the group's last master unregistered.
    pub master_left: Option<Millis>,
    /// The member whose full topic table the routes reflect, if only its own updates were applied since.
    pub table_source: Option<TableSource>,
}

/// The process whose topics are in the routes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TableSource {
    pub broker_id: i64,
    pub connection: ConnectionId,
    pub takes_sends: bool,
}

impl Group {
    /// The smallest id present.
    pub fn min_id(&self) -> Option<i64> {
        self.members.keys().next().copied()
    }

    /// The cluster of the whole group: that of its master, else of its first slave.
    pub fn cluster(&self) -> &str {
        self.members.values().next().map_or("", |member| &member.cluster)
    }

    /// The service address of the master, else of the first slave that has one. The fallback keeps the address in the
    /// routes during a rolling restart that adds the setting, whichever member is elected.
    pub fn service_address(&self) -> Option<&str> {
        self.members.values().find_map(|member| member.service_address.as_deref())
    }

    /// Notifies the remaining members that the one with the smallest id is gone.
    pub fn notify_offline(&self, broker: &str, offline_address: &str, effects: &mut Vec<Effect>) {
        let Some(change) = self.min_change(broker) else { return };
        let change = MinBrokerChange { offline_address: Some(offline_address.to_owned()), ..change };
        for member in self.members.values() {
            effects.push(Effect::NotifyMinBroker { connection: member.connection, change: change.clone() });
        }
    }

    /// Notifies the other members that one with a smaller id has registered.
    pub fn notify_new_min_id(&self, broker: &str, effects: &mut Vec<Effect>) {
        let Some(change) = self.min_change(broker) else { return };
        let ha_address = self.members.get(&change.min_broker_id).map(|member| member.ha_address.clone());
        let change = MinBrokerChange { ha_address, ..change };
        for (_, member) in self.members.iter().filter(|(id, _)| **id != change.min_broker_id) {
            crate::sometimes!("a broker was told of a new lowest broker id");
            effects.push(Effect::NotifyMinBroker { connection: member.connection, change: change.clone() });
        }
    }

    fn min_change(&self, broker: &str) -> Option<MinBrokerChange> {
        let (id, member) = self.members.iter().next()?;
        Some(MinBrokerChange {
            broker_name: broker.to_owned(),
            min_broker_id: *id,
            min_broker_address: member.address.clone(),
            offline_address: None,
            ha_address: None,
        })
    }

    /// The member at `address`.
    pub fn at_mut(&mut self, address: &str) -> Option<&mut Member> {
        self.members.values_mut().find(|member| member.address == address)
    }
}

/// All groups by broker name.
pub(super) type BrokerTable = BTreeMap<Arc<str>, Group>;

/// The broker names with a process in `cluster`.
pub(super) fn names_in_cluster<'a>(brokers: &'a BrokerTable, cluster: &str) -> BTreeSet<&'a str> {
    let in_cluster = |group: &Group| group.members.values().any(|member| member.cluster == cluster);
    brokers.iter().filter(|(_, group)| in_cluster(group)).map(|(name, _)| &**name).collect()
}
