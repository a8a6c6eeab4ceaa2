//! Tracks a table's recently changed entries, so that saves and registrations can be incremental.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// Changes that are told one by one in a small table.
pub(super) const RECENT_CHANGES_MIN: usize = 128;
/// The same in a large one, where they have to outlast a few requests of a thousand rows.
const RECENT_CHANGES_MAX: usize = 4096;

/// The names of the last entries that were changed or deleted.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    count: u64,
    /// Oldest first; the last one is number `count`.
    recent: VecDeque<Arc<str>>,
}

impl Changes {
    /// Notes a change of a table that has so many `rows`.
    pub(super) fn add(&mut self, name: Arc<str>, rows: usize) {
        self.count += 1;
        self.recent.push_back(name);
        while self.recent.len() > (rows / 2).clamp(RECENT_CHANGES_MIN, RECENT_CHANGES_MAX) {
            self.recent.pop_front();
        }
    }

    /// The number of changes so far.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// The names of all changes after number `seen`; `None` if that is too long ago.
    pub(crate) fn since(&self, seen: u64) -> Option<BTreeSet<&Arc<str>>> {
        let missed = usize::try_from(self.count.checked_sub(seen)?).ok()?;
        (missed <= self.recent.len()).then(|| self.recent.iter().rev().take(missed).collect())
    }
}
