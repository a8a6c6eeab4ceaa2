//! The ledger: a record of what each broker wrote to its commit log and when it became durable, as seen from the disk.
//!
//! The clients' history shows a missing fsync only if a power cut happens to hit. The ledger shows it at once:
//! [`watch`] intercepts a broker's disk calls. Whenever a file such as the checkpoint claims that data is durable, the
//! ledger compares that claim with what the device holds. The checkers in [`crate::inspect`] read the ledger after the
//! run.

mod activity;
mod closed;
mod owed;
mod tap;
#[cfg(test)]
mod tests;
mod topics;
mod vouched;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use metaq::config::broker::BrokerConfig;
use metaq::env::{Env, Millis};
use metaq::proto::message::properties;
use metaq::proto::message::record::{BLANK_SIZE, BodyCrc, MAGIC_AT, MAGIC_BLANK, Parsed, RecordView, parse};
use metaq::proto::message::seal;
use metaq::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC};
use parking_lot::{Mutex, MutexGuard};

pub(crate) use activity::Activity;
pub(crate) use owed::OWED;
pub(crate) use vouched::{NEEDLESS, SYNCED_IN_TIME, VOUCHED};

use crate::disk::{Drive, Observer, Present};
use crate::history::Message;
use crate::world::{NodeId, World};

/// The environment of a broker process that starts now. Its disk calls are recorded in the machine's [`Ledger`].
pub(crate) fn watch(world: &World, node: NodeId, config: &BrokerConfig) -> Env {
    let mut env = world.env(node);
    env.disk = tap::on(env.disk, world, node, config);
    env
}

/// A record of a commit log, or the filler at the end of a segment, which has no topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    pub position: u64,
    pub topic: String,
    pub queue_id: u32,
    pub offset: u64,
    /// The number by which the simulator identifies the message, from the first eight bytes of the body.
    pub message: Message,
    pub properties: String,
    pub store_time: Millis,
    /// The index in [`Ledger::processes`] of the process that wrote the record.
    pub process: usize,
    pub written_at: Duration,
    /// The machine's wall clock when the record was written.
    pub wall: Millis,
    /// When the record and all records before it were first seen on the device.
    pub durable_at: Option<Duration>,
    /// If this record is the copy that a broker wrote to deliver a delayed or timed message, or to move it forward in
    /// the log: the index in [`Ledger::records`] of the record that it was copied from.
    pub origin: Option<usize>,
    /// For the record of a delayed or timed message: whether the later copy, which delivers the message or moves it
    /// forward in the log, is durable.
    is_delivered: bool,
    is_entry_checked: bool,
    /// Whether the next record belongs to the same batch.
    is_continued: bool,
    /// Whether a fault has removed the record's segment file.
    has_lost_segment: bool,
    /// The path and the first log position of the record's segment.
    segment: Option<(Arc<Path>, u64)>,
    bytes: Vec<u8>,
}

impl Record {
    pub fn has_bytes_of(&self, other: &Record) -> bool {
        self.bytes == other.bytes
    }

    pub fn property(&self, name: &str) -> Option<&str> {
        properties::find(&self.properties, name)
    }

    pub fn number(&self, name: &str) -> Option<i64> {
        properties::find_number(&self.properties, name)
    }

    /// True if the record is in the system topic of the delay levels or of the timer.
    pub fn waits(&self) -> bool {
        self.topic == SCHEDULE_TOPIC || self.topic == TIMER_TOPIC
    }

    /// Whether retention may have deleted the record, by a clock that shows `now`.
    pub fn has_expired(&self, now: Millis, config: &BrokerConfig) -> bool {
        now.since(self.wall) > config.file_reserved_time * 3_600_000
    }

    pub fn end(&self) -> u64 {
        self.position + self.bytes.len() as u64
    }

    pub fn is_cached(&self, drive: &Drive) -> bool {
        let read = |(path, base): &(Arc<Path>, u64)| drive.peek_cached(path, self.position - base, self.bytes.len());
        self.segment.as_ref().and_then(read).is_some_and(|bytes| bytes == self.bytes)
    }

