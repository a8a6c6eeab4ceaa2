//! A slave takes its master's place.

mod client_promotion;
mod late_tables;
mod promoted;
mod promotion_fails;
mod reconfigured;
mod retried;
mod rules;
mod succession;
mod superseded;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "promotion",
    about: "A slave takes its master's place",
    scenarios: &[
        (rules::RULES, 6),
        (late_tables::LATE_TABLES, 2),
        (client_promotion::CLIENTS, 2),
        (promoted::WAITING, 2),
        (promoted::RETENTION, 1),
        (promotion_fails::PROMOTION_FAILS, 3),
        (reconfigured::STALE, 1),
        (reconfigured::SAME_ADDRESS, 1),
        (reconfigured::QUORUM, 1),
        (reconfigured::NAMESERVERS, 1),
        (retried::RETRIED, 4),
        (retried::PROMOTED, 3),
        (superseded::SUPERSEDED, 2),
        (superseded::RETURNS, 3),
        (superseded::CONSUMED, 2),
        (succession::REPEATED, 1),
        (succession::SURPLUS, 2),
        (succession::ROLLED_BACK, 1),
        (succession::ROLLING, 1),
        (succession::DELAYED, 1),
    ],
};
