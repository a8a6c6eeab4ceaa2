//! The units (entries) of the timer log, and their encoding.

use crate::proto::{PhysicalOffset, QueueOffset};

/// The byte position of an entry (*unit*) in the timer log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UnitPosition(pub u64);

/// The size of a timer log entry:
///
/// | link 8 | second 8 | kind 4 | position 8 | size 4 | number 8 | CRC-32 of those before 4 |   big-endian
pub const UNIT_SIZE: usize = 44;
const CRC_AT: usize = 40;
const _: () = assert!(UNIT_SIZE == 3 * size_of::<u64>() + 3 * size_of::<u32>() + size_of::<u64>());

/// The `link` value of an entry that has no previous entry for the same second.
const NO_LINK: u64 = u64::MAX;

/// An entry of the timer log. Applying all entries in order yields the timer's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A record of the timer topic waits for its due time.
    Pending(Pending),
    /// The records that were due at `second` have been processed, up to the entry at `through`.
    Done {
        /// The due time, in seconds since 1970.
        second: i64,
        /// The position of the last processed entry.
        through: UnitPosition,
        /// The timer's progress when this entry was written.
        mark: TimerCheckpoint,
    },
    /// All entries before `below` have been processed.
    Trimmed {
        /// The position of the first entry that may still be pending.
        below: UnitPosition,
        /// The timer's progress when this entry was written.
        mark: TimerCheckpoint,
    },
    /// An entry that only records the timer's progress.
    Mark(TimerCheckpoint),
}

/// A record of the timer topic that waits for its due time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pending {
    /// The action to take when the record is due.
    pub kind: PendingKind,
    /// The due time, in seconds since 1970.
    pub second: i64,
    /// The position of the previous entry with the same due second.
    pub previous: Option<UnitPosition>,
    /// The record's position in the commit log.
    pub record: PhysicalOffset,
    /// The record's size in bytes.
    pub size: u32,
    /// The record's offset in the timer topic's queue.
    pub number: QueueOffset,
}

/// The action to take when a timer record is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PendingKind {
    /// Deliver the message to its real topic.
    Deliver,
    /// Append the message to the timer topic again. Its delivery time is far off, and retention must not delete it
    /// before then.
    Roll,
    /// Cancel the timed message that this record names, which is due in the same second.
    Recall,
}

/// The timer's progress, as stored in an entry of the timer log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimerCheckpoint {
    /// The commit log position from which a starting broker scans for timed messages that were already delivered to
    /// their real topics. Every delivery below it is already recorded in the timer log.
    pub scan_from: PhysicalOffset,
    /// The next offset to read from the timer topic's queue. Earlier records have entries in the timer log, or were
    /// skipped.
    pub next: QueueOffset,
}

impl Unit {
    /// Whether this entry refers to data beyond a commit log that ends at `end`, and whose timer topic has the next
    /// offset `next`.
    pub fn is_ahead_of(&self, end: PhysicalOffset, next: QueueOffset) -> bool {
        match self {
            Unit::Pending(pending) => pending.number >= next || pending.record >= end,
            Unit::Done { mark, .. } | Unit::Trimmed { mark, .. } | Unit::Mark(mark) => {
                mark.next > next || mark.scan_from > end
            }
        }
    }

    pub fn encode(&self) -> [u8; UNIT_SIZE] {
        let marked = |link: UnitPosition, second, kind, mark: &TimerCheckpoint| {
            (link.0, second, kind, mark.scan_from, 0, mark.next)
        };
        let (link, second, kind, position, size, number) = match self {
            Unit::Pending(pending) => {
                let kind = match pending.kind {
                    PendingKind::Deliver => 1,
                    PendingKind::Roll => 2,
                    PendingKind::Recall => 3,
                };
                let link = pending.previous.map_or(NO_LINK, |previous| previous.0);
                (link, pending.second, kind, pending.record, pending.size, pending.number)
            }
            Unit::Done { second, through, mark } => marked(*through, *second, 4_u32, mark),
            Unit::Trimmed { below, mark } => marked(*below, 0, 5, mark),
            Unit::Mark(mark) => marked(UnitPosition(0), 0, 6, mark),
        };
        let mut bytes = [0; UNIT_SIZE];
        bytes[0..8].copy_from_slice(&link.to_be_bytes());
        bytes[8..16].copy_from_slice(&second.to_be_bytes());
        bytes[16..20].copy_from_slice(&kind.to_be_bytes());
        bytes[20..28].copy_from_slice(&position.0.to_be_bytes());
        bytes[28..32].copy_from_slice(&size.to_be_bytes());
        bytes[32..40].copy_from_slice(&number.0.to_be_bytes());
        let crc = crc32fast::hash(&bytes[..CRC_AT]);
        bytes[CRC_AT..].copy_from_slice(&crc.to_be_bytes());
        bytes
    }

    /// Decodes an entry. `None` if its checksum is wrong or its kind is unknown.
    pub fn decode(bytes: &[u8; UNIT_SIZE]) -> Option<Unit> {
        let (covered, crc) = bytes.split_last_chunk::<4>()?;
        if crc32fast::hash(covered).to_be_bytes() != *crc {
            return None;
        }
        let long = |at: usize| covered.get(at..)?.first_chunk().map(|bytes| u64::from_be_bytes(*bytes));
        let word = |at: usize| covered.get(at..)?.first_chunk().map(|bytes| u32::from_be_bytes(*bytes));
        let link = long(0)?;
        let second = long(8)? as i64;
        let kind = word(16)?;
        let position = PhysicalOffset(long(20)?);
        let size = word(28)?;
        let number = QueueOffset(long(32)?);
        let mark = TimerCheckpoint { scan_from: position, next: number };
        let pending = |kind| {
            let previous = (link != NO_LINK).then_some(UnitPosition(link));
            Unit::Pending(Pending { kind, second, previous, record: position, size, number })
        };
        Some(match kind {
            1 => pending(PendingKind::Deliver),
            2 => pending(PendingKind::Roll),
            3 => pending(PendingKind::Recall),
            4 => Unit::Done { second, through: UnitPosition(link), mark },
            5 => Unit::Trimmed { below: UnitPosition(link), mark },
            6 => Unit::Mark(mark),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_come_back_and_corrupt_ones_do_not() {
        let mark = TimerCheckpoint { scan_from: PhysicalOffset(1 << 40), next: QueueOffset(9) };
        let pending = Pending {
            kind: PendingKind::Deliver,
            second: 1_700_000_090,
            previous: None,
            record: PhysicalOffset(0x4000_0400),
            size: 400,
            number: QueueOffset(7),
        };
        let chained = Pending { kind: PendingKind::Recall, previous: Some(UnitPosition(44)), ..pending };
        for unit in [
            Unit::Pending(pending),
            Unit::Pending(chained),
            Unit::Pending(Pending { kind: PendingKind::Roll, ..chained }),
            Unit::Done { second: -1, through: UnitPosition(88), mark },
            Unit::Trimmed { below: UnitPosition(132), mark },
            Unit::Mark(mark),
        ] {
            let bytes = unit.encode();
            assert_eq!(Unit::decode(&bytes), Some(unit));
            for at in 0..UNIT_SIZE {
                let mut corrupt = bytes;
                corrupt[at] ^= 0x10;
                assert_eq!(Unit::decode(&corrupt), None, "byte {at}");
            }
        }
        assert_eq!(Unit::decode(&[0; UNIT_SIZE]), None, "what was never written is no unit");
    }
}
