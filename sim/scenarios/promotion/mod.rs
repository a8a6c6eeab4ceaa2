//! A slave takes its master's place.

mod client_promotion;
pub(crate) mod one_master;
pub(crate) mod promoted;
mod promotion_fails;
mod reconfigured;
pub(crate) mod retried;
mod rules;
mod succession;
mod superseded;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "promotion",
    about: "A slave takes its master's place",
    scenarios: &[
        (rules::RULES, 5),
        (client_promotion::CLIENTS, 2),
        (promoted::WAITING, 2),
        (promoted::RETENTION, 2),
        (promotion_fails::PROMOTION_FAILS, 2),
        (reconfigured::STALE, 2),
        (reconfigured::SAME_ADDRESS, 2),
        (reconfigured::QUORUM, 2),
        (reconfigured::NAMESERVERS, 2),
        (retried::RETRIED, 2),
        (retried::PROMOTED, 2),
        (superseded::SUPERSEDED, 2),
        (superseded::RETURNS, 2),
        (superseded::CONSUMED, 2),
        (succession::REPEATED, 2),
        (succession::SURPLUS, 2),
        (succession::ROLLED_BACK, 2),
        (succession::ROLLING, 2),
        (succession::DELAYED, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "a promotion was refused for a slave that is away, and for one that has more",
    "producers of the library sent across a promotion",
    "a promoted broker started with the settings of a slave",
    "a master came back as a slave and was promoted",
    "a slave was promoted after the quorum had changed",
    "a list of NameServers changed while one of them hung",
    "a master started with an old disk",
    "every broker was restarted under load",
    "four masters delivered delayed messages in turn",
    "the old master ran when its successor took messages",
];
