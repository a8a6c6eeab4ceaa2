//! What waits at a master when a slave takes its place: half messages, messages with a time, delayed ones.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::proto::remoting::response;

use crate::bounds::Bounds;
use crate::checkers::{
    Promises, Violation, acknowledged_kept, delayed_kept, messages_intact, nothing_read_early, offsets_dense,
    timed_kept, timed_on_time, transactions_as_decided,
};
use crate::client::requests;
use crate::cluster::Cluster;
use crate::draft::Draft;
use crate::history::{Event, Timed};
use crate::kit::replication::ending::slaves_are_copies;
use crate::kit::replication::slaves::{COPIED, Lost, WORKING, a_while, ask, begin_in_sync, bring_back, promote_newest};
use crate::kit::script::{MASTER, Script, at_step, hold_log, master_is_lost};
use crate::kit::transactions::sellers::{Database, Habits, Seller, find_given_up, of_transactions};
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::workload::{Workload, all_take_messages};
use crate::world::{Verdict, World};

/// Half messages, delayed ones, and such with a time of their own.
pub const WAITING: Scenario = Scenario {
    name: "promotion_waiting",
    mark: "an old master came back after a promotion",
    story: "SYNC_MASTER: a slave takes the place of a master at which half, delayed and timed messages wait, whose tables \
            may be ahead of its log; all are decided and delivered there, none too early, and what was confirmed is not lost",
    draft: |d| {
        members(d);
        d.consumer(GROUP, 0).producers(1..=2, 60..=100, &[200]).delayed(200).timed(600, 500..=40_000).recalled(100);
        d.set("transactionCheckInterval", INTERVAL_MS).set("transactionTimeOut", TIMEOUT_MS);
        d.set("transactionCheckMax", CHECKS_MAX);
        let mut random = d.random("log");
        let within_us = d.plan().workload_us();
        match random.chance(500) {
            true => {
                at_step(d, WORKING, 1, random.below(within_us.max(1)), hold_log());
                master_is_lost(d, HELD, 15_000_000);
            }
            false => master_is_lost(d, HELD, within_us),
        }
    },
    play: |world, plan| waiting(world, plan).boxed_local(),
};

/// Slaves delete what has expired, and the messages that wait in those files are delivered by one of them.
pub const RETENTION: Scenario = Scenario {
    name: "promotion_retention",
    mark: "a slave deleted what its master has deleted",
    story: "files expire at slaves while messages wait in them for their time, then one of the slaves becomes the master; \
            every message comes, once",
    draft: |d| {
        members(d);
        d.set("cleanResourceInterval", 1_000);
        d.consumer(GROUP, 0).producers(1..=2, 50..=80, &[20, 50]).timed(1_000, 50_000..=70_000);
        d.sizes(500..=2_000).set("mappedFileSizeCommitLog", 16 << 10);
        master_is_lost(d, EXPIRED, 1);
    },
    play: |world, plan| retention(world, plan).boxed_local(),
};

const HELD: &str = "slaves may be behind";
const EXPIRED: &str = "files have expired";
const INTERVAL_MS: u64 = 2_000;
const TIMEOUT_MS: u64 = 1_500;
const CHECKS_MAX: u64 = 8;
/// A time that one machine's clock fixed comes that much sooner by another's.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);
/// Files expire at once, in every hour.
const KEEP_NOTHING: &str =
    "fileReservedTime=0\ndeleteWhen=0;1;2;3;4;5;6;7;8;9;10;11;12;13;14;15;16;17;18;19;20;21;22;23\n";
const KEEP_ALL: &str = "fileReservedTime=72\n";

fn members(d: &mut Draft) {
    d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]).set("recallMessageEnable", true);
    d.set("brokerRole", "SYNC_MASTER").set("inSyncReplicas", 2);
}

