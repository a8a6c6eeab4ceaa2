//! [`Disk`] and [`File`] on the operating system's file systems.

mod lock;

use std::ffi::CString;
use std::fs::{self, OpenOptions};
use std::io;
#[cfg(linux_calls)]
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::UNIX_EPOCH;

use self::lock::{DirectoryLock, RecordLock};
#[cfg(linux_calls)]
use super::file_system::{is_copy_on_write, writes_in_place};
use super::mapping::SharedMapping;
use crate::env::{BoxFuture, DirEntry, Disk, File, FileLock, Mapping, Metadata, Millis, OpenMode, Space};

/// The machine's file systems.
pub(super) struct FileDisk;

impl Disk for FileDisk {
    fn offload(&self, work: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        Box::pin(super::thread::offload(work))
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let mut options = OpenOptions::new();
        options.read(true);
        match mode {
            OpenMode::Read => &mut options,
            OpenMode::Write => options.write(true),
            OpenMode::CreateOrOpen => options.write(true).create(true).truncate(false),
            OpenMode::CreateNew => options.write(true).create_new(true),
            OpenMode::Truncate => options.write(true).create(true).truncate(true),
        };
        Ok(Arc::new(OpenFile { file: Arc::new(options.open(path)?), copy_on_write: OnceLock::new() }))
    }

