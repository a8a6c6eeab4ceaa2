//! A store's folder in memory, which a test changes between two starts. Paths are relative to the store's root.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicI64;

use metaq::env::{Disk, Env};
use metaq::files::snapshot::{self, Kind};
use metaq::store::checkpoint::Checkpoint;
use metaq::store::{FlushMode, OpenError, Opened, StoreOptions, open};

use super::disk::{Call, Watch, WatchedDisk};
use super::support::{QUEUE_FILE, Running, START, TestClock};
use crate::mem_disk::{MemDisk, now};

/// A segment holds seven records of [`send`].
pub const SEGMENT: u64 = 1024;
/// The size of a record of [`send`].
pub const RECORD: u64 = 133;

pub struct Folder {
    pub disk: MemDisk,
    pub watch: Arc<Watch>,
    pub env: Env,
    pub options: StoreOptions,
}

/// The segment with this number.
pub fn segment(number: u64) -> String {
    format!("commitlog/{:020}", number * SEGMENT)
}

/// The file with this number of a queue such as `T/0`. A file holds eight entries.
pub fn queue_file(queue: &str, number: u64) -> String {
    format!("consumequeue/{queue}/{:020}", number * QUEUE_FILE)
}

/// Sends messages of one byte to a topic of one letter.
pub fn send(running: &mut Running, topic: &str, queue_id: i32, bodies: Range<u8>) {
    for body in bodies {
        now(running.send(topic, queue_id, &[body])).unwrap();
    }
}

/// Syncs the log and the queues, and saves the queue table.
pub fn save_table(running: &mut Running) {
    now(running.sync()).unwrap();
    now(running.maintain(START + 20_000));
}

impl Folder {
    pub fn new() -> Folder {
        Folder::at("/data/store")
    }

    pub fn at(root: &str) -> Folder {
        let options = StoreOptions {
            segment_size: SEGMENT,
            queue_file_size: QUEUE_FILE,
            index_slots: 4,
            index_entries: 8,
            flush: FlushMode::Async,
            ..StoreOptions::new(root)
        };
        let mut env = metaq::env::real::env().with_open_files_max(1024);
        env.clock = Arc::new(TestClock(AtomicI64::new(START)));
        Folder { disk: MemDisk::new(), watch: Arc::default(), env, options }
    }

    /// A closed store with the messages `0..count` in queue `T/0`.
    pub fn closed_with(count: u8) -> Folder {
        let folder = Folder::new();
        let mut running = folder.open();
        send(&mut running, "T", 0, 0..count);
        now(running.close());
        folder
    }

    /// A copy on which everything is synced.
    pub fn copy(&self) -> Folder {
        let options = self.options.clone();
        Folder { disk: self.disk.durable(), watch: Arc::default(), env: self.env.clone(), options }
    }

    pub fn try_open(&self) -> Result<Running, OpenError> {
        self.watch.calls.lock().clear();
        let mut env = self.env.clone();
        env.disk = Arc::new(WatchedDisk { inner: self.disk.clone(), watch: Arc::clone(&self.watch) });
        let Opened { store, writer, dispatcher, report } = now(open(&env, self.options.clone()))?;
        Ok(Running { store, writer, dispatcher, report })
    }

    #[track_caller]
    pub fn open(&self) -> Running {
        self.try_open().unwrap()
    }

    /// Loses everything that is not synced.
    pub fn cut_power(&mut self) {
        self.disk = self.disk.power_cut(|| 0).durable();
    }

    /// Fails the `nth` such call on a file or folder, counted from 1.
    pub fn fail(&self, call: Call, relative: &str, nth: usize, kind: io::ErrorKind) {
        let failing = self.path(relative);
        let mut seen = 0;
        self.fail_if(move |made, path| {
            let is_such = made == call && path == failing;
            seen += usize::from(is_such);
            (is_such && seen == nth).then_some(kind)
        });
    }

    pub fn fail_if(&self, fault: impl FnMut(Call, &Path) -> Option<io::ErrorKind> + Send + 'static) {
        *self.watch.fault.lock() = Some(Box::new(fault));
    }

    /// Whether these calls came in this order since the last start began.
    pub fn has_seen(&self, expected: &[(Call, &str)]) -> bool {
        let calls = self.watch.calls.lock();
        let mut calls = calls.iter();
        expected.iter().all(|(call, relative)| calls.any(|made| made.0 == *call && made.1 == self.path(relative)))
    }

    pub fn path(&self, relative: &str) -> PathBuf {
        self.options.root.join(relative)
    }

    pub fn exists(&self, relative: &str) -> bool {
        self.disk.exists(&self.path(relative))
    }

    #[track_caller]
    pub fn get(&self, relative: &str) -> Vec<u8> {
        self.disk.get(self.path(relative)).unwrap()
    }

    /// Names and contents of the files at or below a path.
    pub fn files(&self, relative: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        let below = self.disk.files().into_iter().filter(|path| path.starts_with(self.path(relative)));
        below.map(|path| (path.clone(), self.disk.get(path).unwrap())).collect()
    }

    /// Makes or replaces a file, and syncs the whole disk.
    pub fn put(&mut self, relative: &str, bytes: &[u8]) {
        self.disk.put(self.path(relative), bytes);
        self.disk = self.disk.durable();
    }

    pub fn overwrite(&mut self, relative: &str, at: u64, bytes: &[u8]) {
        let mut content = self.get(relative);
        content[at as usize..][..bytes.len()].copy_from_slice(bytes);
        self.put(relative, &content);
    }

    /// Removes a file or a folder, and syncs the whole disk.
    pub fn remove(&mut self, relative: &str) {
        self.disk.remove_dir_all(&self.path(relative)).unwrap();
        self.disk = self.disk.durable();
    }

    pub fn remove_table(&mut self) {
        self.remove("queueTable");
        self.remove("queueTable.bak");
    }

    /// Leaves the marker of an unclean exit.
    pub fn mark_crashed(&mut self) {
        self.put("abort", b"");
    }

    /// Moves a segment to where a slave puts those that it has fetched again.
    pub fn move_to_fetched(&mut self, number: u64) {
        let bytes = self.get(&segment(number));
        self.remove(&segment(number));
        self.put(&segment(number).replace('/', "/fetched/"), &bytes);
    }

    pub fn checkpoint(&self) -> Checkpoint {
        Checkpoint::decode(&self.get("checkpoint"))
    }

    pub fn edit_checkpoint(&mut self, edit: impl FnOnce(&mut Checkpoint)) {
        let mut checkpoint = self.checkpoint();
        edit(&mut checkpoint);
        self.put("checkpoint", &checkpoint.encode());
    }

    /// Records that a topic was deleted when the log ended at `position`.
    pub fn put_tombstone(&mut self, topic: &str, position: u64) {
        let kind = Kind { magic: *b"metaqDEL", version: 1 };
        self.put("deletedTopics", &snapshot::encode(kind, &BTreeMap::from([(topic, position)])).unwrap());
    }
}
