//! NameServers, registration and routes.

mod goodbyes;
mod lockstep;
mod nameserver_disk;
pub(crate) mod nameservers;
mod pretender;
mod route_changes;
mod route_model;
mod second_store;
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
        (second_store::SECOND_STORE, 2),
        (shared_name::SHARED_NAME, 1),
    ],
};
