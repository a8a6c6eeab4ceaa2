//! The [`Disk`], [`File`] and [`Mapping`] traits, and their durability contract.
//!
//! Bytes are sure to survive a power cut only if [`File::sync`] succeeded after they were written, and
//! [`Disk::sync_dir`] succeeded after the file got its name. A mere process crash loses nothing that was written.
//!
//! After a failed fsync, the state of the unsynced bytes is unknown. A later fsync that succeeds proves nothing about
//! them, and even a new write to their pages may not reach the device until [`File::forget_cached`] has dropped those.

use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::future::BoxFuture;

use super::Millis;

/// How [`Disk::open`] treats a missing or present file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Opens an existing file for reading.
    Read,
    /// Opens an existing file for reading and writing.
    Write,
    /// Opens a file for reading and writing, and creates it if it is missing.
    CreateOrOpen,
    /// Creates a file for reading and writing, and fails if it exists.
    CreateNew,
    /// Creates a file for reading and writing, or truncates an existing one.
    Truncate,
}

/// The result of [`Disk::metadata`].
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
    /// The used bytes plus `available`.
    pub total: u64,
    /// The free bytes that this process may use.
    pub available: u64,
}

/// The file system of one node. Paths are used as given.
///
/// Fsyncs and allocations are asynchronous. A read that misses the page cache, or the removal of a large file, blocks
/// the calling thread, so run those in [`Disk::offload`].
pub trait Disk: Send + Sync + 'static {
    /// Runs `work` on a thread that serves no connection, so that it may wait for the device. Dropping the future ends the
    /// work at its next await. The default is for a disk that never blocks.
    fn offload(&self, work: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        work
    }

    /// Opens or creates a file.
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>>;

    /// [`OpenMode::CreateNew`] for a file that only its owner may read. The default is for a disk with one user.
    fn create_private(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.open(path, OpenMode::CreateNew)
    }

    /// Creates a directory and its missing parents.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Denies other users access to a directory. Its group keeps its access, unless the directory is empty and was open to
    /// all. Fails for a directory that other users share, such as `/tmp`. The default is for a disk with one user.
    fn close_dir(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }

    /// [`Disk::create_dir_all`], and then [`Disk::close_dir`].
    fn create_private_dir(&self, path: &Path) -> io::Result<()> {
        self.create_dir_all(path)?;
        self.close_dir(path)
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

    /// The memory of this machine or container in bytes, as an estimate of the page cache's capacity.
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

    /// Follows the symbolic links of a path. The target need not exist yet.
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

    /// Whether the file system of `file` takes names that differ only in case for the same. The file has to exist, and
    /// have a name in lower case.
    fn ignores_case(&self, _file: &Path) -> bool {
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

/// The table size from which a pass over all rows would delay sends noticeably.
pub(crate) const MANY_ROWS: usize = 1024;

/// Runs `work`, a pass over a table of `rows` rows: inline, or on a blocking thread from [`MANY_ROWS`] on.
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

/// The largest unit in which the kernel caches a file, with pages of 4 KiB.
pub const FOLIO_MAX: u64 = 2 << 20;

/// An open file.
pub trait File: Send + Sync + 'static {
    /// Length in bytes.
    fn len(&self) -> io::Result<u64>;

    /// Whether the file's length is 0.
    #[cfg(feature = "internals")]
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

    /// Writes a range's dirty pages back, and drops the range from the page cache. Later writes then go to pages that no
    /// failed fsync has touched. The kernel drops only whole folios, so align the range to [`FOLIO_MAX`]. The call blocks.
    fn forget_cached(&self, _at: u64, _len: u64) -> io::Result<()> {
        Ok(())
    }

    /// Writes all of `bytes` at position `at`, making the file longer if needed. A failed call may have written a part.
    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()>;

    /// Allocates page cache pages for a range within the file, so that later writes to it are cheap. The range must
    /// hold only zeros, because this may overwrite it with zeros.
    fn make_pages(&self, _at: u64, _len: u64) -> io::Result<()> {
        Ok(())
    }

    /// Whether the file system needs new blocks for each write, as btrfs and ZFS do. There [`File::allocate`] does not rule out
    /// a full disk, and a write through a mapping that finds no space kills the process.
    fn is_copy_on_write(&self) -> bool {
        false
    }

    /// Whether a write into allocated space is certain to need no new block. Only then is a write through a mapping safe on
    /// a full disk.
    fn writes_in_place(&self) -> bool {
        !self.is_copy_on_write()
    }

    /// Truncates the file, or extends it with a sparse range of zeros.
    fn set_len(&self, len: u64) -> io::Result<()>;

    /// Sets the length and preallocates the blocks (`fallocate`), so that writes within it cannot run out of space.
    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>>;

    /// Makes everything written so far, the length included, survive a power cut. Covers writes made through
    /// mappings of the file too.
    fn sync(&self) -> BoxFuture<'static, io::Result<()>>;

    /// [`File::sync`] on the thread that polls the future, for work in [`Disk::offload`]. It saves two wake-ups of threads.
    fn sync_here(&self) -> BoxFuture<'_, io::Result<()>> {
        self.sync()
    }

    /// Maps the first `len` bytes, readable and writable. The file must not be cut below `len` while it is mapped.
    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>>;
}

/// A memory-mapped file. It is coherent with [`File::read_at`] and [`File::write_at`].
///
/// Reading a range while another thread writes into the same range gives unspecified bytes; the store never does, since
/// readers stay below the published end and the writer above it. Positions beyond the mapping are a bug and panic.
pub trait Mapping: Send + Sync + 'static {
    /// Length in bytes.
    fn len(&self) -> usize;

    /// Whether the mapping's length is 0.
    #[cfg(feature = "internals")]
    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The length of the range's prefix that is in the page cache. Reading beyond it blocks.
    fn cached_len(&self, _at: usize, len: usize) -> usize {
        len
    }

    /// Fills `into` with the bytes from position `at`.
    #[cfg(feature = "internals")]
    fn read(&self, at: usize, into: &mut [u8]);

    /// Copies `len` bytes to the end of `out`.
    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>);

    /// Copies `bytes` to position `at`.
    fn write(&self, at: usize, bytes: &[u8]);

    /// Maps the pages from [`File::make_pages`] as writable in one call, to save a page fault for each. Changes no
    /// byte.
    fn prefault(&self, _at: usize, _len: usize) {}

    /// [`Mapping::prefault`] that says whether it has succeeded. The store does not call this.
    fn try_prefault(&self, at: usize, len: usize) -> bool {
        self.prefault(at, len);
        true
    }

    /// Starts writeback of a range that will not change again, so that the next fsync has less to do. It promises no
    /// durability, and blocks only on the device's queue or the file system's journal. The next fsync reports a
    /// failure.
    fn write_back(&self, _at: usize, _len: usize) {}

    /// Brings a range into memory for reading, off the calling thread.
    ///
    /// # Errors
    /// If the device cannot read it, or the system cannot tell (Linux before 5.14).
    fn load(&self, at: usize, len: usize) -> BoxFuture<'static, io::Result<()>>;

    /// Drops a range from this process's page table, off the calling thread. Its bytes are unchanged. The next fsync is
    /// cheaper, because it need not write-protect each page.
    fn release(&self, at: usize, len: usize) -> BoxFuture<'static, ()>;
}
