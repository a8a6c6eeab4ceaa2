//! Moves all masters off a machine before it is stopped.

use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::controllers::{give_order, leader, no_controller};
use super::host;
use super::may_stop::judge;
use crate::admin::moving::named;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure, note};
use crate::client::Controllers;
use crate::config::values;
use crate::proto::controller::Order;
use crate::proto::roster::{Listed, Roster};

/// How long each master may take to move.
const MOVE_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct VacateArgs {
    /// The host, as `metaq cluster groups` shows it or as `--peers` names it
    host: String,
    /// Let it have masters again
    #[arg(long)]
    undo: bool,
}

pub async fn vacate(cluster: Cluster, VacateArgs { host: typed, undo }: VacateArgs) -> Result<()> {
    let known = cluster.admin.known_groups().await?;
    let all = known.controllers.as_ref().ok_or_else(no_controller)?;
    leader(&cluster, all)?;
    let vacated = as_advertised(&cluster, all, &typed).await;
    let has_member =
        |listed: &Listed| listed.managed.iter().flat_map(|it| it.members.values()).any(|it| it.host() == vacated);
    let names: Vec<&String> =
        known.roster.iter().filter(|(_, listed)| has_member(listed)).map(|(name, _)| name).collect();
    if names.is_empty() && all.overview.standbys.iter().any(|lag| lag.standby == typed) {
        note!(cluster, "{typed} is a standby, and never has a master");
        return Ok(());
    }
    if names.is_empty() {
        let failure = Failure::not_found(format!("no replica group with failover has a member on `{vacated}`"));
        return Err(failure.hint(format!("{} shows the hosts", cluster.command("cluster groups"))).into());
    }
    if !undo {
        warn_of_outage(&cluster, &vacated).await;
    }
    for name in &names {
        give_order(&cluster, &Order::Vacate { name: (*name).clone(), host: vacated.clone(), undo }, |_| false).await?;
    }
    if undo {
        note!(cluster, "{vacated} can have masters again");
        return Ok(());
    }
    let mut left = masters_on(&known.roster, &vacated);
    let limit = MOVE_LIMIT * left.len() as u32;
    let has_none = async || {
        if let Ok(known) = cluster.admin.known_groups().await {
            left = masters_on(&known.roster, &vacated);
        }
        left.is_empty()
    };
    if !cluster.until(limit, has_none).await {
        let failure = Failure::refused(format!("the master of {} is still on {vacated}", named(left)));
        let health = cluster.command("cluster health");
        return Err(failure.hint(format!("the host stays vacated, and the master moves once a member is in sync on a host that is not; see {health}")).into());
    }
    note!(cluster, "{vacated} has no master, and gets none until it has restarted");
    cluster.hint("undo it with", &words!("cluster vacate {} --undo", vacated));
    Ok(())
}

/// Warns if stopping the host would cause an outage. It runs before any master moves, and checks twice, because no
/// slave is in sync for a moment after a switch-over.
async fn warn_of_outage(cluster: &Cluster, host: &str) {
    let objections = async || judge(cluster, host, &[]).await.map(|verdict| verdict.objections).unwrap_or_default();
    if objections().await.is_empty() {
        return;
    }
    cluster.env.clock.sleep(Duration::from_secs(1)).await;
    for objection in objections().await {
        note!(cluster, "warning: {host} may not stop now: {objection}");
    }
}

/// The host as the members' addresses spell it. Only the name of a controller is looked up.
async fn as_advertised(cluster: &Cluster, all: &Controllers, name: &str) -> String {
    let groups = all.overview.groups.values().flat_map(|report| &report.group);
    let hosts = Vec::from_iter(groups.flat_map(|group| group.members.values()).map(|member| member.host()));
    let is_peer = all.overview.controllers.iter().any(|controller| host(&controller.address) == name);
    if hosts.contains(&name) || !is_peer {
        return name.to_owned();
    }
    let addresses = cluster.env.net.resolve(name).await.unwrap_or_default();
    let found = hosts.into_iter().find(|host| values::ip(host).is_some_and(|ip| addresses.contains(&ip)));
    found.unwrap_or(name).to_owned()
}

/// The replica groups whose master is still on the host. A master has moved only once the routes show its successor.
fn masters_on(roster: &Roster, vacated: &str) -> Vec<String> {
    let is_there = |listed: &Listed| {
        let elected = listed.managed.as_ref().and_then(|group| group.master_member()).map(|member| &member.address);
        let is_moving = elected.is_some() && listed.routed.is_some() && listed.routed_master() != elected;
        is_moving || listed.routed_master().is_some_and(|address| host(address) == vacated)
    };
    roster.iter().filter(|(_, listed)| is_there(listed)).map(|(name, _)| name.clone()).collect()
}
