//! `metaq cluster groups`: the expected replica groups, with their hosts and the changes that they have missed.

use std::collections::BTreeSet;

use anyhow::Result;

use super::controllers::require_inside;
use super::host;
use crate::admin::moving::named;
use crate::admin::{Cluster, NoArgs, record};
use crate::client::KnownGroups;
use crate::proto::roster::Listed;

record! {
    /// A replica group: the master and slaves that share a broker name.
    ReplicaGroup, "no broker has registered yet";
    broker: String, "BROKER";
    cluster: String, "CLUSTER";
    /// `up`, `no master` or `down`.
    state: &'static str, "STATE";
    failover: bool, "FAILOVER";
    /// The master's host.
    master: Option<String>, "MASTER ON";
    hosts: Vec<String>, "HOSTS";
    /// The hosts that `cluster vacate` keeps the master off.
    vacated: Vec<String>, "VACATED";
    /// The topics, consumer groups and users whose last change this replica group has missed.
    lacks: Vec<String>, "";
    /// Display text: a summary of `lacks`.
    lacking: Option<String>, "LACKS";
}

pub async fn list(cluster: Cluster, _: NoArgs) -> Result<Vec<ReplicaGroup>> {
    let known = cluster.admin.known_groups().await?;
    if let Some(all) = &known.controllers {
        require_inside(all)?;
    }
    Ok(known.roster.iter().map(|(name, listed)| row(&known, name, listed)).collect())
}

/// The addresses of a replica group's members, including those that are down.
pub(super) fn addresses(listed: &Listed) -> impl Iterator<Item = &String> {
    let routed = listed.routed.iter().flat_map(|broker| broker.broker_addrs.values());
    let members = listed.managed.iter().flat_map(|group| group.members.values()).map(|member| &member.address);
    routed.chain(members)
}

pub(super) fn row(known: &KnownGroups, name: &str, listed: &Listed) -> ReplicaGroup {
    let hosts: BTreeSet<&str> = addresses(listed).map(|address| host(address)).collect();
    let vacated =
        known.controllers.as_ref().and_then(|all| all.managed(name)).into_iter().flat_map(|(group, report)| {
            report
                .living
                .iter()
                .filter(|(id, it)| group.is_vacated(**id, it))
                .filter_map(|(id, _)| group.members.get(id))
        });
    ReplicaGroup {
        broker: name.to_owned(),
        cluster: listed.cluster.clone(),
        state: match (&listed.routed, listed.routed_master()) {
            (None, _) => "down",
            (_, None) => "no master",
            _ => "up",
        },
        failover: listed.managed.is_some(),
        master: listed.routed_master().map(|address| host(address).to_owned()),
        hosts: hosts.into_iter().map(str::to_owned).collect(),
        vacated: vacated.map(|member| member.host().to_owned()).collect(),
        lacking: Some(named(listed.pending_changes().iter().map(|pending| pending.row.to_string())))
            .filter(|it| !it.is_empty()),
        lacks: listed.pending_changes().iter().map(|pending| pending.row.to_string()).collect(),
    }
}
