//! [`HalfLedger`]: tracks the open transactions, judges commits and rollbacks, and finds those due for a back-check.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use super::ended::{Decision, Ended};
use super::sender::Attendance;
use crate::env::{Canaries, Canary, Millis};
use crate::proto::{PhysicalOffset, QueueOffset};

/// An open half message that is this many entries behind the end of its queue is rewritten even without a back-check,
/// so that recovery need not read far back.
pub const ROLL_DISTANCE: u64 = 100_000;
/// An op record lists at most this many half messages of a transaction, the newest.
const HALVES_NAMED_MAX: usize = 64;
/// A transaction that is open after this many back-checks is *overdue*, and health warns of it.
const OVERDUE_CHECKS: u32 = 15;

/// Identifies a transaction.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionId {
    /// The producer group.
    pub group: Arc<str>,
    /// The message's UNIQ_KEY.
    pub key: Box<str>,
    /// The message's real topic. A broker adds `@` and the checksum of the body.
    pub topic: Box<str>,
}

impl TransactionId {
    /// Adds the body's checksum to the id. Clients keep the UNIQ_KEY of a message object that is sent again with
    /// another body, but that is a different transaction.
    pub(crate) fn with_body(self, body_crc: u32) -> TransactionId {
        TransactionId { topic: format!("{}@{body_crc:x}", self.topic).into(), ..self }
    }

    pub(crate) fn real_topic(&self) -> &str {
        self.topic.split_once('@').map_or(&self.topic, |(topic, _)| topic)
    }
}

/// The location of a half message or an op record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The offset in its consume queue.
    pub offset: QueueOffset,
    /// The position in the commit log.
    pub position: PhysicalOffset,
}

/// The facts about a half message that the ledger of open transactions needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Half {
    /// The transaction that the message belongs to.
    pub id: TransactionId,
    /// The message's location.
    pub place: Place,
    /// The offset of the half message that the producer sent, if this one is a rewritten copy of it.
    pub first: Option<QueueOffset>,
    /// The number of back-checks so far.
    pub checks: u32,
    /// The time before the first back-check, if the producer has set `CHECK_IMMUNITY_TIME_IN_SECONDS`.
    pub immunity_ms: Option<u64>,
    /// The hash of its order key, if it has one.
    pub order_key: Option<u64>,
    /// The first half message of its transaction, if this one is a copy and has an order key.
    pub turn: Option<QueueOffset>,
    /// When the message was stored, in monotonic time.
    pub since: Millis,
}

/// A producer's request to commit or roll back (END_TRANSACTION).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct End {
    /// The transaction to end.
    pub id: TransactionId,
    /// The queue offset of the half message that the request names.
    pub offset: QueueOffset,
    /// Whether the request responds to a back-check.
    pub from_check: bool,
}

/// The ledger's verdict on a commit or rollback.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The transaction is open, and its current half message has this offset. Store the decision, then call
    /// [`HalfLedger::on_ended`] or [`HalfLedger::on_rolled_back`].
    Decide(QueueOffset),
    /// The transaction has already ended, with this outcome if it is still remembered.
    Ended(Option<Decision>),
    /// The message's check immunity time has passed, so only the response to a back-check may end the transaction.
    Immune,
    /// The ledger has not read this half message yet.
    Unknown,
}

/// An open transaction that is due for a back-check, or for being given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Due {
    /// The queue offset of the transaction's current half message.
    pub half: QueueOffset,
    /// The log position of that half message.
    pub position: PhysicalOffset,
    /// The action that is due.
    pub kind: DueKind,
}

/// The action that is due for an open transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DueKind {
    /// Send a back-check to a producer of its group.
    Ask,
    /// Give the transaction up: it has had `transactionCheckMax` back-checks, or its half message expires soon.
    GiveUp,
}

/// The offsets from which recovery has to read the half queue and the op queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The oldest half message that is still needed.
    pub half: QueueOffset,
    /// The oldest op record that is still needed to tell which transactions are open.
    pub op: QueueOffset,
}

/// The settings that decide when a transaction is back-checked or given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckRules {
    /// The age from which a transaction is back-checked (`transactionTimeOut`).
    pub timeout_ms: u64,
    pub patience: Patience,
}

