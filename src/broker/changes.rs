//! Tracks a table's recently changed entries, so that saves and registrations can be incremental.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// The number of recent changes that a small table remembers.
pub(super) const RECENT_CHANGES_MIN: usize = 128;
/// The number of recent changes that a large table remembers: enough for a few batch requests of a thousand entries.
const RECENT_CHANGES_MAX: usize = 4096;

/// The names of the last entries that were changed or deleted.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    count: u64,
    /// The names of the changed entries, oldest first. The last is change number `count`.
    recent: VecDeque<Arc<str>>,
}

impl Changes {
    /// Records a change of the entry `name`. `rows` is the table's size, which decides how many changes are kept.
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

    /// The names of the entries changed after change number `seen`; `None` if those changes are not all remembered.
    pub(crate) fn since(&self, seen: u64) -> Option<BTreeSet<&Arc<str>>> {
        let missed = usize::try_from(self.count.checked_sub(seen)?).ok()?;
        (missed <= self.recent.len()).then(|| self.recent.iter().rev().take(missed).collect())
    }
}
