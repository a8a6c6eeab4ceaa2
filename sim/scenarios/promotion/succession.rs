//! One master after another, and who has what when the next one is chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::checkers::{Violation, acknowledged_kept, messages_intact, timed_kept};
use crate::cluster::Cluster;
use crate::commit_log::log_length;
use crate::draft::Draft;
use crate::history::Event;
use crate::kit::replication::settings;
use crate::kit::replication::slaves::{
    COPIED, NOTED, all_follow, begin_in_sync, end_in_sync, end_without_loss, in_sync, promote_newest,
};
use crate::kit::script::{MASTER, Script, at_step, kill, power_cut, restart, stop};
use crate::plan::Plan;
use crate::random::Stream;
use crate::replicas::{logs_become_equal, parked_on};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::workload::{Workload, all_take_messages};
use crate::world::{NodeId, Verdict, World};

/// Scenario 8. No slave is told by its own settings what to wait for.
pub const REPEATED: Scenario = Scenario {
    name: "promotions",
    mark: "a promotion missed a slave that does not run",
    story: "SYNC_MASTER: again and again the master dies with the only slave that kept up, and the other one is back first; \
            nothing acknowledged is lost",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).consumer(GROUP, 0).producers(1..=2, 100..=140, &[500]);
        d.set("brokerRole", "SYNC_MASTER");
        let mut random = d.random("deaths");
        for nth in 1..=PROMOTIONS {
            let mut delay_us = 0;
            for role in [STALE, FRESH, MASTER] {
                delay_us += random.below(2_000_000);
                at_step(d, FOLLOW, nth, delay_us, kill(role));
            }
        }
        power_cuts_at_return(d, PROMOTIONS);
    },
    play: |world, plan| repeated(world, plan).boxed_local(),
};

/// The ordinary loss of an asynchronous master.
pub const SURPLUS: Scenario = Scenario {
    name: "promotion_surplus",
    mark: "a start parked what a promotion left behind",
    story: "ASYNC_MASTER: a slave that lags is promoted, and the old master comes back as a slave, through power cuts; it \
            follows, and every acknowledged message is in the log or parked",
    draft: |d| {
        d.slaves(1..=2).flush(&[SyncFlush]).consumer(GROUP, 0).producers(1..=2, 80..=120, &[400]);
        let mut random = d.random("deaths");
        for nth in 1..=PROMOTIONS {
            [STALE, FRESH].into_iter().for_each(|role| at_step(d, FOLLOW, nth, 0, kill(role)));
            at_step(d, FOLLOW, nth, random.between(500_000, 3_000_000), kill(MASTER));
        }
        power_cuts_at_return(d, PROMOTIONS);
    },
    play: |world, plan| surplus(world, plan).boxed_local(),
};

/// Nobody has decided that anything may go.
pub const ROLLED_BACK: Scenario = Scenario {
    name: "master_rolled_back",
    mark: "a master started with an old disk",
    story: "the master starts with an old disk while its slaves are away; they keep what was confirmed, and one of them \
            takes over with all of it",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).producers(1..=1, 20..=40, &[20]);
        at_step(d, FOLLOW, 1, 0, kill(STALE));
    },
    play: |world, plan| rolled_back(world, plan).boxed_local(),
};

/// Scenario 31.
pub const ROLLING: Scenario = Scenario {
    name: "rolling_restart",
    mark: "every broker was restarted under load",
    story: "SYNC_MASTER: one broker after the other is stopped and started under load; nothing is lost or cut off, and \
            logs and tables are equal in the end",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush, AsyncFlush]).consumer(GROUP, 0).producers(1..=2, 60..=100, &[400]);
        settings::any_quorum(d);
    },
    play: |world, plan| rolling(world, plan).boxed_local(),
};

pub const DELAYED: Scenario = Scenario {
    name: "promotions_delayed",
    mark: "four masters delivered delayed messages in turn",
    story: "the master changes four times while delayed and timed messages wait; all come, timed ones once, and a delayed \
            one again only if it came just before a change",
    draft: |d| {
        d.slaves(2..=2).flush(&[SyncFlush]).set("brokerRole", "SYNC_MASTER");
        d.consumer(GROUP, 0).producers(1..=1, 70..=100, &[800]).delayed(400).timed(400, 500..=40_000);
        let mut random = d.random("deaths");
        (1..=4).for_each(|nth| at_step(d, FOLLOW, nth, random.below(6_000_000), kill(MASTER)));
        power_cuts_at_return(d, 4);
    },
    play: |world, plan| new_masters_repeat_nothing_that_is_done(world, plan).boxed_local(),
};

const PROMOTIONS: u32 = 2;
/// The slave that dies first, and the other one.
const STALE: &str = "stale";
const FRESH: &str = "fresh";
const OLD_MASTER: &str = "old master";
const FOLLOW: &str = "all slaves follow";
const RETURNS: &str = "the old master starts";

