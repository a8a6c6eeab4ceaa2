//! Decides about transactions: stores what producers decide, asks those that do not, and gives up what nobody decides.
//!
//! One actor does all of it, so that an END never meets a back-check under way. ENDs that come while the log is written or
//! synced gather in its mailbox and share the next write.

mod checks;
mod ends;
mod follow;
pub(crate) mod resumed;

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::flushed_progress::{safe_end, FlushedProgress};
use super::restore::{self, Unmoved};
use crate::actors::address::{Address, Stopping};
use crate::actors::log_writer::{Appended, Durability};
use crate::actors::offloaded::Offloaded;
use crate::actors::state::{store_failure, Log, Node, Peers, QueueCache, Tables};
use crate::broker::offsets::Who;
use crate::broker::transaction::{op_body, Decision, HalfLedger, Place, Progress, OP_PROPERTIES, OP_TAG};
use crate::broker::BrokerError;
use crate::env::{debug_invariant, pause_point, Canary, Millis, Point};
use crate::proto::message::{hash, system, NewRecord};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{AppendBatch, GroupId, StoreError, Stored, Trouble};

use checks::Pass;

/// The shortest time between two rounds of back-checks, whatever the settings say.
const CHECK_INTERVAL_MIN_MS: u64 = 100;

/// How often an elected slave that owes op records looks whether it may write them.
const ELECTED_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// What somebody wants of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionRequest {
    /// It is decided.
    End {
        /// The half message by which it is named.
        half: Place,
        /// The producer group.
        group: String,
        /// The transaction's id, if the producer says it.
        id: Option<String>,
        /// The decision.
        decision: Decision,
        /// The answer to a back-check.
        from_check: bool,
    },
    /// It was given up, and its producer is to be asked again.
    Resume {
        /// Where its message lies.
        position: PhysicalOffset,
    },
}

/// Told what became of a request.
type Done = oneshot::Sender<Result<(), BrokerError>>;

/// What the actor is told.
pub enum TransactionMessage {
    /// Somebody wants something.
    Request {
        /// What.
        request: TransactionRequest,
        /// Told once it is stored, or why it is not.
        done: Done,
    },
    /// Read the log: this slave becomes the master, and takes no messages yet.
    Load {
        /// Told when it is done, or why it is not.
        done: oneshot::Sender<Result<(), StoreError>>,
    },
    /// Do what has gathered. With nothing, write the half messages again whose segments retention wants.
    Round,
    /// A round of back-checks begins.
    Check,
    /// The round of back-checks goes on.
    Ask,
    /// Save the progress.
    Save,
    /// Take no more requests, save the progress and answer.
    Stop {
        /// Told when it is done.
        done: oneshot::Sender<()>,
    },
}

/// Half messages whose producers have not decided: what sends have to know.
#[derive(Debug, Default)]
pub struct HalfMessages {
    open: AtomicUsize,
    /// The next half to be read: those behind it count as open.
    next: AtomicU64,
}

impl HalfMessages {
    /// How many there are, if the half queue ends at `max`.
    pub(crate) fn count(&self, max: QueueOffset) -> usize {
        let unread = max.0.saturating_sub(self.next.load(Ordering::Relaxed)) as usize;
        self.open.load(Ordering::Relaxed).saturating_add(unread)
    }

    /// Whether one more may be stored in the half queue, which ends at `max`.
    ///
    /// # Errors
    /// There are `limit` of them already.
    pub fn check_room(&self, max: QueueOffset, limit: usize) -> Result<(), BrokerError> {
        if self.count(max) >= limit {
            return Err(BrokerError::TableFull { what: "half messages", setting: "halfMessagesMax", limit });
        }
        Ok(())
    }

    fn publish(&self, ledger: &HalfLedger) {
        self.open.store(ledger.open(), Ordering::Relaxed);
        self.next.store(ledger.next().0, Ordering::Relaxed);
    }
}

pub(crate) type TransactionHandle = Address<TransactionMessage>;

impl TransactionHandle {
    /// Ends or resumes a transaction. When this returns `Ok`, that is as durable as an acknowledged send.
    pub(crate) async fn request(&self, request: TransactionRequest) -> Result<(), BrokerError> {
        let done = self.ask(|done| TransactionMessage::Request { request, done }).await;
        done.map_err(|stopping| BrokerError::StoreFailed { what: stopping.into() })?
    }

    /// Reads the open transactions of the master that this slave is about to replace.
    pub(crate) async fn load(&self) -> Result<(), String> {
        self.ask(|done| TransactionMessage::Load { done }).await?.map_err(|error| error.to_string())
    }

