//! What the two kinds of [parked messages](Parked) share: how they are listed for retention, and how much one roll takes.

use std::ops::Range;
use std::sync::Arc;

use super::restore::{self, Unmoved};
use crate::actors::state::Log;
use crate::proto::QueueOffset;
use crate::store::retention::{Hold, Parked, Waiter};
use crate::store::{AppendBatch, ConsumeQueue, QueueEntry, StoreError};

/// The most entries that are read to estimate the bytes of a range of offsets.
const SAMPLES_MAX: u64 = 64;
/// The limits of one batch of copies.
const STEP_MESSAGES: usize = 1024;
const STEP_BYTES: u64 = 4 << 20;

/// Adds the messages at these ascending `offsets` of `queue`. `written` gives the bytes that rolling a record of a size
/// writes.
pub(super) fn add(
    parked: &mut Parked,
    (log, queue): (&Log, &ConsumeQueue),
    offsets: &[Range<u64>],
    waiter: Waiter,
    written: impl Fn(u64) -> u64,
) -> Result<(), StoreError> {
    for offset in offsets.iter().cloned().flatten() {
        let Some(entry) = entry_at(log, queue, offset)? else { continue };
        // A record that is corrupt for good cannot be rolled, and would hold its segment for ever.
        if !matches!(restore::read_awaiting_repair(log, entry.physical, &mut Vec::new()), Err(Unmoved::Ever(_))) {
            parked.holds.push(Hold::new(entry.physical, Arc::clone(queue.topic()), waiter));
            break;
        }
    }
    for offsets in offsets {
        let step = (offsets.end - offsets.start).div_ceil(SAMPLES_MAX).max(1);
        for offset in offsets.clone().step_by(step as usize) {
            let count = step.min(offsets.end - offset);
            parked.bytes.extend(entry_at(log, queue, offset)?.map(|it| (it.physical, count * written(it.size.into()))));
        }
    }
    Ok(())
}

pub(super) fn entry_at(log: &Log, queue: &ConsumeQueue, offset: u64) -> Result<Option<QueueEntry>, StoreError> {
    let mut entries = Vec::new();
    log.store.entries_unconfirmed_too(queue, QueueOffset(offset), 1, &mut entries)?;
    Ok(entries.pop().map(|(_, entry)| entry))
}

/// Whether a batch of copies takes no further one.
pub(super) fn is_full(log: &Log, batch: &AppendBatch) -> bool {
    batch.items.len() >= STEP_MESSAGES || batch.bytes.len() as u64 >= STEP_BYTES.min(log.store.segment_size() / 4)
}
