//! NameServers, registration and routes.

mod goodbyes;
mod lockstep;
mod nameserver_disk;
pub(crate) mod nameservers;
mod pretender;
mod route_model;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "nameserver",
    about: "NameServers, registration and routes",
    scenarios: &[
        (nameservers::DISAGREEMENT, 2),
        (nameservers::MINORITY_LOST, 2),
        (nameserver_disk::KV_CONFIG, 2),
        (lockstep::MODEL, 6),
        (goodbyes::GOODBYES, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &["a late registration was ignored"];
