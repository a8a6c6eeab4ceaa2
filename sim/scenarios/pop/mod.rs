//! POP consumers: receives, acks and changes of the invisible time, under faults.
//!
//! [`consumer`] records what clients saw and [`crate::workload::pop`] judges that against INV-POP-1 to 6, 8 and 9.
//! [`inside`] looks at the broker for INV-POP-7 and 10. Every scenario ends with all of them, in [`group::PopGroup::end`],
//! except [`java_push`], whose consumer is not shown its true delivery attempts.

mod consumer;
mod group;
mod habits;
pub(crate) mod inside;
mod java_push;
mod journal;
mod load;
mod promotions;
pub(crate) mod renewal;
mod rules;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "pop",
    about: "POP consumers",
    scenarios: &[
        (load::CALM, 3),
        (rules::RULES, 2),
        (rules::FIFO, 2),
        (renewal::RENEWAL, 1),
        (java_push::JAVA_PUSH, 4),
        (load::CRASHES, 6),
        (load::DEAD_LETTERS, 3),
        (journal::POWER_CUT, 2),
        (journal::LOST_RECORD, 2),
        (journal::UNCONFIRMED, 2),
        (journal::RETENTION, 4),
        (promotions::OLD_HANDLE, 1),
        (promotions::RESET, 4),
        (promotions::ONE_HOLDER, 1),
        (load::SWARM, 6),
    ],
};
