//! The record of changes: the body of each of its records in the log, and those of GET_CHANGES. All are standard JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::env::Millis;

/// A field of a reset: a name that all requests of one command have.
pub(crate) const COMMAND: &str = "commandId";
/// Begins a [`COMMAND`] of the form `line:NAME CLIENT`. All runs of one command line have the same `NAME`.
pub(crate) const LINE: &str = "line:";
/// A field of a response: the change is not in the record, or not at all replicas.
pub(crate) const UNRECORDED: &str = "unrecorded";
/// The key under which the change of a group names a message that was skipped.
pub(crate) const SKIPPED: &str = "skipped";

pub(crate) const TOPIC: &str = "topic";
pub(crate) const GROUP: &str = "group";
pub(crate) const OFFSETS: &str = "offsets";
pub(crate) const USER: &str = "user";
pub(crate) const SETTINGS: &str = "settings";

/// By field, or for offsets by queue id.
pub(crate) type Values = BTreeMap<String, String>;

/// What one request has done to one row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RecordedChange {
    /// It rises within a run of a broker. A copy of the record has the same.
    pub id: u64,
    pub time: Millis,
    pub user: Option<String>,
    pub address: String,
    pub request: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// One of the five constants above.
    pub kind: String,
    pub name: String,
    /// Of offsets, whose `name` is the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Why the request did not succeed. The values say what has changed all the same.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The fields that differ.
    pub old: Values,
    pub new: Values,
    /// The values were too long to store.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_values: bool,
}

impl RecordedChange {
    /// The name of its command line; see [`LINE`].
    #[cfg(feature = "operations")]
    pub(crate) fn line(&self) -> Option<&str> {
        self.command.as_deref()?.strip_prefix(LINE)?.split(' ').next()
    }

    /// As rights name it.
    pub(crate) fn resource(&self) -> String {
        let kind = match &*self.kind {
            TOPIC => "Topic",
            USER => "User",
            SETTINGS => "Broker",
            _ => "Group",
        };
        format!(
            "{kind}:{}{}",
            self.name,
            self.topic.as_ref().map(|topic| format!(", Topic:{topic}")).unwrap_or_default()
        )
    }
}

/// What is not named matches all.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ChangeQuery {
    pub kind: Option<String>,
    /// Also matches the topic of offsets.
    pub name: Option<String>,
    pub user: Option<String>,
    pub since: Option<Millis>,
    /// So many of the newest.
    pub limit: usize,
}

impl ChangeQuery {
    pub(crate) fn matches(&self, change: &RecordedChange) -> bool {
        self.kind.as_ref().is_none_or(|kind| *kind == change.kind)
            && self.name.as_ref().is_none_or(|name| *name == change.name || change.topic.as_ref() == Some(name))
            && self.user.as_ref().is_none_or(|user| change.user.as_ref() == Some(user))
            && self.since.is_none_or(|since| since <= change.time)
    }
}

#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ChangeList {
    /// Oldest first.
    pub changes: Vec<RecordedChange>,
    /// The caller may not see all.
    pub is_partial: bool,
    /// Neither the record nor the log has dropped anything since the store was created.
    pub is_whole: bool,
}
