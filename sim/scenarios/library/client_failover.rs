//! A producer of the client library loses one of two brokers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::client::{Message, MessageQueue, Producer, Sent};

use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::{Fault, NetFault, ProcessFault};
use crate::kit::exact::at_step;
use crate::kit::library::client_in;
use crate::kit::library::converge::until;
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::{QUEUES, TOPIC};
use crate::world::{Verdict, World};

/// Choice of queues and retries.
pub const FAILOVER: Scenario = Scenario {
    name: "client_failover",
    mark: "a send was retried at the other broker",
    story: "one of two brokers dies, hangs or is cut off; no send fails, the broker is avoided, and it is used again later",
    draft: |d| {
        let machine = "broker-0".to_owned();
        let us = AWAY.as_micros() as u64;
        let fault = match d.plan().seed % 4 {
            0 => Fault::Process(ProcessFault::Pause { machine, for_us: us }),
            1 => Fault::Process(ProcessFault::Kill { machine, down_us: us }),
            2 => Fault::Process(ProcessFault::PowerCut { machine, down_us: us }),
            _ => Fault::Net(NetFault::Cut { a: machine, b: "admin".to_owned(), for_us: us }),
        };
        d.lan().nameservers(1..=2).brokers(2..=2).push(0, at_step(STEP, 1), fault);
        let kill = ProcessFault::Kill { machine: "broker-1".to_owned(), down_us: 20_000 };
        d.push(0, at_step(IN_FLIGHT, 1), Fault::Process(kill));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const STEP: &str = "the producer has used all queues";
const IN_FLIGHT: &str = "a send to a given queue is in flight";
/// Sends get one registration period and 51 s to return to a broker that is back.
const SPREAD: &str = "sends are spread evenly over the queues";
/// One attempt may fail.
const FAILS_OVER: &str = "a send goes to another broker when one fails";
const FIXED: &str = "a send to a given queue goes nowhere else and is not repeated in doubt";
const AWAY: Duration = Duration::from_secs(15);
/// The client fetches its routes this often.
const UPKEEP: Duration = Duration::from_secs(30);

async fn send(producer: &Producer) -> Result<Sent, Violation> {
    producer.send(Message::new(TOPIC, "a")).await.map_err(|error| Violation::new(FAILS_OVER, format!("{error:?}")))
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    // A slow fsync would make the producer avoid a healthy broker.
    cluster.brokers.iter().for_each(|broker| world.disk(*broker).make_steady());
    let bounds = Bounds::of(&plan);
    routes_are_true(&cluster, bounds.registered).await?;
    begin_faults(&world, &plan);
    let client = client_in(&world.env(cluster.admin), &cluster.nameserver_addresses().join(";"));
    let producer = client.producer("producers").start().expect("the only one");

    let mut counts: BTreeMap<MessageQueue, u32> = BTreeMap::new();
    for _ in 0..4 * QUEUES {
        *counts.entry(send(&producer).await?.queue).or_default() += 1;
    }
    if counts.values().any(|count| *count != 2) {
        return Err(Violation::new(SPREAD, format!("{} sends went to {counts:?}", 4 * QUEUES)));
    }

    world.step(STEP);
    world.sleep(Duration::from_millis(1)).await;
    let mut failed = Vec::new();
    for _ in 0..4 * QUEUES {
        failed.extend(send(&producer).await?.failed_attempts);
        world.sleep(Duration::from_millis(100)).await;
    }
    sometimes!(!failed.is_empty(), "a send was retried at the other broker");
    // After one failure a broker is avoided for 10 s.
    if failed.len() > 1 {
        return Err(Violation::new(FAILS_OVER, format!("a broker that had just failed was tried again: {failed:?}")));
    }
    send_to(&producer, "broker-0").await?;

    world.sleep(AWAY).await;
    until(&world, bounds.registered + UPKEEP, async || match &*send(&producer).await?.queue.broker_name {
        "broker-0" => Ok(()),
        _ => Err(Violation::new(SPREAD, "broker-0 is back and gets no message")),
    })
    .await?;
    let step = world.sleep(Duration::from_micros(20)).map(|()| world.step(IN_FLIGHT));
    join(send_to(&producer, "broker-1"), step).await.0
}

/// Sends to the first queue of a broker that may fail.
async fn send_to(producer: &Producer, broker: &str) -> Verdict {
    let queue = MessageQueue { topic: TOPIC.to_owned(), broker_name: broker.to_owned(), queue_id: 0 };
    let result = producer.send_to(Message::new(TOPIC, "b"), &queue).await;
    let repeated = match &result {
        Ok(sent) => &sent.failed_attempts[..],
        Err(error) => error.attempts.split_last().map_or(&[][..], |(_, before)| before),
    };
    let is_elsewhere = result.as_ref().is_ok_and(|sent| sent.queue != queue);
    if is_elsewhere || repeated.iter().any(|attempt| attempt.error.outcome_unknown()) {
        return Err(Violation::new(FIXED, format!("a send to {queue:?} ended with {result:?}")));
    }
    Ok(())
}
