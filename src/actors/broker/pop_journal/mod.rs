//! The `PopJournal` actor writes the changes of POP ledgers to the commit log. A ledger holds one consumer group's
//! leases and acks in one queue.
//!
//! Sessions change the ledgers themselves. The actor has one append in flight, and all changes made meanwhile share the next.

mod load;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::flushed_progress::FlushedProgress;
use crate::actors::log_writer::{Appended, Durability};
use crate::actors::state::{DeadLetter, Gathered, JournalMessage, Log, Node, Replication, Tables, store_failure};
use crate::broker::pop::{Incarnation, Ledger, Number, Op, Turn, attempts, dead_letter_op_record, records};
use crate::broker::{BrokerError, Effect, Report};
use crate::env::{Canary, Point, offload, pause_point};
use crate::proto::PhysicalOffset;
use crate::proto::message::{seal, system};
use crate::store::{AppendBatch, StoreError, SystemTopic, Trouble};

/// How often the POP groups' progress is copied to the consumer offset table, while any ledger exists.
const TICK_EVERY: Duration = Duration::from_secs(1);
/// The body size at which a new journal record begins. A quarter of the segment size applies if that is smaller.
const BODY_BYTES_MAX: u64 = 64 << 10;

pub(crate) struct PopJournal;

#[derive(Clone)]
pub(crate) struct JournalArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
}

/// POP progress that may be passed to the offset table and to retention only once its journal records are fsynced.
struct Published {
    /// The oldest unacknowledged offset of each ledger in which it has moved.
    offsets: Vec<(Number, u64)>,
    /// Retention may delete the log below this position.
    needed_from: Option<PhysicalOffset>,
}

pub(crate) struct State {
    parts: JournalArguments,
    /// Whether the last journal record is as durable as an acknowledged send. If so, a repeated ack needs no new
    /// record.
    is_safe: bool,
    published: FlushedProgress<Published>,
    pinned: Option<PhysicalOffset>,
    /// The log's start and the bytes in object storage at the last check for expired messages.
    begins: (PhysicalOffset, u64),
    is_ticking: bool,
    is_stopped: bool,
    writing: Trouble,
}

impl Actor for PopJournal {
    type Msg = JournalMessage;
    type State = State;
    type Arguments = JournalArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<JournalMessage>,
        parts: JournalArguments,
    ) -> Result<State, ActorProcessingErr> {
        let mut state = State {
            parts,
            is_safe: false,
            published: FlushedProgress::new(),
            pinned: None,
            begins: (PhysicalOffset(0), 0),
            is_ticking: false,
            is_stopped: false,
            writing: Trouble::default(),
        };
        if state.parts.node.role.takes_writes() {
            state.on_loaded(load::book(&state.parts, false).await?);
            // Write the POP state imported from an Apache broker to the journal now. It came partly from checkpoints in
            // the timer topic, which the timer is about to consume.
            state.write().await;
        }
        state.arm_tick(&myself);
        Ok(state)
    }

    async fn handle(
        &self,
        myself: ActorRef<JournalMessage>,
        message: JournalMessage,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            JournalMessage::Write => state.write().await,
            JournalMessage::Tick => {
                state.is_ticking = false;
                state.tick().await;
            }
            JournalMessage::Load { done } => {
                let parts = state.parts.clone();
                let disk = Arc::clone(&state.parts.node.env.disk);
                let book = offload(&*disk, async move { load::book(&parts, true).await }).await;
                let _ = done.send(book.map(|book| state.on_loaded(book)).map_err(|error| error.to_string()));
            }
            JournalMessage::Stop { done } => {
                state.stop().await;
                let _ = done.send(());
            }
        }
        state.arm_tick(&myself);
        Ok(())
    }
}

impl State {
    fn on_loaded(&mut self, mut book: crate::broker::pop::Book) {
        book.fit_to_segments(self.parts.log.store.segment_size());
        self.pin(book.needed_from());
        self.is_safe = false;
        self.published = FlushedProgress::new();
        self.published.on_written(self.parts.log.store.end());
        self.parts.tables.ledgers.set_book(book);
    }

    fn arm_tick(&mut self, myself: &ActorRef<JournalMessage>) {
        let ledgers = &self.parts.tables.ledgers;
        let has_work = ledgers.has_any() || self.pinned.is_some() || ledgers.read(|book| book.is_ahead()) == Some(true);
        if has_work && !self.is_stopped && !std::mem::replace(&mut self.is_ticking, true) {
            myself.send_after(TICK_EVERY, || JournalMessage::Tick);
        }
    }

    async fn tick(&mut self) {
        if self.parts.node.role.takes_writes() {
            self.expire();
            let JournalArguments { node, tables, .. } = &self.parts;
            let is_subscribed = |ledger: &Ledger, incarnation: &Incarnation| {
                tables.ledgers.subscriptions().is_subscribed(&ledger.queue.topic, &ledger.group, &incarnation.name)
                    == Some(true)
            };
            tables.ledgers.settle(|book| {
                book.expire_holders(node.now());
                book.compact_idle(node.settings().config.pop_open_max, is_subscribed, node.now());
            });
            self.write().await;
            self.publish();
        }
    }

