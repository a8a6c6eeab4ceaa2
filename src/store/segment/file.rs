//! The descriptor of a segment. A log may have more segments than the process may open files.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::{Mutex, MutexGuard};

use crate::env::{BuggifySite, Disk, Env, File, FileCache, FileKey, OpenMode};
use crate::store::error::at_path;

/// A file that is either pinned open, or kept in the process's cache of old segments and reopened when needed.
///
/// A segment is pinned from its first write until the fsync that covers its end: a write-back error is certain to be
/// reported only to a descriptor that was open when it happened.
pub(super) struct SegmentFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    pinned: Mutex<Option<Arc<dyn File>>>,
    /// A weak reference to the first handle that was kept open for writing. It lets the log writer get the file without
    /// a lock.
    written: OnceLock<Weak<dyn File>>,
    cache: Arc<FileCache>,
    key: FileKey,
}

impl SegmentFile {
    /// Opens the file, but lets the cache of old segments close it while it is not in use.
    pub(super) fn open(env: &Env, path: PathBuf) -> io::Result<SegmentFile> {
        let file = SegmentFile::new(env, path);
        file.get()?;
        Ok(file)
    }

    /// Wraps a newly created file, and keeps it open.
    pub(super) fn created(env: &Env, path: PathBuf, file: Arc<dyn File>) -> SegmentFile {
        let created = SegmentFile::new(env, path);
        created.keep(file);
        created
    }

    fn new(env: &Env, path: PathBuf) -> SegmentFile {
        let open_max = if env.buggify(BuggifySite::FewOpenQueueFiles) { 1 } else { usize::MAX };
        let (cache, key) = env.descriptors().add_segment(open_max);
        SegmentFile {
            disk: Arc::clone(&env.disk),
            path,
            pinned: Mutex::new(None),
            written: OnceLock::new(),
            cache,
            key,
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn get(&self) -> io::Result<Arc<dyn File>> {
        if let Some(file) = self.written.get().and_then(Weak::upgrade) {
            return Ok(file);
        }
        let pinned = self.pinned().clone();
        if let Some(file) = pinned.or_else(|| self.cache.get(self.key)) {
            return Ok(file);
        }
        let file = self.disk.open(&self.path, OpenMode::Write).map_err(at_path(&self.path))?;
        self.cache.put(self.key, Arc::clone(&file));
        Ok(file)
    }

    pub(super) fn pin(&self) -> io::Result<()> {
        self.keep(self.get()?);
        self.cache.forget(self.key);
        Ok(())
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.pinned().is_some()
    }

    pub(super) fn unpin(&self) {
        let pinned = self.pinned().take();
        if let Some(file) = pinned {
            self.cache.put(self.key, file);
        }
    }

    fn keep(&self, file: Arc<dyn File>) {
        self.written.get_or_init(|| Arc::downgrade(&file));
        *self.pinned() = Some(file);
    }

    fn pinned(&self) -> MutexGuard<'_, Option<Arc<dyn File>>> {
        self.pinned.lock()
    }
}

impl Drop for SegmentFile {
    fn drop(&mut self) {
        self.cache.forget(self.key);
    }
}
