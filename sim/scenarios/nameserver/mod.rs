//! NameServers, registration and routes.

mod goodbyes;
mod lockstep;
mod nameserver_disk;
pub(crate) mod nameservers;
mod pretender;
mod route_changes;
mod route_model;
pub(crate) mod shared_name;
pub(crate) mod silences;
mod whole_routes;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "nameserver",
    about: "NameServers, registration and routes",
    scenarios: &[
        (nameservers::DISAGREEMENT, 1),
        (nameservers::MINORITY_LOST, 1),
        (nameserver_disk::KV_CONFIG, 12),
        (lockstep::MODEL, 6),
        (route_changes::CHANGES, 6),
        (goodbyes::GOODBYES, 2),
        (shared_name::SHARED_NAME, 1),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "NameServers disagreed about a broker",
    "a late registration was ignored",
    "a living broker left the route and came back",
    "a broker and a NameServer were apart for longer than the expiry",
    "a kv change failed or got no response",
    "the queues or the permission of a routed topic changed",
];
