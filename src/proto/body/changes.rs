//! The audit record of administrative changes: the body of each entry in the log, and the bodies of GET_CHANGES. All
//! are standard JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::env::Millis;

/// Begins a `commandId` of the form `line:NAME CLIENT`. All runs of one command line have the same `NAME`.
pub(crate) const LINE: &str = "line:";
/// The key under which the change of a group names a message that was skipped.
pub(crate) const SKIPPED: &str = "skipped";

pub(crate) const TOPIC: &str = "topic";
pub(crate) const GROUP: &str = "group";
pub(crate) const OFFSETS: &str = "offsets";
pub(crate) const USER: &str = "user";
pub(crate) const SETTINGS: &str = "settings";
/// The members of a replica group, and their roles.
pub(crate) const REPLICAS: &str = "replicas";

/// Values keyed by field name or, for offsets, by queue id.
pub(crate) type Values = BTreeMap<String, String>;

/// The change that one request made to one topic, group, user, set of offsets or broker's settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RecordedChange {
    /// Increases within one run of a broker. A copy of the entry keeps the id.
    pub id: u64,
    pub time: Millis,
    pub user: Option<String>,
    pub address: String,
    pub request: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// One of [`TOPIC`], [`GROUP`], [`OFFSETS`], [`USER`], [`SETTINGS`] and [`REPLICAS`].
    pub kind: String,
    pub name: String,
    /// For a change of offsets, their topic. `name` is then the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Why the request did not succeed. `old` and `new` still show what it changed.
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
    /// The name of the command line that made the change; see [`LINE`].
    #[cfg(feature = "operations")]
    pub(crate) fn line(&self) -> Option<&str> {
        self.command.as_deref()?.strip_prefix(LINE)?.split(' ').next()
    }

    /// The changed resource in the notation of ACL policies, such as `Topic:orders`.
    pub(crate) fn resource(&self) -> String {
        let kind = match &*self.kind {
            TOPIC => "Topic",
            USER => "User",
            SETTINGS | REPLICAS => "Broker",
            _ => "Group",
        };
        format!(
            "{kind}:{}{}",
            self.name,
            self.topic.as_ref().map(|topic| format!(", Topic:{topic}")).unwrap_or_default()
        )
    }
}

/// The body of REPORT_CHANGE. The master adds the caller, the time and its own name.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct ReportedChange {
    pub kind: ReportedKind,
    pub old: Values,
    pub new: Values,
}

/// Recorded as [`SETTINGS`] and [`REPLICAS`].
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum ReportedKind {
    Settings,
    Replicas,
}

/// The filter of GET_CHANGES. An absent field matches every change.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ChangeQuery {
    pub kind: Option<String>,
    /// Also matches the topic of offsets.
    pub name: Option<String>,
    pub user: Option<String>,
    pub since: Option<Millis>,
    /// The most changes to return. The newest are kept.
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
    /// The caller lacks the right to see all changes.
    pub is_partial: bool,
    /// Neither the record nor the log has dropped anything since the store was created.
    pub is_whole: bool,
}
