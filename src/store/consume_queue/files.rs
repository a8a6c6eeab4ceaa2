//! The files of all consume queues: written with positioned writes, sparse, and open only while they are in use.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::{Mutex, MutexGuard};

use super::{CQ_UNIT_SIZE, ConsumeQueue, EntryBlock, QueueEntry};
use crate::env::{BoxFuture, Canaries, Descriptors, Disk, Env, File, FileKey, OpenMode, QueueDescriptors};
use crate::store::cold::Wait;
use crate::store::error::{Unreadable, at_path, is_out_of_descriptors};
use crate::store::paths;
use crate::store::rewrite::rewrite;

/// Reads and writes consume queue files, addressed by byte position within a queue. Keeps a bounded number of them
/// open, and tracks which need an fsync.
pub(crate) struct QueueFiles {
    disk: Arc<dyn Disk>,
    root: PathBuf,
    file_size: u64,
    /// The open files, by a queue's serial number and the file's first byte position.
    open: QueueDescriptors,
    unsynced: Mutex<Unsynced>,
    /// Whether an fsync has failed. The kernel may then treat unwritten pages as clean.
    sync_failed: AtomicBool,
}

/// The queue files and directories that have changed since the last fsync.
#[derive(Default)]
pub(crate) struct Unsynced {
    files: BTreeMap<FileKey, (Arc<str>, u32)>,
    directories: BTreeSet<PathBuf>,
}

impl QueueFiles {
    pub(crate) fn new(disk: Arc<dyn Disk>, root: PathBuf, file_size: u64, open_max: usize) -> QueueFiles {
        QueueFiles {
            disk,
            root,
            file_size,
            open: Descriptors::new(|| usize::MAX).add_store(open_max),
            unsynced: Mutex::default(),
            sync_failed: AtomicBool::new(false),
        }
    }

    /// Makes the open queue files count against the process's shared budget of file descriptors.
    pub(crate) fn share_descriptors(&mut self, env: &Env) {
        self.open = env.descriptors().add_store(self.open.wanted);
    }

    pub(crate) fn file_size(&self) -> u64 {
        self.file_size
    }

    /// First byte of the file that holds the byte `at`.
    pub(crate) fn base(&self, at: u64) -> u64 {
        at / self.file_size * self.file_size
    }

    /// Creates the first file of a queue whose first entry is at byte `at`, and writes placeholder entries before that
    /// byte. Returns the byte position at which the file begins.
    pub(super) fn begin(&self, queue: &ConsumeQueue, at: u64) -> io::Result<u64> {
        let base = self.base(at);
        let filler = QueueEntry::FILLER.encode().repeat(((at - base) as usize) / CQ_UNIT_SIZE);
        self.write(queue, base, &filler)?;
        Ok(base)
    }

    /// Reads from the byte `at` on, over the ends of files; fewer bytes than asked for if a file is missing.
    pub(crate) fn read(&self, queue: &ConsumeQueue, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.read_as(Wait::ForDevice, queue, at, into)
    }

    fn read_as(&self, wait: Wait, queue: &ConsumeQueue, mut at: u64, into: &mut [u8]) -> io::Result<usize> {
        let mut read = 0;
        while read < into.len() {
            let base = self.base(at);
            let len = (into.len() - read).min((base + self.file_size - at) as usize);
            let file = match self.open(queue, base, false) {
                Ok(file) => file,
                Err(error) if error.kind() == io::ErrorKind::NotFound => break,
                Err(error) => return Err(error),
            };
            let got = wait
                .read_at(&*file, at - base, &mut into[read..read + len])
                .map_err(|error| Unreadable::at(&self.path(queue, base), at - base)(error))?;
            read += got;
            at += got as u64;
            if got < len {
                break;
            }
        }
        Ok(read)
    }

    /// Reads the entries with numbers `from..end`, as many as fit the block.
    pub(crate) fn read_block(
        &self,
        queue: &ConsumeQueue,
        from: u64,
        end: u64,
        block: &mut EntryBlock,
    ) -> io::Result<()> {
        self.read_block_as(Wait::ForDevice, queue, from, end, block)
    }

