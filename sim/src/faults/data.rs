//! Faults that destroy stored data. Each needs the permission of [`crate::disk::Atlas`], so that data that the
//! configuration promises to keep has a copy elsewhere, or can be rebuilt.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::commit_log::log_length;
use crate::disk::Content;
use crate::marks;
use crate::rot::flip;
use crate::world::{NodeId, World};

/// Faults that destroy or corrupt stored data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum DataFault {
    /// A machine restarts with an empty disk, provided that another machine has a copy of its data.
    DiskLost {
        machine: String,
        /// The time until the machine restarts.
        down_us: u64,
    },
    /// A slave's fsyncs report success without writing anything; then its power is cut.
    LyingDisk {
        machine: String,
        /// The time until the power is cut.
        for_us: u64,
        /// The time from the power cut until the machine restarts.
        down_us: u64,
    },
    /// Two slaves of one master are stopped, and come back with each other's disk.
    DisksSwapped {
        machine: String,
        other: String,
        /// The time until both machines restart.
        down_us: u64,
    },
    /// While a slave is down, bits flip in records that its master and all other slaves have.
    BitRot {
        machine: String,
        /// The time until the machine restarts.
        down_us: u64,
    },
    /// While the machine is down, it loses a file that can be rebuilt from the log, such as one of a consume queue or
    /// of the index.
    DerivedLost {
        machine: String,
        /// Selects the file: an index into the list of rebuildable files, modulo its length.
        number: u64,
        /// The time until the machine restarts.
        down_us: u64,
    },
    /// While the machine is down, a file that can be rebuilt from the log loses its second half.
    DerivedCut {
        machine: String,
        /// Selects the file: an index into the list of rebuildable files, modulo its length.
        number: u64,
        /// The time until the machine restarts.
        down_us: u64,
    },
}

pub(super) const KINDS: &[Kind] = &[
    Kind {
        name: "disk_lost",
        harm: Harm::Data,
        draw: |d| {
            let machine = slave(d);
            Fault::Data(DataFault::DiskLost { machine, down_us: d.us_up_to(5_000) })
        },
    },
    Kind {
        name: "lying_disk",
        harm: Harm::Data,
        draw: |d| {
            let machine = slave(d);
            let for_us = d.us_up_to(10_000);
            Fault::Data(DataFault::LyingDisk { machine, for_us, down_us: d.us_up_to(5_000) })
        },
    },
    Kind {
        name: "disks_swapped",
        harm: Harm::Data,
        draw: |d| {
            let machine = slave(d);
            let other = slave(d);
            Fault::Data(DataFault::DisksSwapped { machine, other, down_us: d.us_up_to(5_000) })
        },
    },
    Kind {
        name: "bit_rot",
        harm: Harm::Data,
        draw: |d| {
            let machine = slave(d);
            Fault::Data(DataFault::BitRot { machine, down_us: d.us_up_to(5_000) })
        },
    },
    Kind { name: "derived_lost", harm: Harm::Delay, draw: |d| derived(d, false) },
    Kind { name: "derived_cut", harm: Harm::Delay, draw: |d| derived(d, true) },
];

/// A random slave, or a master if there are no slaves. A master's data is usually the last good copy, which no fault
/// may destroy.
fn slave(d: &mut Draw<'_>) -> String {
    let slaves = d.roster.slaves.clone();
    if slaves.is_empty() {
        return d.broker();
    }
    d.random.pick(&slaves).clone()
}

fn derived(d: &mut Draw<'_>, cut: bool) -> Fault {
    let machine = d.broker();
    let number = d.random.below(1_000);
    let down_us = d.us_up_to(5_000);
    Fault::Data(match cut {
        true => DataFault::DerivedCut { machine, number, down_us },
        false => DataFault::DerivedLost { machine, number, down_us },
    })
}

