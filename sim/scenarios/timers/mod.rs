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
