//! The replica groups that a cluster should have. The controllers list those with failover, and each NameServer saves the names
//! of the others in its KV config.

use std::collections::{BTreeMap, BTreeSet};

use super::body::{BrokerData, ClusterInfo};
use super::controller::{Group, Overview};
use super::marks::{PendingChange, Row};

/// The KV config namespace that maps the broker name of each replica group without failover to its cluster.
pub(crate) const KNOWN_NAMES: &str = "METAQ_BROKER_NAMES";
/// The KV config namespace that maps each retired broker name to its cluster. These names cannot register.
pub(crate) const RETIRED_NAMES: &str = "METAQ_RETIRED_BROKER_NAMES";

/// What the controllers and a NameServer know about one replica group.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listed {
    pub cluster: String,
    /// The group's addresses in the routes. `None` if none of its members is registered.
    pub routed: Option<BrokerData>,
    /// The group's state at the controllers, with its master and in-sync set. `None` if the group has no automatic
    /// failover.
    pub managed: Option<Group>,
}

impl Listed {
    /// The address at which the routes show the group's master.
    pub(crate) fn routed_master(&self) -> Option<&String> {
        self.routed.as_ref()?.broker_addrs.get(&0)
    }

    /// The pending changes that the replica group has missed.
    pub(crate) fn pending_changes(&self) -> &[PendingChange] {
        self.managed.as_ref().map_or(&[], |group| &group.marks)
    }

    pub(crate) fn lacks(&self, row: &Row) -> bool {
        self.pending_changes().iter().any(|pending| pending.row.covers(row))
    }
}

/// The replica groups by broker name.
pub(crate) type Roster = BTreeMap<String, Listed>;

/// Builds the roster from the registered brokers (`routes`), the entries of [`KNOWN_NAMES`] (`saved`), and a
/// controller's `overview`.
pub(crate) fn of(routes: ClusterInfo, saved: BTreeMap<String, String>, overview: Option<&Overview>) -> Roster {
    let none = BTreeSet::new();
    let retired = overview.map_or(&none, |overview| &overview.retired);
    let mut roster = Roster::new();
    for (name, cluster) in saved.into_iter().filter(|(name, _)| !retired.contains(name)) {
        roster.entry(name).or_default().cluster = cluster;
    }
    for (name, report) in overview.iter().flat_map(|overview| &overview.groups) {
        if let Some(group) = report.group.as_ref().filter(|group| !group.manual) {
            let listed = Listed { cluster: group.cluster.clone(), routed: None, managed: Some(group.clone()) };
            roster.insert(name.clone(), listed);
        }
    }
    for (name, broker) in routes.broker_addr_table {
        let listed = roster.entry(name).or_default();
        listed.cluster.clone_from(&broker.cluster);
        listed.routed = Some(broker);
    }
    roster
}
