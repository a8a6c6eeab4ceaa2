//! Makes a [`Book`] from the journal. Whatever is missing from the journal can repeat a message, but never skips one
//! (INV-POP-7).

use super::attempts::Attempt;
use super::journal::Run;
use super::ledger::{Moment, Open, Phase, Scope};
use super::{BATCH_MAX, Book, Ledger, Number, Op, Place, Token};
use crate::broker::QueueKey;
use crate::env::{Canaries, Canary, Millis};
use crate::proto::PhysicalOffset;

/// The most offsets of a lost journal record that are marked for redelivery. With a wider gap, the group rewinds to the
/// start of the gap.
const GAP_MAX: u64 = 65_536;

/// The location and metadata of a POP journal record in the log.
pub(crate) struct Stored {
    pub offset: u64,
    pub position: PhysicalOffset,
    pub bytes: u64,
    /// The record's age by the wall clock.
    pub age_ms: u64,
    pub replay_from: u64,
}

pub(crate) struct Replay {
    book: Book,
    /// A ledger snapshot whose unacknowledged messages have not all been read: the ledger, their expected number, and
    /// the snapshot's location.
    partial: Option<(Ledger, u64, Place)>,
    now: Millis,
    is_promoted: bool,
    canaries: Canaries,
}

impl Replay {
    /// Begins a replay for the master of `epoch`. `is_promoted` means that another broker wrote the journal.
    pub(crate) fn new(epoch: i32, is_promoted: bool, now: Millis, canaries: Canaries) -> Replay {
        let is_promoted = is_promoted && !canaries.has(Canary::PopFifoTrustsClock);
        Replay { book: Book::new(epoch, canaries.clone()), partial: None, now, is_promoted, canaries }
    }

    /// Applies the next journal record. The caller leaves out an [`Op::DeadLetter`] whose dead letter is missing from
    /// the log.
    pub(crate) fn on_record(&mut self, record: &Stored, ops: Vec<Op>) {
        let moment = Moment::Replayed { now: self.now, age_ms: record.age_ms, is_promoted: self.is_promoted };
        let place = Place { offset: record.offset, position: record.position, bytes: self.book.checkpoints.bytes };
        for op in ops {
            self.book.next_number = self.book.next_number.max(op.number().saturating_add(1));
            match op {
                Op::State { number, group, topic, queue_id, next, is_ordered, open } => {
                    let ledger = Ledger::new(number, group, QueueKey::new(topic, queue_id), next, is_ordered);
                    self.partial = Some((ledger, open, place));
                }
                Op::IncarnationState { number, group, parent, incarnation, next, open } => {
                    self.partial = Some((
                        Ledger::of_lite(number, group, parent, Scope::Incarnation(incarnation), next),
                        open,
                        place,
                    ));
                }
                Op::CompactOffsets { .. } if self.canaries.has(Canary::LiteShelfNotReplayed) => {}
                Op::CompactOffsets { number, group, parent, offsets } => {
                    let scope = Scope::CompactOffsets(offsets.into_iter().collect());
                    self.partial = Some((Ledger::of_lite(number, group, parent, scope, 0), 0, place));
                }
                Op::SetCompactOffset { number, incarnation, .. } => {
                    self.book.note_compacted(number, incarnation);
                    self.book.with(number, |table| table.apply(&op, moment));
                }
                Op::Open { number, .. } => {
                    if let Some((ledger, ..)) = self.partial.as_mut().filter(|(ledger, ..)| ledger.number == number) {
                        ledger.apply(&op, moment);
                    }
                }
                Op::Ack { .. } if self.canaries.has(Canary::PopAcksNotReplayed) => {}
                Op::Drop { number } => self.book.remove(number),
                Op::Lease { number, from, .. } if !self.close_gap(number, from) => {}
                _ => self.book.with(op.number(), |ledger| ledger.apply(&op, moment)),
            }
            if let Some((ledger, _, place)) = self.partial.take_if(|(ledger, open, _)| ledger.open() as u64 == *open) {
                let number = ledger.number;
                self.book.insert(ledger);
                self.book.checkpoints.set(number, place);
            }
        }
        self.book.checkpoints.bytes += record.bytes;
        self.book.checkpoints.replay_from = Some(record.replay_from);
    }

    /// Restores which batches were delivered to which attempt ids (the ids that clients repeat when they retry a POP
    /// request), for the record that [`Replay::on_record`] has just applied.
    pub(crate) fn on_attempts(&mut self, attempts: Vec<Attempt>) {
        if self.canaries.has(Canary::PopAttemptsNotReplayed) {
            return;
        }
        for Attempt { number, id, token, runs } in attempts {
            let offsets = runs.iter().flat_map(Run::offsets).take(BATCH_MAX).collect();
            self.book.with(number, |ledger| ledger.remember(id, token, offsets));
        }
    }

    /// A lease that begins above the ledger's next offset reveals a lost record: marks the offsets in between for
    /// redelivery. Returns `false` if they are too many.
    fn close_gap(&mut self, number: Number, from: u64) -> bool {
        let gap = self.book.numbered(number).map_or(from, Ledger::next)..from;
        if gap.is_empty() || self.canaries.has(Canary::PopGapNotOpened) {
            return true;
        }
        self.book.checkpoints.unsaved.insert(number);
        if gap.end - gap.start > GAP_MAX {
            return false;
        }
        let open =
            Open { attempts: 0, token: Token::default(), deadline: self.now, phase: Phase::Leased, is_returned: false };
        self.book.with(number, |ledger| gap.for_each(|offset| ledger.put(offset, open)));
        true
    }

    /// Returns the replayed state, without deleted topics and offsets beyond a queue's end. `facts` gives the end of a
    /// queue, and where the log ended when its topic was last deleted.
    pub(crate) fn finish(self, facts: impl Fn(&QueueKey) -> (u64, PhysicalOffset)) -> Book {
        let mut book = self.book;
        let ledgers: Vec<_> = book
            .iter()
            .filter(|ledger| ledger.is_of_queue())
            .map(|ledger| (ledger.number, ledger.next(), facts(&ledger.queue)))
            .collect();
        for (number, next, (end, deleted_at)) in ledgers {
            if book.checkpoints.place(number).is_some_and(|place| place.position < deleted_at) {
                book.drop_ledger(number);
            } else if next > end {
                book.with(number, |ledger| ledger.cut(end));
                book.checkpoints.unsaved.insert(number);
            }
        }
        book
    }
}
