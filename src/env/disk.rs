//! Files and directories.
//!
//! What a caller may rely on after a power cut: bytes of a file for which [`File::sync`] returned `Ok` after they were
//! written, under a name for which [`Disk::sync_dir`] returned `Ok` after it was made. Nothing else. After a process
//! crash alone, everything written is there. After a failed sync the state of the unsynced bytes is unknown, and a
//! later sync that succeeds proves nothing about them.

use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::future::BoxFuture;

use super::Millis;

/// How [`Disk::open`] treats a missing or present file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// For reading; the file must be there.
    Read,
    /// For reading and writing; the file must be there.
    Write,
    /// For reading and writing; made empty if it is missing.
    CreateOrOpen,
    /// For reading and writing; it must not be there.
    CreateNew,
    /// For reading and writing; made empty whether it was there or not.
    Truncate,
}

/// What [`Disk::metadata`] tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// Length in bytes; unspecified for a directory.
    pub len: u64,
    /// Time of the last change of the content.
    pub modified: Millis,
    /// Whether it is a directory.
    pub is_dir: bool,
}

/// An entry of a directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DirEntry {
    /// File name without its directory.
    pub name: String,
    /// Whether it is a directory.
    pub is_dir: bool,
}

/// Space of the partition that holds a path, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Space {
    /// What is used and what this process may still use, together.
    pub total: u64,
    /// What this process may still use.
    pub available: u64,
}

/// The disk of one node. Paths are used as given. Syncs and allocations are futures. Reading what is not in the page cache
/// and freeing a large file block the calling thread: that belongs into [`Disk::offload`].
pub trait Disk: Send + Sync + 'static {
    /// Runs `work` on a thread that serves no connection, so that it may wait for the device. Dropping the future ends the
    /// work at its next await. The default is for a disk that never blocks.
    fn offload(&self, work: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        work
    }

    /// Opens or makes a file.
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>>;

    /// [`OpenMode::CreateNew`] for a file that only its owner may read. The default is for a disk with one user.
    fn create_private(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.open(path, OpenMode::CreateNew)
    }

    /// Makes a directory and all missing ones above it.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;

    /// The same for a directory that other users may not enter; one that exists is closed to them. The default is for a disk with
    /// one user.
    fn create_private_dir(&self, path: &Path) -> io::Result<()> {
        self.create_dir_all(path)
    }

    /// Entries of a directory, sorted by name; names that are not UTF-8 are left out.
    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>>;

    /// Metadata of a file or directory.
    fn metadata(&self, path: &Path) -> io::Result<Metadata>;

    /// Renames a file over an existing one, atomically as seen by running processes.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file. Open handles and mappings stay usable.
    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes a directory and all below it.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Makes creations, renames and removals in this directory survive a power cut.
    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>>;

    /// Space of the partition that holds `path`.
    fn space(&self, path: &Path) -> io::Result<Space>;

    /// Memory of this machine or container in bytes: about what of its files it can hold.
    fn memory(&self) -> u64 {
        10 << 30
    }

    /// Takes the exclusive lock of RocketMQ's store (an fcntl record lock on byte 0), making the file if needed.
    /// `WouldBlock` if it is held, also by this process. Dropping the lock releases it.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>>;

    /// Takes an exclusive lock on a directory that exists, and puts no file into it. `WouldBlock` if it is held, under
    /// whatever path; `Unsupported` if the file system has no such lock. The default is for a disk with one user.
    fn lock_dir(&self, _path: &Path) -> io::Result<Box<dyn FileLock>> {
        struct OnlyUser;
        impl FileLock for OnlyUser {}
        Ok(Box::new(OnlyUser))
    }

    /// The file that a path leads to, its symbolic links followed, also one that is not there yet.
    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        Ok(path.to_owned())
    }

    /// Gives the file `to` the permissions of `from`, and its owner as far as this process may.
    fn copy_permissions(&self, from: &Path, to: &Path) -> io::Result<()> {
        let _ = (from, to);
        Ok(())
    }

    /// The bytes of a small file, `bytes_max` at most. A pipe, which has no length, is read until its writer closes it.
    fn read_to_end(&self, path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
        let file = self.open(path, OpenMode::Read)?;
        let mut bytes = vec![0; file.len()?.min(bytes_max as u64) as usize];
        let read = file.read_at(0, &mut bytes)?;
        bytes.truncate(read);
        Ok(bytes)
    }

    /// True if the path leads to a pipe, a socket or a device.
    fn is_special(&self, _path: &Path) -> bool {
        false
    }

    /// True if a file or directory of this name exists.
    fn exists(&self, path: &Path) -> bool {
        self.metadata(path).is_ok()
    }
}

