//! Asks the kernel which pages are in the page cache, so that a read can avoid blocking.

use std::fs::File;
use std::io;
#[cfg(linux_calls)]
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use memmap2::{MmapOptions, MmapRaw};

/// The base-2 logarithm of the page size.
// SAFETY: reads a constant of the system.
static PAGE_BITS: LazyLock<u32> = LazyLock::new(|| unsafe { libc::sysconf(libc::_SC_PAGESIZE) }.trailing_zeros());

/// See [`Mapping::cached_len`](crate::env::Mapping::cached_len). The range is within the mapping.
pub(super) fn cached_len(raw: &MmapRaw, at: usize, len: usize) -> usize {
    let bits = *PAGE_BITS;
    let mut pages = [0_u8; 128];
    let start = raw.as_ptr() as usize + at;
    let mut from = start >> bits << bits;
    let end = start + len;
    while from < end {
        let bytes = (end - from).min(pages.len() << bits);
        // SAFETY: the kernel checks the address, and writes one byte for each page of `bytes`, which `pages` has room for.
        if unsafe { libc::mincore(from as _, bytes, pages.as_mut_ptr().cast()) } != 0 {
            break;
        }
        if let Some(cached) = first_missing(&pages[..((bytes - 1) >> bits) + 1]) {
            from += cached << bits;
            break;
        }
        from += bytes;
    }
    from.saturating_sub(start)
}

/// The index of the first page that `mincore` reports as not in memory.
fn first_missing(states: &[u8]) -> Option<usize> {
    if cfg!(linux_calls) {
        return memchr::memchr(0, states);
    }
    // macOS sets further bits, also for a page that is not in memory.
    states.iter().position(|state| state & 1 == 0)
}

/// See [`File::read_cached_at`](crate::env::File::read_cached_at).
#[cfg(linux_calls)]
pub(super) fn read(file: &File, at: u64, into: &mut [u8]) -> io::Result<usize> {
    let fd = file.as_raw_fd();
    let len = into.len();
    let buffer = libc::iovec { iov_base: into.as_mut_ptr().cast(), iov_len: len };
    let low = at as libc::c_long;
    let high = (at >> 32) as libc::c_long;
    // SAFETY: the descriptor is open for the whole call, and the kernel writes at most `len` bytes into `into`. Not every C
    // library wraps this call.
    let read = unsafe { libc::syscall(libc::SYS_preadv2, fd, &raw const buffer, 1, low, high, libc::RWF_NOWAIT) };
    match usize::try_from(read) {
        // A short read stops at the file's end or at the first page that is missing.
        Ok(read) if read == len || at + read as u64 >= file.metadata()?.len() => Ok(read),
        Ok(_) => Err(io::ErrorKind::WouldBlock.into()),
        Err(_) => match io::Error::last_os_error() {
            error if error.kind() == io::ErrorKind::WouldBlock => Err(error),
            // Most likely the kernel or the file system lacks `RWF_NOWAIT`. Any other error recurs in the fallback.
            _ => read_after_asking(file, at, into),
        },
    }
}

#[cfg(not(linux_calls))]
pub(super) use read_after_asking as read;

/// The fallback without `RWF_NOWAIT`: checks the range with `mincore`, and reads it only if it is all cached.
pub(super) fn read_after_asking(file: &File, at: u64, into: &mut [u8]) -> io::Result<usize> {
    let len = file.metadata()?.len().saturating_sub(at).min(into.len() as u64) as usize;
    let is_cached = |raw: MmapRaw| cached_len(&raw, 0, len) == len;
    if len > 0 && !MmapOptions::new().offset(at).len(len).map_raw_read_only(file).is_ok_and(is_cached) {
        return Err(io::ErrorKind::WouldBlock.into());
    }
    file.read_exact_at(&mut into[..len], at).map(|()| len)
}

/// See [`File::prefetch`](crate::env::File::prefetch).
#[cfg(linux_calls)]
pub(super) fn prefetch(file: &File, at: u64, len: u64) {
    /// The default read-ahead of a device. The kernel shortens longer requests to it.
    const PIECE: u64 = 128 << 10;
    for from in (at..at + len).step_by(PIECE as usize) {
        let piece = PIECE.min(at + len - from);
        // SAFETY: the descriptor is open for the whole call; no memory is passed. A failure only makes the reads slower.
        let _ = unsafe { libc::posix_fadvise(file.as_raw_fd(), from as _, piece as _, libc::POSIX_FADV_WILLNEED) };
    }
}

#[cfg(not(linux_calls))]
pub(super) fn prefetch(_: &File, _: u64, _: u64) {}

/// See [`File::forget_cached`](crate::env::File::forget_cached).
#[cfg(linux_calls)]
pub(super) fn forget(file: &File, at: u64, len: u64) -> io::Result<()> {
    let write_and_wait =
        libc::SYNC_FILE_RANGE_WAIT_BEFORE | libc::SYNC_FILE_RANGE_WRITE | libc::SYNC_FILE_RANGE_WAIT_AFTER;
    // SAFETY: the descriptor is open for the whole call; no memory is passed.
    if unsafe { libc::sync_file_range(file.as_raw_fd(), at as _, len as _, write_and_wait) } != 0 {
        let error = io::Error::last_os_error();
        // Sandboxes such as gVisor lack the call, and have no ext4 of their own.
        if error.kind() != io::ErrorKind::Unsupported {
            return Err(error);
        }
    }
    // SAFETY: the same.
    match unsafe { libc::posix_fadvise(file.as_raw_fd(), at as _, len as _, libc::POSIX_FADV_DONTNEED) } {
        0 => Ok(()),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}

#[cfg(not(linux_calls))]
pub(super) fn forget(_: &File, _: u64, _: u64) -> io::Result<()> {
    Ok(())
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    /// A hole that was never read is in no page cache, whatever the file system.
    #[test]
    fn only_what_is_in_the_page_cache_is_read() {
        const MIB: usize = 1 << 20;
        let file = tempfile::tempfile().unwrap();
        file.set_len(64 * MIB as u64).unwrap();
        file.write_all_at(&vec![7; 2 * MIB], 0).unwrap();
        let raw = MmapOptions::new().map_raw(&file).unwrap();
        assert_eq!(cached_len(&raw, 100, MIB), MIB);
        assert_eq!(cached_len(&raw, 100, 8 * MIB), 2 * MIB - 100);
        assert_eq!(cached_len(&raw, 32 * MIB + 100, 10), 0);

        let mut bytes = [0; 100];
        let missing = read_after_asking(&file, 32 * MIB as u64, &mut bytes).unwrap_err();
        assert_eq!(missing.kind(), io::ErrorKind::WouldBlock);
        file.write_all_at(&[7; 10], 64 * MIB as u64 - 10).unwrap();
        for read in [read, read_after_asking] {
            assert_eq!((read(&file, 5_000, &mut bytes).unwrap(), bytes), (100, [7; 100]));
            assert_eq!(read(&file, 64 * MIB as u64 - 10, &mut bytes).unwrap(), 10, "the file ends");
        }
    }
}
