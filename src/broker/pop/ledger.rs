//! A ledger is one POP consumer group's state in one queue: the first offset never delivered, and the unacknowledged
//! messages below it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::journal::{Hidden, Listed, Op};
use super::{Holder, BATCH_MAX, INVISIBLE_MS_MAX, SPAN_MAX};
use crate::broker::offsets::Pace;
use crate::broker::QueueKey;
use crate::env::{debug_invariant, Millis};

/// How long a renewed lease lasts without a sign of its holder's life, and after the broker's start.
pub(crate) const HELD_AFTER_LOSS_MS: u64 = 60_000;
/// Finished batches whose attempt ids a ledger may keep, besides one for each open message.
const SPARE_BATCHES: usize = 8;
/// Open messages in one [`Op::Open`].
const LISTED_MAX: usize = 32;
const FINISHERS_MAX: usize = 256;

/// Names a ledger in the journal. A reset makes a ledger with a new number.
pub(crate) type Number = u64;

/// One incarnation of a lite topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Incarnation {
    /// The log position of its first message.
    pub id: u64,
    pub name: Arc<str>,
}

/// What a ledger keeps track of. For lite topics, its `queue` is queue 0 of their parent.
#[derive(Debug)]
pub(super) enum Scope {
    Queue,
    Incarnation(Incarnation),
    /// The next offsets of incarnations that have nothing open. The journal keeps it like a ledger, but it has no messages.
    CompactOffsets(BTreeMap<u64, u64>),
}

/// Tells one delivery of a message from all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Token {
    /// Wall-clock time of the delivery, raised where an earlier delivery had the same.
    pub pop_time: i64,
    /// The master's epoch: after a promotion or a power cut, an offset can name another message.
    pub epoch: i32,
}

/// How long a consumer wants its messages to be invisible to others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hide {
    For(u64),
    /// As long as this client lives, once it is known to have them.
    WhileAlive(Holder),
}

/// When an operation is applied, in monotonic time.
#[derive(Clone, Copy)]
pub(super) enum Moment {
    Live {
        now: Millis,
        holder: Option<Holder>,
    },
    /// `age_ms` is the record's age by the wall clock. After a promotion that is another machine's clock.
    Replayed {
        now: Millis,
        age_ms: u64,
        is_promoted: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stand {
    /// Invisible until its deadline, and due from then on.
    Leased,
    /// The same, but it can become `Held`. Its response may not have arrived, or a replay has lost its holder.
    Renewable(Option<Holder>),
    /// Its holder has it.
    Held(Holder),
    /// Acknowledged behind an open FIFO message.
    Acked,
    /// Its dead letter is being stored.
    DeadLettering,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Open {
    pub attempts: u32,
    pub token: Token,
    pub deadline: Millis,
    pub stand: Stand,
    /// Its holder has handed it back. Only reports use this, and a new State of the ledger forgets it.
    pub is_returned: bool,
}

impl Open {
    pub(super) fn is_leased(&self) -> bool {
        matches!(self.stand, Stand::Leased | Stand::Renewable(_) | Stand::Held(_))
    }

    pub(super) fn holder(&self) -> Option<Holder> {
        match self.stand {
            Stand::Renewable(holder) => holder,
            Stand::Held(holder) => Some(holder),
            Stand::Leased | Stand::Acked | Stand::DeadLettering => None,
        }
    }

    pub(super) fn is_due(&self, now: Millis) -> bool {
        self.is_leased() && self.deadline <= now
    }

    fn has_failed(&self, now: Millis) -> bool {
        self.is_leased() && (self.attempts > 1 || self.is_returned || self.deadline <= now)
    }
}

/// The last delivery of an open message, for reports.
#[derive(Clone, Copy)]
pub(crate) struct Delivery {
    /// By the wall clock.
    pub at: Millis,
    pub holder: Option<Holder>,
    pub is_retried: bool,
    /// 1 for the first.
    pub attempt: u32,
    /// When it comes again, in monotonic time, if it has been handed back or its lease is over.
    pub returns_at: Option<Millis>,
    pub is_dead_lettering: bool,
}

/// The last message that a holder has acknowledged.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Finished {
    /// Monotonic.
    pub at: Millis,
    /// By the wall clock.
    pub delivered: Millis,
}

/// What a ledger could give to a receive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Offer {
    /// Messages to deliver again, in the order of their offsets.
    pub due: Vec<u64>,
    /// `due` is one message that must not share a response with others.
    pub is_alone: bool,
    /// Due messages that have had their last delivery.
    pub exhausted: Vec<u64>,
    /// `false` while a FIFO batch is open.
    pub takes_new: bool,
    /// When more becomes due.
    pub changes_at: Option<Millis>,
}

/// All other offsets below `next` are done (INV-POP-1).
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
    /// The batches that were received with an attempt id, by its hash.
    batches: BTreeMap<u64, Batch>,
    /// Open messages of a response that its consumer could not read. Any of them may be the cause, so each goes alone.
    suspects: BTreeSet<u64>,
    /// Since its first change in this process.
    pace: Option<Pace>,
    /// [`Ledger::oldest`] after the last change.
    noted_oldest: u64,
    /// When that last moved in this process.
    oldest_moved_at: Option<Millis>,
    /// For reports; at most [`FINISHERS_MAX`].
    finishers: BTreeMap<Holder, Finished>,
}

