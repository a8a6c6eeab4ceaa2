//! Reading the commit log from a position to its end, a piece at a time.

use crate::env::Threshold;
use crate::proto::PhysicalOffset;
use crate::proto::message::record::RecordError;
use crate::proto::message::{BodyCrc, Parsed, RecordView, parse};
use crate::store::recovery::Scanner;
use crate::store::{Store, StoreError, Wait};

/// Bytes read at once.
const CHUNK: usize = 1 << 20;

/// A walk over the records of the commit log.
pub struct LogScan {
    at: u64,
    to: u64,
    buffer: Vec<u8>,
}

impl LogScan {
    /// Starts a scan from `from` to the log's current end. It includes unconfirmed records, since a master will confirm
    /// them. `from` must be a record's start, unless that part of the log has expired.
    pub fn new(store: &Store, from: PhysicalOffset) -> LogScan {
        LogScan { at: from.0.max(store.min().0), to: store.end().0, buffer: Vec::new() }
    }

    /// Like [`LogScan::new`], but the scan ends at `to`, which is a record's end.
    pub(crate) fn between(store: &Store, from: PhysicalOffset, to: PhysicalOffset) -> LogScan {
        LogScan { to: to.0, ..LogScan::new(store, from) }
    }

    /// The log position up to which records have been visited.
    pub(crate) fn position(&self) -> PhysicalOffset {
        PhysicalOffset(self.at)
    }

    /// Calls `visit` for the next chunk of records. Returns `false` once the scan is complete. After a corrupt record,
    /// the scan resumes at the next intact one.
    ///
    /// # Errors
    /// If the log cannot be read; the next call tries again.
    pub fn step(&mut self, store: &Store, visit: &mut dyn FnMut(&RecordView<'_>)) -> Result<bool, StoreError> {
        self.at = self.at.max(store.min().0);
        if self.at >= self.to {
            return Ok(false);
        }
        let segments = store.log.segments();
        let end = segments.find(self.at).map_or(self.to, |segment| segment.end()).min(self.to);
        let read = |at: u64, len: u64, buffer: &mut Vec<u8>| {
            buffer.clear();
            let len = len.min(end - at) as usize;
            store
                .log
                .read(Wait::ForDevice, end, &segments, at, len, buffer)
                .map_err(StoreError::io("read the commit log"))
        };
        read(self.at, 4, &mut self.buffer)?;
        let size = self.buffer.first_chunk().map_or(0, |size| u32::from_be_bytes(*size));
        let chunk = store.env.threshold(Threshold::ScanBytes, CHUNK) as u64;
        if !read(self.at, chunk.max(u64::from(size)), &mut self.buffer)? {
            // Retention has deleted the segment meanwhile.
            self.at = end;
            return Ok(true);
        }
        let mut rest = &self.buffer[..];
        while !rest.is_empty() {
            match parse(rest, BodyCrc::Trust) {
                Ok(Parsed::Record(record)) => {
                    visit(&record);
                    rest = &rest[record.bytes().len()..];
                    self.at += record.bytes().len() as u64;
                }
                Err(RecordError::Truncated { .. } | RecordError::TooShort { .. }) if rest.len() < self.buffer.len() => {
                    break;
                }
                Ok(Parsed::Blank { .. }) => {
                    self.at = end;
                    break;
                }
                Err(_) => {
                    let next = Scanner::new(&segments).next_record_before(self.at, end);
                    self.at = next.map_err(StoreError::io("read the commit log"))?.min(end);
                    break;
                }
            }
        }
        Ok(true)
    }
}
