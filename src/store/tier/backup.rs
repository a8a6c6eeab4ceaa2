//! A backup's manifest: the objects that hold the local log, and the other state that a restore needs.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::TierError;
use super::block::{Flaw, seal_value, unseal_value};
use crate::env::Millis;
use crate::files::snapshot::Kind;
use crate::proto::body::ExpiredQueues;
use crate::proto::tier::{LogRange, Object};
use crate::store::Store;

pub(super) const KIND: Kind = Kind { magic: *b"metaqTBK", version: 1 };

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Backup {
    pub time: Millis,
    pub segment_size: u64,
    /// The log position at which the backup begins, which is a segment's start. `end` is a record's end.
    pub start: u64,
    pub end: u64,
    /// The ranges of the log that were uploaded sorted by queue. Together with `tails`, the raw log bytes after the
    /// last range, they cover `start..end`, and may reach beyond it.
    pub ranges: Vec<LogRange>,
    pub tails: Vec<Object>,
    /// The content of `epochFileCheckpoint`.
    pub epochs: String,
    /// For each deleted topic, the log's end at its deletion, as in the file `deletedTopics`.
    pub deletions: BTreeMap<Arc<str>, u64>,
    /// The next offsets of the queues whose records all lie before `start`, so that the restored log cannot show them.
    pub expired: ExpiredQueues,
    /// Files of `config/`, by name.
    pub tables: BTreeMap<String, Vec<u8>>,
}

impl Backup {
    pub(crate) fn encode(&self) -> Result<Bytes, TierError> {
        let mut bytes = Vec::new();
        seal_value(KIND, self, &mut bytes)?;
        Ok(bytes.into())
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Backup, Flaw> {
        let backup: Backup = unseal_value(KIND, bytes)?;
        let is_sound = backup.segment_size > 0
            && backup.start.is_multiple_of(backup.segment_size)
            && backup.start < backup.end
            && backup.end.checked_add(backup.segment_size).is_some()
            && backup.ranges.iter().all(|range| range.from < range.to && range.to - range.from <= backup.segment_size);
        is_sound.then_some(backup).ok_or(Flaw::Corrupt("its positions are impossible"))
    }

    /// Adds the next offsets of expired queues and the tombstones of deleted topics to the backup. Call it after `end`
    /// is set.
    pub(crate) async fn add_queues(&mut self, store: &Store) {
        self.expired = store.queues_below(self.start);
        self.deletions.extend(store.deletions().await.into_iter().map(|(topic, at)| (topic, at.0)));
    }
}
