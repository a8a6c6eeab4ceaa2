//! Copies users and policies from the master, over a connection of its own: a revocation must not wait for large tables.
//!
//! The slave takes the master's table whole. Its next request names the revision that it has saved, and so acknowledges it.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use futures::future::select;

use super::history::MasterConnection;
use crate::access::{Table, sealed};
use crate::actors::ha::HaState;
use crate::actors::security::Upstream;
use crate::actors::state::Node;
use crate::broker::metadata_sync::{ASK_EVERY_MS, HOLD_MS, RETRY_MS};
use crate::env::{Canary, Retry, spawn};
use crate::net::{ConnectionHandle, NoRequests, OwnedConnection, connect};
use crate::proto::body::from_slice;
use crate::proto::remoting::requests::WaitAccessChange;
use crate::proto::remoting::{Command, own_request, request, response};

const CONNECT_LIMIT: Duration = Duration::from_secs(3);
const RESPONSE_LIMIT: Duration = Duration::from_millis(HOLD_MS as u64 + 5_000);

/// Starts a task that copies users from `master` until the broker follows another master, or none. Does nothing if the
/// users come from a file, or the broker lacks the credentials with which servers authenticate to each other.
pub(super) fn copy_from(node: &Arc<Node>, ha: HaState, master: String) {
    if !are_copied(node) {
        return;
    }
    let copying = Copying { round: node.access.next_copying(), node: Arc::clone(node), ha, master };
    spawn(async move {
        select(pin!(copying.node.access.copying.since(copying.round)), pin!(copying.run())).await;
    });
}

pub(super) fn are_copied(node: &Node) -> bool {
    node.access.has_members() && !node.access.is_from_file()
}

