//! How commits of consumer offsets are written to their journal.

use std::sync::Arc;

use anyhow::Result;

use super::Tables;
use crate::actors::saved::Journaled;
use crate::env::Canary;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::{DataVersion, from_slice, to_vec};
use crate::store::config_journal::Change;

/// The table of consumer offsets, locked for one step at a time: every pull needs that lock. Its journal gets only the
/// entries in which a commit has waited for its response.
pub(crate) struct SharedOffsets(pub Arc<Tables>);

impl Journaled for SharedOffsets {
    type Content = StoredOffsets;

    const JOURNAL_FROM: usize = 0;
    const FORGETS: Canary = Canary::CommitsForgotten;

    fn entry_count(&self) -> usize {
        self.0.offsets().len()
    }

    fn change_count(&self) -> u64 {
        self.0.offsets().awaited_commits()
    }

    fn data_version(&self) -> DataVersion {
        self.0.offsets().version()
    }

    fn content(&self) -> Box<dyn FnOnce() -> Self::Content + Send> {
        let tables = Arc::clone(&self.0);
        Box::new(move || tables.offsets_file())
    }

    fn encode_changes(&self, seen: u64) -> Option<Vec<Change>> {
        let entries = self.0.offsets().awaited_since(seen)?;
        Some(entries.into_iter().map(|(key, entry)| (key, Some(to_vec(&entry)))).collect())
    }

    fn replay(content: &mut Self::Content, (key, entry): Change) -> Result<()> {
        content.put(key, entry.map(|entry| from_slice(&entry)).transpose()?.unwrap_or_default());
        Ok(())
    }

    fn set_data_version(content: &mut Self::Content, version: DataVersion) {
        content.offsets.data_version = Some(version);
    }
}
