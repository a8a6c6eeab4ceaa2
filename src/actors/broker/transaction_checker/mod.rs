//! `TransactionChecker`: stores commits and rollbacks, sends back-checks for transactions that stay open, and gives up
//! those that no producer decides. [`crate::broker::transaction`] has the rules and the terms.
//!
//! A half message is stored like any send, and the actor later reads it from the half queue. A producer responds to a
//! back-check with an ordinary commit or rollback.
//!
//! One actor does all of this, and the first decision that it stores is final. Requests that arrive during an append
//! wait in the mailbox, and share the next append.

mod asking;
mod checks;
mod ends;
mod follow;
mod given_up;
pub(crate) mod resumed;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::flushed_progress::{FlushedProgress, safe_end};
use super::restore::{self, Unmoved};
use crate::actors::address::{Address, Stopping};
use crate::actors::log_writer::{Appended, Durability};
use crate::actors::offloaded::Offloaded;
use crate::actors::state::{Log, Node, Peers, QueueCache, Tables, store_failure};
use crate::broker::BrokerError;
use crate::broker::offsets::Who;
use crate::broker::transaction::{Decision, HalfLedger, OP_PROPERTIES, OP_TAG, Place, Progress, op_body};
use crate::env::{Canary, Millis, Point, debug_invariant, pause_point};
use crate::proto::message::{NewRecord, hash, properties, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{AppendBatch, GroupId, StoreError, Stored, Trouble};

use checks::Pass;
pub(crate) use given_up::add_undecided;
use given_up::{Extents, GivenUp};

/// How often a slave that is being promoted checks whether it has become the master. Only then can it write the op
/// records that ended transactions lack.
const ELECTED_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A request to end or resume a transaction, or for its turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionRequest {
    /// Commits or rolls back a transaction (END_TRANSACTION).
    End {
        /// The location of the half message, from the send's response or from a back-check.
        half: Place,
        /// The producer group, which must match that of the half message.
        group: String,
        /// The transaction's id, if the request has one. It must match the half message's UNIQ_KEY.
        id: Option<String>,
        /// Commit or rollback.
        decision: Decision,
        /// Whether the request responds to a back-check.
        from_check: bool,
    },
    /// Asks whether the producer may run its local transaction: the transaction is open, and no earlier one with its
    /// order key is. If one is, and the producer `gives_up`, the transaction is rolled back. The other fields are those of `End`.
    Turn { half: Place, group: String, id: Option<String>, gives_up: bool },
    /// Reopens a transaction that was given up, so that it is back-checked again.
    Resume {
        /// The log position of the given-up message in `TRANS_CHECK_MAX_TIME_TOPIC`.
        position: PhysicalOffset,
    },
}

/// Gets the result of a [`TransactionRequest`].
type Done = oneshot::Sender<Result<(), BrokerError>>;

/// Messages of the `TransactionChecker`.
pub enum TransactionMessage {
    /// A producer's commit or rollback, or an operator's resume. It is queued for the next `Round`.
    Request {
        /// The transaction, and what to do with it.
        request: TransactionRequest,
        /// Gets `Ok` once the request's records are as durable as an acknowledged send, or else the error.
        done: Done,
    },
    /// Rebuilds the open transactions from the log. Sent during a promotion, before the broker accepts sends.
    Load {
        /// Gets the result once the log is read.
        done: oneshot::Sender<Result<(), StoreError>>,
    },
    /// Stores the queued commits, rollbacks and resumes. If there are none, appends new copies of the open half
    /// messages and given-up transactions in segments that retention wants to delete. Back-checks are sent by `Check` and `Ask` instead.
    Round,
    /// Starts a round of back-checks. Sent every `transactionCheckInterval`.
    Check,
    /// Continues the round of back-checks with the next batch of due transactions.
    Ask,
    /// Commits the offsets from which recovery reads the half queue and the op queue.
    Save,
    /// Stores the queued requests, and commits the offsets from which recovery reads. All later messages are ignored.
    Stop {
        /// Notified once those offsets are handed to the consumer offset table.
        done: oneshot::Sender<()>,
    },
}

/// What sessions share with the actor without asking it. Above all the number of open half messages, with which the
/// send path enforces `halfMessagesMax`.
#[derive(Debug, Default)]
pub struct HalfMessages {
    open: AtomicUsize,
    overdue: AtomicUsize,
    /// The actor's next offset to read in the half queue. All half messages from there on count as open.
    next: AtomicU64,
    /// The number of open transactions by topic, and `next` at that time.
    by_topic: Mutex<(BTreeMap<Arc<str>, usize>, QueueOffset)>,
    /// The half messages whose back-checks got the response "unknown" since the actor last looked.
    answered: Mutex<BTreeSet<QueueOffset>>,
    pub(crate) given_up: GivenUp,
}

impl HalfMessages {
    /// The number of open half messages, given that the half queue ends at `max`.
    pub(crate) fn count(&self, max: QueueOffset) -> usize {
        let unread = max.0.saturating_sub(self.next.load(Ordering::Relaxed)) as usize;
        self.open.load(Ordering::Relaxed).saturating_add(unread)
    }

    /// The number of transactions that are open after 15 back-checks. Only a master's number is current.
    pub(crate) fn overdue(&self) -> usize {
        self.overdue.load(Ordering::Relaxed)
    }

    /// The number of open transactions by topic, and the offset in the half queue from which on they are not counted.
    pub(crate) fn by_topic(&self) -> (BTreeMap<Arc<str>, usize>, QueueOffset) {
        self.by_topic.lock().clone()
    }

    /// Checks that another half message may be stored, given that the half queue ends at `max`.
    ///
    /// # Errors
    /// If `limit` half messages are already open.
    pub fn check_room(&self, max: QueueOffset, limit: usize) -> Result<(), BrokerError> {
        if self.count(max) >= limit {
            return Err(BrokerError::TableFull { what: "half messages", setting: "halfMessagesMax", limit });
        }
        Ok(())
    }

    /// Records that a producer has responded to the back-check of `half`, and does not know the outcome yet.
    pub(crate) fn on_answered(&self, half: QueueOffset) {
        let mut answered = self.answered.lock();
        if answered.len() <= self.open.load(Ordering::Relaxed) {
            answered.insert(half);
        }
    }

    fn take_answered(&self) -> BTreeSet<QueueOffset> {
        std::mem::take(&mut self.answered.lock())
    }

    fn publish(&self, ledger: &HalfLedger) {
        self.open.store(ledger.open(), Ordering::Relaxed);
        self.overdue.store(ledger.overdue(), Ordering::Relaxed);
        self.next.store(ledger.next().0, Ordering::Relaxed);
        *self.by_topic.lock() = (ledger.by_topic().clone(), ledger.next());
    }
}

pub(crate) type TransactionHandle = Address<TransactionMessage>;

impl TransactionHandle {
    /// Ends or resumes a transaction. When this returns `Ok`, the change is as durable as an acknowledged send.
    pub(crate) async fn request(&self, request: TransactionRequest) -> Result<(), BrokerError> {
        let done = self.ask(|done| TransactionMessage::Request { request, done }).await;
        done.map_err(|stopping| BrokerError::StoreFailed { what: stopping.into() })?
    }

    /// Reads the open transactions of the master that this slave is about to replace.
    pub(crate) async fn load(&self) -> Result<(), String> {
        self.ask(|done| TransactionMessage::Load { done }).await?.map_err(|error| error.to_string())
    }

    /// Stores the queued requests, commits the offsets from which recovery reads, and refuses all later requests.
    pub(crate) async fn stop(&self) -> Result<(), Stopping> {
        self.ask(|done| TransactionMessage::Stop { done }).await
    }
}

/// Stores commits and rollbacks, and sends back-checks.
pub(crate) struct TransactionChecker;

pub(crate) struct TransactionArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub peers: Peers,
    pub half_messages: Arc<HalfMessages>,
}

