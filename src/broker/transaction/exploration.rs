//! An exhaustive test of every order of events for one transactional message, with crashes between any two records. A
//! list models the commit log, and the ledger is built and used as the `TransactionChecker` does it.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;

use super::*;
use crate::env::{Canaries, Millis};
use crate::proto::{PhysicalOffset, QueueOffset};

/// The length of the explored event sequences.
const DEPTH: usize = 8;
/// How often the message may be sent. A second send is a client's retry, or a new transaction.
const SENDS_MAX: usize = 2;
const RULES: CheckRules =
    CheckRules { timeout_ms: 0, patience: super::Patience::Limited { checks_max: 2, age_max_ms: u64::MAX } };
const NOWHERE: PhysicalOffset = PhysicalOffset(u64::MAX);
const NOW: Millis = Millis(1_000);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Send,
    /// A producer commits or rolls back, naming either the first half message or the newest.
    End {
        decision: Decision,
        newest: bool,
    },
    /// The first half message is rolled back, and the message is sent again just before the op record is stored.
    RollbackOvertaken,
    /// A round of back-checks. `has_producer`: a producer is connected. `sent`: the message is sent again during the round.
    Round {
        has_producer: bool,
        sent: bool,
    },
    /// The next write is refused.
    Refuse,
    /// All records are on disk, and the progress is saved.
    Save,
    /// A crash loses the last `lost` records, which must not be fsynced yet.
    Crash {
        lost: usize,
    },
}

const EVENTS: [Event; 14] = [
    Event::Send,
    Event::RollbackOvertaken,
    Event::End { decision: Decision::Commit, newest: false },
    Event::End { decision: Decision::Rollback, newest: false },
    Event::End { decision: Decision::Commit, newest: true },
    Event::End { decision: Decision::Rollback, newest: true },
    Event::Round { has_producer: true, sent: false },
    Event::Round { has_producer: true, sent: true },
    Event::Round { has_producer: false, sent: false },
    Event::Refuse,
    Event::Save,
    Event::Crash { lost: 0 },
    Event::Crash { lost: 1 },
    Event::Crash { lost: 2 },
];

/// A record of the log. Each send is a numbered transaction here; they all have the same id.
#[derive(Clone, Debug)]
enum Record {
    Half { transaction: usize, offset: u64, first: Option<QueueOffset>, checks: u32 },
    Committed { transaction: usize },
    GivenUp,
    Op { offset: u64, named: Vec<QueueOffset>, is_rollback: bool },
}

#[derive(Clone, Debug)]
struct World {
    log: Vec<Record>,
    on_disk: usize,
    saved: Progress,
    refusing: bool,
    ledger: HalfLedger,
}

fn id() -> TransactionId {
    TransactionId { group: "g".into(), key: "k".into(), topic: "T".into() }
}

fn half(offset: u64, position: usize, first: Option<QueueOffset>, checks: u32) -> Half {
    let place = Place { offset: QueueOffset(offset), position: PhysicalOffset(position as u64) };
    Half { id: id(), place, first, checks, immunity_ms: None, order_key: None, turn: None, since: Millis(0) }
}

impl World {
    fn new() -> World {
        let saved = Progress { half: QueueOffset(0), op: QueueOffset(0) };
        let ledger = HalfLedger::new(saved, Canaries::default());
        World { log: Vec::new(), on_disk: 0, saved, refusing: false, ledger }
    }

