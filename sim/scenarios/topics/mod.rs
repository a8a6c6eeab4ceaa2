//! Topics, groups and other tables of a broker.

mod deleted_topic;
mod journal;
mod many_groups;
mod many_topics;
mod model;
mod registers;
pub(crate) mod replace;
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
        (replace::REPLACE, 19),
        (replace::REPLACE_FAILOVER, 12),
    ],
};

/// The marks that only these scenarios reach.
pub const MARKS: &[&str] = &[
    "a broker restarted with changes in a journal",
    "offsets were compared with the model after a crash",
    replace::MOVED,
    "a replacement was undone",
    "two clients used one register at once",
];
