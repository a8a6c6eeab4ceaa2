//! [`Disk`] on the files of `disk_model`. An fsync takes time, and a power cut loses a part of what has not had one.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::process::{Dice, Process};
use crate::disk_model::{Entry, FileRef, Inode, Style, Tree};
use crate::env::{BoxFuture, Clock, DirEntry, Disk, File, FileLock, Mapping, Metadata, OpenMode, Space};

const SYNC_MIN: Duration = Duration::from_millis(1);
const SYNC_MAX: Duration = Duration::from_millis(5);
const CAPACITY: u64 = 1 << 40;

/// The files of one machine, which outlive its processes.
#[derive(Clone, Default)]
pub(super) struct Drive(Arc<Mutex<Tree>>);

impl Drive {
    pub fn power_cut(&self, dice: &Dice) {
        let mut styles = dice.split();
        self.0.lock().power_cut(&mut || Style::draw(&mut styles), &mut dice.split());
    }

    pub fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.0.lock().file(path)?;
        Ok(file.lock().cache.slice(0, usize::MAX))
    }
}

/// A drive as one process sees it.
pub(super) struct ProcessDisk {
    pub drive: Drive,
    pub process: Process,
}

impl ProcessDisk {
    fn tree(&self) -> io::Result<MutexGuard<'_, Tree>> {
        check_alive(&self.process).map(|()| self.drive.0.lock())
    }
}

fn check_alive(process: &Process) -> io::Result<()> {
    if process.is_alive() { Ok(()) } else { Err(io::Error::other("the process is dead")) }
}

/// Calls `settle` once the time of an fsync has passed.
fn sync(process: &Process, settle: impl FnOnce() + Send + 'static) -> BoxFuture<'static, io::Result<()>> {
    let wait = process.sleep(process.dice.between(SYNC_MIN, SYNC_MAX));
    Box::pin(async move {
        wait.await;
        settle();
        Ok(())
    })
}

impl Disk for ProcessDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let mut tree = self.tree()?;
        let creates = !matches!(mode, OpenMode::Read | OpenMode::Write);
        let inode = match tree.file(path) {
            Ok(_) if mode == OpenMode::CreateNew => return Err(io::ErrorKind::AlreadyExists.into()),
            Err(error) if creates && error.kind() == io::ErrorKind::NotFound => {
                tree.create(path, self.process.now())?
            }
            found => found?,
        };
        if mode == OpenMode::Truncate {
            inode.lock().set_len(0);
        }
        Ok(Arc::new(OpenFile { inode, process: self.process.clone() }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.tree()?.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let entries = self.tree()?.list(path)?.into_iter();
        Ok(entries.map(|(name, entry)| DirEntry { name, is_dir: matches!(entry, Entry::Directory(_)) }).collect())
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let tree = self.tree()?;
        if let Entry::Directory(_) = tree.find(path)? {
            return Ok(Metadata { len: 0, modified: self.process.now(), is_dir: true });
        }
        let file = tree.file(path)?;
        let inode = file.lock();
        Ok(Metadata { len: inode.cache.len(), modified: inode.modified, is_dir: false })
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.tree()?.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let mut tree = self.tree()?;
        tree.file(path)?;
        tree.remove(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut tree = self.tree()?;
        tree.directory(path)?;
        tree.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>> {
        let drive = self.drive.clone();
        match self.tree().and_then(|tree| tree.mark(path)) {
            Ok(mark) => sync(&self.process, move || drive.0.lock().settle(mark)),
            Err(error) => Box::pin(async { Err(error) }),
        }
    }

    fn space(&self, _: &Path) -> io::Result<Space> {
        Ok(Space { total: CAPACITY, available: CAPACITY })
    }

    /// A machine has one process at a time, so every lock is free.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.open(path, OpenMode::CreateOrOpen)?;
        self.lock_dir(path)
    }
}

#[derive(Clone)]
struct OpenFile {
    inode: FileRef,
    process: Process,
}

impl OpenFile {
    fn change(&self, change: impl FnOnce(&mut Inode)) -> io::Result<()> {
        check_alive(&self.process)?;
        let mut inode = self.inode.lock();
        change(&mut inode);
        inode.modified = self.process.now();
        Ok(())
    }
}

impl File for OpenFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.inode.lock().cache.len())
    }

    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        Ok(self.inode.lock().cache.read(at, into))
    }

    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.change(|inode| inode.write(at, bytes))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.change(|inode| inode.set_len(len))
    }

    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(std::future::ready(self.set_len(len)))
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        let inode = Arc::clone(&self.inode);
        let mark = inode.lock().mark();
        sync(&self.process, move || inode.lock().settle(mark))
    }

    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        Ok(Arc::new(Mapped { file: self.clone(), len: len as usize }))
    }
}

struct Mapped {
    file: OpenFile,
    len: usize,
}

impl Mapping for Mapped {
    fn len(&self) -> usize {
        self.len
    }

    #[cfg(feature = "internals")]
    fn read(&self, at: usize, into: &mut [u8]) {
        self.file.inode.lock().cache.read(at as u64, into);
    }

    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>) {
        let start = out.len();
        out.resize(start + len, 0);
        self.file.inode.lock().cache.read(at as u64, &mut out[start..]);
    }

    fn write(&self, at: usize, bytes: &[u8]) {
        let _ = self.file.write_at(at as u64, bytes);
    }

    fn load(&self, _: usize, _: usize) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn release(&self, _: usize, _: usize) -> BoxFuture<'static, ()> {
        Box::pin(std::future::ready(()))
    }
}
