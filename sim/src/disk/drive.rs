//! The disk of one machine: it outlives processes and power cuts.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metaq::disk_model::{Choose, FileRef, PAGE, Style, Tree};
use metaq::env::{Clock, Millis};
use parking_lot::{Mutex, MutexGuard};

use super::cache::Cache;
use super::faults::{DiskFaults, FailedPages, eio};
use super::observer::Observer;
use crate::agenda::Agenda;
use crate::random::Stream;
use crate::trace::{Trace, What};
use crate::world::NodeId;

/// The speed and size of a simulated disk.
#[derive(Clone, Copy, Debug)]
pub struct DriveSettings {
    /// The shortest duration of an fsync.
    pub sync_min: Duration,
    /// The longest usual duration of an fsync of little data.
    pub sync_max: Duration,
    /// The rate at which an fsync writes data to the device.
    pub bytes_per_second: u64,
    /// Of 1,000 fsyncs, how many take a hundred times as long, though no more than 0.7 s. These stalls are no injected
    /// faults, so a few in a row must not use up a client's timeout of 3 s.
    pub stalls_per_mille: u64,
    /// The disk's size in bytes.
    pub capacity: u64,
}

impl DriveSettings {
    /// A good SSD.
    pub const SSD: DriveSettings = DriveSettings {
        sync_min: Duration::from_micros(60),
        sync_max: Duration::from_micros(600),
        bytes_per_second: 400_000_000,
        stalls_per_mille: 2,
        capacity: 64 << 30,
    };

    /// Random settings for the disk of one run: from a good SSD to a busy hard disk.
    pub fn draw(random: &mut Stream) -> DriveSettings {
        let sync_max = Duration::from_micros(*random.pick(&[200, 600, 3_000, 20_000]));
        DriveSettings { sync_min: sync_max / 10, sync_max, stalls_per_mille: *random.pick(&[0, 2, 20]), ..Self::SSD }
    }
}

/// A disk's files, settings and active faults.
pub(super) struct State {
    pub(super) tree: Tree,
    pub(super) settings: DriveSettings,
    pub(super) locks: BTreeSet<PathBuf>,
    pub(super) faults: DiskFaults,
    pub(super) cache: Cache,
    pub(super) stalled_until: Duration,
    latency: Stream,
    pub(super) crashes: Stream,
}

/// The disk of one machine.
pub struct Drive {
    pub(super) agenda: Arc<Agenda>,
    pub(super) trace: Arc<Trace>,
    pub(super) node: NodeId,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
    pub(super) observer: OnceLock<Box<dyn Observer>>,
}

impl Drive {
    /// An empty disk.
    pub fn new(
        seed: u64,
        node: NodeId,
        settings: DriveSettings,
        clock: Arc<dyn Clock>,
        agenda: Arc<Agenda>,
        trace: Arc<Trace>,
    ) -> Arc<Drive> {
        let state = State {
            tree: Tree::default(),
            settings,
            locks: BTreeSet::new(),
            faults: DiskFaults::default(),
            cache: Cache::default(),
            stalled_until: Duration::ZERO,
            latency: Stream::new(seed, &format!("disk {}", node.0)),
            crashes: Stream::new(seed, &format!("crash {}", node.0)),
        };
        Arc::new(Drive { agenda, trace, node, clock, state: Mutex::new(state), observer: OnceLock::new() })
    }

    /// Reseeds the disk's latencies and crash outcomes with `number`, so that the run takes another course from here
    /// on.
    pub fn branch(&self, number: u64) {
        let mut state = self.lock();
        let salt = state.latency.draw() ^ number;
        state.latency = Stream::new(salt, "latency branch");
        state.crashes = Stream::new(salt, "crash branch");
    }

    /// Makes the next `count` fsyncs of files fail. Only a part of their data reaches the device. All of it stays
    /// readable in the page cache, but no later fsync writes it.
    pub fn fail_syncs(&self, count: u32) {
        self.fail_syncs_with(count, FailedPages::Clean);
    }

    /// Lets every sync wait until `duration` has passed.
    pub fn stall(&self, duration: Duration) {
        self.trace.note(self.node, What::DiskStalls, &[duration.as_millis() as u64], "");
        self.lock().stalled_until = self.agenda.now() + duration;
    }

    /// Changes the disk's size; writes that need space beyond it fail.
    pub fn set_capacity(&self, bytes: u64) {
        self.trace.note(self.node, What::DiskCapacity, &[bytes], "");
        self.lock().settings.capacity = bytes;
    }

    /// Shrinks the disk so that only `bytes` are free.
    pub fn leave_free(&self, bytes: u64) {
        let used = self.lock().tree.used_pages() * PAGE as u64;
        self.set_capacity(used + bytes);
    }

    /// Changes one bit of a file, on the device and in memory.
    pub fn flip_bit(&self, path: &Path, at: u64, bit: u8) -> io::Result<()> {
        self.trace.note(self.node, What::DiskRots, &[at, u64::from(bit)], &path.display().to_string());
        let file = self.lock().tree.file(path)?;
        file.lock().flip_bit(at, bit);
        self.lock().tree.is_corrupt = true;
        Ok(())
    }

    /// Makes all unsynced changes durable, as if the machine had been idle for long.
    pub fn settle(&self) {
        self.lock().tree.settle_all();
    }

