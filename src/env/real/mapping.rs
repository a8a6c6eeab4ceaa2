//! Mapped files.

use std::fs::File;
use std::io;
#[cfg(target_os = "linux")]
use std::os::fd::AsRawFd;
use std::sync::{Arc, Weak};

use memmap2::{Advice, MmapOptions, MmapRaw};

use super::disk::blocking;
use crate::env::{BoxFuture, Mapping};

/// Pages are 4 KiB on every machine we run on; a larger page only makes the walk touch each one more than once.
const PAGE: usize = 4096;

/// A shared, writable mapping of the first bytes of a file.
pub(super) struct SharedMapping {
    raw: Arc<MmapRaw>,
    /// A mapping needs no descriptor, and does not keep one open.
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
        super::page_cache::cached_len(&self.raw, at, len)
    }

    fn read(&self, at: usize, into: &mut [u8]) {
        let from = self.range(at, into.len());
        // SAFETY: the source range is mapped (checked above) and lives as long as `self`; `into` is ours alone, so the
        // ranges do not overlap. Another thread may write elsewhere in the mapping; by the trait's contract not here.
        unsafe { std::ptr::copy_nonoverlapping(from, into.as_mut_ptr(), into.len()) }
    }

    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>) {
        let from = self.range(at, len);
        out.reserve(len);
        // SAFETY: as in `read`; the destination is the reserved, unused capacity of `out`, which the copy fills before
        // the length says so.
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
        self.range(at, len);
        populate(&self.raw, at, at + len);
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

#[cfg(target_os = "linux")]
fn start_writing(file: &File, at: usize, len: usize) {
    // SAFETY: the descriptor is open for the whole call; no memory is passed. Without a flag that waits the call takes no
    // error away from the next sync.
    let _ = unsafe { libc::sync_file_range(file.as_raw_fd(), at as _, len as _, libc::SYNC_FILE_RANGE_WRITE) };
}

/// The next sync does all the work.
#[cfg(not(target_os = "linux"))]
fn start_writing(_: &File, _: usize, _: usize) {}

#[cfg(target_os = "linux")]
fn load(raw: &MmapRaw, at: usize, len: usize) -> io::Result<()> {
    // Where the file system has huge pages they cost a tenth of the processor time, else reading ahead still halves
    // it. From the beginning on, since each range with advice of its own counts against `vm.max_map_count`.
    let _ = raw.advise_range(Advice::HugePage, 0, at + len);
    let _ = raw.advise_range(Advice::Sequential, 0, at + len);
    raw.advise_range(Advice::PopulateRead, at, len)
}

/// Asks for the range, but cannot tell whether it can be read.
#[cfg(not(target_os = "linux"))]
fn load(raw: &MmapRaw, at: usize, len: usize) -> io::Result<()> {
    raw.advise_range(Advice::WillNeed, at, len)?;
    Err(io::ErrorKind::Unsupported.into())
}

/// Takes the whole pages of a range out of the process's page table. The mapping is shared, so what was written is the
/// page cache's by then and nothing is lost; who reads them here again finds them there.
fn unmap(raw: &MmapRaw, at: usize, len: usize) {
    let first = at.next_multiple_of(PAGE);
    let end = (at + len) / PAGE * PAGE;
    if first < end {
        // SAFETY: the range is mapped (checked by the caller) for as long as `raw` lives, and of a shared mapping this
        // advice drops no byte. A failure only means that the next sync is slower.
        let _ = unsafe { libc::madvise(raw.as_mut_ptr().add(first).cast(), end - first, libc::MADV_DONTNEED) };
    }
}

/// Maps pages of the file that are in memory for writing, by a system call where the kernel has one for it (5.14); else
/// the writer faults once for each.
#[cfg(target_os = "linux")]
fn populate(raw: &MmapRaw, from: usize, to: usize) {
    const MADV_POPULATE_WRITE: libc::c_int = 23;
    let first = from / PAGE * PAGE;
    // SAFETY: the range is mapped (checked by the caller) for as long as `raw` lives, and this advice changes no byte.
    let _ = unsafe { libc::madvise(raw.as_mut_ptr().add(first).cast(), to - first, MADV_POPULATE_WRITE) };
}

#[cfg(not(target_os = "linux"))]
fn populate(_: &MmapRaw, _: usize, _: usize) {}