    fn create_private(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let file = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(path)?;
        Ok(Arc::new(OpenFile { file: Arc::new(file), copy_on_write: OnceLock::new() }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn close_dir(&self, path: &Path) -> io::Result<()> {
        const OTHERS: u32 = 0o007;
        const STICKY: u32 = 0o1000;
        let directory = fs::metadata(path)?;
        if directory.mode() & OTHERS == 0 {
            return Ok(());
        }
        let entries = Vec::from_iter(fs::read_dir(path)?.flatten().filter(|entry| entry.file_name() != "lost+found"));
        let is_foreign = |entry: &fs::DirEntry| entry.metadata().is_ok_and(|it| it.uid() != directory.uid());
        if directory.mode() & STICKY != 0 || entries.iter().any(is_foreign) {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "other users share this directory"));
        }
        let mode = if entries.is_empty() { 0o700 } else { directory.mode() & 0o7777 & !OTHERS };
        fs::set_permissions(path, fs::Permissions::from_mode(mode))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            if let Ok(name) = entry.file_name().into_string() {
                entries.push(DirEntry { name, is_dir: entry.file_type()?.is_dir() });
            }
        }
        entries.sort();
        Ok(entries)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let metadata = fs::metadata(path)?;
        let modified = metadata.modified()?.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64);
        Ok(Metadata { len: metadata.len(), modified: Millis(modified), is_dir: metadata.is_dir() })
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>> {
        let path: PathBuf = path.to_owned();
        Box::pin(blocking(move || fs::File::open(path)?.sync_all()))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let path = CString::new(path.as_os_str().as_bytes())?;
        // SAFETY: `path` is a C string that outlives the call, and the kernel fills the `statvfs` we own; an all-zero
        // one is a valid value.
        let stat = unsafe {
            let mut stat: libc::statvfs = std::mem::zeroed();
            if libc::statvfs(path.as_ptr(), &mut stat) != 0 {
                return Err(io::Error::last_os_error());
            }
            stat
        };
        // Blocks reserved for root count neither as used nor as available.
        #[allow(clippy::useless_conversion)] // on macOS the counts have 32 bits
        let used = u64::from(stat.f_blocks - stat.f_bfree);
        #[allow(clippy::useless_conversion)] // the same
        let available = u64::from(stat.f_bavail);
        Ok(Space { total: (used + available) * stat.f_frsize, available: available * stat.f_frsize })
    }

    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        match fs::canonicalize(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(match (fs::read_link(path), path.parent()) {
                (Ok(target), Some(directory)) => directory.join(target),
                _ => path.to_owned(),
            }),
            resolved => resolved,
        }
    }

    fn read_to_end(&self, path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
        use std::io::Read;
        let mut bytes = Vec::new();
        fs::File::open(path)?.take(bytes_max as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    fn is_special(&self, path: &Path) -> bool {
        fs::metadata(path).is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
    }

    fn ignores_case(&self, file: &Path) -> bool {
        // Inodes are not compared: under FUSE, each spelling can have its own.
        file.with_file_name(file.file_name().unwrap_or_default().to_ascii_uppercase()).exists()
    }

    fn copy_permissions(&self, from: &Path, to: &Path) -> io::Result<()> {
        let from = fs::metadata(from)?;
        let now = fs::metadata(to)?;
        if (from.uid(), from.gid()) != (now.uid(), now.gid()) {
            // Only root may change a file's owner. For other users this fails, and the file stays theirs.
            let _ = chown(to, Some(from.uid()), Some(from.gid()));
        }
        fs::set_permissions(to, from.permissions())
    }

    fn memory(&self) -> u64 {
        super::process::memory().unwrap_or(10 << 30)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        Ok(Box::new(RecordLock::take(path)?))
    }

    fn lock_dir(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        Ok(Box::new(DirectoryLock::take(path)?))
    }
}

struct OpenFile {
    file: Arc<fs::File>,
    copy_on_write: OnceLock<bool>,
}

impl File for OpenFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        let mut read = 0;
        while read < into.len() {
            match self.file.read_at(&mut into[read..], at + read as u64) {
                Ok(0) => break,
                Ok(bytes) => read += bytes,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(read)
    }

    fn read_cached_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        super::page_cache::read(&self.file, at, into)
    }

    fn prefetch(&self, at: u64, len: u64) {
        super::page_cache::prefetch(&self.file, at, len);
    }

    fn forget_cached(&self, at: u64, len: u64) -> io::Result<()> {
        super::page_cache::forget(&self.file, at, len)
    }

    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, at)
    }

    fn make_pages(&self, at: u64, len: u64) -> io::Result<()> {
        // A constant would enlarge the binary. This buffer is never written, so it maps to the kernel's zero page.
        static ZEROS: LazyLock<Vec<u8>> = LazyLock::new(|| vec![0; 1 << 20]);
        let mut from = at;
        let end = at + len;
        let most = ZEROS.len() as u64;
        while from < end {
            // Long, aligned writes make the kernel allocate large folios.
            let to = end.min((from + 1).next_multiple_of(most));
            self.file.write_all_at(&ZEROS[..(to - from) as usize], from)?;
            from = to;
        }
        Ok(())
    }

    fn is_copy_on_write(&self) -> bool {
        *self.copy_on_write.get_or_init(|| is_copy_on_write(&self.file))
    }

    fn writes_in_place(&self) -> bool {
        writes_in_place(&self.file)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        let file = Arc::clone(&self.file);
        Box::pin(blocking(move || allocate(&file, len)))
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        let file = Arc::clone(&self.file);
        // fdatasync also writes the length where it changed. On macOS, Rust uses F_FULLFSYNC, which empties the drive's cache too.
        Box::pin(blocking(move || file.sync_data()))
    }

    fn sync_here(&self) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async { self.file.sync_data() })
    }

    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        if len > self.file.metadata()?.len() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "the file is shorter than the mapping asked for"));
        }
        Ok(Arc::new(SharedMapping::new(&self.file, len)?))
    }
}

/// Assumes copy-on-write, which is right for APFS and safe for any other file system.
#[cfg(not(linux_calls))]
fn is_copy_on_write(_: &fs::File) -> bool {
    true
}

#[cfg(not(linux_calls))]
fn writes_in_place(_: &fs::File) -> bool {
    false
}

/// Sets the length without preallocating, so a later write may fail on a full disk.
#[cfg(not(linux_calls))]
fn allocate(file: &fs::File, len: u64) -> io::Result<()> {
    file.set_len(len)
}

#[cfg(linux_calls)]
fn allocate(file: &fs::File, len: u64) -> io::Result<()> {
    let length = libc::off_t::try_from(len).map_err(|_| io::Error::from(io::ErrorKind::InvalidInput))?;
    // SAFETY: the descriptor is open for the whole call; no memory is passed.
    match unsafe { libc::posix_fallocate(file.as_raw_fd(), 0, length) } {
        // fallocate never makes a file shorter.
        0 => file.set_len(len),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}

/// Runs `work` on tokio's blocking pool.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(stopped) => Err(io::Error::other(stopped)),
    }
}
