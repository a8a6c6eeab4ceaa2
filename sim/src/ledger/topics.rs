//! Notes when a machine first saved each topic, in `topics.json` or in its journal.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use crate::disk::Drive;

/// The topics that one machine has ever saved.
#[derive(Debug, Default)]
pub(crate) struct SavedTopics {
    pub saved_at: BTreeMap<String, Duration>,
    /// The topics that have been written, but not yet fsynced.
    unsynced: Vec<String>,
}

impl SavedTopics {
    /// The topics in the files that a starting process finds count as saved.
    pub(super) fn on_start(&mut self, drive: &Drive, root: &Path, now: Duration) {
        self.unsynced.clear();
        for name in ["topics.json", "topics.json.bak", "topics.json.changes"] {
            self.on_write(&drive.peek_cached(&root.join("config").join(name), 0, usize::MAX).unwrap_or_default());
        }
        self.on_sync(now);
    }

    /// Collects the topic names in a write to `topics.json` or to its journal. Both hold topics as JSON.
    pub(super) fn on_write(&mut self, bytes: &[u8]) {
        let text = String::from_utf8_lossy(bytes);
        let names = text.split("\"topicName\"").skip(1).filter_map(|rest| rest.split('"').nth(1));
        self.unsynced.extend(names.map(str::to_owned));
    }

    pub(super) fn on_sync(&mut self, now: Duration) {
        for topic in self.unsynced.drain(..) {
            self.saved_at.entry(topic).or_insert(now);
        }
    }
}
