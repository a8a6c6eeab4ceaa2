//! Faults of disks: slowness, failing calls and a lack of space.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::disk::{Drive, DriveSettings, FailedPages};
use crate::trace::What;
use crate::world::{NodeId, World};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum DiskFault {
    /// Every fsync waits until the stall is over.
    Stall {
        machine: String,
        /// The length of the stall.
        for_us: u64,
    },
    /// The next fsyncs fail, then the disk works again. The broker is restarted afterwards, since a process must not
    /// trust its disk after a failed fsync.
    FailSyncs {
        machine: String,
        /// The number of fsyncs that fail.
        count: u32,
        /// The time until the operator restarts the broker.
        for_us: u64,
    },
    /// As `fail_syncs`, and readers see the writes undone at once.
    FailSyncsReverting {
        machine: String,
        /// The number of fsyncs that fail.
        count: u32,
        /// The time until the operator restarts the broker.
        for_us: u64,
    },
    /// As `fail_syncs`, but the pages stay dirty, so the next fsync retries them.
    FailSyncsKeeping {
        machine: String,
        /// The number of fsyncs that fail.
        count: u32,
        /// The time until the operator restarts the broker.
        for_us: u64,
    },
    /// As `fail_syncs`, and no later write to the same cached pages reaches the device, if they were new.
    FailSyncsUnwritten(Calls),
    /// The kernel's background write-back of dirty pages fails, outside any fsync.
    WriteBackFails {
        machine: String,
        /// The time until the operator restarts the broker.
        for_us: u64,
    },
    /// The next reads fail.
    ReadErrors(Calls),
    /// The next writes fail, each perhaps after it has written a part.
    WriteErrors(Calls),
    /// The next renames fail.
    RenameErrors(Calls),
    /// The next fsyncs of directories fail.
    DirSyncErrors(Calls),
    /// Fsyncs and allocations take `amount` times as long.
    SlowDisk(Limit),
    /// The disk pauses for a second after every `amount` fsynced bytes.
    ThrottledDisk(Limit),
    /// Clean pages are evicted from the page cache, and reading one takes `amount` microseconds.
    ColdCache(Limit),
    /// The process may have only `amount` files open.
    FewFiles(Limit),
    /// There is space, but no new file can be created.
    NoInodes(Limit),
    /// The disk is full except for `free_kib`.
    DiskFull {
        machine: String,
        free_kib: u64,
        /// The time until there is space again.
        for_us: u64,
    },
}

/// The parameters of a fault that fails the next disk calls of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Calls {
    pub machine: String,
    /// The number of calls that fail.
    pub count: u32,
    /// The time until the operator restarts the broker.
    pub for_us: u64,
}

/// The parameters of a fault that limits a disk's speed or resources for a while.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limit {
    pub machine: String,
    /// The size of the limit. Each variant of [`DiskFault`] explains its unit.
    pub amount: u64,
    /// The time until the limit is lifted.
    pub for_us: u64,
}

pub(super) const KINDS: &[Kind] = &[
    Kind {
        name: "stall",
        harm: Harm::Delay,
        draw: |d| Fault::Disk(DiskFault::Stall { machine: d.broker(), for_us: d.us_up_to(12_000) }),
    },
    Kind { name: "fail_syncs", harm: Harm::UnsyncedAndProcess, draw: fail_syncs },
    Kind {
        name: "fail_syncs_reverting",
        harm: Harm::UnsyncedAndProcess,
        draw: |d| {
            let Calls { machine, count, for_us } = calls(d);
            Fault::Disk(DiskFault::FailSyncsReverting { machine, count, for_us })
        },
    },
    Kind {
        name: "fail_syncs_keeping",
        harm: Harm::UnsyncedAndProcess,
        draw: |d| {
            let Calls { machine, count, for_us } = calls(d);
            Fault::Disk(DiskFault::FailSyncsKeeping { machine, count, for_us })
        },
    },
    Kind {
        name: "fail_syncs_unwritten",
        harm: Harm::UnsyncedAndProcess,
        draw: |d| Fault::Disk(DiskFault::FailSyncsUnwritten(calls(d))),
    },
    Kind {
        name: "write_back_fails",
        harm: Harm::UnsyncedAndProcess,
        draw: |d| {
            let Calls { machine, for_us, .. } = calls(d);
            Fault::Disk(DiskFault::WriteBackFails { machine, for_us })
        },
    },
    Kind { name: "read_errors", harm: Harm::Process, draw: |d| Fault::Disk(DiskFault::ReadErrors(calls(d))) },
    Kind { name: "write_errors", harm: Harm::Process, draw: |d| Fault::Disk(DiskFault::WriteErrors(calls(d))) },
    Kind { name: "rename_errors", harm: Harm::Process, draw: |d| Fault::Disk(DiskFault::RenameErrors(calls(d))) },
    Kind { name: "dir_sync_errors", harm: Harm::Process, draw: |d| Fault::Disk(DiskFault::DirSyncErrors(calls(d))) },
    Kind {
        name: "slow_disk",
        harm: Harm::Delay,
        draw: |d| Fault::Disk(DiskFault::SlowDisk(limit(d, &[10, 100, 1_000]))),
    },
    Kind {
        name: "throttled_disk",
        harm: Harm::Delay,
        draw: |d| Fault::Disk(DiskFault::ThrottledDisk(limit(d, &[4_096, 65_536, 1 << 20]))),
    },
    Kind {
        name: "cold_cache",
        harm: Harm::Delay,
        draw: |d| Fault::Disk(DiskFault::ColdCache(limit(d, &[100, 1_000, 10_000]))),
    },
    Kind {
        name: "few_files",
        harm: Harm::Process,
        draw: |d| Fault::Disk(DiskFault::FewFiles(limit(d, &[0, 3, 8, 20]))),
    },
    Kind { name: "no_inodes", harm: Harm::Process, draw: |d| Fault::Disk(DiskFault::NoInodes(limit(d, &[0]))) },
    Kind { name: "disk_full", harm: Harm::Process, draw: disk_full },
];

