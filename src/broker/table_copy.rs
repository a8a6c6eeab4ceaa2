//! The protocol by which a slave copies its master's tables under automatic failover (INV-FO-8).
//!
//! The master numbers each change that must survive a failover with a *stamp*. A slave's long poll, a [`Question`],
//! names the stamp up to which it has saved the tables, and the response is [`News`]. Topics and groups come as deltas
//! while the master still has those, and they fit a page. Offsets and delay progress change with every message, so they
//! get no stamp, and the slave decides how often to fetch them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::clients::CopiedSubscription;
use crate::config::promises::Values;
use crate::proto::body::group_history::GroupEntry;
use crate::proto::body::{DataVersion, TopicConfig};
use crate::proto::pages::{json_len, PAGE_BYTES};

/// How long a master holds a question, in ms.
pub(crate) const HOLD_MS: u64 = 3_000;

/// How far a master's tables are. Each number changes with its table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct TableMarks {
    /// The run of the master that counts them.
    pub run: i64,
    pub topics: u64,
    pub groups: u64,
    pub modes: u64,
    pub locks: u64,
    pub users: i64,
    /// Resets and deletions: changes of offsets that cannot wait.
    pub resets: u64,
    pub offsets: u64,
    pub delays: u64,
}

/// The body of WAIT_TABLE_CHANGE.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Question {
    pub id: u64,
    pub start: u64,
    /// Only the master of this epoch responds.
    pub epoch: i32,
    /// The slave has saved the tables up to here; 0 if it has nothing of this epoch.
    pub stamp: u64,
    pub seen: Option<TableMarks>,
    /// Changes without a stamp are not told before this time has passed.
    pub rest_ms: u64,
    /// The digest of the clients' subscriptions that the slave has. Older releases copy none.
    pub subscriptions: Option<u32>,
}

impl Question {
    /// Whether a master that has held the question for `waited_ms` responds now.
    pub(crate) fn is_due(&self, stamp: u64, marks: &TableMarks, waited_ms: u64) -> bool {
        let has_moved = self.seen.as_ref() != Some(marks);
        stamp != self.stamp || has_moved && waited_ms >= self.rest_ms || waited_ms >= HOLD_MS
    }
}

/// The entries of a table that changed since the slave's marks, as they are now.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Delta<V> {
    pub version: DataVersion,
    pub put: Vec<V>,
    pub removed: Vec<String>,
}

impl<V: Serialize> Delta<V> {
    /// `changes` are names with their entries, or with `None` if those are gone. Changes that take more than a page give
    /// no delta, so that the [`News`] fit one frame.
    pub(super) fn of(version: DataVersion, changes: impl Iterator<Item = (Arc<str>, Option<V>)>) -> Option<Delta<V>> {
        let mut delta = Delta { version, put: Vec::new(), removed: Vec::new() };
        let mut left = PAGE_BYTES;
        for (name, entry) in changes {
            left = left.checked_sub(entry.as_ref().map_or(name.len(), json_len))?;
            match entry {
                Some(entry) => delta.put.push(entry),
                None => delta.removed.push(name.to_string()),
            }
        }
        Some(delta)
    }
}

/// The response to a [`Question`]. Whatever is read from this master afterwards holds all changes up to `stamp`.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct News {
    pub stamp: u64,
    pub marks: TableMarks,
    /// Where the master's log begins.
    pub log_min: u64,
    /// `None` if the slave has to fetch the whole table.
    pub topics: Option<Delta<TopicConfig>>,
    pub groups: Option<Delta<GroupEntry>>,
    /// Whether the master's `brokerPermission` allows writes. Older releases do not say.
    pub writable: Option<bool>,
    /// The master's `unfinishedRetirement`. Older releases do not say.
    pub retirement: Option<String>,
    /// The promised settings that requests have changed. Older releases do not say.
    pub group_settings: Option<Values>,
    /// All promised settings that are in effect at the master. Older releases name none.
    #[serde(default)]
    pub promises: Values,
    /// The size of the master's segments. Older releases do not say.
    pub segment_size: Option<u64>,
    /// The clients' subscriptions, if the slave has others.
    pub subscriptions: Option<Vec<CopiedSubscription>>,
}

/// The response to CHECK_MASTER, which closes a fetch of whole tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StillMaster {
    pub run: i64,
    pub log_end: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::{from_slice, to_vec};

    #[test]
    fn a_stamp_is_told_at_once_and_progress_after_the_slaves_rest() {
        let seen = TableMarks { run: i64::MIN, offsets: 3, ..TableMarks::default() };
        let question = Question { start: u64::MAX, stamp: 4, seen: Some(seen), rest_ms: 900, ..Question::default() };
        assert_eq!(from_slice::<Question>(&to_vec(&question)).unwrap(), question);
        let moved = TableMarks { offsets: 4, ..seen };
        assert!(question.is_due(5, &seen, 0));
        assert!(!question.is_due(4, &moved, 899) && question.is_due(4, &moved, 900));
        assert!(!question.is_due(4, &seen, HOLD_MS - 1) && question.is_due(4, &seen, HOLD_MS));
    }
}
