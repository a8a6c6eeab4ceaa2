//! What a broker owes when no further request reminds it, and what must not pile up meanwhile.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::AsyncFlush;
use metaq::env::OpenMode;
use metaq::proto::remoting::response;

use crate::checkers::{Violation, acknowledged_kept};
use crate::cluster::Cluster;
use crate::judge::judge;
use crate::kit::replication::slaves::{begin_in_sync, end_well, send_to};
use crate::plan::{Expect, Plan};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{NAMESERVER_PORT, TOPIC};
use crate::workload::{Workload, all_take_messages};
use crate::world::{Verdict, World};

/// The last messages come behind a sync that hangs.
pub const LONG_STALL: Scenario = Scenario {
    name: "long_stall",
    mark: "a recovery began from the queue table",
    story: "ASYNC_FLUSH: the disk stalls for minutes and sends end meanwhile; soon after it goes on, a power cut takes nothing",
    draft: |d| {
        d.flush(&[AsyncFlush]).set("mappedFileSizeCommitLog", 1 << 20).producers(1..=1, 30..=60, &[400]);
    },
    play: |world, plan| long_stall(world, plan).boxed_local(),
};

/// Waits are no business of the wall clock.
pub const SET_BACK: Scenario = Scenario {
    name: "clock_set_back",
    mark: "a send waited for its sync too long",
    story: "SYNC_FLUSH: the clock is set back while a send waits for the disk; it is answered in time, and queues are synced",
    draft: |d| {
        d.set("syncFlushTimeout", 1_000);
    },
    play: |world, plan| set_back(world, plan).boxed_local(),
};

/// A part of the log comes while the one before is synced.
pub const SLAVE_SYNCS: Scenario = Scenario {
    name: "slave_syncs_at_once",
    mark: "all sends were acknowledged between a slave's periodic syncs",
    story: "SYNC_MASTER, SYNC_FLUSH, no fault: no send waits for the slave's next periodic sync",
    draft: |d| {
        d.slaves(1..=1).set("brokerRole", "SYNC_MASTER").set("flushIntervalCommitLog", 60_000);
        d.producers(2..=4, 40..=80, &[1]).expect(Expect::NoFailures);
    },
    play: |world, plan| slave_syncs(world, plan).boxed_local(),
};

/// What one process has left undone, the next one must not take for done.
pub const INHERITED: Scenario = Scenario {
    name: "segment_inherited",
    mark: "a broker wrote into a segment whose name it had not made",
    story: "SYNC_FLUSH: a broker is killed before the name of a new segment is synced; the next one writes into it and loses \
            its power; nothing acknowledged is lost",
    draft: |_| {},
    play: |world, plan| inherited(world, plan).boxed_local(),
};

/// An outage that lasts.
pub const NAMESERVER_OUT: Scenario = Scenario {
    name: "nameserver_out",
    mark: "a broker could not register",
    story: "for five minutes a NameServer hangs up or says nothing: a broker tries no more often and holds no more connections",
    draft: |_| {},
    play: |world, plan| nameserver_out(world, plan).boxed_local(),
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
    let broker = cluster.brokers[0];
    let stall = Duration::from_secs(world.random("stall").between(30, 300));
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
    let code = send_to(&cluster, broker, TOPIC).await;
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

async fn slave_syncs(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = begin_in_sync(&world, &plan).await?;
    let workload = Workload::start(&cluster, &plan);
    workload.finished().await;
    let is_early = world.now() < Duration::from_secs(10) && workload.acknowledged() == plan.operations() as u64;
    sometimes!(is_early, "all sends were acknowledged between a slave's periodic syncs");
    cluster.find_all().await;
    judge(&plan, &world, workload.acknowledged())
}

async fn nameserver_out(world: World, plan: Arc<Plan>) -> Verdict {
    let node = Cluster::start(&world, &plan).await.nameservers[0];
    world.kill(node);
    world.restart(node);
    let address = SocketAddr::new(world.ip(node).into(), NAMESERVER_PORT);
    let mut listener = world.env(node).net.listen(address).await.expect("nothing runs there");
    let hangs_up = world.random("outage").chance(500);
    let end = world.now() + Duration::from_secs(300);
    let mut tries = 0;
    let open = Arc::new(());
    while world.now() < end {
        let (mut stream, _) = listener.accept().await.expect("no fault");
        tries += 1;
        let counted = Arc::clone(&open);
        world.spawn(node, async move {
            while !hangs_up && matches!(poll_fn(|cx| stream.poll_read(cx, &mut [0; 4096])).await, Ok(1..)) {}
            drop(counted);
        });
    }
    nothing_piles_up(hangs_up, tries, Arc::strong_count(&open) - 1)
}

/// Judges a broker's connections to a NameServer that was out for 300 s.
fn nothing_piles_up(hangs_up: bool, tries: usize, open: usize) -> Verdict {
    /// The one under way and the one before, and one whose end is on its way.
    const OPEN_MAX: usize = 3;
    // One every five seconds, or every second if it fails at once, and one in each period of ten or more. A master that
    // has not learnt of the other replica groups yet also asks for them every five seconds.
    let tries_max = if hangs_up { 300 } else { 60 } + 30 + 60;
    match open {
        ..=OPEN_MAX if tries <= tries_max => Ok(()),
        open => Err(Violation::new("nothing piles up", format!("{tries} connections came, {open} are open"))),
    }
}

async fn inherited(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let broker = cluster.brokers[0];
    let directory = Path::new("/data/store/commitlog");
    world.sleep(SOON).await;
    world.kill(broker);
    world.restart(broker);
    let disk = world.env(broker).disk;
    let segment = directory.join("0".repeat(20));
    let len = disk.metadata(&segment).expect("it is made at the start").len;
    disk.remove_file(&segment).expect("no fault");
    disk.sync_dir(directory).await.expect("no fault");
    disk.open(&segment, OpenMode::CreateNew).expect("no fault").allocate(len).await.expect("no fault");
    world.run_program(broker);
    all_take_messages(&cluster, &[0], SOON, "a broker takes messages").await?;
    sometimes!("a broker wrote into a segment whose name it had not made");
    world.power_cut(broker);
    end_well(&cluster, &plan).await?;
    acknowledged_kept(&world.history().events())
}

#[cfg(test)]
mod tests {
    use super::nothing_piles_up;

    #[test]
    fn only_a_quick_failure_is_repeated_each_second() {
        assert!(nothing_piles_up(true, 302, 1).is_ok());
        for (hangs_up, tries, open) in [(false, 302, 1), (true, 391, 1), (true, 302, 4)] {
            assert!(nothing_piles_up(hangs_up, tries, open).is_err(), "{hangs_up} {tries} {open}");
        }
    }
}