impl DataFault {
    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            DataFault::LyingDisk { for_us, down_us, .. } => for_us + down_us,
            DataFault::DiskLost { down_us, .. }
            | DataFault::DisksSwapped { down_us, .. }
            | DataFault::BitRot { down_us, .. }
            | DataFault::DerivedLost { down_us, .. }
            | DataFault::DerivedCut { down_us, .. } => *down_us,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let (DataFault::DiskLost { machine, .. }
        | DataFault::LyingDisk { machine, .. }
        | DataFault::DisksSwapped { machine, .. }
        | DataFault::BitRot { machine, .. }
        | DataFault::DerivedLost { machine, .. }
        | DataFault::DerivedCut { machine, .. }) = self;
        let Some(node) = world.find(machine).filter(|node| world.is_alive(*node)) else { return false };
        let happened = match self {
            DataFault::DiskLost { .. } => lose_disk(world, node),
            DataFault::LyingDisk { for_us, down_us, .. } => {
                return lie(world, node, Duration::from_micros(*for_us), Duration::from_micros(*down_us));
            }
            DataFault::DisksSwapped { other, down_us, .. } => {
                let other = world.find(other).filter(|other| world.is_alive(*other) && *other != node);
                return other.is_some_and(|other| swap(world, [node, other], Duration::from_micros(*down_us)));
            }
            DataFault::BitRot { .. } => rot(world, node),
            DataFault::DerivedLost { number, .. } => lose_derived(world, node, *number, "derived_lost"),
            DataFault::DerivedCut { number, .. } => lose_derived(world, node, *number, "derived_cut"),
        };
        if happened {
            world.later(Duration::from_micros(self.lasts_us()), move |world| world.boot(node));
        }
        happened
    }
}

/// Makes the disk fake its fsyncs for `lasts`, then cuts the power and restarts the machine after `down`. If the broker
/// cannot start from what is left, the scenario has to replace the disk.
fn lie(world: &World, node: NodeId, lasts: Duration, down: Duration) -> bool {
    let allowed = world.with_atlas(|atlas| atlas.may_destroy_all(node));
    if allowed {
        world.disk(node).lie(true);
        world.later(lasts, move |world| {
            // If the machine is already down, no power cut is added: one during this period has lost the data of the
            // faked fsyncs just as well.
            world.disk(node).lie(false);
            if world.is_alive(node) {
                world.power_cut(node);
                world.later(down, move |world| world.boot(node));
            }
        });
    }
    allowed
}

/// Swaps two machines' disks, but only within one replica group: the disk of another group would be no copy.
fn swap(world: &World, nodes: [NodeId; 2], down: Duration) -> bool {
    let [one, other] = nodes;
    let allowed = world.with_atlas(|atlas| {
        atlas.copies_of(one).contains(&other) && atlas.may_destroy_all(one) && atlas.may_destroy_all(other)
    });
    if allowed {
        marks::mattered("disks_swapped");
        // Crash both kernels, because cached pages and unreported errors do not move with a disk.
        nodes.iter().for_each(|node| world.os_crash(*node));
        world.disk(one).swap_with(&world.disk(other));
        world.later(down, move |world| nodes.iter().for_each(|node| world.boot(*node)));
    }
    allowed
}

/// Kills the broker on `node`, and flips bits in some of its commit log records. Only records that all other members of
/// its replica group have are corrupted.
fn rot(world: &World, node: NodeId) -> bool {
    let others = world.with_atlas(|atlas| atlas.copies_of(node));
    let everywhere = others.iter().map(|other| log_length(world, *other)).min().unwrap_or(0);
    if everywhere == 0 || !world.with_atlas(|atlas| atlas.may_destroy_all(node)) {
        return false;
    }
    world.kill(node);
    let rotten = flip(world, node, (0..everywhere, true), &mut world.random("rot"));
    if !rotten.is_empty() {
        marks::mattered("bit_rot");
    }
    true
}

fn lose_disk(world: &World, node: NodeId) -> bool {
    let allowed = world.with_atlas(|atlas| atlas.may_destroy_all(node));
    if allowed {
        marks::mattered("disk_lost");
        world.kill(node);
        world.disk(node).wipe();
    }
    allowed
}

/// Picks a file that can be rebuilt from the log, if the machine has one.
pub(super) fn derived_file(world: &World, node: NodeId, number: u64) -> Option<PathBuf> {
    let mut files: Vec<PathBuf> = world.disk(node).paths();
    files.retain(|path| {
        let whole = !matches!(path.file_name().and_then(|name| name.to_str()), Some("abort" | "lock" | "checkpoint"));
        whole && Content::of(path) == Content::Derived
    });
    let path = files.get(number as usize % files.len().max(1))?;
    world.with_atlas(|atlas| atlas.may_destroy(node, path)).then(|| path.clone())
}

/// Kills the process, and removes or truncates a file that can be rebuilt from the log. Without such a file nothing
/// happens.
fn lose_derived(world: &World, node: NodeId, number: u64, kind: &'static str) -> bool {
    let disk = world.disk(node);
    let Some(path) = &derived_file(world, node, number) else { return false };
    world.kill(node);
    let done = match kind {
        "derived_lost" => disk.lose_file(path),
        _ => disk.lose_second_half(path),
    };
    if done.is_ok() {
        marks::mattered(kind);
    }
    true
}
