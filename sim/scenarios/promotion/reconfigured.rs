//! Settings that change while brokers run, and settings that a promotion has made stale.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::env::Point;
use metaq::proto::remoting::{Command, response};

use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::{Cluster, START_LIMIT, Slave};
use crate::draft::Draft;
use crate::kit::replication::one_master::OneMaster;
use crate::kit::replication::slaves::{
    WORKING, ask, begin_in_sync, end_without_loss, in_sync, promote_newest, replication_at, send_to,
};
use crate::kit::script::{MASTER, Script, at_step, crash, hang, kill, stop};
use crate::manual::QUORUM_COPIED;
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::workload::Workload;
use crate::world::{Verdict, World};

const FOLLOW_NEWER: &str = "slaves follow a newer master at once";

pub const STALE: Scenario = Scenario {
    name: "promotion_stale_settings",
    mark: "a promoted broker started with the settings of a slave",
    story: "SYNC_MASTER: a promoted slave restarts with its old settings and stays the master, until another one is promoted; \
            nothing acknowledged is lost",
    draft: |d| {
        members(d);
        master_crashes(d, 4);
    },
    play: |world, plan| stale(world, plan).boxed_local(),
};

pub const SAME_ADDRESS: Scenario = Scenario {
    name: "promotion_same_address",
    mark: "a master came back as a slave and was promoted",
    story: "SYNC_MASTER: the master comes back as a slave and is promoted; its slaves follow it within seconds",
    draft: |d| {
        members(d);
        // No power cut: it may take records that a slave has, and then the promotion is rightly refused.
        let mut random = d.random("kills");
        (1..=2).for_each(|nth| at_step(d, SERVES, nth, random.below(4_000_000), kill(MASTER)));
    },
    play: |world, plan| same_address(world, plan).boxed_local(),
};

pub const QUORUM: Scenario = Scenario {
    name: "quorum_changed",
    mark: "a slave was promoted after the quorum had changed",
    story: "requests change under load how many nodes the master waits for; once it waits for a slave again, a promotion \
            loses nothing",
    draft: |d| {
        members(d);
        let away = d.random("away").pick(&d.plan().roster().slaves).clone();
        at_step(d, WORKING, 1, 0, kill(&away));
        master_crashes(d, 1);
    },
    play: |world, plan| quorum(world, plan).boxed_local(),
};

pub const NAMESERVERS: Scenario = Scenario {
    name: "nameservers_changed",
    mark: "a list of NameServers changed while one of them hung",
    story: "requests change a broker's list of NameServers, also while it registers; exactly those on the list name it",
    draft: |d| {
        let mut random = d.nameservers(3..=3).random("hangs");
        (1..=LISTS).for_each(|nth| at_step(d, LISTING, nth, 0, hang(&format!("ns-{}", random.below(3)))));
    },
    play: |world, plan| nameservers(world, plan).boxed_local(),
};

/// How long a group may take to acknowledge again: well below the 60 s for which slaves avoid a master that they have left.
const RECOVERED: Duration = Duration::from_secs(20);

/// A copy of the tables that takes this long is followed by a rest of 10 s.
const SLOW_COPY: Duration = Duration::from_secs(1);

const SERVES: &str = "a master serves";
const LISTING: &str = "the list is about to change";
const LISTS: u32 = 8;

fn members(d: &mut Draft) {
    d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]).consumer(GROUP, 0).producers(1..=2, 60..=100, &[400]);
    d.set("brokerRole", "SYNC_MASTER");
}

fn master_crashes(d: &mut Draft, times: u32) {
    let mut random = d.random("crashes");
    (1..=times).for_each(|nth| at_step(d, SERVES, nth, random.below(4_000_000), crash(MASTER, &mut random)));
}

async fn stale(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("reconfigured");
    let workload = Workload::start(&cluster, &plan);
    let watch = OneMaster::watch(&cluster);
    let first = cluster.brokers[0];
    let slaves = cluster.slaves.clone();
    let mut script = Script::begin(&world, &plan);
    end_master(&cluster, &mut script).await;
    promote_newest(&mut cluster).await?;
    let as_it_was = *slaves.iter().find(|slave| slave.node == cluster.brokers[0]).expect("one of them was promoted");
    world.boot(first);
    for _ in 0..random.between(1, 2) {
        end_master(&cluster, &mut script).await;
        cluster.boot_once_as_slave(as_it_was);
        acknowledges(&cluster, "a promoted broker stays the master").await?;
        sometimes!("a promoted broker started with the settings of a slave");
    }
    in_sync(&cluster).await?;
    end_master(&cluster, &mut script).await;
    promote_newest(&mut cluster).await?;
    acknowledges(&cluster, "a promoted broker takes messages").await?;
    // If it took itself for the master again it would be fenced, and never get the log.
    cluster.boot_once_as_slave(as_it_was);
    workload.finished().await;
    drop(watch);
    end_without_loss(&cluster, &plan).await
}

