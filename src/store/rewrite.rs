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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use parking_lot::Mutex;

    use super::*;
    use crate::env::{BoxFuture, Mapping};

    /// An endless file that takes writes only in the range that it last dropped from the page cache.
    #[derive(Default)]
    struct FailedPages {
        dropped: Mutex<Range<u64>>,
        written: Mutex<u64>,
    }

    impl File for FailedPages {
        fn len(&self) -> io::Result<u64> {
            Ok(u64::MAX)
        }

        fn read_at(&self, _: u64, into: &mut [u8]) -> io::Result<usize> {
            Ok(into.len())
        }

        fn forget_cached(&self, at: u64, len: u64) -> io::Result<()> {
            *self.dropped.lock() = at..at + len;
            Ok(())
        }

        fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
            let dropped = self.dropped.lock();
            assert!(dropped.start <= at && at + bytes.len() as u64 <= dropped.end);
            *self.written.lock() += bytes.len() as u64;
            Ok(())
        }

        fn set_len(&self, _: u64) -> io::Result<()> {
            unreachable!()
        }

        fn allocate(&self, _: u64) -> BoxFuture<'static, io::Result<()>> {
            unreachable!()
        }

        fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
            unreachable!()
        }

        fn map(&self, _: u64) -> io::Result<Arc<dyn Mapping>> {
            unreachable!()
        }
    }

    #[test]
    fn a_range_over_two_folios_goes_to_new_pages_in_both() {
        let file = FailedPages::default();
        rewrite(&file, FOLIO_MAX - 10..FOLIO_MAX + 20, &Canaries::default()).unwrap();
        assert_eq!(*file.written.lock(), 30);
    }
}
