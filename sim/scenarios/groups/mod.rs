//! Consumer groups at the broker: members, offsets, locks, retries.

mod clients;
mod filters;
mod heartbeats;
mod leases;
mod offsets;
mod order;
mod pulls;
mod replies;
mod requests;
mod resets;
mod saves;
mod shared_fsyncs;
mod stops;

use super::Subject;
use crate::kit::presets;

pub const SUBJECT: Subject = Subject {
    name: "groups",
    about: "Consumer groups at the broker: members, offsets, locks, retries",
    scenarios: &[
        (heartbeats::HEARTBEATS, 6),
        (offsets::COMMITS, 6),
        (offsets::TOOLS, 4),
        (presets::BYSTANDERS, 16),
        (saves::FAILING, 1),
        (saves::AHEAD, 2),
        (saves::RETRIES, 2),
        (shared_fsyncs::SHARED, 1),
        (leases::LEASES, 6),
        (pulls::PULLS, 6),
        (clients::LOCKS, 2),
        (clients::MEMBERS, 1),
        (clients::DEAD_LETTERS, 2),
        (clients::LONG_POLL, 1),
        (order::FENCED, 2),
        (order::PROMOTED, 1),
        (resets::LATE, 2),
        (filters::FILTERS, 1),
        (requests::REQUESTS, 1),
        (replies::ELSEWHERE, 3),
        (stops::CLEAN_STOP, 2),
    ],
};
