//! All index files of a store.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};

use super::feed::{Feed, HashedRecord};
use super::file::{IndexFile, newest_entry, walk_chain};
use super::keys::IndexRecord;
use super::layout::{IndexGeometry, IndexHeader};
use super::merge::Progress;
use super::names;
use crate::env::{Disk, File, Millis, OpenMode};
use crate::proto::PhysicalOffset;

/// Buffered index entries are written to their file at least this often.
const WRITE_INTERVAL_MS: i64 = 1000;

/// The options of the key index.
#[derive(Clone, Debug)]
pub struct IndexOptions {
    /// Directory of the files, `<store>/index`.
    pub directory: PathBuf,
    /// `maxHashSlotNum` and `maxIndexNum`.
    pub geometry: IndexGeometry,
    /// Seconds by which local time is ahead of UTC; files are named after local time.
    pub utc_offset_seconds: i32,
    /// Entries that may wait in memory before a write is due; twice as many are the hard limit. 20 bytes each.
    pub batch_entries_max: usize,
}

impl IndexOptions {
    /// RocketMQ's geometry and batches of 16 Ki entries: 330 KB under load, nothing when idle. Larger ones measured no
    /// faster.
    pub fn new(directory: PathBuf) -> IndexOptions {
        IndexOptions {
            directory,
            geometry: IndexGeometry::DEFAULT,
            utc_offset_seconds: 0,
            batch_entries_max: 16 * 1024,
        }
    }
}

/// An I/O error of the index. Nothing is lost: buffered entries stay in memory, and the caller retries a record that
/// could not be added.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum IndexError {
    #[error("cannot {step} in the index {}: {error}", directory.display())]
    Io {
        /// The operation that failed, as words for the message.
        step: &'static str,
        directory: PathBuf,
        error: io::Error,
    },
}

/// A full file; only its header is kept in memory.
#[derive(Debug)]
pub(super) struct FinishedFile {
    pub(super) name: String,
    pub(super) header: IndexHeader,
}

/// The file that takes entries.
pub(super) struct CurrentFile {
    pub(super) name: String,
    pub(super) file: IndexFile,
}

#[derive(Default)]
pub(super) struct State {
    /// The full index files, oldest first.
    pub(super) finished: Vec<Arc<FinishedFile>>,
    pub(super) current: Option<CurrentFile>,
    /// Finished files not known to be synced.
    unsynced: Vec<Unsynced>,
    waiting_since: Option<Millis>,
}

/// A finished file that waits for its fsync.
struct Unsynced {
    name: String,
    /// The open file. It is `None` if [`Unsynced::OPEN_MAX`] others already wait, since small files can fill faster
    /// than they are fsynced.
    file: Option<Arc<dyn File>>,
    /// The store time of the file's last entry.
    end: Millis,
}

impl Unsynced {
    const OPEN_MAX: usize = 4;

