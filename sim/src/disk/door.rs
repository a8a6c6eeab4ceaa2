//! The simulated implementations of the product's traits `Disk`, `File` and `Mapping`.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use metaq::disk_model::{Entry, FileRef, PAGE};
use metaq::env::{DirEntry, Disk, File, FileLock, Mapping, Metadata, OpenMode, Space};
use parking_lot::Mutex;

use super::cache::LARGE_FILE;
use super::drive::Drive;
use super::faults::Call;
use crate::trace::What;
use crate::trace::tap::{self, Observed};
use crate::world::{Life, NodeId, World};

/// Returns a handle to a machine's disk that works whether or not its process is alive.
pub fn disk_of(world: &World, node: NodeId) -> SimDisk {
    SimDisk::new(world.disk(node), Life::default())
}

/// A machine's disk as one process sees it.
pub struct SimDisk {
    drive: Arc<Drive>,
    life: Life,
}

impl SimDisk {
    /// A view of `drive` that works until the process of `life` ends.
    pub fn new(drive: Arc<Drive>, life: Life) -> SimDisk {
        SimDisk { drive, life }
    }
}

impl Disk for SimDisk {
    fn offload(&self, work: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        Box::pin(self.drive.clone().offload(work))
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        self.life.check()?;
        let now = self.drive.now();
        let mut state = self.drive.lock();
        let found = state.tree.file(path);
        let missing = matches!(&found, Err(error) if error.kind() == io::ErrorKind::NotFound);
        if matches!(&found, Err(error) if error.kind() == io::ErrorKind::NotADirectory) {
            return Err(io::ErrorKind::NotADirectory.into());
        }
        if missing && mode != OpenMode::Read && mode != OpenMode::Write {
            drop(state);
            self.drive.check_name()?;
            state = self.drive.lock();
        }
        let inode = match mode {
            OpenMode::Read | OpenMode::Write => found?,
            OpenMode::CreateNew if !missing => return Err(io::ErrorKind::AlreadyExists.into()),
            OpenMode::CreateNew | OpenMode::CreateOrOpen | OpenMode::Truncate if missing => {
                let inode = state.tree.create(path, now)?;
                let id = inode.lock().id;
                self.drive.trace.note(self.drive.node, What::DiskCreate, &[id], &path.display().to_string());
                inode
            }
            OpenMode::Truncate => {
                let inode = found?;
                inode.lock().set_len(0);
                inode
            }
            OpenMode::CreateNew | OpenMode::CreateOrOpen => found?,
        };
        drop(state);
        let drive = self.drive.clone();
        let life = self.life.clone();
        let (id, reported_errors) = {
            let inode = inode.lock();
            // A new handle also gets a write-back error that has not been reported to any handle yet.
            (inode.id, if inode.is_error_reported { inode.errors } else { inode.errors - 1 })
        };
        drive.opened(id)?;
        tap::send(|| Observed::Opened { node: drive.node, file: id, path: path.display().to_string() });
        Ok(Arc::new(SimFile {
            drive,
            life,
            inode,
            id,
            reported_errors: Arc::new(Mutex::new(reported_errors)),
            writable: mode != OpenMode::Read,
        }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.life.check()?;
        if self.drive.lock().tree.find(path).is_err() {
            self.drive.check_name()?;
        }
        self.drive.lock().tree.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.life.check()?;
        let entries = self.drive.lock().tree.list(path)?;
        let entry = |(name, entry)| DirEntry { name, is_dir: matches!(entry, Entry::Directory(_)) };
        Ok(entries.into_iter().map(entry).collect())
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.life.check()?;
        let state = self.drive.lock();
        match state.tree.find(path)? {
            Entry::Directory(_) => Ok(Metadata { len: 0, modified: self.drive.now(), is_dir: true }),
            Entry::File(_) => {
                let file = state.tree.file(path)?;
                let inode = file.lock();
                Ok(Metadata { len: inode.cache.len(), modified: inode.modified, is_dir: false })
            }
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.life.check()?;
        self.drive.check_call(Call::Rename)?;
        self.drive.trace.note(self.drive.node, What::DiskRename, &[], &format!("{} {}", from.display(), to.display()));
        self.drive.lock().tree.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.life.check()?;
        self.drive.trace.note(self.drive.node, What::DiskRemove, &[], &path.display().to_string());
        if self.drive.len_of(path)? >= LARGE_FILE {
            self.drive.free(path);
        }
        self.drive.lock().tree.remove(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.life.check()?;
        self.drive.trace.note(self.drive.node, What::DiskRemove, &[], &path.display().to_string());
        self.drive.lock().tree.directory(path)?;
        self.drive.free(path);
        self.drive.lock().tree.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>> {
        let mark = self.life.check().and_then(|()| self.drive.lock().tree.mark(path));
        let drive = self.drive.clone();
        let life = self.life.clone();
        let time = self.drive.sync_time(0);
        let path = path.to_owned();
        Box::pin(async move {
            let mark = mark?;
            drive.agenda.sleep(time).await;
            life.check()?;
            drive.check_call(Call::DirSync)?;
            if drive.lock().faults.lies {
                crate::marks::mattered("lying_disk");
                return Ok(());
            }
            drive.lock().tree.settle(mark);
            drive.trace.note(drive.node, What::DiskSyncDir, &[mark.1], &path.display().to_string());
            Ok(())
        })
    }

    fn space(&self, _path: &Path) -> io::Result<Space> {
        self.life.check()?;
        let total = self.drive.lock().settings.capacity;
        Ok(Space { total, available: self.drive.available() })
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.open(path, OpenMode::CreateOrOpen)?;
        if !self.drive.lock().locks.insert(path.to_owned()) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(Box::new(SimLock { drive: self.drive.clone(), life: self.life.clone(), path: path.to_owned() }))
    }
}

struct SimLock {
    drive: Arc<Drive>,
    life: Life,
    path: PathBuf,
}

impl FileLock for SimLock {}

impl Drop for SimLock {
    fn drop(&mut self) {
        if self.life.is_alive() {
            self.drive.lock().locks.remove(&self.path);
        }
    }
}

struct SimFile {
    drive: Arc<Drive>,
    life: Life,
    inode: FileRef,
    id: u64,
    /// How many of the file's write-back errors this handle no longer has to report.
    reported_errors: Arc<Mutex<u64>>,
    writable: bool,
}

impl Drop for SimFile {
    fn drop(&mut self) {
        if self.life.is_alive() {
            self.drive.closed(self.id);
        }
    }
}

impl SimFile {
    fn check_write(&self) -> io::Result<()> {
        self.life.check()?;
        if self.writable { Ok(()) } else { Err(io::ErrorKind::PermissionDenied.into()) }
    }
}

impl File for SimFile {
    fn len(&self) -> io::Result<u64> {
        self.life.check()?;
        Ok(self.inode.lock().cache.len())
    }

    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.life.check()?;
        self.drive.check_call(Call::Read)?;
        self.drive.check_sectors(self.id, at, into.len())?;
        self.drive.read(&self.inode, at, into.len());
        Ok(self.inode.lock().cache.read(at, into))
    }

    fn read_cached_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        match self.drive.cached_len(&self.inode, at, into.len()) == into.len() {
            true => self.read_at(at, into),
            false => Err(io::ErrorKind::WouldBlock.into()),
        }
    }

    fn prefetch(&self, at: u64, len: u64) {
        self.drive.prefetch(&self.inode, at, len as usize);
    }

    fn forget_cached(&self, at: u64, len: u64) -> io::Result<()> {
        self.life.check()?;
        self.inode.lock().forget_lost(at, len as usize);
        Ok(())
    }

    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.check_write()?;
        let missing = self.inode.lock().cache.missing(at, bytes.len());
        self.drive.check_space(missing)?;
        if let Err(error) = self.drive.check_call(Call::Write) {
            // A failed call may have written a part.
            self.inode.lock().write(at, &bytes[..bytes.len() / 2]);
            return Err(error);
        }
        self.drive.heal_sectors(self.id, at, bytes.len());
        let mut inode = self.inode.lock();
        inode.write(at, bytes);
        inode.modified = self.drive.now();
        tap::payload(bytes, inode.mark());
        self.drive.trace.note(self.drive.node, What::DiskWrite, &[inode.id, at, bytes.len() as u64], "");
        Ok(())
    }

    fn make_pages(&self, at: u64, len: u64) -> io::Result<()> {
        self.check_write()?;
        let mut bytes = vec![0; len as usize];
        let read = self.inode.lock().cache.read(at, &mut bytes);
        assert_eq!(read, bytes.len(), "zeros would make the file longer");
        assert!(bytes == vec![0; read], "zeros would be written over what is there");
        self.drive.check_call(Call::Write)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.check_write()?;
        let mut inode = self.inode.lock();
        inode.set_len(len);
        inode.modified = self.drive.now();
        self.drive.trace.note(self.drive.node, What::DiskLength, &[inode.id, len], "");
        Ok(())
    }

    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        let drive = self.drive.clone();
        let life = self.life.clone();
        let inode = self.inode.clone();
        let allowed = self.check_write();
        let time = self.drive.sync_time(0);
        Box::pin(async move {
            allowed?;
            drive.agenda.sleep(time).await;
            life.check()?;
            let used = inode.lock().cache.used();
            drive.check_space(len.div_ceil(PAGE as u64).saturating_sub(used))?;
            let mut inode = inode.lock();
            inode.set_len(len);
            inode.cache.fill_holes();
            drive.trace.note(drive.node, What::DiskAllocate, &[inode.id, len], "");
            Ok(())
        })
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        let (mark, dirty) = {
            let inode = self.inode.lock();
            (inode.mark(), inode.dirty_bytes())
        };
        let drive = self.drive.clone();
        let life = self.life.clone();
        let inode = self.inode.clone();
        let time = self.drive.sync_time(dirty);
        let reported_errors = self.reported_errors.clone();
        Box::pin(async move {
            life.check()?;
            drive.agenda.sleep(time).await;
            life.check()?;
            let mut reported_errors = reported_errors.lock();
            drive.finish_sync(&inode, mark, &mut reported_errors)
        })
    }

    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        self.life.check()?;
        if len > self.inode.lock().cache.len() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "a mapping beyond the end of the file"));
        }
        let drive = self.drive.clone();
        let life = self.life.clone();
        let inode = self.inode.clone();
        Ok(Arc::new(SimMapping { drive, life, inode, len: len as usize }))
    }
}

