//! The store and the disk under one broker.

mod cluster;
mod disks;
mod hoarders;
mod load;
mod small_disk;
mod stalls;
pub(crate) mod store_crash;
mod store_damaged;
mod upkeep;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "store",
    about: "The store and the disk under one broker",
    scenarios: &[
        (store_crash::POWER_CUT, 2),
        (store_crash::LONG, 2),
        (store_crash::TORN, 2),
        (store_crash::STALLED, 2),
        (store_crash::KILL, 2),
        (store_crash::ASYNC_POWER_CUT, 2),
        (cluster::CALM, 2),
        (cluster::BROKER_POWER_CUT, 2),
        (cluster::BROKER_KILL, 2),
        (cluster::ASYNC_POWER_CUT, 2),
        (cluster::CLEAN_STOP, 2),
        (cluster::DELAYED, 2),
        (cluster::HANDED_BACK, 2),
        (stalls::STALLED_CUT, 2),
        (stalls::HANDED_BACK_FAILING, 2),
        (stalls::FAILED_SYNC_CUT, 2),
        (stalls::FREED, 2),
        (stalls::NEW_GROUP, 2),
        (upkeep::LONG_STALL, 2),
        (upkeep::SET_BACK, 2),
        (upkeep::INHERITED, 2),
        (upkeep::SLAVE_SYNCS, 2),
        (upkeep::NAMESERVER_OUT, 2),
        (disks::SLOW, 2),
        (disks::FAILED_SYNC, 2),
        (disks::FULL, 2),
        (small_disk::TOO_SMALL, 2),
        (small_disk::LONG_LEVEL, 2),
        (load::BUSY, 2),
        (load::IDLE, 2),
        (load::OVERLOAD, 2),
        (load::LARGE, 2),
        (load::HALF_OPEN, 2),
        (hoarders::HOARDERS, 2),
        (store_damaged::DAMAGED, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
