//! Makes page cache pages for the unwritten part of a file, on a blocking thread.
//!
//! It only reads. Preallocated space reads as zeros without I/O, so the pages are clean, no write can be overwritten,
//! and the file's write lock stays free.

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::sync::{Arc, LazyLock, OnceLock};

use memmap2::{Advice, MmapMut, MmapOptions};
use tokio::runtime::Handle;

use super::file_system::{self, EXT4, XFS};
use super::page_cache::PAGE_BITS;
use super::wanted::Wanted;

const HUGE_PAGE: usize = 2 << 20;

/// Whether the kernel takes the advice: it has to be built with transparent huge pages.
static IS_SUPPORTED: LazyLock<bool> = LazyLock::new(|| {
    MmapMut::map_anon(1).and_then(|page| ADVICE.into_iter().try_for_each(|advice| page.advise(advice))).is_ok()
});

/// Without `Random`, the kernel would mark a page to read further ahead, in the thread that touches it first.
const ADVICE: [Advice; 3] = [Advice::HugePage, Advice::Random, Advice::PopulateRead];

/// Makes the pages of one file.
#[derive(Default)]
pub(super) struct PageMaker {
    wanted: Arc<Wanted>,
    gets_huge_pages: OnceLock<bool>,
}

impl PageMaker {
    /// See [`Mapping::prepare`](crate::env::Mapping::prepare).
    pub(super) fn prepare(&self, file: Arc<File>, range: Range<usize>) -> bool {
        let pays = *self.gets_huge_pages.get_or_init(|| gets_huge_pages(&file));
        let Some(runtime) = Handle::try_current().ok().filter(|_| pays) else { return false };
        if self.wanted.set(range) {
            let wanted = Arc::clone(&self.wanted);
            runtime.spawn_blocking(move || {
                while let Some(part) = wanted.take(HUGE_PAGE) {
                    // After a failure, the writes make their own pages.
                    let _ = make(&file, part);
                }
            });
        }
        true
    }
}

/// Small pages would cost more CPU time here than the writer's own pieces do.
fn gets_huge_pages(file: &File) -> bool {
    // SAFETY: the kernel fills the `utsname` we own with C strings; an all-zero one is a valid value.
    let release = unsafe {
        let mut name: libc::utsname = std::mem::zeroed();
        libc::uname(&mut name);
        CStr::from_ptr(name.release.as_ptr()).to_string_lossy().into_owned()
    };
    // With larger base pages, a huge page has 32 MiB or more.
    *PAGE_BITS == 12 && *IS_SUPPORTED && file_system::magic(file).is_some_and(|kind| has_large_folios(kind, &release))
}

fn has_large_folios(file_system: u32, kernel_release: &str) -> bool {
    let mut numbers = kernel_release.split(['.', '-']).map(|number| number.parse::<u32>().unwrap_or(0));
    let version = numbers.next().zip(numbers.next()).unwrap_or_default();
    match file_system {
        XFS => version >= (5, 18),
        EXT4 => version >= (6, 16),
        _ => false,
    }
}

/// Uses a mapping of its own, so that the advice does not apply to the file's readers and its writer.
fn make(file: &File, part: Range<usize>) -> io::Result<()> {
    let mapping = MmapOptions::new().offset(part.start as u64).len(part.len()).map_raw_read_only(file)?;
    ADVICE.into_iter().try_for_each(|advice| mapping.advise(advice))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::super::page_cache::cached_len;
    use super::*;

    #[test]
    fn pages_are_made_and_written_bytes_stay() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(2 * HUGE_PAGE as u64).unwrap();
        file.write_all_at(b"record", 5_000).unwrap();
        let raw = MmapOptions::new().map_raw(&file).unwrap();
        assert_eq!(make(&file, 0..HUGE_PAGE).is_ok(), *IS_SUPPORTED);
        assert_eq!(cached_len(&raw, 0, HUGE_PAGE) == HUGE_PAGE, *IS_SUPPORTED);
        let mut bytes = [0; 6];
        file.read_exact_at(&mut bytes, 5_000).unwrap();
        assert_eq!(&bytes, b"record");
    }

    #[test]
    fn large_folios_depend_on_the_file_system_and_the_kernel() {
        let releases = ["", "5.15.0-91-generic", "6.8.0", "6.16-rc1", "7.0.1"];
        let with = |kind| releases.map(|release| has_large_folios(kind, release));
        assert_eq!(with(XFS), [false, false, true, true, true]);
        assert_eq!(with(EXT4), [false, false, false, true, true]);
        assert_eq!(with(0), [false; 5]);
    }

    #[test]
    fn a_file_that_has_shrunk_is_an_error_and_no_bus_error() {
        assert!(make(&tempfile::tempfile().unwrap(), 0..HUGE_PAGE).is_err());
    }
}
