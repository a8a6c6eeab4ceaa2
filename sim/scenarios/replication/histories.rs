//! Two logs share no epoch. A slave has to tell another history from its own, whose first record was lost.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use super::slave_tables::compare;
use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::commit_log::log_length;
use crate::faults::{Fault, NetFault, heal};
use crate::kit::promises::UNTOUCHED;
use crate::kit::replication::calm::{self, AT_ONCE, REJOINED, all_caught_up, becomes, send_some, visible};
use crate::kit::replication::ending::slaves_are_copies;
use crate::kit::replication::slaves::{COPIED, promote_newest, replication_at, started};
use crate::kit::tables::{commit, entries, make_topic};
use crate::plan::Plan;
use crate::replicas::parked_on;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::world::{Verdict, World};

const QUARANTINED: &str = "an old master quarantines what its successor lacks";
const MESSAGES: u64 = 5;

pub const FOREIGN: Scenario = Scenario {
    name: "slave_foreign",
    mark: "a slave met a master of another history",
    story: "another store answers at the master's address, while the slave runs or is down; the slave copies no table, and \
            has everything once it is promoted",
    draft: |d| {
        d.lan().slaves(1..=1).flush(&[SyncFlush]).set("flushConsumerOffsetInterval", 1_000);
    },
    play: |world, plan| foreign(world, plan).boxed_local(),
};

pub const FIRST_RECORD: Scenario = Scenario {
    name: "first_record_lost",
    mark: "an old master shared no record with its successor",
    story: "a master loses its very first record, or its slave never gets it; after the slave's promotion the old master \
            quarantines its whole log and follows",
    draft: |d| {
        d.lan().slaves(1..=1).flush(&[AsyncFlush]).set("flushIntervalCommitLog", 10_000).set("changesReservedTime", 0);
    },
    play: |world, plan| first_record(world, plan).boxed_local(),
};

async fn foreign(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = calm::begin(&world, &plan).await?;
    let master = cluster.brokers[0];
    let slave = cluster.slaves[0].node;
    send_some(&cluster, MESSAGES).await?;
    cluster.ask(0, make_topic(1)).await?;
    cluster.ask(0, commit(GROUP, 3)).await?;
    world.sleep(REJOINED).await;
    let before = entries(&cluster, slave).await;

    // The new master must not hear of the slave at its start, or it takes no writes.
    match world.random("story").chance(500) {
        true => world.kill(slave),
        false => cut_off_slave(&cluster),
    }
    world.kill(master);
    world.disk(master).wipe();
    started(&cluster, master).await;
    cluster.make_topic(0).await;
    cluster.ask(0, requests::make_group(GROUP)).await?;
    for number in 2..8 {
        cluster.ask(0, make_topic(number)).await?;
    }
    send_some(&cluster, 2 * MESSAGES).await?;
    cluster.ask(0, commit(GROUP, 9)).await?;
    heal(&world);
    started(&cluster, slave).await;

    let refuses = || async { replication_at(&cluster, slave).await?.ha_client_runtime_info.refusal.map(drop) };
    becomes(&cluster, (UNTOUCHED, "the slave's refusal"), COPIED / 2, Some(()), refuses).await?;
    sometimes!("a slave met a master of another history");
    world.sleep(REJOINED).await;
    world.kill(master);
    promote_newest(&mut cluster).await?;
    compare(entries(&cluster, slave).await, before).map_err(|finding| {
        Violation::new(UNTOUCHED, format!("the slave {}", finding.replace("its master", "before")))
    })?;
    let what = (UNTOUCHED, "the number of messages at the promoted slave");
    becomes(&cluster, what, AT_ONCE, Some(MESSAGES), || visible(&cluster, slave)).await
}

async fn first_record(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = calm::begin(&world, &plan).await?;
    let mut random = world.random("story");
    let master = cluster.brokers[0];
    let slave = cluster.slaves[0].node;
    let slave_gets_it = random.chance(600);
    if slave_gets_it {
        send_some(&cluster, 1).await?;
        all_caught_up(&cluster, AT_ONCE).await?;
    }
    cut_off_slave(&cluster);
    if slave_gets_it {
        world.os_crash(master);
        started(&cluster, master).await;
    }
    if random.chance(500) {
        world.kill(slave);
        started(&cluster, slave).await;
    }
    sometimes!(log_length(&world, master) == 0, "an old master shared no record with its successor");
    send_some(&cluster, MESSAGES).await?;
    world.kill(master);

    promote_newest(&mut cluster).await?;
    send_some(&cluster, 2).await?;
    world.sleep(Duration::from_secs(1)).await;
    heal(&world);
    slaves_are_copies(&cluster, COPIED).await?;
    match parked_on(&world, master).len() as u64 {
        MESSAGES => Ok(()),
        parked => Err(Violation::new(QUARANTINED, format!("{parked} of its {MESSAGES} messages are in parked/"))),
    }
}

/// Until the world is healed.
fn cut_off_slave(cluster: &Cluster) {
    let [a, b] = [cluster.brokers[0], cluster.slaves[0].node].map(|node| cluster.world.name(node));
    Fault::Net(NetFault::Cut { a, b, for_us: crate::kit::script::HELD_US }).apply(&cluster.world);
}
