//! Tests which bytes count as a valid record. All of the scanner's methods must agree on that.

use std::sync::Arc;

use super::*;
use crate::env::{Millis, OpenMode};
use crate::proto::message::encode::blank;
use crate::proto::message::{NewRecord, encode_record, patch_offsets};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::paths;

const SEGMENT: u64 = 16_384;
/// An offset within each test record that falls into its body.
const IN_BODY: usize = 100;

/// A record for the position `at`. Its properties are longer than a page.
fn record(at: u64) -> Vec<u8> {
    let host = "127.0.0.1:10911".parse().unwrap();
    let keys = format!("KEYS\u{1}{}\u{2}", "k".repeat(4500));
    let message = NewRecord::plain("T", &[7; 200], &keys, host, Millis(1));
    let mut bytes = Vec::new();
    encode_record(&mut bytes, &message).unwrap();
    patch_offsets(&mut bytes, QueueOffset(0), PhysicalOffset(at), Millis(1));
    bytes
}

/// The record for `at`, with zeros in a range of it.
fn zeroed(at: u64, range: std::ops::Range<usize>) -> Vec<u8> {
    let mut bytes = record(at);
    bytes[range].fill(0);
    bytes
}

/// A log of one segment that begins with `parts`. The open file outlives its directory.
fn log(parts: &[&[u8]]) -> Segments {
    let env = crate::env::real::env();
    let directory = tempfile::tempdir().unwrap();
    let file = env.disk.open(&directory.path().join(paths::file_name(0)), OpenMode::CreateNew).unwrap();
    file.write_at(0, &parts.concat()).unwrap();
    file.set_len(SEGMENT).unwrap();
    let segment = Segment::open(&env, directory.path(), 0, SEGMENT).unwrap();
    segment.pin().unwrap();
    let mut segments = Segments::default();
    segments.push(Arc::new(segment));
    segments
}

fn walk(segments: &Segments, verify_from: u64) -> u64 {
    let (Stop::EndOfFiles { at } | Stop::Bad { at, .. }) =
        Scanner::new(segments).walk(0, verify_from, |_, _| Ok(())).unwrap();
    at
}

#[test]
fn only_what_is_whole_and_in_its_place_is_passed() {
    let second = record(0).len() as u64;
    let left = (SEGMENT - second) as u32;
    let sector = (second.next_multiple_of(SECTOR) + 2 * SECTOR - second) as usize;
    for (what, bytes, end) in [
        ("a record", record(second), Some(2 * second)),
        ("a filler", blank(left).to_vec(), Some(SEGMENT)),
        ("a filler for another place", blank(left - 1).to_vec(), None),
        ("a record for another place", record(0), None),
        ("a changed body", zeroed(second, IN_BODY..IN_BODY + 1), None),
        ("a missing sector of the properties", zeroed(second, sector..sector + SECTOR as usize), None),
    ] {
        let segments = log(&[&record(0), &bytes]);
        assert_eq!(walk(&segments, second), end.unwrap_or(second), "{what}");
        assert_eq!(Scanner::new(&segments).record_by_record().behind(second).unwrap(), end, "{what}");
    }
}

#[test]
fn a_walk_trusts_bodies_and_properties_before_the_position_to_verify() {
    let len = record(0).len();
    for range in [IN_BODY..IN_BODY + 1, len - 1..len] {
        assert_eq!(walk(&log(&[&zeroed(0, range)]), 1), len as u64);
    }
}

/// The record keeps its offset, and a reader has it repaired.
#[test]
fn a_walk_trusts_a_body_that_breaks_the_seal_before_the_position_to_verify() {
    let mut bytes = record(0);
    seal::reserve(&mut bytes, 0);
    seal::fill(&mut bytes);
    bytes[IN_BODY] ^= 1;
    assert_eq!(walk(&log(&[&bytes]), 1), bytes.len() as u64);
}

#[test]
fn the_search_behind_corruption_takes_only_a_whole_record_in_its_place() {
    let len = record(0).len() as u64;
    let segments = log(&[&record(1), &zeroed(len, IN_BODY..IN_BODY + 1), &record(2 * len)]);
    let mut scanner = Scanner::new(&segments);
    assert!(scanner.record_at(0, BodyCrc::Trust).unwrap().is_none());
    assert_eq!(scanner.next_record(0).unwrap(), 2 * len);
}

/// Corruption can truncate the log, so an I/O error must not be mistaken for it.
#[test]
fn a_failed_read_is_an_error_and_no_corruption() {
    let segments = log(&[&record(0)]);
    segments.first().unwrap().file().unwrap().set_len(4200).unwrap();
    assert!(Scanner::new(&segments).record_by_record().behind(0).is_err());
    assert!(Scanner::new(&segments).next_record(0).is_err());
}
