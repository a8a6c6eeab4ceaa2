//! Writes a part of a file again after a crash, in case an fsync of it has failed.
//!
//! A failed fsync leaves its pages readable but clean, so no later fsync stores them. On ext4 it may not even help to
//! dirty them again: their extent can stay marked as unwritten, and then reads as zeros once they are evicted. So the
//! bytes go to new pages.

use std::io;
use std::ops::Range;

use crate::env::{Canaries, Canary, FOLIO_MAX, File};

/// Writes the bytes in `range` back unchanged, so that the next fsync stores them. The file must not be mapped.
///
/// Truncate the file at the range's end first. Failed pages behind it are dropped too, and some kernels then fail every
/// read of their blocks.
pub(super) fn rewrite(file: &dyn File, range: Range<u64>, canaries: &Canaries) -> io::Result<()> {
    let mut bytes = Vec::new();
    let mut at = range.start;
    while at < range.end {
        let folio = at / FOLIO_MAX * FOLIO_MAX;
        bytes.resize((range.end.min(folio + FOLIO_MAX) - at) as usize, 0);
        if file.read_at(at, &mut bytes)? < bytes.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if !canaries.has(Canary::FailedPagesReused) {
            file.forget_cached(folio, FOLIO_MAX)?;
        }
        file.write_at(at, &bytes)?;
        at += bytes.len() as u64;
    }
    Ok(())
}
