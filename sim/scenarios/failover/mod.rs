//! Controllers elect the master.
//!
//! Most scenarios are only a draft. Their faults name [roles](crate::faults::role), and may wait for one of the [`steps`].
//! One with clients of its own calls the four steps of [`crate::stage::Stage`] itself.

mod balancer;
mod balancer_stops;
mod caller;
mod commits;
mod drafts;
mod proxied;
mod sticky;
mod tools;

pub(crate) mod full_disks;
pub(crate) mod consumers;
pub(crate) mod copies;
pub(crate) mod cut_off;
pub(crate) mod growing;
mod administered;
pub(crate) mod lite;
mod lost_data;
mod lost_masters;
mod missing_group;
pub(crate) mod names;
mod operations;
pub(crate) mod order;
pub(crate) mod owed;
pub(crate) mod recovery;
pub(crate) mod service_address;
mod sets;
mod settings;
pub(crate) mod slow_disk;
mod slow_fsync;
mod stale_routes;
pub(crate) mod standby;
mod starts;
pub(crate) mod teams;
pub(crate) mod throttle;
mod waiting;
mod voter;

use super::Subject;
use crate::kit::presets;
use crate::stage::failover::steps;

pub const SUBJECT: Subject = Subject {
    name: "failover",
    about: "Controllers elect the master",
    scenarios: &[
        (lost_masters::KILL, 4),
        (lost_masters::LEADERS, 4),
        (lost_masters::PAUSE, 4),
        (lost_masters::SPLIT, 6),
        (lost_masters::STUCK, 2),
        (slow_disk::SLOW_DISK, 8),
        (sets::SLAVES, 4),
        (sets::EXPAND, 4),
        (sets::LAST, 4),
        (sets::ALONE, 4),
        (lost_data::ALL_DOWN, 4),
        (lost_masters::CHAIN, 6),
        (lost_masters::BATCHES, 2),
        (lost_data::DISK, 4),
        (voter::VOTER, 1),
        (voter::UNWRITABLE, 2),
        (voter::RELAYED, 2),
        (slow_fsync::SLOW_FSYNC, 4),
        (copies::SNAPSHOT, 4),
        (copies::TWIN, 2),
        (sets::HEADLESS, 4),
        (operations::ROLLING, 4),
        (stale_routes::STALE_ROUTES, 2),
        (stale_routes::STANDBY, 1),
        (stale_routes::LIBRARY, 2),
        (service_address::FOLLOWING, 2),
        (service_address::BALANCED, 2),
        (service_address::OUTSIDE, 2),
        (balancer_stops::STOPS, 1),
        (cut_off::CUT_OFF, 6),
        (cut_off::NO_WAIT, 1),
        (cut_off::ONLY_CONTROLLERS, 1),
        (cut_off::FORWARDED, 2),
        (owed::LEASES, 4),
        (owed::OWED, 3),
        (owed::SILENT_GROUP, 2),
        (consumers::NEW_GROUP, 4),
        (consumers::RESUMED, 4),
        (starts::STARTS, 2),
        (missing_group::MISSING_GROUP, 1),
        (order::ORDER, 2),
        (presets::TABLES, 160),
        (administered::ADMINISTERED, 2),
        (settings::SETTINGS, 2),
        (settings::FLUSH, 2),
        (settings::SHARED, 2),
        (teams::TEAMS, 2),
        (teams::LOST_LINKS, 1),
        (throttle::THROTTLE, 4),
        (lite::LITE, 4),
        (commits::COMMITS, 2),
        (waiting::WAITING, 2),
        (waiting::SLOW_SCAN, 1),
        (operations::ADOPT, 2),
        (growing::GROW, 4),
        (growing::WRONG_ORDER, 3),
        (operations::FORCED, 2),
        (recovery::RECOVER, 18),
        (recovery::BY_HAND, 18),
        (standby::SITE_LOST, 12),
        (standby::OUTRUN, 8),
        (standby::MOVE, 4),
        (standby::BROKEN_COPY, 2),
        (standby::FILLING, 4),
        (sets::LATECOMER, 2),
        (lost_data::DAMAGED, 4),
        (lost_data::SEGMENT_SIZE, 3),
        (presets::NEW_TOPICS, 8),
        (full_disks::FULL_MASTER, 6),
        (full_disks::ALL_FULL, 1),
        (full_disks::ALL_REFUSE, 1),
        (names::SLOW, 2),
        (names::STALE, 4),
        (operations::SWARM, 8),
    ],
};
