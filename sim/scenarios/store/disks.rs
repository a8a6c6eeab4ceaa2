//! Disks that are slow, fail or are full, under a running cluster.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::faults::{DiskFault, Fault};
use crate::scenarios::Scenario;
use crate::triggers::Moment;
use crate::well_known::GROUP;

/// What is not synced is not shown, even if the power goes while the disk stalls.
pub const SLOW: Scenario = Scenario::new(
    "slow_disk",
    "SYNC_FLUSH: the disk stalls for seconds, and the power may go meanwhile; nothing unsynced was acknowledged or read",
    |d| {
        d.consumer(GROUP, 0).producers(1..=2, 50..=150, &[200]).draw("syncFlushTimeout", &[200, 1_000, 2_500]);
        d.fault(1..=3, "stalls", |d| {
            Fault::Disk(DiskFault::Stall { machine: d.broker(), for_us: d.random.between(100_000, 12_000_000) })
        });
        d.aimed_fault(1..=1, "long stall", &[Moment::Acknowledged], |d| {
            Fault::Disk(DiskFault::Stall { machine: d.broker(), for_us: d.random.between(3_000_000, 6_000_000) })
        });
        d.faults(0..=3, &["power_cut", "kill"]);
    },
)
.reaches("a send waited for its sync too long");

/// A failed sync proves nothing about what it covered, and neither does the next one that succeeds.
pub const FAILED_SYNC: Scenario = Scenario::new(
    "failed_sync",
    "an fsync, write or rename fails, also at a segment roll or in recovery; nothing that the flush mode promises is lost",
    |d| {
        d.consumer(GROUP, 0).producers(1..=2, 200..=200, &[100]);
        d.flush(&[SyncFlush, SyncFlush, AsyncFlush]).before_sync(2..=2, &["fail_syncs", "fail_syncs_reverting"]);
        d.before_sync(2..=3, &["fail_syncs_unwritten"]);
        d.fault(1..=1, "long", |d| Fault::Disk(DiskFault::FailSyncs { machine: d.broker(), count: 1, for_us: 6_000_000 }));
        d.faults(0..=2, &["power_cut", "kill"]);
        let failures = ["fail_syncs", "fail_syncs_reverting", "write_errors", "dir_sync_errors", "rename_errors"];
        d.aimed(2..=4, &failures, &[Moment::SegmentRoll, Moment::FileRoll, Moment::OtherSync, Moment::Restart]);
    },
)
.reaches("a sync failed");

/// A full disk refuses, and takes messages again once there is space, without a restart.
pub const FULL: Scenario = Scenario::new(
    "full_disk",
    "the disk fills up and is freed again; sends are refused meanwhile and work afterwards without a restart",
    |d| {
        d.flush(&[SyncFlush, AsyncFlush]).consumer(GROUP, 0).producers(1..=1, 200..=200, &[300]);
        d.fault(1..=1, "full", |d| {
            let machine = d.broker();
            let free_kib = d.random.below(24);
            Fault::Disk(DiskFault::DiskFull { machine, free_kib, for_us: d.random.between(11_000_000, 60_000_000) })
        });
    },
)
.reaches("a broker found its disk above the limit for writes");
