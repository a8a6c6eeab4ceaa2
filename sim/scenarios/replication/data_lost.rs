//! Data that is lost and may be lost: what follows from the log, and a slave's disk.

use futures::future::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use super::copies::members;
use crate::faults::Harm;
use crate::kit::replication::{copies, settings};
use crate::scenarios::Scenario;
use crate::well_known::GROUP;

/// Queues and index follow from the log, so their files may go.
pub const DERIVED: Scenario = Scenario::new(
    "derived_lost",
    "files of queues and of the index are gone or cut in half when a broker starts; it makes them of the log again",
    |d| {
        d.brokers(1..=2).flush(&[SyncFlush, AsyncFlush]);
        d.consumer(GROUP, 0).producers(1..=2, 80..=160, &[20, 100]);
        d.faults(1..=3, &["derived_lost", "derived_cut"]).faults(0..=2, &["kill", "clean_stop"]);
        // There are files to lose by then.
        let third_us = d.plan().workload_us() / 3;
        d.each_fault(|timed| timed.at_us += third_us);
    },
)
.reaches("a message outlived its broker's process");

/// What a slave had its master has.
pub const SLAVE_DISK: Scenario = Scenario {
    name: "slave_disk_lost",
    mark: "a slave copied the log to an empty disk",
    story: "a slave's machine comes back with an empty disk, and the slave gets everything again, byte for byte",
    draft: |d| {
        members(d);
        d.faults(1..=3, &["disk_lost"]).faults(0..=3, &["kill", "power_cut", "clog", "pause"]);
    },
    play: |world, plan| copies::play(world, plan).boxed_local(),
};

/// Whatever a slave's disk does, its master has everything; the disk of a master without slaves only loses what follows.
pub const REPLICATED: Scenario = Scenario {
    name: "swarm_slaves",
    mark: "a fault struck while another was on",
    story: "any faults at once, to disks of slaves also such that destroy what they have: lies, rot, loss, exchange; in the end \
            slaves are their masters, byte for byte, and what the flush mode promises is there",
    draft: |d| {
        members(d);
        d.set("cleanResourceInterval", 1_000);
        // Without SYNC_FLUSH such a master needs a person after a power cut: `master_cut_unsynced` plays that.
        if d.random("role").chance(400) {
            settings::any_quorum(d.flush(&[SyncFlush]));
        }
        d.swarm(&[Harm::Delay, Harm::Unsynced, Harm::Process, Harm::UnsyncedAndProcess, Harm::Data]);
        d.faults(0..=2, &["disk_lost", "lying_disk", "disks_swapped", "bit_rot"]);
    },
    play: |world, plan| copies::play(world, plan).boxed_local(),
};
