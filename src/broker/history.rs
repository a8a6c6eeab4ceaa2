//! An in-memory index of the recorded administrative changes: which are retained, and where each is in the commit log.
//! An acknowledged change stays until an age or size limit drops it (INV-TEAM-3).

use std::collections::{BTreeMap, BTreeSet};

use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::body::changes::RecordedChange;

pub(crate) const CHANGES_MAX: usize = 10_000;
const BYTES_MAX: u64 = 4 << 20;

/// The size limit of one [`History`]. Its records are appended to the commit log again when retention deletes their
/// segment. If the copies filled a whole segment, the rewriting would never end.
pub(crate) fn bytes_max(segment_size: u64) -> usize {
    BYTES_MAX.min(segment_size / 4) as usize
}

/// The administrative changes that are retained from one of the internal queues in which they are recorded.
#[derive(Default)]
pub(crate) struct History {
    kept: BTreeMap<Key, Kept>,
    by_user: BTreeMap<Option<String>, BTreeSet<Key>>,
    bytes: usize,
    pub has_dropped: bool,
}

/// A change's time and id.
type Key = (Millis, u64);

struct Kept {
    position: PhysicalOffset,
    bytes: usize,
    change: RecordedChange,
}

impl History {
    /// Adds a change that is stored at `position`. A rewritten copy of a change replaces its original.
    pub(crate) fn add(&mut self, change: RecordedChange, position: PhysicalOffset, bytes: usize) {
        self.by_user.entry(change.user.clone()).or_default().insert((change.time, change.id));
        let original = self.kept.insert((change.time, change.id), Kept { position, bytes, change });
        self.bytes = self.bytes + bytes - original.map_or(0, |original| original.bytes);
    }

    /// Drops the changes older than `since`. Then, while a size limit is exceeded, drops the oldest change of the user
    /// who has the most.
    pub(crate) fn trim(&mut self, since: Millis, bytes_max: usize) {
        while let Some(oldest) = self.kept.keys().next().copied().filter(|(time, _)| *time < since) {
            self.remove(oldest);
        }
        while self.kept.len() > CHANGES_MAX || self.bytes > bytes_max {
            let most = self.by_user.values().max_by_key(|keys| keys.len()).and_then(BTreeSet::first).copied();
            let Some(oldest) = most else { return };
            self.remove(oldest);
        }
    }

    fn remove(&mut self, key: Key) {
        self.has_dropped = true;
        self.bytes -= self.kept.remove(&key).map_or(0, |dropped| dropped.bytes);
        self.by_user.retain(|_, keys| !(keys.remove(&key) && keys.is_empty()));
    }

    /// The retained changes, oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &RecordedChange> {
        self.kept.values().map(|kept| &kept.change)
    }

    /// The changes whose records lie below the log position `min`.
    pub(crate) fn below(&self, min: PhysicalOffset) -> impl Iterator<Item = &RecordedChange> {
        self.kept.values().filter(move |kept| kept.position < min).map(|kept| &kept.change)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_counts_once_and_the_oldest_go_first() {
        let mut history = History::default();
        for (id, position) in [(1, 10), (2, 20), (3, 30), (2, 40)] {
            let change = RecordedChange { id, time: Millis(id as i64), ..RecordedChange::default() };
            history.add(change, PhysicalOffset(position), 100);
        }
        assert_eq!(Vec::from_iter(history.below(PhysicalOffset(35)).map(|it| it.id)), [1, 3]);
        history.trim(Millis(0), 300);
        assert!(!history.has_dropped);
        history.trim(Millis(0), 200);
        assert_eq!(Vec::from_iter(history.iter().map(|it| it.id)), [2, 3]);
        history.trim(Millis(3), 200);
        assert_eq!(Vec::from_iter(history.iter().map(|it| it.id)), [3]);
    }

    #[test]
    fn one_user_pushes_out_only_its_own() {
        let mut history = History::default();
        for (id, user) in (0..).zip(["shop", "flood", "flood", "flood"]) {
            history.add(
                RecordedChange { id, user: Some(user.to_owned()), ..Default::default() },
                PhysicalOffset(0),
                100,
            );
            history.trim(Millis(0), 200);
        }
        assert_eq!(Vec::from_iter(history.iter().map(|it| it.id)), [0, 3]);
    }
}