    /// The log position, queue offset and transaction of each half message.
    fn halves(&self) -> impl DoubleEndedIterator<Item = (usize, u64, usize)> + '_ {
        self.log.iter().enumerate().filter_map(|(position, record)| match record {
            Record::Half { transaction, offset, .. } => Some((position, *offset, *transaction)),
            _ => None,
        })
    }

    fn next_op(&self) -> u64 {
        self.log.iter().filter(|record| matches!(record, Record::Op { .. })).count() as u64
    }

    /// The records that follow a transaction's send.
    fn records_after(&self, number: usize) -> &[Record] {
        self.halves().find(|half| half.2 == number).map_or(&[], |half| &self.log[half.0..])
    }

    /// The record that has ended a transaction. A commit ends all sends before it, and a rollback those up to its own.
    fn ending(&self, number: usize) -> Option<&Record> {
        self.records_after(number).iter().find(|record| match record {
            Record::Committed { .. } | Record::Op { is_rollback: false, .. } => true,
            Record::Op { named, .. } => self.newest_among(named) >= Some(number),
            Record::Half { .. } | Record::GivenUp => false,
        })
    }

    /// The newest transaction to which one of the half messages belongs.
    fn newest_among(&self, halves: &[QueueOffset]) -> Option<usize> {
        self.halves().filter(|half| halves.contains(&QueueOffset(half.1))).map(|half| half.2).max()
    }

    fn has_ended(&self, number: usize) -> bool {
        self.ending(number).is_some()
    }

    /// Writes records as one unit, unless the disk refuses.
    fn write(&mut self, records: Vec<Record>) -> bool {
        if std::mem::take(&mut self.refusing) {
            return false;
        }
        self.log.extend(records);
        true
    }

    /// The place of the log's last record, whose queue offset is `offset`.
    fn last(&self, offset: u64) -> Place {
        Place { offset: QueueOffset(offset), position: PhysicalOffset(self.log.len() as u64 - 1) }
    }

    /// Writes an op record for the half messages of ended transactions that lack one.
    fn store_missing_ops(&mut self) {
        let named = self.ledger.owed();
        let number = self.next_op();
        if !named.is_empty()
            && self.write(vec![Record::Op { offset: number, named: named.clone(), is_rollback: false }])
        {
            self.ledger.on_paid(QueueOffset(number), &named);
        }
    }

    /// The state after `event`; `None` if the event is impossible in this state.
    fn after(&self, event: Event) -> Option<World> {
        let mut world = self.clone();
        match event {
            Event::Send => world.send().then_some(())?,
            Event::End { decision, newest } => world.end(decision, newest, false)?,
            Event::RollbackOvertaken => world.end(Decision::Rollback, false, true)?,
            Event::Round { has_producer, sent } => world.round(has_producer, sent),
            Event::Refuse => world.refusing = true,
            Event::Save => {
                world.on_disk = world.log.len();
                world.saved = world.ledger.progress();
            }
            Event::Crash { lost } => world.crash(lost)?,
        }
        Some(world)
    }

    fn send(&mut self) -> bool {
        let sent = self.log.iter().filter(|record| matches!(record, Record::Half { first: None, .. })).count();
        if sent == SENDS_MAX {
            return false;
        }
        let offset = self.halves().count() as u64;
        self.write(vec![Record::Half { transaction: sent, offset, first: None, checks: 0 }]);
        true
    }

    /// Reads the new half messages into the ledger.
    fn follow(&mut self) {
        for (position, record) in self.log.iter().enumerate() {
            if let Record::Half { offset, first, checks, .. } = record
                && *offset >= self.ledger.next().0
            {
                self.ledger.on_half(half(*offset, position, *first, *checks));
            }
        }
        self.ledger.on_read_to(QueueOffset(self.halves().count() as u64));
    }

    fn end(&mut self, decision: Decision, newest: bool, is_overtaken: bool) -> Option<()> {
        let named = if newest { self.halves().next_back() } else { self.halves().next() };
        let (_, offset, transaction) = named?;
        let offset = QueueOffset(offset);
        self.follow();
        match self.ledger.on_end(&End { id: id(), offset, from_check: newest }, NOW) {
            Verdict::Decide(half) => {
                assert!(!self.has_ended(transaction), "a transaction that has ended is decided again");
                if is_overtaken {
                    self.send().then_some(())?;
                }
                let number = self.next_op();
                if decision == Decision::Rollback {
                    let named = self.ledger.rollback_op_of(half, offset);
                    assert_eq!(self.newest_among(&named), Some(transaction), "a rollback ends another send");
                    if self.write(vec![Record::Op { offset: number, named: named.clone(), is_rollback: true }]) {
                        self.ledger.on_rolled_back(half, &named, self.last(number));
                    }
                } else {
                    let op = Record::Op { offset: number, named: self.ledger.op_of(half), is_rollback: false };
                    if self.write(vec![Record::Committed { transaction }, op]) {
                        self.ledger.on_ended(half, decision, self.last(number));
                    }
                }
            }
            Verdict::Ended(decided) => self.check_ended(transaction, decided),
            other => panic!("{other:?} to {decision:?} about {offset:?}"),
        }
        Some(())
    }

    /// Checks a `Verdict::Ended` against the log. It may be wrong only for an old half message of an open transaction
    /// that has a newer one: a crash makes the ledger forget the old one.
    fn check_ended(&self, transaction: usize, decided: Option<Decision>) {
        let committed = matches!(self.ending(transaction), Some(Record::Committed { .. }));
        let given_up = self.records_after(transaction).iter().any(|record| matches!(record, Record::GivenUp));
        match decided {
            Some(Decision::Commit) => assert!(committed, "said to be committed"),
            Some(Decision::GivenUp) => assert!(given_up, "said to be given up"),
            Some(Decision::Rollback) => assert!(!committed && self.has_ended(transaction), "said to be rolled back"),
            None => {
                let halves = self.halves().count();
                assert!(self.has_ended(transaction) || halves > 1, "the only half of an open transaction is refused");
            }
        }
    }

    fn round(&mut self, has_producer: bool, sent: bool) {
        self.follow();
        self.store_missing_ops();
        if sent {
            self.send();
        }
        for due in self.ledger.due(QueueOffset(0)..self.ledger.next(), 100, &RULES, NOW) {
            let transaction = self.halves().find(|half| half.1 == due.half.0).map_or(0, |half| half.2);
            assert!(!self.has_ended(transaction), "somebody is asked about a transaction that has ended");
            match due.kind {
                DueKind::GiveUp => {
                    let number = self.next_op();
                    let op = Record::Op { offset: number, named: self.ledger.op_of(due.half), is_rollback: false };
                    if self.write(vec![Record::GivenUp, op]) {
                        self.ledger.on_ended(due.half, Decision::GivenUp, self.last(number));
                    }
                }
                DueKind::Ask if has_producer => {
                    let offset = self.halves().count() as u64;
                    let position = self.log.len();
                    let first = Some(self.ledger.send_of(due.half));
                    let checks = self.ledger.checks_of(due.half) + 1;
                    if self.write(vec![Record::Half { transaction, offset, first, checks }]) {
                        let position = PhysicalOffset(position as u64);
                        self.ledger.on_put_again(due.half, Place { offset: QueueOffset(offset), position }, true);
                    }
                }
                DueKind::Ask => {}
            }
        }
    }

    /// Drops the last `lost` records, and rebuilds the ledger from the rest. `None` if any of them is fsynced.
    fn crash(&mut self, lost: usize) -> Option<()> {
        if self.log.len() < self.on_disk + lost {
            return None;
        }
        self.log.truncate(self.log.len() - lost);
        self.refusing = false;
        let mut ledger = HalfLedger::new(self.saved, Canaries::default());
        for (position, record) in self.log.iter().enumerate() {
            match record {
                Record::Half { offset, first, checks, .. } if *offset >= self.saved.half.0 => {
                    ledger.on_half(half(*offset, position, *first, *checks));
                }
                Record::Op { offset, named, is_rollback } if *offset >= self.saved.op.0 => {
                    ledger.on_op(QueueOffset(*offset), named, *is_rollback, None)
                }
                _ => {}
            }
        }
        if let Some(Record::Committed { .. }) = self.log.last() {
            ledger.on_committed_before(Some(&id()), NOWHERE, PhysicalOffset(self.log.len() as u64 - 1));
        }
        self.ledger = ledger;
        self.follow();
        self.store_missing_ops();
        Some(())
    }

    /// Asserts the invariants that hold in every state.
    fn check(&self) {
        let mut committed = BTreeSet::new();
        for record in &self.log {
            if let Record::Committed { transaction } = record {
                assert!(committed.insert(transaction), "transaction {transaction} is committed twice");
            }
        }
        let mut read = self.clone();
        read.follow();
        let newest = self.halves().map(|half| half.2).max();
        let open = newest.is_some_and(|newest| !self.has_ended(newest));
        assert_eq!(read.ledger.is_open(&id()), open, "the account and the log disagree");
        let mut ledger = self.ledger.clone();
        let progress = ledger.progress();
        if let Some(newest) = newest.filter(|_| open) {
            let last = self.halves().rfind(|half| half.2 == newest).map_or(0, |half| half.1);
            assert!(progress.half.0 <= last, "progress passes a half message that is open");
        }
        assert!(progress.half >= self.saved.half || self.on_disk < self.log.len(), "progress goes back");
    }
}

/// A transaction's first commit or rollback is final, in every order of repeated sends,
/// decisions, back-checks, refused writes and crashes.
#[test]
fn whatever_happens_in_whatever_order_the_first_decision_stands() {
    let mut states = vec![(World::new(), Vec::new())];
    let mut known = BTreeSet::new();
    for _ in 0..DEPTH {
        let mut next = Vec::new();
        for (world, path) in &states {
            for event in EVENTS {
                let outcome = std::panic::catch_unwind(AssertUnwindSafe(|| {
                    let after = world.after(event)?;
                    after.check();
                    Some(after)
                }));
                let path: Vec<Event> = path.iter().copied().chain([event]).collect();
                match outcome {
                    Ok(Some(after)) if known.insert(format!("{after:?}")) => next.push((after, path)),
                    Ok(_) => {}
                    Err(_) => panic!("after {path:?}"),
                }
            }
        }
        states = next;
    }
    assert!(known.len() > 1_000, "{} states", known.len());
}
