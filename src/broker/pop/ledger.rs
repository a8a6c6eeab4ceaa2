//! A ledger is one POP consumer group's state in one queue: the first offset never delivered, and the unacknowledged
//! messages below it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::journal::{Hidden, Listed, Op};
use super::{BATCH_MAX, Holder, INVISIBLE_MS_MAX, SPAN_MAX};
use crate::broker::QueueKey;
use crate::broker::offsets::Pace;
use crate::env::{Millis, debug_invariant};

/// How long an auto-renewed lease lasts after its client's last activity, or after the broker's start.
pub(crate) const HELD_AFTER_LOSS_MS: u64 = 60_000;
/// A ledger remembers delivered batches by their request's attempt id, to respond to retries. It may keep this many,
/// plus two for each unacknowledged message, before it forgets the finished ones.
const SPARE_BATCHES: usize = 8;
/// The most unacknowledged messages in one [`Op::Open`].
const LISTED_MAX: usize = 32;
const FINISHERS_MAX: usize = 256;

/// Identifies a ledger in the journal. An offset reset creates a ledger with a new number.
pub(crate) type Number = u64;

/// One life of a lite topic, from its first message until it ends. The same name can begin again at offset 0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Incarnation {
    /// The log position of the lite topic's first message.
    pub id: u64,
    pub name: Arc<str>,
}

/// The kind of thing that a ledger tracks. For lite topics, the ledger's `queue` is queue 0 of their parent topic.
#[derive(Debug)]
pub(super) enum Scope {
    Queue,
    Incarnation(Incarnation),
    /// The next offsets of lite topics without unacknowledged messages, by incarnation id. The journal stores this
    /// table like a ledger.
    CompactOffsets(BTreeMap<u64, u64>),
}

/// Distinguishes one delivery of a message from all others. It is part of the receipt handle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Token {
    /// Wall-clock time of the delivery, raised if necessary to be later than the message's previous delivery.
    pub pop_time: i64,
    /// The master's epoch: after a promotion or a power cut, an offset can name another message.
    pub epoch: i32,
}

/// How long a consumer wants its messages to be invisible to others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hide {
    For(u64),
    /// Invisible for as long as this client stays active, once it has confirmed that it has the messages.
    WhileAlive(Holder),
}

/// When an operation is applied, in monotonic time.
#[derive(Clone, Copy)]
pub(super) enum Moment {
    Live {
        now: Millis,
        holder: Option<Holder>,
    },
    /// The operation is replayed from the journal. `age_ms` is its record's age by the wall clock; after a promotion,
    /// another machine's clock stamped the record.
    Replayed {
        now: Millis,
        age_ms: u64,
        is_promoted: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// Invisible until the deadline, and due for redelivery from then on.
    Leased,
    /// Like `Leased`, but the client's confirmation makes it `Held`. The response may not have arrived yet, or the
    /// client is unknown after a replay.
    Renewable(Option<Holder>),
    /// The client has confirmed that it has the message, which stays invisible while the client is active.
    Held(Holder),
    /// Acknowledged, but an earlier FIFO message is not.
    Acked,
    /// The message is being stored in the dead-letter queue.
    DeadLettering,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Open {
    pub attempts: u32,
    pub token: Token,
    pub deadline: Millis,
    pub phase: Phase,
    /// Whether the client has returned the message for a retry. Only reports use this, and the ledger's snapshot does
    /// not store it.
    pub is_returned: bool,
}

impl Open {
    pub(super) fn is_leased(&self) -> bool {
        matches!(self.phase, Phase::Leased | Phase::Renewable(_) | Phase::Held(_))
    }

    pub(super) fn holder(&self) -> Option<Holder> {
        match self.phase {
            Phase::Renewable(holder) => holder,
            Phase::Held(holder) => Some(holder),
            Phase::Leased | Phase::Acked | Phase::DeadLettering => None,
        }
    }

    pub(super) fn is_due(&self, now: Millis) -> bool {
        self.is_leased() && self.deadline <= now
    }

    fn has_failed(&self, now: Millis) -> bool {
        self.is_leased() && (self.attempts > 1 || self.is_returned || self.deadline <= now)
    }
}

/// The last delivery of an unacknowledged message, for reports.
#[derive(Clone, Copy)]
pub(crate) struct Delivery {
    /// The wall-clock time of the delivery.
    pub at: Millis,
    pub holder: Option<Holder>,
    pub is_retried: bool,
    /// The delivery count, starting at 1.
    pub attempt: u32,
    /// The monotonic time of the next delivery, if the client has returned the message or its lease is over.
    pub returns_at: Option<Millis>,
    pub is_dead_lettering: bool,
}

/// The times of the last message that a client has acknowledged.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Finished {
    /// The monotonic time of the acknowledgement.
    pub at: Millis,
    /// The wall-clock time of the delivery.
    pub delivered: Millis,
}

/// The messages that a ledger could deliver to a POP request now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Offer {
    /// Messages to deliver again, in the order of their offsets.
    pub due: Vec<u64>,
    /// `due` is one message that must not share a response with others.
    pub is_alone: bool,
    /// Messages whose invisible time is over after their last allowed delivery, and which must be dead-lettered.
    pub exhausted: Vec<u64>,
    /// Whether new messages may be delivered; `false` while a FIFO batch is unacknowledged.
    pub takes_new: bool,
    /// The next time at which more messages become due for redelivery.
    pub changes_at: Option<Millis>,
}