fn fail_syncs(d: &mut Draw<'_>) -> Fault {
    let machine = d.broker();
    let count = d.random.between(1, 3) as u32;
    let for_us = d.us_up_to(3_000);
    Fault::Disk(DiskFault::FailSyncs { machine, count, for_us })
}

fn calls(d: &mut Draw<'_>) -> Calls {
    Calls { machine: d.broker(), count: d.random.between(1, 3) as u32, for_us: d.us_up_to(5_000) }
}

fn limit(d: &mut Draw<'_>, amounts: &[u64]) -> Limit {
    Limit { machine: d.broker(), amount: *d.random.pick(amounts), for_us: d.us_up_to(30_000) }
}

fn disk_full(d: &mut Draw<'_>) -> Fault {
    let machine = d.broker();
    let free_kib = d.random.below(128);
    let for_us = d.us_up_to(60_000);
    Fault::Disk(DiskFault::DiskFull { machine, free_kib, for_us })
}

impl DiskFault {
    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            DiskFault::Stall { for_us, .. }
            | DiskFault::FailSyncs { for_us, .. }
            | DiskFault::FailSyncsReverting { for_us, .. }
            | DiskFault::FailSyncsKeeping { for_us, .. }
            | DiskFault::FailSyncsUnwritten(Calls { for_us, .. })
            | DiskFault::WriteBackFails { for_us, .. }
            | DiskFault::DiskFull { for_us, .. } => *for_us,
            DiskFault::ReadErrors(calls)
            | DiskFault::WriteErrors(calls)
            | DiskFault::RenameErrors(calls)
            | DiskFault::DirSyncErrors(calls) => calls.for_us,
            DiskFault::SlowDisk(limit)
            | DiskFault::ThrottledDisk(limit)
            | DiskFault::ColdCache(limit)
            | DiskFault::FewFiles(limit)
            | DiskFault::NoInodes(limit) => limit.for_us,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let (DiskFault::Stall { machine, .. }
        | DiskFault::FailSyncs { machine, .. }
        | DiskFault::FailSyncsReverting { machine, .. }
        | DiskFault::FailSyncsKeeping { machine, .. }
        | DiskFault::FailSyncsUnwritten(Calls { machine, .. })
        | DiskFault::WriteBackFails { machine, .. }
        | DiskFault::ReadErrors(Calls { machine, .. })
        | DiskFault::WriteErrors(Calls { machine, .. })
        | DiskFault::RenameErrors(Calls { machine, .. })
        | DiskFault::DirSyncErrors(Calls { machine, .. })
        | DiskFault::SlowDisk(Limit { machine, .. })
        | DiskFault::ThrottledDisk(Limit { machine, .. })
        | DiskFault::ColdCache(Limit { machine, .. })
        | DiskFault::FewFiles(Limit { machine, .. })
        | DiskFault::NoInodes(Limit { machine, .. })
        | DiskFault::DiskFull { machine, .. }) = self;
        let Some(node) = world.find(machine) else { return false };
        let disk = world.disk(node);
        let lasts = Duration::from_micros(self.lasts_us());
        match self {
            DiskFault::Stall { .. } => disk.stall(lasts),
            DiskFault::SlowDisk(limit) => disk.slow_down(limit.amount as u32, lasts),
            DiskFault::ThrottledDisk(limit) => disk.throttle(limit.amount, lasts),
            DiskFault::ColdCache(limit) => disk.evict(Duration::from_micros(limit.amount), lasts),
            DiskFault::FewFiles(limit) => {
                world.excuse(node);
                disk.limit_files(Some(limit.amount as usize));
                world.later(lasts, move |world| {
                    disk.limit_files(None);
                    world.end_excuse(node);
                    restart(world, node);
                });
            }
            DiskFault::NoInodes(_) => {
                world.excuse(node);
                disk.fail_new_names(true);
                world.later(lasts, move |world| {
                    disk.fail_new_names(false);
                    world.end_excuse(node);
                    restart(world, node);
                });
            }
            DiskFault::WriteBackFails { .. } => {
                world.excuse(node);
                // The permission to exit without a violation (`excuse`) is not withdrawn at the restart, because the
                // restarted broker may be the first to fsync the file and get the error.
                disk.fail_write_back();
                world.later(lasts, move |world| restart(world, node));
            }
            DiskFault::ReadErrors(calls)
            | DiskFault::WriteErrors(calls)
            | DiskFault::RenameErrors(calls)
            | DiskFault::DirSyncErrors(calls) => {
                let fail: fn(&Drive, u32) = match self {
                    DiskFault::ReadErrors(_) => Drive::fail_reads,
                    DiskFault::WriteErrors(_) => Drive::fail_writes,
                    DiskFault::RenameErrors(_) => Drive::fail_renames,
                    _ => Drive::fail_dir_syncs,
                };
                world.excuse(node);
                fail(&disk, calls.count);
                world.later(lasts, move |world| {
                    fail(&disk, 0);
                    world.end_excuse(node);
                    restart(world, node);
                });
            }
            DiskFault::FailSyncs { count, .. }
            | DiskFault::FailSyncsReverting { count, .. }
            | DiskFault::FailSyncsKeeping { count, .. }
            | DiskFault::FailSyncsUnwritten(Calls { count, .. }) => {
                world.excuse(node);
                let pages = match self {
                    DiskFault::FailSyncsReverting { .. } => FailedPages::Reverted,
                    DiskFault::FailSyncsKeeping { .. } => FailedPages::Dirty,
                    DiskFault::FailSyncsUnwritten(_) => FailedPages::Unwritten,
                    _ => FailedPages::Clean,
                };
                disk.fail_syncs_with(*count, pages);
                world.later(lasts, move |world| {
                    world.disk(node).fail_syncs(0);
                    world.end_excuse(node);
                    restart(world, node);
                });
            }
            DiskFault::DiskFull { free_kib, .. } => {
                world.excuse(node);
                disk.leave_free(free_kib << 10);
                world.later(lasts, move |world| {
                    disk.set_capacity(DriveSettings::SSD.capacity);
                    world.end_excuse(node);
                });
            }
        }
        true
    }
}

