//! Counts each topic's messages that are accepted but in none of its queues: delayed, timed and half messages.
//!
//! The log is read when a report asks, and each delayed or timed record only once. So the counts cost senders nothing,
//! and a report's cost does not grow with the number of topics.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;

use super::records::Record;
use super::waiting::{TIMER_LEVEL, beginnings, queue_of};
use crate::actors::broker::transaction_checker::HalfMessages;
use crate::broker::BrokerError;
use crate::broker::admin::waiting::DueCounts;
use crate::env::Millis;
use crate::ops::admin::filtered::entries;
use crate::ops::admin::group_report::GroupReporter;
use crate::proto::PhysicalOffset;
use crate::proto::body::reports::Waiting;
use crate::proto::message::properties::{
    TIMER_DEL_UNIQKEY, TIMER_QUEUE_OFFSET, TIMER_ROLL_TIMES, TRANSACTION_PREPARED_QUEUE_OFFSET,
};
use crate::proto::message::system::TRANS_HALF_TOPIC;
use crate::store::{ConsumeQueue, QueueEntry, Store};

/// The most bytes that one report reads. The next report continues where it stopped.
const READ_BYTES_MAX: usize = 64 << 20;
/// What each record is charged besides its size.
const RECORD_BYTES: usize = 256;
const ENTRIES_AT_ONCE: u64 = 1024;

/// The log position at which each deleted topic was last deleted.
pub(crate) type Deletions = BTreeMap<Arc<str>, PhysicalOffset>;

/// The counts of one report.
#[derive(Default)]
pub(crate) struct WaitingByTopic {
    topics: BTreeMap<String, Waiting>,
    is_cut: bool,
}

impl WaitingByTopic {
    pub(crate) fn of(&self, topic: &str) -> Waiting {
        Waiting { is_cut: self.is_cut, ..self.topics.get(topic).copied().unwrap_or_default() }
    }
}

#[derive(Default)]
pub(crate) struct WaitingCounter(Mutex<Option<Scan>>);

impl WaitingCounter {
    /// Reads the disk.
    pub(crate) fn count(
        &self,
        parts: GroupReporter<'_>,
        halves: &HalfMessages,
        deletions: &Deletions,
    ) -> Result<WaitingByTopic, BrokerError> {
        let mut reader = Reader { store: &parts.log.store, deletions, room: READ_BYTES_MAX };
        let mut all = WaitingByTopic::default();
        // Only a master knows which transactions are open.
        if parts.tables.is_master() {
            add_halves(&mut all, &mut reader, halves);
        }

        let mut kept = self.0.lock();
        let beginnings = beginnings(parts)?;
        let mut scan =
            kept.take().filter(|scan| scan.can_go_on(parts, &beginnings)).unwrap_or_else(|| Scan::new(parts));
        let mut outcome = scan.go_on(&mut reader, &beginnings, parts.node.wall());
        if outcome == Outcome::Void {
            scan = Scan::new(parts);
            outcome = scan.go_on(&mut reader, &beginnings, parts.node.wall());
        }
        all.is_cut |= outcome != Outcome::Complete;
        for (topic, delayed, next_due) in scan.counts.topics() {
            let waiting = all.topics.entry(topic.to_owned()).or_default();
            waiting.delayed = delayed;
            waiting.next_due = Some(next_due.0);
        }
        *kept = (outcome != Outcome::Void).then_some(scan);
        Ok(all)
    }
}

/// Adds the transactions that the checker has as open, and the half messages that it has not read yet.
fn add_halves(all: &mut WaitingByTopic, reader: &mut Reader<'_>, halves: &HalfMessages) {
    let Some(queue) = reader.store.queue(TRANS_HALF_TOPIC, 0) else { return };
    let (open, unread) = halves.by_topic();
    for (topic, count) in open {
        all.topics.entry(topic.to_string()).or_default().half = count as i64;
    }
    let end = queue.max().0;
    let stopped_at = reader.each(&queue, unread.0.max(queue.min().0)..end, |record, _| {
        // A back-check writes a copy of a half message that is already counted.
        if record.property(TRANSACTION_PREPARED_QUEUE_OFFSET).is_none() {
            all.topics.entry(record.destination().to_owned()).or_default().half += 1;
        }
        true
    });
    all.is_cut |= stopped_at < end;
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Complete,
    /// Records are left for a later report.
    Cut,
    /// Retention has moved a message from its delay level to the timer, so it would count twice.
    Void,
}

/// A pass over the delay levels and the timer, which each report continues.
struct Scan {
    epoch: Option<i32>,
    /// The end of the log when the scan began.
    began_at: PhysicalOffset,
    /// The time of the last report. Messages that were due by then are forgotten.
    now: Millis,
    /// The offsets that were read, by delay level.
    read: BTreeMap<i32, Range<u64>>,
    counts: DueCounts,
}

