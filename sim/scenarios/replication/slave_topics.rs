//! Topics that are deleted and made again while slaves are behind: what slaves show is what their master shows.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};

use crate::bounds::Bounds;
use crate::checkers::{Violation, acknowledged_kept};
use crate::client::requests::{self, Pull};
use crate::client::{Producer, Remote};
use crate::cluster::Cluster;
use crate::commit_log::log_length;
use crate::history::{Event, Queue};
use crate::kit::draws::trouble;
use crate::kit::replication::slaves::{COPIED, begin_in_sync, promote_newest};
use crate::kit::script::{MASTER, Script, at_step, hold_log, kill, stop};
use crate::payload::message_of;
use crate::plan::{Plan, Send};
use crate::random::Stream;
use crate::replicas::logs_become_equal;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::{BROKER_PORT, HA_PORT};
use crate::world::{NodeId, Verdict, World};

/// Deleted and made again, at once or a while later.
pub const AGAIN: Scenario = Scenario {
    name: "slave_topics_again",
    mark: "a topic was made again and slaves showed the same",
    story: "a topic is deleted and made again while slaves are behind, cut off and restarted; slaves show the messages that \
            their master shows, no old ones and all new ones",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush, FlushDiskType::AsyncFlush]).rest(15_000);
        d.set("slaveReadEnable", true).own_clients(&[], 12).fault(0..=3, "trouble", trouble);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// The deletion lies beyond the end of the promoted log, among positions that are given out again.
pub const PROMOTED: Scenario = Scenario {
    name: "promotion_topic_again",
    mark: "a slave was promoted that lacked the log of a deleted topic",
    story: "a slave hears that a topic was deleted, but gets no more of the log, and is promoted; what the new topic of that \
            name is sent then is shown by the other slave too, and kept over a crash",
    draft: |d| {
        d.slaves(1..=2).set("slaveReadEnable", true);
        at_step(d, "slaves follow", 1, 0, hold_log());
        at_step(d, "the topic is deleted", 1, d.random("master").below(20_000_000), kill(MASTER));
        // What was written for the old master must not keep the other slave from the new one.
        if d.random("pinned").below(2) == 0 {
            d.set("haMasterAddress", format!("broker-0:{HA_PORT}"));
        }
    },
    play: |world, plan| promoted(world, plan).boxed_local(),
};

const TOPIC: &str = "again";
const QUEUES: u32 = 4;
const SAME: &str = "slaves show what their master shows";
/// Several faults of 40 s may follow each other.
const RETRY_TIMEOUT: Duration = Duration::from_secs(180);
const LIMIT: Duration = Duration::from_secs(2);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let bounds = Bounds::of(&plan);
    let mut random = world.random("topics");
    routes_are_true(&cluster, bounds.registered).await?;
    begin_faults(&world, &plan);
    let end = world.now() + plan.faults_end().max(Duration::from_millis(plan.rest_ms));
    while world.now() < end {
        make(&cluster).await?;
        send_some(&cluster, &mut random).await;
        let quiet = *random.pick(&[1, 500, 5_000]);
        world.sleep(Duration::from_millis(random.below(quiet))).await;
        delete(&cluster).await?;
        let gone = *random.pick(&[1, 1, 1_500]);
        world.sleep(Duration::from_millis(random.below(gone))).await;
    }
    make(&cluster).await?;
    send_some(&cluster, &mut random).await;
    crate::faults::heal(&world);
    routes_are_true(&cluster, bounds.registered).await?;
    logs_become_equal(&cluster, COPIED).await?;
    shows_the_same(&cluster).await?;
    sometimes!("a topic was made again and slaves showed the same");
    // What a start makes of it is the same again.
    for slave in &cluster.slaves {
        world.power_cut(slave.node);
        world.boot(slave.node);
    }
    shows_the_same(&cluster).await
}

