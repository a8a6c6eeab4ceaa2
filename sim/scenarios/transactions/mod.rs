//! Half messages, decisions and back-checks.

mod account;
mod back_checks;
mod client_transactions;
pub(crate) mod decisions;
mod guards;
mod on_disk;
mod requests;
pub(crate) mod story;
pub(crate) mod transaction_support;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "transactions",
    about: "Half messages, decisions and back-checks",
    scenarios: &[
        (decisions::TRANSACTIONS, 14),
        (decisions::ASYNC, 8),
        (decisions::CUT, 5),
        (decisions::GROUP_GONE, 3),
        (decisions::LIBRARY, 5),
        (decisions::SWARM, 7),
        (guards::GUARDS, 5),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "a commit followed a back-check",
    "a power cut took an acknowledged half message",
    "a transaction that was given up was resumed",
    "a transaction was given up",
    "an open transaction outlived its broker's process",
];
