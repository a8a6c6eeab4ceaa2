//! The bodies of bulk deletions, and of UPDATE_AND_CREATE_STATIC_TOPIC.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The body of DELETE_SUBSCRIPTION_GROUP_LIST.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct DeletedGroups {
    pub group_name_list: Vec<String>,
    pub clean_offset: bool,
}

/// The body of UPDATE_AND_CREATE_STATIC_TOPIC.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct QueueMapping {
    /// For each logical queue, the places where it has been.
    hosted_queues: BTreeMap<i32, Vec<QueuePlace>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct QueuePlace {
    r#gen: i32,
    logic_offset: i64,
    start_offset: i64,
}

impl QueueMapping {
    /// Whether no queue has moved, so that an ordinary topic has the same offsets.
    pub(crate) fn is_unmoved(&self) -> bool {
        let is_first = |place: &QueuePlace| place.r#gen == 0 && place.logic_offset == 0 && place.start_offset == 0;
        self.hosted_queues.values().all(|places| matches!(&places[..], [only] if is_first(only)))
    }
}
