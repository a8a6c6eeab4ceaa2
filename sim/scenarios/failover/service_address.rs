//! Clients behind a load balancer, which their routes name as the group's service address or outside address.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::{TopicRouteData, permission};

use super::balancer::Balancer;
use super::drafts::{at, cluster, cut, isolate, load};
use crate::checkers::Violation;
use crate::client::{Producer, Routes};
use crate::draft::Draft;
use crate::faults::role::{LAST_SLAVE, MASTER, SLAVE};
use crate::plan::{Plan, Send};
use crate::scenarios::Scenario;
use crate::stage::Stage;
use crate::well_known::{BROKER_PORT, TOPIC};
use crate::world::{NodeId, Verdict, World};

const ROUTED: &str = "routes name the service address at all times";
const GOES_ON: &str = "a client behind the service address goes on";
pub const PROBED: &str = "a replaced master fails the probe";

/// The longest time between two acknowledged sends. The faults last longer.
const PAUSE_MAX: Duration = Duration::from_secs(10);
const FAULT_MS: u64 = 11_000;
/// As in the HAProxy file that the manual recommends.
const PROBE_EVERY: Duration = Duration::from_millis(500);
const PROBE_LIMIT: Duration = Duration::from_secs(1);
const FAILURES_MAX: u32 = 2;
const OUTSIDE_PORT: u16 = 9877;

pub const FOLLOWING: Scenario = Scenario {
    play: |world, plan| play(world, plan, true).boxed_local(),
    ..Scenario::new("failover_following", "a balancer follows the master, which only it and clients reach", cut_off)
}
.reaches("another master was elected");

pub const BALANCED: Scenario = Scenario {
    play: |world, plan| play(world, plan, false).boxed_local(),
    ..Scenario::new("failover_balanced", "a balancer without checks uses all members, also a silent master", silent)
}
.reaches("another master was elected");

pub const OUTSIDE: Scenario = Scenario {
    play: |world, plan| play_outside(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_outside",
        "one client uses the outside port and a balancer, and the others neither",
        silent,
    )
}
.reaches("another master was elected");

fn cut_off(draft: &mut Draft) {
    let when = load(cluster(draft), 3).random("story").between(500, 1_500);
    draft.failover().apart = false;
    [SLAVE, LAST_SLAVE].into_iter().for_each(|slave| at(draft, when, cut(MASTER, slave, FAULT_MS)));
}

fn silent(draft: &mut Draft) {
    let when = load(cluster(draft), 3).random("story").between(500, 1_500);
    at(draft, when, isolate(MASTER, FAULT_MS));
}

