//! Bits rot in the log of one of several brokers that have it.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;

use super::slave_topics::shown;
use crate::bounds::Bounds;
use crate::checkers::{Violation, acknowledged_kept, all_delivered, messages_intact, nothing_skipped, stored_once};
use crate::history::Event;
use crate::kit::replication::slaves::{COPIED, begin_in_sync, end_in_sync, nothing_lost, promote_newest, started};
use crate::plan::Plan;
use crate::random::Stream;
use crate::replicas::logs_become_equal;
use crate::rot::flip;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{GROUP, QUEUES, TOPIC};
use crate::workload::{Workload, all_take_messages};
use crate::world::{NodeId, Verdict, World};

/// A master's or a slave's, which may be restarted afterwards, or promoted.
pub const ROT: Scenario = Scenario {
    name: "bit_rot",
    mark: "records rotted that another broker has",
    story: "SYNC_MASTER: bits rot in the log of a master or of a slave, which is restarted or promoted perhaps; nobody gets a \
            damaged message, none is lost or skipped, and in the end every log is whole again",
    draft: |d| {
        d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 80..=160, &[60]);
        d.set("brokerRole", "SYNC_MASTER").set("inSyncReplicas", 2).set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// What no other broker has.
pub const LAST: Scenario = Scenario {
    name: "bit_rot_last",
    mark: "records rotted that no other broker has",
    story: "ASYNC_MASTER: bits rot in messages that no slave has yet; they are lost, nobody gets them, and slaves get past them \
            and have everything else",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 40..=80, &[60]);
        d.set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| last(world, plan).boxed_local(),
};

/// A checkpoint knows after this long what was stored before.
const CHECKPOINTED: Duration = Duration::from_secs(3);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("rot");
    let workload = Workload::start(&cluster, &plan);
    world.sleep(Duration::from_micros(random.below(plan.workload_us().max(1)))).await;
    let members = cluster.members();
    let victim = *random.pick(&members);
    let had = crate::commit_log::log_length(&world, victim);
    // A process that goes on has what it wrote in memory, where nothing rots: consumers of a master read just that, also while
    // it stops.
    let ended = world.random("ended").between(u64::from(victim == cluster.brokers[0]), 3);
    let stops = ended == 2 && world.ask_to_stop(victim);
    while stops && !world.has_stopped(victim) {
        world.sleep(Duration::from_millis(50)).await;
    }
    // What only the victim has cannot be mended: the others have what was confirmed.
    let rotten = rot(&world, victim, &members, &mut random);
    sometimes!(rotten > 0, "records rotted that another broker has");
    match ended {
        0 => {}
        _ if ended == 1 || stops => world.kill(victim),
        _ => world.power_cut(victim),
    }
    if ended > 0 {
        world.boot(victim);
    }
    // A start that finds damage in what was written last cannot tell it from what a crash left: a master that lost something
    // that way takes no messages.
    let lost = ended > 0 && victim == cluster.brokers[0];
    if lost {
        world.sleep(Duration::from_millis(random.below(5_000))).await;
    }
    // Nor does one that goes on become the master.
    if lost || ended > 0 && random.chance(400) {
        let master = cluster.brokers[0];
        if !lost {
            // Two copies are promised, and one is damaged: the other stays until that is made good.
            started(&cluster, victim).await;
            while crate::commit_log::log_length(&world, victim) < had {
                world.sleep(Duration::from_millis(50)).await;
            }
        }
        world.kill(master);
        promote_newest(&mut cluster).await?;
        world.boot(master);
    }
    workload.finished().await;
    world.sleep(Duration::from_millis(random.below(20_000))).await;
    end_in_sync(&cluster, &plan).await?;
    let events = world.history().events();
    nothing_lost(&events)?;
    nothing_skipped(&events)?;
    all_delivered(&events, &[GROUP])
}

async fn last(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("rot");
    let bounds = Bounds::of(&plan);
    let slaves: Vec<NodeId> = cluster.slaves.iter().map(|slave| slave.node).collect();
    slaves.iter().for_each(|slave| world.kill(*slave));
    let from = slaves.iter().map(|slave| crate::commit_log::log_length(&world, *slave)).max().unwrap_or(0);
    let workload = Workload::start(&cluster, &plan);
    world.sleep(Duration::from_micros(random.below(plan.workload_us().max(1)))).await;
    let master = cluster.brokers[0];
    // What the checkpoint does not know to be synced a start takes for the end of the log if it is damaged.
    let limit = crate::commit_log::log_length(&world, master);
    world.sleep(CHECKPOINTED).await;
    world.kill(master);
    let rotten = flip(&world, master, (from..limit, false), &mut random);
    sometimes!(!rotten.is_empty(), "records rotted that no other broker has");
    world.boot(master);
    workload.finished().await;
    slaves.iter().for_each(|slave| world.boot(*slave));
    crate::faults::heal(&world);
    routes_are_true(&cluster, bounds.registered).await?;
    // Each damaged place is waited at for a minute.
    logs_become_equal(&cluster, COPIED + bounds.delivered + Duration::from_secs(80) * rotten.len() as u32).await?;
    world.sleep(CHECKPOINTED).await;
    for id in 0..QUEUES {
        // Now and then it looks once more whether somebody has what is damaged, and readers wait for that.
        let mut tries = 0;
        while shown(&cluster, master, TOPIC, id).await.is_none() {
            tries += 1;
            if tries > 5 {
                let finding = format!("the master shows a damaged message in queue {id}");
                return Err(Violation::new("consumers get whole messages", finding));
            }
            world.sleep(Duration::from_secs(3)).await;
        }
    }
    world.kill(master);
    promote_newest(&mut cluster).await?;
    world.boot(master);
    routes_are_true(&cluster, bounds.registered).await?;
    all_take_messages(&cluster, &[0], bounds.registered, "a broker takes messages in the end").await?;
    world.sleep(bounds.delivered).await;
    cluster.find_all().await;
    let is_whole = |event: &Event| event.message().is_none_or(|message| !rotten.contains(&message));
    let events: Vec<Event> = world.history().events().into_iter().filter(is_whole).collect();
    messages_intact(&events)?;
    acknowledged_kept(&events)?;
    stored_once(&events)?;
    all_delivered(&events, &[GROUP])
}

/// Flips bits of some records on `victim` that all `members` have. Returns how many messages that hit.
fn rot(world: &World, victim: NodeId, members: &[NodeId], random: &mut Stream) -> usize {
    let everywhere = members.iter().map(|node| crate::commit_log::log_length(world, *node)).min().unwrap_or(0);
    flip(world, victim, (0..everywhere, true), random).len()
}
