//! Checks throughout a run that the NameServers' routes list the reachable brokers, and drop the unreachable ones.

use std::time::Duration;

use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::{ClientError, Routes};
use crate::cluster::{Cluster, START_LIMIT};
use crate::sometimes;
use crate::trace::What;
use crate::well_known::{BROKER_PORT, TOPIC};
use crate::world::NodeId;

/// The checker that a NameServer keeps the route of a reachable broker. A TCP connection that timed out excuses a
/// missing route.
pub(crate) const STAYS: &str = "a route stays while its broker registers";

/// How often the routes are checked.
const PERIOD: Duration = Duration::from_secs(5);

/// The connectivity between one broker and one NameServer, and since when it has held.
#[derive(Clone, Copy)]
struct Pair {
    /// When `state` last changed.
    since: Duration,
    state: State,
}

/// Whether a broker can reach a NameServer, with the incarnations of both and the number of broken connections between
/// them. A change of these numbers excuses a missing route until the broker registers again, however short the outage
/// was.
#[derive(Clone, Copy, PartialEq, Eq)]
struct State {
    is_reachable: bool,
    incarnations: (u64, u64),
    breaks: u64,
}

/// Checks each NameServer's route periodically, for ever. The route must list a broker that has long been reachable,
/// and must not list one that has long been unreachable.
pub async fn watch_routes(cluster: Cluster, bounds: Bounds) {
    let world = cluster.world.clone();
    let start = Pair { since: world.now(), state: State { is_reachable: true, incarnations: (1, 1), breaks: 0 } };
    let mut pairs = vec![vec![start; cluster.members().len()]; cluster.nameservers.len()];
    loop {
        world.sleep(PERIOD).await;
        let mut views = Vec::new();
        for (nameserver, pairs) in pairs.iter_mut().enumerate() {
            for (broker, pair) in pairs.iter_mut().enumerate() {
                let state = state(&cluster, nameserver, broker);
                if state != pair.state {
                    *pair = Pair { since: world.now(), state };
                }
                let is_apart = !state.is_reachable && world.now() - pair.since > bounds.expired - PERIOD * 2;
                sometimes!(is_apart, "a broker and a NameServer were apart for longer than the expiry");
            }
            if world.is_up(cluster.nameservers[nameserver]) {
                views.extend(look(&cluster, bounds, nameserver, pairs).await);
            }
        }
        sometimes!(views.windows(2).any(|two| two[0] != two[1]), "NameServers disagreed about a broker");
    }
}

/// Fetches and checks one NameServer's route, and returns the brokers in it. A broker whose connectivity changed
/// meanwhile is skipped until the next check.
async fn look(cluster: &Cluster, bounds: Bounds, nameserver: usize, pairs: &[Pair]) -> Option<Vec<String>> {
    let world = &cluster.world;
    let requested_at = world.now();
    let known = cluster.brokers_known_to(nameserver).await?;
    for (broker, pair) in pairs.iter().enumerate() {
        if state(cluster, nameserver, broker) != pair.state {
            continue;
        }
        let name = world.name(cluster.members()[broker]);
        let lasts = requested_at.saturating_sub(pair.since);
        let named = known.contains(&name);
        if pair.state.is_reachable && !named && lasts > bounds.registered + START_LIMIT {
            let finding =
                format!("NameServer {nameserver} does not name {name}, which it has heard for {} s", lasts.as_secs());
            world.violated(Violation::new(STAYS, finding));
        }
        if !pair.state.is_reachable && named && lasts > bounds.expired {
            let finding = format!("NameServer {nameserver} names {name} after {} s of silence", lasts.as_secs());
            world.violated(Violation::new("a silent broker expires", finding));
        }
    }
    Some(known)
}

/// The current connectivity of a broker and a NameServer. The broker is reachable if both run and packets pass both
/// ways.
fn state(cluster: &Cluster, nameserver: usize, broker: usize) -> State {
    let nameserver = cluster.nameservers[nameserver];
    let broker = cluster.members()[broker];
    let world = &cluster.world;
    let is_reachable = world.is_up(nameserver) && world.is_serving(broker) && world.is_linked(nameserver, broker);
    let incarnations = (world.incarnation(nameserver), world.incarnation(broker));
    State { is_reachable, incarnations, breaks: world.breaks(nameserver, broker) }
}

/// Waits until the test topic's route lists the first broker's current master, unless the topic is deleted. This is
/// needed because a slave responds to the request that promotes it before it has registered as master at the
/// NameServers.
pub(crate) async fn master_is_routed(cluster: &Cluster) -> Result<(), Violation> {
    let world = &cluster.world;
    let address = format!("{}:{BROKER_PORT}", world.ip(cluster.brokers[0]));
    let mut routes = Routes::new(world.env(cluster.admin), &cluster.nameserver_addresses());
    let deadline = world.now() + START_LIMIT;
    loop {
        let is_done = match routes.route(TOPIC).await {
            Ok(route) => route.broker_datas.iter().any(|broker| broker.broker_addrs.get(&0) == Some(&address)),
            Err(error) => matches!(error, ClientError::NoRoute),
        };
        if is_done {
            return Ok(());
        }
        if world.now() > deadline {
            return Err(Violation::new("routes become true", format!("no route names {address} as the master")));
        }
        world.sleep(Duration::from_millis(10)).await;
    }
}

/// Waits up to `limit` until every NameServer's route lists every master and slave.
pub async fn routes_are_true(cluster: &Cluster, limit: Duration) -> Result<(), Violation> {
    let world = &cluster.world;
    let mut truth: Vec<String> = cluster.members().into_iter().map(|node| world.name(node)).collect();
    truth.sort();
    let deadline = world.now() + limit;
    for nameserver in 0..cluster.nameservers.len() {
        loop {
            let mut known = cluster.brokers_known_to(nameserver).await;
            if let Some(known) = &mut known {
                known.sort();
                if *known == truth {
                    break;
                }
            }
            if world.now() > deadline {
                let finding = format!("NameServer {nameserver} knows {known:?} after {} s", limit.as_secs());
                return Err(Violation::new("routes become true", finding));
            }
            world.sleep(Duration::from_secs(1)).await;
        }
    }
    world.note(NodeId::WORLD, What::RoutesAreTrue, &[], "");
    Ok(())
}
