//! Delayed and timed messages.

mod clock_jumps;
mod partly_moved;
mod rules;
mod timed;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "timers",
    about: "Delayed and timed messages",
    scenarios: &[
        (rules::SENDS, 2),
        (rules::FAR, 3),
        (clock_jumps::JUMPS, 2),
        (timed::CALM, 1),
        (timed::POWER_CUT, 2),
        (timed::ASYNC_POWER_CUT, 4),
        (timed::FULL, 2),
        (timed::UNREADABLE, 1),
        (timed::RETENTION, 1),
        (timed::LEVELS_RETENTION, 2),
        (partly_moved::SCENARIO, 2),
        (timed::QUEUES_REMOVED, 1),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "a message that waited through a restart was delivered",
    "a crash took a delivery that was not synced",
    "a send at a limit was accepted and one beyond it was refused",
    "a message came after it was rolled",
    "a delay level was split between the timer and itself",
];
