//! Passes a broker's disk calls on unchanged, and reports them to the machine's [`Ledger`].

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::TryFutureExt;
use futures::future::BoxFuture;
use metaq::config::broker::BrokerConfig;
use metaq::env::{DirEntry, Disk, File, FileLock, Mapping, Metadata, OpenMode, Space};
use parking_lot::MutexGuard;

use super::{Ledger, Process, Record, closed};
use crate::clock::Oscillator;
use crate::disk::Drive;
use crate::exemptions::may_be_corrupt;
use crate::sometimes;
use crate::world::{NodeId, Verdict, World};

/// Observes the disk calls of one broker process.
pub(super) struct Tap {
    pub world: World,
    pub node: NodeId,
    pub drive: Arc<Drive>,
    pub clock: Arc<Oscillator>,
    /// The settings with which the process was started.
    pub config: Arc<BrokerConfig>,
    pub root: PathBuf,
    pub process: usize,
    pub disk: Arc<dyn Disk>,
}

/// Wraps the `disk` of a process that starts now, so that its calls are reported to the machine's [`Ledger`].
pub(super) fn on(disk: Arc<dyn Disk>, world: &World, node: NodeId, config: &BrokerConfig) -> Arc<dyn Disk> {
    let drive = world.disk(node);
    let config = Arc::new(config.clone());
    let root = PathBuf::from(&config.store_path_root_dir);
    let process = {
        let mut ledger = drive.ledger();
        let unsynced = ledger.unsynced.len();
        let has = |name| disk.exists(&root.join(name));
        ledger.forget_lost(&drive);
        ledger.topics.on_start(&drive, &root, world.now());
        sometimes!(unsynced > 0, "a process died with records that were not synced");
        sometimes!(ledger.unsynced.len() < unsynced, "a crash took records that were not synced");
        sometimes!(!ledger.unsynced.is_empty(), "a process inherited records that were not synced");
        sometimes!(has("queueTable") && has("abort"), "a recovery began from the queue table");
        sometimes!(has("queueTable") && !has("abort"), "a store was opened after a clean stop");
        let unchanged = (!disk.exists(&config.settings_path())).then(|| config.clone());
        ledger.processes.push(Process { started_at: world.now(), config: unchanged, ..Process::default() });
        ledger.processes.len() - 1
    };
    let clock = world.oscillator(node);
    Arc::new(TappedDisk(Arc::new(Tap { world: world.clone(), node, drive, clock, config, root, process, disk })))
}

/// The kind of a file in the broker's store.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// A segment of the commit log, with its first position.
    Segment(u64),
    /// A file of the timer log, with its first position.
    TimerLog(u64),
    Checkpoint,
    /// A new version of `topics.json`, or its journal.
    Topics,
    Other,
}

