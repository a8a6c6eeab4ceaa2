//! The protocol by which a slave copies its master's tables under automatic failover (INV-FO-8).
//!
//! The master numbers each change that must survive a failover with a *stamp*. A slave's long poll, a [`TableChangeRequest`],
//! names the stamp up to which it has saved the tables, and the response is [`TableChanges`]. Topics and groups come as deltas
//! if the master still has those and they fit a page. Offsets and delay progress change with every message, so they get
//! no stamp, and the slave decides how often to fetch them. Only a commit that waits for its response gets a stamp, and
//! its entry comes as [`Commits`].

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::clients::CopiedSubscription;
use super::offsets::OffsetTable;
use crate::config::promises::Values;
use crate::env::Millis;
use crate::proto::body::accounts::OffsetEntries;
use crate::proto::body::group_history::{GroupEntry, StartChange};
use crate::proto::body::{DataVersion, TopicConfig};
use crate::proto::pages::{PAGE_BYTES, json_len};
use crate::proto::standby::STANDBY_IDS_FROM;

/// How long a master holds a slave's long poll for table changes, in ms.
pub(crate) const HOLD_MS: u64 = 3_000;
/// The same for a standby, whose lag is only known as well as the master's last response is recent.
const STANDBY_HOLD_MS: u64 = 200;

/// The change counters of a master's tables, one per table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct TableMarks {
    /// Identifies the master's current run, which ends when it restarts. Counters of different runs are not comparable.
    pub run: i64,
    pub topics: u64,
    pub groups: u64,
    pub modes: u64,
    pub locks: u64,
    pub users: i64,
    /// The number of offset resets and deletions, which must be replicated at once.
    pub resets: u64,
    pub offsets: u64,
    pub delays: u64,
}

/// A slave's long poll for changes of its master's tables: the body of WAIT_TABLE_CHANGE.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TableChangeRequest {
    pub id: u64,
    pub start: u64,
    /// Only the master of this epoch responds.
    pub epoch: i32,
    /// The number of the last table change that the slave has saved; 0 if it has nothing of this epoch.
    pub stamp: u64,
    pub seen: Option<TableMarks>,
    /// How long the master delays a response that would report only new offsets or delay progress.
    pub rest_ms: u64,
    /// The digest of the slave's copy of the clients' subscriptions.
    pub subscriptions: Option<u32>,
    /// Always true. Without it, a master of 0.7.0 sends a group's whole entry for each changed start.
    #[serde(default)]
    pub takes_starts: bool,
    /// The [`Commits::count`] that the slave has saved. Standbys and slaves of 0.7.0 take no commits.
    pub commits: Option<u64>,
}

impl TableChangeRequest {
    pub(crate) fn is_of_standby(&self) -> bool {
        self.id >= STANDBY_IDS_FROM
    }

    /// The longest time that the master holds this long poll, in ms.
    pub(crate) fn hold_ms(&self) -> u64 {
        if self.is_of_standby() { STANDBY_HOLD_MS } else { HOLD_MS }
    }

    /// Whether a master responds now to this long poll, which has waited for `waited_ms`.
    pub(crate) fn is_due(&self, stamp: u64, marks: &TableMarks, waited_ms: u64) -> bool {
        let has_moved = self.seen.as_ref() != Some(marks);
        stamp != self.stamp || has_moved && waited_ms >= self.rest_ms || waited_ms >= self.hold_ms()
    }
}

/// The current values of a table's entries that changed since a slave's last copy.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct Delta<V> {
    pub version: DataVersion,
    pub put: Vec<V>,
    pub removed: Vec<String>,
}

impl<V: Serialize> Delta<V> {
    /// Builds a delta from the changed names, each with its entry or `None` if deleted. Returns `None` if the delta
    /// would exceed `PAGE_BYTES`, so that the response fits one frame.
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

/// The commits of consumer offsets that have waited for a response since a slave's last copy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Commits {
    /// The number of such commits in the master's run.
    pub count: u64,
    /// `None` if the slave has to fetch and save all offsets.
    pub entries: Option<OffsetEntries>,
}

impl Commits {
    /// The commits after the first `seen`. Entries that would exceed `PAGE_BYTES` are left out.
    pub(crate) fn of(offsets: &OffsetTable, seen: Option<u64>) -> Commits {
        let entries = seen.and_then(|seen| offsets.awaited_since(seen));
        Commits { count: offsets.awaited_commits(), entries: entries.filter(|it| json_len(it) <= PAGE_BYTES) }
    }
}

/// The response to a slave's WAIT_TABLE_CHANGE. Anything fetched from this master afterwards includes all changes up to
/// number `stamp`.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TableChanges {
    pub stamp: u64,
    pub marks: TableMarks,
    /// Where the master's log begins.
    pub log_min: u64,
    /// The changed topics; `None` if the slave has to fetch the whole table.
    pub topics: Option<Delta<TopicConfig>>,
    pub groups: Option<Delta<GroupEntry>>,
    /// With `groups`: the starts that have changed.
    #[serde(default)]
    pub starts: Vec<StartChange>,
    /// Present if the slave has asked for commits. A master of 0.7.0 sends none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits: Option<Commits>,
    /// Whether the master's `brokerPermission` allows writes.
    pub writable: bool,
    /// Whether the master's `brokerPermission` forbids reads.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unreadable: bool,
    /// The master's `unfinishedRetirement` setting, which is set while a `metaq broker retire` has closed the replica
    /// group to sends.
    pub retirement: String,
    /// Those settings for the whole replica group that an operator's requests have changed at runtime.
    pub group_settings: Values,
    /// The master's values of all settings that affect its guarantees to clients.
    #[serde(default)]
    pub promises: Values,
    /// The size of the master's segments.
    pub segment_size: u64,
    /// The clients' subscriptions, if the slave's copy differs.
    pub subscriptions: Option<Vec<CopiedSubscription>>,
    /// For a standby: the master's wall-clock time and then its confirmed position, before it read any table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moment: Option<(Millis, u64)>,
}

/// The response to CHECK_MASTER, with which a slave verifies after fetching whole tables that their source is still the
/// master.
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
        let question = TableChangeRequest {
            start: u64::MAX,
            stamp: 4,
            seen: Some(seen),
            rest_ms: 900,
            ..TableChangeRequest::default()
        };
        assert_eq!(from_slice::<TableChangeRequest>(&to_vec(&question)).unwrap(), question);
        let moved = TableMarks { offsets: 4, ..seen };
        assert!(question.is_due(5, &seen, 0));
        assert!(!question.is_due(4, &moved, 899) && question.is_due(4, &moved, 900));
        assert!(!question.is_due(4, &seen, HOLD_MS - 1) && question.is_due(4, &seen, HOLD_MS));
    }

    #[test]
    fn commits_that_exceed_a_page_are_counted_and_left_out() {
        let mut offsets = OffsetTable::new(500, 100);
        offsets.await_save(&"g".repeat(PAGE_BYTES), "Orders", &mut Vec::new());
        offsets.await_save("billing", "Orders", &mut Vec::new());
        assert!(Commits::of(&offsets, Some(0)) == Commits { count: 2, entries: None });
        assert_eq!(Commits::of(&offsets, Some(1)).entries.map(|entries| entries.len()), Some(1));
    }
}