    async fn sync(&self, disk: &dyn Disk, directory: &std::path::Path) -> io::Result<()> {
        match self.file.clone().map_or_else(|| disk.open(&directory.join(&self.name), OpenMode::Write), Ok) {
            Ok(file) => file.sync().await,
            // Retention has deleted the file meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// The key index of a store. A single task adds records in log order, while any number of client connections query it.
/// No lock is held across an await, nor while a query reads records.
pub struct IndexService {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) options: IndexOptions,
    pub(super) state: Mutex<State>,
    sync_failed: Arc<AtomicBool>,
    /// The key hashes of new records, which the log writer has queued for indexing.
    pub(crate) feed: Feed,
}

impl IndexService {
    pub(super) fn with_state(disk: Arc<dyn Disk>, options: IndexOptions, state: State) -> IndexService {
        IndexService { disk, options, state: Mutex::new(state), sync_failed: Arc::default(), feed: Feed::default() }
    }

    /// The position at which indexing resumes. Records below it are indexed, and the record at it may be.
    pub fn next(&self) -> PhysicalOffset {
        self.lock().end().unwrap_or_default()
    }

    /// The store time of the last record in a full file; 0 without one.
    pub fn finished_until(&self) -> Millis {
        self.lock().finished.last().map_or(Millis(0), |file| file.header.end_timestamp)
    }

    /// Where the first and the last record of each file begin, oldest first.
    pub fn spans(&self) -> Vec<(PhysicalOffset, PhysicalOffset)> {
        let state = self.lock();
        let current = state.current.as_ref().map(|current| current.file.header());
        let headers = state.finished.iter().map(|file| &file.header).chain(current);
        headers.map(|header| (header.begin_phy_offset, header.end_phy_offset)).collect()
    }

    /// Indexes a record unless it already is. Records come in log order; repeats are skipped. `now` names the file if a
    /// new one is needed. After an error put the same record again later: keys already taken are recognised.
    pub fn put(&self, record: &IndexRecord<'_>, now: Millis) -> Result<(), IndexError> {
        self.put_all(std::iter::once(*record), now)
    }

    /// [`IndexService::put`] for many records under one lock.
    pub fn put_all<'a>(
        &self,
        records: impl IntoIterator<Item = IndexRecord<'a>>,
        now: Millis,
    ) -> Result<(), IndexError> {
        let mut state = self.lock();
        for record in records {
            self.put_record(&mut state, &record, now)?;
        }
        Ok(())
    }

    /// True if entries have waited for a second or enough of them wait: call [`IndexService::write_step`] until done.
    pub fn write_is_due(&self, now: Millis) -> bool {
        let state = self.lock();
        let Some(since) = state.waiting_since else { return false };
        state.waiting_entries() >= self.options.batch_entries_max || since.plus(WRITE_INTERVAL_MS) <= now || now < since
    }

    /// Writes a part of the buffered entries to the file, which takes a few hundred microseconds.
    pub fn write_step(&self) -> Result<Progress, IndexError> {
        let mut state = self.lock();
        let progress = match &mut state.current {
            Some(current) => current.file.write_step().map_err(|error| self.failed("write entries", error))?,
            None => Progress::Done,
        };
        if progress == Progress::Done {
            state.waiting_since = None;
        }
        Ok(progress)
    }

    /// Fsyncs the files that have filled up since the last call, and yields the checkpoint's new `indexMsgTimestamp`.
    /// Yields `None` if there are no such files, or if an earlier fsync failed: the checkpoint must not advance after
    /// that.
    pub fn sync_finished(&self) -> BoxFuture<'static, Result<Option<Millis>, IndexError>> {
        let finished = std::mem::take(&mut self.lock().unsynced);
        let disk = self.disk.clone();
        let failed = self.sync_failed.clone();
        let directory = self.options.directory.clone();
        Box::pin(async move {
            if finished.is_empty() || failed.load(Ordering::Relaxed) {
                return Ok(None);
            }
            let sync_all = async {
                for file in &finished {
                    file.sync(&*disk, &directory).await?;
                }
                disk.sync_dir(&directory).await
            };
            sync_all.await.map_err(|error| {
                failed.store(true, Ordering::Relaxed);
                IndexError::Io { step: "fsync a finished file", directory: directory.clone(), error }
            })?;
            Ok(finished.iter().map(|file| file.end).max())
        })
    }

