//! Messages with a time of their own, through crashes, and with retention behind them.

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::draft::Draft;
use crate::faults::{self, Calls, DiskFault, Fault};
use crate::inspect::only_in_read_queues;
use crate::judge::judge;
use crate::plan::{Expect, Plan};
use crate::scenarios::Scenario;
use crate::stage::begin_faults;
use crate::triggers::{self, Moment};
use crate::well_known::{GROUP, QUEUES, TOPIC};
use crate::workload::Workload;
use crate::world::{Verdict, World};

/// No fault: in time, once, and never what was taken back.
pub const CALM: Scenario = Scenario::new(
    "timers_calm",
    "no fault: timed messages come in their second, once, and not at all if they were taken back",
    |d| {
        d.flush(&[SyncFlush, AsyncFlush]).set("recallMessageEnable", true);
        d.consumer(GROUP, 0).producers(1..=2, 50..=120, &[20, 100]).timed(700, 500..=20_000).recalled(200);
        d.expect(Expect::NoFailures).expect(Expect::NoDuplicates).expect(Expect::TimedWithin(3_000));
    },
)
.reaches("a timed message was taken back");

/// SYNC_FLUSH: nothing is lost and nothing comes twice, whenever the broker dies.
pub const POWER_CUT: Scenario = Scenario::new(
    "timers_power_cut",
    "SYNC_FLUSH: the broker is killed or loses its power; timed messages come all the same, once and not early",
    |d| {
        crashes(d).faults(1..=4, &["power_cut", "power_cut", "kill", "crash_loop"]);
        d.aimed(3..=5, &["power_cut", "power_cut", "kill"], &[Moment::Delivery, Moment::Delivery, Moment::Serving]);
    },
)
.reaches("a message that waited through a restart was delivered");

/// ASYNC_FLUSH: what a power cut takes is what was sent last, not what had long been waiting.
pub const ASYNC_POWER_CUT: Scenario = Scenario::new(
    "timers_async_power_cut",
    "ASYNC_FLUSH: the power goes; timed messages that were on disk come all the same, and none comes twice",
    |d| {
        crashes(d.flush(&[AsyncFlush])).timed(900, 500..=20_000).brokers(1..=1).set("flushIntervalCommitLog", 2_000);
        d.faults(1..=2, &["power_cut", "power_cut", "kill"]);
        d.aimed(3..=5, &["power_cut"], &[Moment::Delivery]);
        // These come later, when more has been waiting for long.
        let mut random = d.random("later");
        d.each_fault(|timed| timed.at_us += random.below(20_000_000));
    },
)
.reaches("a crash took a delivery that was not synced");

/// A disk that refuses delays what is due, and neither loses nor doubles it.
pub const FULL: Scenario = Scenario::new(
    "timers_full_disk",
    "the disk is full for a while: what is due meanwhile comes afterwards, once",
    |d| {
        d.flush(&[SyncFlush, AsyncFlush]).set("recallMessageEnable", true);
        d.consumer(GROUP, 0).producers(1..=2, 80..=120, &[200]).delayed(300).timed(600, 500..=20_000).recalled(100);
        d.faults(0..=1, &["disk_full"]).aimed_fault(1..=1, "full", &[Moment::Delivery], |d| {
            let machine = d.broker();
            let for_us = d.random.between(11_000_000, 30_000_000);
            Fault::Disk(DiskFault::DiskFull { machine, free_kib: d.random.below(8), for_us })
        });
    },
)
.reaches("a broker found its disk above the limit for writes");

/// Messages wait long enough to leave memory.
pub const UNREADABLE: Scenario = Scenario::new(
    "timers_unreadable",
    "all is read from the disk, which fails at that now and then: what is due meanwhile comes afterwards",
    |d| {
        d.set("accessMessageInMemoryMaxRatio", 0).set("recallMessageEnable", true);
        d.consumer(GROUP, 0).producers(1..=2, 80..=120, &[200]).delayed(300).timed(600, 500..=5_000).recalled(300);
        d.fault(4..=8, "unreadable", |d| {
            let count = d.random.between(2, 30) as u32;
            Fault::Disk(DiskFault::ReadErrors(Calls { machine: d.broker(), count, for_us: 1_500_000 }))
        });
        let mut random = d.random("while messages are due");
        let sending_us = d.plan().workload_us();
        d.each_fault(|fault| fault.at_us = random.between(1_000_000, sending_us + 5_000_000));
    },
)
.reaches("a due message could not be delivered at once");

/// What waits is put again before retention takes it.
pub const RETENTION: Scenario = Scenario {
    name: "timers_retention",
    mark: "a master deleted its oldest segment",
    story: "files expire at once while messages wait in them; each is put again before its file goes, and comes once",
    draft: |d| {
        d.set("recallMessageEnable", true).set("cleanResourceInterval", 1_000);
        d.consumer(GROUP, 0).producers(1..=2, 100..=160, &[20, 50]).timed(1_000, 60_000..=90_000).recalled(50);
        d.sizes(200..=2_000);
        crashes_while_files_go(d, 0..=2);
    },
    play: |world, plan| retention(world, plan).boxed_local(),
};