pub struct State {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    peers: Peers,
    half_messages: Arc<HalfMessages>,
    queues: QueueCache,
    /// The open transactions. `None` until this broker is the master or is being promoted.
    ledger: Option<HalfLedger>,
    /// The requests that wait for the next `Round`.
    pending: Vec<(TransactionRequest, Done)>,
    /// The round of back-checks under way.
    pass: Option<Pass>,
    /// The rounds of back-checks that have begun.
    rounds: u64,
    /// When the half queue was last read to its end, in monotonic time.
    followed: Millis,
    /// Holds back the progress (the half and op queue offsets at which recovery begins) until the records that it
    /// depends on are durable.
    progress: FlushedProgress<Progress>,
    /// The half and op queue offsets that were last committed to the consumer offset table.
    saved: Option<Progress>,
    /// What the number of undecided given-up transactions was last counted from.
    counted: Option<Extents>,
    /// The log's end after the last decisions whose fsync or replication timed out. No transaction gets its turn until
    /// that is confirmed, because those decisions can still be lost.
    doubtful_end: PhysicalOffset,
    save_armed: bool,
    stopped: bool,
    reading: Trouble,
    writing: Trouble,
}

impl Actor for TransactionChecker {
    type Msg = TransactionMessage;
    type State = Offloaded<State>;
    type Arguments = TransactionArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        TransactionArguments { node, log, tables, peers, half_messages }: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let mut state = State {
            followed: node.now(),
            node,
            log,
            tables,
            peers,
            half_messages,
            queues: QueueCache::default(),
            ledger: None,
            pending: Vec::new(),
            pass: None,
            rounds: 0,
            progress: FlushedProgress::new(),
            saved: None,
            counted: None,
            doubtful_end: PhysicalOffset(0),
            save_armed: false,
            stopped: false,
            reading: Trouble::default(),
            writing: Trouble::default(),
        };
        let actor = myself.clone();
        state.log.store.holds.on_blocking(Box::new(move || drop(actor.cast(TransactionMessage::Round))));
        // Recover before anything else is appended, while a commit that lost its op record is still the log's last
        // record.
        state.load().await?;
        state.arm_check(&myself);
        state.arm_save(&myself);
        Ok(Offloaded::new(Arc::clone(&state.node.env.disk), state))
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if let TransactionMessage::Request { .. } | TransactionMessage::Save = message {
            return state.here().handle(myself, message).await;
        }
        state.run(|state| Box::pin(state.handle(myself, message))).await
    }
}