async fn waiting(world: World, plan: Arc<Plan>) -> Verdict {
    let bounds = Bounds::of(&plan);
    let mut random = world.random("promotion");
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let habits = Habits {
        count: 25,
        pace_ms: *random.pick(&[60, 400]),
        never: 50,
        silent: *random.pick(&[50, 300]),
        twice: 200,
        contradict: *random.pick(&[0, 200]),
        library: false,
        keys: 0,
    };
    let database = Database::default();
    let sellers: Vec<Seller> =
        (0..2).map(|index| Seller::new(&cluster, &format!("seller-{index}"), &database, habits)).collect();
    sellers.iter().for_each(|seller| seller.run(habits.count));
    let workload = Workload::start(&cluster, &plan);
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    let held = script.step(WORKING, &[(MASTER, master)]).await.then(|| world.now());
    script.step(HELD, &[(MASTER, master)]).await;
    if let Some(held) = held {
        world.history().shown_to(|history| nothing_decided_since(history, held))?;
    }
    let trouble = Lost::of(&world, master);
    world.sleep(Duration::from_millis(random.below(6_000))).await;
    promote_newest(&mut cluster).await?;
    sellers.iter().for_each(|seller| seller.find_brokers(&cluster));
    world.sleep(a_while(&mut random, 40_000)).await;
    bring_back(&cluster, master, trouble, &mut random).await;
    workload.finished().await;
    crate::faults::heal(&world);
    routes_are_true(&cluster, bounds.registered).await?;
    all_take_messages(&cluster, &[0], bounds.registered, "a promoted broker takes messages").await?;
    world.sleep(bounds.delivered + Duration::from_millis(INTERVAL_MS * (CHECKS_MAX + 6))).await;
    slaves_are_copies(&cluster, COPIED).await?;
    cluster.find_all().await;
    find_given_up(&cluster).await?;
    let events = world.history().events();
    messages_intact(&events)?;
    acknowledged_kept(&events)?;
    nothing_read_early(&events)?;
    offsets_dense(&events)?;
    judge_timed(&world.history().timed())?;
    delayed_kept(&world.history().timed())?;
    transactions_as_decided(&of_transactions(&events), Promises::default())
}

/// No slave has got anything since `held`, so no decision that was made since then is safe, however often it is told.
fn nothing_decided_since(history: &[Timed], held: Duration) -> Verdict {
    let mut made_before = BTreeSet::new();
    for (at, event) in history {
        match event {
            Event::Deciding(message, _) if *at <= held => drop(made_before.insert(message)),
            Event::Decided(message, _) if !made_before.contains(message) => {
                let finding = format!("{message} was said to be decided, and no slave has that");
                return Err(Violation::new("a decision is as safe as a message", finding));
            }
            _ => {}
        }
    }
    Ok(())
}

fn judge_timed(history: &[Timed]) -> Verdict {
    timed_kept(history, Duration::ZERO)?;
    let earlier = |(at, event): &Timed| match event {
        Event::TimedFor(message, delay) => (*at, Event::TimedFor(*message, delay.saturating_sub(CLOCKS_DIFFER))),
        event => (*at, event.clone()),
    };
    timed_on_time(&history.iter().map(earlier).collect::<Vec<_>>(), None)
}

async fn retention(world: World, plan: Arc<Plan>) -> Verdict {
    let bounds = Bounds::of(&plan);
    let mut random = world.random("retention");
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let workload = Workload::start(&cluster, &plan);
    workload.finished().await;
    let master = cluster.brokers[0];
    // Sometimes the master deletes too, what it has put again.
    if random.chance(800) {
        keep(&cluster, master, KEEP_NOTHING).await?;
    }
    for slave in cluster.slaves.clone() {
        keep(&cluster, slave.node, KEEP_NOTHING).await?;
    }
    world.sleep(Duration::from_millis(random.between(22_000, 35_000))).await;
    let oldest = |node| world.env(node).disk.read_dir(Path::new("/data/store/commitlog")).unwrap_or_default();
    let deleted = cluster
        .slaves
        .iter()
        .any(|slave| oldest(slave.node).first().is_some_and(|file| file.name != "00000000000000000000"));
    sometimes!(deleted, "a slave deleted what its master has deleted");
    for node in cluster.members() {
        keep(&cluster, node, KEEP_ALL).await?;
    }
    Script::begin(&world, &plan).step(EXPIRED, &[(MASTER, master)]).await;
    let trouble = Lost::of(&world, master);
    promote_newest(&mut cluster).await?;
    world.sleep(Duration::from_millis(random.between(100, 10_000))).await;
    bring_back(&cluster, master, trouble, &mut random).await;
    crate::faults::heal(&world);
    routes_are_true(&cluster, bounds.registered).await?;
    world.sleep(bounds.delivered).await;
    cluster.find_all().await;
    messages_intact(&world.history().events())?;
    judge_timed(&world.history().timed())
}

/// Sets how long a broker keeps files.
async fn keep(cluster: &Cluster, node: crate::world::NodeId, text: &str) -> Verdict {
    for _ in 0..10 {
        if ask(cluster, node, requests::configure(text)).await.is_some() {
            return Ok(());
        }
        cluster.world.sleep(Duration::from_secs(1)).await;
    }
    let finding = format!("{} does not answer with {}", cluster.world.name(node), response::SUCCESS);
    Err(Violation::new("an administrator's request is carried out", finding))
}
