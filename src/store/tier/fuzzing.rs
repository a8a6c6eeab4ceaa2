//! Fuzz checks for the objects in a bucket, and for the catalog's journal.
//!
//! A fuzzer cannot guess a checksum. So its bytes serve as the content, and the checks add the framing and checksums as
//! a writer would.

use super::block::{begin_piece, seal, seal_value, take_piece, unseal, unseal_value, verify};
use super::index::{self, HEAD, POSITIONS, Place, QUEUES};
use super::journal::{self, CHANGE, Part};
use super::{Backup, Block, BlockEntry, Head, PositionPage, QueueIndex, backup};
use crate::env::Millis;
use crate::files::snapshot::{self, Kind};
use crate::proto::PhysicalOffset;
use crate::proto::message::{BodyCrc, record};
use crate::proto::tier::{Added, Catalog, Change, LogRange};
use crate::store::epoch::Epochs;

/// Separates the sections of a fuzz input. Unlike a length prefix, it stays valid when the fuzzer inserts bytes.
const SEPARATOR: &[u8] = b"\n--\n";

/// Fuzzes one object format. The first byte selects the format, and the rest is the content. Returns whether it
/// decoded.
pub fn tier(bytes: &[u8]) -> bool {
    let Some((kind, content)) = bytes.split_first() else { return false };
    let checked = match kind {
        b'o' => verify(content).ok(),
        b'z' => compressed(content),
        b'r' => records(content),
        b'p' => pieces(content),
        b'i' => index(content),
        b'b' => backup(content),
        _ => None,
    };
    checked.is_some()
}

pub(crate) fn sections(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut start = 0;
    memchr::memmem::find_iter(bytes, SEPARATOR).chain([bytes.len()]).map(move |end| {
        let section = &bytes[start..end];
        start = end + SEPARATOR.len();
        section
    })
}

/// Decodes fuzzed `content` as a change to the catalog, and checks that it survives a round trip.
pub(crate) fn change(content: &[u8]) -> Option<Change> {
    if let Ok(part) = Part::decode(content) {
        assert!(content.ends_with(part.bytes));
    }
    let change = journal::decode(&snapshot_of(CHANGE, content)).ok()?;
    let encoded = snapshot::encode(CHANGE, &change).expect("a decoded change can be encoded");
    assert_eq!(journal::decode(&encoded).as_ref(), Ok(&change));
    Some(change)
}

/// Fuzzes block decompression. The input is the length of the content, followed by LZ4 data.
fn compressed(bytes: &[u8]) -> Option<()> {
    let data_len = bytes.len().checked_sub(size_of::<u32>())? as u32;
    let block = with_checksum([&data_len.to_be_bytes(), bytes].concat());
    let content = unseal(&mut &block[..]).ok()?;
    assert_eq!(unseal(&mut &block_of(&content)[..]), Ok(content));
    Some(())
}

/// Fuzzes the decoding of a block of one queue's records, with a matching index entry.
fn records(content: &[u8]) -> Option<()> {
    let records: Vec<_> = record::iterate(content, BodyCrc::Trust).flatten().collect();
    let first = records.first()?;
    let last = records.last()?;
    let queue = (first.topic().into(), first.queue_id() as u32);
    let entry = BlockEntry {
        first: first.queue_offset().0,
        end: last.queue_offset().0.saturating_add(1),
        position: first.physical_offset().0,
        newest: last.store_timestamp(),
        content_len: content.len() as u32,
        pack: 0,
        place: Place { at: 0, len: 0 },
    };

    let block = Block::decode(&block_of(content), &queue, &entry).ok()?;
    assert!(block.first_from(entry.newest).is_some(), "the newest record is not found by its time");
    for record in &records {
        let position = record.physical_offset();
        let earliest = records.iter().find(|other| other.physical_offset() == position);
        assert_eq!(block.record_at(position), earliest.map(|record| record.bytes()));
    }
    Some(())
}