/// What becomes of a transaction that stays undecided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// It stays open. Once it is overdue, it is back-checked only in some rounds.
    Endless {
        /// Whether this is such a round.
        asks_overdue: bool,
    },
    /// It is given up.
    Limited {
        /// After this number of back-checks (`transactionCheckMax`).
        checks_max: u32,
        /// At this age, because its half message is about to expire.
        age_max_ms: u64,
    },
}

/// The open transactions. Each is keyed by the queue offset of its *current* half message: its latest send, or the
/// newest copy of that.
#[derive(Clone, Debug, Default)]
pub struct HalfLedger {
    open: BTreeMap<QueueOffset, Open>,
    ids: BTreeMap<TransactionId, QueueOffset>,
    /// The number of `ids` by real topic.
    by_topic: BTreeMap<Arc<str>, usize>,
    /// The `ids` that have had [`OVERDUE_CHECKS`] back-checks.
    overdue: BTreeSet<TransactionId>,
    /// The order key and the first half message of each open transaction that has such a key, with its
    /// [`Open::turn_shown_by`].
    turns: BTreeMap<(u64, QueueOffset), QueueOffset>,
    /// Maps each half message of an open transaction to that transaction's current half message.
    halves: BTreeMap<QueueOffset, QueueOffset>,
    /// The next offset to read in the half queue.
    next: QueueOffset,
    /// Rewritten half messages that the ledger already knows, and skips when it reads them from the queue.
    ahead: BTreeSet<QueueOffset>,
    /// The op records that recovery may still need, each with the last half message that it lists.
    ops: VecDeque<(QueueOffset, QueueOffset)>,
    /// How many of the last op records in `ops` were stored since the half queue was last read. Recovery still needs
    /// them, because the log before them may have half messages of their transactions that the ledger has not read yet.
    unread: usize,
    op_next: QueueOffset,
    /// Half messages of ended transactions that no op record lists yet. Each maps to the half message from which
    /// recovery has to read, to see that the transaction has ended.
    owed: BTreeMap<QueueOffset, QueueOffset>,
    ended: Ended,
    canaries: Canaries,
}

/// An open transaction.
#[derive(Clone, Debug)]
struct Open {
    id: TransactionId,
    /// The transaction's first half message. A lower offset belongs to an earlier transaction with the same id.
    first: QueueOffset,
    /// The half messages that the op record has to list, the current one last.
    halves: Vec<OpenHalf>,
    immunity_ms: Option<u64>,
    order_key: Option<u64>,
    /// The half message from which recovery learns `first`: that one itself, or the newest copy. A repeated send does
    /// not tell it.
    turn_shown_by: QueueOffset,
    checks: u32,
    since: Millis,
    attendance: Attendance,
}

/// A half message of an open transaction.
#[derive(Clone, Copy, Debug)]
struct OpenHalf {
    /// The offset at which the producer's send was stored. It differs from `place` for a rewritten copy.
    send: QueueOffset,
    place: Place,
}

impl Open {
    /// The log position of the current half message.
    fn position(&self) -> PhysicalOffset {
        self.halves.last().map_or(PhysicalOffset(0), |current| current.place.position)
    }

    /// The transaction's entry in [`HalfLedger::turns`].
    fn turn(&self) -> Option<(u64, QueueOffset)> {
        Some((self.order_key?, self.first))
    }

    fn send_of(&self, offset: QueueOffset) -> Option<QueueOffset> {
        self.halves.iter().find(|half| half.place.offset == offset).map(|half| half.send)
    }

    fn send_after(&self, send: QueueOffset) -> Option<QueueOffset> {
        self.halves.iter().map(|half| half.send).find(|later| *later > send)
    }

    /// The highest offset of a half message. A copy of an earlier send can lie behind the current one.
    fn last(&self) -> QueueOffset {
        self.halves.iter().map(|half| half.place.offset).max().unwrap_or(self.first)
    }
}

impl HalfLedger {
    /// Creates an empty ledger that reads both queues from the offsets in `from`.
    pub fn new(from: Progress, canaries: Canaries) -> HalfLedger {
        HalfLedger { next: from.half, op_next: from.op, canaries, ..HalfLedger::default() }
    }

    /// The next offset to read in the half queue.
    pub fn next(&self) -> QueueOffset {
        self.next
    }

    /// The number of half messages of open transactions, rewritten copies included.
    pub fn open(&self) -> usize {
        self.halves.len()
    }

    /// The number of open transactions that are overdue.
    pub(crate) fn overdue(&self) -> usize {
        self.overdue.len()
    }