impl State {
    async fn handle(
        &mut self,
        myself: ActorRef<TransactionMessage>,
        message: TransactionMessage,
    ) -> Result<(), ActorProcessingErr> {
        if self.stopped {
            return Ok(());
        }
        match message {
            TransactionMessage::Request { request, done } => {
                self.pending.push((request, done));
                // The mailbox is FIFO, so all requests that are already in it precede this `Round`, and share its
                // append.
                if self.pending.len() == 1 {
                    myself.cast(TransactionMessage::Round)?;
                }
            }
            TransactionMessage::Load { done } => {
                let _ = done.send(self.read_log());
                if self.node.member().is_some() {
                    // The open transactions were read from unconfirmed records too. So the offsets at which recovery
                    // begins may be saved only once the whole current log is confirmed.
                    self.progress.on_written(self.log.store.end());
                    myself.cast(TransactionMessage::Round)?;
                }
            }
            TransactionMessage::Round => {
                let is_for_retention = self.pending.is_empty();
                self.round().await;
                if is_for_retention {
                    self.roll_blocking_halves().await;
                    self.roll_given_up().await;
                }
                self.store_missing_ops_when_elected(&myself).await;
            }
            TransactionMessage::Check => {
                self.begin_pass(&myself).await;
                self.arm_check(&myself);
            }
            TransactionMessage::Ask => self.ask(&myself).await?,
            TransactionMessage::Save => {
                self.save_armed = false;
                self.save();
            }
            TransactionMessage::Stop { done } => {
                self.round().await;
                self.follow();
                self.save_last().await;
                self.stopped = true;
                let _ = done.send(());
            }
        }
        self.arm_save(&myself);
        Ok(())
    }

    /// Whether this broker is a slave or fenced. Only a master ends or back-checks transactions.
    fn is_slave(&self) -> bool {
        self.node.role.is_slave()
    }

    /// With automatic failover: as soon as this broker's promotion is over, stores the op records that ended
    /// transactions lack.
    ///
    /// They cannot wait for a round of back-checks. Another election may follow within seconds, and the next master
    /// finds a committed message that has no op record only if it is among the last messages of its queue.
    async fn store_missing_ops_when_elected(&mut self, myself: &ActorRef<TransactionMessage>) {
        if self.node.member().is_none() || self.ledger.as_ref().is_none_or(|ledger| ledger.owed().is_empty()) {
            return;
        }
        match self.is_slave() {
            true => drop(myself.send_after(ELECTED_POLL_INTERVAL, || TransactionMessage::Round)),
            false => self.store_missing_ops().await,
        }
    }

    fn arm_check(&self, myself: &ActorRef<TransactionMessage>) {
        let every = self.node.settings().config.transaction_check_interval;
        myself.send_after(Duration::from_millis(every), || TransactionMessage::Check);
    }

    fn arm_save(&mut self, myself: &ActorRef<TransactionMessage>) {
        let progress = self.ledger.as_mut().map(HalfLedger::progress);
        let dirty = self.progress.is_staged() || progress.is_some() && progress != self.saved;
        if dirty && !std::mem::replace(&mut self.save_armed, true) {
            let every = self.node.settings().config.flush_consumer_offset_interval;
            myself.send_after(Duration::from_millis(every), || TransactionMessage::Save);
        }
    }

