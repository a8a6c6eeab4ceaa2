//! Reads the log record by record. It uses file reads instead of the mapping, so that a bad sector is an error and not
//! a SIGBUS.

use std::io;

use crate::proto::message::parse;
use crate::proto::message::record::{BodyCrc, OVERHEAD_V1, PHYSICAL_OFFSET_AT, Parsed, RecordError, RecordView};
use crate::proto::message::seal::{self, Seal};
use crate::store::commit_log::Segments;
use crate::store::error::Unreadable;
use crate::store::segment::Segment;

/// The size of a disk sector, which is written completely or not at all.
const SECTOR: u64 = 512;
/// Bytes read at once.
const CHUNK: usize = 1 << 20;

/// Why the record at a position could not be read.
#[derive(Debug)]
pub(crate) enum Bad {
    /// Nothing was ever written here.
    Unwritten,
    /// The bytes are not a valid record.
    Record(RecordError),
    /// The record or end-of-segment marker is valid, but was written for another position.
    Misplaced,
    /// A torn write: part of the record never reached the disk.
    Torn,
}

/// Where a walk over records stopped.
#[derive(Debug)]
pub(crate) enum Stop {
    /// The scan reached the end of the last segment.
    EndOfFiles { at: u64 },
    /// The scan reached bytes that are not a valid record.
    Bad { at: u64, bad: Bad },
}

impl std::fmt::Display for Bad {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Bad::Unwritten => f.write_str("nothing was written here"),
            Bad::Record(error) => error.fmt(f),
            Bad::Misplaced => f.write_str("the record's stored offset does not match its position"),
            Bad::Torn => f.write_str("torn write: a part of the record was never written"),
        }
    }
}

/// Reads records in order and keeps the bytes around the current one.
pub(crate) struct Scanner<'a> {
    segments: &'a Segments,
    /// Bytes of the log from `buffered_at` on.
    buffer: Vec<u8>,
    buffered_at: u64,
    finds_tears: bool,
    /// The minimum size of one file read.
    chunk: usize,
}

impl<'a> Scanner<'a> {
    pub(crate) fn new(segments: &'a Segments) -> Scanner<'a> {
        Scanner { segments, buffer: Vec::new(), buffered_at: 0, finds_tears: true, chunk: CHUNK }
    }

    /// Turns off read-ahead, for reading single records that are far apart.
    pub(super) fn record_by_record(self) -> Scanner<'a> {
        Scanner { chunk: 0, ..self }
    }

