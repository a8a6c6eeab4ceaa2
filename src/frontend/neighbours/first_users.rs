//! Copies the cluster's users to a master with a new store. The users of its settings stay only if the cluster has none.

use anyhow::{Result, anyhow};

use super::Parts;
use super::survey::{self, master_of};
use crate::access::Table;
use crate::actors::broker::slave_sync::users::{UsersRefused, fetch_from, keep_own};
use crate::actors::state::Node;
use crate::broker::neighbours::first_users::{has_cluster_users, has_stale_users, must_ask};
use crate::ops::access::change_users;
use crate::proto::remoting::response;
use crate::proto::roster::{Listed, Roster};

/// Replaces or confirms a master's provisional users. The error names the server that the master still waits for.
pub(crate) async fn settle_users(parts: &Parts) -> Result<()> {
    let Parts { node, replication, registrar, .. } = parts;
    if !node.role.takes_writes() || !node.access.table().is_provisional {
        return Ok(());
    }
    let has_nameserver = node.settings().config.name_servers().next().is_some();
    let others = if has_nameserver { survey::others(parts).await? } else { Roster::new() };
    let mut awaited = None;
    for (name, listed) in others.iter().filter(|(_, listed)| must_ask(listed)) {
        match users_of(node, name, listed).await {
            Ok(Some(theirs)) => {
                let copy = move |own: &mut Table| {
                    *own = theirs;
                    Ok(())
                };
                let saved = change_users(node, replication, copy).await;
                registrar.register();
                crate::sometimes!("a new replica group copied the users of the cluster");
                tracing::info!(from = name, "copied the users of the cluster");
                return Ok(saved.map(drop)?);
            }
            Ok(None) => {}
            Err(error) => {
                awaited = Some(error.context(format!("this new replica group waits for the users of {name}")))
            }
        }
    }
    if let Some(error) = awaited {
        return Err(error);
    }
    keep_own(node).await?;
    registrar.register();
    Ok(())
}

/// Fetches another replica group's users. `None` if it has none, or does not share them with this broker.
async fn users_of(node: &Node, name: &str, listed: &Listed) -> Result<Option<Table>> {
    if has_stale_users(listed) {
        return Err(anyhow!("it has missed a change of them"));
    }
    match fetch_from(node, master_of(listed)?).await {
        Ok(theirs) => Ok(Some(theirs).filter(has_cluster_users)),
        Err(error) => match error.downcast_ref::<UsersRefused>().map(|refused| refused.code) {
            Some(response::NO_PERMISSION | response::REQUEST_CODE_NOT_SUPPORTED) => {
                tracing::warn!(
                    from = name,
                    "users are copied only between metaq's brokers with the same inner credentials"
                );
                Ok(None)
            }
            _ => Err(error),
        },
    }
}