/// Each time an old master starts as a slave it loses its power a few times, while it truncates its log.
fn power_cuts_at_return(d: &mut Draft, returns: u32) {
    let mut random = d.random("returns");
    for nth in 1..=returns {
        let mut delay_us = 0;
        for _ in 0..random.below(3) {
            let within = *random.pick(&[10_000, 50_000, 300_000]);
            delay_us += 1 + random.below(within);
            at_step(d, RETURNS, nth, delay_us, power_cut(OLD_MASTER, 0));
        }
    }
}

async fn repeated(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("succession");
    let workload = Workload::start(&cluster, &plan);
    let mut script = Script::begin(&world, &plan);
    for _ in 0..PROMOTIONS {
        all_follow(&cluster).await?;
        let first = random.below(2) as usize;
        let master = cluster.brokers[0];
        let stale = cluster.slaves[first].node;
        let fresh = cluster.slaves[1 - first].node;
        script.step(FOLLOW, &[(STALE, stale), (FRESH, fresh), (MASTER, master)]).await;
        world.boot(stale);
        world.later(Duration::from_millis(random.between(500, 4_000)), move |world| world.boot(fresh));
        promote_newest(&mut cluster).await?;
        come_back(&cluster, master, &mut script, &mut random).await?;
    }
    workload.finished().await;
    end_without_loss(&cluster, &plan).await
}

/// INV-HA-3.
async fn surplus(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("succession");
    let workload = Workload::start(&cluster, &plan);
    let mut script = Script::begin(&world, &plan);
    for _ in 0..PROMOTIONS {
        all_follow(&cluster).await?;
        let master = cluster.brokers[0];
        let first = cluster.slaves[0].node;
        let last = cluster.slaves[plan.slaves - 1].node;
        script.step(FOLLOW, &[(STALE, first), (FRESH, last), (MASTER, master)]).await;
        cluster.slaves.iter().for_each(|slave| world.boot(slave.node));
        promote_newest(&mut cluster).await?;
        come_back(&cluster, master, &mut script, &mut random).await?;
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
    let master = cluster.brokers[0];
    let old = cluster.slaves[0].node;
    let whole = cluster.slaves[1].node;
    all_take_messages(&cluster, &[0], COPIED, "a broker takes messages").await?;
    all_follow(&cluster).await?;
    Script::begin(&world, &plan).step(FOLLOW, &[(STALE, old)]).await;
    Workload::start(&cluster, &plan).finished().await;
    logs_of_running(&cluster, old).await?;
    [old, whole, master].into_iter().for_each(|node| stop(&world, node));
    sometimes!(log_length(&world, old) < log_length(&world, master), "a master started with an old disk");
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
    let cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("succession");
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
    sometimes!(workload.acknowledged() > 0, "every broker was restarted under load");
    workload.finished().await;
    end_without_loss(&cluster, &plan).await?;
    match cluster.members().into_iter().find(|node| !parked_on(&world, *node).is_empty()) {
        Some(node) => Err(Violation::new("a restart in order cuts nothing off", world.name(node))),
        None => in_sync(&cluster).await,
    }
}

async fn new_masters_repeat_nothing_that_is_done(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("succession");
    let workload = Workload::start(&cluster, &plan);
    let mut changes = Vec::new();
    let mut script = Script::begin(&world, &plan);
    for _ in 0..4 {
        all_follow(&cluster).await?;
        let master = cluster.brokers[0];
        script.step(FOLLOW, &[(MASTER, master)]).await;
        changes.push(world.now());
        promote_newest(&mut cluster).await?;
        come_back(&cluster, master, &mut script, &mut random).await?;
    }
    workload.finished().await;
    end_in_sync(&cluster, &plan).await?;
    sometimes!("four masters delivered delayed messages in turn");
    let history = world.history().timed();
    timed_kept(&history, Duration::ZERO)?;
    let mut came = BTreeMap::new();
    let mut found = BTreeSet::new();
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

/// An old master starts as a slave.
async fn come_back(cluster: &Cluster, node: NodeId, script: &mut Script, random: &mut Stream) -> Verdict {
    let world = &cluster.world;
    pause(world, random, 2_000).await;
    restart(world, node);
    script.step(RETURNS, &[(OLD_MASTER, node)]).await;
    script.over().await;
    all_follow(cluster).await
}

/// Waits until all slaves but one that is `away` have the master's log, and know it to be confirmed.
async fn logs_of_running(cluster: &Cluster, away: NodeId) -> Verdict {
    let mut running = cluster.clone();
    running.slaves.retain(|slave| slave.node != away);
    logs_become_equal(&running, COPIED).await?;
    cluster.world.sleep(NOTED).await;
    Ok(())
}
