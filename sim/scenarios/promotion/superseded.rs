//! An old master that is there while a slave takes its place, or whose consumers were ahead of that slave.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;

use super::one_master::{send_once, OneMaster};
use crate::checkers::{acknowledged_kept, all_delivered, messages_intact};
use crate::cluster::{GROUP, HA_PORT};
use crate::history::{Event, Timed};
use crate::net::{Barred, LinkState};
use crate::plan::Plan;
use crate::scenarios::replication::lost_masters::started;
use crate::scenarios::replication::slaves::{begin_in_sync, end_well, promote_newest};
use crate::scenarios::{Scenario, Verdict};
use crate::workload::Workload;
use crate::world::World;

/// It is told, or asks.
pub const SUPERSEDED: Scenario = Scenario {
    name: "superseded_master",
    mark: "",
    story: "ASYNC_MASTER: a slave is promoted while the master starts again, or goes on without its NameServers; what anybody \
            acknowledges that is sent from then on is kept",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).producers(1..=2, 400..=600, &[20]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Nobody has changed its settings.
pub const RETURNS: Scenario = Scenario {
    name: "superseded_master_returns",
    mark: "",
    story: "ASYNC_MASTER: the old master starts as one during or after a slow promotion, also when the new one has forgotten \
            it; it takes no message",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).producers(1..=2, 100..=200, &[200]);
    },
    play: |world, plan| returns(world, plan).boxed_local(),
};

/// Offsets reach a slave on another way than the log.
pub const CONSUMED: Scenario = Scenario {
    name: "promotion_behind_group",
    mark: "",
    story: "ASYNC_MASTER: a slave is promoted that has a group's offsets, but not all that the group has consumed; the group \
            gets everything that is sent from then on",
    draft: |d| {
        d.slaves(1..=1).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=1, 200..=300, &[400]);
    },
    play: |world, plan| consumed(world, plan).boxed_local(),
};

async fn returns(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("superseded"));
    let workload = Workload::start(&cluster, &plan);
    world.sleep(Duration::from_micros(random.below(plan.workload_us() / 2 + 1))).await;
    let (master, watch) = (cluster.brokers[0], OneMaster::watch(&cluster));
    world.kill(master);
    let during = random.chance(500);
    if during {
        cluster.slaves.iter().for_each(|slave| world.disk(slave.node).stall(Duration::from_secs(3)));
        world.later(Duration::from_millis(random.below(2_500)), move |world| world.boot(master));
    }
    promote_newest(&mut cluster).await?;
    let promoted = world.now();
    if !during {
        world.kill(cluster.brokers[0]);
        started(&cluster, cluster.brokers[0]).await;
        world.sleep(Duration::from_millis(random.between(2_000, 4_000))).await;
        cluster.boot_once_as_master(master, 0);
    }
    started(&cluster, master).await;
    send_once(&cluster, master).await;
    workload.finished().await;
    drop(watch);
    world.kill(master);
    end_well(&cluster, &plan).await?;
    acknowledged_kept(&sent_since(&world, promoted))
}

async fn consumed(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("superseded"));
    let workload = Workload::start(&cluster, &plan);
    let master = cluster.brokers[0];
    world.sleep(Duration::from_millis(random.below(5_000))).await;
    world.network().bar_port(master, HA_PORT, Some(Barred::Refused));
    world.network().reset_connections(master, cluster.slaves[0].node);
    world.sleep(Duration::from_millis(random.between(12_000, 25_000))).await;
    // Producers are at the new master before the group is.
    let consumer = world.find(plan.clients[0].name()).expect("the plan's consumer");
    [master, consumer].into_iter().for_each(|node| world.kill(node));
    promote_newest(&mut cluster).await?;
    let promoted = world.now();
    world.later(Duration::from_millis(random.below(10_000)), move |world| world.boot(consumer));
    workload.finished().await;
    end_well(&cluster, &plan).await?;
    all_delivered(&sent_since(&world, promoted), &[GROUP])
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("superseded"));
    let workload = Workload::start(&cluster, &plan);
    world.sleep(Duration::from_micros(random.below(plan.workload_us() / 2 + 1))).await;
    let master = cluster.brokers[0];
    if random.chance(500) {
        for node in cluster.nameservers.clone() {
            world.shut_link(master, node, LinkState::Cut, "master not heard");
            world.shut_link(node, master, LinkState::Cut, "master not heard");
        }
    } else {
        world.kill(master);
        world.later(Duration::from_millis(random.below(1_500)), move |world| world.boot(master));
    }
    world.sleep(Duration::from_millis(random.below(1_500))).await;
    promote_newest(&mut cluster).await?;
    let promoted = world.now();
    workload.finished().await;
    world.kill(master);
    end_well(&cluster, &plan).await?;
    messages_intact(&world.history().events())?;
    acknowledged_kept(&sent_since(&world, promoted))
}

/// What the history says of messages that were sent at `since` or later.
fn sent_since(world: &World, since: Duration) -> Vec<Event> {
    let history = world.history().timed();
    let later = |(at, event): &Timed| match event {
        Event::Sending(message) if *at >= since => Some(*message),
        _ => None,
    };
    let later: BTreeSet<u64> = history.iter().filter_map(later).collect();
    let events = history.into_iter().map(|(_, event)| event);
    events.filter(|event| event.message().is_some_and(|it| later.contains(&it))).collect()
}