/// One consumer group's POP state in one queue. All offsets below `next` that are not in `open` are finished
/// (INV-POP-1).
#[derive(Debug)]
pub(crate) struct Ledger {
    pub number: Number,
    pub group: Arc<str>,
    pub queue: QueueKey,
    pub(super) scope: Scope,
    next: u64,
    is_ordered: bool,
    open: BTreeMap<u64, Open>,
    /// Deadlines and offsets of the leased messages.
    deadlines: BTreeSet<(Millis, u64)>,
    /// The batches that were delivered to requests with an attempt id, by the hash of that id.
    batches: BTreeMap<u64, Batch>,
    /// The offsets of the unacknowledged messages from a POP response that the consumer could not read. Any of these
    /// messages may be the cause, so each is redelivered alone.
    suspects: BTreeSet<u64>,
    /// The rate of finished messages; `None` before the ledger's first change in this process.
    pace: Option<Pace>,
    /// The oldest unfinished offset ([`Ledger::oldest`]) as of the last change.
    noted_oldest: u64,
    /// When the oldest unfinished offset last changed in this process.
    oldest_moved_at: Option<Millis>,
    /// Each client's last acknowledgement, for reports; at most [`FINISHERS_MAX`].
    finishers: BTreeMap<Holder, Finished>,
}

/// The messages that one POP request got from one queue.
#[derive(Debug)]
pub(crate) struct Batch {
    pub token: Token,
    pub offsets: Vec<u64>,
    /// How often the batch was sent again to a request with the same attempt id.
    pub repeats: u32,
}

impl Ledger {
    pub(super) fn new(number: Number, group: Arc<str>, queue: QueueKey, next: u64, is_ordered: bool) -> Ledger {
        Ledger {
            number,
            group,
            queue,
            scope: Scope::Queue,
            next,
            is_ordered,
            open: Default::default(),
            deadlines: Default::default(),
            batches: Default::default(),
            suspects: Default::default(),
            pace: None,
            noted_oldest: next,
            oldest_moved_at: None,
            finishers: Default::default(),
        }
    }

    pub(super) fn of_lite(number: Number, group: Arc<str>, parent: Arc<str>, scope: Scope, next: u64) -> Ledger {
        Ledger { scope, ..Ledger::new(number, group, QueueKey::new(parent, 0), next, true) }
    }

    pub(crate) fn is_of_queue(&self) -> bool {
        matches!(self.scope, Scope::Queue)
    }

    pub(crate) fn incarnation(&self) -> Option<&Incarnation> {
        match &self.scope {
            Scope::Incarnation(incarnation) => Some(incarnation),
            Scope::Queue | Scope::CompactOffsets(_) => None,
        }
    }

    pub(super) fn compact_offsets(&self) -> Option<&BTreeMap<u64, u64>> {
        match &self.scope {
            Scope::CompactOffsets(offsets) => Some(offsets),
            Scope::Queue | Scope::Incarnation(_) => None,
        }
    }

    /// The number of entries in this ledger's snapshot: unacknowledged messages, or the offsets of idle lite topics.
    pub(super) fn listed(&self) -> usize {
        self.compact_offsets().map_or(self.open(), BTreeMap::len)
    }

    /// The first offset that was never delivered.
    pub(crate) fn next(&self) -> u64 {
        self.next
    }

