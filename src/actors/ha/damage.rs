//! Helps a slave get past a corrupt record in its master's log.

use parking_lot::Mutex;

use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::message::parse;
use crate::proto::message::record::{BODY_CRC_AT, BodyCrc, PHYSICAL_OFFSET_AT};

/// How long a slave waits for the master to repair a corrupt record from another replica. After that it copies the
/// corrupt bytes as they are.
const REPAIR_WAIT_MS: u64 = 60_000;

/// The last corrupt record from the master: its position, a checksum of its first bytes, and when it was first seen.
#[derive(Default)]
pub(super) struct MasterCorruption(Mutex<Option<((PhysicalOffset, u32), Millis)>>);

impl MasterCorruption {
    /// Notes a corrupt record, and returns whether the master has been sending it for [`REPAIR_WAIT_MS`].
    pub(super) fn lasts(&self, at: PhysicalOffset, bytes: &[u8], now: Millis) -> bool {
        // Other bytes at the same position restart the wait: the network or another master may be the cause.
        let seen = (at, crc32fast::hash(&bytes[..bytes.len().min(BODY_CRC_AT)]));
        let mut corruption = self.0.lock();
        match *corruption {
            Some((known, since)) if known == seen => now.since(since) >= REPAIR_WAIT_MS,
            _ => {
                *corruption = Some((seen, now));
                false
            }
        }
    }
}

/// The length of the corrupt range at the start of `bytes`, up to the next valid record or the segment's end. `None` if
/// neither has arrived yet. `bytes` begin at log position `at`, and the segment ends `in_file` bytes later.
pub(super) fn next_record(bytes: &[u8], at: u64, in_file: u64) -> Option<usize> {
    let says = |from: usize| bytes.get(from + PHYSICAL_OFFSET_AT..)?.first_chunk().map(|at| u64::from_be_bytes(*at));
    let last = bytes.len().min(in_file as usize);
    let begins =
        |from: &usize| says(*from) == Some(at + *from as u64) && parse(&bytes[*from..], BodyCrc::VerifyRecord).is_ok();
    (1..last).find(begins).or((last as u64 == in_file).then_some(last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_corruption_lasts_after_a_minute() {
        let corruption = MasterCorruption::default();
        let at = PhysicalOffset(7);
        assert!(!corruption.lasts(at, b"bytes of it", Millis(0)));
        assert!(!corruption.lasts(at, b"bytes of it", Millis(59_999)));
        assert!(corruption.lasts(at, b"bytes of it", Millis(60_000)));
        assert!(!corruption.lasts(at, b"other bytes", Millis(60_000)), "it has been mended, or was on the way");
        assert!(!corruption.lasts(at, b"bytes of it", Millis(60_001)));
    }

    #[test]
    fn corruption_ends_where_a_record_says_that_it_begins() {
        let at = 5_000_u64;
        let mut bytes = vec![7; 300];
        assert_eq!(next_record(&bytes, at, 1_000), None, "more is to come");
        assert_eq!(next_record(&bytes, at, 300), Some(300), "the file ends");
        let record = crate::proto::message::encode::NewRecord {
            topic: "t",
            queue_id: 0,
            flag: 0,
            sys_flag: 0,
            born_timestamp: Millis(1),
            born_host: ([10, 0, 0, 9], 40_000).into(),
            store_host: ([10, 0, 0, 1], 10_911).into(),
            reconsume_times: 0,
            prepared_transaction_offset: 0,
            body: b"body",
            properties: "",
            edits: &[],
        };
        let mut encoded = Vec::new();
        crate::proto::message::encode::encode_record(&mut encoded, &record).unwrap();
        encoded[PHYSICAL_OFFSET_AT..PHYSICAL_OFFSET_AT + 8].copy_from_slice(&(at + 300).to_be_bytes());
        bytes.extend_from_slice(&encoded);
        assert_eq!(next_record(&bytes, at, 1_000), Some(300));
        assert_eq!(next_record(&bytes, at + 1, 1_000), None, "written for another place");
    }
}