/// What one receive got from one queue.
#[derive(Debug)]
pub(crate) struct Batch {
    pub token: Token,
    pub offsets: Vec<u64>,
    /// How many more receives have got it.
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

    /// The open messages or the offsets that its State lists.
    pub(super) fn listed(&self) -> usize {
        self.compact_offsets().map_or(self.open(), BTreeMap::len)
    }

    /// The first offset that was never given out.
    pub(crate) fn next(&self) -> u64 {
        self.next
    }

    /// How many messages are given out and not done.
    pub(crate) fn open(&self) -> usize {
        self.open.len()
    }

    /// Their offsets, in ascending order.
    pub(crate) fn open_offsets(&self) -> impl Iterator<Item = u64> + '_ {
        self.open.keys().copied()
    }

    /// Everything below this is done.
    pub(crate) fn oldest(&self) -> u64 {
        self.open.first_key_value().map_or(self.next, |(offset, _)| *offset)
    }

    /// The open messages that have failed, or have outlasted their lease.
    pub(crate) fn retrying(&self, now: Millis) -> usize {
        self.open.values().filter(|open| open.has_failed(now)).count()
    }

    pub(crate) fn oldest_delivery(&self, now: Millis) -> Option<Delivery> {
        self.delivery(self.oldest(), now)
    }

    /// `None` if the message is done, or was never given out.
    pub(crate) fn delivery(&self, offset: u64, now: Millis) -> Option<Delivery> {
        let open = self.get(offset).filter(|open| open.stand != Stand::Acked)?;
        Some(Delivery {
            at: Millis(open.token.pop_time),
            holder: open.holder(),
            is_retried: open.has_failed(now),
            attempt: open.attempts,
            returns_at: (open.is_returned || open.is_due(now)).then_some(open.deadline),
            is_dead_lettering: open.stand == Stand::DeadLettering,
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

    /// For how long the group has not got past its oldest message. One that has waited behind others of its batch counts
    /// from when they were done.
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

    /// A message gets `attempts_max` deliveries.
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

    /// INV-POP-6: nothing while a message is out, and then everything again from the oldest open message on.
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
        let again = again.take_while(|(_, open)| open.stand != Stand::DeadLettering);
        let mut due = again.map(|(offset, _)| *offset).collect();
        Offer { is_alone: self.isolate_suspect(&mut due), due, ..Offer::default() }
    }

    /// The due messages behind `offset` that have a delivery counted, with their tokens.
    pub(super) fn counted_behind(&self, offset: u64, now: Millis) -> Vec<(Token, u64)> {
        let behind = self.open.range(offset.saturating_add(1)..);
        let counted = behind.filter(|(_, open)| open.is_due(now) && open.attempts > 0);
        counted.map(|(offset, open)| (open.token, *offset)).collect()
    }

    /// Ends `due` before its first suspect, or behind it if it comes first. `true` in the second case.
    fn isolate_suspect(&self, due: &mut Vec<u64>) -> bool {
        let first = due.iter().position(|offset| self.suspects.contains(offset));
        due.truncate(first.map_or(usize::MAX, |first| first.max(1)));
        debug_invariant!(
            due.len() == 1 || !due.iter().any(|offset| self.suspects.contains(offset)),
            "INV-POP-12: a message that may be unreadable is offered with others"
        );
        first == Some(0)
    }

    /// The messages that are still out of the batch with this attempt id.
    pub(crate) fn batch_of(&self, attempt: u64, now: Millis) -> Option<Batch> {
        let batch = self.batches.get(&attempt)?;
        let is_out = |open: &Open| open.token == batch.token && open.is_leased() && open.deadline > now;
        let offsets: Vec<u64> =
            batch.offsets.iter().copied().filter(|offset| self.get(*offset).is_some_and(is_out)).collect();
        (!offsets.is_empty()).then_some(Batch { offsets, ..*batch })
    }

    /// A batch is remembered as long as a message of it is out.
    pub(super) fn remember(&mut self, attempt: u64, token: Token, offsets: Vec<u64>) {
        self.batches.insert(attempt, Batch { token, offsets, repeats: 0 });
        self.forget_finished_batches();
    }

    /// It does nothing if the delivery belongs to a batch, or the attempt has got another one since.
    pub(super) fn add_to_batch(&mut self, attempt: u64, token: Token, offset: u64) {
        let has_it = |batch: &Batch| batch.token == token && batch.offsets.contains(&offset);
        if self.batches.get(&attempt).is_some_and(has_it) || self.batches.values().any(has_it) {
            return;
        }
        // A FIFO queue has one batch out, and a part of it must not come alone (INV-POP-6).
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

    /// Forgets the batch, and makes suspects of these messages of it.
    pub(super) fn note_unread(&mut self, attempt: u64, offsets: &[u64]) {
        self.batches.remove(&attempt);
        self.suspects.extend(offsets);
    }

    /// The one way in which a journaled change reaches a ledger, when it is made and in a replay (INV-POP-7).
    pub(super) fn apply(&mut self, op: &Op, moment: Moment) {
        match *op {
            Op::Open { ref messages, .. } => messages.iter().for_each(|listed| self.lease(listed, moment)),
            Op::Lease { to, is_ordered, token, hidden, ref runs, .. } => {
                if std::mem::replace(&mut self.is_ordered, is_ordered) && !is_ordered {
                    self.open.retain(|_, open| open.stand != Stand::Acked);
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
                if let Some(&Open { attempts, token, stand, is_returned, .. }) = self.get(offset) {
                    self.lease(&Listed { offset, attempts, token, hidden: Hidden::For(hidden_ms) }, moment);
                    let is_returned = is_returned || matches!(stand, Stand::Renewable(_) | Stand::Held(_));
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
            // An emptied B-tree keeps a node, and very many ledgers of lite topics can wait for their compaction.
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
        let (now, hidden_ms, stand) = match (moment, hidden) {
            (Moment::Live { now, .. } | Moment::Replayed { now, .. }, Hidden::Acked) => (now, 0, Stand::Acked),
            (Moment::Live { now, holder }, Hidden::WhileHeld) => (now, HELD_AFTER_LOSS_MS, Stand::Renewable(holder)),
            (Moment::Replayed { now, .. }, Hidden::WhileHeld) => (now, HELD_AFTER_LOSS_MS, Stand::Renewable(None)),
            (Moment::Live { now, .. }, Hidden::For(ms)) => (now, ms, Stand::Leased),
            (Moment::Replayed { now, age_ms, is_promoted }, Hidden::For(ms)) => {
                // A clock that is ahead of the old master's must not give a FIFO queue to a second consumer.
                let at_least = if is_promoted && self.is_ordered { ms.min(HELD_AFTER_LOSS_MS) } else { 0 };
                crate::sometimes!(
                    at_least > ms.saturating_sub(age_ms),
                    "a new master kept a FIFO batch hidden for longer"
                );
                (now, ms.saturating_sub(age_ms).max(at_least), Stand::Leased)
            }
        };
        self.put(
            offset,
            Open {
                attempts,
                token,
                deadline: now.plus(hidden_ms.min(INVISIBLE_MS_MAX) as i64),
                stand,
                is_returned: false,
            },
        );
    }

    /// In a FIFO ledger, acks count as a prefix.
    fn ack(&mut self, offset: u64) {
        let Some(&open) = self.get(offset) else { return };
        crate::sometimes!(
            self.is_ordered && offset > self.oldest(),
            "a FIFO message was acknowledged before an earlier one"
        );
        match self.is_ordered {
            true => self.put(offset, Open { stand: Stand::Acked, ..open }),
            false => self.remove(offset),
        }
        self.suspects.remove(&offset);
        self.drop_acked_prefix();
        self.forget_finished_batches();
    }

    fn drop_acked_prefix(&mut self) {
        while let Some(first) = self.open.first_entry().filter(|first| first.get().stand == Stand::Acked) {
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

    fn remove_where(&mut self, goes: impl Fn(u64) -> bool) {
        self.open.retain(|offset, _| !goes(*offset));
        self.deadlines.retain(|(_, offset)| !goes(*offset));
        self.suspects.retain(|offset| !goes(*offset));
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

    /// The messages that this client holds.
    pub(super) fn held_by(&self, holder: Holder, now: Millis) -> Vec<u64> {
        let held = self.open.iter().filter(|(_, open)| open.holder() == Some(holder) && open.deadline > now);
        held.map(|(offset, _)| *offset).collect()
    }

    /// Appends the operations that make this ledger from nothing.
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
            let hidden = match open.stand {
                Stand::Acked => Hidden::Acked,
                Stand::Renewable(_) | Stand::Held(_) if open.deadline > now => Hidden::WhileHeld,
                _ => Hidden::For(open.deadline.since(now)),
            };
            Listed { offset, attempts: open.attempts, token: open.token, hidden }
        });
        while listed.len() > 0 {
            out.push(Op::Open { number, messages: listed.by_ref().take(LISTED_MAX).collect() });
        }
    }
}
