//! Consumer groups at the broker: members, offsets, locks, retries.

mod clients;
mod filters;
mod heartbeats;
mod leases;
mod offsets;
mod order;
mod pulls;
mod requests;
mod resets;
mod saves;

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
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "a member without heartbeats expired while the others stayed",
    "a restart had to keep exactly the last commit",
    "a restart came right after a tool changed offsets",
    "a lock was refused just before its lease ended",
    "a held pull stayed held behind a message of another tag",
    "a message was handed back for the last time",
    "a member with a filter came back after a kill",
    "a lock changed hands between machines",
    "a reset or a lock was refused because its save failed",
    "a promoted slave granted a lock",
    "a replier came back after a kill",
];
