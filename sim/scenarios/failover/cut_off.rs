//! Nodes that clients reach and their peers do not, and masters that go silent under a forwarded call.

use std::cell::RefCell;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, join_all, select, try_join_all, try_join3};
use metaq::proto::remoting::response;

use super::caller::{Caller, TOPIC, make_topic, send};
use super::drafts::cluster;
use super::sticky::{POLL_EVERY, Producer, RECEIVE_LIMIT, SEND_LIMIT, Sdk};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::draft::Draft;
use crate::net::LinkState;
use crate::payload::body_of;
use crate::plan::{Layout, Plan};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::GRPC_PORT;
use crate::world::{NodeId, Verdict, World};

/// Only `failover_cut_off` and `failover_only_controllers` check this and the next promise.
pub(crate) const SENT_ON: &str = "a node that is cut off sends its clients on";
const SERVES: &str = "a group that works serves all clients, also without controllers";
/// Only `failover_forwarded` checks it.
pub(crate) const ENDS: &str = "a forwarded call ends when its master is replaced";

/// Only `failover_no_wait` checks it.
pub(crate) const OPERATORS_CHOICE: &str = "no property of a message spares it the wait for the in-sync set";

/// Made after the cut, so a NameServer that is cut off from the master never hears of it.
const LATE_TOPIC: &str = "late";
/// A node takes up to 10 s to conclude that it is cut off, and a busy client stays for 3 s more.
pub(super) const SENT_ON_WITHIN: Duration = Duration::from_secs(14);
/// Longer than any node waits before it sends clients on.
const HEADLESS_FOR: Duration = Duration::from_secs(10);
const LONG_POLL: Duration = Duration::from_secs(20);
const REST: Duration = Duration::from_millis(200);

pub const CUT_OFF: Scenario = Scenario {
    play: |world, plan| cut_off(world, plan).boxed_local(),
    ..Scenario::new("failover_cut_off", "clients stay with a master or slave that is cut off from its peers", |draft| {
        with_grpc(draft).apart = false;
    })
}
.reaches("the clients of a node that was cut off went on");

pub const NO_WAIT: Scenario = Scenario {
    play: |world, plan| no_wait(world, plan).boxed_local(),
    ..Scenario::new("failover_no_wait", "a producer sends with WAIT=false to a master that is cut off", |draft| {
        cluster(draft);
    })
}
.reaches("a send waited in spite of WAIT=false");

pub const ONLY_CONTROLLERS: Scenario = Scenario {
    play: |world, plan| only_controllers(world, plan).boxed_local(),
    ..Scenario::new("failover_only_controllers", "two controllers die; old and new clients are served", |draft| {
        with_grpc(draft).apart = true;
    })
}
.reaches("clients were served without a controller majority");

pub const FORWARDED: Scenario = Scenario {
    play: |world, plan| forwarded(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_forwarded",
        "a master goes silent while a slave and another group forward to it",
        |draft| {
            with_grpc(draft.brokers(2..=2));
        },
    )
}
.reaches("forwarded calls ended at an election");

pub(super) fn with_grpc(draft: &mut Draft) -> &mut Layout {
    let layout = cluster(draft).failover();
    layout.members.insert("grpcServerPort".to_owned(), GRPC_PORT.to_string());
    layout
}