    /// The number of open transactions in each topic that has any.
    pub(crate) fn by_topic(&self) -> &BTreeMap<Arc<str>, usize> {
        &self.by_topic
    }

    /// Records that the half queue was read up to `to`. Earlier entries that were not passed to [`HalfLedger::on_half`]
    /// are unreadable, and can no longer be committed.
    pub fn on_read_to(&mut self, to: QueueOffset) {
        self.next = self.next.max(to);
        self.ahead = self.ahead.split_off(&self.next);
        self.unread = 0;
    }

    /// Records the next half message of the queue. Usually it opens a transaction.
    ///
    /// If the transaction is already open, the message is a retried send or a rewritten copy, and becomes its current
    /// half message. If the message precedes the record that committed or gave up its transaction, it only needs
    /// an op record.
    pub fn on_half(&mut self, half: Half) {
        let Half { id, place, first, checks, immunity_ms, order_key, turn, since } = half;
        self.next = self.next.max(QueueOffset(place.offset.0 + 1));
        if self.ahead.remove(&place.offset) {
            return;
        }
        let known = self.ids.get(&id).copied().filter(|_| !self.canaries.has(Canary::HalvesApart));
        if let (None, Some(shows)) = (known, self.ended.reaches(&id, place.position)) {
            self.owed.insert(place.offset, shows);
            return;
        }
        let open = known.and_then(|known| self.open.remove(&known));
        let send = first.unwrap_or(place.offset).min(place.offset);
        let mut open = open.unwrap_or_else(|| Open {
            id,
            first: send,
            halves: Vec::new(),
            immunity_ms,
            order_key,
            turn_shown_by: place.offset,
            checks,
            since,
            attendance: Attendance::default(),
        });
        if first.is_none() {
            // A new local transaction may have begun, and an early back-check would roll it back.
            open.since = since;
        } else if let Some(turn) = turn {
            // Recovery may have begun at a repeated send.
            if let Some(known) = open.turn() {
                self.turns.remove(&known);
            }
            open.first = open.first.min(turn);
            open.turn_shown_by = open.turn_shown_by.max(place.offset);
        }
        open.checks = open.checks.max(checks);
        self.add_half(open, OpenHalf { send, place });
    }

    /// Whether the transaction has ended recently, by a record below the log position `confirmed`.
    pub fn has_ended_below(&self, id: &TransactionId, confirmed: PhysicalOffset) -> bool {
        self.ended.position(id).is_some_and(|position| position < confirmed)
    }

    /// Judges a producer's commit or rollback, without changing the ledger.
    pub fn on_end(&self, end: &End, now: Millis) -> Verdict {
        let ended = |decision| if end.offset < self.next { Verdict::Ended(decision) } else { Verdict::Unknown };
        let known = self.ids.get(&end.id).and_then(|half| Some((*half, self.open.get(half)?)));
        let Some((half, open)) = known.filter(|(_, open)| open.first <= end.offset) else {
            return ended(self.ended.decision(&end.id, end.offset));
        };
        if end.offset > half && !self.halves.contains_key(&end.offset) {
            return ended(self.ended.decision(&end.id, end.offset));
        }
        if end.offset < half && self.canaries.has(Canary::HalvesApart) {
            return Verdict::Decide(end.offset);
        }
        let over = open.immunity_ms.is_some_and(|immunity| now.since(open.since) > immunity);
        if over && !end.from_check {
            return Verdict::Immune;
        }
        Verdict::Decide(half)
    }

    /// Whether an earlier transaction is open that has the order key of the one whose current half message is `half`.
    pub fn has_earlier(&self, half: QueueOffset) -> bool {
        let Some((key, first)) = self.open.get(&half).and_then(Open::turn) else { return false };
        self.turns.range((key, QueueOffset(0))..(key, first)).next().is_some()
    }

    /// The first half message of the transaction whose current one is `half`, if it has an order key.
    pub(crate) fn turn_of(&self, half: QueueOffset) -> Option<QueueOffset> {
        self.open.get(&half)?.turn().map(|(_, first)| first)
    }

    /// The half messages that the op record has to list, for the transaction whose current half message is `half`.
    pub fn op_of(&self, half: QueueOffset) -> Vec<QueueOffset> {
        self.open.get(&half).map_or(Vec::new(), |open| open.halves.iter().map(|half| half.place.offset).collect())
    }

