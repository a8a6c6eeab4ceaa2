//! Follows the confirmed log in the background, and builds the key index from it.
//!
//! Consume-queue entries need no dispatcher while the store runs (the writer makes them), so nothing a consumer waits
//! for depends on its speed. It works in steps of bounded length, for an actor to drive between other work.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::cold::Wait;
use super::error::StoreError;
use super::handle::Store;
use super::index::{HashedRecord, IndexRecord, Progress};
use super::recovery::Scanner;
use crate::env::{BoxFuture, Millis, Threshold, debug_invariant};
use crate::proto::PhysicalOffset;
use crate::proto::message::parse;
use crate::proto::message::record::{BodyCrc, Parsed, RecordError, RecordView};

/// Bytes of log read at once.
const CHUNK: usize = 256 << 10;
/// The most records that one step indexes from the key hashes that the log writer passes on.
const FED_AT_ONCE: usize = 512;

/// The result of one step of the [`Dispatcher`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dispatched {
    /// More work is pending: run the next step at once.
    More,
    /// The whole confirmed log is indexed. Index entries may still wait in memory for up to a second before they are
    /// written.
    CaughtUp,
}

/// Builds the index. There is exactly one per store.
pub struct Dispatcher {
    store: Arc<Store>,
    /// The log position up to which records have been dispatched.
    position: u64,
    buffer: Vec<u8>,
    /// A reusable buffer for the key hashes that the log writer passes on.
    fed: Vec<HashedRecord>,
}

impl Dispatcher {
    pub(crate) fn new(store: Arc<Store>, position: u64) -> Dispatcher {
        store.dispatched.store(position, Ordering::Release);
        Dispatcher { store, position, buffer: Vec::new(), fed: Vec::new() }
    }

    /// The log position up to which records have been dispatched.
    pub fn position(&self) -> PhysicalOffset {
        PhysicalOffset(self.position)
    }

    /// Bytes of confirmed log that are still to be dispatched.
    pub fn behind(&self) -> u64 {
        self.store.log.confirmed().saturating_sub(self.position)
    }

    /// Runs one step: indexes about 256 KiB of log, or writes some buffered index entries to their file. After an
    /// error, the next call retries the same step, so the caller should pause first.
    pub fn dispatch_some(&mut self, now: Millis) -> Result<Dispatched, StoreError> {
        let store = Arc::clone(&self.store);
        let Some(index) = &store.index else {
            self.advance(store.log.confirmed());
            return Ok(Dispatched::CaughtUp);
        };
        if index.write_is_due(now) && index.write_step().map_err(StoreError::index)? != Progress::Done {
            return Ok(Dispatched::More);
        }
        self.skip_expired();
        if self.behind() == 0 {
            // An idle store needs no buffer.
            self.buffer = Vec::new();
            self.fed = Vec::new();
            index.feed.rest();
            return Ok(Dispatched::CaughtUp);
        }
        if self.dispatch_fed(now)? {
            return Ok(self.progress());
        }
        self.read_chunk()?;
        let buffer = std::mem::take(&mut self.buffer);
        let dispatched = self.dispatch_records(&buffer, now);
        self.buffer = buffer;
        dispatched?;
        Ok(self.progress())
    }

    fn progress(&self) -> Dispatched {
        if self.behind() == 0 { Dispatched::CaughtUp } else { Dispatched::More }
    }

    /// Indexes the next records from the key hashes that the log writer passed on. Returns `false` if there are none
    /// for the current position.
    fn dispatch_fed(&mut self, now: Millis) -> Result<bool, StoreError> {
        let store = Arc::clone(&self.store);
        let Some(index) = &store.index else { return Ok(false) };
        self.fed.clear();
        index.feed.take(self.position, store.log.confirmed(), FED_AT_ONCE, &mut self.fed);
        let Some(end) = self.fed.last().map(|last| last.end) else { return Ok(false) };
        debug_invariant!(end <= store.log.end(), "INV-IDX-1: the index gets an entry above the log's end");
        // After an error, these records are read from the log instead, and the index skips the keys that it already
        // has.
        index.put_fed(&self.fed, now).map_err(StoreError::index)?;
        self.advance(end);
        Ok(true)
    }

