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

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::pin::pin;
    use std::sync::Arc;

    use super::super::{SEARCH_LIMIT, State, progress};
    use super::*;
    use crate::actors::broker::deliveries::Deliveries;
    use crate::actors::broker::flushed_progress::FlushedProgress;
    use crate::actors::state::{QueueCache, Saved};
    use crate::frontend::Backend;
    use crate::proto::body::DelayOffsetSerializeWrapper;
    use crate::proto::message::NewRecord;
    use crate::server::faults_for_tests::FaultyBroker;
    use crate::server::for_tests::{LIMIT, until};
    use crate::store::Trouble;

    /// Two hours, so that the broker's own actor delivers nothing.
    const LEVEL: i32 = 18;

    /// Stores `count` delayed messages for `topic`, and then the copies of the first `delivered`.
    async fn store(broker: &FaultyBroker, topic: &str, count: usize, delivered: usize) {
        let text =
            |id| format!("DELAY\u{1}{LEVEL}\u{2}REAL_TOPIC\u{1}{topic}\u{2}REAL_QID\u{1}0\u{2}UNIQ_KEY\u{1}{id}\u{2}");
        let texts = Vec::from_iter((0..count).map(text));
        let copies = Vec::from_iter(texts.iter().map(|text| broker.record(topic, b"body", text)));
        let queue_id = DelayLevels::queue_id(LEVEL);
        let originals = copies.iter().map(|copy| NewRecord { topic: system::SCHEDULE_TOPIC, queue_id, ..*copy });
        broker.append(&Vec::from_iter(originals)).await;
        // Once the broker's own actor has read the level, its search is over.
        until(|| !progress(&broker.node, &broker.log, &broker.tables).is_empty()).await;
        if delivered > 0 {
            broker.append(&copies[..delivered]).await;
        }
    }

    async fn found(log: &Log) -> Result<Vec<u64>, StoreError> {
        let found = find_delivered(log, &[(LEVEL, QueueOffset(0))], PhysicalOffset(0)).await?;
        Ok(found.into_iter().map(|(_, offset)| offset.0).collect())
    }

    /// The state of an actor that has yet to search the log.
    fn promoted(Backend { node, log, tables, .. }: &Backend) -> State {
        State {
            node: Arc::clone(node),
            log: Arc::clone(log),
            tables: Arc::clone(tables),
            file: Saved::open::<DelayOffsetSerializeWrapper>(&node.env, log.store.root()).unwrap().0,
            queues: QueueCache::default(),
            parked: BTreeSet::new(),
            armed: None,
            save_armed: false,
            progress: FlushedProgress::new(),
            has_caught_up: false,
            stopped: false,
            deliveries: Deliveries::of(node, log, tables),
            unrolled: Vec::new(),
            rolling: Trouble::default(),
        }
    }

    #[tokio::test]
    async fn the_search_finds_deliveries_behind_a_deleted_topic_and_beyond_one_batch() {
        let broker = FaultyBroker::start("").await;
        store(&broker, "Gone", 1, 0).await;
        broker.log.drop_queues(&["Gone"]).await.unwrap();
        let delivered = BATCH_MAX + 2;
        store(&broker, "Orders", delivered + 1, delivered).await;
        assert_eq!(found(&broker.log).await.unwrap(), Vec::from_iter(1..=delivered as u64));
    }

    #[tokio::test]
    async fn a_search_that_cannot_read_is_repeated_and_what_it_finds_is_saved_only_once_durable() {
        let broker = FaultyBroker::start("").await;
        store(&broker, "Orders", 3, 2).await;
        broker.assert_right_or_failed(vec![0, 1], async || found(&broker.log).await).await;

        let mut state = promoted(&broker);
        let end = broker.log.store.end();
        broker.failing_reads(0..1, state.catch_up()).await;
        assert_eq!(progress(&broker.node, &broker.log, &broker.tables)[0].delivered, 2);
        state.progress.stage(|| Some(DelayOffsetSerializeWrapper::default()));
        assert!(state.progress.ready(PhysicalOffset(end.0 - 1)).is_none());
    }

    #[tokio::test]
    async fn the_levels_go_on_without_a_search_that_keeps_failing() {
        let broker = FaultyBroker::start("").await;
        store(&broker, "Orders", 1, 1).await;
        let mut state = promoted(&broker);
        let mut search = pin!(broker.failing_reads(0..usize::MAX, state.catch_up()));
        assert!(futures::poll!(search.as_mut()).is_pending());
        broker.skip(SEARCH_LIMIT);
        assert!(broker.node.env.clock.timeout(LIMIT, search).await.is_some());
    }
}
