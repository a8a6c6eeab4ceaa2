//! The history file, in which one process records its events.
//!
//! ```text
//! block | block | …        each a snapshot: magic 8 | version 4 | length 4 | content | CRC-32 4
//! ```
//! The file is append-only. If the process was killed, the last block may be torn, and the blocks before it are still
//! valid. A history without [`Entry::End`] may lack the last operations of its process.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::history::Event;
use crate::files::snapshot::{self, Kind, SnapshotError};

/// The file name extension of history files.
pub const EXTENSION: &str = "history";

/// The longest file that is written or read, in bytes.
pub const FILE_LEN_MAX: u64 = 1 << 30;

const KIND: Kind = Kind { magic: *b"metaqHIS", version: 1 };

/// One entry of a history file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Entry {
    /// An event and its time, in microseconds of the process's monotonic clock.
    Event(u64, Event),
    /// The settings of one of the process's producers.
    Producer(Producer),
    /// The settings of one of the process's consumers.
    Consumer(Consumer),
    /// The process finished reading a whole topic at this time. Each message in it is recorded as an [`Event::Found`].
    Read(u64, Arc<str>),
    /// The number of events that are missing because they could not be written.
    Lost(u64),
    /// The process shut down cleanly, and has no more events to record.
    End,
}

/// The settings of a producer that decide which guarantees apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Producer {
    /// How many times the producer retries a failed send.
    pub retries: u32,
    /// The timeout of a send, in microseconds.
    pub timeout_us: u64,
}

/// The settings of a consumer that decide which guarantees apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consumer {
    pub group: Arc<str>,
    /// Whether the consumer handles the messages of a queue one at a time, in order.
    pub in_order: bool,
    /// Whether the consumer receives only some of its topics' messages, because of a filter or manually assigned
    /// queues.
    pub filtered: bool,
    /// Whether the consumer was moved to another offset in a queue, as by a seek or a reset.
    pub moved: bool,
    /// Whether the consumer starts at a queue's first message if its group has no committed offset there.
    pub from_first: bool,
}

/// The entries that are appended to a history file in one write, under one checksum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    /// The recorder's random id, which distinguishes its history and its messages from those of other recorders.
    pub recorder: u32,
    /// The name of the process, for reports.
    pub name: String,
    /// The best estimate of the wall-clock time at which the monotonic clock was 0, in microseconds since 1970.
    pub zero_us: i64,
    /// The entries recorded since the previous block.
    pub entries: Vec<Entry>,
}

/// The decoded history file of one process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recorded {
    /// The random id of the recorder that wrote the file.
    pub recorder: u32,
    /// The name of the process, for reports.
    pub name: String,
    /// The wall-clock time at which the monotonic clock was 0, in microseconds since 1970. Taken from the last block.
    pub zero_us: i64,
    /// The entries of all blocks, in order.
    pub entries: Vec<Entry>,
    /// The number of bytes ignored at the end of the file, from the first torn or corrupt block on.
    pub cut_bytes: usize,
}

/// Encodes a block for appending to a history file.
///
/// # Errors
/// If the block exceeds the size limit of the [`snapshot`] format.
pub fn encode(block: &Block) -> Result<Vec<u8>, SnapshotError> {
    snapshot::encode(KIND, block)
}

/// Why a history file could not be decoded.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The file does not begin with a block.
    #[error("not a history file: {0}")]
    First(#[from] SnapshotError),
    /// A later block has a different recorder id than the first.
    #[error("the file mixes the histories of two recorders")]
    Mixed,
}

/// Decodes a history file. Ignores the first torn or corrupt block and everything after it.
///
/// # Errors
/// If the first block is invalid, or the blocks are from different recorders.
pub fn decode(bytes: &[u8]) -> Result<Recorded, ReadError> {
    let mut found: Option<Recorded> = None;
    let mut rest = bytes;
    while !rest.is_empty() {
        let (block, behind) = match next(rest) {
            Ok(next) => next,
            Err(_) if found.is_some() => break,
            Err(error) => return Err(error.into()),
        };
        let recorded = found.get_or_insert_with(|| Recorded {
            recorder: block.recorder,
            name: block.name,
            zero_us: 0,
            entries: Vec::new(),
            cut_bytes: 0,
        });
        if recorded.recorder != block.recorder {
            return Err(ReadError::Mixed);
        }
        recorded.zero_us = block.zero_us;
        recorded.entries.extend(block.entries);
        rest = behind;
    }
    let mut recorded = found.ok_or(SnapshotError::Length)?;
    recorded.cut_bytes = rest.len();
    Ok(recorded)
}