    /// True if a fault has removed the record's segment, and no repair has brought it back. The record then needs no
    /// consume queue entry.
    fn is_lost_with_segment(&self, drive: &Drive) -> bool {
        self.has_lost_segment && !self.is_cached(drive)
    }

    pub fn is_on_device(&self, drive: &Drive) -> bool {
        self.segment.as_ref().is_some_and(|(path, base)| drive.holds(path, self.position - base, &self.bytes))
    }
}

impl std::fmt::Display for Record {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Record { message, offset, topic, queue_id, position, .. } = self;
        match topic.is_empty() {
            true => write!(f, "the filler at log position {position}"),
            false => write!(f, "message {message} (offset {offset} of {topic}/{queue_id}, log position {position})"),
        }
    }
}

/// One broker process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Process {
    pub started_at: Duration,
    /// The process's settings; `None` once a request has changed any.
    pub config: Option<Arc<BrokerConfig>>,
    pub activity: Activity,
    /// The files other than segments that the process has written since it last began their fsync.
    pub unsynced_files: BTreeSet<Arc<Path>>,
}

/// The fields that a record shares with its copies: body checksum, born time, reconsume times and UNIQ_KEY.
type Identity = (u32, Millis, i32, String);

/// The commit log of one machine over a whole run.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// All records that were ever written, in the order of their writes.
    pub records: Vec<Record>,
    pub processes: Vec<Process>,
    pub topics: topics::SavedTopics,
    /// Whether the disk has ever faked an fsync or corrupted data. The disk may have been replaced since.
    pub is_doubted: bool,
    /// The records that the log holds now, each as its index in `records`.
    present: Present,
    /// The log positions of the records that are not yet durable.
    unsynced: BTreeSet<u64>,
    waiting: BTreeMap<Identity, Vec<usize>>,
    claims: vouched::Claims,
}

impl Ledger {
    /// The last record of the current log that ends at or before `position`.
    pub fn last_up_to(&self, position: u64) -> Option<&Record> {
        let before = self.present.range(..position).rev().map(|(_, index)| &self.records[*index]);
        before.take(2).find(|record| record.end() <= position)
    }

    /// True if a record before `position` has never reached the device. Recovery ends the log there.
    pub fn has_hole_before(&self, position: u64, drive: &Drive) -> bool {
        self.unsynced().any(|record| record.position < position && !record.is_on_device(drive))
    }

    /// True if the next recovery drops the record at `position`, because an earlier record never reached the device.
    /// Also true if the ledger no longer lists the record: the ledger forgets such records as soon as a broker starts,
    /// but that broker may die before its recovery has removed them from the disk.
    pub fn is_behind_hole(&self, position: u64, drive: &Drive) -> bool {
        !self.present.contains_key(&position) || self.has_hole_before(position, drive)
    }

    fn unsynced(&self) -> impl Iterator<Item = &Record> {
        self.unsynced.iter().map(|position| &self.records[self.present[position]])
    }

    /// Adds the records of a write at `position` to the ledger. `template` has the fields that they share.
    fn written(&mut self, drive: &Drive, mut position: u64, mut bytes: &[u8], template: &Record) {
        if self.present.range(position..).next().is_some() {
            self.forget_lost(drive);
        }
        while bytes.len() >= BLANK_SIZE {
            let is_filler = bytes[MAGIC_AT..BLANK_SIZE] == MAGIC_BLANK.to_be_bytes();
            let view = match parse(bytes, BodyCrc::Trust) {
                Ok(Parsed::Record(view)) if view.physical_offset().0 == position => Some(view),
                _ if is_filler => None,
                _ => return,
            };
            let (own, rest) = bytes.split_at(view.map_or(BLANK_SIZE, |view| view.bytes().len()));
            // Skip records that are already known: recovery writes the end of the log again.
            if !self.present.contains_key(&position) {
                self.enter(Record { position, bytes: own.to_vec(), ..template.clone() }, view);
            }
            position += own.len() as u64;
            bytes = if is_filler { &[] } else { rest };
        }
    }

