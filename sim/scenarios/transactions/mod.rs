//! Half messages, decisions and back-checks.

mod account;
mod back_checks;
mod client_transactions;
pub(crate) mod decisions;
mod guards;
mod on_disk;
pub(crate) mod story;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "transactions",
    about: "Half messages, decisions and back-checks",
    scenarios: &[
        (decisions::TRANSACTIONS, 7),
        (decisions::ASYNC, 6),
        (decisions::CUT, 4),
        (decisions::GROUP_GONE, 2),
        (decisions::SHARED_GROUP, 2),
        (decisions::LIBRARY, 3),
        (decisions::ORDERED, 3),
        (decisions::SWARM, 5),
        (guards::GUARDS, 5),
        (guards::PATIENCE, 4),
    ],
};
