//! What the log writer owes when no further send reminds it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::AsyncFlush;
use metaq::proto::remoting::response;

use super::slaves::{end_well, send_to};
use crate::checkers::{acknowledged_kept, Violation};
use crate::cluster::Cluster;
use crate::plan::Plan;
use crate::scenarios::{Scenario, Verdict};
use crate::workload::{all_take_messages, Workload};
use crate::world::World;

/// The last messages come behind a sync that hangs.
pub const LONG_STALL: Scenario = Scenario {
    name: "long_stall",
    story: "ASYNC_FLUSH: the disk stalls for minutes and sends end meanwhile; soon after it goes on, a power cut takes nothing",
    draft: |d| {
        d.flush(&[AsyncFlush]).set("mappedFileSizeCommitLog", 1 << 20).producers(1..=1, 30..=60, &[400]);
    },
    play: |world, plan| long_stall(world, plan).boxed_local(),
};

/// Waits are no business of the wall clock.
pub const SET_BACK: Scenario = Scenario {
    name: "clock_set_back",
    story: "SYNC_FLUSH: the clock is set back while a send waits for the disk; it is answered in time, and queues are synced",
    draft: |d| {
        d.set("syncFlushTimeout", 1_000);
    },
    play: |world, plan| set_back(world, plan).boxed_local(),
};

/// The log and the queues are synced by then.
const SOON: Duration = Duration::from_secs(15);

/// A cluster whose log has its first segment.
async fn begin(world: &World, plan: &Plan) -> Result<Cluster, Violation> {
    let cluster = Cluster::start(world, plan).await;
    all_take_messages(&cluster, &[0], SOON, "a broker takes messages").await?;
    Ok(cluster)
}

async fn long_stall(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = begin(&world, &plan).await?;
    let (broker, stall) = (cluster.brokers[0], Duration::from_secs(world.random("stall").between(30, 300)));
    world.disk(broker).stall(stall);
    Workload::start(&cluster, &plan);
    world.sleep(stall + SOON).await;
    world.power_cut(broker);
    end_well(&cluster, &plan).await?;
    acknowledged_kept(&world.history().events())
}

async fn set_back(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = begin(&world, &plan).await?;
    let broker = cluster.brokers[0];
    world.disk(broker).stall(Duration::from_secs(5));
    let jump = Duration::from_millis(world.random("jump").below(1_000));
    world.later(jump, move |world| world.shift_clock(broker, -3_600_000));
    let code = send_to(&cluster, broker).await;
    world.sleep(SOON).await;
    // Retention deletes nothing that this table does not cover.
    let synced = world.env(broker).disk.exists(Path::new("/data/store/queueTable"));
    match (code, synced) {
        (Some(response::FLUSH_DISK_TIMEOUT), true) => Ok(()),
        _ => Err(Violation::new(
            "waits do not follow the wall clock",
            format!("answer: {code:?}, queues synced: {synced}"),
        )),
    }
}
