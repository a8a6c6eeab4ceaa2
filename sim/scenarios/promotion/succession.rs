//! One master after another, and who has what when the next one is chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::checkers::{acknowledged_kept, messages_intact, timed_kept, Violation};
use crate::cluster::{Cluster, GROUP};
use crate::history::Event;
use crate::plan::Plan;
use crate::random::Stream;
use crate::replicas::{logs_become_equal, parked_on};
use crate::scenarios::replication::slaves::{
    begin_in_sync, end_in_sync, end_without_loss, in_sync, promote_newest, replication_at, COPIED,
};
use crate::scenarios::{Scenario, Verdict};
use crate::workload::{all_take_messages, Workload};
use crate::world::{NodeId, World};

/// Scenario 8. No slave is told by its own settings what to wait for.
pub const REPEATED: Scenario = Scenario {
    name: "promotions",
    mark: "",
    story: "SYNC_MASTER: again and again the master dies with the only slave that kept up, and the other one is back first; \
            nothing acknowledged is lost",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).consumer(GROUP, 0).producers(1..=2, 200..=300, &[400]);
        d.set("brokerRole", "SYNC_MASTER");
    },
    play: |world, plan| repeated(world, plan).boxed_local(),
};

/// The ordinary loss of an asynchronous master.
pub const SURPLUS: Scenario = Scenario {
    name: "promotion_surplus",
    mark: "",
    story:
        "ASYNC_MASTER: a slave that lags is promoted, and the old master comes back as a slave, through power cuts; it \
            follows, and every acknowledged message is in the log or parked",
    draft: |d| {
        d.slaves(1..=2).flush(&[SyncFlush]).consumer(GROUP, 0).producers(1..=2, 150..=250, &[200]);
    },
    play: |world, plan| surplus(world, plan).boxed_local(),
};

/// Nobody has decided that anything may go.
pub const ROLLED_BACK: Scenario = Scenario {
    name: "master_rolled_back",
    mark: "",
    story:
        "the master starts with an old disk while its slaves are away; they keep what was confirmed, and one of them \
            takes over with all of it",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).producers(1..=1, 20..=60, &[20]);
    },
    play: |world, plan| rolled_back(world, plan).boxed_local(),
};

/// Scenario 31.
pub const ROLLING: Scenario = Scenario {
    name: "rolling_restart",
    mark: "",
    story:
        "SYNC_MASTER: one broker after the other is stopped and started under load; nothing is lost or cut off, and \
            logs and tables are equal in the end",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush, AsyncFlush]).consumer(GROUP, 0).producers(1..=2, 150..=250, &[100]);
        d.set("brokerRole", "SYNC_MASTER");
    },
    play: |world, plan| rolling(world, plan).boxed_local(),
};

/// DLY-4.
pub const DELAYED: Scenario = Scenario {
    name: "promotions_delayed",
    mark: "",
    story:
        "the master changes four times while delayed and timed messages wait; all come, timed ones once, and a delayed \
            one again only if it came just before a change",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).set("brokerRole", "SYNC_MASTER");
        d.consumer(GROUP, 0).producers(1..=1, 100..=150, &[800]).delayed(400).timed(400, 500..=40_000);
    },
    play: |world, plan| dly_4_new_masters_repeat_nothing_that_is_done(world, plan).boxed_local(),
};

/// A slave has written down by then what its master has confirmed, and who else there is.
const NOTED: Duration = Duration::from_secs(4);

async fn repeated(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("succession"));
    let workload = Workload::start(&cluster, &plan);
    for _ in 0..random.between(2, 3) {
        all_follow(&cluster).await?;
        let first = random.below(2) as usize;
        let (master, stale, fresh) = (cluster.brokers[0], cluster.slaves[first].node, cluster.slaves[1 - first].node);
        for node in [stale, fresh, master] {
            pause(&world, &mut random, 2_000).await;
            world.kill(node);
        }
        world.boot(stale);
        world.later(Duration::from_millis(random.below(5_000)), move |world| world.boot(fresh));
        promote_newest(&mut cluster).await?;
        come_back(&cluster, master, &mut random).await?;
    }
    workload.finished().await;
    end_without_loss(&cluster, &plan).await
}

async fn surplus(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("succession"));
    let workload = Workload::start(&cluster, &plan);
    for _ in 0..random.between(1, 2) {
        all_follow(&cluster).await?;
        let master = cluster.brokers[0];
        cluster.slaves.iter().for_each(|slave| world.kill(slave.node));
        pause(&world, &mut random, 5_000).await;
        world.kill(master);
        cluster.slaves.iter().for_each(|slave| world.boot(slave.node));
        promote_newest(&mut cluster).await?;
        come_back(&cluster, master, &mut random).await?;
    }
    workload.finished().await;
    end_in_sync(&cluster, &plan).await?;
    let parked: BTreeSet<_> = cluster.members().into_iter().flat_map(|node| parked_on(&world, node)).collect();
    let mut events = world.history().events();
    messages_intact(&events)?;
    events.retain(|event| event.message().is_none_or(|message| !parked.contains(&message)));
    acknowledged_kept(&events).map_err(|lost| Violation::new("what is cut off a log is parked", lost.to_string()))
}