/// Fuzzes the decoding of a block that holds raw pieces of the log, and checks the round trip.
fn pieces(content: &[u8]) -> Option<()> {
    let mut rest = content;
    let mut again = Vec::new();
    while !rest.is_empty() {
        let (position, piece) = take_piece(&mut rest)?;
        begin_piece(position, piece.len(), &mut again);
        again.extend_from_slice(piece);
    }
    assert_eq!(again, content);
    Some(())
}

/// Fuzzes the index of an uploaded log range. The input has three sections: the index's head, a page for lookups by
/// queue, and a page for lookups by log position.
fn index(content: &[u8]) -> Option<()> {
    let mut sections = sections(content);
    let head_block = block_of(&snapshot_of(HEAD, sections.next()?));
    let queue_page = block_of(&snapshot_of(QUEUES, sections.next()?));
    let position_page = block_of(&snapshot_of(POSITIONS, sections.next()?));

    let LogRange { from, run, .. } = unseal_value::<Head>(HEAD, &head_block).ok()?.range;
    let mut head = Head::decode(&head_block, from, run).ok()?;
    let _ = Head::decode_all(&[&head_block[..], &queue_page, &position_page].concat(), from, run);

    // The head stores each page's compressed length, which changes with the page's content. The fuzzer cannot keep the
    // two consistent, so correct the length here.
    for (_, place) in &mut head.queue_pages {
        place.len = queue_page.len() as u32;
    }
    let mut whole = Vec::new();
    seal_value(HEAD, &head, &mut whole).expect("a decoded head can be encoded");
    whole.extend_from_slice(&queue_page);
    let (range, queues) = Head::decode_all(&whole, from, run).ok()?;

    let (encoded, _) = index::encode(&range, &queues, &[], std::iter::empty()).expect("an index can be encoded");
    assert_eq!(Head::decode_all(&encoded, from, run).map(|(_, queues)| queues).as_ref(), Ok(&queues));
    look_up(&head, &queues, &PositionPage::decode(&position_page).ok()?);

    let mut rebuilt = Catalog::default();
    rebuilt.apply(Change::Add(Added::of(range, Millis(0), &queues)), 0);
    assert!(rebuilt.to > from, "a rebuild would follow this range in a circle");
    Some(())
}

fn look_up(head: &Head, queues: &[QueueIndex], positions: &PositionPage) {
    for index in queues {
        Head::page_of(&head.queue_pages, &index.queue);
        for block in &index.blocks {
            if let Some((first, place)) = Head::page_of(&head.position_pages, &block.position) {
                place.behind(head.range.head_len);
                positions.find(*first, block.position);
            }
        }
    }
    for (first, _) in &head.position_pages {
        positions.find(*first, head.range.to);
    }
}

fn backup(content: &[u8]) -> Option<()> {
    let backup = Backup::decode(&block_of(&snapshot_of(backup::KIND, content))).ok()?;
    let encoded = backup.encode().expect("a decoded backup can be encoded");
    assert_eq!(Backup::decode(&encoded).as_ref(), Ok(&backup));

    // Repeat two computations that a restore makes with a decoded backup, which must not fail: the end of the last
    // segment, and the start of a new replication epoch.
    assert!(backup.end.checked_next_multiple_of(backup.segment_size).is_some(), "the last segment has no end");
    let mut epochs = Epochs::decode(backup.epochs.as_bytes()).ok()?;
    epochs.begin(PhysicalOffset(backup.end), 1, 0);
    Some(())
}

fn block_of(content: &[u8]) -> Vec<u8> {
    let mut block = Vec::new();
    seal(content, &mut block);
    block
}

fn snapshot_of(kind: Kind, content: &[u8]) -> Vec<u8> {
    let len = content.len() as u32;
    with_checksum([&kind.magic[..], &kind.version.to_be_bytes(), &len.to_be_bytes(), content].concat())
}

fn with_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
    let checksum = crc32fast::hash(&bytes);
    bytes.extend_from_slice(&checksum.to_be_bytes());
    bytes
}
