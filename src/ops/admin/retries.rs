//! Counts each consumer group's failed messages that wait for redelivery.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::actors::broker::delayed;
use crate::actors::state::{Log, Node, Tables};
use crate::broker::delay::WaitingRetries;
use crate::maps::CollectMap;
use crate::proto::QueueOffset;
use crate::proto::message::{BodyCrc, DelayLevels, Parsed, names, parse, properties, system};
use crate::store::{Store, StoreError};

/// The maximum number of bytes that one report reads from the delay levels' queues. The next report continues where it
/// stopped.
const READ_BYTES_MAX: usize = 64 << 20;
/// The overhead charged to the read budget for each record, in addition to its size.
const RECORD_BYTES: usize = 256;
const ENTRIES_AT_ONCE: usize = 1024;

/// An incremental count of the retries that wait in the delay levels, with the epoch of the log in which they were
/// counted.
#[derive(Default)]
pub(crate) struct RetryCounter(Mutex<(Option<i32>, WaitingRetries)>);

impl RetryCounter {
    /// Returns each group's number of messages that wait for a retry: those in the delay levels, and failed POP
    /// messages. Reads the disk.
    pub(crate) fn count(&self, node: &Node, log: &Log, tables: &Tables, only: Option<&str>) -> BTreeMap<Arc<str>, u64> {
        let mut counts = self.count_delayed(node, log, tables, only);
        if tables.ledgers.has_any() {
            tables.ledgers.read(|book| {
                for ledger in book.iter().filter(|ledger| only.is_none_or(|only| only == &*ledger.group)) {
                    *counts.entry(Arc::clone(&ledger.group)).or_default() += ledger.retrying(node.now()) as u64;
                }
            });
        }
        counts
    }

    /// Like [`RetryCounter::count`], without POP messages, which wait in their own queue and so count as lag.
    pub(crate) fn count_delayed(
        &self,
        node: &Node,
        log: &Log,
        tables: &Tables,
        only: Option<&str>,
    ) -> BTreeMap<Arc<str>, u64> {
        let levels = delayed::progress(node, log, tables);
        let epoch = node.member().map(|it| it.standing().epoch());
        let (known_epoch, retries) = &mut *self.0.lock();
        if std::mem::replace(known_epoch, epoch) != epoch {
            *retries = WaitingRetries::default();
        }
        let unread: Vec<_> =
            levels.iter().map(|it| (it.level, retries.unread(it.level, it.delivered..it.max))).collect();
        let mut room = READ_BYTES_MAX;
        for (level, offsets) in unread {
            if let Err(error) = read(&log.store, retries, level, offsets.start, &mut room) {
                tracing::debug!(level, %error, "cannot count the retries of a delay level");
            }
        }
        let selected = retries.counts().iter().filter(|(group, _)| only.is_none_or(|only| only == &***group));
        selected.map(|(group, count)| (Arc::clone(group), *count)).collect_map()
    }
}

fn read(
    store: &Store,
    retries: &mut WaitingRetries,
    level: i32,
    from: u64,
    room: &mut usize,
) -> Result<(), StoreError> {
    let Some(queue) = store.queue(system::SCHEDULE_TOPIC, DelayLevels::queue_id(level) as u32) else { return Ok(()) };
    let mut from = QueueOffset(from).max(queue.min());
    let mut entries = Vec::new();
    let mut bytes = Vec::new();
    loop {
        entries.clear();
        store.entries(&queue, from, ENTRIES_AT_ONCE, &mut entries)?;
        let Some((last, _)) = entries.last() else { return Ok(()) };
        from = QueueOffset(last.0 + 1);
        for (offset, entry) in &entries {
            if *room == 0 || retries.is_full() {
                return Ok(());
            }
            bytes.clear();
            let text = match store.record_at(entry.physical, &mut bytes).map(|()| parse(&bytes, BodyCrc::Trust)) {
                Ok(Ok(Parsed::Record(record))) => record.properties().into_owned(),
                _ => String::new(),
            };
            let group = properties::find(&text, properties::REAL_TOPIC).and_then(names::group_of_retry_topic);
            retries.note(level, offset.0, group);
            *room = room.saturating_sub(bytes.len() + RECORD_BYTES);
        }
    }
}
