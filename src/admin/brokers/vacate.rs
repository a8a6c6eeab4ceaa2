//! Moves all masters off a machine before it is stopped.

use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::controllers::{leader, no_controller};
use super::host;
use crate::admin::moving::named;
use crate::admin::text::words;
use crate::admin::{note, Cluster, Failure};
use crate::proto::controller::Order;
use crate::proto::roster::{Listed, Roster};

/// How long each master may take to move.
const MOVE_LIMIT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct VacateArgs {
    /// The host, as `metaq cluster groups` shows it
    host: String,
    /// Let it have masters again
    #[arg(long)]
    undo: bool,
}

pub async fn vacate(cluster: Cluster, VacateArgs { host: vacated, undo }: VacateArgs) -> Result<()> {
    let known = cluster.admin.known_groups().await?;
    let leader = leader(&cluster, known.controllers.as_ref().ok_or_else(no_controller)?)?;
    let has_member =
        |listed: &Listed| listed.managed.iter().flat_map(|it| it.members.values()).any(|it| it.host() == vacated);
    let names: Vec<&String> =
        known.roster.iter().filter(|(_, listed)| has_member(listed)).map(|(name, _)| name).collect();
    if names.is_empty() {
        let failure = Failure::not_found(format!("no replica group with failover has a member on `{vacated}`"));
        return Err(failure.hint(format!("{} shows the hosts", cluster.command("cluster groups"))).into());
    }
    for name in &names {
        cluster.admin.order(leader, &Order::Vacate { name: (*name).clone(), host: vacated.clone(), undo }).await?;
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

/// A master has moved once the routes show its successor.
fn masters_on(roster: &Roster, vacated: &str) -> Vec<String> {
    let is_there = |listed: &Listed| {
        let elected = listed.managed.as_ref().and_then(|group| group.master_member()).map(|member| &member.address);
        let is_moving = elected.is_some() && listed.routed.is_some() && listed.routed_master() != elected;
        is_moving || listed.routed_master().is_some_and(|address| host(address) == vacated)
    };
    roster.iter().filter(|(_, listed)| is_there(listed)).map(|(name, _)| name.clone()).collect()
}
