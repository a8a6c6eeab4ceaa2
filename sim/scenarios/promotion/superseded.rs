//! An old master that is there while a slave takes its place, or whose consumers were ahead of that slave.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;

use crate::checkers::{acknowledged_kept, all_delivered, messages_intact};
use crate::faults::{DiskFault, Fault, ProcessFault};
use crate::history::{Event, Timed};
use crate::kit::replication::one_master::{OneMaster, send_once};
use crate::kit::replication::slaves::{PROMOTED, WORKING, begin_in_sync, end_well, promote_newest, started};
use crate::kit::script::{MASTER, Script, at_step, cut_from_master, hold_log, kill, stop};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::workload::Workload;
use crate::world::{Verdict, World};

/// It is told, or asks.
pub const SUPERSEDED: Scenario = Scenario {
    name: "superseded_master",
    mark: "the old master ran when its successor took messages",
    story: "ASYNC_MASTER: a slave is promoted while the master starts again, or goes on without its NameServers; what anybody \
            acknowledges that is sent from then on is kept",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).producers(1..=2, 150..=200, &[80]);
        let mut random = d.random("master");
        let delay_us = random.below(d.plan().workload_us() / 3 + 1);
        let faults = match random.chance(500) {
            true => d.plan().roster().nameservers.into_iter().map(cut_from_master).collect(),
            false => vec![Fault::Process(ProcessFault::Kill {
                machine: MASTER.to_owned(),
                down_us: random.below(1_500_000),
            })],
        };
        faults.into_iter().for_each(|fault| at_step(d, WORKING, 1, delay_us, fault));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Nobody has changed its settings.
pub const RETURNS: Scenario = Scenario {
    name: "superseded_master_returns",
    mark: "a master started behind another one's promotion",
    story: "ASYNC_MASTER: the old master starts as one during or after a slow promotion, also when the new one has forgotten \
            it; it takes no message",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).producers(1..=2, 50..=100, &[300]);
        let mut random = d.random("master");
        let delay_us = random.below(d.plan().workload_us() / 2 + 1);
        if random.chance(500) {
            // It starts again while stalled disks hold the promotion up.
            let down_us = random.between(200_000, 2_500_000);
            at_step(
                d,
                WORKING,
                1,
                delay_us,
                Fault::Process(ProcessFault::Kill { machine: MASTER.to_owned(), down_us }),
            );
            for machine in d.plan().roster().slaves {
                at_step(d, WORKING, 1, delay_us, Fault::Disk(DiskFault::Stall { machine, for_us: 3_000_000 }));
            }
        } else {
            // It starts when the new master has been restarted, and so no longer tells it.
            at_step(d, WORKING, 1, delay_us, kill(MASTER));
            at_step(d, PROMOTED, 1, 0, kill(MASTER));
        }
    },
    play: |world, plan| returns(world, plan).boxed_local(),
};

/// Offsets reach a slave on another way than the log.
pub const CONSUMED: Scenario = Scenario {
    name: "promotion_behind_group",
    mark: "a promoted slave lowered an offset",
    story: "ASYNC_MASTER: a slave is promoted that has a group's offsets, but not all that the group has consumed; the group \
            gets everything that is sent from then on",
    draft: |d| {
        d.slaves(1..=1).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=1, 100..=130, &[500]);
        let mut random = d.random("faults");
        let consumer = d.plan().clients[0].name().to_owned();
        let held_us = random.below(3_000_000);
        let lost_us = held_us + random.between(8_000_000, 14_000_000);
        at_step(d, WORKING, 1, held_us, hold_log());
        at_step(d, WORKING, 1, lost_us, kill(MASTER));
        // Producers are at the new master before the group is.
        let down_us = random.between(1_000_000, 10_000_000);
        at_step(d, WORKING, 1, lost_us, Fault::Process(ProcessFault::Kill { machine: consumer, down_us }));
    },
    play: |world, plan| consumed(world, plan).boxed_local(),
};

async fn returns(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("superseded");
    let workload = Workload::start(&cluster, &plan);
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    script.step(WORKING, &[(MASTER, master)]).await;
    let watch = OneMaster::watch(&cluster);
    promote_newest(&mut cluster).await?;
    let promoted = world.now();
    if script.step(PROMOTED, &[(MASTER, cluster.brokers[0])]).await {
        started(&cluster, cluster.brokers[0]).await;
        world.sleep(Duration::from_millis(random.between(2_000, 4_000))).await;
        stop(&world, master);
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
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let workload = Workload::start(&cluster, &plan);
    let master = cluster.brokers[0];
    Script::begin(&world, &plan).step(WORKING, &[(MASTER, master)]).await;
    promote_newest(&mut cluster).await?;
    let promoted = world.now();
    stop(&world, master);
    workload.finished().await;
    end_well(&cluster, &plan).await?;
    all_delivered(&sent_since(&world, promoted), &[GROUP])
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("superseded");
    let workload = Workload::start(&cluster, &plan);
    let master = cluster.brokers[0];
    Script::begin(&world, &plan).step(WORKING, &[(MASTER, master)]).await;
    world.sleep(Duration::from_millis(random.below(1_500))).await;
    promote_newest(&mut cluster).await?;
    let promoted = world.now();
    sometimes!(world.is_alive(master), "the old master ran when its successor took messages");
    workload.finished().await;
    stop(&world, master);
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
