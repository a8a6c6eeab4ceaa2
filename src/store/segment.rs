//! One file of the commit log.

mod file;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use self::file::SegmentFile;
use super::cold::Wait;
use super::error::at_path;
use super::paths;
use super::rewrite::rewrite;
use crate::env::{Canaries, Canary, Env, File, Mapping, OpenMode};

/// A segment: `size` bytes of the log from byte `base` on, in a file of that length.
pub(crate) struct Segment {
    base: u64,
    size: u64,
    file: SegmentFile,
    /// The file's memory mapping, created on first use. Old segments are read from the file instead.
    mapping: OnceLock<Arc<dyn Mapping>>,
    /// Whether disk space is allocated for the whole file. Writing to a mapped page without space would kill the
    /// process.
    allocated: AtomicBool,
}

impl Segment {
    /// Opens an existing segment file, whose length the caller has checked. Its disk space may not be allocated.
    pub(crate) fn open(env: &Env, directory: &Path, base: u64, size: u64) -> io::Result<Segment> {
        let file = SegmentFile::open(env, directory.join(paths::file_name(base)))?;
        Ok(Segment { base, size, file, mapping: OnceLock::new(), allocated: AtomicBool::new(false) })
    }

    /// Creates a zero-filled segment, and keeps its file open. When this returns, the file, its length and its name
    /// survive a power cut, and later writes cannot fail for lack of space.
    pub(crate) async fn create(env: Env, directory: PathBuf, base: u64, size: u64) -> io::Result<Segment> {
        let path = directory.join(paths::file_name(base));
        // An existing file of this name is a leftover, since the log ends before it.
        let file = env.disk.open(&path, OpenMode::Truncate)?;
        if let Err(error) = take_space(&env, &directory, &*file, size).await {
            // A partly allocated segment is useless, and its space is needed.
            let _ = env.disk.remove_file(&path);
            return Err(error);
        }
        file.sync().await?;
        if !env.canary(Canary::NoDirectorySync) {
            env.disk.sync_dir(&directory).await?;
        }
        let file = SegmentFile::created(&env, path, file);
        Ok(Segment { base, size, file, mapping: OnceLock::new(), allocated: AtomicBool::new(true) })
    }

    /// The log position of the segment's first byte.
    pub(crate) fn base(&self) -> u64 {
        self.base
    }

    /// The log position just after the segment's last byte.
    pub(crate) fn end(&self) -> u64 {
        self.base + self.size
    }

    pub(crate) fn path(&self) -> &Path {
        self.file.path()
    }

    /// The open file. Fails only if the file was not kept open with [`Segment::pin`], and cannot be reopened.
    pub(crate) fn file(&self) -> io::Result<Arc<dyn File>> {
        self.file.get()
    }

    /// Keeps the file open. Call it before writing to the segment, and before removing a file that readers may still
    /// use.
    pub(crate) fn pin(&self) -> io::Result<()> {
        self.file.pin()
    }

    pub(crate) fn is_pinned(&self) -> bool {
        self.file.is_pinned()
    }

    /// Lets the file be closed while it is not in use. Call it once the segment is full and fsynced.
    pub(crate) fn unpin(&self) {
        self.file.unpin();
    }

    /// Returns the memory mapping of the whole file, and creates it on first use.
    pub(crate) fn mapping(&self) -> io::Result<&Arc<dyn Mapping>> {
        if let Some(mapping) = self.mapping.get() {
            return Ok(mapping);
        }
        let mapping = self.file()?.map(self.size)?;
        Ok(self.mapping.get_or_init(|| mapping))
    }

    /// Releases the mapped pages of this segment within the log range `written`, which the writer has finished with.
    pub(crate) async fn release(&self, written: &Range<u64>) {
        let Some(mapping) = self.mapping.get() else { return };
        let from = written.start.max(self.base);
        let to = written.end.min(self.end());
        if from < to {
            mapping.release((from - self.base) as usize, (to - from) as usize).await;
        }
    }

    pub(crate) fn is_allocated(&self) -> bool {
        self.allocated.load(Ordering::Relaxed)
    }

    /// Allocates disk space for the whole file.
    pub(crate) async fn allocate(&self) -> io::Result<()> {
        self.file()?.allocate(self.size).await?;
        self.allocated.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Zeroes everything from the position `end` on: bytes behind the end of the log may look like records. The
    /// segment must not be mapped yet.
    pub(crate) async fn clear_from(&self, end: u64) -> io::Result<()> {
        let file = self.file()?;
        file.set_len(end.saturating_sub(self.base))?;
        // On a full disk, the next append retries the allocation or is rejected. The store can be read either way.
        if self.allocate().await.is_err() {
            // A failed allocation keeps its blocks, which are all the free space there was. Truncate to release them.
            file.set_len(end.saturating_sub(self.base))?;
            file.set_len(self.size)?;
        }
        file.sync().await
    }

    /// [`rewrite`]s the bytes between two log positions.
    pub(crate) fn rewrite(&self, from: u64, to: u64, canaries: &Canaries) -> io::Result<()> {
        rewrite(&*self.file()?, from - self.base..to.saturating_sub(self.base), canaries)
    }

    /// Reads from the file. Fewer bytes than asked for are an error.
    pub(crate) fn read_file(&self, at: u64, into: &mut [u8]) -> io::Result<()> {
        self.fill(Wait::ForDevice, at, into)
    }

    /// Reads `len` bytes from the file and appends them to `out`, or none on an error. A bad sector is an error here,
    /// whereas through the mapping it would kill the process.
    pub(super) fn append_from_file(&self, wait: Wait, at: u64, len: usize, out: &mut Vec<u8>) -> io::Result<()> {
        let start = out.len();
        out.resize(start + len, 0);
        self.fill(wait, at, &mut out[start..]).inspect_err(|_| out.truncate(start))
    }

    fn fill(&self, wait: Wait, at: u64, into: &mut [u8]) -> io::Result<()> {
        match wait.read_at(&*self.file()?, at - self.base, into).map_err(at_path(self.path()))? {
            read if read == into.len() => Ok(()),
            _ => Err(at_path(self.path())(io::ErrorKind::UnexpectedEof.into())),
        }
    }
}

/// Allocates `size` bytes, but fails early if the disk has less free. A doomed allocation holds all free space until it
/// fails, so other writes would fail and retention would see a full disk.
async fn take_space(env: &Env, directory: &Path, file: &dyn File, size: u64) -> io::Result<()> {
    // Some file systems report 0 for both total and free space.
    if env.disk.space(directory).is_ok_and(|space| space.total > 0 && space.available < size) {
        return Err(io::ErrorKind::StorageFull.into());
    }
    file.allocate(size).await
}