/// Slaves get 20 s to follow the newer master.
async fn same_address(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("reconfigured");
    let workload = Workload::start(&cluster, &plan);
    let watch = OneMaster::watch(&cluster);
    let node = cluster.brokers[0];
    let mut script = Script::begin(&world, &plan);
    for id in 7..=random.between(7, 8) {
        end_master(&cluster, &mut script).await;
        cluster.quorum().set_promoting(true);
        cluster.boot_once_as_slave(Slave { node, broker: 0, id });
        let promote = requests::promote(true, false);
        let deadline = world.now() + START_LIMIT;
        while !replication_at(&cluster, node).await.is_some_and(|told| told.master) {
            if world.now() > deadline {
                return Err(Violation::new("a slave can be promoted", "the old master is not"));
            }
            world.sleep(Duration::from_millis(random.between(100, 2_000))).await;
            ask(&cluster, node, promote.clone()).await;
        }
        cluster.quorum().set_promoting(false);
        sometimes!("a master came back as a slave and was promoted");
        acknowledges(&cluster, FOLLOW_NEWER).await?;
    }
    workload.finished().await;
    drop(watch);
    end_without_loss(&cluster, &plan).await
}

async fn quorum(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = begin_in_sync(&world, &plan).await?;
    let mut random = world.random("reconfigured");
    let workload = Workload::start(&cluster, &plan);
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    script.step(WORKING, &[]).await;
    cluster.quorum().set_needed(1);
    let changes = [
        "inSyncReplicas=1",
        "inSyncReplicas=2",
        "inSyncReplicas=3",
        "brokerRole=ASYNC_MASTER",
        "brokerRole=SYNC_MASTER",
    ];
    for _ in 0..random.between(2, 8) {
        world.sleep(Duration::from_millis(random.below(3_000))).await;
        cluster.ask(0, update(random.pick(&changes).to_string())).await?;
    }
    let running = cluster.slaves.iter().find(|slave| world.is_alive(slave.node));
    if let Some(slave) = running.filter(|_| random.chance(500)) {
        // This slave rests during the last change, and knows the number 1 from before it.
        world.inside().pause_once(slave.node, Point::TableFetch, SLOW_COPY);
        cluster.ask(0, update("inSyncReplicas=1".to_owned())).await?;
        world.sleep(2 * SLOW_COPY).await;
    }
    cluster.ask(0, update("brokerRole=SYNC_MASTER\ninSyncReplicas=2".to_owned())).await?;
    cluster.quorum().set_needed(2);
    // A slave that has this message has all before it.
    acknowledges(&cluster, "a master takes messages").await?;
    cluster.slaves.iter().for_each(|slave| world.boot(slave.node));
    world.sleep(QUORUM_COPIED).await;
    end_master(&cluster, &mut script).await;
    promote_newest(&mut cluster).await?;
    sometimes!("a slave was promoted after the quorum had changed");
    let needed = replication_at(&cluster, cluster.brokers[0]).await.and_then(|told| told.nodes_needed);
    if needed != Some(2) {
        return Err(Violation::new(
            "a promotion keeps the quorum",
            format!("the new master waits for {needed:?} nodes"),
        ));
    }
    world.boot(master);
    workload.finished().await;
    end_without_loss(&cluster, &plan).await
}

async fn nameservers(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("reconfigured");
    routes_are_true(&cluster, START_LIMIT).await?;
    let addresses = cluster.nameserver_addresses();
    let mut script = Script::begin(&world, &plan);
    for _ in 0..LISTS {
        let mut listed = Vec::new();
        // The later ones overtake the registrations of the earlier ones, which a NameServer that hangs holds up.
        let hangs = script.step(LISTING, &[]).await;
        for _ in 0..random.between(1, 3) {
            let chosen = random.between(1, 7);
            listed = (0..3).filter(|index| chosen & (1 << index) != 0).map(|index| addresses[index].as_str()).collect();
            cluster.ask(0, update(format!("namesrvAddr={}", listed.join(";")))).await?;
        }
        sometimes!(hangs, "a list of NameServers changed while one of them hung");
        cluster.nameservers.iter().for_each(|node| world.resume_fully(*node));
        world.sleep(Duration::from_secs(10)).await;
        for (index, address) in addresses.iter().enumerate() {
            let known = cluster.brokers_known_to(index).await;
            if known.as_ref().map(|known| !known.is_empty()) != Some(listed.contains(&address.as_str())) {
                let finding = format!("{address} names {known:?}, and the list is {listed:?}");
                return Err(Violation::new("a broker registers with the NameServers on its list", finding));
            }
        }
    }
    Ok(())
}

fn update(text: String) -> Command {
    requests::configure(text)
}

/// The master's process ends: by a fault of the plan, or else by its operator.
async fn end_master(cluster: &Cluster, script: &mut Script) {
    script.step(SERVES, &[(MASTER, cluster.brokers[0])]).await;
    stop(&cluster.world, cluster.brokers[0]);
}

/// The master answers a send with SEND_OK within [`RECOVERED`].
async fn acknowledges(cluster: &Cluster, promise: &'static str) -> Verdict {
    let world = &cluster.world;
    let master = cluster.brokers[0];
    let deadline = world.now() + RECOVERED;
    loop {
        match send_to(cluster, master, &cluster.broker_name(0)).await {
            Some(response::SUCCESS) => return Ok(()),
            code if world.now() > deadline => {
                return Err(Violation::new(promise, format!("{} answers a send with {code:?}", world.name(master))));
            }
            _ => world.sleep(Duration::from_millis(200)).await,
        }
    }
}
