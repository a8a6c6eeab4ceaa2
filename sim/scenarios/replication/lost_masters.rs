//! Masters that come back with less than they had: their disk is an old one, or another's.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::{BrokerRole, FlushDiskType};

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::commit_log::log_length;
use crate::kit::replication::settings;
use crate::kit::replication::slaves::{COPIED, WORKING, begin_in_sync, end_without_loss, promote_newest, started};
use crate::kit::script::{HELD_US, MASTER, Script, at_step, power_cut};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::workload::Workload;
use crate::world::{Verdict, World};

/// Disks of a master and of a slave that was away for a while are swapped.
pub const SWAPPED: Scenario = Scenario {
    name: "disk_swap",
    mark: "a master came back with less than a slave has",
    story: "a slave that was away for a while and its master get each other's disk; what the other slave has confirmed is not \
            given away: the master takes no messages, the slave is promoted, and nothing acknowledged is lost",
    draft: |d| {
        d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 60..=140, &[100]);
        d.set("slaveReadEnable", true);
        let mut random = d.random("role");
        if random.below(2) == 0 {
            d.set("brokerRole", "SYNC_MASTER").set("inSyncReplicas", 2);
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// How long a fenced master is watched before somebody does something about it.
const WATCHED_MS: u64 = 8_000;

/// The master's power is cut, and it has lost what was not synced.
pub const CUT: Scenario = Scenario {
    name: "master_cut_unsynced",
    mark: "a master lost in a power cut what a slave has",
    story: "SYNC_MASTER, ASYNC_FLUSH: the power of the master or of a slave is cut; a master that has less than a slave then \
            takes no messages, the slave is promoted, and nothing acknowledged is lost",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::AsyncFlush]).consumer(GROUP, 0).producers(1..=1, 100..=140, &[200]);
        settings::any_quorum(d);
        d.draw("flushIntervalCommitLog", &[2_000, 4_000]);
        let mut random = d.random("cut");
        for nth in 1..=CUTS {
            let slave = random.pick(&d.plan().roster().slaves).clone();
            let victim = if random.chance(800) { MASTER } else { &slave };
            at_step(d, WORKING, nth, random.between(300_000, 2_000_000), power_cut(victim, HELD_US));
        }
    },
    play: |world, plan| cut(world, plan).boxed_local(),
};

/// The power is cut so many times, or until the master has lost something.
const CUTS: u32 = 4;

async fn cut(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("cut");
    let workload = Workload::start(&cluster, &plan);
    let members = cluster.members();
    let master = cluster.brokers[0];
    let mut script = Script::begin(&world, &plan);
    for _ in 0..CUTS {
        script.step(WORKING, &[(MASTER, master)]).await;
        let is_down = !world.is_alive(master);
        // Slaves have what the master had sent.
        world.sleep(Duration::from_millis(random.below(1_500))).await;
        let most = members.iter().map(|node| log_length(&world, *node)).max();
        let copied = || cluster.slaves.iter().map(|slave| log_length(&world, slave.node)).max();
        let before = copied();
        members.iter().for_each(|node| world.boot(*node));
        // What the start keeps counts: it takes away records that a power cut tore where no checksum covers them.
        let lost = is_down && {
            started(&cluster, master).await;
            Some(log_length(&world, master)) < most
        };
        sometimes!(lost, "a master lost in a power cut what a slave has");
        if lost {
            world.sleep(Duration::from_millis(random.below(WATCHED_MS))).await;
            // The master may have acknowledged what it had no time to call confirmed.
            if copied() < before {
                return Err(Violation::new(
                    "acknowledged messages are kept",
                    "a slave gave up what its master has lost",
                ));
            }
            promote_newest(&mut cluster).await?;
            world.kill(master);
            world.boot(master);
            break;
        }
        // One power cut at a time: ASYNC_FLUSH promises nothing if all replicas lose their page caches.
        slaves_catch_up(&cluster).await;
    }
    workload.finished().await;
    end_without_loss(&cluster, &plan).await
}

/// Waits until the restarted machine has again what its power cut took.
async fn slaves_catch_up(cluster: &Cluster) {
    let world = &cluster.world;
    let had = log_length(world, cluster.brokers[0]);
    let deadline = world.now() + COPIED;
    while cluster.slaves.iter().any(|slave| log_length(world, slave.node) < had) && world.now() < deadline {
        world.sleep(Duration::from_millis(500)).await;
    }
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("disks");
    let workload = Workload::start(&cluster, &plan);
    let moment = |random: &mut Stream| Duration::from_micros(random.below(plan.workload_us() / 2 + 1));
    world.sleep(moment(&mut random)).await;
    let master = cluster.brokers[0];
    let old = cluster.slaves[random.below(2) as usize];
    let rest = cluster.slaves.iter().copied().find(|slave| slave.node != old.node).expect("there are two");
    world.kill(old.node);
    world.sleep(moment(&mut random)).await;
    match random.below(2) {
        0 => world.kill(master),
        _ => world.power_cut(master),
    }
    // The slave that stayed has all that it was told is confirmed.
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    let most = log_length(&world, rest.node).max(log_length(&world, master));
    let lost = log_length(&world, old.node) < most;
    sometimes!(lost, "a master came back with less than a slave has");
    world.disk(master).swap_with(&world.disk(old.node));
    world.boot(old.node);
    if cluster.config.broker_role == BrokerRole::AsyncMaster {
        // What no slave has yet is on that disk alone.
        world.sleep(Duration::from_secs(5)).await;
    }
    started(&cluster, master).await;
    world.sleep(Duration::from_millis(random.below(WATCHED_MS))).await;
    if lost {
        promote_newest(&mut cluster).await?;
        world.sleep(Duration::from_millis(random.below(WATCHED_MS))).await;
        world.kill(master);
        world.boot(master);
    }
    workload.finished().await;
    end_without_loss(&cluster, &plan).await
}