/// Kills and restarts a broker, as an operator does after a disk error.
fn restart(world: &World, node: NodeId) {
    if world.is_alive(node) {
        world.kill(node);
    }
    world.boot(node);
}

/// Restarts each broker whose current process got a write-back error from an fsync. Returns whether there was one.
pub(crate) fn restart_after_failed_write_backs(world: &World) -> bool {
    let nodes = world.nodes_by_name().into_values();
    let failed: Vec<NodeId> = nodes.filter(|node| got_write_back_error(world, *node)).collect();
    failed.iter().for_each(|node| restart(world, *node));
    !failed.is_empty()
}

/// Whether an fsync has reported an injected write-back error to the process that now runs on `node`. The data that
/// failed to be written may stem from before that process started.
fn got_write_back_error(world: &World, node: NodeId) -> bool {
    let events = || {
        world.noted(node, |noted| {
            matches!(noted.what, What::Restarted | What::DiskSyncTellsOfAFailure).then_some(noted.what)
        })
    };
    world.is_alive(node) && world.is_excused(node) && events().last() == Some(&What::DiskSyncTellsOfAFailure)
}

/// Ends all faults of disks. Restarts each broker that is still allowed to fail because of a disk fault, since it may
/// have got a disk error.
pub(super) fn heal(world: &World) {
    for node in world.nodes_by_name().into_values() {
        let disk = world.disk(node);
        disk.repair();
        disk.set_capacity(DriveSettings::SSD.capacity);
        if world.take_excuse(node) {
            restart(world, node);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    #[test]
    fn the_operator_restarts_only_a_process_that_heard_of_a_failed_write_back() {
        simulate(0, |world| async move {
            let node = world.add_node("broker-0");
            let tell = || world.note(node, What::DiskSyncTellsOfAFailure, &[1], "");
            let is_restarted = || got_write_back_error(&world, node);
            tell();
            assert!(!is_restarted(), "no fault excuses it");
            world.excuse(node);
            assert!(is_restarted());
            world.kill(node);
            assert!(!is_restarted(), "it is dead");
            world.restart(node);
            assert!(!is_restarted(), "only the earlier process heard");
            tell();
            assert!(is_restarted());
        });
    }
}