    async fn stop(&mut self) {
        if self.parts.node.role.takes_writes() && self.parts.tables.ledgers.has_any() {
            self.write().await;
            self.published.wait_for_flush(&self.parts.node, &self.parts.log).await;
            // The first call publishes the snapshot that was waiting for the fsync, the second any progress made since.
            self.publish();
            self.publish();
        }
        self.is_stopped = true;
    }

    /// Appends the queued ledger changes and dead letters as one batch, and sends the result to every waiter.
    async fn write(&mut self) {
        let Gathered { waiting, mut dead_letters } = self.parts.tables.ledgers.take_gathered();
        let result = self.store(!waiting.is_empty(), &mut dead_letters).await;
        let ledgers = &self.parts.tables.ledgers;
        let now = self.parts.node.now();
        // `store` removes the dead letters that it handles. Report failure for those that are left.
        for DeadLetter { dead_lettering, saved, .. } in dead_letters {
            ledgers.settle(|book| book.end_dead_lettering(&dead_lettering, false, now));
            let _ = saved.send(result.clone().and(Err(failed("the dead letter was not stored"))));
        }
        waiting.into_iter().for_each(|saved| drop(saved.send(result.clone())));
    }

    async fn store(&mut self, is_awaited: bool, dead_letters: &mut Vec<DeadLetter>) -> Result<(), BrokerError> {
        let JournalArguments { node, log, tables, .. } = self.parts.clone();
        if self.is_stopped || !node.role.takes_writes() {
            return Err(BrokerError::PopOnSlave);
        }
        let end = log.store.stored_end(system::POP_JOURNAL_TOPIC, 0) as u64;
        let unwanted = Some(log.store.unwanted()).filter(|unwanted| *unwanted <= log.store.end()).unwrap_or_default();
        let taken = tables.ledgers.settle(|book| {
            let letters: Vec<_> =
                dead_letters.extract_if(.., |letter| book.is_dead_lettering(&letter.dead_lettering)).collect();
            (book.take_turn(end, unwanted, node.now()), letters)
        });
        let (turn, letters) = taken.ok_or(BrokerError::PopOnSlave)?;
        if turn.ops.is_empty() && letters.is_empty() && (self.is_safe || !is_awaited) {
            return Ok(());
        }
        crate::sometimes!(!letters.is_empty(), "a dead letter of a POP message is written");
        let (appended, own) = match self.batch(&turn, &letters) {
            Ok((batch, own)) => {
                pause_point!(node.env, PopJournal);
                let appended = log.writer.append_regardless(Point::PopJournal, batch).await;
                (appended.map_err(|_| failed("the log writer has stopped")), own)
            }
            Err(error) => (Err(store_failure(&error)), 0),
        };
        let stored = |item: usize| {
            appended.as_ref().map_err(Clone::clone)?.results[item].as_ref().map_err(store_failure).copied()
        };
        let first = (0..own).try_for_each(|item| stored(item).map(drop)).and_then(|()| stored(0));
        self.writing.note("store the state of POP consumers", &first);
        let result = first.clone().and_then(|_| self.judge(appended.as_ref().map_err(Clone::clone)?));
        self.is_safe =
            first.is_ok() && appended.as_ref().is_ok_and(|appended| appended.durability == Durability::AsPromised);
        let results = appended.iter().flat_map(|appended| appended.results.iter().flatten());
        results.for_each(|stored| self.published.on_written(stored.end));
        if let (Ok(first), None) = (&first, self.pinned) {
            self.pin(Some(first.physical));
        }
        tables.ledgers.settle(|book| {
            match (&first, &appended) {
                (Ok(first), Ok(appended)) => {
                    book.on_stored(&turn, (first.queue_offset.0, first.physical), appended.batch.bytes.len() as u64);
                }
                _ => book.on_refused(turn),
            }
            for (letter, item) in letters.into_iter().zip((own + 1..).step_by(2)) {
                book.end_dead_lettering(&letter.dead_lettering, stored(item).is_ok(), node.now());
                let _ = letter.saved.send(stored(item).and(result.clone()));
            }
        });
        result
    }

    /// Decides whether a journal append counts as successful. A lost ack only repeats a message, so missing slaves are
    /// tolerated, except with automatic failover: an unconfirmed master may have a successor that delivers the same
    /// messages.
    fn judge(&self, appended: &Appended) -> Result<(), BrokerError> {
        match appended.durability {
            Durability::AsPromised => Ok(()),
            Durability::ReplicationTimedOut | Durability::NotReplicated if self.parts.node.member().is_some() => {
                Err(failed("the in-sync set has not confirmed the change; try again"))
            }
            Durability::ReplicationTimedOut | Durability::NotReplicated => {
                self.parts.tables.ledgers.unreplicated.fetch_add(1, Ordering::Relaxed);
                Ok(())
            }
            Durability::SyncTimedOut => Err(failed("the fsync of the commit log timed out")),
            Durability::SyncFailed => Err(failed("the fsync of the commit log failed")),
        }
    }