impl Tap {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.drive.ledger()
    }

    fn role(&self, path: &Path) -> Role {
        let mut names = path.iter().rev().map(|name| name.to_str().unwrap_or_default());
        let name = names.next().unwrap_or_default();
        let directory = names.next();
        match (directory, name.parse()) {
            (Some("commitlog"), Ok(base)) => Role::Segment(base),
            (Some("timer"), Ok(base)) => Role::TimerLog(base),
            _ if name == "checkpoint" => Role::Checkpoint,
            _ if name.starts_with("topics.json") => Role::Topics,
            _ => Role::Other,
        }
    }

    /// Runs a check on the ledger and reports its violation, unless a disk of the replica group may have corrupted or
    /// lost fsynced data.
    fn check(&self, check: impl FnOnce(&mut Ledger) -> Verdict) {
        let verdict = check(&mut self.ledger());
        if let Some(mut violation) = verdict.err().filter(|_| !may_be_corrupt(&self.world, &self.world.name(self.node)))
        {
            violation.finding = format!("{}: {}", self.world.name(self.node), violation.finding);
            self.world.violated_too(violation);
        }
    }

    fn written(&self, path: &Arc<Path>, role: Role, at: u64, bytes: &[u8]) {
        if !matches!(role, Role::Segment(_)) {
            self.ledger().processes[self.process].unsynced_files.insert(path.clone());
        }
        match role {
            Role::Segment(base) => {
                let written_at = self.world.now();
                let wall = self.clock.now();
                let segment = Some((path.clone(), base));
                let template = Record { process: self.process, written_at, wall, segment, ..Record::default() };
                self.check(|ledger| {
                    let before = ledger.records.len();
                    ledger.written(&self.drive, base + at, bytes, &template);
                    if ledger.records.len() == before {
                        return Ok(());
                    }
                    ledger.on_append(self)
                });
            }
            Role::TimerLog(base) => self.check(|ledger| ledger.on_timer_units(base + at, bytes)),
            Role::Checkpoint => self.check(|ledger| ledger.on_checkpoint(self, bytes)),
            Role::Topics => self.ledger().topics.on_write(bytes),
            Role::Other => {}
        }
    }

    /// Removes `path` from the files that this broker process has written and must fsync before it stops cleanly.
    fn forget_unsynced(&self, path: &Path) {
        self.ledger().processes[self.process].unsynced_files.remove(path);
    }

    /// Runs the checks for a clean stop. The process has just removed the file `abort`.
    fn closed(&self) {
        self.check(|ledger| ledger.on_closed(self));
        self.check(|ledger| ledger.processes[self.process].has_synced_its_files(&self.world, self.node));
        self.check(|_| closed::serves_no_slave(&self.world, self.node));
    }

    /// Records that the process waits for its disk until `call` ends or is dropped.
    fn waiting(self: &Arc<Tap>, call: BoxFuture<'static, io::Result<()>>) -> BoxFuture<'static, io::Result<()>> {
        self.check(|ledger| ledger.is_synced_in_time(self));
        self.ledger().processes[self.process].activity.begin(self.world.now());
        let waiting = Waiting(self.clone());
        Box::pin(async move {
            let result = call.await;
            let tap = &waiting.0;
            let is_corrupt = tap.drive.is_corrupt();
            tap.ledger().is_doubted |= is_corrupt;
            if result.is_ok() {
                tap.ledger().synced(&tap.drive, tap.world.now());
            }
            result
        })
    }
}

struct Waiting(Arc<Tap>);

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.ledger().processes[self.0.process].activity.end(self.0.world.now());
    }
}

struct TappedDisk(Arc<Tap>);

