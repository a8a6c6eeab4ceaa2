//! Disks that lose what they were given. The atlas is asked first: what the configuration promises to keep has a copy
//! elsewhere, or follows from what is left.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fault, Harm, Kind};
use crate::disk::Content;
use crate::marks;
use crate::replicas::log_length;
use crate::rot::flip;
use crate::world::{NodeId, World};

/// Faults of data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum DataFault {
    /// A machine comes back with an empty disk, if others have what it had.
    DiskLost {
        /// Which.
        machine: String,
        /// Until it comes back.
        down_us: u64,
    },
    /// Syncs of a slave's disk say that all is well and do nothing; then the power is cut.
    LyingDisk {
        /// Which.
        machine: String,
        /// Until the power is cut.
        for_us: u64,
        /// Until it comes back.
        down_us: u64,
    },
    /// Two slaves of one master are stopped, and come back with each other's disk.
    DisksSwapped {
        /// One.
        machine: String,
        /// The other.
        other: String,
        /// Until they come back.
        down_us: u64,
    },
    /// While a slave is down bits rot in messages that its master and all other slaves have.
    BitRot {
        /// Which.
        machine: String,
        /// Until it comes back.
        down_us: u64,
    },
    /// While the machine is down a file is gone that follows from the log: of a queue or of the index.
    DerivedLost {
        /// Which.
        machine: String,
        /// Which of such files, counted round and round.
        number: u64,
        /// Until it comes back.
        down_us: u64,
    },
    /// While the machine is down a file that follows from the log loses its second half.
    DerivedCut {
        /// Which.
        machine: String,
        /// Which of such files, counted round and round.
        number: u64,
        /// Until it comes back.
        down_us: u64,
    },
}

/// The kinds.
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

/// A slave, where there is one: the atlas would refuse most others.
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
            DataFault::DerivedLost { number, .. } => damage(world, node, *number, "derived_lost"),
            DataFault::DerivedCut { number, .. } => damage(world, node, *number, "derived_cut"),
        };
        if happened {
            world.later(Duration::from_micros(self.lasts_us()), move |world| world.boot(node));
        }
        happened
    }
}

/// Whoever finds that a disk has lied puts an empty one in if the broker does not start from what is left.
fn lie(world: &World, node: NodeId, lasts: Duration, down: Duration) -> bool {
    let allowed = world.with_atlas(|atlas| atlas.may_destroy_all(node));
    if allowed {
        world.disk(node).lie(true);
        world.later(lasts, move |world| {
            // What a power cut took meanwhile is gone as well.
            world.disk(node).lie(false);
            if world.is_alive(node) {
                world.power_cut(node);
                world.later(down, move |world| world.boot(node));
            }
        });
    }
    allowed
}

/// Only disks of one master's slaves: another master's would be no copy.
fn swap(world: &World, nodes: [NodeId; 2], down: Duration) -> bool {
    let [one, other] = nodes;
    let allowed = world.with_atlas(|atlas| {
        atlas.copies_of(one).contains(&other) && atlas.may_destroy_all(one) && atlas.may_destroy_all(other)
    });
    if allowed {
        marks::mattered("disks_swapped");
        // What a kernel knows of a disk does not travel with it: cached pages, and errors that it has yet to tell.
        nodes.iter().for_each(|node| world.os_crash(*node));
        world.disk(one).swap_with(&world.disk(other));
        world.later(down, move |world| nodes.iter().for_each(|node| world.boot(*node)));
    }
    allowed
}

/// Kills the process and flips bits of some records that all other machines with a copy have.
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

/// A file that follows from the log, if the machine has one.
pub(super) fn derived_file(world: &World, node: NodeId, number: u64) -> Option<PathBuf> {
    let mut files: Vec<PathBuf> = world.disk(node).paths();
    files.retain(|path| {
        let whole = !matches!(path.file_name().and_then(|name| name.to_str()), Some("abort" | "lock" | "checkpoint"));
        whole && Content::of(path) == Content::Derived
    });
    let path = files.get(number as usize % files.len().max(1))?;
    world.with_atlas(|atlas| atlas.may_destroy(node, path)).then(|| path.clone())
}

/// Kills the process and takes a file, or half of one. Without such a file nothing happens.
fn damage(world: &World, node: NodeId, number: u64, kind: &'static str) -> bool {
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