async fn promoted(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("topics");
    let master = cluster.brokers[0];
    let mut script = Script::begin(&world, &plan);
    script.step("slaves follow", &[(MASTER, master)]).await;
    make(&cluster).await?;
    send_some(&cluster, &mut random).await;
    delete(&cluster).await?;
    script.step("the topic is deleted", &[(MASTER, master)]).await;
    promote_newest(&mut cluster).await?;
    stop(&world, master);
    let lacks = log_length(&world, cluster.brokers[0]) < log_length(&world, master);
    sometimes!(lacks, "a slave was promoted that lacked the log of a deleted topic");
    let since = world.now();
    let registered = Bounds::of(&plan).registered;
    let slave = cluster.brokers[0];
    cluster.slaves.retain(|other| other.node != master);
    make(&cluster).await?;
    send_some(&cluster, &mut random).await;
    shows_the_same(&cluster).await?;
    world.power_cut(slave);
    world.boot(slave);
    world.sleep(registered).await;
    for id in 0..QUEUES {
        let queue = Queue::new(&cluster.broker_name(0), TOPIC, id);
        for (offset, message) in shown(&cluster, slave, TOPIC, id).await.unwrap_or_default() {
            world.history().add(cluster.admin, Event::Found(message, (queue.clone(), offset)));
        }
    }
    let later = world.history().timed().into_iter().filter(|(at, _)| *at >= since);
    acknowledged_kept(&later.map(|(_, event)| event).collect::<Vec<_>>())
}

async fn make(cluster: &Cluster) -> Verdict {
    insist(cluster, requests::make_topic(TOPIC, QUEUES)).await
}

async fn delete(cluster: &Cluster) -> Verdict {
    insist(cluster, requests::delete_topic(TOPIC)).await?;
    cluster.world.history().add(cluster.admin, Event::MayLose);
    Ok(())
}

/// Asks the master until it answers, which may take as long as faults last. One that has carried it out already may refuse.
async fn insist(cluster: &Cluster, command: Command) -> Verdict {
    let world = &cluster.world;
    let address = format!("{}:{BROKER_PORT}", world.ip(cluster.brokers[0]));
    let deadline = world.now() + RETRY_TIMEOUT;
    let call = async || Remote::new(world.env(cluster.admin), address.as_str()).call(command.clone(), LIMIT).await;
    // A topic is not created while an earlier request still deletes it.
    while !call().await.is_ok_and(|answer| answer.code != response::SYSTEM_BUSY) {
        if world.now() > deadline {
            return Err(Violation::new("a broker starts", "it does not answer"));
        }
        world.sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

/// A few messages, to some of the queues.
async fn send_some(cluster: &Cluster, random: &mut Stream) {
    let world = &cluster.world;
    let nameservers = cluster.nameserver_addresses();
    let broker = cluster.broker_name(0);
    let mut producer = Producer::new(world.clone(), cluster.admin, &nameservers, TOPIC).only_to(&broker);
    let queues = random.between(1, u64::from(QUEUES));
    for _ in 0..random.below(12) {
        let message = world.next_message();
        let queue = random.below(queues) as u32;
        producer.send(&Send { message, bytes: 20, queue, ..Send::default() }).await;
    }
}

async fn shows_the_same(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let deadline = world.now() + COPIED;
    for slave in &cluster.slaves {
        for id in 0..QUEUES {
            loop {
                let master = shown(cluster, cluster.brokers[slave.broker], TOPIC, id).await;
                let copy = shown(cluster, slave.node, TOPIC, id).await;
                if master.is_some() && master == copy {
                    break;
                }
                if world.now() > deadline {
                    let finding =
                        format!("queue {id}: {} shows {copy:?}, its master {master:?}", world.name(slave.node));
                    return Err(Violation::new(SAME, finding));
                }
                world.sleep(Duration::from_millis(500)).await;
            }
        }
    }
    Ok(())
}

/// Offsets and messages of a queue as one broker shows them; `None` if it does not answer.
pub(crate) async fn shown(cluster: &Cluster, node: NodeId, topic: &str, id: u32) -> Option<Vec<(u64, u64)>> {
    let address = format!("{}:{BROKER_PORT}", cluster.world.ip(node));
    let mut remote = Remote::new(cluster.world.env(cluster.admin), address);
    let mut found = Vec::new();
    let mut next = remote.call(requests::min_offset(topic, id), LIMIT).await.ok()?.ext("offset")?.parse().ok()?;
    loop {
        let pull = Pull::new("auditors", topic, id, next).command();
        let answer = remote.call(pull, LIMIT).await.ok()?;
        match answer.code {
            response::SUCCESS => {}
            response::PULL_NOT_FOUND => return Some(found),
            response::PULL_RETRY_IMMEDIATELY | response::PULL_OFFSET_MOVED => {}
            _ => return None,
        }
        for record in iterate(&answer.body, BodyCrc::Verify) {
            let record = record.ok()?;
            found.push((record.queue_offset().0, message_of(&record).ok()?));
        }
        let after = answer.ext("nextBeginOffset")?.parse().ok()?;
        if after == next {
            return Some(found);
        }
        next = after;
    }
}