    /// Commits the progress (the half and op queue offsets at which recovery begins) to the consumer offset table, once
    /// the records that it depends on are durable. The `MetadataFlusher` saves that table periodically.
    fn save(&mut self) {
        let Some(ledger) = &mut self.ledger else { return };
        self.progress.stage(|| Some(ledger.progress()));
        let mut flushed = safe_end(&self.node, &self.log);
        if self.node.env.canary(Canary::ProgressBeforeSync) {
            flushed = PhysicalOffset(u64::MAX);
        }
        let Some(&progress) = self.progress.ready(flushed) else { return };
        debug_invariant!(
            ledger.standing().next().is_none_or(|oldest| progress.half <= oldest.offset),
            "INV-TXN-2: the saved progress passes an open half message"
        );
        self.progress.on_saved();
        let mut effects = Vec::new();
        let mut offsets = self.tables.offsets();
        for (topic, offset) in [(system::TRANS_HALF_TOPIC, progress.half), (system::TRANS_OP_HALF_TOPIC, progress.op)] {
            let offset = offset.0 as i64;
            let now = self.node.now();
            let group = system::TRANS_CONSUMER_GROUP;
            offsets.commit(group, (topic, 0), offset, (Who::Other, None), now, &mut effects);
        }
        drop(offsets);
        self.saved = Some(progress);
        self.tables.submit(effects);
    }

    /// At shutdown: waits for the fsync of the last commits and rollbacks, then commits the offsets at which recovery
    /// begins.
    async fn save_last(&mut self) {
        self.progress.wait_for_flush(&self.node, &self.log).await;
        // The first call may save an older, staged snapshot. The second saves the current progress.
        self.save();
        self.save();
    }

    /// Adds an op record that lists `halves` to `batch`, and returns its index there. Records with the same `group` are
    /// stored all or none.
    fn push_op(
        &mut self,
        batch: &mut AppendBatch,
        group: GroupId,
        halves: &[QueueOffset],
        flag: i32,
        turn: Option<QueueOffset>,
    ) -> Result<usize, Unmoved> {
        let body = op_body(halves);
        let turn = turn.map(|turn| turn.0.to_string());
        let edit = turn.as_deref().map(|turn| properties::Edit::Set(properties::TRANSACTION_TURN, turn));
        let op = NewRecord {
            topic: system::TRANS_OP_HALF_TOPIC,
            queue_id: 0,
            flag,
            sys_flag: 0,
            born_timestamp: self.node.wall(),
            born_host: self.node.advertised,
            store_host: self.node.advertised,
            reconsume_times: 0,
            prepared_transaction_offset: 0,
            body: body.as_bytes(),
            properties: OP_PROPERTIES,
            edits: edit.as_slice(),
        };
        restore::push((&self.node, &self.log), &mut self.queues, batch, group, &op, hash::tags_code(OP_TAG))?;
        Ok(batch.items.len() - 1)
    }

    /// Appends a batch, and waits for the fsync and for slaves as a send does.
    async fn append(&mut self, batch: AppendBatch) -> Outcomes {
        pause_point!(self.node.env, Transaction);
        let appended = self.log.writer.append_at(Point::Transaction, batch).await.ok();
        let stored = appended.iter().flat_map(|appended| appended.results.iter().flatten());
        stored.for_each(|stored| self.progress.on_written(stored.end));
        Outcomes(appended)
    }
}

/// The error for a commit or rollback that may or may not survive.
fn outcome_unknown(what: &str) -> BrokerError {
    BrokerError::OutcomeUnknown { what: format!("{what}: the transaction may or may not have ended") }
}

/// The log writer's results for a batch; `None` if the writer has stopped.
struct Outcomes(Option<Appended>);

impl Outcomes {
    /// Checks that the batch is as durable as a send that gets SEND_OK. Only then may a producer see a success.
    fn are_safe(&self) -> Result<(), BrokerError> {
        match self.0.as_ref().map(|appended| appended.durability) {
            Some(Durability::ReplicationTimedOut | Durability::NotReplicated) => {
                Err(outcome_unknown("too few slaves acknowledged it"))
            }
            Some(Durability::SyncTimedOut) => Err(outcome_unknown("the fsync of the commit log timed out")),
            _ => Ok(()),
        }
    }

    /// Where the record at index `item` was stored. It counts as stored even if the fsync or the replication timed out,
    /// so that its transaction is not decided twice.
    fn stored(&self, item: usize) -> Result<Stored, BrokerError> {
        let Some(appended) = &self.0 else { return Err(outcome_unknown("the log writer has stopped")) };
        if appended.durability == Durability::SyncFailed {
            return Err(outcome_unknown("the fsync of the commit log failed"));
        }
        match appended.results.get(item) {
            Some(result) => result.clone().map_err(|error| store_failure(&error)),
            None => Err(outcome_unknown("the log writer gave no result")),
        }
    }
}
