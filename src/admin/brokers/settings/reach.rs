//! Sends the requests of `cluster config set`. It follows a master through elections, and skips a slave or a NameServer
//! that is down.

use anyhow::{Context, Result};

use crate::admin::brokers::target::Target;
use crate::admin::failure::{self, Kind, story};
use crate::admin::persist::persist;
use crate::admin::{Cluster, Failure, note};

/// Why a server is among the targets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Chosen {
    /// The operator has named this process, or it is the only one.
    Itself,
    /// The server was chosen as the current master of its replica group.
    AsMaster,
    /// The server is one of the slaves, or one of several NameServers.
    AmongOthers,
    /// The server is a slave that copies the whole change from its master, also if it is down now.
    AsCopier,
}

/// Sends `request` to the target, and updates the target's address after an election. `None` if the target was skipped.
pub(super) async fn ask<T>(
    cluster: &Cluster,
    target: &mut Target,
    chosen: Chosen,
    request: impl AsyncFn(&Target) -> Result<T>,
) -> Result<Option<T>> {
    let request = async |target: &Target| {
        let answer = request(target).await?;
        if chosen == Chosen::AsMaster {
            refuse_deposed(cluster, target).await?;
        }
        Ok(answer)
    };
    let error = match request(target).await {
        Ok(answer) => return Ok(Some(answer)),
        Err(error) => error,
    };
    if chosen == Chosen::AsCopier && failure::kind(&error) == Kind::Unreachable {
        note!(cluster, "{} at {} is down, and copies the change when it returns", target.name, target.address);
        return Ok(None);
    }
    if chosen == Chosen::AmongOthers && failure::kind(&error) == Kind::Unreachable {
        let server = format!("{} at {}", target.name, target.address);
        note!(cluster, "warning: passed over {server}: {}; repeat the command when it is back", story(&error));
        return Ok(None);
    }
    if chosen != Chosen::AsMaster || !may_be_transient(cluster, target, &error).await {
        return Err(error);
    }

    let unconfirmed = format!("{} has no master that confirms the request", target.name);
    note!(cluster, "warning: {unconfirmed}: {}; trying again", story(&error));
    let mut outcome = Err(error);
    let repeated = persist(cluster, async || {
        let known = cluster.admin.known_groups().await?;
        let master = known.roster.get(&target.name).and_then(|listed| listed.routed_master());
        target.address.clone_from(master.ok_or_else(|| Failure::unreachable(&unconfirmed))?);
        outcome = match request(target).await {
            Err(error) if may_be_transient(cluster, target, &error).await => return Err(error),
            judged => judged,
        };
        Ok(None)
    });
    repeated.await.with_context(|| format!("{unconfirmed}; repeat the command when it has one"))?;
    outcome.map(Some)
}

/// Fails if the controllers have elected another member. A master that is cut off does not know that, and for some seconds
/// the NameServer on its host does not either.
async fn refuse_deposed(cluster: &Cluster, target: &Target) -> Result<(), Failure> {
    let Ok(known) = cluster.admin.known_groups().await else { return Ok(()) };
    let Some(group) = known.roster.get(&target.name).and_then(|listed| listed.managed.as_ref()) else { return Ok(()) };
    let own = group.members.iter().find(|(_, member)| member.address == target.address);
    if own.zip(group.master).is_some_and(|((id, _), master)| *id != master) {
        return Err(Failure::unreachable(format!("{} is no longer the master of {}", target.address, target.name)));
    }
    Ok(())
}

/// Whether the error may be transient: the group has failover, and its master has not decided on the request or was
/// replaced.
async fn may_be_transient(cluster: &Cluster, target: &Target, error: &anyhow::Error) -> bool {
    let Ok(known) = cluster.admin.known_groups().await else { return false };
    let Some(listed) = known.roster.get(&target.name).filter(|listed| listed.managed.is_some()) else { return false };
    failure::is_transient(error) || listed.routed_master() != Some(&target.address)
}
