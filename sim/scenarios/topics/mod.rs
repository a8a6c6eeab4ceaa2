//! Topics, groups and other tables of a broker.

mod deleted_topic;
mod journal;
mod many_groups;
mod many_topics;
mod model;
mod registers;
mod told_again;

use super::Subject;

pub const SUBJECT: Subject = Subject {
    name: "topics",
    about: "Topics, groups and other tables of a broker",
    scenarios: &[
        (many_topics::MANY_TOPICS, 2),
        (many_groups::MANY_GROUPS, 6),
        (model::MODEL, 3),
        (registers::REGISTERS, 6),
        (told_again::TOLD_AGAIN, 8),
        (deleted_topic::DELETED, 6),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "a broker restarted with changes in a journal",
    "offsets were compared with the model after a crash",
    "two clients used one register at once",
];
