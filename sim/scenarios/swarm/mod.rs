//! Any faults at once, and the simulator itself.

mod ping;
mod processes;
mod swarms;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "swarm",
    about: "Any faults at once, and the simulator itself",
    scenarios: &[
        (ping::SCENARIO, 2),
        (processes::PROCESSES, 2),
        (swarms::NETWORK, 2),
        (swarms::SYNC, 2),
        (swarms::EVERYTHING, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
