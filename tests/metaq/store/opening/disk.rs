//! A disk that lists the calls it gets with their paths, and fails chosen ones.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use futures::future::{FutureExt, ready};
use metaq::env::{BoxFuture, DirEntry, Disk, File, FileLock, Mapping, Metadata, OpenMode, Space};
use parking_lot::Mutex;

use crate::mem_disk::MemDisk;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    Open,
    MakeDir,
    List,
    Remove,
    SyncDir,
    Lock,
    ForgetCached,
    Write,
    SetLen,
    Fsync,
}

type Fault = Box<dyn FnMut(Call, &Path) -> Option<io::ErrorKind> + Send>;

/// The test's side of a [`WatchedDisk`].
#[derive(Default)]
pub struct Watch {
    pub calls: Mutex<Vec<(Call, PathBuf)>>,
    pub fault: Mutex<Option<Fault>>,
    files: Mutex<Vec<Weak<WatchedFile>>>,
}

impl Watch {
    /// The path of each descriptor that is open.
    pub fn open_files(&self) -> Vec<PathBuf> {
        self.files.lock().iter().filter_map(Weak::upgrade).map(|file| file.path.clone()).collect()
    }

    fn on(&self, call: Call, path: &Path) -> io::Result<()> {
        self.calls.lock().push((call, path.to_owned()));
        let failure = self.fault.lock().as_mut().and_then(|fault| fault(call, path));
        failure.map_or(Ok(()), |kind| Err(kind.into()))
    }
}

pub struct WatchedDisk {
    pub inner: MemDisk,
    pub watch: Arc<Watch>,
}

struct WatchedFile {
    inner: Arc<dyn File>,
    path: PathBuf,
    watch: Arc<Watch>,
}

struct Held;

impl FileLock for Held {}

impl Disk for WatchedDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        self.watch.on(Call::Open, path)?;
        let inner = self.inner.open(path, mode)?;
        let file = Arc::new(WatchedFile { inner, path: path.to_owned(), watch: Arc::clone(&self.watch) });
        self.watch.files.lock().push(Arc::downgrade(&file));
        Ok(file)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.watch.on(Call::MakeDir, path)?;
        self.inner.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.watch.on(Call::List, path)?;
        self.inner.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.inner.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.inner.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.watch.on(Call::Remove, path)?;
        self.inner.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.watch.on(Call::Remove, path)?;
        // A real disk refuses to remove a missing folder.
        self.inner.metadata(path)?;
        self.inner.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>> {
        match self.watch.on(Call::SyncDir, path) {
            Ok(()) => self.inner.sync_dir(path),
            failed => ready(failed).boxed(),
        }
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.inner.space(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.watch.on(Call::Lock, path)?;
        self.inner.open(path, OpenMode::CreateOrOpen)?;
        Ok(Box::new(Held))
    }

    fn lock_dir(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.watch.on(Call::Lock, path)?;
        Ok(Box::new(Held))
    }
}

impl File for WatchedFile {
    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }

    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.inner.read_at(at, into)
    }

    fn forget_cached(&self, _: u64, _: u64) -> io::Result<()> {
        self.watch.on(Call::ForgetCached, &self.path)
    }

    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.watch.on(Call::Write, &self.path)?;
        self.inner.write_at(at, bytes)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.watch.on(Call::SetLen, &self.path)?;
        self.inner.set_len(len)
    }

    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        self.inner.allocate(len)
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        match self.watch.on(Call::Fsync, &self.path) {
            Ok(()) => self.inner.sync(),
            failed => ready(failed).boxed(),
        }
    }

    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        self.inner.map(len)
    }
}
