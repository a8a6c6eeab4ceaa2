//! Topics, groups and other tables of a broker.

mod journal;
pub(crate) mod made_anew;
mod many_groups;
mod many_topics;
pub(crate) mod replace;
mod told_again;

use super::Subject;
use crate::kit::presets;

pub const SUBJECT: Subject = Subject {
    name: "topics",
    about: "Topics, groups and other tables of a broker",
    scenarios: &[
        (many_topics::MANY_TOPICS, 2),
        (many_groups::MANY_GROUPS, 6),
        (presets::MODEL, 16),
        (presets::REGISTERS, 16),
        (told_again::TOLD_AGAIN, 8),
        (presets::DELETED_TOPIC, 64),
        (made_anew::OUTLIVED, 2),
        (made_anew::UNSAVED, 2),
        (replace::REPLACE, 19),
        (replace::REPLACE_FAILOVER, 12),
    ],
};