    /// Writes all buffered entries and fsyncs the files, for a clean shutdown. Yields the checkpoint's new
    /// `indexMsgTimestamp` like [`IndexService::sync_finished`]: only full files advance it.
    pub fn close(&self) -> BoxFuture<'static, Result<Option<Millis>, IndexError>> {
        let mut state = self.lock();
        let written = match &mut state.current {
            Some(current) => current.file.write_all(),
            None => Ok(()),
        };
        let current = state.current.as_ref().map(|current| current.file.sync());
        state.waiting_since = None;
        drop(state);
        let finished = self.sync_finished();
        let failed = self.failure();
        let directory = self.options.directory.clone();
        let disk = self.disk.clone();
        Box::pin(async move {
            written.map_err(|error| failed("write entries", error))?;
            if let Some(current) = current {
                current.await.map_err(|error| failed("fsync the current file", error))?;
                disk.sync_dir(&directory).await.map_err(|error| failed("fsync the directory", error))?;
            }
            finished.await
        })
    }

    /// Deletes files that end below the log's minimum, never the newest. Returns how many.
    pub fn expire(&self, log_min: PhysicalOffset) -> Result<usize, IndexError> {
        let mut state = self.lock();
        let removable = match state.current {
            Some(_) => state.finished.len(),
            None => state.finished.len().saturating_sub(1),
        };
        let expired = |file: &&Arc<FinishedFile>| file.header.end_phy_offset < log_min;
        let count = state.finished[..removable].iter().take_while(expired).count();
        for _ in 0..count {
            let path = self.options.directory.join(&state.finished[0].name);
            self.remove(&path).map_err(|error| self.failed("delete an expired file", error))?;
            state.finished.remove(0);
        }
        Ok(count)
    }

    /// Deletes every index file that has an entry at or above `log_end`, and returns how many. Indexing then resumes
    /// from [`IndexService::next`]. Only for recovery, before indexing starts.
    pub fn truncate(&self, log_end: PhysicalOffset) -> Result<usize, IndexError> {
        let mut state = self.lock();
        let beyond = |header: &IndexHeader| !header.is_empty() && header.end_phy_offset >= log_end;
        let keep = state.finished.iter().take_while(|file| !beyond(&file.header)).count();
        let current_goes =
            keep < state.finished.len() || state.current.as_ref().is_some_and(|c| beyond(c.file.header()));
        let mut removed = 0;
        state.unsynced.clear();
        if let Some(current) = state.current.take_if(|_| current_goes) {
            let path = self.options.directory.join(&current.name);
            self.remove(&path).map_err(|error| self.failed("delete a file beyond the log's end", error))?;
            state.waiting_since = None;
            removed += 1;
        }
        while state.finished.len() > keep {
            let Some(file) = state.finished.pop() else { break };
            let path = self.options.directory.join(&file.name);
            self.remove(&path).map_err(|error| self.failed("delete a file beyond the log's end", error))?;
            removed += 1;
        }
        Ok(removed)
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        // A panic while the lock was held left at worst an entry that a query filters out.
        self.state.lock()
    }

    pub(super) fn failed(&self, step: &'static str, error: io::Error) -> IndexError {
        IndexError::Io { step, directory: self.options.directory.clone(), error }
    }

    fn failure(&self) -> impl Fn(&'static str, io::Error) -> IndexError + Send + 'static {
        let directory = self.options.directory.clone();
        move |step, error| IndexError::Io { step, directory: directory.clone(), error }
    }

    fn remove(&self, path: &std::path::Path) -> io::Result<()> {
        match self.disk.remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }

    /// [`IndexService::put_all`] for records whose keys have been hashed, by [`key_hashes`](super::key_hashes).
    pub(crate) fn put_fed(&self, records: &[HashedRecord], now: Millis) -> Result<(), IndexError> {
        let mut state = self.lock();
        records
            .iter()
            .try_for_each(|fed| self.put_hashes(&mut state, &fed.hashes, PhysicalOffset(fed.at), fed.stored, now))
    }

    fn put_record(&self, state: &mut State, record: &IndexRecord<'_>, now: Millis) -> Result<(), IndexError> {
        self.put_hashes(state, &record.key_hashes(), record.phy_offset, record.store_timestamp, now)
    }

    fn put_hashes(
        &self,
        state: &mut State,
        hashes: &[u32],
        at: PhysicalOffset,
        stored: Millis,
        now: Millis,
    ) -> Result<(), IndexError> {
        let end = state.end();
        if end.is_some_and(|end| at < end) {
            return Ok(());
        }
        if state.waiting_entries() >= 2 * self.options.batch_entries_max {
            self.write_current(state)?;
        }
        let may_be_there = end == Some(at);
        for hash in hashes {
            if may_be_there && self.contains(state, *hash, at)? {
                continue;
            }
            let file = match state.current.as_mut().filter(|current| !current.file.is_full()) {
                Some(current) => &mut current.file,
                None => self.next_file(state, now)?,
            };
            // The file has room, so this cannot be refused.
            let _ = file.put(*hash, at, stored);
            state.waiting_since.get_or_insert(now);
        }
        Ok(())
    }

    /// Finishes the current file, if there is one, and makes another.
    #[cold]
    fn next_file<'a>(&self, state: &'a mut State, now: Millis) -> Result<&'a mut IndexFile, IndexError> {
        self.write_current(state)?;
        if let Some(CurrentFile { name, file }) = state.current.take() {
            let open = (state.unsynced.len() < Unsynced::OPEN_MAX).then(|| file.file().clone());
            state.unsynced.push(Unsynced { name: name.clone(), file: open, end: file.header().end_timestamp });
            state.finished.push(Arc::new(FinishedFile { name, header: *file.header() }));
        }
        let current = self.make_file(state, now).map_err(|error| self.failed("create a file", error))?;
        Ok(&mut state.current.insert(current).file)
    }

    fn make_file(&self, state: &State, now: Millis) -> io::Result<CurrentFile> {
        let directory = &self.options.directory;
        let newest = state.finished.iter().map(|file| file.name.as_str()).max();
        let name = names::next_name(now, self.options.utc_offset_seconds, newest);
        self.disk.create_dir_all(directory)?;
        // A file of this name can only be left over from a failed attempt: all others were loaded.
        let path = directory.join(&name);
        let file = self.disk.open(&path, OpenMode::Truncate)?;
        let previous = state.finished.last().map(|file| &file.header);
        match IndexFile::create(file, self.options.geometry, previous) {
            Ok(file) => Ok(CurrentFile { file, name }),
            Err(error) => {
                // Remove the file, or each retry on a full disk would leave another one under a new name.
                self.remove(&path)?;
                Err(error)
            }
        }
    }

    fn write_current(&self, state: &mut State) -> Result<(), IndexError> {
        let Some(current) = &mut state.current else { return Ok(()) };
        current.file.write_all().map_err(|error| self.failed("write entries", error))?;
        state.waiting_since = None;
        Ok(())
    }

    /// Looks for an entry in the two newest files: a record's keys may be split between them.
    fn contains(&self, state: &State, key_hash: u32, phy_offset: PhysicalOffset) -> Result<bool, IndexError> {
        let failed = |error| self.failed("read", error);
        if let Some(current) = &state.current
            && current.file.contains(key_hash, phy_offset).map_err(failed)?
        {
            return Ok(true);
        }
        let Some(last) = state.finished.last() else { return Ok(false) };
        let path = self.options.directory.join(&last.name);
        let mut found = false;
        let mut scan = || {
            let file = self.disk.open(&path, OpenMode::Read)?;
            let newest = newest_entry(&*file, self.options.geometry, &last.header, key_hash)?;
            walk_chain(&*file, self.options.geometry, newest, |_, entry| {
                found |= entry.key_hash == key_hash && entry.phy_offset == phy_offset.0 as i64;
                if found { std::ops::ControlFlow::Break(()) } else { std::ops::ControlFlow::Continue(()) }
            })
        };
        scan().map_err(failed)?;
        Ok(found)
    }
}

impl State {
    /// Start of the last record indexed; `None` in an empty index.
    fn end(&self) -> Option<PhysicalOffset> {
        let current = self.current.as_ref().map(|current| current.file.header());
        let header = current.or_else(|| self.finished.last().map(|file| &file.header))?;
        Some(header.end_phy_offset)
    }

    fn waiting_entries(&self) -> usize {
        self.current.as_ref().map_or(0, |current| current.file.waiting_entries())
    }
}
