//! A master without a written `brokerRole` gets its first slaves, and loses them.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::SyncFlush;
use metaq::proto::remoting::response::{FLUSH_SLAVE_TIMEOUT, SLAVE_NOT_AVAILABLE, SUCCESS};

use crate::checkers::Violation;
use crate::client::requests::SendMessage;
use crate::cluster::Cluster;
use crate::history::{Event, Queue};
use crate::kit::replication::calm::{REJOINED, all_caught_up, becomes, configure};
use crate::kit::replication::slaves::{
    call, end_in_sync, in_sync, make_group, nothing_lost, promote_newest, replication_at, started,
};
use crate::payload::body_of;
use crate::plan::{Plan, broker_name};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};

pub const DEFAULT_ROLE: Scenario = Scenario {
    name: "default_role",
    mark: "a master began to wait for its first slave",
    story: "a master with the default role gets slaves; it waits for them from then on, through restarts and a promotion, \
            until an operator makes it an ASYNC_MASTER",
    draft: |d| {
        d.lan().slaves(1..=2).flush(&[SyncFlush]).set("brokerRole", "MASTER").set("slaveTimeout", 500);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const WAITS: &str = "a master waits for slaves once it has had one in sync";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut random = world.random("default role");
    let mut cluster = Cluster::start(&world, &plan).await;
    cluster.members().into_iter().for_each(|node| world.disk(node).make_steady());
    kill_slaves(&cluster);
    make_group(&cluster).await?;
    restart_master(&cluster, &mut random).await;
    responds(&cluster, SUCCESS).await?;

    bring_slaves_back(&cluster).await?;
    needs(&cluster, 2).await?;
    cluster.quorum().set_needed(2);
    responds(&cluster, SUCCESS).await?;

    if random.chance(500) {
        lose_master(&mut cluster).await?;
    } else {
        lose_slaves(&cluster, &mut random).await?;
    }
    end_in_sync(&cluster, &plan).await?;
    nothing_lost(&world.history().events())
}

/// The slaves hang, and the master's disk is lost.
async fn lose_master(cluster: &mut Cluster) -> Verdict {
    let world = cluster.world.clone();
    in_sync(cluster).await?;
    cluster.slaves.iter().for_each(|slave| world.pause(slave.node));
    responds(cluster, FLUSH_SLAVE_TIMEOUT).await?;
    let master = cluster.brokers[0];
    world.kill(master);
    world.disk(master).wipe();
    cluster.slaves.iter().for_each(|slave| world.resume_fully(slave.node));
    promote_newest(cluster).await?;
    needs(cluster, 2).await?;
    world.boot(master);
    Ok(())
}

/// The slaves are gone, and the operator takes the way out.
async fn lose_slaves(cluster: &Cluster, random: &mut Stream) -> Verdict {
    let master = cluster.brokers[0];
    kill_slaves(cluster);
    restart_master(cluster, random).await;
    responds(cluster, SLAVE_NOT_AVAILABLE).await?;

    cluster.quorum().set_needed(1);
    configure(cluster, master, "brokerRole=ASYNC_MASTER".to_owned()).await?;
    responds(cluster, SUCCESS).await?;
    bring_slaves_back(cluster).await?;
    responds(cluster, SUCCESS).await?;
    needs(cluster, 1).await?;
    configure(cluster, master, "brokerRole=MASTER".to_owned()).await?;
    needs(cluster, 2).await
}

fn kill_slaves(cluster: &Cluster) {
    cluster.slaves.iter().for_each(|slave| cluster.world.kill(slave.node));
}

async fn bring_slaves_back(cluster: &Cluster) -> Verdict {
    cluster.slaves.iter().for_each(|slave| cluster.world.boot(slave.node));
    all_caught_up(cluster, 2 * REJOINED).await
}

async fn restart_master(cluster: &Cluster, random: &mut Stream) {
    let master = cluster.brokers[0];
    if random.chance(700) {
        cluster.world.power_cut(master);
    } else {
        cluster.world.kill(master);
    }
    cluster.world.boot(master);
    started(cluster, master).await;
}

async fn needs(cluster: &Cluster, replicas: i32) -> Verdict {
    let needed = || async { replication_at(cluster, cluster.brokers[0]).await?.nodes_needed };
    let what = "the number of replicas that sends wait for";
    becomes(cluster, (WAITS, what), Duration::ZERO, Some(replicas), needed).await
}

/// Sends a message to the master, and checks the code of its response.
async fn responds(cluster: &Cluster, expected: i32) -> Verdict {
    let world = &cluster.world;
    let message = world.next_message();
    let send = SendMessage { template: "", template_queues: 0, ..SendMessage::new(TOPIC, 0) };
    world.history().add(cluster.admin, Event::Sending(message));
    let answer = call(cluster, cluster.brokers[0], send.command(body_of(message, 20))).await;
    let code = answer.as_ref().map(|answer| answer.code);

    let stored = answer.filter(|answer| answer.code == SUCCESS);
    let offset = stored.and_then(|answer| answer.ext("queueOffset")?.parse().ok());
    let acknowledged = |offset| Event::Acknowledged(message, (Queue::new(&broker_name(0), TOPIC, 0), offset));
    world.history().add(cluster.admin, offset.map_or(Event::Unknown(message), acknowledged));
    if code == Some(expected) {
        Ok(())
    } else {
        Err(Violation::new(WAITS, format!("a send got {code:?}, not {expected}")))
    }
}
