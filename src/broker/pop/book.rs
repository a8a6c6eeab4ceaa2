//! [`Book`]: all POP ledgers of a broker, and their changes that are not in the journal yet. A *ledger* is one group's
//! delivery state in one queue, and the *journal* is the internal topic that persists the ledgers. `now` is monotonic
//! time.

mod holders;
mod leases;
mod incarnations;
#[cfg(feature = "internals")]
mod snapshot;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) use holders::Holder;
use holders::Holdings;
use incarnations::WokenIncarnation;
pub(crate) use leases::{DeadLettering, Handle, Pick, Terms, Validity};
#[cfg(feature = "internals")]
pub use snapshot::PopSnapshot;

use super::attempts::Attempt;
use super::checkpoints::{Checkpoints, state_bytes};
use super::ledger::{Moment, Open, Phase, Scope};
use super::{Ledger, Number, Op, Place, Token, Turn};
use crate::broker::QueueKey;
use crate::broker::offsets::Pace;
use crate::env::{Canaries, Canary, Millis, debug_invariant};
use crate::proto::PhysicalOffset;

#[derive(Debug, Default)]
struct Group {
    queues: BTreeMap<QueueKey, Number>,
    /// The numbers of the group's ledgers (POP delivery state) for lite topics, by incarnation id. A lite topic gets a
    /// new incarnation when it is used again after it expired or was deleted.
    incarnations: BTreeMap<u64, Number>,
    compact_tables: BTreeSet<Number>,
    /// The group's POP state in an idle lite topic is reduced to one offset, which is stored in a table with others.
    /// This maps the lite topic's incarnation id to the number of that table. If the lite topic also has a full ledger,
    /// that takes precedence.
    compacted: BTreeMap<u64, Number>,
    open: usize,
    /// The rate at which the group finishes messages, over all its lite topics.
    lite_pace: Option<Pace>,
}

#[derive(Debug, Default)]
pub(crate) struct Book {
    ledgers: BTreeMap<Number, Ledger>,
    groups: BTreeMap<Arc<str>, Group>,
    /// The number of unacknowledged messages in all ledgers. `dead_letterings` counts those that are being
    /// dead-lettered.
    open: usize,
    dead_letterings: usize,
    /// The number of idle lite topics, over all groups, whose POP delivery state was reduced to one offset.
    compacted: usize,
    pub(super) next_number: Number,
    epoch: i32,
    /// The latest `pop_time` put into a receipt handle so far. Removing a ledger (a group's POP state in a queue)
    /// raises `earliest_pop_time` above it, so that old receipt handles cannot match in a ledger that replaces it.
    latest_pop_time: i64,
    earliest_pop_time: i64,
    holders: BTreeMap<Holder, Holdings>,
    pending: Vec<Op>,
    /// The attempt ids of the POP requests served since the last write to the journal.
    attempts: Vec<Attempt>,
    pub(super) checkpoints: Checkpoints,
    /// The ledgers whose oldest unacknowledged offset may have changed.
    moved: BTreeSet<Number>,
    /// The groups whose long-polling POP requests must be woken.
    woken: Vec<Arc<str>>,
    /// The lite topics whose long-polling POP requests must be woken.
    woken_incarnations: Vec<WokenIncarnation>,
    canaries: Canaries,
}

impl Book {
    pub(crate) fn new(epoch: i32, canaries: Canaries) -> Book {
        Book { epoch, canaries, ..Book::default() }
    }

    /// The master's epoch, which goes into all receipt handles.
    pub(crate) fn epoch(&self) -> i32 {
        self.epoch
    }

    /// Sets the commit log's segment size. With small segments, the snapshots of the groups' POP state are rewritten to
    /// the journal sooner: after a quarter of a segment.
    pub(crate) fn fit_to_segments(&mut self, segment_bytes: u64) {
        self.checkpoints.segment_bytes = (!self.canaries.has(Canary::PopStatesNotRewritten)).then_some(segment_bytes);
    }

    /// The number of ledgers, each of which is one group's POP state in one queue or lite topic.
    pub(crate) fn len(&self) -> usize {
        self.ledgers.len()
    }

