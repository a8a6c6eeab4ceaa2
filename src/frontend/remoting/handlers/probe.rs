//! PROBE_PEERS: tests that this broker can open new connections to the other servers, as an election or a restart will
//! require.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join, join_all};

use super::{Call, json};
use crate::actors::broker::reach::{Exchange, accepts, exchange, reaches};
use crate::actors::state::Node;
use crate::frontend::remoting::relay::Handling;
use crate::net::tls::is_about_certificate;
use crate::proto::body::peers::{PeerRefusal, PeerReport};
use crate::proto::remoting::requests::{ProbePeers, ProbeScope};
use crate::proto::remoting::{Response, response};

/// The outcome of each probe, by server address.
type Exchanges = BTreeMap<String, Exchange>;

/// PROBE_PEERS (70042): probes the other servers, and reports the results.
pub(super) async fn peers(call: &Call) -> Response {
    let node = &call.backend.node;
    let ProbePeers { scope, member } = ProbePeers::of(&call.command);
    match scope {
        Some(ProbeScope::Master) => {
            json(&PeerReport { relays_to: reached_master(node).await, ..PeerReport::default() })
        }
        Some(ProbeScope::Member) => json(&report_of_member(node, &member.unwrap_or_default()).await),
        Some(ProbeScope::All) | None => json(&report(node).await),
    }
}

async fn reached_master(node: &Node) -> Option<String> {
    let Handling::Relay(master) = Handling::of(&node.member()?.standing(), &node.route_address()) else { return None };
    reaches(&node.env, &master.address).await.then_some(master.address)
}

/// Probes one member of this replica group. Any other address counts as unreachable, and is not dialed.
async fn report_of_member(node: &Node, address: &str) -> PeerReport {
    let group = node.member().and_then(|member| member.group());
    let mut exchanges = Exchanges::new();
    if group.is_some_and(|group| group.members.values().any(|member| member.address == address)) {
        exchanges.insert(address.to_owned(), exchange(&node.env, address).await);
    }
    let has_responded = matches!(exchanges.get(address), Some(Exchange::Responded(_)));
    let unreachable = if has_responded { Vec::new() } else { vec![address.to_owned()] };
    PeerReport { refusals: refusals(node, &exchanges), unreachable, ..PeerReport::default() }
}

async fn report(node: &Node) -> PeerReport {
    let ports = needed_ports(node);
    let accepted = join_all(ports.iter().map(|address| accepts(&node.env, address)));
    let (exchanges, accepted) = join(exchanges(node), accepted).await;

    let mut report = PeerReport { refusals: refusals(node, &exchanges), ..PeerReport::default() };
    for (address, is_accepted) in ports.into_iter().zip(accepted) {
        if !is_accepted {
            report.unreachable.push(address);
        } else if matches!(exchanges.get(&address), Some(Exchange::TimedOut)) {
            report.unreachable.push(address.clone());
            report.stalled.push(address);
        }
    }
    let seen = node.balancer_checks.lock();
    PeerReport { listened_ms: seen.listened_ms(node.now()), checks: seen.report(node.now()), ..report }
}

/// Each port that a member needs now, or would need under another master or leader.
fn needed_ports(node: &Node) -> BTreeSet<String> {
    let Some(failover) = node.member() else { return BTreeSet::new() };
    let mut addresses = BTreeSet::from_iter(node.env.servers_of(node.settings().config.name_servers()));
    addresses.extend(failover.controllers());
    let group = failover.group();
    let members = group.iter().flat_map(|group| group.members.values());
    for member in members.filter(|member| !member.learner && member.address != node.route_address()) {
        addresses.extend([member.address.clone(), member.ha_address.clone()]);
    }
    addresses
}

/// Sends a request to each NameServer and to each other member.
async fn exchanges(node: &Node) -> Exchanges {
    let mut addresses = BTreeSet::new();
    if node.env.identity.is_some() || node.member().is_some() {
        addresses.extend(node.env.servers_of(node.settings().config.name_servers()));
        let group = node.member().and_then(|member| member.group());
        addresses.extend(group.iter().flat_map(|group| group.members.values()).map(|member| member.address.clone()));
        addresses.remove(&node.route_address());
    }
    let outcomes = join_all(addresses.iter().map(|address| exchange(&node.env, address))).await;
    addresses.into_iter().zip(outcomes).collect()
}

/// The servers that reject this broker's certificate or credentials. A server that is down or slow is not listed.
fn refusals(node: &Node, exchanges: &Exchanges) -> Vec<PeerRefusal> {
    if node.env.identity.is_none() {
        return Vec::new();
    }
    let refusal = |(address, outcome): (&String, &Exchange)| {
        let (is_tls, why) = match outcome {
            Exchange::Failed(error) if is_about_certificate(error) => (true, error.to_string()),
            Exchange::Responded(answer) if answer.code == response::NO_PERMISSION => (false, answer.remark.clone()?),
            _ => return None,
        };
        Some(PeerRefusal { address: address.clone(), is_tls, why })
    };
    exchanges.iter().filter_map(refusal).collect()
}
