//! The index object of a log range that was uploaded to object storage. It has a head that lists its pages, pages for
//! lookups by queue, and pages for lookups by log position. Each of these is one compressed block.
//!
//! The next offsets of a queue rise from index to index, so a binary search finds an offset. Nothing local grows with
//! the messages in the bucket.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::block::{Flaw, seal_value, unseal_value};
use crate::env::Millis;
use crate::files::snapshot::{Kind, SnapshotError};
use crate::proto::tier::{LogRange, QueueName};

pub(super) const HEAD: Kind = Kind { magic: *b"metaqTIH", version: 1 };
pub(super) const QUEUES: Kind = Kind { magic: *b"metaqTIQ", version: 1 };
pub(super) const POSITIONS: Kind = Kind { magic: *b"metaqTIP", version: 1 };
/// The approximate uncompressed size of an index page.
const PAGE_BYTES: usize = 64 << 10;

/// A range of bytes within an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Place {
    pub at: u32,
    pub len: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Head {
    /// The uploaded range of the log, with `head_len` and `index_len` left unset.
    pub range: LogRange,
    /// For each page of the index by queue: its first queue, and its byte range relative to the head's end.
    pub queue_pages: Vec<(QueueName, Place)>,
    pub position_pages: Vec<(u64, Place)>,
}

/// The index of one queue's blocks of messages within an uploaded range of the log. Every queue that object storage
/// knows has such an entry, even without a block in this range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct QueueIndex {
    pub queue: QueueName,
    /// The queue's next offset at the end of the range.
    pub next: u64,
    pub blocks: Vec<BlockEntry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlockEntry {
    /// The queue offset of the block's first record. `end` is the offset after its last.
    pub first: u64,
    pub end: u64,
    /// The log position of the block's first record.
    pub position: u64,
    /// The store time of the block's last record.
    pub newest: Millis,
    pub content_len: u32,
    pub pack: u16,
    pub place: Place,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PositionPage {
    /// The blocks that this page refers to, each identified by its queue and its first offset.
    blocks: Vec<(QueueName, u64)>,
    /// For each record: its distance in bytes from the previous one, and the index of its block in `blocks`.
    records: Vec<(u32, u16)>,
}

impl Place {
    pub(crate) fn behind(self, base: u32) -> Range<u64> {
        let at = u64::from(base) + u64::from(self.at);
        at..at + u64::from(self.len)
    }
}

impl Head {
    /// Decodes the head of an index object. Checks that it matches the object's name, which holds the range's start
    /// position (`from`) and the random id of the upload (`run`).
    pub(crate) fn decode(bytes: &[u8], from: u64, run: u64) -> Result<Head, Flaw> {
        let head: Head = unseal_value(HEAD, bytes)?;
        if head.range.from >= head.range.to {
            return Err(Flaw::Corrupt("its range is empty"));
        }
        let is_own = (head.range.from, head.range.run) == (from, run);
        is_own.then_some(head).ok_or(Flaw::Corrupt("it is the index of another range"))
    }

    /// Decodes a whole index object. Returns its log range, with the index's lengths filled in, and the entries of all
    /// its queues.
    pub(crate) fn decode_all(bytes: &[u8], from: u64, run: u64) -> Result<(LogRange, Vec<QueueIndex>), Flaw> {
        let Head { range, queue_pages, .. } = Head::decode(bytes, from, run)?;
        let mut pages = bytes;
        super::block::unseal(&mut pages)?;
        let mut queues = Vec::new();
        let mut read_to = 0;
        for (_, Place { at, len }) in queue_pages {
            // Reject overlapping pages, or a short index could list one page a million times.
            if u64::from(at) < read_to {
                return Err(Flaw::Corrupt("its pages overlap"));
            }
            read_to = u64::from(at) + u64::from(len);
            let page = pages.get(at as usize..).and_then(|rest| rest.get(..len as usize));
            queues.extend(QueueIndex::decode_page(page.ok_or(Flaw::Corrupt("a page is cut off"))?)?);
        }
        Ok((LogRange { head_len: (bytes.len() - pages.len()) as u32, index_len: bytes.len() as u32, ..range }, queues))
    }

    /// The page that would hold `key`.
    pub(crate) fn page_of<'a, K: Ord>(pages: &'a [(K, Place)], key: &K) -> Option<&'a (K, Place)> {
        pages[..pages.partition_point(|(first, _)| first <= key)].last()
    }
}

impl QueueIndex {
    pub(crate) fn decode_page(bytes: &[u8]) -> Result<Vec<QueueIndex>, Flaw> {
        unseal_value(QUEUES, bytes)
    }

    /// The approximate size in bytes, encoded or in memory.
    pub(crate) fn size(&self) -> usize {
        size_of::<QueueIndex>() + self.queue.0.len() + self.blocks.len() * size_of::<BlockEntry>()
    }
}

