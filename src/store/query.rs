//! Finding messages by key.

use std::ops::RangeInclusive;

use super::dispatcher::with_index_record;
use super::error::StoreError;
use super::handle::Store;
use super::index::{KeyQuery, QUERY_RECORDS_MAX};
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::message::parse;
use crate::proto::message::record::{BodyCrc, Parsed};
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// The most bytes of records in one response: a frame, less room for its header. The first record is returned even if
/// it is longer.
const RESPONSE_BYTES_MAX: usize = MAX_FRAME_LEN - 4096;

/// What [`Store::query_by_key`] found, besides the records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueryAnswer {
    /// Records appended to the output.
    pub records: usize,
    /// Whether records may be missing: the limit of their number or size was reached, or one could not be read.
    pub is_cut: bool,
    /// Store time of the last record indexed; 0 in an empty index (`indexLastUpdateTimestamp`).
    pub last_update_timestamp: Millis,
    /// Start of the last record indexed (`indexLastUpdatePhyoffset`).
    pub last_update_offset: PhysicalOffset,
}

impl Store {
    /// Appends to `out` the newest records of a topic that have a key, or this unique key, oldest first. Each record
    /// has been compared with topic and key: a hash alone finds nothing. None is above the confirmed position,
    /// and all fit one frame. Records stored up to two seconds outside the times of the query may be among them.
    pub fn query_by_key(&self, query: &KeyQuery<'_>, out: &mut Vec<u8>) -> Result<QueryAnswer, StoreError> {
        self.query_stored_in(query, &(Millis(i64::MIN)..=Millis(i64::MAX)), out)
    }

    /// Like [`Store::query_by_key`], but returns only records whose store time is exactly within the query's range.
    pub(crate) fn query_by_key_and_time(
        &self,
        query: &KeyQuery<'_>,
        out: &mut Vec<u8>,
    ) -> Result<QueryAnswer, StoreError> {
        self.query_stored_in(query, &(query.begin..=query.end), out)
    }

    fn query_stored_in(
        &self,
        query: &KeyQuery<'_>,
        stored: &RangeInclusive<Millis>,
        out: &mut Vec<u8>,
    ) -> Result<QueryAnswer, StoreError> {
        let Some(index) = &self.index else { return Ok(QueryAnswer::default()) };
        let mut record = Vec::new();
        let mut failed = None;
        let mut bytes = 0;
        let mut is_full = false;
        let found = index.query(query, &mut |at| {
            if is_full {
                return false;
            }
            record.clear();
            match self.record_at(at, &mut record) {
                Ok(()) if answers(&record, at, query, stored) => {
                    bytes += record.len();
                    is_full = bytes > RESPONSE_BYTES_MAX.max(record.len());
                    !is_full
                }
                Ok(()) | Err(StoreError::NoRecord { .. }) => false,
                Err(error) => {
                    failed = Some(error);
                    false
                }
            }
        });
        let found = found.map_err(StoreError::index)?;
        let mut answer = QueryAnswer {
            records: 0,
            is_cut: is_full || failed.is_some() || found.offsets.len() >= query.max.min(QUERY_RECORDS_MAX),
            last_update_timestamp: found.last_update_timestamp,
            last_update_offset: found.last_update_offset,
        };
        for at in found.offsets {
            // The record may have expired since the index was searched.
            match self.record_at(at, out) {
                Ok(()) => answer.records += 1,
                Err(StoreError::NoRecord { .. }) => {}
                Err(_) => answer.is_cut = true,
            }
        }
        match failed {
            Some(error) if answer.records == 0 => Err(error),
            _ => Ok(answer),
        }
    }
}

fn answers(bytes: &[u8], at: PhysicalOffset, query: &KeyQuery<'_>, stored: &RangeInclusive<Millis>) -> bool {
    match parse(bytes, BodyCrc::Trust) {
        Ok(Parsed::Record(record)) if stored.contains(&record.store_timestamp()) => {
            with_index_record(&record, at, |record| record.answers(query.topic, query.key))
        }
        _ => false,
    }
}
