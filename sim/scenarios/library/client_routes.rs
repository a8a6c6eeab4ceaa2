//! Routes that change under clients of the library: a topic grows, a broker falls silent.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::{Client, Message, TopicConfig};
use metaq::config::broker::FlushDiskType::SyncFlush;

use crate::bounds::Bounds;
use crate::checkers::{Violation, everything_consumed};
use crate::cluster::Cluster;
use crate::faults::{Fault, ProcessFault};
use crate::history::Event;
use crate::kit::exact::at_step;
use crate::kit::library::client_in;
use crate::kit::library::converge::until;
use crate::kit::library::members::{Listening, Member, SETTLE};
use crate::kit::library::producers::produce;
use crate::kit::replication::slaves::{begin_in_sync, promote_newest};
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::{GROUP, QUEUES, TOPIC};
use crate::world::{Verdict, World};

/// Scenario 33.
pub const GROWS: Scenario = Scenario {
    name: "topic_grows",
    mark: "a promoted slave stored a message in a new queue",
    story: "SYNC_MASTER: a topic gets more queues under load, then a slave takes over; the new queues stay and are used, \
            and the group gets everything",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).set("brokerRole", "SYNC_MASTER");
        d.push(0, at_step(GROWN, 1), Fault::lost_for_good("broker-0".to_owned()));
    },
    play: |world, plan| grows(world, plan).boxed_local(),
};

pub const SILENT: Scenario = Scenario {
    name: "client_silent_broker",
    mark: "a silent broker expired",
    story: "a broker falls silent under a client with 20 topics; one period and one time-out after the NameServer has \
            forgotten it, it is in none of the client's routes",
    draft: |d| {
        d.nameservers(1..=1).brokers(2..=2);
        let pause = ProcessFault::Pause { machine: "broker-1".to_owned(), for_us: 300_000_000 };
        let at_us = d.random("silence").below(30_000_000);
        d.push(at_us, None, Fault::Process(pause));
    },
    play: |world, plan| a_silent_broker_leaves_all_routes_in_time(world, plan).boxed_local(),
};

const GROWN: &str = "the slaves have the new queues";
/// The client's period of 30 s, a heartbeat that is not answered, and the way of twenty questions.
const DROPPED_WITHIN: Duration = Duration::from_secs(36);

fn client(cluster: &Cluster) -> Client {
    client_in(&cluster.world.env(cluster.admin), &cluster.nameserver_addresses().join(";"))
}

fn failed(error: impl ToString) -> Violation {
    Violation::new("an administrator's request is carried out", error.to_string())
}

async fn grows(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("growth");
    begin_faults(&world, &plan);
    let mut member = Member::start(&world, &cluster, "member", &Listening::Concurrently(0));
    let sending = produce(&world, &cluster, "producer", 90, Duration::from_secs(2));
    world.sleep(Duration::from_millis(random.below(10_000))).await;
    let queues = QUEUES + random.between(1, 4) as u32;
    client(&cluster).admin().put_topic(&TopicConfig::new(TOPIC, queues as i32, 6)).await.map_err(failed)?;
    // Slaves have a change within a second or two.
    world.sleep(Duration::from_millis(random.between(2_000, 15_000))).await;
    world.step(GROWN);
    world.sleep(Duration::from_millis(1)).await;
    let is_lost = !world.is_alive(cluster.brokers[0]);
    if is_lost {
        promote_newest(&mut cluster).await?;
    }
    let before = world.history().events().len();
    sending.await.map_err(|_| Violation::new("clients live", "the producer was killed"))?;
    until(&world, SETTLE, async || everything_consumed(&world.history().events(), GROUP)).await?;
    member.stop(&world).await;
    let events = world.history().events();
    if !events[before..].iter().any(|event| matches!(event, Event::Acknowledged(_, (to, _)) if to.id == queues - 1)) {
        return Err(Violation::new("topics are kept", format!("the new master has no queue {}", queues - 1)));
    }
    sometimes!(is_lost, "a promoted slave stored a message in a new queue");
    Ok(())
}

/// The client gets 36 s to drop the silent broker.
async fn a_silent_broker_leaves_all_routes_in_time(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    routes_are_true(&cluster, Bounds::of(&plan).registered).await?;
    let client = client(&cluster);
    let topics = (0..20).map(|number| format!("topic-{number}"));
    let producer = client.producer("producers").start().expect("the only one");
    for topic in topics.clone() {
        client.admin().create_topic(&topic, 1).await.map_err(failed)?;
        producer.send(Message::new(topic, "a")).await.map_err(failed)?;
    }
    begin_faults(&world, &plan);
    while cluster.brokers_known_to(0).await.is_none_or(|known| known.len() > 1) {
        if world.now() > world.began() + plan.faults_end() {
            return Ok(());
        }
        world.sleep(Duration::from_secs(1)).await;
    }
    world.sleep(DROPPED_WITHIN).await;
    for topic in topics {
        let queues = producer.queues(&topic).await.map_err(failed)?;
        if queues.iter().any(|queue| queue.broker_name == cluster.broker_name(1)) {
            return Err(Violation::new("routes become true", format!("the client still sends {topic} to {queues:?}")));
        }
    }
    Ok(())
}
