//! Stores commits and rollbacks, and resumes transactions that were given up.

use std::sync::Arc;

use super::resumed::{mark, successors};
use super::{Done, State, TransactionRequest, outcome_unknown};
use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::state::store_failure;
use crate::broker::admin::statistics::TopicCounters;
use crate::broker::delay::{DueMessage, real_destination};
use crate::broker::transaction::{
    Decision, End, OP_FLAG_ROLLBACK, Place, TransactionId, Verdict, half_of, transaction_of,
};
use crate::broker::{BrokerError, Effect, Report};
use crate::env::{Canary, Threshold, debug_invariant};
use crate::proto::grpc::handles::with_receipt;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::{NewRecord, sys_flag, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{AppendBatch, UniqueSend};

/// A batch takes no further request once it has this many bytes.
const APPEND_BYTES: usize = 4 << 20;
/// The maximum number of requests in one batch.
const REQUESTS_MAX: usize = 1024;

/// A batch for the log writer, and the requests whose records it holds.
#[derive(Default)]
struct Writes {
    batch: AppendBatch,
    ends: Vec<Write>,
}

impl Writes {
    /// Whether the batch ends the transaction whose current half message is `half`.
    fn has_end_of(&self, half: QueueOffset) -> bool {
        self.ends.iter().any(|write| write.ends.is_some_and(|(ends, _)| ends == half))
    }
}

/// One request's part of a batch.
struct Write {
    /// The current half message and the outcome of the transaction that ends; `None` for a resume.
    ends: Option<(QueueOffset, Decision)>,
    /// The half messages that the op record lists.
    listed: Vec<QueueOffset>,
    /// The index in the batch of the op record or, for a resume, of the new half message.
    item: usize,
    /// For a commit: the index of the committed message, and the statistics of its topic.
    committed: Option<(usize, Arc<TopicCounters>)>,
}

/// The result of preparing a request.
enum Prepared {
    /// The request's records are in the batch. It gets its response after the append.
    Written,
    /// The request waits for the next batch, because this one is full or already ends the same transaction.
    Later,
    /// The request succeeds without a write: it repeats a durable decision, or gets its turn.
    Done,
}

impl State {
    /// Stores all pending requests in batches, and responds to each.
    pub(super) async fn round(&mut self) {
        let mut waiting = std::mem::take(&mut self.pending);
        while !waiting.is_empty() {
            if self.is_slave() {
                waiting.drain(..).for_each(|(_, done)| drop(done.send(Err(BrokerError::TransactionOnSlave))));
                return;
            }
            if let Err(error) = self.load().await {
                let error = store_failure(&error);
                waiting.drain(..).for_each(|(_, done)| drop(done.send(Err(error.clone()))));
                return;
            }
            self.follow();
            let mut writes = Writes::default();
            let bytes_max = self.node.env.threshold(Threshold::AppendBytes, APPEND_BYTES);
            let mut written = Vec::new();
            let mut later = Vec::new();
            for (request, done) in waiting {
                let full = writes.batch.bytes.len() >= bytes_max || writes.ends.len() >= REQUESTS_MAX;
                let prepared = if full { Ok(Prepared::Later) } else { self.prepare(&request, &mut writes).await };
                match prepared {
                    Ok(Prepared::Written) => written.push(done),
                    Ok(Prepared::Later) => later.push((request, done)),
                    Ok(Prepared::Done) => drop(done.send(Ok(()))),
                    Err(error) => {
                        tracing::debug!(?request, %error, "refused to end a transaction");
                        let _ = done.send(Err(error));
                    }
                }
            }
            self.write(writes, written).await;
            waiting = later;
        }
    }

    async fn prepare(&mut self, request: &TransactionRequest, writes: &mut Writes) -> Result<Prepared, BrokerError> {
        match request {
            TransactionRequest::End { half, group, id, decision, from_check } => {
                let stored = self.still_stored(*half);
                let named = self.named(stored, group, id.as_deref())?;
                let end = End { id: named, offset: half.offset, from_check: *from_check };
                self.prepare_end(&end, stored.position, *decision, writes).await
            }
            TransactionRequest::Turn { half, group, id, gives_up } => {
                let stored = self.still_stored(*half);
                let named = self.named(stored, group, id.as_deref())?;
                let end = End { id: named, offset: half.offset, from_check: true };
                match self.prepare_turn(&end, writes) {
                    // Once it no longer waits, another process with the same id may be running its local transaction.
                    Err(BrokerError::TransactionWaits { .. }) if *gives_up => {
                        self.prepare_end(&end, stored.position, Decision::Rollback, writes).await
                    }
                    prepared => prepared,
                }
            }
            TransactionRequest::Resume { position } => self.prepare_resume(*position, writes),
        }
    }

    /// The half message that a request names or, if retention has deleted it, its rewritten copy.
    fn still_stored(&self, half: Place) -> Place {
        let ledger = self.ledger.as_ref().filter(|_| half.position < self.log.store.min());
        ledger.and_then(|ledger| ledger.current_half(half.offset)).unwrap_or(half)
    }

    fn prepare_turn(&self, end: &End, writes: &Writes) -> Result<Prepared, BrokerError> {
        let Some(ledger) = &self.ledger else { return Err(BrokerError::TransactionOnSlave) };
        let half = match ledger.on_end(end, self.node.now()) {
            Verdict::Decide(half) => half,
            Verdict::Ended(stands) => return Err(has_ended(end, stands)),
            Verdict::Immune => return Err(BrokerError::NoHalfMessage),
            Verdict::Unknown => return Err(not_followed()),
        };
        if writes.has_end_of(half) {
            return Ok(Prepared::Later);
        }
        if ledger.has_earlier(half) {
            crate::sometimes!("a transaction waited for an earlier one of its key");
            return Err(BrokerError::TransactionWaits { id: end.id.key.to_string() });
        }
        // A producer rolls back after `TransactionWaits`. Here an earlier call may have had its turn, so the error differs.
        if self.log.store.confirmed() < self.doubtful_end {
            return Err(outcome_unknown("an earlier decision is stored but not yet durable"));
        }
        Ok(Prepared::Done)
    }

    /// Validates the half message that a commit or rollback names, and returns its transaction.
    ///
    /// The checks and their order are RocketMQ's, except for the last, which compares the transaction id: after a power
    /// cut, another half message may have the same position.
    fn named(&self, half: Place, group: &str, id: Option<&str>) -> Result<TransactionId, BrokerError> {
        let mut bytes = Vec::new();
        let record = restore::read(&self.log, half.position, &mut bytes).map_err(not_read)?;
        if record.topic_bytes() != system::TRANS_HALF_TOPIC.as_bytes() {
            return Err(BrokerError::NoHalfMessage);
        }
        let text = record.properties();
        if properties::find(&text, properties::PRODUCER_GROUP) != Some(group) {
            return Err(BrokerError::HalfOfOtherGroup);
        }
        let facts = half_of(&record, half.offset).map_err(|_| BrokerError::HalfOffset)?;
        match id.filter(|id| !id.is_empty() && **id != *facts.id.key) {
            Some(asked) => Err(BrokerError::HalfOfOtherTransaction { asked: asked.to_owned() }),
            None => Ok(facts.id.with_body(record.body_crc())),
        }
    }

    async fn prepare_end(
        &mut self,
        end: &End,
        position: PhysicalOffset,
        decision: Decision,
        writes: &mut Writes,
    ) -> Result<Prepared, BrokerError> {
        let is_of_deleted_topic = position < self.log.store.deleted_at(end.id.real_topic()).await;
        let Some(ledger) = &self.ledger else { return Err(BrokerError::TransactionOnSlave) };
        let half = match ledger.on_end(end, self.node.now()) {
            Verdict::Decide(half) => half,
            Verdict::Ended(earlier) if !self.decides_again(earlier, decision) => {
                return self.already_decided(end, decision, earlier);
            }
            Verdict::Ended(_) => end.offset,
            Verdict::Immune => {
                crate::sometimes!("a producer decided after its immunity time");
                return Err(BrokerError::TransactionImmune { id: end.id.key.to_string() });
            }
            Verdict::Unknown => return Err(not_followed()),
        };
        if writes.has_end_of(half) {
            crate::sometimes!("two decisions of a transaction met in one append");
            return Ok(Prepared::Later);
        }
        if decision == Decision::Commit && is_of_deleted_topic {
            crate::sometimes!("a commit into a deleted topic was refused");
            // The half message predates the topic's deletion, so it must not be committed into a new topic of that
            // name.
            return Err(BrokerError::TopicNotExist { topic: end.id.real_topic().to_owned() });
        }
        let (mut listed, flag, turn) = match decision {
            Decision::Rollback => (
                ledger.rollback_op_of(half, end.offset),
                OP_FLAG_ROLLBACK,
                ledger.turn_after_rollback(half, end.offset),
            ),
            _ => (ledger.op_of(half), 0, None),
        };
        if listed.is_empty() {
            listed.push(end.offset);
        }
        let bytes = writes.batch.bytes.len();
        let items = writes.batch.items.len();
        let group = writes.batch.next_group();
        // The committed message and the op record form one unit: adjacent in the log, and appended both or not at all.
        // A crash can still lose the op record alone, which `find_committed` detects.
        let unit = match decision {
            Decision::Commit => self.push_committed(position, writes).map(Some),
            _ => Ok(None),
        };
        let unit = unit.and_then(|counters| {
            let op = self.push_op(&mut writes.batch, group, &listed, flag, turn).map_err(not_written)?;
            Ok((counters, op))
        });
        match unit {
            Ok((counters, item)) => {
                if decision == Decision::Rollback {
                    let TransactionId { group, key, .. } = &end.id;
                    writes.batch.items[item].unique = Some(UniqueSend::rollback(group, end.id.real_topic(), key));
                }
                let committed = counters.map(|counters| (items, counters));
                writes.ends.push(Write { ends: Some((half, decision)), listed, item, committed });
                Ok(Prepared::Written)
            }
            Err(error) => {
                writes.batch.bytes.truncate(bytes);
                writes.batch.items.truncate(items);
                Err(error)
            }
        }
    }

    /// Whether a bug planted for the simulator commits an ended transaction. Always `false` in production.
    fn decides_again(&self, earlier: Option<Decision>, decision: Decision) -> bool {
        let canary = match earlier {
            Some(Decision::Rollback) => Canary::CommitAfterRollback,
            _ => Canary::CommitAgain,
        };
        decision == Decision::Commit && self.node.env.canary(canary)
    }

    /// Responds to a commit or rollback of an ended transaction. The first decision is final: a repeat succeeds once
    /// that decision is durable, and anything else is refused.
    fn already_decided(&self, end: &End, wanted: Decision, stands: Option<Decision>) -> Result<Prepared, BrokerError> {
        if stands == Some(wanted) {
            tracing::debug!(id = %end.id.key, group = %end.id.group, "a commit or rollback was repeated");
            // The producer may be retrying because the fsync or the replication of its first attempt timed out.
            let confirmed = self.log.store.confirmed();
            let is_safe = self.ledger.as_ref().is_some_and(|ledger| ledger.has_ended_below(&end.id, confirmed));
            crate::sometimes!(!is_safe, "a decision was repeated before the first was durable");
            if self.node.env.canary(Canary::RepeatedDecisionUnsafe) {
                return Ok(Prepared::Done);
            }
            return match is_safe {
                true => Ok(Prepared::Done),
                false => Err(outcome_unknown("the decision is stored but not yet durable")),
            };
        }
        crate::sometimes!(stands.is_some(), "a decision contradicted the one that stands");
        self.tables.submit(vec![Effect::Report(Report::LateEnd { id: end.id.clone(), wanted, stands })]);
        Err(has_ended(end, stands))
    }

    /// Adds the committed message to the batch: a copy of the half message, with its properties, for its real topic.
    fn push_committed(
        &mut self,
        position: PhysicalOffset,
        writes: &mut Writes,
    ) -> Result<Arc<TopicCounters>, BrokerError> {
        let mut bytes = Vec::new();
        let record = restore::read(&self.log, position, &mut bytes).map_err(not_read)?;
        let DueMessage { topic, queue_id, tags_code } =
            real_destination(&record.properties()).map_err(|_| BrokerError::HalfWithoutDestination)?;
        if self.tables.topic_directory.get(&topic).is_none() {
            // The topic was deleted, so no consumer would find the message. The transaction stays open until it is
            // given up, and an operator can find it then.
            return Err(BrokerError::TopicNotExist { topic: topic.into_owned() });
        }
        let text = with_receipt(&record, &self.node.settings().config.broker_name);
        let committed = NewRecord {
            queue_id: restore::queue_for(&self.node, &self.tables, &topic, queue_id),
            sys_flag: sys_flag::with_transaction_type(record.sys_flag(), sys_flag::TRANSACTION_COMMIT),
            prepared_transaction_offset: position.0 as i64,
            edits: &[
                Edit::Remove(properties::TRANSACTION_SENDER),
                Edit::Remove(properties::TRANSACTION_ORDER_KEY),
                Edit::Remove(properties::TRANSACTION_TURN),
            ],
            ..NewRecord::copy_of(&record, &topic, &text)
        };
        let group = writes.batch.next_group();
        restore::push((&self.node, &self.log), &mut self.queues, &mut writes.batch, group, &committed, tags_code)
            .map_err(not_written)
    }

    /// Adds a given-up message to the batch as a new half message, with its count of back-checks reset to 0.
    fn prepare_resume(&mut self, mut position: PhysicalOffset, writes: &mut Writes) -> Result<Prepared, BrokerError> {
        // The message may have been rolled since the operator looked it up.
        let successors = successors(&self.log).map_err(|error| store_failure(&error))?;
        while let Some(copy) = successors.get(&position).and_then(|next| next.copy).filter(|copy| *copy > position) {
            position = copy;
        }
        let mut bytes = Vec::new();
        let record = restore::read(&self.log, position, &mut bytes).map_err(not_read)?;
        let text = record.properties();
        let given_up = record.topic_bytes() == system::TRANS_CHECK_MAX_TIME_TOPIC.as_bytes();
        let id = transaction_of(&text).filter(|_| given_up).ok_or(BrokerError::NoHalfMessage)?;
        let id = id.with_body(record.body_crc());
        if self.ledger.as_ref().is_none_or(|ledger| ledger.is_open(&id)) {
            return Err(BrokerError::NothingToResume);
        }
        if successors.contains_key(&position) {
            crate::sometimes!("a transaction was not reopened a second time");
            return Err(BrokerError::TransactionEndedBefore { id: id.key.to_string() });
        }
        let tags_code = real_destination(&text).map_err(|_| BrokerError::HalfWithoutDestination)?.tags_code;
        let edits = [
            Edit::Set(properties::TRANSACTION_CHECK_TIMES, "0"),
            Edit::Remove(properties::TRANSACTION_PREPARED_QUEUE_OFFSET),
        ];
        let half =
            NewRecord { queue_id: 0, edits: &edits, ..NewRecord::copy_of(&record, system::TRANS_HALF_TOPIC, &text) };
        let group = writes.batch.next_group();
        let batch = &mut writes.batch;
        for record in [&mark(&half, position), &half] {
            restore::push((&self.node, &self.log), &mut self.queues, batch, group, record, tags_code)
                .map_err(not_written)?;
        }
        writes.ends.push(Write { ends: None, listed: Vec::new(), item: batch.items.len() - 1, committed: None });
        Ok(Prepared::Written)
    }

    /// Appends the batch, removes its ended transactions from the table of open ones, and responds to the requests.
    async fn write(&mut self, writes: Writes, responders: Vec<Done>) {
        let Writes { batch, ends } = writes;
        if ends.is_empty() {
            return;
        }
        crate::sometimes!(ends.iter().any(|write| write.committed.is_some()), "a commit is about to be appended");
        let outcomes = self.append(batch).await;
        if outcomes.are_safe().is_err() {
            self.doubtful_end = self.log.store.end();
        }
        if ends.iter().any(|write| write.ends.is_none()) {
            self.count_given_up();
        }
        let mut outcome = Ok(());
        for (write, done) in ends.iter().zip(responders) {
            let stored = outcomes.stored(write.item);
            if let (Ok(stored), Some(ledger), Some((half, decision))) = (&stored, &mut self.ledger, write.ends) {
                debug_invariant!(
                    ledger.id_of(half).is_some(),
                    "INV-TXN-1: a decision is stored about an ended transaction"
                );
                let op = Place { offset: stored.queue_offset, position: stored.physical };
                match decision {
                    Decision::Rollback => ledger.on_rolled_back(half, &write.listed, op),
                    _ => ledger.on_ended(half, decision, op),
                }
                // Update the shared count of open transactions before responding, or the limit `halfMessagesMax` might
                // refuse the producer's next half message.
                self.half_messages.publish(ledger);
                match decision {
                    Decision::Commit => self.node.statistics.commits.add(1),
                    Decision::Rollback => self.node.statistics.rollbacks.add(1),
                    Decision::GivenUp => {}
                }
            }
            if let Some((item, counters)) = &write.committed
                && let Ok(stored) = outcomes.stored(*item)
            {
                self.node.statistics.broker.puts.add(1);
                counters.puts.add(1);
                counters.put_bytes.add(stored.end.0 - stored.physical.0);
            }
            outcome = outcome.and(stored.as_ref().map(drop).map_err(ToString::to_string));
            // The requester may have disconnected.
            let _ = done.send(stored.and_then(|_| outcomes.are_safe()));
        }
        self.writing.note("store commits and rollbacks", &outcome);
    }
}

/// The producer's error for a transaction that has ended, with the outcome `stands` if that is remembered.
fn has_ended(end: &End, stands: Option<Decision>) -> BrokerError {
    let id = end.id.key.to_string();
    match stands {
        Some(decision) => BrokerError::TransactionEnded { id, decision },
        None => BrokerError::TransactionEndedBefore { id },
    }
}

/// The producer's error for a half message that is stored, but not in the ledger yet. A repeat or a back-check ends it.
fn not_followed() -> BrokerError {
    outcome_unknown("the half message is stored but not yet confirmed and read")
}

/// The producer's error for a half message that cannot be read.
fn not_read(unmoved: Unmoved) -> BrokerError {
    match unmoved {
        Unmoved::Now(error) => store_failure(&error),
        Unmoved::Ever(_) => BrokerError::NoHalfMessage,
    }
}

/// The producer's error for a record that cannot be written.
fn not_written(unmoved: Unmoved) -> BrokerError {
    match unmoved {
        Unmoved::Now(error) => store_failure(&error),
        Unmoved::Ever(what) => BrokerError::StoreFailed { what: what.to_string() },
    }
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use futures::future::join;

    use super::*;
    use crate::server::faults_for_tests::FaultyBroker;
    use crate::server::for_tests::until;

    /// Stores a half message with an order key. Returns the requests for its rollback and for its turn.
    async fn ordered(broker: &FaultyBroker, id: &str) -> (TransactionRequest, TransactionRequest) {
        let text = format!("PGROUP\u{1}pg\u{2}UNIQ_KEY\u{1}{id}\u{2}REAL_TOPIC\u{1}T\u{2}TRAN_ORDER_KEY\u{1}k\u{2}");
        let stored = broker.put(system::TRANS_HALF_TOPIC, b"body", &text).await;
        let half = Place { offset: stored.queue_offset, position: stored.physical };
        let decision = Decision::Rollback;
        (
            TransactionRequest::End { half, group: "pg".into(), id: None, decision, from_check: false },
            TransactionRequest::Turn { half, group: "pg".into(), id: None, gives_up: false },
        )
    }

    #[tokio::test]
    async fn a_transaction_gets_no_turn_while_its_rollback_is_being_stored() {
        let broker = FaultyBroker::start("").await;
        let (rollback, turn) = ordered(&broker, "placed").await;
        let (_, turn) = join(broker.transactions.request(rollback), broker.transactions.request(turn)).await;
        assert!(matches!(turn, Err(BrokerError::TransactionEnded { .. })), "{turn:?}");
    }

    #[tokio::test]
    async fn a_transaction_gets_its_turn_only_once_the_decision_before_it_is_durable() {
        let broker = FaultyBroker::start("syncFlushTimeout=50\n").await;
        let (rollback, _) = ordered(&broker, "placed").await;
        let (_, turn) = ordered(&broker, "paid").await;
        let stall = broker.stall_syncs().await;
        for request in [rollback, turn.clone()] {
            let outcome = broker.transactions.request(request).await;
            assert!(matches!(outcome, Err(BrokerError::OutcomeUnknown { .. })), "{outcome:?}");
        }
        drop(stall);
        until(|| broker.log.store.confirmed() == broker.log.store.end()).await;
        assert_eq!(broker.transactions.request(turn).await, Ok(()));
    }
}
