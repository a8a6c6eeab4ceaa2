//! After a start or a promotion, finds the delayed messages whose delivery is in the log but not in the saved progress
//! (INV-DLY-2).

use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::state::Log;
use crate::broker::delay::{BATCH_MAX, Copies, due_message};
use crate::env::Millis;
use crate::proto::message::{DelayLevels, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::LogScan;
use crate::store::{ConsumeQueue, StoreError};

/// Returns the level and offset of each message that has a copy in the log after `counted_to`. `progress`
/// has each level with its first pending offset. Reads the log only if a message is pending.
pub(super) async fn find_delivered(
    log: &Log,
    progress: &[(i32, QueueOffset)],
    counted_to: PhysicalOffset,
) -> Result<Vec<(i32, QueueOffset)>, StoreError> {
    let store = &log.store;
    let mut pending = Vec::new();
    let mut oldest = Vec::new();
    for &(level, from) in progress {
        let Some(queue) = store.queue(system::SCHEDULE_TOPIC, DelayLevels::queue_id(level) as u32) else { continue };
        let from = from.max(queue.min());
        let mut first = Vec::new();
        store.entries_unconfirmed_too(&queue, from, 1, &mut first)?;
        if let Some((_, entry)) = first.first() {
            oldest.push(entry.physical);
            pending.push((level, from, queue));
        }
    }
    // Every copy comes after its original.
    let Some(oldest) = oldest.into_iter().min() else { return Ok(Vec::new()) };
    let mut copies = Copies::default();
    let mut scan = LogScan::new(store, counted_to.max(oldest));
    while scan.step(store, &mut |record| copies.add(record))? {}
    let mut found = Vec::new();
    for (level, from, queue) in pending {
        find_in_level(log, level, &queue, from, &mut copies, &mut found).await?;
    }
    Ok(found)
}

/// A level delivers in order, so the search ends at its first message that could be delivered and has no copy.
async fn find_in_level(
    log: &Log,
    level: i32,
    queue: &ConsumeQueue,
    mut from: QueueOffset,
    copies: &mut Copies,
    found: &mut Vec<(i32, QueueOffset)>,
) -> Result<(), StoreError> {
    let mut bytes = Vec::new();
    while !copies.is_empty() {
        let mut entries = Vec::new();
        log.store.entries_unconfirmed_too(queue, from, BATCH_MAX, &mut entries)?;
        let Some((last, _)) = entries.last() else { break };
        from = QueueOffset(last.0 + 1);
        for (offset, entry) in entries {
            let record = match restore::read(log, entry.physical, &mut bytes) {
                Ok(record) => record,
                Err(Unmoved::Ever(_)) => continue,
                Err(Unmoved::Now(error)) => return Err(error),
            };
            let Ok(message) = due_message(&record, level, offset) else { continue };
            if copies.take(&record, Millis(entry.tags_code)) {
                crate::sometimes!("a delivery of a delayed message was found in the log");
                found.push((level, offset));
            } else if entry.physical >= log.store.deleted_at(&message.topic).await {
                return Ok(());
            }
        }
    }
    Ok(())
}