    /// The number of delivered but unacknowledged messages of all groups.
    pub(crate) fn open(&self) -> usize {
        self.open
    }

    pub(crate) fn get(&self, group: &str, queue: &QueueKey) -> Option<&Ledger> {
        self.numbered(*self.groups.get(group)?.queues.get(queue)?)
    }

    /// Whether the group has POP state in any of the topic's first `queues` queues.
    pub(crate) fn consumes(&self, group: &str, topic: &str, queues: i32) -> bool {
        let is_meant = |queue: &QueueKey| *queue.topic == *topic && queue.queue_id < queues;
        self.groups.get(group).is_some_and(|group| group.queues.keys().any(is_meant))
    }

    /// The topics that a group consumes by POP, each repeated once per queue.
    pub(crate) fn topics_of(&self, group: &str) -> impl Iterator<Item = &Arc<str>> {
        self.groups.get(group).into_iter().flat_map(|group| group.queues.keys()).map(|queue| &queue.topic)
    }

    /// The groups that consume the topic by POP.
    pub(crate) fn groups_of(&self, topic: &str) -> Vec<Arc<str>> {
        self.groups.keys().filter(|group| self.consumes(group, topic, i32::MAX)).cloned().collect()
    }

    pub(crate) fn numbered(&self, number: Number) -> Option<&Ledger> {
        self.ledgers.get(&number)
    }

