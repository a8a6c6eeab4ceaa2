//! Forced cleaning: a broker is sent several times what its disk holds.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::env::Disk;

use crate::bounds::Bounds;
use crate::checkers::{Violation, all_delivered, delayed_kept, messages_intact, offsets_dense, timed_kept};
use crate::client::Producer;
use crate::cluster::{Cluster, STOP_LIMIT};
use crate::commit_log::log_length;
use crate::disk::{DriveSettings, disk_of};
use crate::faults::{self, Harm};
use crate::history::Event;
use crate::inspect::only_oldest_expire;
use crate::judge::promised;
use crate::kit::replication::slaves::{COPIED, ask};
use crate::kit::transactions::halves::waiting;
use crate::plan::{KEEP_UNREAD, Plan, Send};
use crate::replicas::logs_become_equal;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::triggers::{self, Moment};
use crate::well_known::{GROUP, TOPIC};
use crate::workload::{Workload, all_take_messages};
use crate::world::{NodeId, Verdict, World};

/// Young files go, and what waits in them.
pub const TOO_SMALL: Scenario = Scenario {
    name: "disk_too_small",
    mark: "a master deleted its oldest segment",
    story: "the disk holds a part of what is sent, through crashes: only the oldest messages go, and sends, delays, groups and \
            slaves go on without an operator",
    draft: |d| {
        d.flush(&[SyncFlush, AsyncFlush]).slaves(0..=1).set("cleanFileForciblyEnable", true);
        d.set("mappedFileSizeCommitLog", 16 << 10).set("cleanResourceInterval", 1_000);
        // What waits for its time is copied before its file goes: the disk must not fill up between two looks at it.
        let (timed, pace_ms) = *d.random("timed").pick(&[(0, 30), (0, 200), (20, 600), (50, 600)]);
        d.consumer(GROUP, 0).producers(1..=3, 400..=900, &[pace_ms]).sizes(200..=2_000).delayed(50);
        d.timed(timed, 500..=60_000).faults(0..=3, &["kill", "power_cut", "stall", "client_stalls", "crash_loop"]);
        d.aim_some(400, &[Moment::Removal, Moment::SegmentRoll]);
        if d.random("swarm").chance(500) {
            d.swarm(&[Harm::Delay, Harm::Unsynced, Harm::Process, Harm::UnsyncedAndProcess]);
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Young files go, but not what was accepted to outlive them.
pub const LONG_LEVEL: Scenario = Scenario {
    name: "disk_too_small_long_level",
    mark: "a master deleted its oldest segment",
    story: "forced cleaning takes the files in which messages wait in a level of 100 hours; they come all the same",
    draft: |d| {
        d.set("cleanFileForciblyEnable", true).set(KEEP_UNREAD, false).set("messageDelayLevel", "1s 5s 10s 100h");
        d.set("mappedFileSizeCommitLog", 16 << 10).set("cleanResourceInterval", 1_000);
        d.producers(1..=1, 700..=900, &[400]).sizes(200..=2_000);
    },
    play: |world, plan| long_level(world, plan).boxed_local(),
};

/// A message that is due is not rolled, so only its delivery frees its segment.
pub const DUE_AT_START: Scenario = Scenario {
    name: "disk_too_small_due",
    mark: "a master deleted its oldest segment",
    story: "a broker starts on a nearly full disk, and its oldest file has timed messages that are due; they come, and it makes room",
    draft: |d| {
        d.set("cleanFileForciblyEnable", true).set(KEEP_UNREAD, false).flush(&[SyncFlush]);
        d.set("mappedFileSizeCommitLog", 16 << 10).set("cleanResourceInterval", 1_000);
        d.producers(1..=1, 400..=500, &[20]).sizes(200..=2_000);
    },
    play: |world, plan| due_at_start(world, plan).boxed_local(),
};

/// The same messages have to be rolled several times in a few minutes.
pub const FAST_LOG: Scenario = Scenario {
    name: "disk_too_small_timed",
    mark: "a master deleted its oldest segment",
    story: "the log passes through the disk several times while a few timed messages wait for an hour; sends go on, and they come",
    draft: |d| {
        d.set("cleanFileForciblyEnable", true).set(KEEP_UNREAD, false);
        d.set("mappedFileSizeCommitLog", 16 << 10).set("cleanResourceInterval", 1_000);
        d.producers(1..=1, 600..=700, &[300]).sizes(2_000..=3_000);
    },
    play: |world, plan| fast_log(world, plan).boxed_local(),
};

const GOES_ON: &str = "a broker makes room for itself";
/// A start, the time of the last message that waits, the sync of the queues that a deletion waits for, and some passes.
const ROOM_WITHIN: Duration = Duration::from_secs(90);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("small disk");
    let capacity = random.between(500, 700) << 10;
    world.disk(cluster.brokers[0]).set_capacity(capacity);
    // A slave keeps what its master keeps, and has to stay below the limits with that.
    cluster.slaves.iter().for_each(|slave| world.disk(slave.node).set_capacity(capacity + capacity / 10));
    for number in 0..random.below(3) {
        // Half messages that nobody decides about.
        ask(&cluster, cluster.brokers[0], waiting(number, true, 0)).await;
    }
    world.sleep(Duration::from_secs(2)).await;
    let workload = Workload::start(&cluster, &plan);
    // A stop that finds the disk full says so.
    cluster.members().into_iter().for_each(|node| world.excuse(node));
    begin_faults(&world, &plan);
    workload.finished().await;
    world.sleep((world.began() + plan.faults_end()).saturating_sub(world.now())).await;
    triggers::end(&world).await;
    let size_of = |node: NodeId| disk_of(&world, node).space(Path::new("/data")).expect("it is always told").total;
    let sizes: Vec<_> = cluster.members().into_iter().map(|node| (node, size_of(node))).collect();
    cluster.members().into_iter().for_each(|node| world.end_excuse(node));
    faults::heal(&world);
    // A fault may have ended with a large disk for the master, and then its slave needs one too.
    let is_small = sizes[0].1 == capacity;
    sizes.into_iter().filter(|_| is_small).for_each(|(node, size)| world.disk(node).set_capacity(size));
    routes_are_true(&cluster, Bounds::of(&plan).registered).await?;
    all_take_messages(&cluster, &[0], ROOM_WITHIN, GOES_ON).await?;
    if random.chance(400) && is_small && log_length(&world, cluster.brokers[0]) > capacity {
        // The broker is stopped or dies, and somebody else takes the last block for good.
        world.sleep(ROOM_WITHIN).await;
        if random.chance(700) && world.ask_to_stop(cluster.brokers[0]) {
            world.sleep(STOP_LIMIT).await;
        }
        world.kill(cluster.brokers[0]);
        world.disk(cluster.brokers[0]).leave_free(0);
        world.boot(cluster.brokers[0]);
        all_take_messages(&cluster, &[0], ROOM_WITHIN, GOES_ON).await?;
    }
    logs_become_equal(&cluster, COPIED * 2).await?;

    // Nothing more goes, so that there is one last word.
    cluster.members().into_iter().for_each(|node| world.disk(node).set_capacity(DriveSettings::SSD.capacity));
    all_take_messages(&cluster, &[0], ROOM_WITHIN, GOES_ON).await?;
    let delayed = Send { message: world.next_message(), delay_level: random.between(1, 4) as u32, ..Send::default() };
    let is_taken =
        Producer::new(world.clone(), cluster.admin, &cluster.nameserver_addresses(), TOPIC).send(&delayed).await;
    world.sleep(Bounds::of(&plan).delivered).await;
    cluster.find_all().await;
    let events = world.history().events();
    let found: Vec<Event> = events.iter().filter(|event| matches!(event, Event::Found(..))).cloned().collect();
    sometimes!(found.len() * 2 < workload.acknowledged() as usize, "forced cleaning took half of all messages");
    if is_taken && !found.iter().any(|event| event.message() == Some(delayed.message)) {
        return Err(Violation::new(GOES_ON, "a delay level that has lost messages delivers no more"));
    }
    messages_intact(&events)?;
    let promised: Vec<Event> = promised(&plan, &world).into_iter().map(|(_, event)| event).collect();
    offsets_dense(&promised)?;
    only_oldest_expire(&promised)?;
    all_delivered(&events, &[GROUP])
}

async fn long_level(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let broker = cluster.brokers[0];
    world.disk(broker).set_capacity(600 << 10);
    all_take_messages(&cluster, &[0], ROOM_WITHIN, GOES_ON).await?;
    let mut producer = Producer::new(world.clone(), cluster.admin, &cluster.nameserver_addresses(), TOPIC);
    for _ in 0..world.random("waiting").between(1, 20) {
        producer.send(&Send { message: world.next_message(), delay_level: 4, ..Send::default() }).await;
    }
    Workload::start(&cluster, &plan).finished().await;
    if world.env(broker).disk.exists(&Path::new("/data/store/commitlog").join("0".repeat(20))) {
        return Err(Violation::new(GOES_ON, "the file in which messages wait is still there"));
    }
    world.disk(broker).set_capacity(DriveSettings::SSD.capacity);
    world.shift_clock(broker, 101 * 3_600_000);
    world.sleep(Bounds::of(&plan).delivered).await;
    cluster.find_all().await;
    world.history().shown_to(delayed_kept)
}

async fn due_at_start(world: World, plan: Arc<Plan>) -> Verdict {
    const WAIT: Duration = Duration::from_secs(60);
    let cluster = Cluster::start(&world, &plan).await;
    let broker = cluster.brokers[0];
    send_timed(&cluster, WAIT).await?;
    Workload::start(&cluster, &plan).finished().await;
    world.kill(broker);
    world.disk(broker).leave_free(world.random("free").between(32, 48) << 10);
    world.sleep(WAIT).await;
    world.boot(broker);
    // The first sends may come before the first look at the disk.
    world.sleep(Duration::from_secs(10)).await;
    all_take_messages(&cluster, &[0], ROOM_WITHIN, GOES_ON).await?;
    timed_come(&cluster, &plan, Duration::ZERO).await
}

async fn fast_log(world: World, plan: Arc<Plan>) -> Verdict {
    const WAIT: Duration = Duration::from_secs(3_600);
    let cluster = Cluster::start(&world, &plan).await;
    world.disk(cluster.brokers[0]).set_capacity(600 << 10);
    send_timed(&cluster, WAIT).await?;
    Workload::start(&cluster, &plan).finished().await;
    all_take_messages(&cluster, &[0], Duration::from_secs(10), GOES_ON).await?;
    timed_come(&cluster, &plan, WAIT).await
}

/// Puts a few timed messages into the first segment.
async fn send_timed(cluster: &Cluster, wait: Duration) -> Verdict {
    let world = &cluster.world;
    all_take_messages(cluster, &[0], ROOM_WITHIN, GOES_ON).await?;
    let mut producer = Producer::new(world.clone(), cluster.admin, &cluster.nameserver_addresses(), TOPIC);
    for _ in 0..world.random("waiting").between(1, 10) {
        let timer_ms = wait.as_millis() as u32;
        producer.send(&Send { message: world.next_message(), timer_ms, ..Send::default() }).await;
    }
    Ok(())
}

/// Ends the cleaning, and moves the broker's clock by what is `left` of the messages' wait.
async fn timed_come(cluster: &Cluster, plan: &Plan, left: Duration) -> Verdict {
    let world = &cluster.world;
    let broker = cluster.brokers[0];
    world.disk(broker).set_capacity(DriveSettings::SSD.capacity);
    world.shift_clock(broker, left.as_millis() as i64);
    world.sleep(Bounds::of(plan).delivered).await;
    cluster.find_all().await;
    world.history().shown_to(|history| timed_kept(history, Duration::ZERO))
}