    pub(super) fn read_block_as(
        &self,
        wait: Wait,
        queue: &ConsumeQueue,
        from: u64,
        end: u64,
        block: &mut EntryBlock,
    ) -> io::Result<()> {
        let count = end.saturating_sub(from).min(EntryBlock::CAPACITY as u64) as usize;
        let bytes = &mut block.bytes[..count * CQ_UNIT_SIZE];
        block.len = self.read_as(wait, queue, from * CQ_UNIT_SIZE as u64, bytes)? / CQ_UNIT_SIZE;
        Ok(())
    }

    /// Returns a read-ahead job for the `2 × step` entries from offset `from` on, within the file that holds the middle
    /// one. A reader that calls this every `step` entries finds them all in memory. `None` if that file is still being
    /// written, or cannot be mapped.
    pub(crate) fn load_ahead(
        &self,
        queue: &ConsumeQueue,
        from: u64,
        step: u64,
    ) -> Option<BoxFuture<'static, io::Result<()>>> {
        let byte = |number: u64| number * CQ_UNIT_SIZE as u64;
        let base = Some(self.base(byte(from + step))).filter(|base| base + self.file_size <= byte(queue.max().0))?;
        let start = byte(from).saturating_sub(base);
        let end = (byte(from + 2 * step) - base).min(self.file_size);
        let mapping = self.open(queue, base, false).ok()?.map(self.file_size).ok()?;
        Some(mapping.load(start as usize, (end - start) as usize))
    }

    /// Writes from the byte `at` on, making files as needed.
    pub(crate) fn write(&self, queue: &ConsumeQueue, mut at: u64, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let base = self.base(at);
            let (now, later) = bytes.split_at(bytes.len().min((base + self.file_size - at) as usize));
            let file = self.open(queue, base, true)?;
            file.write_at(at - base, now).map_err(|error| at_path(&self.path(queue, base))(error))?;
            self.note_unsynced(queue, base);
            at += now.len() as u64;
            bytes = later;
        }
        Ok(())
    }

    /// [`rewrite`]s the part of a queue's `bytes` that lies in the file that begins at `base`.
    pub(crate) fn rewrite(&self, queue: &ConsumeQueue, base: u64, bytes: &Range<u64>) -> io::Result<()> {
        let within = bytes.start.saturating_sub(base)..bytes.end.saturating_sub(base).min(self.file_size);
        if within.is_empty() {
            return Ok(());
        }
        rewrite(&*self.open(queue, base, true)?, within, &Canaries::default()).map_err(at_path(&self.path(queue, base)))
    }

    /// Truncates a queue at byte `end`: removes later files, and zeroes the rest of the file that holds `end`.
    pub(crate) fn cut(&self, queue: &ConsumeQueue, end: u64, bases: &[u64]) -> io::Result<()> {
        for &base in bases.iter().filter(|base| **base >= end) {
            self.remove(queue, base)?;
        }
        let base = self.base(end);
        if end > base && bases.contains(&base) {
            let file = self.open(queue, base, false)?;
            let zeroed = file.set_len(end - base).and_then(|()| file.set_len(self.file_size));
            zeroed.map_err(at_path(&self.path(queue, base)))?;
            self.note_unsynced(queue, base);
        }
        Ok(())
    }

    /// Marks the content of the file that begins at `base` as needing an fsync.
    pub(crate) fn note_unsynced(&self, queue: &ConsumeQueue, base: u64) {
        self.unsynced().files.insert((queue.serial(), base), (Arc::clone(queue.topic()), queue.id()));
    }

    /// Marks the file that begins at `base`, and its directories, as needing an fsync.
    pub(crate) fn note_unknown(&self, queue: &ConsumeQueue, base: u64) {
        self.note_unsynced(queue, base);
        self.note_unsynced_names(&self.directory(queue));
    }

    /// Removes one file of a queue.
    pub(crate) fn remove(&self, queue: &ConsumeQueue, base: u64) -> io::Result<()> {
        let key = (queue.serial(), base);
        self.open.files.forget(key);
        self.unsynced().files.remove(&key);
        let path = self.path(queue, base);
        self.disk.remove_file(&path).map_err(at_path(&path))?;
        self.unsynced().directories.insert(self.directory(queue));
        Ok(())
    }

    /// Forgets a deleted topic's queue, so that nothing writes to its files through an open handle.
    pub(crate) fn forget(&self, queue: &ConsumeQueue) {
        let range = (queue.serial(), 0)..=(queue.serial(), u64::MAX);
        self.open.files.forget_family(queue.serial());
        self.unsynced().files.retain(|key, _| !range.contains(key));
    }

    /// Takes what has to be synced, for [`QueueFiles::sync`].
    pub(crate) fn take_unsynced(&self) -> Unsynced {
        std::mem::take(&mut self.unsynced())
    }

    /// Fsyncs files and directories. Once an fsync has failed, all later calls fail too, since a success would prove
    /// nothing. The next start rewrites the unsynced entries.
    pub(crate) async fn sync(&self, taken: Unsynced) -> io::Result<()> {
        let result = self.sync_each(&taken).await;
        if result.is_err() {
            let mut unsynced = self.unsynced();
            unsynced.files.extend(taken.files);
            unsynced.directories.extend(taken.directories);
        }
        result
    }

    async fn sync_each(&self, taken: &Unsynced) -> io::Result<()> {
        if self.has_failed_sync() {
            return Err(at_path(&self.root)(io::Error::other("an earlier fsync of consume queues failed")));
        }
        let mut syncs = FuturesUnordered::new();
        let mut result = Ok(());
        let syncs_max = self.open.syncs_max();
        // Concurrent fsyncs share the file system's journal commits. Thousands of files in sequence would take seconds.
        for ((_, base), (topic, id)) in &taken.files {
            if syncs.len() >= syncs_max {
                result = result.and(syncs.next().await.unwrap_or(Ok(())));
            }
            syncs.push(self.sync_file(paths::queue_dir(&self.root, topic, *id).join(paths::file_name(*base))));
        }
        // Await all fsyncs even after a failure, because the kernel reports each write-back error only once.
        while let Some(synced) = syncs.next().await {
            result = result.and(synced);
        }
        result?;
        // Innermost first, so that a directory that survives is not empty.
        for directory in taken.directories.iter().rev() {
            match self.disk.sync_dir(directory).await {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                synced => self.note_failure(synced).map_err(at_path(directory))?,
            }
        }
        Ok(())
    }

    pub(super) async fn sync_directory(&self, queue: &ConsumeQueue) -> io::Result<()> {
        let directory = self.directory(queue);
        self.disk.sync_dir(&directory).await.map_err(at_path(&directory))
    }

    async fn sync_file(&self, path: PathBuf) -> io::Result<()> {
        match self.disk.open(&path, OpenMode::Write) {
            Ok(file) => self.note_failure(file.sync().await).map_err(at_path(&path)),
            // The file was deleted meanwhile, by retention or with its topic.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(at_path(&path)(error)),
        }
    }

    /// Whether a sync has failed: the kernel may have dropped entries that it could not write.
    pub(crate) fn has_failed_sync(&self) -> bool {
        self.sync_failed.load(Ordering::Acquire)
    }

    fn note_failure(&self, synced: io::Result<()>) -> io::Result<()> {
        // Running out of file descriptors is no failed fsync, since none was attempted.
        if synced.as_ref().is_err_and(|error| !is_out_of_descriptors(error)) {
            self.sync_failed.store(true, Ordering::Release);
        }
        synced
    }

    /// The byte positions at which a queue's files begin, in order. Files with other names are ignored, and a deleted
    /// queue has none.
    pub(crate) fn bases(&self, queue: &ConsumeQueue) -> io::Result<Vec<u64>> {
        if queue.is_deleted() {
            return Ok(Vec::new());
        }
        let entries = match self.disk.read_dir(&self.directory(queue)) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(at_path(&self.directory(queue))(error)),
        };
        Ok(entries.iter().filter(|entry| !entry.is_dir).filter_map(|entry| paths::file_base(&entry.name)).collect())
    }

    /// Fails if the queue's files do not match the configured file size. See [`check_file_sizes`].
    pub(crate) fn check_sizes(&self, queue: &ConsumeQueue, bases: &[u64]) -> io::Result<()> {
        check_file_sizes(&*self.disk, &self.directory(queue), bases, self.file_size)
    }

    /// Whether the file that begins at `base` has the configured length.
    pub(crate) fn is_whole(&self, queue: &ConsumeQueue, base: u64) -> io::Result<bool> {
        let path = self.path(queue, base);
        Ok(self.disk.metadata(&path).map_err(at_path(&path))?.len == self.file_size)
    }

    /// Sets the file that begins at `base` to the configured length. A crash may have left it shorter.
    pub(crate) fn complete(&self, queue: &ConsumeQueue, base: u64) -> io::Result<()> {
        // The length is corrected only when the file is opened, so drop any handle that a reader has cached.
        self.open.files.forget((queue.serial(), base));
        self.open(queue, base, true).map(|_| ())
    }

    fn directory(&self, queue: &ConsumeQueue) -> PathBuf {
        paths::queue_dir(&self.root, queue.topic(), queue.id())
    }

    fn path(&self, queue: &ConsumeQueue, base: u64) -> PathBuf {
        self.directory(queue).join(paths::file_name(base))
    }

    pub(super) fn open(&self, queue: &ConsumeQueue, base: u64, create: bool) -> io::Result<Arc<dyn File>> {
        let key = (queue.serial(), base);
        if let Some(file) = self.open.files.get(key) {
            return Ok(file);
        }
        // A deleted queue's path may now belong to a new topic of the same name.
        if queue.is_deleted() {
            return Err(io::ErrorKind::NotFound.into());
        }
        let file = self.open_anew(queue, base, create).map_err(|error| at_path(&self.path(queue, base))(error))?;
        self.open.files.put(key, Arc::clone(&file));
        Ok(file)
    }

    fn open_anew(&self, queue: &ConsumeQueue, base: u64, create: bool) -> io::Result<Arc<dyn File>> {
        let directory = self.directory(queue);
        let path = directory.join(paths::file_name(base));
        let file = match self.disk.open(&path, OpenMode::Write) {
            Err(error) if create && error.kind() == io::ErrorKind::NotFound => self.create(&directory, &path)?,
            other => other?,
        };
        if let Some(len) = create.then(|| file.len()).transpose()?.filter(|len| *len != self.file_size) {
            // Drop a partial entry. Padded with zeros, it would look like a valid entry of a message without a tag.
            if !len.is_multiple_of(CQ_UNIT_SIZE as u64) {
                file.set_len(len - len % CQ_UNIT_SIZE as u64)?;
            }
            file.set_len(self.file_size)?;
            self.note_unsynced(queue, base);
        }
        Ok(file)
    }

    fn create(&self, directory: &Path, path: &Path) -> io::Result<Arc<dyn File>> {
        self.disk.create_dir_all(directory)?;
        let file = self.disk.open(path, OpenMode::CreateOrOpen)?;
        self.note_unsynced_names(directory);
        Ok(file)
    }

    fn note_unsynced_names(&self, directory: &Path) {
        let mut unsynced = self.unsynced();
        let above = directory.ancestors().take_while(|above| *above != self.root).map(Path::to_owned);
        unsynced.directories.extend(above);
        unsynced.directories.insert(self.root.clone());
    }

    fn unsynced(&self) -> MutexGuard<'_, Unsynced> {
        self.unsynced.lock()
    }
}

/// Fails if a queue's files do not match the configured `size`, judging by their names and the first one's length. That
/// file may be shorter, because a power cut can keep a file's name and lose its length.
pub(crate) fn check_file_sizes(disk: &dyn Disk, directory: &Path, bases: &[u64], size: u64) -> io::Result<()> {
    let Some(first) = bases.first() else { return Ok(()) };
    let path = directory.join(paths::file_name(*first));
    let len = disk.metadata(&path)?.len;
    match bases.iter().find(|base| !base.is_multiple_of(size)) {
        None if len <= size => Ok(()),
        None => Err(foreign(&path, format!("has {len} bytes"), size)),
        Some(base) => {
            Err(foreign(&path.with_file_name(paths::file_name(*base)), "starts at an unexpected offset".into(), size))
        }
    }
}

fn foreign(path: &Path, what: String, size: u64) -> io::Error {
    let path = path.display();
    io::Error::other(format!("{path} {what}, but the configured file size is {size} (mappedFileSizeConsumeQueue)"))
}