    fn enter(&mut self, mut record: Record, view: Option<RecordView<'_>>) {
        if let Some(view) = view {
            record.topic = view.topic().into_owned();
            record.properties = view.properties().into_owned();
            record.queue_id = view.queue_id() as u32;
            record.offset = view.queue_offset().0;
            record.message = view.body().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
            record.store_time = view.store_timestamp();
            record.is_continued = seal::is_continued(&view);
            if record.property(properties::REAL_TOPIC).is_some() {
                let key = record.property(properties::UNIQ_KEY).unwrap_or_default().to_owned();
                let identity = (view.body_crc(), view.born_timestamp(), view.reconsume_times(), key);
                record.origin = self.origin_of(&record, &identity);
                if record.waits() {
                    self.waiting.entry(identity).or_default().push(self.records.len());
                }
            }
        }
        self.present.insert(record.position, self.records.len());
        self.unsynced.insert(record.position);
        self.records.push(record);
    }

    /// Given the record `copy`, which may deliver a delayed or timed message or move it forward in the log, returns the
    /// index of the record that it was copied from. `None` if there is none, or if several records could be the
    /// original.
    fn origin_of(&self, copy: &Record, identity: &Identity) -> Option<usize> {
        let is_moved = copy.topic == TIMER_TOPIC && copy.property(properties::TIMER_ROLL_TIMES).is_some();
        let fits = |index: &usize| {
            let origin = &self.records[*index];
            self.present.get(&origin.position) == Some(index)
                && (is_moved || origin.property(properties::REAL_TOPIC) == Some(&copy.topic))
        };
        let candidates = self.waiting.get(identity)?.iter().copied().filter(fits);
        let (timed, delayed): (Vec<usize>, Vec<usize>) =
            candidates.partition(|index| self.records[*index].topic == TIMER_TOPIC);
        let number = copy.number(properties::TIMER_QUEUE_OFFSET);
        let timed = timed.into_iter().find(|index| Some(self.records[*index].offset as i64) == number);
        timed.or(delayed.first().copied().filter(|_| delayed.len() == 1))
    }

    /// Notes which records have reached the device. A record after a gap is not durable, because recovery stops at the
    /// gap. Nor is a part of a batch, which recovery truncates.
    fn synced(&mut self, drive: &Drive, now: Duration) {
        while let Some(index) = self.unsynced.first().map(|position| self.present[position]) {
            if !self.unsynced().take_while(|record| record.is_on_device(drive)).any(|record| !record.is_continued) {
                return;
            }
            self.unsynced.pop_first();
            self.records[index].durable_at = Some(now);
            if let Some(origin) = self.records[index].origin {
                self.records[origin].is_delivered = true;
            }
        }
    }

    /// Forgets the records at the end of the log that a crash or a truncation has removed.
    fn forget_lost(&mut self, drive: &Drive) {
        let mut lost_from = None;
        for record in self.present.values().rev().map(|index| &self.records[*index]) {
            if !record.is_cached(drive) {
                lost_from = Some(record.position);
            } else if record.durable_at.is_some() {
                break;
            }
        }
        if let Some(position) = lost_from {
            self.forget(position..u64::MAX);
        }
    }

    fn forget(&mut self, positions: std::ops::Range<u64>) {
        self.present.retain(|position, _| !positions.contains(position));
        self.unsynced.retain(|position| !positions.contains(position));
    }
}

/// A drive's [`Ledger`], as its observer.
#[derive(Default)]
struct Shared(Mutex<Ledger>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock()
    }
}

impl Observer for Shared {
    fn present(&self) -> Present {
        self.lock().present.clone()
    }

    fn has_hole_before(&self, position: u64, drive: &Drive) -> bool {
        self.lock().has_hole_before(position, drive)
    }

    fn on_restored(&self, log: Present, now: Duration) {
        let mut ledger = self.lock();
        for index in log.values() {
            ledger.records[*index].durable_at.get_or_insert(now);
        }
        ledger.present = log;
        ledger.unsynced.clear();
    }

    fn on_file_lost(&self, path: &Path) {
        for record in &mut self.lock().records {
            record.has_lost_segment |= record.segment.as_ref().is_some_and(|(segment, _)| **segment == *path);
        }
    }
}

impl Drive {
    /// The record of what brokers wrote to the commit log on this machine.
    pub(crate) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.observer::<Shared>().lock()
    }
}
