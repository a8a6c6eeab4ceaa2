//! Verifies the index files against the commit log.

use std::io;
use std::path::Path;
use std::sync::Arc;

use super::log::LogReader;
use super::report::{CheckReport, Severity};
use crate::env::{Disk, File, Millis, OpenMode};
use crate::proto::PhysicalOffset;
use crate::proto::message::properties;
use crate::store::index::{
    ENTRY_SIZE, HEADER_SIZE, IndexEntry, IndexGeometry, IndexHeader, IndexRecord, SLOT_SIZE, key_hash,
};

/// Bytes read at once.
const WINDOW: u64 = 64 * 1024;

/// Caches the keys and store time of the record that the last index entry pointed to, since one record's entries are
/// adjacent.
struct LastRecord {
    at: i64,
    /// The sorted hashes of the record's keys and tag. `None` if no record is at that position.
    hashes: Option<Vec<u32>>,
    stored: Millis,
}

/// Checks all index files in `directory`.
pub(super) fn check(
    disk: &Arc<dyn Disk>,
    directory: &Path,
    configured: Option<IndexGeometry>,
    log: &mut LogReader,
    report: &mut CheckReport,
) -> io::Result<()> {
    for entry in super::list(&**disk, directory)? {
        let path = directory.join(&entry.name);
        if entry.is_dir || entry.name.len() != 17 || !entry.name.bytes().all(|byte| byte.is_ascii_digit()) {
            report.add(Severity::Note, &path, 0, "invalid name for an index file");
            continue;
        }
        report.index_files += 1;
        let file = disk.open(&path, OpenMode::Read)?;
        let len = file.len()?;
        let geometry = match configured {
            Some(geometry) => geometry,
            None => super::geometry::detect(&*file)?.unwrap_or(IndexGeometry::DEFAULT),
        };
        if len != geometry.file_len() {
            let expected = geometry.file_len();
            let what = format!(
                "not checked: the file has {len} bytes, but {} slots and {} entries need {expected}",
                geometry.slots(),
                geometry.entries()
            );
            report.add(Severity::Note, &path, 0, what);
            continue;
        }
        let mut header = [0; HEADER_SIZE];
        file.read_at(0, &mut header)?;
        match IndexHeader::decode(&header, geometry) {
            Ok(header) => check_file(&path, &*file, geometry, &header, log, report)?,
            Err(error) => report.corruption_if_closed(&path, 0, error.to_string()),
        }
    }
    Ok(())
}

/// Checks an index file's entries in insertion order, which also yields the value that each slot must hold.
fn check_file(
    path: &Path,
    file: &dyn File,
    geometry: IndexGeometry,
    header: &IndexHeader,
    log: &mut LogReader,
    report: &mut CheckReport,
) -> io::Result<()> {
    let mut newest = vec![0_u32; geometry.slots() as usize];
    let mut last = LastRecord { at: -1, hashes: None, stored: Millis(0) };
    let mut ends = (header.begin_phy_offset.0 as i64, header.begin_phy_offset.0 as i64);
    let entries_at = geometry.entry_at(1);
    let entries_len = u64::from(header.index_count - 1) * ENTRY_SIZE as u64;
    let window = WINDOW - WINDOW % ENTRY_SIZE as u64;
    read_windows(file, entries_at, entries_len, window, |at, bytes| {
        for (place, raw) in bytes.as_chunks::<ENTRY_SIZE>().0.iter().enumerate() {
            let at = at + (place * ENTRY_SIZE) as u64;
            let number = ((at - geometry.entry_at(0)) / ENTRY_SIZE as u64) as u32;
            let entry = IndexEntry::decode(raw);
            let slot = &mut newest[geometry.slot_of(entry.key_hash) as usize];
            if entry.previous != *slot as i32 {
                let what = format!("entry {number} follows {} in its chain, not {}", *slot, entry.previous);
                report.corruption_if_closed(path, at + 16, what);
            }
            *slot = number;
            if number == 1 {
                ends.0 = entry.phy_offset;
            }
            ends.1 = entry.phy_offset;
            check_entry(path, at, number, &entry, header, &mut last, log, report)?;
        }
        Ok(())
    })?;
    if ends != (header.begin_phy_offset.0 as i64, header.end_phy_offset.0 as i64) {
        let what = format!(
            "the header spans {} to {}, the entries {} to {}",
            header.begin_phy_offset.0, header.end_phy_offset.0, ends.0, ends.1
        );
        report.corruption_if_closed(path, 16, what);
    }
    check_slots(path, file, geometry, header, &newest, report)
}

