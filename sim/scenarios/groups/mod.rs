//! Consumer groups at the broker: members, offsets, locks, retries.

mod clients;
mod filters;
mod order;
mod requests;
mod resets;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "groups",
    about: "Consumer groups at the broker: members, offsets, locks, retries",
    scenarios: &[
        (clients::LOCKS, 2),
        (clients::MEMBERS, 2),
        (clients::DEAD_LETTERS, 2),
        (clients::LONG_POLL, 2),
        (order::FENCED, 2),
        (order::PROMOTED, 2),
        (resets::LATE, 2),
        (filters::FILTERS, 2),
        (requests::REQUESTS, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
