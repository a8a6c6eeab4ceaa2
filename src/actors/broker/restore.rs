//! Reads a delayed, timed or half message from its system topic, and adds a copy to a batch for the log writer.

use std::sync::Arc;

use crate::actors::state::{Log, Node, QueueCache, QueueHandles, Tables};
use crate::broker::admin::statistics::TopicCounters;
use crate::broker::delay::DueError;
use crate::env::Canary;
use crate::proto::PhysicalOffset;
use crate::proto::message::{BodyCrc, NewRecord, Parsed, RecordView, encode_record, parse};
use crate::store::{AppendBatch, GroupId, StoreError, TagsCode};

/// Why a message could not be copied.
#[derive(Debug)]
pub(super) enum Unmoved {
    /// The store has failed, and a retry may succeed.
    Now(StoreError),
    /// The message can never be copied, for example because its record is gone or corrupt.
    Ever(DueError),
}

/// Reads the record at `position` into `bytes`, and verifies its CRC: corrupt bytes must not be copied under a fresh
/// checksum.
pub(super) fn read<'a>(log: &Log, position: PhysicalOffset, bytes: &'a mut Vec<u8>) -> Result<RecordView<'a>, Unmoved> {
    bytes.clear();
    log.store.stored_record_at(position, bytes).map_err(|error| match error {
        StoreError::NoRecord { .. } => Unmoved::Ever(DueError::Gone),
        error => Unmoved::Now(error),
    })?;
    match parse(bytes, BodyCrc::VerifyRecord) {
        Ok(Parsed::Record(record)) => Ok(record),
        _ => Err(Unmoved::Ever(DueError::Damaged)),
    }
}

/// Like [`read`], but a corrupt record that may soon be repaired gives a retryable error.
pub(super) fn read_awaiting_repair<'a>(
    log: &Log,
    position: PhysicalOffset,
    bytes: &'a mut Vec<u8>,
) -> Result<RecordView<'a>, Unmoved> {
    let is_repaired_soon = |why: &DueError| {
        matches!(why, DueError::Damaged) && log.store.report_corruption(position) || log.store.awaits_repair(position)
    };
    read(log, position, bytes).map_err(|unmoved| match unmoved {
        Unmoved::Ever(why) if is_repaired_soon(&why) => {
            crate::sometimes!("a due message waited for the repair of its record");
            Unmoved::Now(StoreError::Damaged { at: position })
        }
        unmoved => unmoved,
    })
}

/// The queue that a message for `queue_id` goes to now: the topic may have lost queues while the message waited.
pub(super) fn queue_for(node: &Node, tables: &Tables, topic: &str, queue_id: i32) -> i32 {
    if node.env.canary(Canary::DueIntoRemovedQueue) {
        return queue_id;
    }
    tables.topic_directory.get(topic).map_or(queue_id, |topic| topic.readable_queue(queue_id))
}

/// Encodes `record` into `batch`, with this broker as its store host. Records with the same `group` are appended all or
/// not at all. Returns the statistics counters of the record's topic.
pub(super) fn push(
    (node, log): (&Node, &Log),
    queues: &mut QueueCache,
    batch: &mut AppendBatch,
    group: GroupId,
    record: &NewRecord<'_>,
    tags_code: i64,
) -> Result<Arc<TopicCounters>, Unmoved> {
    let QueueHandles { queue, counters } =
        queues.handles(log, record.topic, record.queue_id as u32).map_err(Unmoved::Now)?;
    let start = batch.bytes.len();
    let record = NewRecord { store_host: node.advertised, ..*record };
    encode_record(&mut batch.bytes, &record).map_err(|_| Unmoved::Ever(DueError::NoCopy))?;
    batch.push_to_group(start, queue, TagsCode::Fixed(tags_code), group);
    Ok(counters)
}