    /// Like [`HalfLedger::op_of`], for a rollback that names the half message `named`. Later sends are left out.
    pub fn rollback_op_of(&self, half: QueueOffset, named: QueueOffset) -> Vec<QueueOffset> {
        let Some(open) = self.open.get(&half) else { return Vec::new() };
        let send = open.send_of(named).unwrap_or(named);
        let known = open.halves.iter().take_while(|half| half.send <= send).map(|half| half.place.offset);
        if open.order_key.is_none() || self.halves.contains_key(&open.first) {
            return known.collect();
        }
        // After a restart, only a copy tells of the first send, and recovery finds the turn by that send.
        BTreeSet::from_iter(known.chain([open.first, send])).into_iter().collect()
    }

    /// The turn that an ordered transaction has after that rollback, if it stays open. Its op record tells recovery.
    ///
    /// A restart knows the first send and those that it reads. So of three open sends, it may pass over the second.
    pub(crate) fn turn_after_rollback(&self, half: QueueOffset, named: QueueOffset) -> Option<QueueOffset> {
        let open = self.open.get(&half).filter(|open| open.order_key.is_some())?;
        open.send_after(open.send_of(named).unwrap_or(named))
    }

    /// The offset of the latest send of the transaction whose current half message is `half`.
    pub fn send_of(&self, half: QueueOffset) -> QueueOffset {
        self.open.get(&half).and_then(|open| open.send_of(half)).unwrap_or(half)
    }

    /// The number of back-checks of the transaction whose current half message is `half`.
    pub fn checks_of(&self, half: QueueOffset) -> u32 {
        self.open.get(&half).map_or(0, |open| open.checks)
    }

    /// Closes a transaction once its decision is stored. `op` locates the op record that lists [`HalfLedger::op_of`].
    pub fn on_ended(&mut self, half: QueueOffset, decision: Decision, op: Place) {
        let last = self.open.get(&half).map_or(half, Open::last);
        if let Some(open) = self.remove(half) {
            self.ended.remember(open.id, decision, open.first..=last, op.position);
        }
        self.on_op_stored(op.offset, last);
    }

    /// Ends the half messages `listed`, from [`HalfLedger::rollback_op_of`], once the op record at `op` lists them. The
    /// transaction whose current half message is `half` stays open if it has a later send.
    pub fn on_rolled_back(&mut self, half: QueueOffset, listed: &[QueueOffset], op: Place) {
        let last = listed.iter().copied().max().unwrap_or(half);
        if let Some(open) = self.open.get(&half) {
            self.ended.remember(open.id.clone(), Decision::Rollback, open.first..=last, op.position);
        }
        for named in listed {
            // A send takes its copies with it, and to look for those again would search all turns.
            if self.halves.contains_key(named) || self.turn_of(half) == Some(*named) {
                self.roll_back(*named, None);
            }
        }
        // The progress may have passed the listed half messages already, and must not go back.
        self.on_op_stored(op.offset, last.max(half));
    }

    /// Records that `half` was rewritten at `place`, which becomes the current half message. `is_back_check` counts a
    /// back-check. The read offset stays, because unread half messages may precede `place`.
    pub fn on_put_again(&mut self, half: QueueOffset, place: Place, is_back_check: bool) {
        self.ahead.insert(place.offset);
        let send = self.send_of(half);
        let Some(mut open) = self.open.remove(&half) else { return };
        open.checks = open.checks.saturating_add(u32::from(is_back_check));
        open.turn_shown_by = place.offset;
        self.add_half(open, OpenHalf { send, place });
    }

    /// Undoes the count of a back-check that could not be sent.
    pub fn on_not_asked(&mut self, half: QueueOffset) {
        if let Some(open) = self.open.get_mut(&half) {
            open.checks = open.checks.saturating_sub(1);
        }
    }

    /// How the sender has met the back-checks of the open transaction to which `half` belongs.
    pub(crate) fn attendance(&mut self, half: QueueOffset) -> Option<&mut Attendance> {
        Some(&mut self.open.get_mut(self.halves.get(&half)?)?.attendance)
    }

    /// Drops a transaction whose half message is gone or unreadable.
    pub fn on_lost(&mut self, half: QueueOffset) {
        self.remove(half);
    }

