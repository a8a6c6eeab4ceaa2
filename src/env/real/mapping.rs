//! [`Mapping`] with `mmap` and `madvise`.

use std::fs::File;
use std::io;
#[cfg(linux_calls)]
use std::os::fd::AsRawFd;
use std::sync::{Arc, Weak};

use memmap2::{Advice, MmapOptions, MmapRaw};

use super::disk::blocking;
use crate::env::{BoxFuture, Mapping};

/// The page size to which ranges are aligned for `madvise`. With larger pages the advice may fail, which only costs
/// speed.
const PAGE: usize = 4096;

/// A shared, writable mapping of the first bytes of a file.
pub(super) struct SharedMapping {
    raw: Arc<MmapRaw>,
    /// The file, for writeback. The reference is weak, so that a mapping keeps no descriptor open.
    file: Weak<File>,
}

impl SharedMapping {
    pub(super) fn new(file: &Arc<File>, len: u64) -> io::Result<Self> {
        let len = usize::try_from(len).map_err(|_| io::Error::from(io::ErrorKind::InvalidInput))?;
        let raw = Arc::new(MmapOptions::new().len(len).map_raw(&**file)?);
        Ok(SharedMapping { raw, file: Arc::downgrade(file) })
    }

    /// Address of `at`, after checking that `len` bytes from it are mapped.
    fn range(&self, at: usize, len: usize) -> *mut u8 {
        let end = at.checked_add(len).expect("a range within the mapping");
        assert!(end <= self.raw.len(), "{at}+{len} is beyond the mapping's {} bytes", self.raw.len());
        self.raw.as_mut_ptr().wrapping_add(at)
    }
}

impl Mapping for SharedMapping {
    fn len(&self) -> usize {
        self.raw.len()
    }

    fn cached_len(&self, at: usize, len: usize) -> usize {
        self.range(at, len);
        super::residency::cached_len(&self.raw, at, len)
    }

    #[cfg(feature = "internals")]
    fn read(&self, at: usize, into: &mut [u8]) {
        let from = self.range(at, into.len());
        // SAFETY: the source range is mapped (checked above) and lives as long as `self`; `into` is ours alone, so the
        // ranges do not overlap. Another thread may write elsewhere in the mapping; by the trait's contract not here.
        unsafe { std::ptr::copy_nonoverlapping(from, into.as_mut_ptr(), into.len()) }
    }

    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>) {
        let from = self.range(at, len);
        out.reserve(len);
        // SAFETY: the source range is mapped, and no other thread writes there. The destination is the reserved,
        // unused capacity of `out`, which the copy fills before the length says so.
        unsafe {
            std::ptr::copy_nonoverlapping(from, out.as_mut_ptr().add(out.len()), len);
            out.set_len(out.len() + len);
        }
    }

    fn write(&self, at: usize, bytes: &[u8]) {
        let to = self.range(at, bytes.len());
        // SAFETY: the destination range is mapped writable (checked above); `bytes` is a shared slice outside of the
        // mapping. No other thread accesses this range before the writer publishes it (the trait's contract).
        unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), to, bytes.len()) }
    }

    fn prefault(&self, at: usize, len: usize) {
        self.try_prefault(at, len);
    }

    fn try_prefault(&self, at: usize, len: usize) -> bool {
        self.range(at, len);
        populate(&self.raw, at, at + len)
    }

    fn write_back(&self, at: usize, len: usize) {
        self.range(at, len);
        unmap(&self.raw, at, len);
        let Some(file) = self.file.upgrade() else { return };
        start_writing(&file, at, len);
    }

    fn load(&self, at: usize, len: usize) -> BoxFuture<'static, io::Result<()>> {
        self.range(at, len);
        let raw = Arc::clone(&self.raw);
        Box::pin(blocking(move || load(&raw, at, len)))
    }

    fn release(&self, at: usize, len: usize) -> BoxFuture<'static, ()> {
        self.range(at, len);
        let raw = Arc::clone(&self.raw);
        Box::pin(async move {
            let _ = tokio::task::spawn_blocking(move || unmap(&raw, at, len)).await;
        })
    }
}

#[cfg(linux_calls)]
fn start_writing(file: &File, at: usize, len: usize) {
    // SAFETY: the descriptor is open for the whole call; no memory is passed. Without a flag that waits the call takes no
    // error away from the next sync.
    let _ = unsafe { libc::sync_file_range(file.as_raw_fd(), at as _, len as _, libc::SYNC_FILE_RANGE_WRITE) };
}

/// Does nothing: without `sync_file_range`, the next fsync writes everything.
#[cfg(not(linux_calls))]
fn start_writing(_: &File, _: usize, _: usize) {}

#[cfg(linux_calls)]
fn load(raw: &MmapRaw, at: usize, len: usize) -> io::Result<()> {
    // Huge pages cut the CPU time to a tenth where the file system has them; otherwise read-ahead halves it. The advice
    // starts at 0, since each range with its own advice counts against `vm.max_map_count`.
    let _ = raw.advise_range(Advice::HugePage, 0, at + len);
    let _ = raw.advise_range(Advice::Sequential, 0, at + len);
    raw.advise_range(Advice::PopulateRead, at, len)
}

/// Starts read-ahead, and returns `Unsupported`, because this system cannot tell whether the range is readable.
#[cfg(not(linux_calls))]
fn load(raw: &MmapRaw, at: usize, len: usize) -> io::Result<()> {
    raw.advise_range(Advice::WillNeed, at, len)?;
    Err(io::ErrorKind::Unsupported.into())
}

/// Drops the whole pages of a range from the process's page table. Nothing is lost: the mapping is shared, so the
/// written bytes stay in the page cache.
fn unmap(raw: &MmapRaw, at: usize, len: usize) {
    let first = at.next_multiple_of(PAGE);
    let end = (at + len) / PAGE * PAGE;
    if first < end {
        // SAFETY: the range is mapped (checked by the caller) for as long as `raw` lives, and of a shared mapping this
        // advice drops no byte. A failure only means that the next sync is slower.
        let _ = unsafe { libc::madvise(raw.as_mut_ptr().add(first).cast(), end - first, libc::MADV_DONTNEED) };
    }
}

/// Prefaults a range for writing with one system call. Before Linux 5.14 the call fails, and the writer takes one page
/// fault for each page.
#[cfg(linux_calls)]
fn populate(raw: &MmapRaw, from: usize, to: usize) -> bool {
    const MADV_POPULATE_WRITE: libc::c_int = 23;
    let first = from / PAGE * PAGE;
    // SAFETY: the range is mapped (checked by the caller) for as long as `raw` lives, and this advice changes no byte.
    unsafe { libc::madvise(raw.as_mut_ptr().add(first).cast(), to - first, MADV_POPULATE_WRITE) == 0 }
}

#[cfg(not(linux_calls))]
fn populate(_: &MmapRaw, _: usize, _: usize) -> bool {
    false
}