impl Scan {
    fn new(parts: GroupReporter<'_>) -> Scan {
        Scan {
            epoch: parts.node.member().map(|it| it.standing().epoch()),
            began_at: parts.log.store.end(),
            now: parts.node.wall(),
            read: BTreeMap::new(),
            counts: DueCounts::default(),
        }
    }

    /// Not after an election, a truncation or a step back of the clock, nor if timer records would be left out.
    fn can_go_on(&self, parts: GroupReporter<'_>, beginnings: &[(i32, u64)]) -> bool {
        let fits = |(level, first): &(i32, u64)| {
            let Some((read, queue)) = self.read.get(level).zip(queue_of(&parts.log.store, *level)) else { return true };
            read.end <= queue.max().0 && (*level != TIMER_LEVEL || read.end >= queue.min().0.max(*first))
        };
        self.epoch == parts.node.member().map(|it| it.standing().epoch())
            && self.now <= parts.node.wall()
            && beginnings.iter().all(fits)
    }

    fn go_on(&mut self, reader: &mut Reader<'_>, beginnings: &[(i32, u64)], now: Millis) -> Outcome {
        self.now = now;
        self.counts.expire(now, |topic| reader.deleted_at(topic));
        let mut outcome = Outcome::Complete;
        for &(level, first) in beginnings {
            let Some(queue) = queue_of(reader.store, level) else { continue };
            let end = queue.max().0;
            let first = first.max(queue.min().0).min(end);
            let read = self.read.get(&level).cloned().unwrap_or(first..first);
            let mut is_void = false;
            let stopped_at = reader.each(&queue, read.end.max(first)..end, |record, entry| {
                is_void = self.has_left_its_level(record);
                if is_void || self.counts.is_full() {
                    return false;
                }
                self.add(record, entry, read.start);
                true
            });
            if is_void {
                return Outcome::Void;
            }
            if stopped_at < end {
                outcome = Outcome::Cut;
            }
            self.read.insert(level, read.start..stopped_at);
        }
        outcome
    }

    /// Whether retention has moved this message from a delay level to the timer since the scan began.
    fn has_left_its_level(&self, record: &Record) -> bool {
        record.position >= self.began_at
            && record.timer_due().is_some()
            && record.property(TIMER_ROLL_TIMES).is_some()
            && record.property(TIMER_QUEUE_OFFSET).is_none()
    }

    /// `first_read` is the offset at which the scan began in the record's queue.
    fn add(&mut self, record: &Record, entry: &QueueEntry, first_read: u64) {
        let due = record.timer_due().unwrap_or(Millis(entry.tags_code));
        // The timer writes a message that has long to wait again, and the copy names the offset of its original.
        let is_copy = record.timer_due().is_some() && record.property(TIMER_ROLL_TIMES).is_some();
        let original = record.property(TIMER_QUEUE_OFFSET).and_then(|offset| offset.parse::<u64>().ok());
        if due <= self.now || is_copy && original.is_some_and(|original| original >= first_read) {
            return;
        }
        match record.property(TIMER_DEL_UNIQKEY) {
            Some(name) => self.counts.on_recall(record.destination(), name, due, record.position),
            None => self.counts.on_message(record.destination(), due, record.position),
        }
    }
}

/// Reads records within the budget of one report.
struct Reader<'a> {
    store: &'a Store,
    deletions: &'a Deletions,
    room: usize,
}

impl Reader<'_> {
    fn deleted_at(&self, topic: &str) -> PhysicalOffset {
        self.deletions.get(topic).copied().unwrap_or_default()
    }

    /// Gives `take` each record that belongs to no deleted topic, until it refuses one. Returns the first offset that
    /// is still to be read.
    fn each(
        &mut self,
        queue: &ConsumeQueue,
        offsets: Range<u64>,
        mut take: impl FnMut(&Record, &QueueEntry) -> bool,
    ) -> u64 {
        let mut next = offsets.start;
        loop {
            let chunk = entries(self.store, queue, next..offsets.end.min(next + ENTRIES_AT_ONCE));
            if chunk.is_empty() {
                return next;
            }
            for (offset, entry) in chunk {
                if self.room == 0 {
                    return next;
                }
                self.room = self.room.saturating_sub(entry.size as usize + RECORD_BYTES);
                let record = Record::at(self.store, entry.physical);
                let record = record.filter(|it| it.position >= self.deleted_at(it.destination()));
                if record.is_some_and(|record| !take(&record, &entry)) {
                    return next;
                }
                next = offset.0 + 1;
            }
        }
    }
}
