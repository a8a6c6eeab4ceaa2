//! Locks on files and directories. Each belongs to its open file, not to the process, so it also keeps out a second
//! user within this process.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;

use crate::env::FileLock;

/// A record lock on byte 0 of a file. It conflicts with the lock that Java's `FileChannel.tryLock` takes.
pub(super) struct RecordLock(File);

impl RecordLock {
    pub(super) fn take(path: &Path) -> io::Result<RecordLock> {
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
        match set_record_lock(&file, libc::F_WRLCK as libc::c_short) {
            Ok(()) => Ok(RecordLock(file)),
            Err(error) if error.raw_os_error() == Some(libc::EACCES) => Err(io::ErrorKind::WouldBlock.into()),
            Err(error) => Err(error),
        }
    }
}

impl FileLock for RecordLock {}

/// Unlocks explicitly. Closing is not enough, since a child process shares the open file between its fork and its exec.
impl Drop for RecordLock {
    fn drop(&mut self) {
        let _ = set_record_lock(&self.0, libc::F_UNLCK as libc::c_short);
    }
}

fn set_record_lock(file: &File, kind: libc::c_short) -> io::Result<()> {
    let set = |command| {
        // SAFETY: an all-zero `flock` is valid, the descriptor is open for the whole call, and the kernel only reads
        // `request`.
        checked(unsafe {
            let mut request: libc::flock = std::mem::zeroed();
            request.l_type = kind;
            request.l_whence = libc::SEEK_SET as libc::c_short;
            request.l_len = 1;
            libc::fcntl(file.as_raw_fd(), command, &request)
        })
    };
    match set(libc::F_OFD_SETLK) {
        // Linux before 3.15 has only locks that belong to the process.
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => set(libc::F_SETLK),
        done => done,
    }
}

/// `flock` on a directory itself.
pub(super) struct DirectoryLock(File);

impl DirectoryLock {
    pub(super) fn take(path: &Path) -> io::Result<DirectoryLock> {
        let directory = File::open(path)?;
        // SAFETY: the descriptor is open for the whole call; no memory is passed.
        match checked(unsafe { libc::flock(directory.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) }) {
            Ok(()) => Ok(DirectoryLock(directory)),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(error),
            // Some network file systems lock only files that are open for writing.
            Err(error) => Err(io::Error::new(io::ErrorKind::Unsupported, error)),
        }
    }
}

impl FileLock for DirectoryLock {}

/// Unlocks explicitly, since a forked child may still share the open directory.
impl Drop for DirectoryLock {
    fn drop(&mut self) {
        // SAFETY: the descriptor is open for the whole call; no memory is passed.
        unsafe { libc::flock(self.0.as_raw_fd(), libc::LOCK_UN) };
    }
}

fn checked(result: libc::c_int) -> io::Result<()> {
    match result {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}