    /// Returns a job that fsyncs full index files, so that the checkpoint can advance. Run it concurrently with the
    /// dispatcher, after every step or every few seconds.
    pub fn sync_finished(&self) -> Option<BoxFuture<'static, Result<(), StoreError>>> {
        self.store.index.as_ref()?;
        let store = Arc::clone(&self.store);
        Some(Box::pin(async move {
            let Some(index) = &store.index else { return Ok(()) };
            if let Some(synced) = index.sync_finished().await.map_err(StoreError::index)? {
                store.index_synced.fetch_max(synced.0, Ordering::AcqRel);
            }
            Ok(())
        }))
    }

    /// Dispatches everything confirmed. Called before [`super::LogWriter::close`] it spares the next start that work.
    pub fn drain(&mut self, now: Millis) -> Result<(), StoreError> {
        while self.dispatch_some(now)? == Dispatched::More {}
        Ok(())
    }

    /// Moves the position past segments that retention deleted before they were dispatched.
    fn skip_expired(&mut self) {
        let min = self.store.log.min();
        if self.position < min {
            tracing::info!(
                from = self.position,
                to = min,
                "dispatch skips to the start of the log: segments have expired"
            );
            self.advance(min);
        }
    }

    /// Reads confirmed log from the position on, within one segment: a chunk, or a record that is larger.
    fn read_chunk(&mut self) -> Result<(), StoreError> {
        let log = &self.store.log;
        let segments = log.segments();
        let limit = segments.find(self.position).map_or(self.position, |segment| segment.end()).min(log.confirmed());
        let read = |len: usize, into: &mut Vec<u8>| {
            into.clear();
            let len = len.min((limit - self.position) as usize);
            log.read(Wait::ForDevice, log.confirmed(), &segments, self.position, len, into)
                .map_err(StoreError::io("read the commit log"))
        };
        read(4, &mut self.buffer)?;
        let size = self.buffer.first_chunk().map_or(0, |size| u32::from_be_bytes(*size));
        let chunk = self.store.env.threshold(Threshold::ScanBytes, CHUNK);
        read(chunk.max(size as usize), &mut self.buffer).map(drop)
    }

    /// Adds the keys of every complete record in `bytes` to the index.
    fn dispatch_records(&mut self, bytes: &[u8], now: Millis) -> Result<(), StoreError> {
        let mut rest = bytes;
        while !rest.is_empty() {
            match parse(rest, BodyCrc::Trust) {
                Ok(Parsed::Record(record)) => {
                    self.index(&record, now)?;
                    rest = &rest[record.bytes().len()..];
                    self.advance(self.position + record.bytes().len() as u64);
                }
                Ok(Parsed::Blank { size }) => {
                    self.advance(self.position + u64::from(size));
                    return Ok(());
                }
                // The rest of this record comes with the next chunk.
                Err(RecordError::Truncated { .. } | RecordError::TooShort { .. }) if rest.len() < bytes.len() => {
                    return Ok(());
                }
                Err(error) => return self.skip_corruption(&error),
            }
        }
        Ok(())
    }

    fn index(&self, record: &RecordView<'_>, now: Millis) -> Result<(), StoreError> {
        let Some(index) = &self.store.index else { return Ok(()) };
        with_index_record(record, PhysicalOffset(self.position), |record| index.put(record, now))
            .map_err(StoreError::index)
    }

    /// Skips corrupt bytes in the middle of the log, and resumes at the next valid record, as recovery does.
    fn skip_corruption(&mut self, error: &RecordError) -> Result<(), StoreError> {
        let next = Scanner::new(&self.store.log.segments()).next_record(self.position);
        let to = next.map_err(StoreError::io("read the commit log"))?.min(self.store.log.confirmed());
        crate::sometimes!("the dispatcher left out damaged records");
        tracing::warn!(at = self.position, to, %error, "dispatch skips a corrupt part of the log");
        self.advance(to);
        Ok(())
    }

    fn advance(&mut self, position: u64) {
        self.position = position;
        self.store.dispatched.store(position, Ordering::Release);
    }
}

/// Calls `use_it` with the [`IndexRecord`] of the record at position `at`.
pub(crate) fn with_index_record<T>(
    record: &RecordView<'_>,
    at: PhysicalOffset,
    use_it: impl FnOnce(&IndexRecord<'_>) -> T,
) -> T {
    let topic = record.topic();
    let text = record.properties();
    use_it(&IndexRecord { phy_offset: at, ..IndexRecord::of(record, &topic, &text) })
}
