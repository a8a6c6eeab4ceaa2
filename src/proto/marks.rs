//! Pending changes: the controllers' notes of changes that a replica group has missed. A pending change names a row of
//! the brokers' tables, and holds none of its content.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

/// The most pending changes in one request. Each replica group has room for this many.
pub(crate) const PENDING_CHANGES_MAX: usize = 256;
/// A replica group may exceed [`PENDING_CHANGES_MAX`] while the total of all groups stays within this limit. Each save
/// rewrites the controller's whole state.
pub(crate) const SHARED_PENDING_CHANGES_MAX: usize = 4096;

/// The row of a broker's tables that a pending change is about: a topic, a consumer group or a user.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Row {
    /// A topic's settings.
    Topic(String),
    /// A consumer group's settings and consume modes.
    Group(String),
    /// A user's secrets, type, status and rights.
    User(String),
    /// Every user. A replica group that was retired may have missed any change.
    AllUsers,
}

impl Row {
    /// Whether the row decides who may connect.
    pub(crate) fn is_about_users(&self) -> bool {
        matches!(self, Row::User(_) | Row::AllUsers)
    }

    /// Whether a replica group that lacks this row may lack `other`.
    pub(crate) fn covers(&self, other: &Row) -> bool {
        self == other || *self == Row::AllUsers && other.is_about_users()
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Row::Topic(name) => write!(f, "topic {}", name.escape_debug()),
            Row::Group(name) => write!(f, "group {}", name.escape_debug()),
            Row::User(name) => write!(f, "user {}", name.escape_debug()),
            Row::AllUsers => f.write_str("all users"),
        }
    }
}

/// What a command has done to a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Edit {
    /// Created the row where it was missing.
    Add,
    /// Changed the row where it existed.
    Update,
    /// Created or changed the row. Every change of a user is a `Replace`, including its deletion.
    Replace,
    /// Deleted the row, with its messages or offsets.
    Delete,
    /// Deleted a consumer group, and kept its offsets.
    DeleteSettings,
}

impl Edit {
    pub(crate) fn deletes(self) -> bool {
        matches!(self, Edit::Delete | Edit::DeleteSettings)
    }
}

/// The fields of a topic that an [`Edit::Update`] has left alone. A replica group keeps its own values of these.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct KeptFields {
    pub read_queues: bool,
    pub write_queues: bool,
    pub permission: bool,
}

impl KeptFields {
    /// The fields that both updates have left alone.
    pub(crate) fn and(self, other: KeptFields) -> KeptFields {
        KeptFields {
            read_queues: self.read_queues && other.read_queues,
            write_queues: self.write_queues && other.write_queues,
            permission: self.permission && other.permission,
        }
    }

    fn is_empty(&self) -> bool {
        *self == KeptFields::default()
    }
}

/// MARK_CHANGE, from a tool to the leading controller. A successful response has no body.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct MissedChange {
    /// What was changed.
    pub edits: Vec<(Row, Edit)>,
    /// The broker names that have the change.
    pub holders: BTreeSet<String>,
    /// The broker names that lack the change.
    pub lacking: BTreeSet<String>,
    #[serde(skip_serializing_if = "KeptFields::is_empty")]
    pub(crate) kept: KeptFields,
}

/// What one replica group has to do about one row. It deletes first, and then copies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct PendingChange {
    /// The topic, consumer group or user that was changed.
    pub row: Row,
    /// The version of the group in which the change was recorded. A later change of the row raises it.
    pub number: u64,
    /// The broker names that have the newest change.
    pub holders: BTreeSet<String>,
    /// The row was deleted meanwhile.
    pub deletion: Option<Edit>,
    /// Copy the row if it is missing.
    pub creates: bool,
    /// Copy the row if it exists.
    pub overwrites: bool,
    #[serde(default, skip_serializing_if = "KeptFields::is_empty")]
    pub(crate) kept: KeptFields,
}

impl PendingChange {
    /// Whether the row must be copied from one of the holders.
    pub(crate) fn copies(&self) -> bool {
        self.creates || self.overwrites
    }
}

/// A master has done the next step of a pending change, and its in-sync set has saved that.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Served {
    /// The topic, consumer group or user that the pending change is about.
    pub row: Row,
    /// The pending change's [`PendingChange::number`].
    pub number: u64,
    /// The step was the deletion, not the copy.
    pub was_deletion: bool,
}

impl Served {
    pub(crate) fn next_step_of(pending: &PendingChange) -> Served {
        Served { row: pending.row.clone(), number: pending.number, was_deletion: pending.deletion.is_some() }
    }
}
