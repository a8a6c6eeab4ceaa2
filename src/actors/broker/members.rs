//! Looks up the other brokers of this replica group at the NameServers, and sends requests to them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;

use crate::actors::state::{NameServers, Node};
use crate::config::broker::BrokerConfig;
use crate::env::Env;
use crate::maps::CollectMap;
use crate::net::{NoRequests, OwnedConnection, Remote, connect};
use crate::proto::body::route::GetBrokerMemberGroupResponseBody;
use crate::proto::body::{HaRuntimeInfo, from_slice};
use crate::proto::remoting::requests::{GetBrokerMemberGroup, Standing};
use crate::proto::remoting::{Command, own_request, request, response};
use crate::store::epoch::Lineage;

/// The timeout for connecting to another broker, and for each response. A slower broker counts as absent.
pub(super) const LIMIT: Duration = Duration::from_secs(1);

/// Queries another broker for its role and log position.
pub(super) async fn standing_of(env: &Env, other: &str) -> Option<Standing> {
    let answer = ask(env, other, Command::request(own_request::GET_STANDING), LIMIT).await?;
    Standing::decode(&answer.ext_fields().ok()?).ok()
}

/// Whether another broker responds at all. A refusal counts.
pub(super) async fn responds(env: &Env, other: &str) -> bool {
    let Some(connection) = connect_to(env, other).await else { return false };
    connection.call(&*env.clock, Command::request(own_request::GET_STANDING), LIMIT).await.is_ok()
}

/// The addresses and ids of this replica group's slaves, as the NameServers list them.
pub(crate) async fn all_slaves(node: &Node) -> BTreeMap<String, u64> {
    members(node).await.into_iter().filter(|(id, _)| *id > 0).map(|(id, address)| (address, id as u64)).collect_map()
}

/// The epoch history (lineage) of the log of the master that the NameServers list, if that master responds.
pub(crate) async fn lineage_of_master(env: &Env, config: &BrokerConfig) -> Option<Lineage> {
    let (_, master) = members_of(env, config).await.into_iter().find(|(id, _)| *id == 0)?;
    let answer = ask(env, &master, Command::request(request::GET_BROKER_HA_STATUS), LIMIT).await?;
    from_slice::<HaRuntimeInfo>(&answer.body).ok().filter(|info| info.master).map(|info| Lineage::of(&info))
}

/// The addresses of the other brokers of this replica group, as the NameServers list them.
pub(crate) async fn all_others(node: &Node) -> BTreeSet<String> {
    let own = node.route_address();
    members(node).await.into_iter().map(|(_, address)| address).filter(|address| *address != own).collect()
}

/// The ids and addresses of this replica group's brokers, as the NameServers list them.
async fn members(node: &Node) -> Vec<(i64, String)> {
    members_of(&node.env, &node.settings().config).await
}

/// The ids and addresses of this replica group's brokers, as the NameServers list them. Needs no `Node`, so a starting
/// broker can call it.
pub(crate) async fn members_of(env: &Env, config: &BrokerConfig) -> Vec<(i64, String)> {
    // New connections: roles depend on the result, and a kept connection that has died unnoticed would hide members.
    let nameservers = NameServers::new(env).all(config);
    let lookups = nameservers.into_iter().map(|nameserver| members_at(config, nameserver));
    join_all(lookups).await.into_iter().flatten().collect()
}

/// The ids and addresses of this replica group's brokers, as one NameServer lists them.
async fn members_at(config: &BrokerConfig, nameserver: Arc<Remote>) -> Vec<(i64, String)> {
    let header = GetBrokerMemberGroup {
        cluster_name: config.broker_cluster_name.as_str().into(),
        broker_name: config.broker_name.as_str().into(),
    };
    let command = Command::request(request::GET_BROKER_MEMBER_GROUP).with_ext(&header);
    let answer = nameserver.call(command, NameServers::LIMIT).await.ok();
    let Some(answer) = answer.filter(|answer| answer.code == response::SUCCESS) else { return Vec::new() };
    let group = from_slice::<GetBrokerMemberGroupResponseBody>(&answer.body).unwrap_or_default().broker_member_group;
    group.broker_addrs.into_iter().collect()
}

/// Sends one request on a new connection. Returns the response if it is a success and arrives within `limit`.
pub(crate) async fn ask(env: &Env, address: &str, command: Command, limit: Duration) -> Option<Command> {
    let answer = connect_to(env, address).await?.call(&*env.clock, command, limit).await;
    answer.ok().filter(|answer| answer.code == response::SUCCESS)
}

/// Opens a short-lived connection to another server. Returns `None` on an error or timeout.
pub(crate) async fn connect_to(env: &Env, address: &str) -> Option<OwnedConnection> {
    connect(env, address, Arc::new(NoRequests), LIMIT).await.ok().map(OwnedConnection)
}
