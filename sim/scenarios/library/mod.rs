//! The client library: rebalance, routes, seeking.

mod client_edges;
mod client_groups;
pub(crate) mod client_producers;
mod client_routes;
mod client_seek;
pub(crate) mod client_support;
mod client_waiting;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "library",
    about: "The client library: rebalance, routes, seeking",
    scenarios: &[
        (client_groups::STORM, 2),
        (client_groups::ORDERED, 2),
        (client_groups::RETRIES, 2),
        (client_groups::SCHEDULED, 2),
        (client_groups::POLLING, 2),
        (client_edges::LOCK_LOST, 2),
        (client_edges::STALE_ROUTES, 2),
        (client_edges::LATE_ANSWERS, 2),
        (client_routes::GROWS, 2),
        (client_routes::SILENT, 2),
        (client_seek::SEEK, 2),
        (client_waiting::WAITING, 2),
        (client_groups::SWARM, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
