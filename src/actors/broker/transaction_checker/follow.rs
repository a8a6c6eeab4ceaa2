//! Builds the ledger, the in-memory table of open transactions, from the log. A start or a promotion replays the half
//! queue and the op queue from the offsets saved for them (the progress). After that, only new half messages are read.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use super::{State, Unmoved};
use crate::actors::broker::restore;
use crate::actors::state::{Log, Node, QueueCache, Tables};
use crate::broker::delay::real_destination;
use crate::broker::transaction::{
    Half, HalfLedger, OP_FLAG_ROLLBACK, Place, Progress, half_of, named_by_op, order_key_of, transaction_of,
};
use crate::broker::{Effect, Report};
use crate::env::{Canary, Millis, Threshold};
use crate::proto::message::{properties, sys_flag, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{AppendBatch, ConsumeQueue, StoreError};

/// The most consume queue entries that are read at a time.
const READ_MAX: usize = 1024;
/// How many messages at the end of a queue recovery searches for a committed message whose op record a crash has lost.
/// In a log that metaq wrote, such a message is the very last. RocketMQ's broker writes op records some seconds later,
/// so other messages may follow it.
const COMMITTED_MAX: u64 = 64;
/// The maximum number of half messages in one op record of `store_missing_ops`.
const HALVES_PER_OP_MAX: usize = 500;

/// An op record, with the half messages that it lists.
struct Op {
    offset: QueueOffset,
    position: PhysicalOffset,
    named: Vec<QueueOffset>,
    is_rollback: bool,
    /// The turn of an ordered transaction that a rollback has left open.
    turn: Option<QueueOffset>,
}

impl State {
    /// At a master that has not loaded its open transactions yet: reads them from the log, and stores the op records
    /// that ended transactions lack.
    pub(super) async fn load(&mut self) -> Result<(), StoreError> {
        if self.ledger.is_some() || self.is_slave() {
            return Ok(());
        }
        self.read_log()?;
        self.store_missing_ops().await;
        Ok(())
    }

    /// Rebuilds the table of open transactions from the log. It appends nothing, so a slave can do it during its
    /// promotion.
    pub(super) fn read_log(&mut self) -> Result<(), StoreError> {
        let mut ledger = loaded(&self.node, &self.log, &self.tables, &mut self.queues)?;
        find_committed(&self.log, &mut ledger)?;
        let progress = ledger.progress();
        if ledger.open() > 0 {
            tracing::info!(
                open = ledger.open(),
                half = progress.half.0,
                op = progress.op.0,
                "recovered open transactions"
            );
        }
        self.half_messages.publish(&ledger);
        self.followed = self.node.now();
        self.ledger = Some(ledger);
        self.count_given_up();
        Ok(())
    }

    /// Adds the half messages that were stored since the last call to the table of open transactions.
    pub(super) fn follow(&mut self) {
        let State { node, log, tables, queues, ledger: Some(ledger), followed, .. } = self else { return };
        let now = node.now();
        // Each new half message was stored after the last scan, which bounds its age even if the wall clock has jumped.
        let age_max_ms = now.since(*followed);
        let followed_now = half_queue(log, queues).and_then(|queue| {
            let mut skipped = Vec::new();
            let new = ledger.next()..queue.max();
            let read = each_half(node, log, &queue, new, &mut skipped, &mut |read| {
                ledger.on_half(with_age(node, read, Some(age_max_ms)));
            });
            if let Ok(to) = &read {
                ledger.on_read_to(*to);
            }
            tables.submit(skipped);
            read.map(drop)
        });
        if followed_now.is_ok() {
            *followed = now;
        }
        self.half_messages.publish(ledger);
        self.reading.note("read half messages", &followed_now);
    }

    /// Stores op records for the half messages of ended transactions that lack one, after a crash or a retried send.
    pub(super) async fn store_missing_ops(&mut self) {
        let missing = self.ledger.as_ref().map(HalfLedger::owed).unwrap_or_default();
        for named in missing.chunks(HALVES_PER_OP_MAX) {
            let mut batch = AppendBatch::default();
            let group = batch.next_group();
            let Ok(item) = self.push_op(&mut batch, group, named, 0, None) else { return };
            let outcome = self.append(batch).await.stored(item);
            if let (Ok(stored), Some(ledger)) = (&outcome, &mut self.ledger) {
                ledger.on_paid(stored.queue_offset, named);
            }
            self.writing.note("store op records of transactions", &outcome);
        }
    }
}

fn half_queue(log: &Log, queues: &mut QueueCache) -> Result<std::sync::Arc<ConsumeQueue>, StoreError> {
    Ok(queues.handles(log, system::TRANS_HALF_TOPIC, 0)?.queue)
}

/// Rebuilds the open transactions by replaying the half queue and the op queue from their saved offsets.
///
/// The two queues are merged in log order. A half message with a known transaction id is a copy if it precedes that
/// transaction's op record, and begins a new transaction if it follows it.
fn loaded(node: &Node, log: &Log, tables: &Tables, queues: &mut QueueCache) -> Result<HalfLedger, StoreError> {
    let halves = half_queue(log, queues)?;
    let ops = queues.handles(log, system::TRANS_OP_HALF_TOPIC, 0)?.queue;
    let saved = |queue: &ConsumeQueue| {
        let saved = tables.offsets().committed_offset(system::TRANS_CONSUMER_GROUP, queue.topic(), 0);
        if node.env.canary(Canary::PromotedForgetsHalves) {
            return queue.stored_end();
        }
        let saved = QueueOffset(u64::try_from(saved.unwrap_or(0)).unwrap_or(0));
        saved.clamp(queue.min(), queue.stored_end().max(queue.min()))
    };
    let from = Progress { half: saved(&halves), op: saved(&ops) };
    let mut ops = read_ops(log, &ops, from.op)?;
    let mut ledger = HalfLedger::new(from, node.env.canaries());
    let mut skipped = Vec::new();
    // Read the unconfirmed tail too: a newly promoted master keeps it, but may not have confirmed it yet.
    let to = halves.stored_end();
    let end = each_half(node, log, &halves, from.half..to, &mut skipped, &mut |read| {
        while ops.front().is_some_and(|op| op.position < read.half.place.position) {
            ops.pop_front().iter().for_each(|op| ledger.on_op(op.offset, &op.named, op.is_rollback, op.turn));
        }
        ledger.on_half(with_age(node, read, None));
    })?;
    ops.iter().for_each(|op| ledger.on_op(op.offset, &op.named, op.is_rollback, op.turn));
    ledger.on_read_to(end);
    tables.submit(skipped);
    Ok(ledger)
}

/// A half message that was read from the log, and its age by the wall clock.
struct Read {
    half: Half,
    age_ms: u64,
}

fn with_age(node: &Node, read: Read, age_max_ms: Option<u64>) -> Half {
    let age_ms = read.age_ms.min(age_max_ms.unwrap_or(u64::MAX));
    Half { since: node.now().plus(-i64::try_from(age_ms).unwrap_or(i64::MAX)), ..read.half }
}

/// Passes each half message in a range of the queue to `take`, and returns the next offset to read. Missing and invalid
/// ones are skipped, with a report in `skipped`.
fn each_half(
    node: &Node,
    log: &Log,
    queue: &ConsumeQueue,
    Range { start, end }: Range<QueueOffset>,
    skipped: &mut Vec<Effect>,
    take: &mut dyn FnMut(Read),
) -> Result<QueueOffset, StoreError> {
    let mut next = start;
    let mut record = Vec::new();
    let mut lost = |from, to, why| skipped.push(Effect::Report(Report::HalfMessagesLost { from, to, why }));
    while next < end {
        let mut entries = Vec::new();
        log.store.entries_unconfirmed_too(queue, next, count(log, next..end), &mut entries)?;
        if entries.is_empty() {
            lost(next, end, "their queue entries are missing");
            next = end;
        }
        for (offset, entry) in entries {
            if offset > next {
                lost(next, offset, "a file of the queue is missing");
            }
            next = QueueOffset(offset.0 + 1);
            let place = Place { offset, position: entry.physical };
            match restore::read(log, entry.physical, &mut record) {
                Ok(view) => match half_of(&view, offset) {
                    Ok(facts) => {
                        let age_ms = node.wall().since(view.store_timestamp());
                        let half = Half {
                            id: facts.id.with_body(view.body_crc()),
                            place,
                            first: facts.first,
                            checks: facts.checks,
                            immunity_ms: facts.immunity_ms,
                            order_key: order_key_of(&view.properties()),
                            turn: properties::find_number(&view.properties(), properties::TRANSACTION_TURN)
                                .map(QueueOffset),
                            since: Millis(0),
                        };
                        take(Read { half, age_ms });
                    }
                    Err(error) => lost(offset, next, error.why()),
                },
                Err(Unmoved::Ever(why)) => lost(offset, next, why.why()),
                Err(Unmoved::Now(error)) => return Err(error),
            }
        }
    }
    Ok(next)
}

/// The number of entries from the start of `entries` to read in one call.
fn count(log: &Log, entries: Range<QueueOffset>) -> usize {
    let read_max = log.store.env.threshold(Threshold::ReplayEntries, READ_MAX);
    (entries.end.0 - entries.start.0).min(read_max as u64) as usize
}

fn read_ops(log: &Log, queue: &ConsumeQueue, from: QueueOffset) -> Result<VecDeque<Op>, StoreError> {
    let mut ops = VecDeque::new();
    let mut record = Vec::new();
    let mut next = from;
    let end = queue.stored_end();
    while next < end {
        let mut entries = Vec::new();
        log.store.entries_unconfirmed_too(queue, next, count(log, next..end), &mut entries)?;
        next = entries.last().map_or(end, |(offset, _)| QueueOffset(offset.0 + 1));
        for (offset, entry) in entries {
            match restore::read(log, entry.physical, &mut record) {
                Ok(view) => {
                    let is_rollback = view.flag() == OP_FLAG_ROLLBACK;
                    ops.push_back(Op {
                        offset,
                        position: entry.physical,
                        named: named_by_op(view.body()),
                        is_rollback,
                        turn: properties::find_number(&view.properties(), properties::TRANSACTION_TURN)
                            .map(QueueOffset),
                    });
                }
                // The transactions that this op record ended count as open, and are back-checked again.
                Err(Unmoved::Ever(why)) => tracing::warn!(offset = offset.0, %why, "cannot read an op record"),
                Err(Unmoved::Now(error)) => return Err(error),
            }
        }
    }
    Ok(ops)
}

/// Closes the transactions whose committed message survived a crash without its op record.
///
/// Such a message is the log's last record, so it is near the end of its destination queue. If the topic no longer had
/// that queue, it is in the queue with the topic's newest message.
fn find_committed(log: &Log, ledger: &mut HalfLedger) -> Result<(), StoreError> {
    let mut record = Vec::new();
    let mut queues = BTreeSet::new();
    for half in ledger.standing() {
        match restore::read(log, half.position, &mut record) {
            Ok(view) => {
                queues.extend(real_destination(&view.properties()).map(|to| (to.topic.into_owned(), to.queue_id)))
            }
            Err(Unmoved::Ever(_)) => {}
            Err(Unmoved::Now(error)) => return Err(error),
        }
    }
    let topics: BTreeSet<String> = queues.iter().map(|(topic, _)| topic.clone()).collect();
    for topic in topics {
        let newest = log.store.queues_of(&topic).into_iter().max_by_key(|queue| queue.extent().last_end);
        queues.extend(newest.map(|queue| (topic, queue.id() as i32)));
    }
    for (topic, queue_id) in queues {
        let Some(queue) = log.store.queue(&topic, queue_id as u32) else { continue };
        let from = QueueOffset(queue.stored_end().0.saturating_sub(COMMITTED_MAX));
        let mut entries = Vec::new();
        log.store.entries_unconfirmed_too(&queue, from, COMMITTED_MAX as usize, &mut entries)?;
        for (_, entry) in entries {
            let view = match restore::read(log, entry.physical, &mut record) {
                Ok(view) => view,
                Err(Unmoved::Ever(_)) => continue,
                Err(Unmoved::Now(error)) => return Err(error),
            };
            if sys_flag::transaction_type(view.sys_flag()) != sys_flag::TRANSACTION_COMMIT {
                continue;
            }
            let id = transaction_of(&view.properties()).map(|id| id.with_body(view.body_crc()));
            let prepared = view.prepared_transaction_offset() as u64;
            if ledger.on_committed_before(id.as_ref(), PhysicalOffset(prepared), entry.physical) {
                crate::sometimes!("a crash took the op of a committed message");
                crate::sometimes!(from.0 > 0, "a commit without its op was found in a long queue");
                tracing::info!(topic, queue_id, "recovered a commit whose op record was lost in a crash");
            }
        }
    }
    Ok(())
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tempfile::TempDir;

    use super::*;
    use crate::broker::transaction::OP_PROPERTIES;
    use crate::env::{Point, Retry, real, spawn};
    use crate::ha::part_buffer::PartBuffer;
    use crate::proto::message::NewRecord;
    use crate::server::BrokerHandle;
    use crate::server::for_tests::{self, ANY_PORT, LIMIT};
    use crate::store::Split;

    const HALF_PROPERTIES: &str = "PGROUP\x01pg\x02UNIQ_KEY\x01K\x02";

    async fn start(more_settings: &str) -> (TempDir, BrokerHandle) {
        let data = tempfile::tempdir().unwrap();
        let broker = for_tests::start(data.path(), more_settings).await;
        (data, broker)
    }

    async fn append(node: &Node, log: &Log, topic: &str, body: &[u8], properties: &str) {
        let record = NewRecord::plain(topic, body, properties, node.advertised, node.wall());
        let mut batch = AppendBatch::default();
        let group = batch.next_group();
        restore::push((node, log), &mut QueueCache::default(), &mut batch, group, &record, 0).unwrap();
        log.append_one(Point::Transaction, batch).await.unwrap();
    }

    #[tokio::test]
    async fn recovery_keeps_a_decision_that_is_stored_but_not_confirmed() {
        let (_data, broker) = start("").await;
        let backend = broker.watched().upgrade().unwrap();
        let (node, log) = (&backend.node, &backend.log);
        let open_after_recovery = || loaded(node, log, &backend.tables, &mut QueueCache::default()).unwrap().open();

        append(node, log, system::TRANS_HALF_TOPIC, b"a", HALF_PROPERTIES).await;
        assert_eq!(open_after_recovery(), 1);
        append(node, log, system::TRANS_OP_HALF_TOPIC, b"0,", OP_PROPERTIES).await;
        // A new master has the op record, but has not confirmed it yet.
        let ops = log.queue(system::TRANS_OP_HALF_TOPIC, 0).unwrap();
        ops.lower_max(0);
        assert_eq!(open_after_recovery(), 0);
        ops.publish(1);
        broker.stop(LIMIT).await.unwrap();
    }

    #[tokio::test]
    async fn a_half_message_that_is_not_read_yet_is_not_said_to_be_gone() {
        let (_data, broker) = start("").await;
        let backend = broker.watched().upgrade().unwrap();
        backend.transactions.load().await.unwrap();
        let half = Place { offset: QueueOffset(0), position: backend.log.store.end() };
        append(&backend.node, &backend.log, system::TRANS_HALF_TOPIC, b"a", HALF_PROPERTIES).await;
        let halves = backend.log.queue(system::TRANS_HALF_TOPIC, 0).unwrap();
        halves.lower_max(0);
        let turn = super::super::TransactionRequest::Turn { half, group: "pg".into(), id: None, gives_up: false };
        assert_ne!(backend.transactions.request(turn).await, Err(crate::broker::BrokerError::NoHalfMessage));
        halves.publish(1);
        broker.stop(LIMIT).await.unwrap();
    }

    /// The log of a master that has rolled one transaction back.
    async fn log_with_a_rollback() -> Vec<u8> {
        let (_data, broker) = start("").await;
        let backend = broker.watched().upgrade().unwrap();
        let (node, log) = (&backend.node, &backend.log);
        append(node, log, system::TRANS_HALF_TOPIC, b"a", HALF_PROPERTIES).await;
        append(node, log, system::TRANS_OP_HALF_TOPIC, b"0,", OP_PROPERTIES).await;
        let mut bytes = Vec::new();
        assert!(log.store.transfer(PhysicalOffset(0), log.store.end().0 as usize, &mut bytes).unwrap());
        broker.stop(LIMIT).await.unwrap();
        bytes
    }

    /// A new master must not save its offsets in the half and op queues past an unconfirmed op record (INV-TXN-2). The
    /// next master may lack that record, and would then skip a half message that is still open.
    #[tokio::test]
    async fn a_new_master_saves_progress_over_inherited_records_only_once_they_are_confirmed() {
        let inherited = log_with_a_rollback().await;
        let end = PhysicalOffset(inherited.len() as u64);
        // The only controller closes each connection, so the broker is given no role and only this test changes its
        // log.
        let mut controller = real::env().net.listen(ANY_PORT).await.unwrap();
        let as_member =
            format!("enableFailover=true\nlistenPort=0\nnamesrvAddr={}\n", controller.local_addr().unwrap());
        spawn(async move { while controller.accept().await.is_ok() {} });

        for (confirmed, ended) in [(PhysicalOffset(0), 0), (end, 1)] {
            let (_data, member) = start(&as_member).await;
            let backend = member.watched().upgrade().unwrap();
            let mut bytes = PartBuffer::default();
            bytes.extend(&inherited);
            backend
                .log
                .writer
                .replicate(PhysicalOffset(0), bytes, Some(confirmed), Split::Nowhere)
                .await
                .unwrap()
                .result
                .unwrap();
            let retry = Retry::every(&backend.node.env.clock, Duration::from_millis(10)).within(LIMIT);
            assert!(retry.until(|| backend.log.store.flushed() >= end).await);

            backend.transactions.load().await.unwrap();
            backend.transactions.stop().await.unwrap();
            for topic in [system::TRANS_HALF_TOPIC, system::TRANS_OP_HALF_TOPIC] {
                let saved = backend.tables.offsets().committed_offset(system::TRANS_CONSUMER_GROUP, topic, 0);
                assert_eq!(saved.unwrap_or(0), ended, "{topic}, with the log confirmed up to {}", confirmed.0);
            }
            member.stop(LIMIT).await.unwrap();
        }
    }
}