async fn rolled_back(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let (master, old, whole) = (cluster.brokers[0], cluster.slaves[0].node, cluster.slaves[1].node);
    all_take_messages(&cluster, &[0], COPIED, "a broker takes messages").await?;
    all_follow(&cluster).await?;
    world.kill(old);
    Workload::start(&cluster, &plan).finished().await;
    logs_of_running(&cluster, old).await?;
    [whole, master].into_iter().for_each(|node| world.kill(node));
    world.disk(master).swap_with(&world.disk(old));
    world.disk(old).wipe();
    for node in [master, whole] {
        world.boot(node);
        world.sleep(NOTED * 2).await;
    }
    world.kill(master);
    world.sleep(NOTED).await;
    promote_newest(&mut cluster).await?;
    end_in_sync(&cluster, &plan).await?;
    acknowledged_kept(&world.history().events())
}

async fn rolling(world: World, plan: Arc<Plan>) -> Verdict {
    let (cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("succession"));
    let workload = Workload::start(&cluster, &plan);
    let mut members = cluster.members();
    members.rotate_left(random.below(3) as usize);
    for node in members {
        pause(&world, &mut random, 1_000).await;
        let stops = world.ask_to_stop(node);
        while stops && !world.has_stopped(node) {
            world.sleep(Duration::from_millis(50)).await;
        }
        world.kill(node);
        world.boot(node);
        all_follow(&cluster).await?;
    }
    workload.finished().await;
    end_without_loss(&cluster, &plan).await?;
    match cluster.members().into_iter().find(|node| !parked_on(&world, *node).is_empty()) {
        Some(node) => Err(Violation::new("a restart in order cuts nothing off", world.name(node))),
        None => in_sync(&cluster).await,
    }
}

async fn dly_4_new_masters_repeat_nothing_that_is_done(world: World, plan: Arc<Plan>) -> Verdict {
    let (mut cluster, mut random) = (begin_in_sync(&world, &plan).await?, world.random("succession"));
    let (workload, mut changes) = (Workload::start(&cluster, &plan), Vec::new());
    for _ in 0..4 {
        all_follow(&cluster).await?;
        pause(&world, &mut random, 10_000).await;
        let master = cluster.brokers[0];
        world.kill(master);
        changes.push(world.now());
        promote_newest(&mut cluster).await?;
        come_back(&cluster, master, &mut random).await?;
    }
    workload.finished().await;
    end_in_sync(&cluster, &plan).await?;
    let history = world.history().timed();
    timed_kept(&history, Duration::ZERO)?;
    let (mut came, mut found) = (BTreeMap::new(), BTreeSet::new());
    for (at, event) in &history {
        match event {
            Event::Consumed(_, message, _) => drop(came.entry(*message).or_insert(*at)),
            Event::Found(message, _) if !found.insert(*message) => {
                // Its consumer may have got it only from the next master.
                let near = |first: &Duration| changes.iter().any(|at| *at < *first + NOTED && *first < *at + NOTED * 2);
                if !came.get(message).is_some_and(near) {
                    return Err(Violation::new("messages are stored once", format!("{message} was delivered again")));
                }
            }
            _ => {}
        }
    }
    match history.iter().find(|(_, event)| matches!(event, Event::Scheduled(message, _) if !found.contains(message))) {
        Some((_, lost)) => Err(Violation::new("delayed messages are kept and on time", format!("{lost:?} is lost"))),
        None => Ok(()),
    }
}

async fn pause(world: &World, random: &mut Stream, millis_max: u64) {
    world.sleep(Duration::from_millis(random.below(millis_max))).await;
}

/// An old master starts as a slave, and loses its power a few times while it cuts its log.
async fn come_back(cluster: &Cluster, node: NodeId, random: &mut Stream) -> Verdict {
    let world = &cluster.world;
    pause(world, random, 2_000).await;
    for _ in 0..random.below(4) {
        world.boot(node);
        let within = *random.pick(&[10_000, 50_000, 300_000]);
        world.sleep(Duration::from_micros(random.below(within))).await;
        world.power_cut(node);
    }
    world.boot(node);
    all_follow(cluster).await
}

/// Waits until the master has all slaves in sync. One that asks to be started again is, as by its operator.
async fn all_follow(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let deadline = world.now() + COPIED;
    while world.now() < deadline {
        let master = replication_at(cluster, cluster.brokers[0]).await;
        if master.is_some_and(|master| master.in_sync_slave_nums as usize == cluster.slaves.len()) {
            world.sleep(NOTED).await;
            return Ok(());
        }
        for slave in &cluster.slaves {
            let state = replication_at(cluster, slave.node).await.unwrap_or_default();
            if state.ha_client_runtime_info.refusal.is_some_and(|why| why.contains("start this slave again")) {
                world.kill(slave.node);
                world.boot(slave.node);
            }
        }
        world.sleep(Duration::from_millis(500)).await;
    }
    Err(Violation::new("slaves get their master's log", "not all of them follow"))
}

/// Waits until all slaves but one that is `away` have the master's log, and know it to be confirmed.
async fn logs_of_running(cluster: &Cluster, away: NodeId) -> Verdict {
    let mut running = cluster.clone();
    running.slaves.retain(|slave| slave.node != away);
    logs_become_equal(&running, COPIED).await?;
    cluster.world.sleep(NOTED).await;
    Ok(())
}
