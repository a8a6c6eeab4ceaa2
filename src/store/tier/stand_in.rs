//! Builds filler for lost records, so that recovery and slaves can read past the gap.

use std::net::{Ipv4Addr, SocketAddr};

use crate::env::Millis;
use crate::proto::message::encode::blank;
use crate::proto::message::record::{BLANK_SIZE, OVERHEAD_V1};
use crate::proto::message::{NewRecord, encode_record, patch_offsets, sys_flag};
use crate::proto::{PhysicalOffset, QueueOffset};

/// The topic of placeholder records. It has one character, so that a placeholder fits wherever a real record did.
const TOPIC: &str = "-";
const BYTES_MIN: usize = OVERHEAD_V1 + TOPIC.len();
const BYTES_MAX: usize = 1 << 20;

/// Fills `gap`, at log position `at`, with placeholder records that get no queue entry, or with an end-of-segment
/// marker. `None` if the gap is too small for that.
pub(super) fn fill(mut gap: &mut [u8], mut at: u64, ends_segment: bool) -> Option<()> {
    if ends_segment {
        let filler = blank(gap.len() as u32);
        gap.get_mut(..BLANK_SIZE)?.copy_from_slice(&filler);
        return Some(());
    }
    while !gap.is_empty() {
        let len = if gap.len() < BYTES_MAX + BYTES_MIN { gap.len() } else { BYTES_MAX };
        let (own, rest) = gap.split_at_mut(len);
        own.copy_from_slice(&record(at, len.checked_sub(BYTES_MIN)?)?);
        gap = rest;
        at += len as u64;
    }
    Some(())
}

fn record(at: u64, body_len: usize) -> Option<Vec<u8>> {
    let host = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let body = vec![0; body_len];
    let record =
        NewRecord { sys_flag: sys_flag::TRANSACTION_ROLLBACK, ..NewRecord::plain(TOPIC, &body, "", host, Millis(0)) };
    let mut bytes = Vec::new();
    encode_record(&mut bytes, &record).ok()?;
    patch_offsets(&mut bytes, QueueOffset(0), PhysicalOffset(at), Millis(0));
    Some(bytes)
}