    /// Takes no more requests, and saves the progress.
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

#[doc(hidden)]
pub struct State {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    peers: Peers,
    half_messages: Arc<HalfMessages>,
    queues: QueueCache,
    /// `None` on a slave: its master decides.
    ledger: Option<HalfLedger>,
    pending: Vec<(TransactionRequest, Done)>,
    /// The round of back-checks under way.
    pass: Option<Pass>,
    /// When the half queue was last read to its end, in monotonic time.
    followed: Millis,
    progress: FlushedProgress<Progress>,
    saved: Option<Progress>,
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
            progress: FlushedProgress::new(),
            saved: None,
            save_armed: false,
            stopped: false,
            reading: Trouble::default(),
            writing: Trouble::default(),
        };
        let actor = myself.clone();
        state.log.store.holds.on_wanted_halves(Box::new(move || drop(actor.cast(TransactionMessage::Round))));
        // Before anybody else writes: what a crash cut in two lies at the log's end only now.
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
                // What is in the mailbox already comes before the round and shares it.
                if self.pending.len() == 1 {
                    myself.cast(TransactionMessage::Round)?;
                }
            }
            TransactionMessage::Load { done } => {
                let _ = done.send(self.read_log());
                if self.node.member().is_some() {
                    // The account rests on the whole log, confirmed or not.
                    self.progress.on_written(self.log.store.end());
                    myself.cast(TransactionMessage::Round)?;
                }
            }
            TransactionMessage::Round => {
                let is_for_retention = self.pending.is_empty();
                self.round().await;
                if is_for_retention {
                    self.roll_wanted().await;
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

    /// A slave holds its master's messages: only the master decides about them.
    fn is_slave(&self) -> bool {
        self.node.role.is_slave()
    }

    /// With failover the next master may follow within seconds. It finds a commit without its op only among the last
    /// messages of the queue, so the op must not wait for a round of back-checks.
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
        let every = self.node.settings().config.transaction_check_interval.max(CHECK_INTERVAL_MIN_MS);
        myself.send_after(Duration::from_millis(every), || TransactionMessage::Check);
    }

    fn arm_save(&mut self, myself: &ActorRef<TransactionMessage>) {
        let progress = self.ledger.as_mut().map(HalfLedger::progress);
        let dirty = self.progress.is_staged() || progress.is_some() && progress != self.saved;
        if dirty && !std::mem::replace(&mut self.save_armed, true) {
            let every = self.node.settings().config.flush_consumer_offset_interval.max(100);
            myself.send_after(Duration::from_millis(every), || TransactionMessage::Save);
        }
    }

    /// Hands the progress to the offset table, which is saved regularly, if the records that it counts on are fsynced.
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

    /// The last save, with all that was decided.
    async fn save_last(&mut self) {
        self.progress.wait_for_flush(&self.node, &self.log).await;
        // First what waited for the log, then what came after it.
        self.save();
        self.save();
    }

    /// Adds the op that names these halves to a batch, as part of the unit `group`, and returns its item's number.
    fn push_op(&mut self, batch: &mut AppendBatch, group: GroupId, halves: &[QueueOffset]) -> Result<usize, Unmoved> {
        let body = op_body(halves);
        let op = NewRecord {
            topic: system::TRANS_OP_HALF_TOPIC,
            queue_id: 0,
            flag: 0,
            sys_flag: 0,
            born_timestamp: self.node.wall(),
            born_host: self.node.advertised,
            store_host: self.node.advertised,
            reconsume_times: 0,
            prepared_transaction_offset: 0,
            body: body.as_bytes(),
            properties: OP_PROPERTIES,
            edits: &[],
        };
        restore::push((&self.node, &self.log), &mut self.queues, batch, group, &op, hash::tags_code(OP_TAG))?;
        Ok(batch.items.len() - 1)
    }

    /// Stores a batch. The outcome of each item is asked of what comes back.
    async fn append(&mut self, batch: AppendBatch) -> Outcomes {
        pause_point!(self.node.env, Transaction);
        let appended = self.log.writer.append_at(Point::Transaction, batch).await.ok();
        let stored = appended.iter().flat_map(|appended| appended.results.iter().flatten());
        stored.for_each(|stored| self.progress.on_written(stored.end));
        Outcomes(appended)
    }
}

/// For a producer whose decision may stand or be lost.
fn outcome_unknown(what: &str) -> BrokerError {
    BrokerError::StoreFailed { what: format!("{what}: the transaction may or may not have ended") }
}

/// What became of a batch.
struct Outcomes(Option<Appended>);

impl Outcomes {
    /// Whether a producer may be told that it is done: it is as safe as a message that is answered with SEND_OK.
    fn are_safe(&self) -> Result<(), BrokerError> {
        match self.0.as_ref().map(|appended| appended.durability) {
            Some(Durability::ReplicationTimedOut | Durability::NotReplicated) => {
                Err(outcome_unknown("too few slaves acknowledged it"))
            }
            Some(Durability::SyncTimedOut) => Err(outcome_unknown("the fsync of the commit log timed out")),
            _ => Ok(()),
        }
    }

    /// Where an item was stored. A slow sync is no reason to decide a second time.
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