/// The same for messages in delay levels, which move to the timer.
pub const LEVELS_RETENTION: Scenario = Scenario {
    name: "delays_retention",
    mark: "a master deleted its oldest segment",
    story: "files expire at once while messages wait in delay levels; the files go, and each message comes all the same",
    draft: |d| {
        d.set("messageDelayLevel", LONG_LEVELS).set("cleanResourceInterval", 1_000);
        d.consumer(GROUP, 0).producers(1..=2, 100..=160, &[20, 50]).delayed(1_000);
        d.sizes(200..=2_000);
        crashes_while_files_go(d, 0..=3);
    },
    play: |world, plan| retention(world, plan).boxed_local(),
};

/// What waits goes to the queues that the topic has when it is due.
pub const QUEUES_REMOVED: Scenario = Scenario {
    name: "queues_removed",
    mark: "due messages are delivered",
    story: "a topic loses queues while delayed and timed messages wait for them, through crashes; each comes in a queue that is read",
    draft: |d| {
        d.set("messageDelayLevel", LONG_LEVELS).consumer(GROUP, 0).producers(1..=2, 50..=150, &[20, 50]);
        let mut random = d.random("waits");
        d.each_send(|send| match random.chance(500) {
            true => send.delay_level = random.between(1, 4) as u32,
            false => send.timer_ms = random.between(60_000, 90_000) as _,
        });
        d.faults(0..=3, &["kill", "power_cut"]).each_fault(|fault| fault.at_us = random.below(90_000_000));
    },
    play: |world, plan| queues_removed(world, plan).boxed_local(),
};

/// Nothing is due before a minute has passed.
const LONG_LEVELS: &str = "60s 70s 80s 90s";

fn crashes_while_files_go(d: &mut Draft, times: RangeInclusive<u64>) {
    d.faults(times, &["kill", "power_cut"]);
    // A crash may come at any time until the messages are due.
    let mut random = d.random("while files go");
    d.each_fault(|fault| fault.at_us = random.below(50_000_000));
    // The first deliveries are the copies that let files go.
    d.flush(&[SyncFlush, AsyncFlush]).aimed(1..=2, &["power_cut", "kill"], &[Moment::Delivery]);
}

fn crashes(d: &mut Draft) -> &mut Draft {
    d.set("recallMessageEnable", true);
    d.brokers(1..=2)
        .consumer(GROUP, 0)
        .producers(1..=4, 80..=160, &[50, 100, 300])
        .timed(900, 500..=20_000)
        .recalled(100)
}

/// Files expire at once, in every hour.
const KEEP_NOTHING: &str =
    "fileReservedTime=0\ndeleteWhen=0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23\n";
const COMMIT_LOG: &str = "/data/store/commitlog";
const KEEP_ALL: &str = "fileReservedTime=72\n";

async fn retention(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let workload = Workload::start(&cluster, &plan);
    begin_faults(&world, &plan);
    workload.finished().await;
    let change = |text: &str| requests::configure(text);
    cluster.ask(0, change(KEEP_NOTHING)).await?;
    let files = || world.env(cluster.brokers[0]).disk.read_dir(Path::new(COMMIT_LOG)).unwrap_or_default();
    // The last ones are the one in work and the one made for the time after it; both will hold what is put again.
    let newest = || files().iter().rev().nth(2).map(|file| file.name.clone());
    let newest_before = newest();
    // A power cut may take the newer files. The list is empty while the machine is down.
    let is_done =
        || files().first().is_some_and(|first| Some(first.name.clone()) >= newest_before.clone().min(newest()));
    // Messages are due a minute after they were sent at the soonest, and what comes then is to be found.
    let deadline = world.now() + Duration::from_secs(40);
    while !is_done() {
        if world.now() > deadline {
            return Err(Violation::new("retention goes on", "files are left that expired 40 s ago"));
        }
        world.sleep(Duration::from_secs(1)).await;
    }
    cluster.ask(0, change(KEEP_ALL)).await?;
    triggers::end(&world).await;
    faults::heal(&world);
    world.sleep(Duration::from_secs(100) + Bounds::of(&plan).delivered).await;
    cluster.find_all().await;
    judge(&plan, &world, workload.acknowledged())
}

async fn queues_removed(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let workload = Workload::start(&cluster, &plan);
    workload.finished().await;
    begin_faults(&world, &plan);
    let queues = world.random("queues").between(1, u64::from(QUEUES) - 1) as u32;
    cluster.ask(0, requests::make_topic(TOPIC, queues)).await?;
    world.sleep(Duration::from_secs(100)).await;
    faults::heal(&world);
    world.sleep(Bounds::of(&plan).delivered).await;
    // The queues come back, so that the last reading sees what was stored in them.
    cluster.make_topic(0).await;
    cluster.find_all().await;
    only_in_read_queues(&world.history().events(), queues)?;
    judge(&plan, &world, workload.acknowledged())
}