impl Disk for TappedDisk {
    fn offload(&self, work: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        self.0.disk.offload(work)
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let file = self.0.disk.open(path, mode)?;
        Ok(Arc::new(TappedFile { tap: self.0.clone(), file, path: path.into(), role: self.0.role(path) }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.disk.create_dir_all(path)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.0.disk.read_dir(path)
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.0.disk.metadata(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.ledger().claims.has_removed_queues |= from.starts_with(self.0.root.join("consumequeue"));
        self.0.disk.rename(from, to)?;
        if from.extension().is_some_and(|extension| extension == "tmp") {
            self.0.check(|ledger| ledger.on_save(&self.0, to));
        }
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let tap = &self.0;
        let before = self.0.disk.metadata(path);
        tap.disk.remove_file(path)?;
        match (tap.role(path), before) {
            (Role::Segment(base), Ok(segment)) => {
                tap.check(|ledger| ledger.on_segment_removed(tap, path, base, segment));
                tap.ledger().forget(base..base + tap.config.mapped_file_size_commit_log);
            }
            _ if path.ends_with("abort") => tap.closed(),
            _ => {}
        }
        Ok(())
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.ledger().claims.has_removed_queues |= path.starts_with(self.0.root.join("consumequeue"));
        self.0.disk.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> BoxFuture<'static, io::Result<()>> {
        self.0.waiting(self.0.disk.sync_dir(path))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.0.disk.space(path).inspect(|space| self.0.ledger().on_space(&self.0, *space))
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn FileLock>> {
        self.0.disk.lock(path)
    }
}

struct TappedFile {
    tap: Arc<Tap>,
    file: Arc<dyn File>,
    path: Arc<Path>,
    role: Role,
}

impl Drop for TappedFile {
    /// Stops requiring an fsync of a timer log file once it is closed. A master that has lost its role closes that log
    /// without an fsync. This is safe, because recovery delivers each timed message once even if the end of the timer
    /// log is lost (INV-TMR-1).
    fn drop(&mut self) {
        if matches!(self.role, Role::TimerLog(_)) {
            self.tap.forget_unsynced(&self.path);
        }
    }
}

impl File for TappedFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(at, into)
    }

    fn read_cached_at(&self, at: u64, into: &mut [u8]) -> io::Result<usize> {
        self.file.read_cached_at(at, into)
    }

    fn prefetch(&self, at: u64, len: u64) {
        self.file.prefetch(at, len);
    }

    fn forget_cached(&self, at: u64, len: u64) -> io::Result<()> {
        self.file.forget_cached(at, len)
    }

    fn write_at(&self, at: u64, bytes: &[u8]) -> io::Result<()> {
        let result = self.file.write_at(at, bytes);
        if result.is_ok() {
            self.tap.written(&self.path, self.role, at, bytes);
        } else if matches!(self.role, Role::Segment(_)) {
            // A failed write may still have stored some complete records.
            let there = self.tap.drive.peek_cached(&self.path, at, bytes.len()).unwrap_or_default();
            let same = there.iter().zip(bytes).take_while(|(there, given)| there == given).count();
            self.tap.written(&self.path, self.role, at, &bytes[..same]);
        }
        result
    }

    fn make_pages(&self, at: u64, len: u64) -> io::Result<()> {
        self.file.make_pages(at, len)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)?;
        if matches!(self.role, Role::Segment(_)) {
            self.tap.ledger().forget_lost(&self.tap.drive);
        }
        Ok(())
    }

    fn allocate(&self, len: u64) -> BoxFuture<'static, io::Result<()>> {
        self.tap.waiting(self.file.allocate(len))
    }

    fn sync(&self) -> BoxFuture<'static, io::Result<()>> {
        self.tap.forget_unsynced(&self.path);
        let sync = self.tap.waiting(self.file.sync());
        if self.role != Role::Topics {
            return sync;
        }
        let tap = self.tap.clone();
        Box::pin(sync.map_ok(move |()| tap.ledger().topics.on_sync(tap.world.now())))
    }

    fn map(&self, len: u64) -> io::Result<Arc<dyn Mapping>> {
        let mapping = self.file.map(len)?;
        let tap = self.tap.clone();
        let path = self.path.clone();
        Ok(Arc::new(TappedMapping { tap, mapping, path, role: self.role }))
    }
}

struct TappedMapping {
    tap: Arc<Tap>,
    mapping: Arc<dyn Mapping>,
    path: Arc<Path>,
    role: Role,
}

impl Mapping for TappedMapping {
    fn len(&self) -> usize {
        self.mapping.len()
    }

    fn cached_len(&self, at: usize, len: usize) -> usize {
        self.mapping.cached_len(at, len)
    }

    fn read(&self, at: usize, into: &mut [u8]) {
        self.mapping.read(at, into);
    }

    fn append_to(&self, at: usize, len: usize, out: &mut Vec<u8>) {
        self.mapping.append_to(at, len, out);
    }

    fn write(&self, at: usize, bytes: &[u8]) {
        self.mapping.write(at, bytes);
        self.tap.written(&self.path, self.role, at as u64, bytes);
    }

    fn prefault(&self, at: usize, len: usize) {
        self.mapping.prefault(at, len);
    }

    fn write_back(&self, at: usize, len: usize) {
        self.mapping.write_back(at, len);
    }

    fn load(&self, at: usize, len: usize) -> BoxFuture<'static, io::Result<()>> {
        self.mapping.load(at, len)
    }

    fn release(&self, at: usize, len: usize) -> BoxFuture<'static, ()> {
        self.mapping.release(at, len)
    }
}
