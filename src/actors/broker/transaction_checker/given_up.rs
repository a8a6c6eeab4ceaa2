//! Counts the transactions that were given up and wait for an operator's decision, for health and metrics.
//!
//! The count comes from the log, so it survives restarts and elections: the messages in `TRANS_CHECK_MAX_TIME_TOPIC`,
//! less those that were resumed or rolled. The undecided ones are rolled out of the segments that retention wants
//! (INV-RET-4).

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use rangemap::RangeSet;

use super::State;
use super::resumed::{mark, successors};
use crate::actors::broker::parked;
use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::state::Log;
use crate::proto::message::{NewRecord, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::retention::{Parked, Waiter};
use crate::store::{AppendBatch, QueueEntry, StoreError};

const EVERYTHING: PhysicalOffset = PhysicalOffset(u64::MAX);

/// The numbers of given-up transactions.
#[derive(Debug, Default)]
pub(crate) struct GivenUp {
    /// Those that are undecided. Only a master's number is current.
    pub undecided: AtomicU64,
    /// Those that this broker has given up since it opened its store.
    pub total: AtomicU64,
}

impl GivenUp {
    /// The warning of a master's health.
    pub(crate) fn warning(&self) -> Option<String> {
        let undecided = self.undecided.load(Ordering::Relaxed);
        (undecided > 0)
            .then(|| format!("transactions were given up, and are undecided: {undecided}; see `metaq txn list`"))
    }
}

/// The offsets in the queue of given-up messages, and in that of the markers of resumes.
pub(super) type Extents = [Range<QueueOffset>; 2];

impl State {
    /// Updates the number of undecided transactions. It reads the log only if one of the two queues has changed.
    pub(super) fn count_given_up(&mut self) {
        let extents = [system::TRANS_CHECK_MAX_TIME_TOPIC, system::TRANS_RESUMED_TOPIC].map(|topic| {
            self.log.store.queue(topic, 0).map_or_else(Range::default, |queue| queue.min()..queue.stored_end())
        });
        if self.counted.as_ref() == Some(&extents) {
            return;
        }
        let undecided = undecided(&self.log, EVERYTHING);
        self.reading.note("count given-up transactions", &undecided);
        if let Ok(undecided) = undecided {
            self.half_messages.given_up.undecided.store(undecided.len() as u64, Ordering::Relaxed);
            self.counted = Some(extents);
        }
    }

    /// Writes the undecided given-up messages again that are in retention's way.
    pub(super) async fn roll_given_up(&mut self) {
        let below = self.log.store.holds.roll_below();
        if !self.is_slave() && below > self.log.store.min() {
            let rolled = self.roll_given_up_below(below).await;
            self.writing.note("roll given-up transactions", &rolled);
        }
    }

    async fn roll_given_up_below(&mut self, below: PhysicalOffset) -> anyhow::Result<()> {
        let entries = undecided(&self.log, EVERYTHING)?.into_iter().map(|(_, entry)| entry);
        let mut entries = entries.take_while(|entry| entry.physical < below).peekable();
        while entries.peek().is_some() {
            let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
            while let Some(entry) = entries.next_if(|_| !parked::is_full(&self.log, &batch)) {
                if let Err(Unmoved::Now(error)) = self.push_rolled(entry, &mut batch) {
                    return Err(error.into());
                }
            }
            if let Some(last) = batch.items.len().checked_sub(1) {
                crate::sometimes!("given-up transactions were rolled");
                self.append(batch).await.stored(last)?;
            }
        }
        Ok(())
    }

    /// Adds a marker and a copy, which are stored both or not at all.
    fn push_rolled(&mut self, entry: QueueEntry, batch: &mut AppendBatch) -> Result<(), Unmoved> {
        let mut bytes = Vec::new();
        let record = restore::read_awaiting_repair(&self.log, entry.physical, &mut bytes)?;
        let text = record.properties();
        let copy = NewRecord::copy_of(&record, system::TRANS_CHECK_MAX_TIME_TOPIC, &text);
        let group = batch.next_group();
        for record in [&mark(&copy, entry.physical), &copy] {
            restore::push((&self.node, &self.log), &mut self.queues, batch, group, record, entry.tags_code)?;
        }
        batch.link(group);
        Ok(())
    }
}

/// Adds the undecided given-up messages to `parked`. Only the resumes and rolls below `safe` count, which no crash or
/// election takes back.
pub(crate) fn add_undecided(parked: &mut Parked, log: &Log, safe: PhysicalOffset) -> Result<(), StoreError> {
    let Some(queue) = log.store.queue(system::TRANS_CHECK_MAX_TIME_TOPIC, 0) else { return Ok(()) };
    let offsets = RangeSet::from_iter(undecided(log, safe)?.into_iter().map(|(offset, _)| offset.0..offset.0 + 1));
    // A marker has the properties of its message, so it can be almost as large.
    parked::add(parked, (log, &queue), &Vec::from_iter(offsets), Waiter::GivenUpTransactions, |size| 2 * size)
}

/// The given-up messages that no record below `below` has replaced.
fn undecided(log: &Log, below: PhysicalOffset) -> Result<Vec<(QueueOffset, QueueEntry)>, StoreError> {
    let mut entries = Vec::new();
    if let Some(queue) = log.store.queue(system::TRANS_CHECK_MAX_TIME_TOPIC, 0) {
        log.store.entries_unconfirmed_too(&queue, queue.min(), usize::MAX, &mut entries)?;
        let successors = successors(log)?;
        entries.retain(|(_, entry)| successors.get(&entry.physical).is_none_or(|next| next.end > below));
    }
    Ok(entries)
}

#[cfg(feature = "tokio")]
#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::TransactionRequest;
    use super::*;
    use crate::actors::broker::flushed_progress::FlushedProgress;
    use crate::actors::state::QueueCache;
    use crate::frontend::Backend;
    use crate::proto::message::seal;
    use crate::server::faults_for_tests::FaultyBroker;
    use crate::server::for_tests::until;
    use crate::store::Trouble;

    const GIVEN_UP: &str = system::TRANS_CHECK_MAX_TIME_TOPIC;
    const TEXT: &str = "PGROUP\u{1}pg\u{2}UNIQ_KEY\u{1}K1\u{2}REAL_TOPIC\u{1}T\u{2}REAL_QID\u{1}0\u{2}";

    /// The state of a checker that has not read the log.
    fn checker(Backend { node, log, tables, peers, .. }: &Backend) -> State {
        State {
            node: Arc::clone(node),
            log: Arc::clone(log),
            tables: Arc::clone(tables),
            peers: peers.clone(),
            half_messages: Arc::default(),
            queues: QueueCache::default(),
            ledger: None,
            pending: Vec::new(),
            pass: None,
            rounds: 0,
            followed: node.now(),
            progress: FlushedProgress::new(),
            saved: None,
            counted: None,
            doubtful_end: PhysicalOffset(0),
            save_armed: false,
            stopped: false,
            reading: Trouble::default(),
            writing: Trouble::default(),
        }
    }

    /// The oldest position that given-up messages hold, if the log is durable up to `safe`.
    fn held(log: &Log, safe: PhysicalOffset) -> Option<PhysicalOffset> {
        let mut parked = Parked::default();
        add_undecided(&mut parked, log, safe).unwrap();
        parked.holds.first().map(|hold| hold.position)
    }

    #[tokio::test]
    async fn a_durable_copy_with_its_marker_stands_for_a_given_up_message() {
        let broker = FaultyBroker::start("").await;
        let log = &*broker.log;
        let original = broker.put(GIVEN_UP, b"body", TEXT).await;
        let mut checker = checker(&broker);
        log.store.queues.set_max(0);
        assert!(checker.roll_given_up_below(original.end).await.is_err(), "the marker has no queue");
        assert_eq!(log.store.stored_end(GIVEN_UP, 0), 1);

        log.store.queues.set_max(usize::MAX);
        checker.roll_given_up_below(original.end).await.unwrap();
        let (_, copy) = undecided(log, EVERYTHING).unwrap()[0];
        assert_eq!(held(log, PhysicalOffset(copy.end().0 - 1)), Some(original.physical));
        assert_eq!(held(log, copy.end()), Some(copy.physical));

        let resume = TransactionRequest::Resume { position: original.physical };
        assert_eq!(broker.transactions.request(resume).await, Ok(()));
        assert_eq!(held(log, EVERYTHING), None);
    }

    #[tokio::test]
    async fn a_marker_that_a_crash_has_left_alone_decides_nothing() {
        let broker = FaultyBroker::start("").await;
        let original = broker.put(GIVEN_UP, b"body", TEXT).await;
        let marker = mark(&broker.record(GIVEN_UP, b"body", TEXT), original.physical);
        let of_another = TEXT.replace("K1", "K2");
        for (topic, text) in [("T", TEXT), (system::TRANS_HALF_TOPIC, of_another.as_str())] {
            broker.append(&[marker, broker.record(topic, b"body", text)]).await;
            assert_eq!(held(&broker.log, EVERYTHING), Some(original.physical), "before a record of {topic}");
        }
    }

    #[tokio::test]
    async fn no_crash_keeps_a_given_up_message_without_its_op_record() {
        let settings = "transactionCheckMax=0\ntransactionTimeOut=0\ntransactionCheckInterval=100\n";
        let broker = FaultyBroker::start(settings).await;
        broker.put(system::TRANS_HALF_TOPIC, b"body", TEXT).await;
        until(|| broker.log.store.stored_end(GIVEN_UP, 0) > 0).await;
        let position = held(&broker.log, EVERYTHING).unwrap();
        assert!(seal::is_continued(&restore::read(&broker.log, position, &mut Vec::new()).unwrap()));
    }
}
