//! A replica group with a new store takes the users of its cluster, and keeps those of its settings only if there are none.

use anyhow::{anyhow, Result};

use super::survey::master_of;
use super::Parts;
use crate::access::Table;
use crate::actors::broker::slave_sync::users::{fetch_from, keep_own, UsersRefused};
use crate::actors::state::Node;
use crate::ops::access::change_users;
use crate::proto::remoting::response;
use crate::proto::roster::{Listed, Roster};

/// The error says what it waits for. Without failover it waits only for masters that are registered: it could not be told
/// that the others are gone for good, because no broker would confirm the administrator.
pub(super) async fn settle(Parts { node, replication, registrar, .. }: &Parts, others: Result<Roster>) -> Result<()> {
    let has_nameserver = node.settings().config.name_servers().next().is_some();
    let others = if has_nameserver { others? } else { Roster::new() };
    let mut awaited = None;
    for (name, listed) in others.iter().filter(|(_, it)| it.managed.is_some() || it.routed_master().is_some()) {
        match users_of(node, name, listed).await {
            Ok(Some(theirs)) => {
                let copy = move |own: &mut Table| {
                    *own = theirs;
                    Ok(())
                };
                let saved = change_users(node, replication, copy).await;
                registrar.register();
                tracing::info!(from = name, "copied the users of the cluster");
                return Ok(saved.map(drop)?);
            }
            Ok(None) => {}
            Err(error) => {
                awaited = Some(error.context(format!("this new replica group waits for the users of {name}")))
            }
        }
    }
    awaited.map_or(Ok(()), Err)?;
    keep_own(node).await?;
    registrar.register();
    Ok(())
}

/// `None` if that group has none to give.
async fn users_of(node: &Node, name: &str, listed: &Listed) -> Result<Option<Table>> {
    if listed.pending_changes().iter().any(|pending| pending.row.is_about_users()) {
        return Err(anyhow!("it has missed a change of them"));
    }
    match fetch_from(node, master_of(listed)?).await {
        Ok(theirs) => Ok(Some(theirs).filter(|it| !it.is_provisional && !it.users.is_empty())),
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
