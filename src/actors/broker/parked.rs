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

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::OpenMode;
    use crate::proto::PhysicalOffset;
    use crate::server::for_tests::{LIMIT, fill, start, until};
    use crate::store::paths::file_name;

    /// The position that the messages at `offsets` of the topic `T` hold.
    fn held(log: &Log, offsets: Range<u64>) -> PhysicalOffset {
        let mut parked = Parked::default();
        let queue = log.queue("T", 0).unwrap();
        add(&mut parked, (log, &queue), std::slice::from_ref(&offsets), Waiter::DeadLetters, |size| size).unwrap();
        parked.holds[0].position
    }

    #[tokio::test]
    async fn a_record_that_is_corrupt_for_good_holds_no_segment() {
        let data = tempfile::tempdir().unwrap();
        let broker = start(data.path(), "").await;
        let backend = broker.backend();
        fill(&backend, "T", 2).await;
        let (log, disk) = (&*backend.log, &backend.node.env.disk);
        let [first, second] = [0..2, 1..2].map(|offsets| held(log, offsets));
        let segment = disk.open(&data.path().join("commitlog").join(file_name(0)), OpenMode::Write).unwrap();
        let mut record = vec![0; (second.0 - first.0) as usize];
        segment.read_at(first.0, &mut record).unwrap();
        let body = record.windows(4).position(|bytes| bytes == b"body").unwrap();
        segment.write_at(first.0 + body as u64, b"junk").unwrap();
        until(|| held(log, 0..2) == second).await;
        broker.stop(LIMIT).await.unwrap();
    }

    #[tokio::test]
    async fn a_batch_of_few_large_copies_is_full_well_before_a_segment() {
        let data = tempfile::tempdir().unwrap();
        let broker = start(data.path(), "mappedFileSizeCommitLog=65536").await;
        let log = &broker.backend().log;
        let is_full_at = |bytes: usize| is_full(log, &AppendBatch { bytes: vec![0; bytes], ..AppendBatch::default() });
        assert_eq!([1_000, 32_768].map(is_full_at), [false, true]);
        broker.stop(LIMIT).await.unwrap();
    }
}