    /// Simulates the death of the process: its locks are released, and everything that it wrote stays in the page
    /// cache.
    pub fn kill(&self) {
        let mut state = self.lock();
        state.locks.clear();
        state.faults.open.clear();
    }

    /// Simulates a power cut: a random part of the unsynced changes is lost.
    pub fn power_cut(&self) {
        let mut state = self.lock();
        let mut random = state.crashes.clone();
        // In half of all power cuts, all files share one pattern of loss, so that their losses are correlated.
        let common = (random.below(2) == 0).then(|| Style::draw(&mut random));
        let mut styles = Stream::new(random.draw(), "styles");
        let State { tree, locks, faults, .. } = &mut *state;
        tree.power_cut(&mut || common.unwrap_or_else(|| Style::draw(&mut styles)), &mut random);
        locks.clear();
        faults.open.clear();
        state.stalled_until = Duration::ZERO;
        state.crashes = random;
    }

    /// Simulates a kernel crash: the page cache is lost, but the device completes the writes that it was given, so none
    /// is torn.
    pub fn os_crash(&self) {
        let mut state = self.lock();
        let mut random = state.crashes.clone();
        let State { tree, locks, faults, .. } = &mut *state;
        let mut styles = Stream::new(random.draw(), "styles");
        let mut style = || *styles.pick(&[Style::Nothing, Style::Everything, Style::Writes]);
        tree.power_cut(&mut style, &mut random);
        locks.clear();
        faults.open.clear();
        state.stalled_until = Duration::ZERO;
        state.crashes = random;
    }

    /// As [`Drive::power_cut`], every choice made by `choose`.
    pub fn power_cut_by(&self, choose: &mut dyn Choose) {
        let mut state = self.lock();
        state.tree.power_cut(&mut || Style::Each, choose);
        state.locks.clear();
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    pub(super) fn now(&self) -> Millis {
        self.clock.now()
    }

    /// How long a sync of `bytes` takes.
    pub(super) fn sync_time(&self, bytes: usize) -> Duration {
        let mut state = self.lock();
        let settings = state.settings;
        let low = settings.sync_min.as_nanos() as u64;
        let nanos = state.latency.between(low, low.max(settings.sync_max.as_nanos() as u64));
        let slow = state.latency.chance(settings.stalls_per_mille);
        let nanos = if slow { (nanos * 100).min(700_000_000).max(nanos) } else { nanos };
        let transfer = bytes as u64 * 1_000_000_000 / settings.bytes_per_second.max(1);
        let now = self.agenda.now();
        let stall = state.stalled_until.saturating_sub(now);
        if !stall.is_zero() {
            crate::marks::mattered("stall");
        }
        stall + state.faults.delay(now + stall, Duration::from_nanos(nanos + transfer), bytes as u64)
    }

    /// Completes an fsync of `file`, or fails it if a fault is active. The fsync covers the file's first `mark`
    /// changes, which were made before it began.
    pub(super) fn finish_sync(&self, file: &FileRef, mark: u64, reported_errors: &mut u64) -> io::Result<()> {
        let mut state = self.lock();
        let State { faults, crashes, tree, .. } = &mut *state;
        let mut inode = file.lock();
        if inode.errors > *reported_errors {
            *reported_errors = inode.errors;
            inode.is_error_reported = true;
            self.trace.note(self.node, What::DiskSyncTellsOfAFailure, &[inode.id], "");
            return Err(eio("write-back"));
        }
        if faults.syncs > 0 {
            faults.syncs -= 1;
            crate::marks::mattered(match faults.failed_pages {
                FailedPages::Clean => "fail_syncs",
                FailedPages::Unwritten => "fail_syncs_unwritten",
                FailedPages::Reverted => "fail_syncs_reverting",
                FailedPages::Dirty => "fail_syncs_keeping",
            });
            match faults.failed_pages {
                FailedPages::Clean => inode.fail(mark, crashes),
                FailedPages::Unwritten => inode.fail_unwritten(mark, crashes),
                FailedPages::Reverted => {
                    tree.has_undone_writes = true;
                    inode.fail_reverting(mark, crashes);
                }
                FailedPages::Dirty => {}
            }
            self.trace.note(self.node, What::DiskSyncFailed, &[inode.id, mark], "");
            return Err(eio("sync"));
        }
        if faults.lies {
            if inode.dirty_bytes() > 0 {
                crate::marks::mattered("lying_disk");
            }
            self.trace.note(self.node, What::DiskSync, &[inode.id, mark], "a lie");
            return Ok(());
        }
        inode.settle_by(mark, &mut faults.device());
        self.trace.note(self.node, What::DiskSync, &[inode.id, mark], "");
        Ok(())
    }

    /// The free space in bytes.
    pub(super) fn available(&self) -> u64 {
        let mut state = self.lock();
        let used = state.tree.used_pages() * PAGE as u64;
        state.settings.capacity.saturating_sub(used)
    }

    /// Fails if `pages` more pages do not fit. A disk of the default size is treated as unlimited.
    pub(super) fn check_space(&self, pages: u64) -> io::Result<()> {
        if pages == 0 || self.lock().settings.capacity >= DriveSettings::SSD.capacity {
            return Ok(());
        }
        if self.available() < pages * PAGE as u64 {
            crate::marks::mattered("disk_full");
            self.trace.note(self.node, What::DiskFull, &[pages], "");
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }
}
