//! Detects corrupt records, and keeps readers from them until they are repaired or given up.
//!
//! A record's checksum is verified when it may come from the device: if it predates this process, or is too old for the
//! page cache. [`Store::scrub`] also scans the log gradually. A corrupt record is never delivered. If repair is enabled
//! ([`Store::on_damage`]), readers wait until the record is restored from another broker's log, and skip it only if no
//! broker has it.
//!
//! A record's [seal](crate::proto::message::seal) covers all of its bytes. Without one, only the body has a checksum.
//! Size, position, topic, queue id and queue offset are also compared with the consume queue.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, MutexGuard};

use super::consume_queue::{CQ_UNIT_SIZE, ConsumeQueue};
use super::derive;
use super::error::StoreError;
use super::handle::Store;
use super::recovery::Scanner;
use crate::env::{Canary, Millis};
use crate::proto::PhysicalOffset;
use crate::proto::message::parse;
use crate::proto::message::record::{BodyCrc, Parsed, RecordView};

/// The most corrupt records that are tracked at once. Readers skip further ones until some of these are repaired.
const KNOWN_MAX: usize = 1_024;
/// How long to wait before retrying the repair of a record that no replica had, in milliseconds.
const REPAIR_RETRY_MS: u64 = 60_000;

/// The corrupt records that have been found, by log position, and the callback that triggers their repair.
#[derive(Default)]
pub(crate) struct CorruptRecords {
    records: Mutex<BTreeMap<u64, State>>,
    on_corruption: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// A repair from another replica is pending, and readers wait for it.
    Repairing,
    /// The repair is being retried after no replica had the record. Readers do not wait for it.
    Retrying,
    /// No replica had the record at this monotonic time.
    Lost(Millis),
}

impl CorruptRecords {
    fn records(&self) -> MutexGuard<'_, BTreeMap<u64, State>> {
        self.records.lock()
    }
}

impl Store {
    /// Registers a callback that runs when a corrupt record needs repair. [`Store::damaged`] lists those records. Only
    /// the first call has an effect.
    pub fn on_damage(&self, on_corruption: impl Fn() + Send + Sync + 'static) {
        let _ = self.corrupt_records.on_corruption.set(Box::new(on_corruption));
    }

    /// The positions of the corrupt records that are to be fetched from another replica.
    pub fn damaged(&self) -> Vec<PhysicalOffset> {
        let records = self.corrupt_records.records();
        let wanted = records.iter().filter(|(_, state)| matches!(state, State::Repairing | State::Retrying));
        wanted.map(|(at, _)| PhysicalOffset(*at)).collect()
    }

    /// How many corrupt records readers skip, because no replica had them.
    pub(crate) fn lost_records(&self) -> usize {
        self.corrupt_records.records().range(self.log.min()..).filter(|(_, state)| **state != State::Repairing).count()
    }

    /// Marks the corrupt record at `at` as lost, because no replica has it. Readers then skip it.
    pub fn give_up_record(&self, at: PhysicalOffset) {
        let now = self.monotonic();
        if let Some(state) = self.corrupt_records.records().get_mut(&at.0) {
            *state = State::Lost(now);
        }
    }