/// [`Disk::offload`] for work that has a result.
pub(crate) async fn offload<T: Send + 'static>(disk: &dyn Disk, work: impl Future<Output = T> + Send + 'static) -> T {
    let (send, result) = futures::channel::oneshot::channel();
    disk.offload(Box::pin(async move { drop(send.send(work.await)) })).await;
    match result.await {
        Ok(result) => result,
        // The runtime is shutting down, and drops the caller too.
        Err(_) => std::future::pending().await,
    }
}

/// Rows of a table from which work on all of them would hold up sends.
pub(crate) const MANY_ROWS: usize = 1024;

/// Does work on all `rows` of a table, on another thread if they are [many](MANY_ROWS).
pub(crate) async fn offload_if_many<T: Send + 'static>(
    disk: &dyn Disk,
    rows: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    match rows < MANY_ROWS {
        true => work(),
        false => offload(disk, async move { work() }).await,
    }
}

/// A held [`Disk::lock`].
pub trait FileLock: Send + Sync + 'static {}

/// An open file.
pub trait File: Send + Sync + 'static {
    /// Length in bytes.
    fn len(&self) -> io::Result<u64>;

    /// True if it holds no byte.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Reads from position `at` until `into` is full or the file ends; returns the number of bytes read.
    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize>;

    /// [`File::read_at`] that never waits for the device: `WouldBlock` unless all of the range is in the page cache.
    fn read_cached_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.read_at(at, into)
    }

    /// Starts to read a range into the page cache and does not wait for it, so that the device can work on several at once.
    fn prefetch(&self, _at: u64, _len: u64) {}

    /// Writes all of `bytes` at position `at`, making the file longer if needed. A failed call may have written a part.
    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()>;

    /// Makes the pages of a range within the file, so that writes to it are cheap. It must hold zeros only, for they may be
    /// written once more.
    fn make_pages(&self, _at: u64, _len: u64) -> io::Result<()> {
        Ok(())
    }

    /// Whether the file system needs new blocks for each write, as btrfs and ZFS do. There [`File::allocate`] does not rule out
    /// a full disk, and a write through a mapping that finds no space kills the process.
    fn is_copy_on_write(&self) -> bool {
        false
    }

    /// Sets the length: cuts, or adds zeros without taking space for them.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// Sets the length and takes the space for it, so that later writes within it cannot fail for want of space.
    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>>;

    /// Makes everything written so far, the length included, survive a power cut. Covers writes made through
    /// mappings of the file too.
    fn sync(&self) -> BoxFuture<'static, io::Result<()>>;

    /// Maps the first `len` bytes, readable and writable. The file must not be cut below `len` while it is mapped.
    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>>;
}

/// Bytes of a file in memory, shared with [`File::read_at`] and [`File::write_at`] at once.
///
/// Reading a range while another thread writes into the same range gives unspecified bytes; the store never does, since
/// readers stay below the published end and the writer above it. Positions beyond the mapping are a bug and panic.
pub trait Mapping: Send + Sync + 'static {
    /// Length in bytes.
    fn len(&self) -> usize;

    /// True if it maps no byte.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// How many of the `len` bytes from `at` on are in the page cache, up to the first that is not. Reading any other blocks.
    fn cached_len(&self, _at: usize, len: usize) -> usize {
        len
    }

    /// Copies out.
    fn read(&self, at: usize, into: &mut [u8]);

    /// Copies `len` bytes to the end of `out`.
    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>);

    /// Copies in.
    fn write(&self, at: usize, bytes: &[u8]);

    /// Maps pages that [`File::make_pages`] has made for writing, all at once. Changes no byte.
    fn prefault(&self, _at: usize, _len: usize) {}

    /// Hands a range that is written for good to the device, so that the next sync has less to do. Promises nothing, and waits
    /// only for a place in the device's queue or the file system's journal. A failure is told by the next sync.
    fn write_back(&self, _at: usize, _len: usize) {}

    /// Brings a range into memory for reading, off the calling thread.
    ///
    /// # Errors
    /// If the device cannot read it, or the system cannot tell (Linux before 5.14).
    fn load(&self, at: usize, len: usize) -> BoxFuture<'static, io::Result<()>>;

    /// Says that a range will not be used for a while, off the calling thread. Its bytes stay as they are; a sync
    /// that follows is cheaper, for it need not make each page read-only for this process.
    fn release(&self, at: usize, len: usize) -> BoxFuture<'static, ()>;
}
