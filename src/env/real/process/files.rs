//! Inspects a server's files for `metaq bench`: cached pages, device reads, and deleted files that are still open.

use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// How many of a file's first `len` bytes are in the page cache.
pub(crate) fn cached_bytes(path: &Path, len: u64) -> io::Result<u64> {
    let mapping = memmap2::MmapOptions::new().len(len as usize).map_raw_read_only(&fs::File::open(path)?)?;
    // SAFETY: reads a constant of the system.
    let page = unsafe { libc::sysconf(libc::_SC_PAGESIZE) }.max(1) as usize;
    let mut pages = vec![0_u8; mapping.len().div_ceil(page)];
    // SAFETY: the range is mapped, and `pages` has the one byte for each of its pages that the kernel writes.
    if unsafe { libc::mincore(mapping.as_mut_ptr().cast(), mapping.len(), pages.as_mut_ptr().cast()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(len.min((pages.iter().filter(|state| *state & 1 == 1).count() * page) as u64))
}

/// Bytes that devices have read for a process, with all its threads. Hits in the page cache do not count.
pub(crate) fn device_reads(process: u32) -> io::Result<u64> {
    let counts = fs::read_to_string(format!("/proc/{process}/io"))?;
    let bytes = counts.lines().find_map(|line| line.strip_prefix("read_bytes: ")?.parse().ok());
    bytes.ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Whether a process has a deleted file of this name open or mapped, which keeps its space in use.
pub(crate) fn holds_deleted(process: u32, name: &Path) -> io::Result<bool> {
    let deleted = format!("{} (deleted)", name.display());
    let mut open = fs::read_dir(format!("/proc/{process}/fd"))?.flatten().flat_map(|entry| fs::read_link(entry.path()));
    Ok(open.any(|target| target.as_os_str() == deleted.as_str())
        || fs::read_to_string(format!("/proc/{process}/maps"))?.contains(&deleted))
}

/// Makes a file look as if it was last written `age` ago.
pub(crate) fn backdate(path: &Path, age: Duration) -> io::Result<()> {
    fs::File::open(path)?.set_modified(SystemTime::now() - age)
}
