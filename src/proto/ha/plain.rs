//! The frames of DefaultHA, RocketMQ's replication protocol outside controller mode.
//!
//! ```text
//! slave to master   | slave's end 8 |
//! master to slave   | position 8 | size 4 | bytes of the log |     size 0: a heartbeat
//! ```

use super::{Decoded, FrameError, bytes, int, long, unsigned};
use crate::proto::PhysicalOffset;

/// Length of a slave's report.
pub const REPORT_SIZE: usize = 8;
/// Length of a [`DataHeader`].
pub const DATA_HEADER_SIZE: usize = 12;

const _: () = assert!(REPORT_SIZE == size_of::<i64>());
const _: () = assert!(DATA_HEADER_SIZE == size_of::<i64>() + size_of::<i32>());

/// The header that precedes each chunk of the log from the master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataHeader {
    /// The chunk's position in the log.
    pub at: PhysicalOffset,
    /// The chunk's size in bytes. 0 is a heartbeat.
    pub size: u32,
}

/// Encodes a slave's report of where its log ends.
pub fn report(end: PhysicalOffset) -> [u8; REPORT_SIZE] {
    end.0.to_be_bytes()
}

/// Reads a slave's report.
///
/// # Errors
/// For a negative number.
pub fn decode_report(from: &[u8]) -> Result<Decoded<PhysicalOffset>, FrameError> {
    if bytes::<REPORT_SIZE>(from, 0).is_none() {
        return Ok(Decoded::Incomplete);
    }
    Ok(Decoded::Frame(PhysicalOffset(unsigned("position", long(from, 0))?), REPORT_SIZE))
}

impl DataHeader {
    /// Encodes the header.
    pub fn encode(&self) -> [u8; DATA_HEADER_SIZE] {
        let mut bytes = [0; DATA_HEADER_SIZE];
        bytes[..8].copy_from_slice(&self.at.0.to_be_bytes());
        bytes[8..].copy_from_slice(&self.size.to_be_bytes());
        bytes
    }

    /// Reads the header.
    ///
    /// # Errors
    /// For negative numbers.
    pub fn decode(from: &[u8]) -> Result<Decoded<DataHeader>, FrameError> {
        if bytes::<DATA_HEADER_SIZE>(from, 0).is_none() {
            return Ok(Decoded::Incomplete);
        }
        let at = PhysicalOffset(unsigned("position", long(from, 0))?);
        let size = unsigned("size", i64::from(int(from, 8)))? as u32;
        Ok(Decoded::Frame(DataHeader { at, size }, DATA_HEADER_SIZE))
    }
}
