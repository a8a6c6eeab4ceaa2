//! The store and the disk under one broker.

mod batches;
mod cluster;
pub(crate) mod cold;
mod commit_steps;
mod deduplication;
mod disks;
mod hoarders;
mod load;
mod parked;
mod retention;
mod small_disk;
mod stalls;
pub(crate) mod store_crash;
mod store_damaged;
mod upkeep;
mod waiting;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "store",
    about: "The store and the disk under one broker",
    scenarios: &[
        (store_crash::POWER_CUT, 8),
        (store_crash::LONG, 3),
        (store_crash::TORN, 8),
        (store_crash::STALLED, 4),
        (store_crash::KILL, 4),
        (store_crash::ASYNC_POWER_CUT, 8),
        (batches::POWER_CUT, 2),
        (cluster::CALM, 1),
        (cluster::BROKER_POWER_CUT, 2),
        (cluster::BROKER_KILL, 2),
        (cluster::ASYNC_POWER_CUT, 3),
        (cluster::CLEAN_STOP, 2),
        (cluster::DELAYED, 2),
        (cluster::HANDED_BACK, 2),
        (stalls::STALLED_CUT, 2),
        (stalls::HANDED_BACK_FAILING, 2),
        (stalls::FAILED_SYNC_CUT, 2),
        (stalls::FREED, 1),
        (stalls::NEW_GROUP, 1),
        (upkeep::LONG_STALL, 1),
        (upkeep::SET_BACK, 1),
        (upkeep::INHERITED, 2),
        (upkeep::SLAVE_SYNCS, 1),
        (upkeep::NAMESERVER_OUT, 2),
        (commit_steps::ALONE, 4),
        (commit_steps::WITH_SLAVES, 2),
        (disks::SLOW, 1),
        (disks::FAILED_SYNC, 3),
        (disks::FULL, 1),
        (retention::RULES, 4),
        (waiting::STOPPED_GROUP, 6),
        (parked::ROLLS, 6),
        (small_disk::TOO_SMALL, 1),
        (small_disk::LONG_LEVEL, 1),
        (small_disk::DUE_AT_START, 1),
        (small_disk::FAST_LOG, 1),
        (deduplication::WINDOW, 3),
        (load::BUSY, 1),
        (load::IDLE, 1),
        (load::OVERLOAD, 1),
        (load::LARGE, 1),
        (load::HALF_OPEN, 1),
        (hoarders::HOARDERS, 3),
        (cold::CACHE, 2),
        (cold::NEIGHBOURS, 2),
        (store_damaged::DAMAGED, 16),
    ],
};