    /// Limits read-ahead for a scan of only `bytes` bytes.
    pub(crate) fn for_bytes(self, bytes: u64) -> Scanner<'a> {
        Scanner { chunk: bytes.min(CHUNK as u64) as usize, ..self }
    }

    /// Enables a planted bug for the simulator: the scan does not detect torn writes.
    pub(super) fn blind_to_tears(self, blind: bool) -> Scanner<'a> {
        Scanner { finds_tears: !blind, ..self }
    }

    /// Calls `visit` for every record from `at` on, across segments, until it finds invalid bytes or the files end.
    /// From `verify_from` on, it verifies CRCs and checks for torn writes. Before that, it accepts a corrupt body, but
    /// no corrupt fields: they would put the record into the wrong queue.
    pub(crate) fn walk(
        &mut self,
        mut at: u64,
        verify_from: u64,
        mut visit: impl FnMut(u64, &RecordView<'_>) -> io::Result<()>,
    ) -> io::Result<Stop> {
        let finds_tears = self.finds_tears;
        while let Some(segment) = self.segments.find(at) {
            let crc = if at >= verify_from { BodyCrc::VerifyRecord } else { BodyCrc::Trust };
            match self.parse_at(segment, at, crc)? {
                Ok(Parsed::Record(record))
                    if finds_tears && at >= verify_from && is_torn(&record, at - segment.base()) =>
                {
                    return Ok(Stop::Bad { at, bad: Bad::Torn });
                }
                Ok(Parsed::Record(record)) if at < verify_from && has_corrupt_fields(&record) => {
                    return Ok(Stop::Bad { at, bad: Bad::Record(RecordError::PropertyCrc) });
                }
                Ok(Parsed::Record(record)) if record.physical_offset().0 == at => {
                    visit(at, &record)?;
                    at += u64::from(record.total_size());
                }
                Ok(Parsed::Blank { size }) if at + u64::from(size) == segment.end() => at = segment.end(),
                Ok(_) => return Ok(Stop::Bad { at, bad: Bad::Misplaced }),
                Err(error) if error.is_unwritten() => return Ok(Stop::Bad { at, bad: Bad::Unwritten }),
                Err(error) => return Ok(Stop::Bad { at, bad: Bad::Record(error) }),
            }
        }
        Ok(Stop::EndOfFiles { at })
    }

    /// The record at `at`, if one was written there.
    pub(crate) fn record_at(&mut self, at: u64, crc: BodyCrc) -> io::Result<Option<RecordView<'_>>> {
        let Some(segment) = self.segments.find(at) else { return Ok(None) };
        match self.parse_at(segment, at, crc)? {
            Ok(Parsed::Record(record)) if record.physical_offset().0 == at => Ok(Some(record)),
            _ => Ok(None),
        }
    }

    /// Whether nothing was ever written at `at`.
    pub(super) fn is_unwritten(&mut self, at: u64) -> io::Result<bool> {
        let Some(segment) = self.segments.find(at) else { return Ok(true) };
        Ok(self.parse_at(segment, at, BodyCrc::Trust)?.is_err_and(|error| error.is_unwritten()))
    }

    /// Verifies the record or end-of-segment marker at `at`, and returns the position after it. `None` if it is
    /// corrupt.
    pub(crate) fn behind(&mut self, at: u64) -> io::Result<Option<u64>> {
        let Some(segment) = self.segments.find(at) else { return Ok(Some(at)) };
        Ok(match self.parse_at(segment, at, BodyCrc::VerifyRecord)? {
            Ok(Parsed::Record(record)) if is_torn(&record, at - segment.base()) => None,
            Ok(Parsed::Record(record)) if record.physical_offset().0 == at => Some(at + u64::from(record.total_size())),
            Ok(Parsed::Blank { size }) if at + u64::from(size) == segment.end() => Some(segment.end()),
            _ => None,
        })
    }

    /// Finds the next valid record after the corrupt one at `at`, or else the segment's end. A record contains its log
    /// position, so other bytes are not mistaken for one.
    pub(crate) fn next_record(&mut self, at: u64) -> io::Result<u64> {
        self.next_record_before(at, u64::MAX)
    }

    /// Like [`Scanner::next_record`], but finds only a record that begins before `limit`.
    pub(crate) fn next_record_before(&mut self, at: u64, limit: u64) -> io::Result<u64> {
        let Some(segment) = self.segments.find(at) else { return Ok(at) };
        let says = PHYSICAL_OFFSET_AT..PHYSICAL_OFFSET_AT + size_of::<u64>();
        let last = segment.end().saturating_sub(OVERHEAD_V1 as u64);
        for candidate in at + 1..limit.min(last + 1) {
            self.fill(segment, candidate, says.end)?;
            let says_so = self.bytes_at(candidate).get(says.clone()) == Some(&candidate.to_be_bytes()[..]);
            if says_so && self.record_at(candidate, BodyCrc::VerifyRecord)?.is_some() {
                return Ok(candidate);
            }
        }
        Ok(segment.end())
    }

    fn parse_at(&mut self, segment: &Segment, at: u64, crc: BodyCrc) -> io::Result<Result<Parsed<'_>, RecordError>> {
        self.fill(segment, at, 1 << 12)?;
        let size = self.bytes_at(at).first_chunk().map_or(0, |size| u32::from_be_bytes(*size));
        // If the size reaches beyond the segment, read no more: the parser rejects the record.
        if u64::from(size) <= segment.end() - at {
            self.fill(segment, at, size as usize)?;
        }
        Ok(parse(self.bytes_at(at), crc))
    }

    fn bytes_at(&self, at: u64) -> &[u8] {
        let start = at.checked_sub(self.buffered_at).and_then(|start| usize::try_from(start).ok());
        start.and_then(|start| self.buffer.get(start..)).unwrap_or_default()
    }

    /// Ensures that the buffer holds at least `len` bytes from `at` on, or all up to the segment's end.
    fn fill(&mut self, segment: &Segment, at: u64, len: usize) -> io::Result<()> {
        let left = (segment.end() - at) as usize;
        if self.bytes_at(at).len() >= len.min(left) {
            return Ok(());
        }
        match len.max(self.chunk).min(left) {
            len if len > self.buffer.len() => self.buffer = vec![0; len],
            len => self.buffer.truncate(len),
        }
        self.buffered_at = at;
        segment.read_file(at, &mut self.buffer).map_err(Unreadable::at(segment.path(), at - segment.base()))
    }
}

/// Whether a record is corrupt, but not in its body.
fn has_corrupt_fields(record: &RecordView<'_>) -> bool {
    seal::check(record) == Seal::Broken && parse(record.bytes(), BodyCrc::Verify).is_ok()
}

/// Detects a torn write in a record's topic or properties: a sector that a power cut lost, or an end that was never
/// written. The seal cannot, since the tear may have taken it. `at` is where the record begins in its file.
///
/// Files hold zeros before they are written, and a topic or properties never contain a zero byte, so zeros there reveal
/// the tear. The parser detects a tear anywhere else: in the body by its checksum, and in the header or a length field
/// because the lengths no longer add up.
fn is_torn(record: &RecordView<'_>, at: u64) -> bool {
    // A record whose end was never written ends in zeros, so check the last byte of the properties. Check that of the
    // topic too, since a zeroed properties length looks like a valid record without properties.
    if [record.topic_bytes(), record.properties_bytes()].iter().any(|field| field.last() == Some(&0)) {
        return true;
    }
    let bytes = record.bytes();
    let mut from = bytes.len() - record.properties_bytes().len();
    while from < bytes.len() {
        // The sector's part of the record, which may begin before the properties.
        let sector = (at + from as u64) / SECTOR * SECTOR;
        let begin = sector.saturating_sub(at) as usize;
        let end = ((sector + SECTOR - at) as usize).min(bytes.len());
        if bytes[begin..end].iter().all(|byte| *byte == 0) {
            return true;
        }
        from = end;
    }
    false
}

#[cfg(test)]
mod tests;