struct SimMapping {
    drive: Arc<Drive>,
    life: Life,
    inode: FileRef,
    len: usize,
}

impl SimMapping {
    fn check(&self, at: usize, len: usize) {
        assert!(at.checked_add(len).is_some_and(|end| end <= self.len), "{len} bytes at {at} leave the mapping");
    }
}

impl Mapping for SimMapping {
    fn len(&self) -> usize {
        self.len
    }

    fn cached_len(&self, at: usize, len: usize) -> usize {
        self.check(at, len);
        self.drive.cached_len(&self.inode, at as u64, len)
    }

    fn read(&self, at: usize, into: &mut [u8]) {
        self.check(at, into.len());
        self.drive.read(&self.inode, at as u64, into.len());
        let read = self.inode.lock().cache.read(at as u64, into);
        assert!(read == into.len() || !self.life.is_alive(), "bus error: a mapped page behind the end of its file");
    }

    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>) {
        self.check(at, len);
        let start = out.len();
        out.resize(start + len, 0);
        self.read(at, &mut out[start..]);
    }

    fn write(&self, at: usize, bytes: &[u8]) {
        self.check(at, bytes.len());
        if !self.life.is_alive() {
            return;
        }
        let missing = self.inode.lock().cache.missing(at as u64, bytes.len());
        assert!(self.drive.check_space(missing).is_ok(), "bus error: no space for a mapped page");
        let mut inode = self.inode.lock();
        assert!(at as u64 + bytes.len() as u64 <= inode.cache.len(), "bus error: a page behind the end of its file");
        inode.write(at as u64, bytes);
        inode.modified = self.drive.now();
        tap::payload(bytes, inode.mark());
        self.drive.trace.note(self.drive.node, What::DiskStore, &[inode.id, at as u64, bytes.len() as u64], "");
    }

    fn prefault(&self, at: usize, len: usize) {
        self.check(at, len);
    }

    fn write_back(&self, at: usize, len: usize) {
        // Nothing to simulate, since a crash may keep any part of the unsynced data anyway.
        self.check(at, len);
    }

    fn load(&self, at: usize, len: usize) -> BoxFuture<'static, io::Result<()>> {
        self.check(at, len);
        let drive = self.drive.clone();
        let inode = self.inode.clone();
        let id = self.inode.lock().id;
        let readable = drive.check_sectors(id, at as u64, len);
        let loading = self.drive.clone().offload(Box::pin(async move { drive.read(&inode, at as u64, len) }));
        Box::pin(loading.map(|()| readable))
    }

    fn release(&self, at: usize, len: usize) -> BoxFuture<'static, ()> {
        self.check(at, len);
        Box::pin(std::future::ready(()))
    }
}