    /// The number of messages that are delivered but not finished.
    pub(crate) fn open(&self) -> usize {
        self.open.len()
    }

    /// The offsets of the delivered but unfinished messages, in ascending order.
    pub(crate) fn open_offsets(&self) -> impl Iterator<Item = u64> + '_ {
        self.open.keys().copied()
    }

    /// The oldest unfinished offset: all messages below it are finished.
    pub(crate) fn oldest(&self) -> u64 {
        self.open.first_key_value().map_or(self.next, |(offset, _)| *offset)
    }

    /// The number of unacknowledged messages that have failed, or whose lease has expired.
    pub(crate) fn retrying(&self, now: Millis) -> usize {
        self.open.values().filter(|open| open.has_failed(now)).count()
    }

    pub(crate) fn oldest_delivery(&self, now: Millis) -> Option<Delivery> {
        self.delivery(self.oldest(), now)
    }

    /// The last delivery of the message at `offset`; `None` if it is finished, or was never delivered.
    pub(crate) fn delivery(&self, offset: u64, now: Millis) -> Option<Delivery> {
        let open = self.get(offset).filter(|open| open.phase != Phase::Acked)?;
        Some(Delivery {
            at: Millis(open.token.pop_time),
            holder: open.holder(),
            is_retried: open.has_failed(now),
            attempt: open.attempts,
            returns_at: (open.is_returned || open.is_due(now)).then_some(open.deadline),
            is_dead_lettering: open.phase == Phase::DeadLettering,
        })
    }

    pub(crate) fn finishers(&self) -> &BTreeMap<Holder, Finished> {
        &self.finishers
    }

    fn note_finisher(&mut self, offset: u64, at: Millis) {
        let Some((open, holder)) = self.get(offset).and_then(|open| Some((open, open.holder()?))) else { return };
        self.finishers.insert(holder, Finished { at, delivered: Millis(open.token.pop_time) });
        if self.finishers.len() > FINISHERS_MAX {
            let oldest = self.finishers.iter().min_by_key(|(_, last)| last.at).map(|(holder, _)| *holder);
            self.finishers.retain(|holder, _| Some(*holder) != oldest);
        }
    }

    /// For how long the group has been stuck at its oldest unacknowledged message. For a message that waited behind
    /// others of its batch, the time starts when those were finished.
    pub(crate) fn still_ms(&self, now: Millis, wall: Millis) -> Option<u64> {
        let Some(held) = self.oldest_delivery(now).filter(|it| !it.is_retried && !self.is_ordered) else {
            return self.pace.as_ref().map(|pace| pace.still_ms(now));
        };
        let oldest_for_ms = self.oldest_moved_at.map_or(u64::MAX, |at| now.since(at));
        Some(wall.since(held.at).min(oldest_for_ms))
    }

    pub(crate) fn pace(&self) -> Option<&Pace> {
        self.pace.as_ref()
    }

    pub(crate) fn is_ordered(&self) -> bool {
        self.is_ordered
    }

    pub(super) fn get(&self, offset: u64) -> Option<&Open> {
        self.open.get(&offset)
    }

    /// The messages that can be delivered now, if each gets at most `attempts_max` deliveries.
    pub(crate) fn offer(&self, is_ordered: bool, attempts_max: u32, now: Millis) -> Offer {
        if is_ordered {
            return self.offer_in_order(attempts_max, now);
        }
        let changes_at = self.deadlines.range((now.plus(1), 0)..).next().map(|(deadline, _)| *deadline);
        let due = self.deadlines.range(..(now.plus(1), 0)).take(BATCH_MAX).map(|(_, offset)| *offset);
        let (mut due, exhausted): (Vec<_>, _) = due.partition(|offset| self.open[offset].attempts < attempts_max);
        if let Some(&longest) = due.first() {
            due.retain(|offset| offset.abs_diff(longest) < SPAN_MAX / 2);
        }
        let is_alone = self.isolate_suspect(&mut due);
        due.sort_unstable();
        Offer { due, is_alone, exhausted, takes_new: true, changes_at }
    }

    /// The FIFO offer (INV-POP-6): nothing while a message is leased, and then all unfinished messages again, from the
    /// oldest on.
    fn offer_in_order(&self, attempts_max: u32, now: Millis) -> Offer {
        let Some((&oldest, first)) = self.open.first_key_value() else {
            return Offer { takes_new: true, ..Offer::default() };
        };
        if let Some(&(last, _)) = self.deadlines.last().filter(|(last, _)| *last > now) {
            return Offer { changes_at: Some(last), ..Offer::default() };
        }
        if first.is_due(now) && first.attempts >= attempts_max {
            return Offer { exhausted: vec![oldest], ..Offer::default() };
        }
        let again = self.open.range(..oldest.saturating_add(SPAN_MAX)).take(BATCH_MAX);
        let again = again.take_while(|(_, open)| open.phase != Phase::DeadLettering);
        let mut due = again.map(|(offset, _)| *offset).collect();
        Offer { is_alone: self.isolate_suspect(&mut due), due, ..Offer::default() }
    }

    /// The messages after `offset` that are due for redelivery and have a delivery count above 0, with their tokens.
    pub(super) fn counted_behind(&self, offset: u64, now: Millis) -> Vec<(Token, u64)> {
        let behind = self.open.range(offset.saturating_add(1)..);
        let counted = behind.filter(|(_, open)| open.is_due(now) && open.attempts > 0);
        counted.map(|(offset, open)| (open.token, *offset)).collect()
    }

    /// Truncates `due` so that a possibly unreadable message is delivered alone. Returns `true` if only such a message
    /// is left.
    fn isolate_suspect(&self, due: &mut Vec<u64>) -> bool {
        let first = due.iter().position(|offset| self.suspects.contains(offset));
        due.truncate(first.map_or(usize::MAX, |first| first.max(1)));
        debug_invariant!(
            due.len() == 1 || !due.iter().any(|offset| self.suspects.contains(offset)),
            "INV-POP-12: a message that may be unreadable is offered with others"
        );
        first == Some(0)
    }

    /// The still leased messages of the batch that was delivered under this attempt id.
    pub(crate) fn batch_of(&self, attempt: u64, now: Millis) -> Option<Batch> {
        let batch = self.batches.get(&attempt)?;
        let is_out = |open: &Open| open.token == batch.token && open.is_leased() && open.deadline > now;
        let offsets: Vec<u64> =
            batch.offsets.iter().copied().filter(|offset| self.get(*offset).is_some_and(is_out)).collect();
        (!offsets.is_empty()).then_some(Batch { offsets, ..*batch })
    }

    /// Remembers a batch under its attempt id, at least until all its messages are finished or redelivered.
    pub(super) fn remember(&mut self, attempt: u64, token: Token, offsets: Vec<u64>) {
        self.batches.insert(attempt, Batch { token, offsets, repeats: 0 });
        self.forget_finished_batches();
    }

    /// Adds the delivery of `offset` to the batch that is remembered for the request with this attempt id. Does nothing
    /// if the delivery already belongs to a batch, or if that attempt id has since received a batch with another token.
    pub(super) fn add_to_batch(&mut self, attempt: u64, token: Token, offset: u64) {
        let has_it = |batch: &Batch| batch.token == token && batch.offsets.contains(&offset);
        if self.batches.get(&attempt).is_some_and(has_it) || self.batches.values().any(has_it) {
            return;
        }
        // A FIFO queue has only one batch leased, and a repeated response must contain all of it (INV-POP-6).
        let whole = self.open.iter().take_while(|_| self.is_ordered).filter(|(_, open)| open.token == token);
        let batch = self.batches.entry(attempt).or_insert_with(|| Batch {
            token,
            offsets: whole.map(|(offset, _)| *offset).collect(),
            repeats: 0,
        });
        if batch.token == token && !batch.offsets.contains(&offset) {
            batch.offsets.insert(batch.offsets.partition_point(|other| *other < offset), offset);
        }
        self.forget_finished_batches();
    }

    fn forget_finished_batches(&mut self) {
        if self.batches.len() > 2 * self.open.len() + SPARE_BATCHES {
            let is_out = |offset, token| self.open.get(&offset).is_some_and(|open| open.token == token);
            self.batches.retain(|_, batch| batch.offsets.iter().any(|offset| is_out(*offset, batch.token)));
        }
    }

    pub(super) fn note_repeated(&mut self, attempt: u64) {
        self.batches.entry(attempt).and_modify(|batch| batch.repeats += 1);
    }

    pub(super) fn is_repeated(&self, attempt: u64, token: Token) -> bool {
        self.batches.get(&attempt).is_some_and(|batch| batch.repeats > 0 && batch.token == token)
    }

    /// Forgets a batch that its consumer could not read, and marks `offsets` to be redelivered one at a time.
    pub(super) fn note_unread(&mut self, attempt: u64, offsets: &[u64]) {
        self.batches.remove(&attempt);
        self.suspects.extend(offsets);
    }

    /// Applies a journaled operation. Live changes and replays both go through here, so that they agree (INV-POP-7).
    pub(super) fn apply(&mut self, op: &Op, moment: Moment) {
        match *op {
            Op::Open { ref messages, .. } => messages.iter().for_each(|listed| self.lease(listed, moment)),
            Op::Lease { to, is_ordered, token, hidden, ref runs, .. } => {
                if std::mem::replace(&mut self.is_ordered, is_ordered) && !is_ordered {
                    self.open.retain(|_, open| open.phase != Phase::Acked);
                }
                self.next = self.next.max(to);
                for run in runs {
                    for offset in run.offsets() {
                        self.lease(&Listed { offset, attempts: run.attempts, token, hidden }, moment);
                    }
                }
            }
            Op::Ack { offset, .. } | Op::DeadLetter { offset, .. } => {
                if let Moment::Live { now, .. } = moment {
                    self.note_finisher(offset, now);
                }
                self.ack(offset);
            }
            Op::Change { offset, hidden_ms, .. } => {
                if let Some(&Open { attempts, token, phase, is_returned, .. }) = self.get(offset) {
                    self.lease(&Listed { offset, attempts, token, hidden: Hidden::For(hidden_ms) }, moment);
                    let is_returned = is_returned || matches!(phase, Phase::Renewable(_) | Phase::Held(_));
                    self.open.entry(offset).and_modify(|open| open.is_returned = is_returned);
                }
            }
            Op::Expire { below, .. } => {
                self.remove_where(|offset| offset < below);
                self.next = self.next.max(below);
            }
            Op::SetCompactOffset { incarnation, next, .. } => {
                if let Scope::CompactOffsets(offsets) = &mut self.scope {
                    offsets.insert(incarnation, next);
                }
            }
            Op::State { .. } | Op::IncarnationState { .. } | Op::CompactOffsets { .. } | Op::Drop { .. } => {}
        }
        debug_invariant!(self.deadlines.len() <= self.open.len(), "INV-POP-10: a deadline outlives its message");
        debug_invariant!(self.suspects.len() <= self.open.len(), "INV-POP-10: a suspect outlives its message");
        if self.open.is_empty() && !self.is_of_queue() {
            // Free the map's memory: an emptied B-tree keeps a node, and very many idle ledgers of lite topics can
            // exist until each is reduced to one offset.
            self.open = BTreeMap::new();
            self.deadlines = BTreeSet::new();
        }
        let (Moment::Live { now, .. } | Moment::Replayed { now, .. }) = moment;
        let done = self.next.saturating_sub(self.open.len() as u64) as i64;
        match (&mut self.pace, moment) {
            (Some(pace), Moment::Live { .. }) => pace.note(done, now),
            (pace, _) => *pace = Some(Pace::new(done, now)),
        }
        let oldest = self.oldest();
        if std::mem::replace(&mut self.noted_oldest, oldest) != oldest {
            self.oldest_moved_at = matches!(moment, Moment::Live { .. }).then_some(now);
        }
    }

    fn lease(&mut self, &Listed { offset, attempts, token, hidden }: &Listed, moment: Moment) {
        let (now, hidden_ms, phase) = match (moment, hidden) {
            (Moment::Live { now, .. } | Moment::Replayed { now, .. }, Hidden::Acked) => (now, 0, Phase::Acked),
            (Moment::Live { now, holder }, Hidden::WhileHeld) => (now, HELD_AFTER_LOSS_MS, Phase::Renewable(holder)),
            (Moment::Replayed { now, .. }, Hidden::WhileHeld) => (now, HELD_AFTER_LOSS_MS, Phase::Renewable(None)),
            (Moment::Live { now, .. }, Hidden::For(ms)) => (now, ms, Phase::Leased),
            (Moment::Replayed { now, age_ms, is_promoted }, Hidden::For(ms)) => {
                // After a promotion, the lease's age is too high if this broker's clock is ahead of the old master's.
                // So keep a FIFO lease for a minimum time, or a second consumer could get the queue while the first
                // still works on it.
                let at_least = if is_promoted && self.is_ordered { ms.min(HELD_AFTER_LOSS_MS) } else { 0 };
                crate::sometimes!(
                    at_least > ms.saturating_sub(age_ms),
                    "a new master kept a FIFO batch hidden for longer"
                );
                (now, ms.saturating_sub(age_ms).max(at_least), Phase::Leased)
            }
        };
        self.put(
            offset,
            Open {
                attempts,
                token,
                deadline: now.plus(hidden_ms.min(INVISIBLE_MS_MAX) as i64),
                phase,
                is_returned: false,
            },
        );
    }

    /// Acknowledges a message. In a FIFO ledger it is removed only once all earlier ones are acknowledged too.
    fn ack(&mut self, offset: u64) {
        let Some(&open) = self.get(offset) else { return };
        crate::sometimes!(
            self.is_ordered && offset > self.oldest(),
            "a FIFO message was acknowledged before an earlier one"
        );
        match self.is_ordered {
            true => self.put(offset, Open { phase: Phase::Acked, ..open }),
            false => self.remove(offset),
        }
        self.suspects.remove(&offset);
        self.drop_acked_prefix();
        self.forget_finished_batches();
    }

    fn drop_acked_prefix(&mut self) {
        while let Some(first) = self.open.first_entry().filter(|first| first.get().phase == Phase::Acked) {
            first.remove();
        }
    }

    pub(super) fn put(&mut self, offset: u64, open: Open) {
        if let Some(before) = self.open.insert(offset, open) {
            self.deadlines.remove(&(before.deadline, offset));
        }
        if open.is_leased() {
            self.deadlines.insert((open.deadline, offset));
        }
    }

    fn remove(&mut self, offset: u64) {
        if let Some(open) = self.open.remove(&offset) {
            self.deadlines.remove(&(open.deadline, offset));
        }
    }

    fn remove_where(&mut self, should_remove: impl Fn(u64) -> bool) {
        self.open.retain(|offset, _| !should_remove(*offset));
        self.deadlines.retain(|(_, offset)| !should_remove(*offset));
        self.suspects.retain(|offset| !should_remove(*offset));
        self.drop_acked_prefix();
    }

    /// Forgets the offsets from `end` on, whose messages the queue has lost.
    pub(super) fn cut(&mut self, end: u64) {
        self.remove_where(|offset| offset >= end);
        self.next = self.next.min(end);
    }

    /// Whether any message is invisible under a lease.
    pub(super) fn has_any_out(&self, now: Millis) -> bool {
        self.open.values().any(|open| open.is_leased() && open.deadline > now)
    }

    /// The offsets of the messages whose auto-renewed lease belongs to this client and has not expired.
    pub(super) fn held_by(&self, holder: Holder, now: Millis) -> Vec<u64> {
        let held = self.open.iter().filter(|(_, open)| open.holder() == Some(holder) && open.deadline > now);
        held.map(|(offset, _)| *offset).collect()
    }

    /// Appends a snapshot of this ledger: the operations that rebuild it from nothing.
    pub(super) fn state(&self, now: Millis, out: &mut Vec<Op>) {
        let Ledger { number, next, is_ordered, .. } = *self;
        let group = Arc::clone(&self.group);
        let topic = Arc::clone(&self.queue.topic);
        let queue_id = self.queue.queue_id;
        let open = self.open() as u64;
        out.push(match &self.scope {
            Scope::Queue => Op::State { number, group, topic, queue_id, next, is_ordered, open },
            Scope::Incarnation(incarnation) => {
                Op::IncarnationState { number, group, parent: topic, incarnation: incarnation.clone(), next, open }
            }
            Scope::CompactOffsets(offsets) => {
                Op::CompactOffsets { number, group, parent: topic, offsets: offsets.clone().into_iter().collect() }
            }
        });
        let mut listed = self.open.iter().map(|(&offset, open)| {
            let hidden = match open.phase {
                Phase::Acked => Hidden::Acked,
                Phase::Renewable(_) | Phase::Held(_) if open.deadline > now => Hidden::WhileHeld,
                _ => Hidden::For(open.deadline.since(now)),
            };
            Listed { offset, attempts: open.attempts, token: open.token, hidden }
        });
        while listed.len() > 0 {
            out.push(Op::Open { number, messages: listed.by_ref().take(LISTED_MAX).collect() });
        }
    }
}
