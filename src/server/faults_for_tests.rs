//! A broker for unit tests, whose reads fail, whose fsyncs stall and whose clock skips on request.
//!
//! All its tasks run on the test's thread, so nothing changes between two awaits.

use std::cell::Cell;
use std::fmt::Debug;
use std::io;
use std::ops::{Deref, Range};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use tempfile::TempDir;
use tokio::sync::{Mutex, MutexGuard};

use super::BrokerHandle;
use super::for_tests::{start_in, until};
use crate::env::{BoxFuture, Clock, DirEntry, Disk, File, FileLock, Mapping, Metadata, Millis, OpenMode, Space, real};
use crate::frontend::Backend;
use crate::proto::message::{NewRecord, encode_record};
use crate::store::{AppendBatch, StoreError, Stored};

/// Segments have 1 MiB, and no record is read through a mapping.
const SETTINGS: &str = "mappedFileSizeCommitLog=1048576\naccessMessageInMemoryMaxRatio=0\nflushDiskType=SYNC_FLUSH\n";

tokio::task_local! {
    /// The number of reads so far, and the numbers of those that fail.
    static READS: (Rc<Cell<usize>>, Range<usize>);
}

pub(crate) struct FaultyBroker {
    backend: Arc<Backend>,
    clock: Arc<SkippingClock>,
    log_syncs: Arc<Mutex<()>>,
    _handle: BrokerHandle,
    _root: TempDir,
}

impl Deref for FaultyBroker {
    type Target = Backend;

    fn deref(&self) -> &Backend {
        &self.backend
    }
}

impl FaultyBroker {
    /// Starts on an empty directory, with `more` settings.
    pub(crate) async fn start(more: &str) -> FaultyBroker {
        let root = tempfile::tempdir().unwrap();
        let mut env = real::env();
        let clock = Arc::new(SkippingClock { real: Arc::clone(&env.clock), skipped: Default::default() });
        let log_syncs = Arc::new(Mutex::new(()));
        env.clock = clock.clone();
        env.disk = Arc::new(FaultyDisk { real: Arc::clone(&env.disk), log_syncs: Arc::clone(&log_syncs) });
        let handle = start_in(&env, root.path(), &format!("{SETTINGS}{more}")).await;
        FaultyBroker { backend: handle.backend(), clock, log_syncs, _handle: handle, _root: root }
    }

    /// A record for queue 0.
    pub(crate) fn record<'a>(&self, topic: &'a str, body: &'a [u8], properties: &'a str) -> NewRecord<'a> {
        NewRecord::plain(topic, body, properties, self.node.advertised, Millis(1))
    }

    /// Stores adjacent records without the checks of a send, and waits until they are confirmed.
    pub(crate) async fn append(&self, records: &[NewRecord<'_>]) -> Vec<Stored> {
        let store = &self.log.store;
        let mut batch = AppendBatch::default();
        for record in records {
            let start = batch.bytes.len();
            encode_record(&mut batch.bytes, record).unwrap();
            let queue = store.queue_or_create(record.topic, record.queue_id as u32).unwrap();
            batch.push(start, queue, store.tags_code(record.topic, record.properties));
        }
        let appended = self.log.writer.append(batch, true).await.unwrap();
        until(|| store.confirmed() == store.end()).await;
        appended.results.into_iter().map(Result::unwrap).collect()
    }

    pub(crate) async fn put(&self, topic: &str, body: &[u8], properties: &str) -> Stored {
        self.append(&[self.record(topic, body, properties)]).await[0]
    }

    /// Lets time pass, without ending any sleep.
    pub(crate) fn skip(&self, time: Duration) {
        *self.clock.skipped.lock() += time;
    }

    /// No fsync of the commit log ends until the result is dropped.
    pub(crate) async fn stall_syncs(&self) -> MutexGuard<'_, ()> {
        self.log_syncs.lock().await
    }

    /// Runs `work`, whose reads with these numbers fail, and counts its reads.
    pub(crate) async fn failing_reads<T>(&self, failing: Range<usize>, work: impl Future<Output = T>) -> (T, usize) {
        let store = &self.log.store;
        for queue in store.topics().iter().flat_map(|topic| store.queues_of(topic)) {
            queue.write_tail(&store.files, 0).unwrap();
        }
        let reads = Rc::new(Cell::new(0));
        let result = READS.scope((Rc::clone(&reads), failing), work).await;
        (result, reads.get())
    }

    /// Asserts that `work` gives `expected`, and that it gives the same or an error if any one of its reads fails.
    pub(crate) async fn assert_right_or_failed<T: PartialEq + Debug>(
        &self,
        expected: T,
        work: impl AsyncFn() -> Result<T, StoreError>,
    ) {
        let (result, reads) = self.failing_reads(0..0, work()).await;
        assert_eq!(result.unwrap(), expected);
        assert!(reads > 0);
        for failing in 0..reads {
            if let (Ok(result), _) = self.failing_reads(failing..failing + 1, work()).await {
                assert_eq!(result, expected, "read {failing} has failed");
            }
        }
    }
}

struct SkippingClock {
    real: Arc<dyn Clock>,
    skipped: parking_lot::Mutex<Duration>,
}

impl Clock for SkippingClock {
    fn now(&self) -> Millis {
        self.real.now().plus(self.skipped.lock().as_millis() as i64)
    }

    fn monotonic(&self) -> Duration {
        self.real.monotonic() + *self.skipped.lock()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.real.sleep(duration)
    }
}

/// The real disk, always half full and without fsyncs.
struct FaultyDisk {
    real: Arc<dyn Disk>,
    log_syncs: Arc<Mutex<()>>,
}

impl Disk for FaultyDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let is_log = path.iter().any(|part| part == "commitlog");
        let syncs = if is_log { Arc::clone(&self.log_syncs) } else { Arc::new(Mutex::new(())) };
        Ok(Arc::new(FaultyFile { real: self.real.open(path, mode)?, syncs }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.real.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.real.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.real.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.real.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.real.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.real.remove_dir_all(path)
    }

    fn sync_dir(&self, _: &Path) -> BoxFuture<'static, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    fn space(&self, _: &Path) -> io::Result<Space> {
        Ok(Space { total: 100 << 30, available: 50 << 30 })
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.real.lock(path)
    }
}

struct FaultyFile {
    real: Arc<dyn File>,
    syncs: Arc<Mutex<()>>,
}

impl File for FaultyFile {
    fn len(&self) -> io::Result<u64> {
        self.real.len()
    }

    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        if READS.try_with(|(reads, failing)| failing.contains(&reads.replace(reads.get() + 1))).unwrap_or(false) {
            return Err(io::Error::other("refused by the test"));
        }
        self.real.read_at(at, into)
    }

    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.real.write_at(at, bytes)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.real.set_len(len)
    }

    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        self.real.allocate(len)
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        let syncs = Arc::clone(&self.syncs);
        Box::pin(async move {
            drop(syncs.lock().await);
            Ok(())
        })
    }

    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        self.real.map(len)
    }
}
