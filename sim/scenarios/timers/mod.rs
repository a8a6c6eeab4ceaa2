//! Delayed and timed messages.

mod clock_jumps;
mod timed;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "timers",
    about: "Delayed and timed messages",
    scenarios: &[
        (clock_jumps::JUMPS, 2),
        (timed::CALM, 2),
        (timed::POWER_CUT, 2),
        (timed::ASYNC_POWER_CUT, 2),
        (timed::FULL, 2),
        (timed::UNREADABLE, 2),
        (timed::RETENTION, 2),
        (timed::LEVELS_RETENTION, 2),
        (timed::QUEUES_REMOVED, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
