//! Sends back-checks for open transactions, and with `transactionCheckMax` gives up those that stay undecided.
//!
//! As in RocketMQ, each back-check first rewrites the half message at the end of its queue, with the new count of
//! checks. So the count survives a restart.

use std::sync::atomic::Ordering;

use ractor::{ActorRef, MessagingErr};

use super::{Outcomes, State, TransactionMessage};
use crate::actors::broker::restore::{self, Unmoved};
use crate::broker::transaction::sender::Recipients;
use crate::broker::transaction::{
    CheckRules, Decision, Due, DueKind, OP_FLAG_ROLLBACK, Patience, Place, ROLL_DISTANCE, TransactionId,
    put_again_edits,
};
use crate::broker::{Effect, Report};
use crate::config::NO_CHECK_MAX;
use crate::env::{Canary, Threshold, debug_invariant};
use crate::proto::grpc::handles::with_receipt;
use crate::proto::message::{BodyCrc, NewRecord, Parsed, RecordView, hash, parse, properties, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{AppendBatch, UniqueSend};

/// The maximum number of transactions in one step of a round of back-checks.
const STEP_MAX: usize = 256;
/// A step takes no further transaction once its batch has this many bytes.
const STEP_BYTES: usize = 4 << 20;
/// A transaction is given up this many back-check rounds before its half message expires.
const ROUNDS_BEFORE_EXPIRY: u64 = 2;
/// An overdue transaction is back-checked in one of this many rounds.
const OVERDUE_ROUNDS: u64 = 10;

/// A round of back-checks in progress: the range of the half queue that is left to check. Rewritten half messages land
/// beyond it, so a round checks each transaction once.
pub(super) struct Pass {
    from: QueueOffset,
    to: QueueOffset,
}

/// A transaction whose half message is being rewritten, or that is being given up.
struct Step {
    due: Due,
    id: TransactionId,
    /// The index in the batch of the rewritten half message, or of the op record.
    item: usize,
    recipients: Recipients,
}

impl State {
    /// Starts a round of back-checks at a master, unless the previous round is still running.
    pub(super) async fn begin_pass(&mut self, myself: &ActorRef<TransactionMessage>) {
        if self.is_slave() || self.pass.is_some() {
            return;
        }
        let loaded = self.load().await;
        self.reading.note("read transactions", &loaded);
        self.follow();
        self.count_given_up();
        if let Some(ledger) = &self.ledger {
            self.rounds += 1;
            self.pass = Some(Pass { from: QueueOffset(0), to: ledger.next() });
            // The cast fails only if the actor is stopping.
            let _ = myself.cast(TransactionMessage::Ask);
        }
    }

    /// Runs one step of a round of back-checks. The next step goes through the mailbox, so commits and rollbacks need
    /// not wait for the whole round.
    pub(super) async fn ask(
        &mut self,
        myself: &ActorRef<TransactionMessage>,
    ) -> Result<(), MessagingErr<TransactionMessage>> {
        let Some(mut pass) = self.pass.take().filter(|_| !self.is_slave()) else { return Ok(()) };
        self.store_missing_ops().await;
        self.take_answers();
        let rules = self.check_rules();
        let Some(ledger) = &self.ledger else { return Ok(()) };
        let mut due = ledger.due(pass.from..pass.to, self.step_max(), &rules, self.node.now());
        if due.is_empty() {
            return Ok(());
        }
        if !self.prepare_giving_up(&mut due).await {
            return Ok(());
        }
        let mut batch = AppendBatch::default();
        let mut steps = Vec::new();
        for due in due {
            if batch.bytes.len() >= STEP_BYTES {
                break;
            }
            pass.from = QueueOffset(due.half.0 + 1);
            match self.prepare_step(due, &mut batch) {
                Ok(step) => steps.extend(step),
                Err(Unmoved::Now(error)) => {
                    tracing::warn!(half = due.half.0, %error, "cannot back-check a half message yet; retrying")
                }
                Err(Unmoved::Ever(why)) => self.half_is_lost(due.half, why.why()),
            }
        }
        if !steps.is_empty() {
            let outcomes = self.append(batch).await;
            self.take_steps(&steps, &outcomes);
        }
        self.pass = Some(pass);
        myself.cast(TransactionMessage::Ask)
    }

    /// Rewrites the open half messages in segments that retention wants to delete. Sends no back-checks.
    pub(super) async fn roll_blocking_halves(&mut self) {
        let copy_below = self.log.store.holds.copy_below();
        if self.is_slave() || copy_below <= self.log.store.min() || self.load().await.is_err() {
            return;
        }
        self.follow();
        loop {
            let mut halves = self.halves_below(copy_below);
            if !self.prepare_giving_up(&mut halves).await {
                return self.log.store.holds.set_moving_fails(true);
            }
            let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
            let mut steps = Vec::new();
            for due in halves {
                if batch.bytes.len() >= STEP_BYTES {
                    break;
                }
                match self.prepare_roll(due, &mut batch) {
                    Ok(step) => steps.extend(step),
                    Err(Unmoved::Now(_)) => self.log.store.holds.set_moving_fails(true),
                    Err(Unmoved::Ever(why)) => self.half_is_lost(due.half, why.why()),
                }
            }
            if steps.is_empty() {
                return self.save();
            }
            let outcomes = self.append(batch).await;
            self.take_steps(&steps, &outcomes);
            if steps.iter().any(|step| outcomes.stored(step.item).is_err()) {
                return self.log.store.holds.set_moving_fails(true);
            }
        }
    }

    fn step_max(&self) -> usize {
        self.node.env.threshold(Threshold::BackCheckStep, STEP_MAX)
    }

    /// The first open half messages below a position of the log.
    fn halves_below(&self, end: PhysicalOffset) -> Vec<Due> {
        let halves = self.ledger.iter().flat_map(|ledger| ledger.standing());
        let below = halves.take_while(|half| half.position < end).take(self.step_max());
        below.map(|half| Due { half: half.offset, position: half.position, kind: DueKind::Ask }).collect()
    }

    /// Marks the transactions of deleted topics to be given up: a rewritten half message would come after the deletion,
    /// and could be committed into a new topic of that name. Returns whether all that are marked can be given up.
    async fn prepare_giving_up(&mut self, all: &mut [Due]) -> bool {
        for due in all.iter_mut() {
            let Some(id) = self.ledger.as_ref().and_then(|ledger| ledger.id_of(due.half)).cloned() else { continue };
            if due.position < self.log.store.deleted_at(id.real_topic()).await {
                due.kind = DueKind::GiveUp;
            }
        }
        let gives_up = all.iter().any(|due| due.kind == DueKind::GiveUp);
        !gives_up || self.ensure_topic().await
    }

    fn prepare_roll(&mut self, due: Due, batch: &mut AppendBatch) -> Result<Option<Step>, Unmoved> {
        if due.kind == DueKind::GiveUp {
            return self.prepare_step(due, batch);
        }
        let Some(id) = self.ledger.as_ref().and_then(|ledger| ledger.id_of(due.half)).cloned() else { return Ok(None) };
        let mut bytes = Vec::new();
        let record = restore::read(&self.log, due.position, &mut bytes)?;
        let item = self.push_again(due.half, &record, false, batch)?;
        Ok(item.map(|item| Step { due, id, item, recipients: Recipients::Later }))
    }

    fn check_rules(&self) -> CheckRules {
        let config = &self.node.settings().config;
        let reserved_ms = config.file_reserved_time.saturating_mul(3_600_000);
        let margin_ms = config.transaction_check_interval.saturating_mul(ROUNDS_BEFORE_EXPIRY);
        let patience = match config.transaction_check_max {
            NO_CHECK_MAX.. => Patience::Endless { asks_overdue: self.rounds.is_multiple_of(OVERDUE_ROUNDS) },
            checks_max => Patience::Limited { checks_max, age_max_ms: reserved_ms.saturating_sub(margin_ms) },
        };
        CheckRules { timeout_ms: config.transaction_time_out, patience }
    }

    /// Creates and saves `TRANS_CHECK_MAX_TIME_TOPIC`, and returns whether that worked. It must precede giving a
    /// transaction up: a message in an unsaved topic could not be found after a crash.
    async fn ensure_topic(&mut self) -> bool {
        let mut effects = Vec::new();
        let wall = self.node.wall();
        let made = self.tables.topics().ensure(system::TRANS_CHECK_MAX_TIME_TOPIC, 1, false, 0, wall, &mut effects);
        self.tables.topics().ensure_saved(&mut effects);
        let made = match made {
            Ok(_) => self.tables.apply(effects).await.map_err(String::from),
            Err(error) => Err(error.to_string()),
        };
        self.writing.note("create TRANS_CHECK_MAX_TIME_TOPIC", &made);
        made.is_ok()
    }

    /// Reports a half message that is unreadable for good, and drops its transaction.
    fn half_is_lost(&mut self, half: QueueOffset, why: &'static str) {
        let report = Report::HalfMessagesLost { from: half, to: QueueOffset(half.0 + 1), why };
        self.tables.submit(vec![Effect::Report(report)]);
        if let Some(ledger) = &mut self.ledger {
            ledger.on_lost(half);
            self.half_messages.publish(ledger);
        }
    }

    /// Adds the records for a due transaction to `batch`. Returns `None` if there is nothing to write now.
    fn prepare_step(&mut self, due: Due, batch: &mut AppendBatch) -> Result<Option<Step>, Unmoved> {
        let Some(ledger) = &self.ledger else { return Ok(None) };
        let Some(id) = ledger.id_of(due.half).cloned() else { return Ok(None) };
        let distance = ledger.next().0 - due.half.0;
        let mut bytes = Vec::new();
        let record = restore::read(&self.log, due.position, &mut bytes)?;
        if due.kind == DueKind::GiveUp {
            let item = self.push_given_up(due.half, &record, batch)?;
            // As after a rollback, the message is not published. So a repeat of its id must not count as a duplicate.
            batch.items[item].unique = Some(UniqueSend::rollback(&id.group, id.real_topic(), &id.key));
            return Ok(Some(Step { due, id, item, recipients: Recipients::Later }));
        }
        let recipients = self.recipients(&record, &id);
        let counts = self.counts_as_check(&recipients);
        crate::sometimes!(!recipients.connections().is_empty(), "a producer is asked about a transaction");
        if recipients == Recipients::AnyOf(Vec::new()) {
            // Without a connected producer no back-check is counted. The group may reconnect, and decide then.
            crate::sometimes!("nobody was there to be asked about a transaction");
            self.tables.submit(vec![Effect::Report(Report::NobodyToAsk { group: id.group.clone() })]);
        }
        let roll_distance = self.node.env.threshold(Threshold::HalfDistance, ROLL_DISTANCE as usize) as u64;
        if !counts && distance < roll_distance {
            return Ok(None);
        }
        crate::sometimes!(!counts, "an unchecked half message was copied to the end of its queue");
        Ok(self.push_again(due.half, &record, counts, batch)?.map(|item| Step { due, id, item, recipients }))
    }

    /// Adds a copy of a half message to `batch`, and returns its index. `counts` raises its number of back-checks.
    fn push_again(
        &mut self,
        half: QueueOffset,
        record: &RecordView<'_>,
        counts: bool,
        batch: &mut AppendBatch,
    ) -> Result<Option<usize>, Unmoved> {
        let Some(ledger) = &self.ledger else { return Ok(None) };
        let checks = ledger.checks_of(half).saturating_add(u32::from(counts)).to_string();
        let first = ledger.send_of(half).0.to_string();
        let text = with_receipt(record, &self.node.settings().config.broker_name);
        let turn = ledger.turn_of(half).map(|turn| turn.0.to_string());
        let mut edits = Vec::from(put_again_edits(&checks, &first));
        edits.extend(turn.as_deref().map(|turn| properties::Edit::Set(properties::TRANSACTION_TURN, turn)));
        let tags_code = properties::find(&text, properties::TAGS).map_or(0, hash::tags_code);
        let copy = NewRecord { edits: &edits, ..NewRecord::copy_of(record, system::TRANS_HALF_TOPIC, &text) };
        let group = batch.next_group();
        restore::push((&self.node, &self.log), &mut self.queues, batch, group, &copy, tags_code)?;
        Ok(Some(batch.items.len() - 1))
    }

    /// Adds to `batch` a copy of the half message for `TRANS_CHECK_MAX_TIME_TOPIC`, and the op record that ends the
    /// transaction. Returns the op record's index.
    fn push_given_up(
        &mut self,
        half: QueueOffset,
        record: &RecordView<'_>,
        batch: &mut AppendBatch,
    ) -> Result<usize, Unmoved> {
        let text = record.properties();
        let copy = NewRecord { queue_id: 0, ..NewRecord::copy_of(record, system::TRANS_CHECK_MAX_TIME_TOPIC, &text) };
        let tags_code = properties::find(&text, properties::TAGS).map_or(0, hash::tags_code);
        let group = batch.next_group();
        let bytes = batch.bytes.len();
        let items = batch.items.len();
        if !self.node.env.canary(Canary::NoGivenUpTopic) {
            restore::push((&self.node, &self.log), &mut self.queues, batch, group, &copy, tags_code)?;
        }
        let named = self.ledger.as_ref().map_or(Vec::new(), |ledger| ledger.op_of(half));
        let op = self.push_op(batch, group, &named, OP_FLAG_ROLLBACK, None).inspect_err(|_| {
            batch.bytes.truncate(bytes);
            batch.items.truncate(items);
        })?;
        // A copy without its op record would list a transaction as given up that is still open.
        batch.link(group);
        Ok(op)
    }

    /// Updates the table of open transactions with the records that were stored, and sends their back-checks.
    fn take_steps(&mut self, steps: &[Step], outcomes: &Outcomes) {
        let mut outcome = Ok(());
        for step in steps {
            let Some(ledger) = &mut self.ledger else { return };
            let stored = match outcomes.stored(step.item) {
                Ok(stored) => stored,
                Err(error) => {
                    // The transaction stays open, and the next round retries it.
                    outcome = Err(error);
                    continue;
                }
            };
            let half = step.due.half;
            let place = Place { offset: stored.queue_offset, position: stored.physical };
            if step.due.kind == DueKind::GiveUp {
                debug_invariant!(ledger.id_of(half).is_some(), "INV-TXN-1: an ended transaction is given up");
                let checks = ledger.checks_of(half);
                ledger.on_ended(half, Decision::GivenUp, place);
                self.half_messages.given_up.total.fetch_add(1, Ordering::Relaxed);
                self.tables.submit(vec![Effect::Report(Report::TransactionGivenUp { id: step.id.clone(), checks })]);
                continue;
            }
            let counts = self.counts_as_check(&step.recipients);
            let Some(ledger) = &mut self.ledger else { return };
            ledger.on_put_again(half, place, counts);
            let record = outcomes.record(step.item);
            let was_sent = record.is_some_and(|record| self.send_back_check(&step.recipients, &record, &step.id));
            let is_undone = counts && !was_sent && !step.recipients.connections().is_empty();
            if let Some(ledger) = self.ledger.as_mut().filter(|_| is_undone) {
                ledger.on_not_asked(place.offset);
            }
        }
        if let Some(ledger) = &self.ledger {
            self.half_messages.publish(ledger);
        }
        self.count_given_up();
        self.writing.note("rewrite half messages for back-checks", &outcome);
    }

    /// A back-check counts only if a producer is connected to receive it.
    fn counts_as_check(&self, recipients: &Recipients) -> bool {
        if self.node.env.canary(Canary::UnaskedCounts) {
            return true;
        }
        !recipients.connections().is_empty()
    }
}

impl Outcomes {
    /// Parses the record at index `item` of the appended batch.
    fn record(&self, item: usize) -> Option<RecordView<'_>> {
        let batch = &self.0.as_ref()?.batch;
        let item = batch.items.get(item)?;
        match parse(batch.bytes.get(item.start..item.start + item.len)?, BodyCrc::Trust) {
            Ok(Parsed::Record(record)) => Some(record),
            _ => None,
        }
    }
}
