//! The client library: rebalance, routes, seeking.

mod client_edges;
mod client_failover;
mod client_groups;
mod client_handover;
mod client_options;
mod client_redelivery;
mod client_routes;
mod client_seek;
mod client_stuck;
mod client_upkeep;
mod client_waiting;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "library",
    about: "The client library: rebalance, routes, seeking",
    scenarios: &[
        (client_handover::HANDOVER, 4),
        (client_redelivery::REDELIVERY, 3),
        (client_options::OPTIONS, 2),
        (client_failover::FAILOVER, 4),
        (client_upkeep::LEASE, 1),
        (client_upkeep::UNTOLD, 1),
        (client_stuck::HAND_BACK, 2),
        (client_stuck::EXPIRED, 1),
        (client_groups::STORM, 2),
        (client_groups::ORDERED, 2),
        (client_groups::RETRIES, 1),
        (client_groups::SCHEDULED, 2),
        (client_groups::POLLING, 2),
        (client_edges::LOCK_LOST, 1),
        (client_edges::STALE_ROUTES, 1),
        (client_groups::LATE_ANSWERS, 1),
        (client_routes::GROWS, 1),
        (client_routes::SILENT, 1),
        (client_seek::SEEK, 4),
        (client_waiting::WAITING, 3),
        (client_groups::SWARM, 2),
    ],
};