async fn play(world: World, plan: Arc<Plan>, follows_master: bool) -> Verdict {
    let node = world.add_node("balancer");
    let mut plan = (*plan).clone();
    let address = format!("{}:{BROKER_PORT}", world.ip(node));
    plan.failover.get_or_insert_default().members.insert("serviceAddress".to_owned(), address.clone());
    let stage = Stage::start(&world, &Arc::new(plan)).await?;
    let balancer = Balancer::start(&stage, node);
    for member in stage.members[0].iter().filter(|_| follows_master) {
        balancer.mark(*member, stage.master(0) == Some(*member));
        world.spawn(node, probe(stage.clone(), Arc::clone(&balancer), *member));
    }
    for nameserver in stage.nameservers() {
        world.spawn(node, watch_routes(world.clone(), node, nameserver, address.clone()));
    }
    let workload = stage.begin();
    goes_on(&stage, &stage.nameservers()).await?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn play_outside(world: World, plan: Arc<Plan>) -> Verdict {
    let node = world.add_node("balancer");
    let mut plan = (*plan).clone();
    let address = format!("{}:{BROKER_PORT}", world.ip(node));
    let layout = plan.failover.get_or_insert_default();
    layout.members.insert("outsideAddress".to_owned(), address.clone());
    layout.controllers.insert("outsidePort".to_owned(), OUTSIDE_PORT.to_string());
    let stage = Stage::start(&world, &Arc::new(plan)).await?;
    Balancer::start(&stage, node);
    let outside =
        Vec::from_iter(stage.clients.nameservers.iter().map(|it| format!("{}:{OUTSIDE_PORT}", world.ip(*it))));
    for nameserver in &outside {
        world.spawn(node, watch_routes(world.clone(), node, nameserver.clone(), address.clone()));
    }
    let workload = stage.begin();
    goes_on(&stage, &outside).await?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// Sends until the faults end. Like Java's client, it leaves a connection only if that closes or a request times out.
async fn goes_on(stage: &Stage, nameservers: &[String]) -> Verdict {
    let world = &stage.world;
    let mut producer = Producer::new(world.clone(), stage.clients.admin, nameservers, TOPIC);
    let mut acknowledged = world.now();
    while world.now() < world.began() + stage.plan.faults_end() {
        let is_stored = producer.send(&Send { message: world.next_message(), bytes: 20, ..Send::default() }).await;
        if world.now() > acknowledged + PAUSE_MAX {
            return Err(Violation::new(GOES_ON, format!("no send was acknowledged for {PAUSE_MAX:?}")));
        }
        acknowledged = if is_stored { world.now() } else { acknowledged };
        world.sleep(Duration::from_millis(200)).await;
    }
    Ok(())
}

/// The balancer's health check of one member.
async fn probe(stage: Stage, balancer: Arc<Balancer>, member: NodeId) {
    let world = &stage.world;
    let mut failures = 0;
    loop {
        let elected = stage.watch().last_election;
        let is_replaced = stage.master(0) != Some(member) && world.now() > elected + PROBE_LIMIT;
        let asked = stage.broker(member).map(|broker| world.spawn(member, broker.passes_master_probe()));
        let passes = match asked {
            Some(asked) => matches!(world.timeout(PROBE_LIMIT, asked).await, Some(Ok(true))),
            None => false,
        };
        if passes && is_replaced && stage.master(0) != Some(member) {
            world.violated(Violation::new(PROBED, format!("{} passes it", world.name(member))));
        }
        failures = if passes { 0 } else { failures + 1 };
        if passes || failures >= FAILURES_MAX {
            balancer.mark(member, passes);
        }
        world.sleep(PROBE_EVERY).await;
    }
}

/// Judges every route that one NameServer gives.
async fn watch_routes(world: World, node: NodeId, nameserver: String, address: String) {
    let mut routes = Routes::new(world.env(node), std::slice::from_ref(&nameserver));
    loop {
        if let Some(route) = routes.route(TOPIC).await.ok().filter(|route| !names_only(route, &address)) {
            world.violated(Violation::new(ROUTED, format!("{nameserver} gives {route:?}")));
        }
        world.sleep(Duration::from_millis(200)).await;
    }
}

/// Whether a client can send to `address`, and knows no other.
fn names_only(route: &TopicRouteData, address: &str) -> bool {
    let ([broker], [queues]) = (&route.broker_datas[..], &route.queue_datas[..]) else { return false };
    broker.broker_addrs == [(0, address.to_owned())].into() && permission::is_writable(queues.perm)
}

#[cfg(test)]
mod tests {
    use metaq::proto::body::{BrokerData, QueueData};

    use super::*;

    #[test]
    fn a_route_must_be_writable_and_have_only_the_service_address() {
        let passes = |addresses: &[(i64, &str)], perm| {
            let broker_addrs = addresses.iter().map(|(id, address)| (*id, address.to_string())).collect();
            let broker_datas = vec![BrokerData { broker_addrs, ..BrokerData::default() }];
            let queue_datas = vec![QueueData { perm, ..QueueData::default() }];
            names_only(&TopicRouteData { broker_datas, queue_datas, ..TopicRouteData::default() }, "lb")
        };
        assert!(passes(&[(0, "lb")], 6));
        assert!(!passes(&[(0, "lb")], 4) && !passes(&[(0, "a")], 6) && !passes(&[(0, "lb"), (1, "a")], 6));
    }
}
