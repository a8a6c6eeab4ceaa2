//! Finds the other replica groups of this broker's cluster, and reads their tables.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result};
use futures::stream::{FuturesUnordered, StreamExt};

use super::Parts;
use crate::actors::broker::members::connect_to;
use crate::actors::broker::roster::{of_own_cluster, pairs_at};
use crate::actors::state::Node;
use crate::proto::pages::{PAGE_BYTES, Paged, Pages};
use crate::proto::remoting::response;
use crate::proto::roster::{Listed, Roster};

const PAGE_LIMIT: Duration = Duration::from_secs(3);

/// The cluster's other replica groups, from the first NameServer that responds and is up to date.
pub(super) async fn others(Parts { node, tables, .. }: &Parts) -> Result<Roster> {
    let settings = node.settings();
    let mut roster = of_own_cluster(node).await?;
    roster.remove(&settings.config.broker_name);
    tables.neighbours.set_exist(!roster.is_empty());
    Ok(roster)
}

/// The keys of a KV namespace that all responding NameServers have. Stops waiting once a majority has responded. One
/// response is not enough, because a NameServer that was down may still have a deleted key.
pub(super) async fn agreed_keys(node: &Node, namespace: &str) -> Result<BTreeSet<String>> {
    let remotes = node.nameservers.all(&node.settings().config);
    let mut asked: FuturesUnordered<_> = remotes.iter().map(|remote| pairs_at(remote, namespace)).collect();
    let mut tables: Vec<BTreeMap<String, String>> = Vec::new();
    while tables.len() <= remotes.len() / 2 {
        let Some(answer) = asked.next().await else { break };
        tables.extend(answer.ok());
    }
    let last = tables.pop().context("no NameServer responds")?;
    Ok(last.into_keys().filter(|key| tables.iter().all(|table| table.contains_key(key))).collect())
}

/// The master that the controllers have elected, which may not be registered yet, or else that of the routes.
pub(super) fn master_of(listed: &Listed) -> Result<&str> {
    let master = match &listed.managed {
        Some(group) => group.master_member().map(|member| &member.address),
        None => listed.routed_master(),
    };
    master.map(String::as_str).context("it has no master")
}

/// Reads one of another master's tables, page by page.
pub(super) async fn table_at<T: Paged>(node: &Node, master: &str, code: i32) -> Result<T> {
    let connection = connect_to(&node.env, master).await.with_context(|| format!("cannot connect to {master}"))?;
    let mut pages = Pages::new(code, PAGE_BYTES);
    let mut next = Some(pages.first());
    while let Some(command) = next {
        let answer = connection.call(&*node.env.clock, command, PAGE_LIMIT).await?;
        anyhow::ensure!(answer.code == response::SUCCESS, "{master} refused with code {}", answer.code);
        next = pages.take(&answer)?;
    }
    pages.into_table().with_context(|| format!("{master} sent no table"))
}
