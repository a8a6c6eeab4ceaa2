//! A checkpoint of all consume queue lengths, so that recovery need not scan the whole log. Only metaq has it.
//!
//! It holds each queue's length at the log position `log_end`, up to which the log and the queue files are fsynced.
//! Recovery reads the log only from there, and rebuilds any queue that is shorter or missing. An old table is still
//! valid, and only means more reading. Without a table, as in a store that Apache's broker wrote, recovery compares all
//! queues with the log. The file is a [`snapshot`].

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::consume_queue::{ConsumeQueue, QueueExtent};
use crate::env::Millis;
use crate::files::snapshot::{self, Kind, SnapshotError};

const KIND: Kind = Kind { magic: *b"metaqCQT", version: 1 };

/// The largest table that is read, in bytes: a million queues of long names.
pub(crate) const TABLE_LEN_MAX: u64 = 256 << 20;

/// Lengths of all queues at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct QueueTable {
    /// Every record below this position of the log has its entry in the files.
    pub log_end: u64,
    /// The position of the last record before `log_end`. With `last_store_time`, it shows whether the table matches a
    /// log.
    pub last_record: u64,
    /// The store time of the record at `last_record`.
    pub last_store_time: Millis,
    /// After a clean exit: the position of the last record that has an entry in the key index.
    pub index_next: u64,
    /// After a clean exit: the position up to which the log was scanned for keys. The index cannot tell this, since
    /// records without keys leave no trace there.
    pub indexed: u64,
    /// Each queue's range of offsets, by topic and queue id.
    pub queues: BTreeMap<(Arc<str>, u32), QueueExtent>,
}

impl QueueTable {
    /// Returns a table with the lengths of `queues`. The caller fills in the other fields.
    pub(crate) fn of(queues: &[Arc<ConsumeQueue>]) -> QueueTable {
        QueueTable { queues: QueueTable::extents(queues, ConsumeQueue::extent), ..QueueTable::default() }
    }

    pub(crate) fn extents(
        queues: &[Arc<ConsumeQueue>],
        extent: impl Fn(&ConsumeQueue) -> QueueExtent,
    ) -> BTreeMap<(Arc<str>, u32), QueueExtent> {
        let extents = queues.iter().map(|queue| ((Arc::clone(queue.topic()), queue.id()), extent(queue)));
        // Skip queues that never had an entry: they have no file that could be lost.
        extents.filter(|(_, extent)| extent.next > 0).collect()
    }

    pub(crate) fn encode(&self) -> Result<Vec<u8>, SnapshotError> {
        snapshot::encode(KIND, self)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<QueueTable, SnapshotError> {
        snapshot::decode(KIND, bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table() -> QueueTable {
        let extent = |next| QueueExtent { min: 3, next, last_end: 4711 };
        let queues = [(("T".into(), 0), extent(7)), (("T".into(), 1), extent(9))].into();
        let last_store_time = Millis(-5);
        QueueTable { log_end: 5000, last_record: 4800, last_store_time, index_next: 4000, indexed: 4900, queues }
    }

    #[test]
    fn round_trip() {
        assert_eq!(QueueTable::decode(&table().encode().unwrap()), Ok(table()));
    }
}
