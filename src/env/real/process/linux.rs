//! The process-level calls that need Linux: page cache eviction, memory limits, CPU affinity, and children that end
//! with their parent.

use std::fs;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command};

use super::{bytes_of, cgroup};

/// Evicts all files below `folder` from the page cache, except for pages that are mapped.
pub fn evict(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            evict(&entry.path())?;
        } else if let Ok(file) = fs::File::open(entry.path()) {
            // The kernel does not evict dirty pages.
            let _ = file.sync_data();
            // SAFETY: the descriptor is open for the whole call; no memory is passed.
            unsafe { libc::posix_fadvise(file.as_raw_fd(), 0, 0, libc::POSIX_FADV_DONTNEED) };
        }
    }
    Ok(())
}

/// Memory that this process can have, in bytes: the machine's, or the limit of its cgroup if that is lower.
pub fn memory() -> io::Result<u64> {
    let machine = bytes_of(&fs::read_to_string("/proc/meminfo")?, "MemTotal:")?;
    Ok(cgroup::memory_limit(Path::new("/")).map_or(machine, |limit| limit.min(machine)))
}

/// CPUs this process may use.
pub fn cpus() -> Vec<usize> {
    // SAFETY: the kernel fills the set we own, whose size is passed; an all-zero set is valid.
    let set = unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        libc::sched_getaffinity(0, size_of::<libc::cpu_set_t>(), &mut set);
        set
    };
    // SAFETY: every index is below the size of the set.
    (0..libc::CPU_SETSIZE as usize).filter(|cpu| unsafe { libc::CPU_ISSET(*cpu, &set) }).collect()
}

/// Runs a process (0: this one) on one CPU only. Threads it starts later inherit that.
pub fn pin(process: u32, cpu: usize) -> io::Result<()> {
    if cpu >= libc::CPU_SETSIZE as usize {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    // SAFETY: the index is below the size of the set (checked above), which the kernel only reads; an all-zero set is
    // valid.
    let done = unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(cpu, &mut set);
        libc::sched_setaffinity(process as libc::pid_t, size_of::<libc::cpu_set_t>(), &set)
    };
    if done == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Starts a child process that gets SIGTERM when this one ends, even by a crash.
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    // SAFETY: between fork and exec only these two system calls are made, which take no memory.
    unsafe {
        command.pre_exec(|| {
            // SIGTERM has to reach the child even if this process ignores it.
            libc::signal(libc::SIGTERM, libc::SIG_DFL);
            match libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGTERM) {
                0 => Ok(()),
                _ => Err(io::Error::last_os_error()),
            }
        });
    }
    command.spawn()
}
