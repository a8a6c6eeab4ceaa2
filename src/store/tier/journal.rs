//! The records of the topic `rmq_sys_tier`, which hold the changes to the catalog of what is in object storage. A
//! change is encoded as a [`snapshot`] and split into parts. Each part is the body of one record:
//!
//! ```text
//! | version 1 | catalog's id 8 | part 4 | parts 4 | bytes |    big-endian
//! ```
//!
//! These records are stored even while sends are refused for lack of space, because only the next change lets retention
//! delete a segment. For the same reason, a slave with a full disk goes on copying while the catalog holds its oldest
//! segment.

use std::net::SocketAddr;

use super::{Flaw, TierError};
use crate::env::Threshold;
use crate::files::snapshot::{self, Kind};
use crate::proto::message::system;
use crate::proto::tier::Change;
use crate::store::{AppendBatch, Store, SystemTopic};

const VERSION: u8 = 1;
pub(super) const CHANGE: Kind = Kind { magic: *b"metaqTCC", version: 1 };
/// The most bytes of a catalog change in one record. It is capped at a quarter of the segment size.
const PART_BYTES_MAX: u64 = 64 << 10;
const PARTS_IN_BATCH: usize = 16;
/// The highest log position that a catalog change may name. RocketMQ's positions are signed, and below this limit,
/// computing the end of a position's segment cannot overflow.
const POSITION_MAX: u64 = i64::MAX as u64;

pub(super) struct Part<'a> {
    pub id: u64,
    pub number: u32,
    pub count: u32,
    pub bytes: &'a [u8],
}

impl Part<'_> {
    pub(super) fn decode(body: &[u8]) -> Result<Part<'_>, Flaw> {
        let part = |rest| {
            let (id, rest) = <[u8]>::split_first_chunk(rest)?;
            let (number, rest) = rest.split_first_chunk()?;
            let (count, bytes) = rest.split_first_chunk()?;
            let number = u32::from_be_bytes(*number);
            let count = u32::from_be_bytes(*count);
            Some(Part { id: u64::from_be_bytes(*id), number, count, bytes })
        };
        match body.split_first() {
            Some((&VERSION, rest)) => part(rest).ok_or(Flaw::Corrupt("it is cut off")),
            _ => Err(Flaw::Newer),
        }
    }
}

pub(super) fn decode(parts: &[u8]) -> Result<Change, Flaw> {
    let change = snapshot::decode(CHANGE, parts)?;
    let highest_position = match &change {
        Change::State(state) => state.to.max(state.whole_from),
        Change::Add(added) => added.range.from.max(added.range.to),
        Change::Drop(dropped) => dropped.left_to,
        _ => 0,
    };
    (highest_position <= POSITION_MAX).then_some(change).ok_or(Flaw::Corrupt("its positions are impossible"))
}

/// Encodes a change to the catalog as batches of records, which are accepted even when a full disk blocks sends. Append
/// them in order, with no other change between them.
pub(crate) fn batches(
    store: &Store,
    host: SocketAddr,
    id: u64,
    change: &Change,
) -> Result<Vec<AppendBatch>, TierError> {
    let bytes = snapshot::encode(CHANGE, change)?;
    let topic = SystemTopic::open(store, system::TIER_TOPIC, 0, host)?;
    let part_bytes = PART_BYTES_MAX.min(store.segment_size() / 4) as usize;
    let part_bytes = store.env.threshold(Threshold::CatalogPartBytes, part_bytes);
    let parts: Vec<_> = (0u32..).zip(bytes.chunks(part_bytes)).collect();
    let count = (parts.len() as u32).to_be_bytes();
    let batch = |parts: &[(u32, &[u8])]| {
        let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
        for (number, part) in parts {
            let body = [&[VERSION][..], &id.to_be_bytes(), &number.to_be_bytes(), &count, part].concat();
            topic.append_to(&mut batch, store.env.clock.now(), &body, "")?;
        }
        Ok(batch)
    };
    parts.chunks(PARTS_IN_BATCH).map(batch).collect()
}