    /// All ledgers (one group's POP state in one queue each), including those of lite topics.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Ledger> {
        self.ledgers.values()
    }

    /// How many more unacknowledged messages a group may have, if the broker's limit is `open_max` and one group's is a
    /// tenth of that.
    pub(crate) fn room(&self, group: &str, open_max: usize) -> usize {
        let of_group = self.groups.get(group).map_or(0, |group| group.open);
        open_max.saturating_sub(self.open).min(open_max.div_ceil(10).saturating_sub(of_group))
    }

    /// Creates an empty ledger (the group's POP state in the queue) that delivers from offset `next`. It replaces any
    /// existing one.
    pub(crate) fn start(&mut self, group: &Arc<str>, queue: &QueueKey, next: u64) -> Number {
        let number = self.next_number;
        self.insert(Ledger::new(number, Arc::clone(group), queue.clone(), next, false));
        self.checkpoints.unsaved.insert(number);
        self.woken.push(Arc::clone(group));
        number
    }

    /// Adds unacknowledged messages to the ledger (one group's POP state in one queue) `number`, with the times at
    /// which they become visible. They were delivered before the ledger existed, for example by an Apache broker.
    pub(crate) fn adopt(&mut self, number: Number, messages: impl IntoIterator<Item = (u64, Millis)>) {
        self.checkpoints.unsaved.insert(number);
        self.with(number, |ledger| {
            let next = ledger.next();
            for (offset, deadline) in messages.into_iter().filter(|(offset, _)| *offset < next) {
                ledger.put(
                    offset,
                    Open { attempts: 1, token: Token::default(), deadline, phase: Phase::Leased, is_returned: false },
                );
            }
        });
    }

    /// Drops the ledgers that match the predicate. Returns `true` if there were any.
    pub(crate) fn drop_where(&mut self, should_remove: impl Fn(&Ledger) -> bool) -> bool {
        let numbers: Vec<Number> =
            self.iter().filter(|ledger| should_remove(ledger)).map(|ledger| ledger.number).collect();
        numbers.iter().for_each(|number| self.drop_ledger(*number));
        !numbers.is_empty()
    }

    pub(crate) fn drop_ledger(&mut self, number: Number) {
        // This ledger has no snapshot in the journal yet, so the journal may still describe an older ledger of the same
        // group and queue. Write an empty snapshot first, so that a replay does not restore the older one.
        if let Some(ledger) =
            self.numbered(number).filter(|it| it.is_of_queue() && self.checkpoints.place(number).is_none())
        {
            let empty = Ledger::new(number, Arc::clone(&ledger.group), ledger.queue.clone(), ledger.oldest(), false);
            empty.state(Millis(0), &mut self.pending);
        }
        self.remove(number);
        self.pending.push(Op::Drop { number });
    }

    /// Forgets the messages below offset `below`, which retention has deleted. Returns how many of them were
    /// unacknowledged.
    pub(crate) fn expire(&mut self, number: Number, below: u64, now: Millis) -> usize {
        let before = self.open;
        if self.numbered(number).is_some_and(|ledger| ledger.oldest() < below) {
            self.record(Op::Expire { number, below }, Moment::Live { now, holder: None });
            self.wake(number);
        }
        before - self.open
    }

    pub(super) fn insert(&mut self, ledger: Ledger) {
        let replaced = match &ledger.scope {
            Scope::Queue => self.get(&ledger.group, &ledger.queue),
            Scope::Incarnation(incarnation) => self.of_incarnation(&ledger.group, incarnation.id),
            Scope::CompactOffsets(_) => None,
        };
        if let Some(replaced) = replaced.map(|replaced| replaced.number) {
            self.remove(replaced);
        }
        self.remove(ledger.number);
        let group = self.groups.entry(Arc::clone(&ledger.group)).or_default();
        match &ledger.scope {
            Scope::Queue => drop(group.queues.insert(ledger.queue.clone(), ledger.number)),
            Scope::Incarnation(incarnation) => drop(group.incarnations.insert(incarnation.id, ledger.number)),
            Scope::CompactOffsets(offsets) => {
                self.compacted += offsets.len();
                group.compact_tables.insert(ledger.number);
                group.compacted.extend(offsets.keys().map(|incarnation| (*incarnation, ledger.number)));
            }
        }
        group.open += ledger.open();
        self.open += ledger.open();
        self.next_number = self.next_number.max(ledger.number.saturating_add(1));
        self.moved.insert(ledger.number);
        self.ledgers.insert(ledger.number, ledger);
    }

    pub(super) fn remove(&mut self, number: Number) {
        let Some(ledger) = self.ledgers.remove(&number) else { return };
        if let Some(group) = self.groups.get_mut(&ledger.group) {
            match &ledger.scope {
                Scope::Queue => drop(group.queues.remove(&ledger.queue)),
                Scope::Incarnation(incarnation) => drop(group.incarnations.remove(&incarnation.id)),
                Scope::CompactOffsets(offsets) => {
                    self.compacted -= offsets.len();
                    group.compact_tables.remove(&number);
                    offsets.keys().for_each(|incarnation| _ = group.compacted.remove(incarnation));
                }
            }
            group.open -= ledger.open();
            if group.queues.is_empty() && group.incarnations.is_empty() && group.compact_tables.is_empty() {
                self.groups.remove(&ledger.group);
            }
        }
        self.open -= ledger.open();
        self.earliest_pop_time = self.latest_pop_time.saturating_add(1);
        self.checkpoints.forget(number);
        self.moved.remove(&number);
        if ledger.is_of_queue() {
            self.woken.push(ledger.group);
        }
    }

    /// Applies `change` to a ledger, and updates the counts of unacknowledged messages.
    pub(super) fn with(&mut self, number: Number, change: impl FnOnce(&mut Ledger)) {
        let Some(ledger) = self.ledgers.get_mut(&number) else { return };
        let before = ledger.open();
        change(ledger);
        self.open = self.open + ledger.open() - before;
        if let Some(group) = self.groups.get_mut(&ledger.group) {
            group.open = group.open + ledger.open() - before;
        }
        self.moved.insert(number);
    }

    /// Applies an operation to its ledger, and queues it for the journal.
    fn record(&mut self, op: Op, moment: Moment) {
        self.with(op.number(), |ledger| ledger.apply(&op, moment));
        if let (Op::Ack { number, .. } | Op::DeadLetter { number, .. }, Moment::Live { now, .. }) = (&op, moment) {
            self.note_finished_in_incarnation(*number, now);
        }
        if !self.checkpoints.unsaved.contains(&op.number()) {
            self.pending.push(op);
        }
    }

    fn wake(&mut self, number: Number) {
        if let Some(incarnation) = self.numbered(number).and_then(WokenIncarnation::of) {
            return self.woken_incarnations.push(incarnation);
        }
        let group = self.ledgers.get(&number).map(|ledger| &ledger.group);
        if group != self.woken.last() {
            self.woken.extend(group.cloned());
        }
    }

    /// The groups in which a message may have become available since the last call.
    pub(crate) fn take_woken(&mut self) -> Vec<Arc<str>> {
        std::mem::take(&mut self.woken)
    }

    /// For each ledger (one group's POP state in one queue) that changed since the last call: its number and its oldest
    /// unacknowledged offset. Ledgers of lite topics are left out.
    pub(crate) fn take_moved(&mut self) -> Vec<(Number, u64)> {
        let moved = std::mem::take(&mut self.moved).into_iter();
        let offset = if self.canaries.has(Canary::PopOffsetPassesOpen) { Ledger::next } else { Ledger::oldest };
        let offsets: Vec<_> = moved
            .filter_map(|number| Some((number, offset(self.numbered(number).filter(|it| it.is_of_queue())?))))
            .collect();
        debug_invariant!(
            offsets.iter().all(|(number, offset)| *offset <= self.ledgers[number].oldest()),
            "INV-POP-1: a group's offset passes an open message"
        );
        offsets
    }

    /// Whether there are changes that have not been written to the journal yet.
    pub(crate) fn is_ahead(&self) -> bool {
        !self.pending.is_empty() || !self.checkpoints.unsaved.is_empty()
    }

    /// Takes the pending changes, to be stored at offset `end` of the journal. Call [`Book::on_stored`] or
    /// [`Book::on_refused`] before the next call. Ledger snapshots below the log position `unwanted` are rewritten, so
    /// that retention can delete them.
    pub(crate) fn take_turn(&mut self, end: u64, unwanted: PhysicalOffset, now: Millis) -> Turn {
        let bytes_of = |number| state_bytes(1, self.ledgers.get(&number).map_or(0, Ledger::listed));
        let states =
            self.checkpoints.take_due(unwanted, state_bytes(self.ledgers.len(), self.open + self.compacted), bytes_of);
        let mut ops = std::mem::take(&mut self.pending);
        states.iter().filter_map(|number| self.numbered(*number)).for_each(|ledger| ledger.state(now, &mut ops));
        let after = self.checkpoints.oldest_but(&states).map_or(end, |place| place.offset);
        let attempts = std::mem::take(&mut self.attempts);
        Turn { ops, attempts, replay_from: (self.checkpoints.replay_from.unwrap_or(end), after), states }
    }

    /// Records that the journal write `turn` is in the log: its first record at this offset and position, with `bytes`
    /// in all.
    pub(crate) fn on_stored(&mut self, turn: &Turn, (offset, position): (u64, PhysicalOffset), bytes: u64) {
        let place = Place { offset, position, bytes: self.checkpoints.bytes };
        for number in turn.states.iter().filter(|number| self.ledgers.contains_key(number)) {
            self.checkpoints.set(*number, place);
        }
        debug_invariant!(
            self.checkpoints.oldest_but(&BTreeSet::new()).is_none_or(|oldest| turn.replay_from.1 <= oldest.offset),
            "INV-POP-7: a replay would start behind a State that it needs"
        );
        self.checkpoints.replay_from = Some(turn.replay_from.1);
        self.checkpoints.bytes += bytes;
    }

    /// Handles a write of POP state changes to the journal that failed, fully or in part. The changes are not retried:
    /// the next write stores full snapshots of the affected ledgers instead.
    pub(crate) fn on_refused(&mut self, turn: Turn) {
        let mut ends = Vec::new();
        for op in turn.ops {
            match op {
                _ if self.ledgers.contains_key(&op.number()) => drop(self.checkpoints.unsaved.insert(op.number())),
                Op::State { open: 0, .. } | Op::Drop { .. } => ends.push(op),
                _ => {}
            }
        }
        self.pending.splice(..0, ends);
    }

    /// The commit log position of the oldest snapshot that is still needed to rebuild the POP state from the journal.
    pub(crate) fn needed_from(&self) -> Option<PhysicalOffset> {
        self.checkpoints.oldest_but(&BTreeSet::new()).map(|place| place.position)
    }
}
