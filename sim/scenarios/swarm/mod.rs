//! Any faults at once, and the simulator itself.

mod ping;
mod processes;
mod swarms;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "swarm",
    about: "Any faults at once, and the simulator itself",
    scenarios: &[
        (ping::SCENARIO, 1),
        (processes::PROCESSES, 1),
        (swarms::NETWORK, 1),
        (swarms::SYNC, 1),
        (swarms::EVERYTHING, 2),
    ],
};
