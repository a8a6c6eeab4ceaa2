//! Finds the other replica groups of this broker's cluster, and reads their tables.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, bail, Context, Result};
use futures::stream::{FuturesUnordered, StreamExt};
use serde::de::DeserializeOwned;

use super::Parts;
use crate::actors::broker::members::connect_to;
use crate::actors::state::{NameServers, Node};
use crate::net::Remote;
use crate::proto::body::{from_slice, KvTable};
use crate::proto::controller::Overview;
use crate::proto::pages::{Paged, Pages, PAGE_BYTES};
use crate::proto::remoting::requests::GetKvListByNamespace;
use crate::proto::remoting::{own_request, request, response, version, Command};
use crate::proto::roster::{self, Listed, Roster, KNOWN_NAMES};

const PAGE_LIMIT: Duration = Duration::from_secs(3);

/// The cluster's other replica groups, from the first NameServer that responds and is up to date.
pub(super) async fn others(Parts { node, tables, .. }: &Parts) -> Result<Roster> {
    let settings = node.settings();
    let config = &settings.config;
    let mut roster = node.nameservers.ask_any(config, |remote| roster_at(node, remote)).await?;
    roster.retain(|name, listed| *name != config.broker_name && listed.cluster == config.broker_cluster_name);
    tables.neighbours.set_exist(!roster.is_empty());
    Ok(roster)
}

/// The keys in one namespace of the KV config that the first majority of NameServers to respond have in common, or all that
/// respond. One that was down may still have a deleted key.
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

async fn call(remote: &Remote, command: Command) -> Result<Command> {
    remote.call(command, NameServers::LIMIT).await.map_err(|why| anyhow!("the NameServer {}: {why}", remote.address()))
}

/// All replica groups that one NameServer knows. It fails if that NameServer's controller has an older version of this
/// broker's replica group than the broker, since it may then lack other groups too.
async fn roster_at(node: &Node, remote: Arc<Remote>) -> Result<Roster> {
    let answer = call(&remote, Command::request(request::GET_BROKER_CLUSTER_INFO)).await?;
    let routes = body_of(&answer)?;
    let saved = pairs_at(&remote, KNOWN_NAMES).await?;
    // A NameServer of RocketMQ 4 does not respond to a request that it does not know.
    let overview: Option<Overview> = match answer.version < version::V5_0_0 {
        true => None,
        false => {
            serde_json::from_slice(&call(&remote, Command::request(own_request::GET_CONTROLLERS)).await?.body).ok()
        }
    };
    let roster = roster::of(routes, saved, overview.as_ref());
    if let Some(own) = node.member().and_then(|member| member.group()) {
        let told = roster.get(&node.settings().config.broker_name).and_then(|listed| listed.managed.as_ref());
        if told.is_none_or(|told| told.version < own.version) {
            bail!("the controller at {} is behind", remote.address());
        }
    }
    Ok(roster)
}

async fn pairs_at(remote: &Remote, namespace: &str) -> Result<BTreeMap<String, String>> {
    let header = GetKvListByNamespace { namespace: namespace.into() };
    match call(remote, Command::request(request::GET_KVLIST_BY_NAMESPACE).with_ext(&header)).await? {
        answer if answer.code == response::QUERY_NOT_FOUND => Ok(BTreeMap::new()),
        answer => Ok(body_of::<KvTable>(&answer)?.table),
    }
}

fn body_of<T: DeserializeOwned>(answer: &Command) -> Result<T> {
    match answer.code {
        response::SUCCESS => Ok(from_slice(&answer.body)?),
        code => bail!("refused with code {code}: {}", answer.remark.as_deref().unwrap_or_default().escape_debug()),
    }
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
