//! Looks up the other brokers of this replica group at the NameServers, and sends requests to them.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, select, Either};

use crate::actors::state::{NameServers, Node};
use crate::config::broker::BrokerConfig;
use crate::env::Env;
use crate::net::{connect, NoRequests, OwnedConnection, Remote};
use crate::proto::body::route::GetBrokerMemberGroupResponseBody;
use crate::proto::body::{from_slice, HaRuntimeInfo};
use crate::proto::remoting::requests::{GetBrokerMemberGroup, Standing};
use crate::proto::remoting::{own_request, request, response, Command};
use crate::store::epoch::Lineage;

/// How long a connection attempt may take, and how long a response. A server that takes longer counts as absent.
pub(super) const LIMIT: Duration = Duration::from_secs(1);

/// How long a bare connection may take. Linux repeats a lost SYN after 1 s.
pub(crate) const REACH_LIMIT: Duration = Duration::from_millis(1_500);

/// Whether the network leads to this port. The other machine's kernel responds, however busy its server is.
pub(crate) async fn reaches(env: &Env, address: &str) -> bool {
    let connecting = pin!(env.connect_plain(address));
    matches!(select(connecting, env.clock.sleep(REACH_LIMIT)).await, Either::Left((Ok(_), _)))
}

/// What another broker says about its own role.
pub(super) async fn standing_of(env: &Env, other: &str) -> Option<Standing> {
    let answer = ask(env, other, Command::request(own_request::GET_STANDING), LIMIT).await?;
    Standing::decode(&answer.ext_fields().ok()?).ok()
}

/// Whether another broker responds at all. A refusal counts.
pub(super) async fn responds(env: &Env, other: &str) -> bool {
    let Some(connection) = connect_to(env, other).await else { return false };
    connection.call(&*env.clock, Command::request(own_request::GET_STANDING), LIMIT).await.is_ok()
}

/// Addresses and ids of all slaves of this broker's name that NameServers know.
pub(crate) async fn all_slaves(node: &Node) -> BTreeMap<String, u64> {
    members(node).await.into_iter().filter(|(id, _)| *id > 0).map(|(id, address)| (address, id as u64)).collect()
}

/// The log of the master that NameServers name, if it answers.
pub(crate) async fn lineage_of_master(env: &Env, config: &BrokerConfig) -> Option<Lineage> {
    let (_, master) = members_of(env, config).await.into_iter().find(|(id, _)| *id == 0)?;
    let answer = ask(env, &master, Command::request(request::GET_BROKER_HA_STATUS), LIMIT).await?;
    from_slice::<HaRuntimeInfo>(&answer.body).ok().filter(|told| told.master).map(|told| Lineage::of(&told))
}

/// The addresses of all other brokers of this one's name that NameServers know.
pub(crate) async fn all_others(node: &Node) -> BTreeSet<String> {
    let own = node.route_address();
    members(node).await.into_iter().map(|(_, address)| address).filter(|address| *address != own).collect()
}

/// Ids and addresses of all brokers of this one's name that NameServers know.
async fn members(node: &Node) -> Vec<(i64, String)> {
    members_of(&node.env, &node.settings().config).await
}

/// The same for a broker that is still starting.
pub(crate) async fn members_of(env: &Env, config: &BrokerConfig) -> Vec<(i64, String)> {
    // New connections: roles depend on the result, and a kept connection that has died unnoticed would hide members.
    let nameservers = NameServers::new(env).all(config);
    let asked = nameservers.into_iter().map(|nameserver| members_at(config, nameserver));
    join_all(asked).await.into_iter().flatten().collect()
}

/// The brokers of this one's name as one NameServer knows them.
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

/// The answer of a server, if it is a success and comes soon.
pub(crate) async fn ask(env: &Env, address: &str, command: Command, limit: Duration) -> Option<Command> {
    let answer = connect_to(env, address).await?.call(&*env.clock, command, limit).await;
    answer.ok().filter(|answer| answer.code == response::SUCCESS)
}

/// A connection to another server for some requests, if it is made in time.
pub(crate) async fn connect_to(env: &Env, address: &str) -> Option<OwnedConnection> {
    connect(env, address, Arc::new(NoRequests), LIMIT).await.ok().map(OwnedConnection)
}
