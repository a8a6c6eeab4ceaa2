//! The timer with a commit log of a few records: every interleaving of up to eight events.

use std::collections::{BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;

use super::accept::DueSecond;
use super::machine::{Timer, TimerDue};
use crate::broker::delay::Now;
use crate::env::{Canaries, Millis};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::{Pending, PendingKind, UNIT_SIZE, Unit, UnitLog, UnitPosition};

/// A timer log in memory, with files of three units.
#[derive(Clone, Debug, Default)]
struct MemoryLog {
    begin: usize,
    units: Vec<Unit>,
}

const FILE_UNITS: usize = 3;

impl UnitLog for MemoryLog {
    fn begin(&self) -> UnitPosition {
        UnitPosition((self.begin * UNIT_SIZE) as u64)
    }

    fn end(&self) -> UnitPosition {
        UnitPosition((self.units.len() * UNIT_SIZE) as u64)
    }

    fn file_size(&self) -> u64 {
        (FILE_UNITS * UNIT_SIZE) as u64
    }

    fn read(&mut self, at: UnitPosition) -> io::Result<Option<Unit>> {
        let at = at.0 as usize / UNIT_SIZE;
        Ok(self.units.get(at).copied().filter(|_| at >= self.begin))
    }

    fn walk(&mut self, visit: &mut dyn FnMut(UnitPosition, &Unit) -> io::Result<bool>) -> io::Result<()> {
        for (at, unit) in self.units.iter().enumerate().skip(self.begin) {
            if !visit(UnitPosition((at * UNIT_SIZE) as u64), unit)? {
                break;
            }
        }
        Ok(())
    }

    fn append(&mut self, unit: &Unit) -> UnitPosition {
        let at = self.end();
        self.units.push(*unit);
        at
    }

    fn write(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn delete_first_file(&mut self) -> io::Result<()> {
        assert!(self.begin + FILE_UNITS <= self.units.len(), "the last file stays");
        self.begin += FILE_UNITS;
        Ok(())
    }
}

/// A record of the commit log; its position is its index.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Record {
    /// A record of the timer topic: message `name` is due at `due`, or is recalled.
    Timed { name: u32, due: i64, recalls: bool, copy_of: Option<u64> },
    /// The delivered copy of a timed message.
    Copy { name: u32, copy_of: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    SendSoon,
    SendFar,
    RecallLast,
    Tick,
    Round,
    RoundWithFailure,
    Flush,
    Trim,
    Crash,
    /// A power cut that keeps this many quarters of the timer log.
    PowerCut(usize),
}

const EVENTS: [Event; 12] = [
    Event::SendSoon,
    Event::SendFar,
    Event::RecallLast,
    Event::Tick,
    Event::Round,
    Event::RoundWithFailure,
    Event::Flush,
    Event::Trim,
    Event::Crash,
    Event::PowerCut(0),
    Event::PowerCut(2),
    Event::PowerCut(4),
];

/// The roll window in seconds: a record with a later due time is rewritten.
const WINDOW: i64 = 2;

#[derive(Clone)]
struct World {
    log: Vec<Record>,
    flushed: usize,
    now: i64,
    timer: Timer<MemoryLog>,
    sent: u32,
    recalled: BTreeSet<u32>,
    crashes: usize,
    history: Vec<Event>,
}

impl World {
    fn new() -> World {
        let timer = Timer::open(MemoryLog::default(), Canaries::default()).unwrap();
        let recalled = BTreeSet::new();
        World { log: Vec::new(), flushed: 0, now: 100, timer, sent: 0, recalled, crashes: 0, history: Vec::new() }
    }

    /// The log positions of the timer topic's records, in offset order.
    fn timed(&self) -> Vec<usize> {
        (0..self.log.len()).filter(|at| matches!(self.log[*at], Record::Timed { .. })).collect()
    }

    fn end(&self) -> PhysicalOffset {
        PhysicalOffset(self.log.len() as u64)
    }

    fn time(&self) -> Now {
        Now { wall: Millis(self.now * 1000), monotonic: Millis(self.now * 1000) }
    }

    fn pending(&self, number: u64) -> Pending {
        let at = self.timed()[number as usize];
        let Record::Timed { due, recalls, .. } = self.log[at] else { panic!("a timed record") };
        let (second, kind) = match (due - self.now >= WINDOW, recalls) {
            (true, _) => (self.now + WINDOW / 2, PendingKind::Roll),
            (false, true) => (due, PendingKind::Recall),
            (false, false) => (due, PendingKind::Deliver),
        };
        let record = PhysicalOffset(at as u64);
        let number = QueueOffset(number);
        Pending { kind, second, previous: None, record, size: 1, number }
    }

    fn take_in(&mut self) {
        while (self.timer.next().0 as usize) < self.timed().len() {
            let pending = self.pending(self.timer.next().0);
            self.timer.take_in(pending);
        }
    }

    /// Delivers the due records, in batches of two. With `fails`, the delivery of the first record fails.
    fn round(&mut self, mut fails: bool) {
        for _ in 0..4 {
            self.take_in();
            let mut due = Vec::new();
            let now = self.time();
            self.timer.due(now, self.end(), 2, &mut due).unwrap();
            while let Some((second, units)) = self.timer.unread_recalls() {
                let names = units.iter().map(|unit| match self.log[unit.record.0 as usize] {
                    Record::Timed { name, .. } => name.to_string(),
                    Record::Copy { .. } => panic!("a copy is in no slot"),
                });
                self.timer.on_recalls(second, names.map(|name| (name, QueueOffset(0))).collect());
                self.timer.due(now, self.end(), 2, &mut due).unwrap();
            }
            if due.is_empty() {
                break;
            }
            self.copy(&due, &mut fails, false);
        }
        self.settle();
    }

    fn copy(&mut self, due: &[TimerDue], fails: &mut bool, trims: bool) {
        for due in due {
            if std::mem::take(fails) {
                self.timer.on_failed(due, self.time());
                continue;
            }
            let Record::Timed { name, due: second, recalls, .. } = self.log[due.pending.record.0 as usize] else {
                panic!("a copy is in no slot")
            };
            let copy_of = due.pending.number.0;
            if trims || due.pending.kind == PendingKind::Roll {
                self.log.push(Record::Timed { name, due: second, recalls, copy_of: Some(copy_of) });
            } else if self.timer.recalled(due.pending.second).is_some_and(|names| names.contains_key(&name.to_string()))
            {
                self.timer.on_done(due, None);
                continue;
            } else {
                assert!(self.now >= second, "early: {:?}", self.history);
                self.log.push(Record::Copy { name, copy_of });
            }
            self.timer.on_done(due, Some(self.end()));
        }
    }

    fn settle(&mut self) {
        let flushed = PhysicalOffset(self.flushed as u64);
        let end = self.end();
        self.timer.settle(flushed, end).unwrap();
        self.timer.delete_files().unwrap();
    }

    /// Reopens the timer with what a crash left of its log, as the actor does.
    fn reopen(&mut self, mut log: MemoryLog) {
        let timed = self.timed();
        let end = self.end();
        let next = QueueOffset(timed.len() as u64);
        let foreign = log.units.iter().skip(log.begin).position(|unit| unit.is_ahead_of(end, next));
        if let Some(foreign) = foreign {
            log.units.truncate(log.begin + foreign);
        }
        self.timer = Timer::open(log, Canaries::default()).unwrap();
        let from = self.timer.scan_from().0 as usize;
        let copies = self.log.iter().skip(from).filter_map(|record| match record {
            Record::Timed { copy_of, .. } => *copy_of,
            Record::Copy { copy_of, .. } => Some(*copy_of),
        });
        self.timer.adopt_copies(&copies.collect(), end).unwrap();
    }

    /// The state after `event`; `None` if the event is impossible or exceeds the test's bounds.
    fn after(&self, event: Event) -> Option<World> {
        let mut world = self.clone();
        world.history.push(event);
        match event {
            Event::SendSoon | Event::SendFar => {
                let due = self.now + if event == Event::SendSoon { 1 } else { 3 };
                world.log.push(Record::Timed { name: self.sent, due, recalls: false, copy_of: None });
                world.sent += 1;
                (world.sent <= 2).then_some(world)
            }
            Event::RecallLast => {
                let name = self.sent.checked_sub(1).filter(|name| !self.recalled.contains(name))?;
                let due = self.log.iter().find_map(|record| match record {
                    Record::Timed { name: found, due, .. } if *found == name => Some(*due),
                    _ => None,
                })?;
                world.log.push(Record::Timed { name, due, recalls: true, copy_of: None });
                world.recalled.insert(name);
                (self.now < due).then_some(world)
            }
            Event::Tick => {
                world.now += 1;
                (world.now <= 104 && self.sent > 0).then_some(world)
            }
            Event::Round | Event::RoundWithFailure => {
                world.round(event == Event::RoundWithFailure);
                Some(world)
            }
            Event::Flush => {
                world.flushed = world.log.len();
                world.settle();
                Some(world)
            }
            Event::Trim => {
                world.take_in();
                world.trim();
                Some(world)
            }
            Event::Crash => {
                world.reopen(self.timer.clone().log().clone());
                world.crashes += 1;
                (world.crashes <= 2).then_some(world)
            }
            Event::PowerCut(quarters) => {
                world.log.truncate(self.flushed);
                let mut log = self.timer.clone().log().clone();
                let left = log.units.len() - log.begin;
                log.units.truncate(log.begin + left * quarters / 4);
                world.reopen(log);
                world.crashes += 1;
                (world.crashes <= 2).then_some(world)
            }
        }
    }

    fn trim(&mut self) {
        self.timer.start_trim(self.end(), self.end(), self.end()).unwrap();
        let mut due = Vec::new();
        self.timer.due_for_trim(self.time().monotonic, 8, &mut due);
        self.copy(&due, &mut false, true);
        self.settle();
    }

    /// Asserts that no message was delivered more than once.
    fn check(&self) {
        for name in 0..self.sent {
            let copies = self.copies(name);
            assert!(copies <= 1, "{copies} copies of {name} after {:?}\n{:?}", self.history, self.log);
        }
    }

    fn copies(&self, name: u32) -> usize {
        self.log.iter().filter(|record| matches!(record, Record::Copy { name: found, .. } if *found == name)).count()
    }

    /// Runs on without faults, and asserts that every surviving message is delivered unless it was recalled in time.
    fn finish(mut self) {
        for _ in 0..9 {
            self.flushed = self.log.len();
            self.settle();
            self.now += 1;
            self.round(false);
        }
        self.flushed = self.log.len();
        self.settle();
        self.check();
        for name in 0..self.sent {
            let kept = |recalls: bool| {
                self.log.iter().any(|record| {
                    matches!(record, Record::Timed { name: found, recalls: r, .. } if *found == name && *r == recalls)
                })
            };
            let copies = self.copies(name);
            if kept(true) {
                assert_eq!(copies, 0, "{name} was taken back, after {:?}\n{:?}", self.history, self.log);
            } else if kept(false) {
                assert_eq!(copies, 1, "{name} is missing after {:?}\n{:?}", self.history, self.log);
            }
        }
        assert_eq!(self.timer.pending(), 0, "all is done after {:?}", self.history);
    }

    fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (&self.log, self.flushed, self.now, self.sent, self.crashes).hash(&mut hasher);
        let timer = &self.timer;
        (timer.log.begin, timer.next(), &timer.copied).hash(&mut hasher);
        timer.log.units.iter().for_each(|unit| unit.encode().hash(&mut hasher));
        if timer.is_busy() {
            format!("{:?}{:?}", timer.draining, timer.trim).hash(&mut hasher);
        }
        hasher.finish()
    }
}

#[test]
fn every_interleaving_of_events_is_legal() {
    explore(7, 5_000);
}

#[test]
#[ignore = "long tier"]
fn every_interleaving_of_eight_events_is_legal() {
    explore(8, 20_000);
}

/// Explores all interleavings of up to `depth` events: sends, sends due so late that they must be rewritten, recalls,
/// delivery passes with and without failures, fsyncs, rewrites for retention, crashes, and power cuts that keep any
/// prefix of the timer log. No message may be delivered early, twice or never.
fn explore(depth: usize, states_min: usize) {
    let mut layer = vec![World::new()];
    let mut seen = HashSet::new();
    for _ in 0..depth {
        let mut next = Vec::new();
        for world in &layer {
            for event in EVENTS {
                let Some(after) = world.after(event) else { continue };
                if seen.insert(after.fingerprint()) {
                    after.check();
                    after.clone().finish();
                    next.push(after);
                }
            }
        }
        layer = next;
    }
    assert!(seen.len() > states_min, "only {} states", seen.len());
}

#[test]
fn a_crash_within_a_second_repeats_and_loses_no_delivery() {
    let mut world = World::new();
    world.sent = 3;
    for name in 0..world.sent {
        world.log.push(Record::Timed { name, due: world.now, recalls: false, copy_of: None });
    }
    world.take_in();
    let mut due = Vec::new();
    world.timer.due(world.time(), world.end(), 3, &mut due).unwrap();
    // The second append fails, so the timer log can record only the first delivery.
    world.copy(&due[..1], &mut false, false);
    world.copy(&due[1..], &mut true, false);
    assert_eq!([0, 1, 2].map(|name| world.copies(name)), [1, 0, 1]);

    let flushed = world.after(Event::Flush).unwrap();
    flushed.after(Event::Crash).unwrap().finish();
    flushed.finish();
}

/// A second's oldest messages are delivered first, and only a part of them is in memory at a time.
#[test]
fn one_second_with_very_many_messages_is_delivered_in_order() {
    let count = 40_000_u64;
    let mut timer = Timer::open(MemoryLog::default(), Canaries::default()).unwrap();
    for number in 0..count {
        let record = PhysicalOffset(number);
        let number = QueueOffset(number);
        let kind = PendingKind::Deliver;
        timer.take_in(Pending { kind, second: 5, previous: None, record, size: 1, number });
    }
    let now = Now { wall: DueSecond(5).begins(), monotonic: Millis(0) };
    let mut came = Vec::new();
    loop {
        let mut due = Vec::new();
        timer.due(now, PhysicalOffset(count), 1000, &mut due).unwrap();
        if due.is_empty() {
            break;
        }
        for due in due {
            came.push(due.pending.number.0);
            timer.on_done(&due, Some(PhysicalOffset(count)));
        }
        timer.settle(PhysicalOffset(count), PhysicalOffset(count)).unwrap();
    }
    assert!(came.iter().copied().eq(0..count));
    assert_eq!(timer.pending(), 0);
    let early = Now { wall: Millis(4_999), ..now };
    assert_eq!(timer.wake_at(early), None);
}
