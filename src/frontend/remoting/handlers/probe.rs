//! PROBE_PEERS: tests that this broker can open new connections to the other servers, as an election or a restart will
//! require.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};

use super::{json, Call};
use crate::actors::broker::members::reaches;
use crate::actors::state::{lock, Node};
use crate::env::Env;
use crate::frontend::remoting::relay::Handling;
use crate::net::tls::is_about_certificate;
use crate::net::{connect, NoRequests, OwnedConnection};
use crate::proto::body::peers::{PeerRefusal, PeerReport, OF_MASTER, REPORT};
use crate::proto::remoting::{own_request, response, Command, Response};

const LIMIT: Duration = Duration::from_secs(1);

/// 70042.
pub(super) async fn peers(call: &Call) -> Response {
    let node = &call.backend.node;
    match call.command.ext(REPORT) {
        None => json(&refusals(node).await),
        Some(OF_MASTER) => json(&PeerReport { relays_to: reached_master(node).await, ..PeerReport::default() }),
        Some(_) => {
            let (refusals, unreachable) = join(refusals(node), unreachable(node)).await;
            let seen = lock(&node.balancer_checks);
            let (listened_ms, checks) = (seen.listened_ms(node.now()), seen.report(node.now()));
            json(&PeerReport { refusals, unreachable, listened_ms, checks, relays_to: None })
        }
    }
}

async fn reached_master(node: &Node) -> Option<String> {
    let Handling::Relay(master) = Handling::of(&node.member()?.standing(), &node.route_address()) else { return None };
    reaches(&node.env, &master.address).await.then_some(master.address)
}

/// Tries each port that a member needs now, or would need under another master or leader.
async fn unreachable(node: &Node) -> Vec<String> {
    let Some(failover) = node.member() else { return Vec::new() };
    let mut addresses = BTreeSet::from_iter(node.env.servers_of(node.settings().config.name_servers()));
    addresses.extend(failover.controllers());
    let group = failover.group();
    let members = group.iter().flat_map(|group| group.members.values());
    for member in members.filter(|member| !member.learner && member.address != node.route_address()) {
        addresses.extend([member.address.clone(), member.ha_address.clone()]);
    }
    let reached = join_all(addresses.iter().map(|address| reaches(&node.env, address))).await;
    addresses.into_iter().zip(reached).filter(|(_, is_reached)| !is_reached).map(|(address, _)| address).collect()
}

/// A server that is down or slow is none of them.
async fn refusals(node: &Node) -> Vec<PeerRefusal> {
    let mut addresses = BTreeSet::new();
    if node.env.identity.is_some() {
        addresses.extend(node.env.servers_of(node.settings().config.name_servers()));
        let group = node.member().and_then(|member| member.group());
        addresses.extend(group.iter().flat_map(|group| group.members.values()).map(|member| member.address.clone()));
        addresses.remove(&node.route_address());
    }
    join_all(addresses.into_iter().map(|address| refusal_of(&node.env, address))).await.into_iter().flatten().collect()
}

async fn refusal_of(env: &Env, address: String) -> Option<PeerRefusal> {
    let connection = match connect(env, &address, Arc::new(NoRequests), LIMIT).await {
        Ok(connection) => OwnedConnection(connection),
        Err(error) => {
            let why = error.to_string();
            return is_about_certificate(&error).then_some(PeerRefusal { address, is_tls: true, why });
        }
    };
    // It needs a right, and a NameServer checks that before it finds the code unknown.
    let answer = connection.call(&*env.clock, Command::request(own_request::GET_STANDING), LIMIT).await.ok()?;
    let why = answer.remark.filter(|_| answer.code == response::NO_PERMISSION)?;
    Some(PeerRefusal { address, is_tls: false, why })
}
