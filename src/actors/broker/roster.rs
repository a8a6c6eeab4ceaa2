//! Asks the NameServers for the replica groups of this broker's cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Result, anyhow, bail};
use serde::de::DeserializeOwned;

use crate::actors::state::{NameServers, Node};
use crate::net::Remote;
use crate::proto::body::{KvTable, from_slice};
use crate::proto::controller::Overview;
use crate::proto::remoting::requests::GetKvListByNamespace;
use crate::proto::remoting::{Command, own_request, request, response, version};
use crate::proto::roster::{self, KNOWN_NAMES, Roster};

/// The cluster's replica groups, with this broker's own, from the first NameServer that responds and is up to date.
pub(crate) async fn of_own_cluster(node: &Node) -> Result<Roster> {
    let settings = node.settings();
    let config = &settings.config;
    let mut roster = node.nameservers.ask_any(config, |remote| roster_at(node, remote)).await?;
    roster.retain(|_, listed| listed.cluster == config.broker_cluster_name);
    Ok(roster)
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

/// One namespace of a NameServer's KV config.
pub(crate) async fn pairs_at(remote: &Remote, namespace: &str) -> Result<BTreeMap<String, String>> {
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