    /// Overwrites the corrupt record at `at` with another broker's copy. Returns `false` if `bytes` are not that
    /// record.
    pub async fn mend(&self, at: PhysicalOffset, bytes: &[u8]) -> Result<bool, StoreError> {
        let failed = StoreError::io("repair a corrupt record");
        let segments = self.log.segments();
        let Some(segment) = segments.find(at.0).cloned() else { return Ok(false) };
        let end = at.0 + bytes.len() as u64;
        let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::VerifyRecord) else { return Ok(false) };
        let is_record = record.physical_offset() == at && record.bytes().len() == bytes.len();
        if !is_record || end > segment.end().min(self.log.end()) {
            return Ok(false);
        }
        // Bytes that would overlap the next valid record cannot be the original record.
        if Scanner::new(&segments).next_record(at.0).map_err(failed)? < end {
            return Ok(false);
        }
        let failed = StoreError::io_at("repair a corrupt record", segment.path());
        let file = segment.file().map_err(StoreError::io("open the segment of a corrupt record"))?;
        file.write_at(at.0 - segment.base(), bytes).map_err(failed)?;
        file.sync().await.map_err(StoreError::io_at("fsync a repaired record", segment.path()))?;
        if at >= self.deleted_at(&record.topic()).await {
            self.restore_queue_entry(&record).map_err(StoreError::io("add a repaired record to its consume queue"))?;
        }
        self.corrupt_records.records().remove(&at.0);
        Ok(true)
    }

    /// Restores the consume queue entry of a repaired record. Recovery replaces the entry of an unreadable record with
    /// a filler, or raises the queue's minimum past it if it was the first.
    fn restore_queue_entry(&self, record: &RecordView<'_>) -> io::Result<()> {
        let number = record.queue_offset();
        let at = number.0.saturating_mul(CQ_UNIT_SIZE as u64);
        let has_place = |queue: &Arc<ConsumeQueue>| {
            number < queue.stored_end() && queue.first_file().is_some_and(|first| first <= at)
        };
        let queue = self.queue(&record.topic(), record.queue_id() as u32).filter(has_place);
        let entry = derive::entry_of(record, record.physical_offset(), &self.options.delay_levels);
        let (Some(queue), Some(entry)) = (queue, entry) else { return Ok(()) };
        match queue.entry(&self.files, number.0)? {
            Some(there) if there.is_filler() => self.files.write(&queue, at, &entry.encode())?,
            Some(there) if there.physical == entry.physical => {}
            _ => return Ok(()),
        }
        if number < queue.min() {
            queue.lower_min(number.0);
            self.queues_changed.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Verifies about `most` bytes of the log from `from` on, and reports corrupt records for repair. Returns the
    /// position for the next call. At the log's end, scrubbing wraps around to the start.
    pub fn scrub(&self, from: PhysicalOffset, most: u64) -> Result<PhysicalOffset, StoreError> {
        let failed = StoreError::io("read the commit log");
        let segments = self.log.segments();
        let min = self.log.min();
        let end = self.log.flushed().min(self.log.confirmed());
        let mut at = if from.0 < min || from.0 >= end { min } else { from.0 };
        let stop = end.min(at.saturating_add(most));
        let mut scanner = Scanner::new(&segments).for_bytes(stop.saturating_sub(at));
        while at < stop {
            at = match scanner.behind(at).and_then(|behind| match behind {
                Some(behind) => Ok(behind),
                None => {
                    crate::sometimes!("scrubbing found a corrupt record");
                    self.report_corruption(PhysicalOffset(at));
                    scanner.next_record(at)
                }
            }) {
                Ok(next) => next,
                Err(error) => return Err(failed(error)),
            };
        }
        Ok(PhysicalOffset(at))
    }

    /// Reports corruption unless a valid record or an end-of-segment marker begins at `at`, which must be a record
    /// boundary.
    pub fn look_at(&self, at: PhysicalOffset) {
        let segments = self.log.segments();
        if at.0 >= self.log.min()
            && at.0 < self.log.end()
            && let Ok(None) = Scanner::new(&segments).behind(at.0)
        {
            self.report_corruption(at);
        }
    }

    /// Reports the record at `at` as corrupt, and requests its repair. Returns whether readers should wait for the
    /// repair.
    pub(crate) fn report_corruption(&self, at: PhysicalOffset) -> bool {
        let Some(on_corruption) =
            self.corrupt_records.on_corruption.get().filter(|_| !self.env.canary(Canary::DamageSkipped))
        else {
            return false;
        };
        let now = self.monotonic();
        let mut records = self.corrupt_records.records();
        let wants = match records.get(&at.0) {
            Some(State::Repairing) => return true,
            Some(State::Retrying) => return false,
            Some(State::Lost(since)) => now.since(*since) >= REPAIR_RETRY_MS,
            None => records.len() < KNOWN_MAX,
        };
        if !wants {
            return false;
        }
        let was_lost = records.contains_key(&at.0);
        crate::sometimes!(was_lost, "a lost record was asked for again");
        records.insert(at.0, if was_lost { State::Retrying } else { State::Repairing });
        drop(records);
        on_corruption();
        // Readers wait only for the first repair attempt.
        !was_lost
    }

    /// Whether the record at `at` is known to be corrupt, and readers should wait for it.
    pub(crate) fn awaits_repair(&self, at: PhysicalOffset) -> bool {
        self.corrupt_records.records().get(&at.0) == Some(&State::Repairing)
    }

    /// Whether the checksum of the record at `at` must be verified, because it may come from the disk instead of the
    /// page cache.
    pub(crate) fn verifies(&self, at: PhysicalOffset) -> bool {
        at.0 < self.trusted_from.load(Ordering::Relaxed) || !self.log.is_recent(at.0)
    }

    fn monotonic(&self) -> Millis {
        self.env.clock.monotonic_ms()
    }
}

/// Whether `bytes` are exactly one record with a valid checksum, which belongs to `queue` at queue offset `number`.
pub(crate) fn is_whole(bytes: &[u8], queue: &ConsumeQueue, number: u64) -> bool {
    match parse(bytes, BodyCrc::VerifyRecord) {
        Ok(Parsed::Record(record)) => {
            record.bytes().len() == bytes.len()
                && record.queue_offset().0 == number
                && record.queue_id() as u32 == queue.id()
                && record.topic_bytes() == queue.topic().as_bytes()
        }
        _ => false,
    }
}