    /// Builds the batch to append: first the journal records for the ledger changes in `turn`, whose number is also
    /// returned. Then, for each dead letter, an `Op::DeadLetter` record and the dead letter itself, which are appended
    /// both or not at all.
    fn batch(&self, turn: &Turn, letters: &[DeadLetter]) -> Result<(AppendBatch, usize), StoreError> {
        let node = &self.parts.node;
        let store = &self.parts.log.store;
        let journal = SystemTopic::open(store, system::POP_JOURNAL_TOPIC, 0, node.advertised)?;
        // Consumers must be able to continue when the disk is too full for sends.
        let mut batch = AppendBatch { makes_room: true, needs_sync: !letters.is_empty(), ..AppendBatch::default() };
        let bytes_max = BODY_BYTES_MAX.min(store.segment_size() / 4) as usize;
        let bodies = records(&turn.ops, turn.replay_from, bytes_max);
        let attempts = attempts::encode(&turn.attempts, bytes_max / 4);
        for (index, body) in bodies.iter().enumerate() {
            let properties = if index + 1 == bodies.len() { &attempts } else { "" };
            journal.append_to(&mut batch, node.wall(), body, properties)?;
        }
        for DeadLetter { dead_lettering, record, queue: dead_queue, tags_code, .. } in letters {
            let op = Op::DeadLetter {
                number: dead_lettering.number,
                offset: dead_lettering.offset,
                bytes: seal::stored_size(record) as u32,
            };
            let body = dead_letter_op_record(&op, turn.replay_from.0);
            let unit = journal.append_to(&mut batch, node.wall(), &body, "")?;
            let start = batch.bytes.len();
            batch.bytes.extend_from_slice(record);
            batch.push_to_group(start, Arc::clone(dead_queue), *tags_code, unit);
        }
        Ok((batch, bodies.len()))
    }

    /// Drops the unacknowledged POP messages that retention has deleted.
    fn expire(&mut self) {
        let JournalArguments { node, log, tables, .. } = &self.parts;
        let begins = (log.store.min(), log.store.tier.catalog(|catalog| catalog.bytes).unwrap_or(0));
        if std::mem::replace(&mut self.begins, begins) == begins {
            return;
        }
        let mut effects = Vec::new();
        tables.ledgers.settle(|book| {
            let open: Vec<_> = book
                .iter()
                .filter(|ledger| ledger.is_of_queue() && ledger.open() > 0)
                .map(|ledger| (ledger.number, Arc::clone(&ledger.group), ledger.queue.clone()))
                .collect();
            for (number, group, queue) in open {
                let min = log.queue(&queue.topic, queue.queue_id).map_or(0, |queue| log.store.oldest(&queue).0);
                if let count @ 1.. = book.expire(number, min, node.now()) {
                    effects.push(Effect::Report(Report::OpenMessagesLost { group, queue, count }));
                }
            }
        });
        tables.submit(effects);
    }

    /// Copies each ledger's oldest unacknowledged offset to the offset table, and lets retention delete the journal
    /// records that replay does not need.
    fn publish(&mut self) {
        let JournalArguments { log, tables, .. } = self.parts.clone();
        let mut effects = Vec::new();
        let mut needed_from = None;
        tables.ledgers.settle(|book| {
            if !book.is_ahead() || self.is_safe {
                self.published
                    .stage(|| Some(Published { offsets: book.take_moved(), needed_from: book.needed_from() }));
            }
            let Some(published) = self.published.ready(log.store.flushed().min(log.store.confirmed())) else { return };
            let mut offsets = tables.offsets();
            for (ledger, offset) in
                published.offsets.iter().filter_map(|(number, offset)| Some((book.numbered(*number)?, *offset)))
            {
                let (group, queue) = (&ledger.group, &ledger.queue);
                // The dismissal of a miss moves the position over deleted messages that the ledger still counts.
                let oldest = log.queue(&queue.topic, queue.queue_id).map_or(0, |it| log.store.oldest(&it).0 as i64);
                let dismissed = offsets.committed_offset(group, &queue.topic, queue.queue_id).unwrap_or(0).min(oldest);
                offsets.follow_ledger(group, queue, dismissed.max(offset as i64), &mut effects);
            }
            needed_from = Some(published.needed_from.or(book.needed_from()));
            self.published.on_saved();
        });
        if let Some(from) = needed_from {
            self.pin(from);
        }
        tables.submit(effects);
    }

    fn pin(&mut self, from: Option<PhysicalOffset>) {
        self.pinned = from;
        if !self.parts.node.env.canary(Canary::RetentionTakesPopJournal) {
            self.parts.log.store.pin_journal(from);
        }
    }
}

fn failed(what: &str) -> BrokerError {
    BrokerError::StoreFailed { what: what.to_owned() }
}
