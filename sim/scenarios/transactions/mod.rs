//! Half messages, decisions and back-checks.

mod client_transactions;
pub(crate) mod decisions;
pub(crate) mod transaction_support;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "transactions",
    about: "Half messages, decisions and back-checks",
    scenarios: &[
        (decisions::TRANSACTIONS, 2),
        (decisions::ASYNC, 2),
        (decisions::CUT, 2),
        (decisions::GROUP_GONE, 2),
        (decisions::LIBRARY, 2),
        (decisions::SWARM, 2),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[];