    /// Up to `limit` due transactions whose current half messages lie in `range`. One whose age equals the timeout is
    /// due.
    pub fn due(&self, range: std::ops::Range<QueueOffset>, limit: usize, rules: &CheckRules, now: Millis) -> Vec<Due> {
        let due = |(half, open): (&QueueOffset, &Open)| {
            let age_ms = now.since(open.since);
            let early = age_ms < open.immunity_ms.unwrap_or(rules.timeout_ms);
            crate::sometimes!(
                !early && open.checks == 0 && age_ms >= 300_000,
                "a transaction stayed unchecked for five minutes"
            );
            let kind = match rules.patience {
                Patience::Limited { age_max_ms, .. } if age_ms >= age_max_ms => {
                    crate::sometimes!("a half message was about to expire undecided");
                    DueKind::GiveUp
                }
                _ if early => return None,
                Patience::Limited { checks_max, .. } if open.checks >= checks_max => {
                    crate::sometimes!("a transaction used up its back-checks");
                    DueKind::GiveUp
                }
                Patience::Endless { asks_overdue: false } if open.checks >= OVERDUE_CHECKS => {
                    crate::sometimes!("an overdue transaction stayed open");
                    return None;
                }
                _ => DueKind::Ask,
            };
            Some(Due { half: *half, position: open.position(), kind })
        };
        self.open.range(range).filter_map(due).take(limit).collect()
    }

    /// During recovery: closes the transactions of the half messages that an op record lists. A rollback leaves their
    /// later sends open, and may give them a new `turn`.
    pub fn on_op(&mut self, op: QueueOffset, named: &[QueueOffset], is_rollback: bool, turn: Option<QueueOffset>) {
        let mut last = named.iter().copied().max().unwrap_or_default();
        for half in named {
            if is_rollback {
                // The next recovery needs this record for as long as it reads a copy that shows the ended turn.
                last = last.max(self.roll_back(*half, turn).unwrap_or_default());
            } else if let Some(transaction) = self.halves.get(half).copied() {
                self.remove(transaction);
            }
        }
        self.on_op_stored(op, last);
    }

    /// During recovery: handles a committed message at `position`. If it follows the half message of a transaction that
    /// seems open, a crash has lost the op record. Then this closes the transaction and returns `true`.
    ///
    /// The crash may have torn the message's properties, which no checksum covers. If `id` matches nothing, the
    /// transaction is found by `prepared`, the half message's log position from the record's header.
    pub fn on_committed_before(
        &mut self,
        id: Option<&TransactionId>,
        prepared: PhysicalOffset,
        position: PhysicalOffset,
    ) -> bool {
        let by_half = |open: &Open| open.halves.iter().any(|half| half.place.position == prepared);
        let half = id.and_then(|id| self.ids.get(id)).copied();
        let half = half.or_else(|| self.open.iter().find(|(_, open)| by_half(open)).map(|(half, _)| *half));
        let Some(half) = half.filter(|half| self.open.get(half).is_some_and(|open| open.position() < position)) else {
            return false;
        };
        let Some(open) = self.remove(half) else { return false };
        self.owed.extend(open.halves.iter().map(|half| (half.place.offset, half.place.offset)));
        let halves = open.first..=open.last();
        self.ended.remember(open.id, Decision::Commit, halves, position);
        true
    }

    /// The half messages of ended transactions that still lack an op record.
    pub fn owed(&self) -> Vec<QueueOffset> {
        self.owed.keys().copied().collect()
    }

    /// Records that the op record `op` was stored for `named`, which came from [`HalfLedger::owed`].
    pub fn on_paid(&mut self, op: QueueOffset, named: &[QueueOffset]) {
        named.iter().for_each(|half| {
            self.owed.remove(half);
        });
        self.on_op_stored(op, named.iter().copied().max().unwrap_or_default());
    }

    /// The offsets from which recovery would have to read now. Forgets the op records before them.
    pub fn progress(&mut self) -> Progress {
        let open = self.open.first_key_value().map(|(half, _)| *half);
        let owed = self.owed.values().copied();
        let unread = self.ops.iter().rev().take(self.unread).map(|(_, last)| *last);
        let turns = self.turns.values().copied();
        let half = open.into_iter().chain(owed).chain(unread).chain(turns).fold(self.next, QueueOffset::min);
        while self.ops.front().is_some_and(|(_, last)| *last < half) {
            self.ops.pop_front();
        }
        Progress { half, op: self.ops.front().map_or(self.op_next, |(op, _)| *op) }
    }

