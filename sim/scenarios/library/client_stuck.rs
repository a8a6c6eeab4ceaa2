//! States in which a lone member could stay for ever, since no rebalance takes the queue away from it.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::remoting::{Command, request};

use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::faults::{Fault, ProcessFault};
use crate::history::Event;
use crate::kit::exact::at_step;
use crate::kit::library::converge::{admin_at, are_committed, converge, queues, send, until};
use crate::kit::library::members::{LISTENER_FAILS, Listening, Member};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::stage::begin_faults;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};
use crate::{sometimes, triggers};

/// A hand-back that fails.
pub const HAND_BACK: Scenario = Scenario {
    name: "client_hand_back_fails",
    mark: "a message could not be handed back",
    story: "the broker dies as a listener fails; the member keeps the message and tries again until it is consumed",
    draft: |d| {
        let kill = ProcessFault::Kill { machine: "broker-0".to_owned(), down_us: d.random("down").below(8_000_000) };
        d.push(0, at_step(LISTENER_FAILS, 1), Fault::Process(kill));
    },
    play: |world, plan| hand_back(world, plan).boxed_local(),
};

/// An offset whose message is deleted.
pub const EXPIRED: Scenario = Scenario {
    name: "client_expired",
    mark: "a group began below the first message of its queue",
    story: "a new group begins at offset 0 of a queue whose first messages are deleted; it gets exactly the rest",
    draft: |d| {
        d.lan().set("fileReservedTime", 0).set("mappedFileSizeCommitLog", 16_384).set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| expired(world, plan).boxed_local(),
};

/// A member may replace its consumer within this time, which would be a rebalance.
const SETTLED: Duration = Duration::from_secs(25);

async fn hand_back(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    Member::start(&world, &cluster, "member", &Listening::Concurrently(700));
    world.sleep(SETTLED).await;
    begin_faults(&world, &plan);
    for (broker, queue) in queues(&cluster) {
        // The broker may be dead by now.
        let _ = send(&cluster, broker, queue).await;
    }
    world.sleep(Duration::from_secs(5)).await;
    triggers::end(&world).await;
    converge(&cluster, 1).await
}

async fn expired(world: World, plan: Arc<Plan>) -> Verdict {
    // More than one segment holds.
    const COUNT: u64 = 110;
    let cluster = Cluster::start(&world, &plan).await;
    let mut admin = admin_at(&cluster, 0);
    for _ in 0..COUNT {
        admin.send(0, world.next_message(), "a").await?;
    }
    admin.ask(Command::request(request::DELETE_EXPIRED_COMMITLOG)).await?;
    world.sleep(SETTLED).await;
    let answer = admin.ask(requests::min_offset(TOPIC, 0)).await?;
    let first: u64 = answer.ext("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0);
    sometimes!(first > 0, "a group began below the first message of its queue");
    Member::start(&world, &cluster, "member", &Listening::ConsumedAtStart);
    until(&world, SETTLED * 2, async || are_committed(&cluster).await).await?;
    let offset = |event: &Event| match event {
        Event::Consumed(_, _, (_, offset)) => Some(*offset),
        _ => None,
    };
    let consumed: Vec<u64> = world.history().events().iter().filter_map(offset).collect();
    match (first..COUNT).find(|offset| !consumed.contains(offset)) {
        Some(missing) => {
            let finding = format!("queue 0 holds the offsets {first} to {COUNT}, and {missing} never came");
            Err(Violation::new("a group consumes everything", finding))
        }
        None => Ok(()),
    }
}