/// Fetches a master's current table of users and policies.
pub(super) async fn fetch(node: &Node, connection: &ConnectionHandle) -> Result<Table> {
    let header = WaitAccessChange { broker_id: node.role.broker_id() as i64, revision: None };
    let command = Command::request(own_request::WAIT_ACCESS_CHANGE).with_ext(&header);
    let answer = connection.call(&*node.env.clock, command, RESPONSE_LIMIT).await?;
    match answer.code {
        response::SUCCESS => unseal(node, &answer.body),
        code => Err(UsersRefused { code, remark: answer.remark.unwrap_or_default() }.into()),
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the users were refused with code {code}: {remark}")]
pub(crate) struct UsersRefused {
    pub code: i32,
    remark: String,
}

/// Fetches the table of users and policies from another replica group's master, over a new connection.
pub(crate) async fn fetch_from(node: &Node, master: &str) -> Result<Table> {
    let connection = OwnedConnection(connect(&node.env, master, Arc::new(NoRequests), CONNECT_LIMIT).await?);
    fetch(node, &connection.0).await
}

/// Saves a fetched table, and puts it in force.
pub(super) async fn replace(node: &Node, new: Table) -> Result<()> {
    let replace = move |table: &mut Table| {
        overwrite(table, new);
        Ok(())
    };
    Ok(node.access.change(replace).await?)
}

/// Marks the users from this broker's settings as final. A new store treats them as provisional, because the cluster
/// may have revoked them. Called when there are no users to copy.
pub(crate) async fn keep_own(node: &Node) -> Result<()> {
    let settle = |table: &mut Table| {
        table.is_provisional = false;
        Ok(())
    };
    Ok(node.access.change(settle).await?)
}

/// Replaces the slave's users with the master's, unless the master has never had any and so cannot have deleted them.
/// The slave's users then date from before users were replicated, and may be the only copy.
fn overwrite(own: &mut Table, masters: Table) {
    if masters != Table::default() {
        *own = masters;
    } else if !std::mem::take(&mut own.is_provisional) && !own.users.is_empty() {
        tracing::warn!(
            "keeping this slave's users, because the master has never had any; promote this slave before the next change \
             of users replaces them"
        );
    }
}

fn unseal(node: &Node, body: &[u8]) -> Result<Table> {
    let members = Arc::clone(&node.access.snapshot().rules.members);
    let content = members.iter().find_map(|member| sealed::open(&member.secret, body));
    Table::decode(&content.context("the table cannot be decrypted")?).map_err(|why| anyhow!(why))
}

struct Copying {
    node: Arc<Node>,
    ha: HaState,
    master: String,
    round: u64,
}

impl Copying {
    async fn run(&self) {
        let mut retry = Retry::every(&self.node.env.clock, Duration::from_millis(RETRY_MS));
        loop {
            let outcome = self.over_one_connection(&mut retry).await;
            *self.node.access.upstream() = Upstream::Unknown;
            retry.note(WHAT, &outcome);
            retry.pause().await;
        }
    }

    async fn over_one_connection(&self, retry: &mut Retry) -> Result<()> {
        let Node { env, access, role, .. } = &*self.node;
        let (connection, _) = MasterConnection::new(&self.ha, &self.master, CONNECT_LIMIT).open().await?;
        let mut revision = None;
        loop {
            let header = WaitAccessChange { broker_id: role.broker_id() as i64, revision };
            let command = Command::request(own_request::WAIT_ACCESS_CHANGE).with_ext(&header);
            let answer = connection.call(&*env.clock, command, RESPONSE_LIMIT).await?;
            match answer.code {
                response::SUCCESS if answer.body.is_empty() => {}
                response::SUCCESS => {
                    let table = unseal(&self.node, &answer.body)?;
                    revision = Some(table.revision);
                    if !env.canary(Canary::SlaveKeepsOldUsers) || access.table().users.len() < table.users.len() {
                        self.take(table, true).await?;
                    }
                    *access.upstream() = Upstream::Master(self.master.clone());
                }
                response::REQUEST_CODE_NOT_SUPPORTED => {
                    *access.upstream() = Upstream::Foreign;
                    self.copy_apaches(&connection).await?;
                    env.clock.sleep(Duration::from_millis(ASK_EVERY_MS)).await;
                }
                code => bail!("{} refused with code {code}: {}", self.master, answer.remark.unwrap_or_default()),
            }
            retry.note(WHAT, &Ok::<_, String>(()));
        }
    }

    /// Copies users, with their secrets, and ACLs from an Apache master. One without ACL 2.0 refuses both requests, and
    /// nothing is copied.
    async fn copy_apaches(&self, connection: &ConnectionHandle) -> Result<()> {
        let ask = |code| connection.call(&*self.node.env.clock, Command::request(code), RESPONSE_LIMIT);
        let users = ask(request::AUTH_LIST_USER).await?;
        let acls = ask(request::AUTH_LIST_ACL).await?;
        if users.code != response::SUCCESS || acls.code != response::SUCCESS || users.body.is_empty() {
            return keep_own(&self.node).await;
        }
        let users: Vec<_> = from_slice(&users.body).map_err(|_| anyhow!("the list of users cannot be read"))?;
        let acls = if acls.body.is_empty() { Vec::new() } else { from_slice(&acls.body)? };
        self.take(Table::of_lists(&users, acls)?, false).await
    }

    async fn take(&self, new: Table, has_revision: bool) -> Result<()> {
        let access = Arc::clone(&self.node.access);
        let round = self.round;
        let replace = move |table: &mut Table| {
            match access.copying.count() == round {
                true if has_revision => overwrite(table, new),
                true => (table.users, table.is_provisional) = (new.users, false),
                false => {}
            }
            Ok(())
        };
        Ok(self.node.access.change(replace).await?)
    }
}

const WHAT: &str = "copy users and policies from the master";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::access::UserInfo;

    #[test]
    fn users_go_by_a_deletion_and_not_by_a_master_that_never_had_any() {
        let alice = UserInfo { username: Some("alice".into()), password: Some("secret".into()), ..UserInfo::default() };
        let mut own = Table::of_lists(&[alice], Vec::new()).unwrap();
        overwrite(&mut own, Table::default());
        assert_eq!(own.users.len(), 1);
        let mut emptied = Table::default();
        emptied.revision = 7;
        overwrite(&mut own, emptied.clone());
        assert_eq!(own, emptied);
    }
}
