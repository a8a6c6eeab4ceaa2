//! Detects missing index files. Their names do not reveal a gap, so the log between them is scanned for keys.

use std::io;

use super::scan::Scanner;
use crate::proto::PhysicalOffset;
use crate::proto::message::record::BodyCrc;
use crate::store::commit_log::Segments;
use crate::store::dispatcher::with_index_record;

/// The most records that are checked for keys between two index files. A few are enough, since every message that metaq
/// stores has a key.
const RECORDS_MAX: usize = 16;

/// Finds the first index file that is preceded by unindexed records with keys, and returns the position of its first
/// record. `spans` holds the positions of each file's first and last record, oldest first. Unreadable records count as
/// no gap.
pub(super) fn first(segments: &Segments, spans: &[(PhysicalOffset, PhysicalOffset)]) -> Option<PhysicalOffset> {
    let log_min = segments.first()?.base();
    let mut scanner = Scanner::new(segments).record_by_record();
    let indexed = std::iter::once(None).chain(spans.iter().map(|(_, last)| Some(last.0).filter(|at| *at >= log_min)));
    spans.iter().zip(indexed).find_map(|((begin, _), indexed)| {
        let from = indexed.map_or(Some(log_min), |last| scanner.behind(last).ok()?)?;
        has_keys(&mut scanner, from, begin.0).ok()?.then_some(*begin)
    })
}

/// Whether a record with keys lies at position 0.
pub(super) fn has_keys_at_zero(segments: &Segments) -> bool {
    has_keys(&mut Scanner::new(segments).record_by_record(), 0, 1).unwrap_or(false)
}

fn has_keys(scanner: &mut Scanner<'_>, mut at: u64, end: u64) -> io::Result<bool> {
    for _ in 0..RECORDS_MAX {
        if at >= end {
            break;
        }
        let record = scanner.record_at(at, BodyCrc::Verify)?;
        if record.is_some_and(|record| with_index_record(&record, PhysicalOffset(at), |it| it.keys().next().is_some()))
        {
            return Ok(true);
        }
        at = scanner.behind(at)?.unwrap_or(end);
    }
    Ok(false)
}