async fn no_wait(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let request = || send(TOPIC, world.next_message(), &[("WAIT", "false")]);
    caller.insist(request()).await?;

    let master = caller.master();
    for (from, to) in caller.peers_of(master).into_iter().flat_map(|peer| [(master, peer), (peer, master)]) {
        world.shut_link(from, to, LinkState::Cut, "cut");
    }
    let mut producer = Remote::new(world.env(stage.clients.admin), stage.address(master));
    if producer.call(request(), SEND_LIMIT).await.is_ok_and(|answer| answer.code == response::SUCCESS) {
        return Err(Violation::new(OPERATORS_CHOICE, "a master that is cut off responded with SEND_OK"));
    }
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn cut_off(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let (mut producers, mut sdks) = clients(&stage);
    all_are_served(&world, &mut producers, &mut sdks).await?;

    let master = caller.master();
    let slave = a_slave(&stage);
    let (lonely, peers) = match world.random("cut").below(3) {
        0 => (master, caller.peers_of(master)),
        1 => (slave, caller.peers_of(slave)),
        _ => (slave, [master].into()),
    };
    for (from, to) in peers.into_iter().flat_map(|peer| [(lonely, peer), (peer, lonely)]) {
        world.shut_link(from, to, LinkState::Cut, "cut");
    }
    let sent_since = RefCell::new(Vec::new());
    let next_message = || {
        let message = world.next_message();
        sent_since.borrow_mut().push(body_of(message, 20));
        message
    };
    let produce = async |producer: &mut Producer| {
        for topic in [TOPIC, LATE_TOPIC] {
            while !producer.send(topic, next_message()).await {
                world.sleep(REST).await;
            }
        }
    };
    let consume = async |sdk: &mut Sdk| {
        // The receive comes first: a consumer that only waits has to be sent on too.
        let is_new = |body: &Vec<u8>| sent_since.borrow().contains(body);
        while !sdk.receive(LONG_POLL).await.is_some_and(|bodies| bodies.iter().any(is_new)) {
            world.sleep(REST).await;
        }
        while !sdk.send(next_message(), SEND_LIMIT).await {
            world.sleep(REST).await;
        }
    };
    let limit = SENT_ON_WITHIN + POLL_EVERY;
    let producing = within(&world, limit, SENT_ON, "a remoting producer", join_all(producers.iter_mut().map(&produce)));
    let consuming = within(&world, limit, SENT_ON, "a gRPC client", join_all(sdks.iter_mut().map(&consume)));
    try_join3(caller.insist(make_topic(LATE_TOPIC)), producing, consuming).await?;
    sometimes!("the clients of a node that was cut off went on");

    stage.heal(&workload).await?;
    // A member looks once in each `brokerHeartbeatInterval` whether it is still cut off.
    world.sleep(Duration::from_secs(1)).await;
    let mut returning = Sdk::new(&stage, "returning", &[lonely]);
    all_are_served(&world, &mut [], std::slice::from_mut(&mut returning)).await?;
    stage.judge(&workload).await
}

async fn only_controllers(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, _) = start(&world, &plan).await?;
    let workload = stage.begin();
    let (mut producers, mut sdks) = clients(&stage);
    let lost = &stage.controllers[1..];
    let until = world.now() + HEADLESS_FOR;
    lost.iter().for_each(|node| world.kill(*node));
    while world.now() < until {
        producers[0] = Producer::new(&stage, 0);
        all_are_served(&world, &mut producers, &mut sdks).await?;
        world.sleep(Duration::from_secs(1)).await;
    }
    sometimes!("clients were served without a controller majority");
    lost.iter().for_each(|node| world.boot(*node));
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn forwarded(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let master = caller.master();
    // A member learns of the election from the controllers, another group from the routes.
    let ports = [(a_slave(&stage), Duration::from_secs(1)), (stage.members[1][0], Duration::from_secs(5))];
    let mut pairs = ports.map(|(port, _)| [0, 1].map(|n| Sdk::new(&stage, &format!("sdk-{}-{n}", port.0), &[port])));
    all_are_served(&world, &mut [], pairs.as_flattened_mut()).await?;

    let forward = async |([consumer, producer], (_, limit)): (&mut [Sdk; 2], (NodeId, Duration))| {
        while consumer.receive(Duration::ZERO).await.is_some_and(|bodies| !bodies.is_empty()) {}
        let send = async {
            world.sleep(2 * REST).await;
            producer.send(world.next_message(), RECEIVE_LIMIT).await
        };
        let mut calls = pin!(futures::future::join(consumer.receive(LONG_POLL), send));
        let (received, _) = match select(&mut calls, pin!(caller.await_successor(master))).await {
            Either::Left((ended, _)) => ended,
            Either::Right((elected, calls)) => {
                elected?;
                within(&world, limit, ENDS, "a receive or send", calls).await?
            }
        };
        received.map(drop).ok_or_else(|| Violation::new(ENDS, "a receive ended with an error, so its consumer pauses"))
    };
    let cut_power = world.sleep(REST).map(|()| world.power_cut(master));
    futures::future::join(try_join_all(pairs.iter_mut().zip(ports).map(&forward)), cut_power).await.0?;
    all_are_served(&world, &mut [], pairs.as_flattened_mut()).await?;
    sometimes!("forwarded calls ended at an election");

    world.boot(master);
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// With steady disks: a slow fsync would fail sends by itself.
pub(super) async fn start(world: &World, plan: &Arc<Plan>) -> Result<(Stage, Caller), Violation> {
    let stage = Stage::start(world, plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    let caller = Caller::start(&stage).await?;
    Ok((stage, caller))
}

pub(super) fn a_slave(stage: &Stage) -> NodeId {
    let slave = stage.members[0].iter().find(|node| Some(**node) != stage.master(0));
    *slave.expect("a group has three members")
}

/// A producer that begins at each NameServer, and a gRPC client that begins at each member.
fn clients(stage: &Stage) -> (Vec<Producer>, Vec<Sdk>) {
    let members = &stage.members[0];
    let sdk = |first: usize| Sdk::new(stage, &format!("sdk-{first}"), &[&members[first..], &members[..first]].concat());
    (
        (0..stage.controllers.len()).map(|first| Producer::new(stage, first)).collect(),
        (0..members.len()).map(sdk).collect(),
    )
}

/// Each succeeds at its first attempt, and no gRPC client has ever lost a connection.
async fn all_are_served(world: &World, producers: &mut [Producer], sdks: &mut [Sdk]) -> Verdict {
    for (index, producer) in producers.iter_mut().enumerate() {
        if !producer.send(TOPIC, world.next_message()).await {
            return Err(Violation::new(SERVES, format!("a send of producer {index} failed")));
        }
    }
    for (index, sdk) in sdks.iter_mut().enumerate() {
        let is_served = sdk.send(world.next_message(), SEND_LIMIT).await && sdk.receive(Duration::ZERO).await.is_some();
        if !is_served || sdk.0.attempts > 1 {
            return Err(Violation::new(
                SERVES,
                format!("gRPC client {index} failed, at connection {}", sdk.0.attempts),
            ));
        }
    }
    Ok(())
}

pub(super) async fn within<T>(
    world: &World,
    limit: Duration,
    checker: &'static str,
    who: &str,
    work: impl Future<Output = T>,
) -> Result<T, Violation> {
    let stuck = || Violation::new(checker, format!("{who} is still stuck after {} s", limit.as_secs()));
    world.timeout(limit, work).await.ok_or_else(stuck)
}