#[allow(clippy::too_many_arguments)] // an entry, its position, and the data to check it against
fn check_entry(
    path: &Path,
    at: u64,
    number: u32,
    entry: &IndexEntry,
    header: &IndexHeader,
    last: &mut LastRecord,
    log: &mut LogReader,
    report: &mut CheckReport,
) -> io::Result<()> {
    if (0..report.log_min.0 as i64).contains(&entry.phy_offset) {
        return Ok(()); // the record expired
    }
    if last.at != entry.phy_offset {
        let mut found = LastRecord { at: entry.phy_offset, hashes: None, stored: Millis(0) };
        if let (Ok(view), true) = (log.record(PhysicalOffset(entry.phy_offset as u64))?, entry.phy_offset >= 0) {
            let topic = view.topic();
            let properties = view.properties();
            let record = IndexRecord::of(&view, &topic, &properties);
            // From 5.4.0 on Apache RocketMQ indexes the tag too, as `topic#T#tag`.
            let tag = properties::find(&properties, properties::TAGS).map(|tag| key_hash(&topic, &format!("T#{tag}")));
            let mut hashes: Vec<u32> = record.keys().map(|key| key_hash(&topic, key)).chain(tag).collect();
            hashes.sort_unstable();
            found.hashes = Some(hashes);
            found.stored = view.store_timestamp();
        }
        *last = found;
    }
    match &last.hashes {
        None => {
            let what = format!("entry {number} points to {}, where no record starts", entry.phy_offset);
            report.corruption_if_closed(path, at + 4, what);
        }
        Some(hashes) if hashes.binary_search(&entry.key_hash).is_err() => {
            let what = format!("entry {number}: the record at {} has no key of that hash", entry.phy_offset);
            report.corruption_if_closed(path, at, what);
        }
        // The first entry is exempt, because its time is relative to the previous file. See `IndexEntry::time_diff`.
        Some(_) if number > 1 && entry.time_diff != header.time_diff(last.stored) as i32 => {
            let expected = header.time_diff(last.stored);
            let what = format!("entry {number} has time {} s, its record {expected} s", entry.time_diff);
            report.corruption_if_closed(path, at + 12, what);
        }
        Some(_) => report.index_entries += 1,
    }
    if last.hashes.is_some() {
        let (field, in_header, at) = match number {
            1 => ("beginTimestamp", header.begin_timestamp, 0),
            _ if number + 1 == header.index_count => ("endTimestamp", header.end_timestamp, 8),
            _ => return Ok(()),
        };
        if in_header != last.stored {
            let what = format!("{field} is {}, its record has {}", in_header.0, last.stored.0);
            report.corruption_if_closed(path, at, what);
        }
    }
    Ok(())
}

fn check_slots(
    path: &Path,
    file: &dyn File,
    geometry: IndexGeometry,
    header: &IndexHeader,
    newest: &[u32],
    report: &mut CheckReport,
) -> io::Result<()> {
    let mut expected = newest.iter();
    read_windows(file, geometry.slot_at(0), newest.len() as u64 * SLOT_SIZE as u64, WINDOW, |at, bytes| {
        for (place, raw) in bytes.as_chunks::<SLOT_SIZE>().0.iter().enumerate() {
            let expected = expected.next().copied().unwrap_or_default();
            let found = u32::from_be_bytes(*raw);
            if found != expected {
                let at = at + (place * SLOT_SIZE) as u64;
                report.corruption_if_closed(
                    path,
                    at,
                    format!("the slot holds entry {found}, its newest is {expected}"),
                );
            }
        }
        Ok(())
    })?;
    let used = newest.iter().filter(|number| **number != 0).count();
    if used != header.hash_slot_count as usize {
        let what = format!("the header counts {} slots in use, there are {used}", header.hash_slot_count);
        report.corruption_if_closed(path, 32, what);
    }
    Ok(())
}

/// Reads `len` bytes from `start` on in chunks of `window` bytes, and calls `each` with every chunk and its position.
fn read_windows(
    file: &dyn File,
    start: u64,
    len: u64,
    window: u64,
    mut each: impl FnMut(u64, &[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let mut bytes = Vec::new();
    let mut at = start;
    while at < start + len {
        bytes.resize(window.min(start + len - at) as usize, 0);
        if file.read_at(at, &mut bytes)? < bytes.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        each(at, &bytes)?;
        at += bytes.len() as u64;
    }
    Ok(())
}
