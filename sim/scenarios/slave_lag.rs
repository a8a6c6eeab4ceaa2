//! A slave falls behind its master and catches up.
//!
//! The master is a SYNC_MASTER: it responds with SEND_OK only when `inSyncReplicas` brokers have the message. At each
//! SEND_OK and each delivery, a checker counts the copies on the simulated disks. After the faults, every slave must
//! have its master's log, byte for byte. In half of the runs a slave is then promoted, and must have every acknowledged
//! message.

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::faults::{DiskFault, Draw, Fault, NetFault, ProcessFault, WireFault};
use crate::kit::replication::{copies, settings};
use crate::scenarios::Scenario;
use crate::triggers::Moment;
use crate::well_known::GROUP;

pub const SCENARIO: Scenario = Scenario {
    name: "slave_lag",
    mark: "a slave lagged half a second behind its master",
    story: "SYNC_MASTER: slaves lag behind a clogged link, a stalled disk or a restart; nothing is acknowledged that too few \
            replicas have, and the slaves catch up",
    draft: |d| {
        // One master with one or two slaves, a consumer group, and producers that send for a few seconds.
        d.slaves(1..=2).flush(&[SyncFlush, SyncFlush, AsyncFlush]);
        d.consumer(GROUP, 0).producers(2..=3, 60..=100, &[200]);
        settings::any_quorum(d);
        // The link to a slave stalls at random times. A slave may also be killed right after it has written to its log.
        d.fault(1..=2, "clog", clogged_link);
        d.aimed_fault(0..=1, "kill", &[Moment::LogWrite], slave_killed);
        // A slave reconnects while its fsync is stalled, so it has records that it must not acknowledge yet.
        d.chained(1..=2, "reconnect", [stalled_disk, connection_reset], 500_000);
    },
    play: |world, plan| copies::play(world, plan).boxed_local(),
};

fn clogged_link(d: &mut Draw<'_>) -> Fault {
    let from = d.roster.brokers[0].clone();
    let to = d.random.pick(&d.roster.slaves).clone();
    Fault::Net(NetFault::Clog { from, to, for_us: d.random.between(1_000_000, 5_000_000) })
}

fn slave_killed(d: &mut Draw<'_>) -> Fault {
    let machine = d.random.pick(&d.roster.slaves).clone();
    Fault::Process(ProcessFault::Kill { machine, down_us: d.us_up_to(3_000) })
}

fn stalled_disk(d: &mut Draw<'_>) -> Fault {
    Fault::Disk(DiskFault::Stall {
        machine: d.roster.slaves[0].clone(),
        for_us: d.random.between(2_000_000, 5_000_000),
    })
}

fn connection_reset(d: &mut Draw<'_>) -> Fault {
    WireFault::reset_connections(d.roster.brokers[0].clone(), d.roster.slaves[0].clone())
}
