//! Fallbacks for the process-level calls that need Linux.

use std::io;
use std::path::Path;
use std::process::{Child, Command};

/// Returns `Unsupported`: evicting files from the page cache needs Linux.
pub fn evict(_folder: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Memory of this machine in bytes.
pub fn memory() -> io::Result<u64> {
    // SAFETY: reads constants of the system.
    let (pages, page) = unsafe { (libc::sysconf(libc::_SC_PHYS_PAGES), libc::sysconf(libc::_SC_PAGESIZE)) };
    match (u64::try_from(pages), u64::try_from(page)) {
        (Ok(pages), Ok(page)) => Ok(pages * page),
        _ => Err(io::ErrorKind::Unsupported.into()),
    }
}

/// CPUs that this process can be pinned to: none on this system.
pub fn cpus() -> Vec<usize> {
    Vec::new()
}

/// Returns `Unsupported`: pinning a process to a CPU needs Linux.
pub fn pin(_process: u32, _cpu: usize) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Starts a child process. On this system, it keeps running if its parent is killed.
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    command.spawn()
}