fn next(bytes: &[u8]) -> Result<(Block, &[u8]), SnapshotError> {
    let length = snapshot::length(bytes).filter(|length| *length <= bytes.len()).ok_or(SnapshotError::Length)?;
    let (block, rest) = bytes.split_at(length);
    Ok((snapshot::decode(KIND, block)?, rest))
}

/// Estimates the wall-clock time at which a monotonic clock was 0, from a wall clock with millisecond resolution.
///
/// One reading gives the time to within a millisecond. Many readings at different moments narrow it to a few
/// microseconds, so that the histories of one machine can be merged in the right order.
#[derive(Clone, Copy, Debug, Default)]
pub struct Zero {
    least_us: Option<i64>,
}

/// If a reading is further than this below the estimate, the wall clock was set back and the estimate starts over.
const CLOCK_STEP_US: i64 = 2_000;

impl Zero {
    /// Refines the estimate with a simultaneous reading of both clocks.
    pub fn look(&mut self, wall_ms: i64, monotonic_us: u64) {
        let least = wall_ms.saturating_mul(1_000).saturating_sub_unsigned(monotonic_us);
        let known = self.least_us.get_or_insert(least);
        let apart = least.saturating_sub(*known);
        if !(-CLOCK_STEP_US..=0).contains(&apart) {
            *known = least;
        }
    }

    /// The estimated wall-clock time at which the monotonic clock was 0, in microseconds since 1970.
    pub fn at_us(&self) -> i64 {
        self.least_us.unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn block(entries: Vec<Entry>) -> Vec<u8> {
        encode(&Block { recorder: 7, name: "orders@1".into(), zero_us: 5, entries }).unwrap()
    }

    fn events(from: u64, to: u64) -> Vec<Entry> {
        (from..to).map(|number| Entry::Event(number, Event::Sending(number))).collect()
    }

    #[test]
    fn a_cut_tail_costs_its_block_and_no_more() {
        let first = block(events(0, 3));
        let whole = [first.clone(), block(events(3, 5)), block(vec![Entry::End])].concat();
        let read = decode(&whole).unwrap();
        assert_eq!((read.entries.len(), read.entries.last(), read.cut_bytes), (6, Some(&Entry::End), 0));
        for cut in first.len()..whole.len() {
            let read = decode(&whole[..cut]).unwrap();
            assert_eq!(read.entries[..3], events(0, 3), "cut at {cut}");
            assert!(!read.entries.contains(&Entry::End), "cut at {cut}");
        }
        for cut in 0..first.len() {
            assert!(decode(&whole[..cut]).is_err(), "cut at {cut}");
        }
    }

    #[test]
    fn a_file_of_two_recorders_is_refused() {
        let other = encode(&Block { recorder: 8, name: String::new(), zero_us: 0, entries: Vec::new() }).unwrap();
        assert!(matches!(decode(&[block(events(0, 1)), other].concat()), Err(ReadError::Mixed)));
    }

    #[test]
    fn many_readings_of_a_coarse_clock_make_a_fine_one() {
        let mut zero = Zero::default();
        let real_us = 1_700_000_000_123_456_i64;
        for at in (0..2_000_000_u64).step_by(617) {
            zero.look((real_us + at as i64) / 1_000, at);
        }
        assert!((real_us - 5..=real_us).contains(&zero.at_us()), "{}", zero.at_us() - real_us);
        // The clock is set back by a minute.
        zero.look((real_us - 60_000_000) / 1_000, 0);
        assert_eq!(zero.at_us(), (real_us - 60_000_000) / 1_000 * 1_000);
    }

    proptest! {
        #[test]
        fn any_bytes_are_a_history_or_an_error(bytes: Vec<u8>, tail: Vec<u8>) {
            let _ = decode(&bytes);
            let _ = decode(&[block(Vec::new()), tail].concat());
        }
    }
}
