//! Faults of replica groups with automatic failover: an operator's actions, and data loss that only such a group has to
//! survive.

use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};

use super::{DiskFate, Draw, Fault, Harm, Kind};
use crate::marks;
use crate::world::{NodeId, World};

/// Resolves roles such as `@master` to machines, and carries out [`GroupFault`]s.
pub trait Roles: Send + Sync {
    /// The machine that has one of the [roles](super::role) in the replica group of this index.
    fn holder(&self, role: &str, broker: usize) -> Option<NodeId>;

    /// Begins the fault; false if it cannot happen now.
    fn begin(&self, fault: &GroupFault) -> bool;

    /// Whether a machine may lose fsynced data in this way. If so, the loss is recorded as having happened.
    fn may_lose_data(&self, _node: NodeId, _fate: DiskFate) -> bool {
        false
    }
}

/// The [`Roles`] of a run, if it has any.
#[derive(Default)]
struct Installed(OnceLock<Arc<dyn Roles>>);

impl World {
    /// Installs the run's [`Roles`]. Only the first call has an effect.
    pub(crate) fn set_roles(&self, roles: Arc<dyn Roles>) {
        let _ = self.extension::<Installed>().0.set(roles);
    }

    pub(crate) fn roles(&self) -> Option<Arc<dyn Roles>> {
        self.extension::<Installed>().0.get().cloned()
    }
}

/// Faults of replica groups with automatic failover. `down_us` is the time until a machine is started again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum GroupFault {
    /// SIGTERM, and a power cut once the process has ended.
    Restart { machine: String, down_us: u64 },
    /// Each server in turn is restarted, as soon as all replica groups have recovered.
    RollingRestart { down_us: u64 },
    /// An operator makes this machine the master with `metaq broker promote --id`, and adds `--force` if `force` is
    /// set.
    Promote { machine: String, force: bool },
    /// The machine returns with an empty disk. Only one machine of a run can lose synced data.
    DiskEmptied { machine: String, down_us: u64 },
    /// A snapshot of the machine's whole disk is taken. After `for_us` the machine is killed, and returns from that
    /// snapshot. It counts as the run's one loss of synced data.
    SnapshotRestored { machine: String, for_us: u64, down_us: u64 },
    /// The process is killed, and a bit of the first record of its log flips.
    FirstRecordRots { machine: String, down_us: u64 },
    /// The broker is killed, and the oldest of its commit log segments is deleted. An operator wipes the disk 2 s after
    /// the broker has restarted.
    OldestSegmentLost { machine: String, down_us: u64 },
    /// An operator migrates the cluster to automatic failover: restarts the NameServers with `--peers`, and then the
    /// slaves and masters with `--failover`.
    MoveIn { down_us: u64 },
    /// All controllers are killed and lose their files.
    ControllersWiped { down_us: u64 },
    /// An operator turns automatic failover off: runs `metaq broker manual`, and restarts each broker without
    /// `--failover`.
    MoveOut { down_us: u64 },
}

const fn kind(name: &'static str, draw: fn(&mut Draw<'_>) -> Fault) -> Kind {
    Kind { name, harm: Harm::Group, draw }
}

pub(super) const KINDS: &[Kind] = &[
    kind("restart", |d| Fault::Group(GroupFault::Restart { machine: d.server(), down_us: d.us_up_to(3_000) })),
    kind("rolling_restart", |d| Fault::Group(GroupFault::RollingRestart { down_us: d.us_up_to(1_000) })),
    kind("promote", |d| Fault::Group(GroupFault::Promote { machine: d.member(), force: false })),
    kind("disk_emptied", |d| Fault::Group(GroupFault::DiskEmptied { machine: d.member(), down_us: d.us_up_to(3_000) })),
    kind("snapshot_restored", |d| {
        let machine = if d.random.chance(700) { d.member() } else { d.server() };
        let for_us = d.random.between(1_000, 5_000_000);
        Fault::Group(GroupFault::SnapshotRestored { machine, for_us, down_us: d.us_up_to(3_000) })
    }),
    kind("first_record_rots", |d| {
        Fault::Group(GroupFault::FirstRecordRots { machine: d.broker(), down_us: d.us_up_to(3_000) })
    }),
    kind("oldest_segment_lost", |d| {
        Fault::Group(GroupFault::OldestSegmentLost { machine: d.member(), down_us: d.us_up_to(3_000) })
    }),
    kind("move_in", |d| Fault::Group(GroupFault::MoveIn { down_us: d.us_up_to(500) })),
    kind("controllers_wiped", |d| Fault::Group(GroupFault::ControllersWiped { down_us: d.us_up_to(2_000) })),
    kind("move_out", |d| Fault::Group(GroupFault::MoveOut { down_us: d.us_up_to(500) })),
];

impl GroupFault {
    /// The fault's duration. That of an operation with many steps is 0, because the run waits for the simulated
    /// operator to finish anyway.
    pub(super) fn lasts_us(&self) -> u64 {
        match self {
            GroupFault::DiskEmptied { down_us, .. }
            | GroupFault::FirstRecordRots { down_us, .. }
            | GroupFault::OldestSegmentLost { down_us, .. } => *down_us,
            GroupFault::SnapshotRestored { for_us, down_us, .. } => for_us + down_us,
            _ => 0,
        }
    }

    pub(super) fn apply(&self, world: &World) -> bool {
        let happened = world.roles().is_some_and(|roles| roles.begin(self));
        if happened {
            marks::mattered(Fault::Group(self.clone()).kind().name);
        }
        happened
    }
}