    /// The current half message of each open transaction, oldest first.
    pub fn standing(&self) -> impl Iterator<Item = Place> + use<'_> {
        self.open.iter().map(|(half, open)| Place { offset: *half, position: open.position() })
    }

    /// The current half message of the open transaction to which `half` belongs.
    pub(crate) fn current_half(&self, half: QueueOffset) -> Option<Place> {
        // After a restart, the ledger knows only the newer half messages if retention has deleted the first.
        let by_first = || self.open.range(half..).find(|(_, open)| open.first == half).map(|(offset, _)| offset);
        let offset = *self.halves.get(&half).or_else(by_first)?;
        Some(Place { offset, position: self.open.get(&offset)?.position() })
    }

    /// The id of the open transaction whose current half message is `half`.
    pub fn id_of(&self, half: QueueOffset) -> Option<&TransactionId> {
        self.open.get(&half).map(|open| &open.id)
    }

    /// Whether a transaction is open.
    pub fn is_open(&self, id: &TransactionId) -> bool {
        self.ids.contains_key(id)
    }

    fn on_op_stored(&mut self, op: QueueOffset, last: QueueOffset) {
        self.op_next = self.op_next.max(QueueOffset(op.0 + 1));
        self.ops.push_back((op, last));
        self.unread += 1;
    }

    /// Adds a half message to a transaction. It becomes the current one, unless it is the copy of an earlier send. So
    /// the progress never passes the latest send, which a rollback may leave open.
    fn add_half(&mut self, mut open: Open, added: OpenHalf) {
        if open.halves.len() >= HALVES_NAMED_MAX {
            // The op record need not list the oldest: recovery groups half messages by their transaction's id.
            self.halves.remove(&open.halves.remove(0).place.offset);
        }
        let at =
            open.halves.partition_point(|known| (known.send, known.place.offset) < (added.send, added.place.offset));
        open.halves.insert(at, added);
        let half = open.halves.last().unwrap_or(&added).place.offset;
        open.halves.iter().for_each(|known| {
            self.halves.insert(known.place.offset, half);
        });
        if open.checks >= OVERDUE_CHECKS {
            self.overdue.insert(open.id.clone());
        }
        if self.ids.insert(open.id.clone(), half).is_none() {
            match self.by_topic.get_mut(open.id.real_topic()) {
                Some(count) => *count += 1,
                None => drop(self.by_topic.insert(open.id.real_topic().into(), 1)),
            }
        }
        self.turns.extend(open.turn().map(|turn| (turn, open.turn_shown_by)));
        self.open.insert(half, open);
    }

    /// Ends the send to which the half message `named` belongs, its transaction's earlier sends, and their copies. If a
    /// later send stays open, it gets the transaction's turn, and this returns the current half message.
    ///
    /// `turn` is that later send, which recovery may not have read.
    fn roll_back(&mut self, named: QueueOffset, turn: Option<QueueOffset>) -> Option<QueueOffset> {
        let by_turn = || self.turns.iter().find(|((_, first), _)| *first == named).map(|(_, shown_by)| shown_by);
        let half = *self.halves.get(&named).or_else(|| self.halves.get(by_turn()?))?;
        let open = self.open.get_mut(&half)?;
        let send = open.send_of(named).unwrap_or(named);
        let Some(later) = open.send_after(send) else {
            self.remove(half);
            return None;
        };
        crate::sometimes!("a rollback left a later send open");
        if let Some(turn) = open.turn() {
            self.turns.remove(&turn);
        }
        open.first = turn.unwrap_or(later);
        self.turns.extend(open.turn().map(|turn| (turn, open.turn_shown_by)));
        for known in open.halves.extract_if(.., |known| known.send <= send) {
            self.halves.remove(&known.place.offset);
        }
        Some(half)
    }

    fn remove(&mut self, half: QueueOffset) -> Option<Open> {
        let open = self.open.remove(&half)?;
        if let Some(turn) = open.turn() {
            self.turns.remove(&turn);
        }
        open.halves.iter().for_each(|known| {
            self.halves.remove(&known.place.offset);
        });
        if self.ids.get(&open.id) == Some(&half) {
            self.ids.remove(&open.id);
            self.overdue.remove(&open.id);
            match self.by_topic.get_mut(open.id.real_topic()) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(self.by_topic.remove(open.id.real_topic())),
            }
        }
        Some(open)
    }
}
