//! Whether NameServers know the truth about brokers, watched all the time.

use std::time::Duration;

use crate::checkers::Violation;
use crate::client::{ClientError, Routes};
use crate::cluster::{Cluster, BROKER_PORT, START_LIMIT, TOPIC};
use crate::sometimes;
use crate::stage::Bounds;
use crate::world::NodeId;

/// A connection that TCP gave up excuses a missing route.
pub(crate) const STAYS: &str = "a route stays while its broker registers";

/// How often it is looked.
const PERIOD: Duration = Duration::from_secs(5);

/// What is known of one broker at one NameServer.
#[derive(Clone, Copy)]
struct Pair {
    /// Since when it is as it is.
    since: Duration,
    state: State,
}

/// Whether the NameServer can hear the broker, and which lives of the two these are: a NameServer that was restarted
/// knows nothing, however quickly it came back. Nor of a broker whose connection broke, until that registers again.
#[derive(Clone, Copy, PartialEq, Eq)]
struct State {
    hears: bool,
    lives: (u64, u64),
    breaks: u64,
}

/// Compares, all the time, what NameServers say with what they can know: a broker they have heard for long must be
/// named, one that was silent for long must not.
pub async fn watch_routes(cluster: Cluster, bounds: Bounds) {
    let world = cluster.world.clone();
    let start = Pair { since: world.now(), state: State { hears: true, lives: (1, 1), breaks: 0 } };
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
                let is_apart = !state.hears && world.now() - pair.since > bounds.expired - PERIOD * 2;
                sometimes!(is_apart, "a broker and a NameServer were apart for longer than the expiry");
            }
            if world.is_up(cluster.nameservers[nameserver]) {
                views.extend(look(&cluster, bounds, nameserver, pairs).await);
            }
        }
        sometimes!(views.windows(2).any(|two| two[0] != two[1]), "NameServers disagreed about a broker");
    }
}

/// Asks one NameServer and returns whom it names. A change while it answers makes the answer worthless, and it is asked again next time.
async fn look(cluster: &Cluster, bounds: Bounds, nameserver: usize, pairs: &[Pair]) -> Option<Vec<String>> {
    let world = &cluster.world;
    let asked = world.now();
    let known = cluster.brokers_known_to(nameserver).await?;
    for (broker, pair) in pairs.iter().enumerate() {
        if state(cluster, nameserver, broker) != pair.state {
            continue;
        }
        let name = world.name(cluster.members()[broker]);
        let lasts = asked.saturating_sub(pair.since);
        let named = known.contains(&name);
        if pair.state.hears && !named && lasts > bounds.registered + START_LIMIT {
            let finding =
                format!("NameServer {nameserver} does not name {name}, which it has heard for {} s", lasts.as_secs());
            world.violated(Violation::new(STAYS, finding));
        }
        if !pair.state.hears && named && lasts > bounds.expired {
            let finding = format!("NameServer {nameserver} names {name} after {} s of silence", lasts.as_secs());
            world.violated(Violation::new("a silent broker expires", finding));
        }
    }
    Some(known)
}

/// A NameServer hears a broker if both run and packets pass both ways.
fn state(cluster: &Cluster, nameserver: usize, broker: usize) -> State {
    let nameserver = cluster.nameservers[nameserver];
    let broker = cluster.members()[broker];
    let world = &cluster.world;
    let hears = world.is_up(nameserver) && world.is_serving(broker) && world.is_linked(nameserver, broker);
    let lives = (world.incarnation(nameserver), world.incarnation(broker));
    State { hears, lives, breaks: world.breaks(nameserver, broker) }
}

/// Waits until the topic's route names the first broker's present master, unless the topic is deleted.
/// A promoted slave responds before it has registered.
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

/// Every NameServer names every broker within `limit`.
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
    world.note(NodeId::WORLD, "routes are true", &[], "");
    Ok(())
}