impl PositionPage {
    pub(crate) fn decode(bytes: &[u8]) -> Result<PositionPage, Flaw> {
        unseal_value(POSITIONS, bytes)
    }

    /// The block of the record at `position`, in a page whose first record lies at `first`.
    pub(crate) fn find(&self, first: u64, position: u64) -> Option<&(QueueName, u64)> {
        let mut at = first;
        let (_, block) = self.records.iter().find(|(distance, _)| {
            at = at.saturating_add(u64::from(*distance));
            at == position
        })?;
        self.blocks.get(usize::from(*block))
    }
}

/// Encodes the index of an uploaded range, and returns it with the length of its head. `records` are sorted log
/// positions, each with the index of its block in `blocks`.
pub(super) fn encode(
    range: &LogRange,
    queues: &[QueueIndex],
    blocks: &[(QueueName, BlockEntry)],
    records: impl Iterator<Item = (u64, u32)>,
) -> Result<(Vec<u8>, u32), SnapshotError> {
    let mut head = Head { range: range.clone(), queue_pages: Vec::new(), position_pages: Vec::new() };
    let mut pages = Vec::new();
    let mut size = 0;
    let is_full = |queue: &QueueIndex| {
        size += queue.size();
        size >= PAGE_BYTES && std::mem::take(&mut size) > 0
    };
    for page in queues.split_inclusive(is_full) {
        head.queue_pages.push((page[0].queue.clone(), add_page(QUEUES, &page, &mut pages)?));
    }
    let mut records = records.peekable();
    while let Some(&(first, _)) = records.peek() {
        let mut page = PositionPage::default();
        let mut known = BTreeMap::new();
        let mut last = first;
        let mut size = 0;
        while let Some((position, block)) = records.next_if(|_| size < PAGE_BYTES) {
            let number = *known.entry(block).or_insert_with(|| {
                let (queue, entry) = &blocks[block as usize];
                size += queue.0.len() + 20;
                page.blocks.push((queue.clone(), entry.first));
                page.blocks.len() as u16 - 1
            });
            page.records.push(((position - std::mem::replace(&mut last, position)) as u32, number));
            size += 6;
        }
        head.position_pages.push((first, add_page(POSITIONS, &page, &mut pages)?));
    }
    let mut bytes = Vec::new();
    let head_len = add_page(HEAD, &head, &mut bytes)?.len;
    bytes.extend_from_slice(&pages);
    Ok((bytes, head_len))
}

fn add_page(kind: Kind, page: &impl Serialize, out: &mut Vec<u8>) -> Result<Place, SnapshotError> {
    let at = out.len();
    seal_value(kind, page, out)?;
    Ok(Place { at: at as u32, len: (out.len() - at) as u32 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_queue_and_record_is_found_across_pages() {
        let entry = |first| {
            let place = Place { at: 0, len: 0 };
            BlockEntry { first, end: first + 1, position: 0, newest: Millis(0), content_len: 0, pack: 0, place }
        };
        let blocks: Vec<(QueueName, _)> = (0..3_000).map(|id| (("Orders".into(), id), entry(id.into()))).collect();
        let index_of =
            |(queue, entry): &(QueueName, _)| QueueIndex { queue: queue.clone(), next: 1, blocks: vec![*entry] };
        let queues: Vec<_> = blocks.iter().map(index_of).collect();
        let range = LogRange { from: 1_000, to: 3_001_000, run: 7, ..LogRange::default() };
        let records = (0..30_000).map(|n| (1_000 + u64::from(n) * 100, n % 3_000));
        let (bytes, head_len) = encode(&range, &queues, &blocks, records.clone()).unwrap();

        let head = Head::decode(&bytes[..head_len as usize], 1_000, 7).unwrap();
        assert!(head.queue_pages.len() > 2 && head.position_pages.len() > 2);
        assert!(Head::decode(&bytes, 1_000, 8).is_err());
        assert_eq!(Head::decode_all(&bytes, 1_000, 7).unwrap().1, queues);
        let page = |place: &Place| &bytes[place.behind(head_len).start as usize..];
        for queue in queues.iter().step_by(97) {
            let (_, place) = Head::page_of(&head.queue_pages, &queue.queue).unwrap();
            assert!(QueueIndex::decode_page(page(place)).unwrap().contains(queue));
        }
        for (position, block) in records.step_by(997) {
            let (first, place) = Head::page_of(&head.position_pages, &position).unwrap();
            let page = PositionPage::decode(page(place)).unwrap();
            assert_eq!(page.find(*first, position), Some(&(("Orders".into(), block), block.into())));
            assert_eq!(page.find(*first, position + 1), None);
        }
    }
}
