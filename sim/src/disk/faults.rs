//! The faults that can be injected into a disk.
//!
//! `env::Disk` allows some faults, so every store must survive them: failed fsyncs (in four ways, as file systems
//! differ), other failed calls, a lack of space, file descriptors or inodes, slowness, and the loss of unsynced data.
//!
//! Other faults go beyond that contract: a device fakes fsyncs, loses or misdirects writes, corrupts data, or is
//! replaced. They destroy data that was promised to be kept, so they need the permission of [`super::Atlas`].

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use metaq::disk_model::{Landing, SECTOR, Tree};

use super::drive::Drive;
use super::observer::Present;
use crate::marks;
use crate::trace::{DriveFault, What};

/// A copy of a disk at one moment.
pub(crate) struct Snapshot {
    tree: Tree,
    log: Present,
}

/// The state in which a failed fsync leaves the page cache. The device may have some of the sectors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailedPages {
    /// The pages keep the new content and are marked clean: it can be read, no later fsync writes it, and a crash loses
    /// it (ext4, XFS).
    #[default]
    Clean,
    /// As `Clean`. Also, a page that the device had never had reads as zeros there, whatever is written to it and
    /// fsynced, until it has left the page cache (ext4, whose extent stays marked as unwritten).
    Unwritten,
    /// The pages revert to the device's content: readers see the write undone at once (Btrfs).
    Reverted,
    /// The pages keep the new content and stay dirty: a later fsync retries, and its success does mean that they are
    /// durable.
    Dirty,
}

/// The active faults of one disk.
#[derive(Default)]
pub(super) struct DiskFaults {
    /// The number of upcoming fsyncs of files that fail.
    pub(super) syncs: u32,
    pub(super) failed_pages: FailedPages,
    /// The number of upcoming fsyncs of directories that fail.
    pub(super) dir_syncs: u32,
    pub(super) reads: u32,
    pub(super) writes: u32,
    pub(super) renames: u32,
    /// The limit on open files, if there is one.
    pub(super) files_max: Option<usize>,
    /// No file or directory can be created.
    pub(super) no_names: bool,
    /// Fsyncs report success without writing anything.
    pub(super) lies: bool,
    /// The number of upcoming writes that go to a wrong position of their file when they reach the device.
    pub(super) misdirected: u32,
    pub(super) lost: u32,
    /// Sectors that cannot be read until they are written: file, sector.
    pub(super) bad_sectors: BTreeSet<(u64, u64)>,
    /// The factor by which fsyncs and allocations are slowed down until `slow_until`; 0 and 1 are no change.
    pub(super) slowness: u32,
    pub(super) slow_until: Duration,
    /// Bytes that are written at full speed between pauses; 0 is no throttling.
    pub(super) burst: u64,
    pub(super) burst_left: u64,
    pub(super) throttled_until: Duration,
    /// The number of handles that the current process has open, by file id.
    pub(super) open: BTreeMap<u64, usize>,
}

impl DiskFaults {
    /// The duration, under the active faults, of an operation that begins `now`, would normally take `time`, and writes
    /// `bytes` to the device. When a fault ends, the operation goes on at full speed, so that a single long fsync does
    /// not prolong the fault.
    pub(super) fn delay(&mut self, now: Duration, time: Duration, bytes: u64) -> Duration {
        let mut time = time;
        if self.slowness > 1 && now < self.slow_until {
            marks::mattered("slow_disk");
            let slowed = time * self.slowness;
            let left = self.slow_until - now;
            time = slowed.min(left) + slowed.saturating_sub(left) / self.slowness;
        }
        if self.burst > 0 && now < self.throttled_until {
            let mut bytes = bytes.max(1);
            let mut pauses = Duration::ZERO;
            while bytes > self.burst_left {
                bytes -= self.burst_left;
                self.burst_left = self.burst;
                pauses += Duration::from_secs(1);
                marks::mattered("throttled_disk");
            }
            self.burst_left -= bytes;
            time += pauses.min(self.throttled_until - now);
        }
        time
    }

    /// A function that decides, for the position of each write, whether the device stores it correctly, misdirects it
    /// or loses it.
    pub(super) fn device(&mut self) -> impl FnMut(u64) -> Landing + '_ {
        |at| {
            if take(&mut self.lost, "lost_writes") {
                Landing::Lost
            } else if take(&mut self.misdirected, "misdirected_writes") {
                // A misdirected write is off by one sector, as when firmware gets an address wrong.
                let sector = SECTOR as u64;
                Landing::At(if at >= sector { at - sector } else { at + sector })
            } else {
                Landing::Right
            }
        }
    }
}

/// An injected I/O error, like EIO.
pub(super) fn eio(what: &str) -> io::Error {
    io::Error::other(format!("input/output error ({what}, injected)"))
}

/// Decrements a count of pending faults; true if it was above zero.
pub(super) fn take(left: &mut u32, kind: &'static str) -> bool {
    let some = *left > 0;
    if some {
        *left -= 1;
        marks::mattered(kind);
    }
    some
}

impl Drive {
    /// Makes the next `count` syncs of files fail; `pages` says what they leave in the page cache.
    pub fn fail_syncs_with(&self, count: u32, pages: FailedPages) {
        self.trace.note(self.node, What::DiskWillFail, &[u64::from(count)], &format!("{pages:?}"));
        let mut state = self.lock();
        state.faults.syncs = count;
        state.faults.failed_pages = pages;
    }

    /// Fails the kernel's background write-back of all unsynced data: the pages become clean, and the device has only a
    /// part of them. The next fsync of each open handle reports the error, once. Returns the number of affected files.
    pub fn fail_write_back(&self) -> usize {
        let mut state = self.lock();
        let state = &mut *state;
        let mut count = 0;
        for file in state.tree.files() {
            let mut inode = file.lock();
            if inode.dirty_bytes() > 0 {
                let mark = inode.mark();
                inode.fail(mark, &mut state.crashes);
                inode.errors += 1;
                inode.is_error_reported = false;
                count += 1;
            }
        }
        if count > 0 {
            marks::mattered("write_back_fails");
        }
        self.trace.note(self.node, What::DiskWriteBackFailed, &[count as u64], "");
        count
    }

    /// Makes the next `count` syncs of directories fail.
    pub fn fail_dir_syncs(&self, count: u32) {
        self.note_fault(DriveFault::DirectorySyncs, count);
        self.lock().faults.dir_syncs = count;
    }

    /// Makes the next `count` reads fail (not those of mapped pages, which the cache holds).
    pub fn fail_reads(&self, count: u32) {
        self.note_fault(DriveFault::Reads, count);
        self.lock().faults.reads = count;
    }

    /// Makes the next `count` writes fail; each may have written a part.
    pub fn fail_writes(&self, count: u32) {
        self.note_fault(DriveFault::Writes, count);
        self.lock().faults.writes = count;
    }

    /// Makes the next `count` renames fail.
    pub fn fail_renames(&self, count: u32) {
        self.note_fault(DriveFault::Renames, count);
        self.lock().faults.renames = count;
    }

    /// Limits the number of open files; further opens fail with "too many open files".
    pub fn limit_files(&self, most: Option<usize>) {
        self.note_fault(DriveFault::OpenFiles, most.map_or(u32::MAX, |most| most as u32));
        self.lock().faults.files_max = most;
    }

    /// Makes the creation of files and directories fail although there is space, as when no inodes are left.
    pub fn fail_new_names(&self, failing: bool) {
        self.note_fault(DriveFault::NewNames, u32::from(failing));
        self.lock().faults.no_names = failing;
    }

    /// Makes fsyncs and allocations take `times` times as long, for `duration`.
    pub fn slow_down(&self, times: u32, duration: Duration) {
        self.note_fault(DriveFault::Slowness, times);
        let faults = &mut self.lock().faults;
        faults.slowness = times;
        faults.slow_until = self.agenda.now() + duration;
    }

    /// Throttles the device for `duration`, like a cloud volume that is out of credits: it pauses for a second after
    /// every `burst` fsynced bytes.
    pub fn throttle(&self, burst: u64, duration: Duration) {
        self.note_fault(DriveFault::Burst, burst as u32);
        let faults = &mut self.lock().faults;
        faults.burst = burst;
        faults.burst_left = burst;
        faults.throttled_until = self.agenda.now() + duration;
    }

    /// Makes fsyncs report success without writing anything, until this is called with `false`.
    pub fn lie(&self, lying: bool) {
        self.note_fault(DriveFault::Lies, u32::from(lying));
        let mut state = self.lock();
        state.faults.lies = lying;
        state.tree.has_lied = true;
    }

    /// Whether this disk has ever faked fsyncs, also in another machine before a swap of disks.
    pub fn has_lied(&self) -> bool {
        self.lock().tree.has_lied
    }

    /// Whether this disk may have corrupted or lost fsynced data within a file, also in another machine before a swap
    /// of disks.
    pub fn is_corrupt(&self) -> bool {
        let tree = &self.lock().tree;
        tree.has_lied || tree.is_corrupt
    }

    /// Whether a failed sync has ever undone writes, which readers may have seen.
    pub(crate) fn has_undone_writes(&self) -> bool {
        self.lock().tree.has_undone_writes
    }

    /// The number of removed files that are still open.
    pub fn removed_but_open(&self) -> usize {
        let paths = self.paths();
        let state = self.lock();
        let named: BTreeSet<u64> =
            paths.iter().flat_map(|path| state.tree.file(path)).map(|file| file.lock().id).collect();
        state.faults.open.keys().filter(|id| !named.contains(id)).count()
    }

    /// Makes the next `count` writes that reach the device go to a wrong position of their file. The page cache stays
    /// correct.
    pub fn misdirect_writes(&self, count: u32) {
        self.note_fault(DriveFault::Misdirected, count);
        let mut state = self.lock();
        state.faults.misdirected = count;
        state.tree.is_corrupt = true;
    }

    /// Makes the device drop the next `count` writes that reach it. The page cache stays correct.
    pub fn lose_writes(&self, count: u32) {
        self.note_fault(DriveFault::LostWrites, count);
        let mut state = self.lock();
        state.faults.lost = count;
        state.tree.is_corrupt = true;
    }

    /// Makes the sector of a file at byte `at` unreadable, until it is written again.
    pub fn fail_sector(&self, path: &Path, at: u64) -> io::Result<()> {
        let mut state = self.lock();
        let file = state.tree.file(path)?;
        let id = file.lock().id;
        state.tree.is_corrupt = true;
        state.faults.bad_sectors.insert((id, at / SECTOR as u64));
        self.trace.note(self.node, What::DiskSectorBad, &[id, at], &path.display().to_string());
        Ok(())
    }

    /// Deletes a file durably, as a fault. No process may run on the machine.
    pub fn lose_file(&self, path: &Path) -> io::Result<()> {
        self.trace.note(self.node, What::DiskLostAFile, &[], &path.display().to_string());
        self.report_lost(path);
        let mut state = self.lock();
        state.tree.remove(path)?;
        state.tree.settle_all();
        Ok(())
    }

    /// Truncates a file to half its length, rounded down to a sector. No process may run on the machine.
    pub fn lose_second_half(&self, path: &Path) -> io::Result<()> {
        self.trace.note(self.node, What::DiskLostHalfAFile, &[], &path.display().to_string());
        let mut state = self.lock();
        let file = state.tree.file(path)?;
        let mut inode = file.lock();
        let half = inode.cache.len() / 2 / SECTOR as u64 * SECTOR as u64;
        inode.set_len(half);
        drop(inode);
        state.tree.settle_all();
        Ok(())
    }

    /// Replaces the disk with an empty one. No process may run on the machine.
    pub fn wipe(&self) {
        self.trace.note(self.node, What::DiskReplaced, &[], "");
        let mut state = self.lock();
        state.tree = Tree::default();
        state.tree.has_lied = state.faults.lies;
        state.locks.clear();
    }

    /// Takes an atomic snapshot of the whole disk.
    pub(crate) fn snapshot(&self) -> Snapshot {
        let tree = self.lock().tree.snapshot();
        let log = self.observer.get().map(|observer| observer.present()).unwrap_or_default();
        Snapshot { tree, log }
    }

    /// Replaces the disk with a snapshot. No process may run on the machine.
    pub(crate) fn restore(&self, snapshot: Snapshot) {
        self.wipe();
        self.lock().tree = snapshot.tree;
        if let Some(observer) = self.observer.get() {
            observer.on_restored(snapshot.log, self.agenda.now());
        }
    }

    /// Makes this disk, which no process has used, a clone of `other`.
    pub(crate) fn clone_from_disk(&self, other: &Drive) {
        self.lock().tree = other.snapshot().tree;
    }

    /// Swaps the disks of two machines. No process may run on either.
    pub fn swap_with(&self, other: &Drive) {
        self.trace.note(self.node, What::DisksSwapped, &[u64::from(other.node.0)], "");
        let mine = std::mem::take(&mut self.lock().tree);
        let theirs = std::mem::replace(&mut other.lock().tree, mine);
        self.lock().tree = theirs;
        for drive in [self, other] {
            let mut state = drive.lock();
            state.tree.has_lied |= state.faults.lies;
        }
    }

    /// Ends every fault of this disk. Data that the faults destroyed stays destroyed.
    pub fn repair(&self) {
        let mut state = self.lock();
        let open = std::mem::take(&mut state.faults.open);
        state.faults = DiskFaults { open, ..DiskFaults::default() };
        // Discard unreported write-back errors, which would otherwise fail the file's next fsync.
        state.tree.files().for_each(|file| file.lock().is_error_reported = true);
        state.stalled_until = Duration::ZERO;
    }

    /// Paths of all files, in order.
    pub fn paths(&self) -> Vec<PathBuf> {
        self.lock().tree.paths()
    }

    /// Length of a file in bytes.
    pub fn len_of(&self, path: &Path) -> io::Result<u64> {
        let file = self.lock().tree.file(path)?;
        let len = file.lock().cache.len();
        Ok(len)
    }

    pub(super) fn note_fault(&self, fault: DriveFault, count: u32) {
        self.trace.note(self.node, What::DiskFault, &[u64::from(count)], fault.name());
    }

    /// Returns an injected error if failures of this kind of call are pending.
    pub(super) fn check_call(&self, call: Call) -> io::Result<()> {
        let faults = &mut self.lock().faults;
        let (left, kind) = match call {
            Call::Read => (&mut faults.reads, "read_errors"),
            Call::Write => (&mut faults.writes, "write_errors"),
            Call::Rename => (&mut faults.renames, "rename_errors"),
            Call::DirSync => (&mut faults.dir_syncs, "dir_sync_errors"),
        };
        if !take(left, kind) {
            return Ok(());
        }
        self.trace.note(self.node, What::DiskError, &[], kind);
        Err(eio(kind))
    }

    /// Fails while a fault prevents the creation of files and directories.
    pub(super) fn check_name(&self) -> io::Result<()> {
        if self.lock().faults.no_names {
            marks::mattered("no_inodes");
            self.trace.note(self.node, What::DiskError, &[], "no inodes");
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    /// Counts an open file; fails if there are too many.
    pub(super) fn opened(&self, id: u64) -> io::Result<()> {
        let faults = &mut self.lock().faults;
        let count: usize = faults.open.values().sum();
        if faults.files_max.is_some_and(|most| count >= most) {
            marks::mattered("few_files");
            self.trace.note(self.node, What::DiskError, &[], "too many open files");
            return Err(io::Error::from_raw_os_error(24));
        }
        *faults.open.entry(id).or_default() += 1;
        Ok(())
    }

    /// Records that a handle of the file `id` was closed.
    pub(super) fn closed(&self, id: u64) {
        let faults = &mut self.lock().faults;
        if let Some(count) = faults.open.get_mut(&id) {
            *count -= 1;
            if *count == 0 {
                faults.open.remove(&id);
            }
        }
    }

    /// Fails if a bad sector lies in the range.
    pub(super) fn check_sectors(&self, id: u64, at: u64, len: usize) -> io::Result<()> {
        let faults = &self.lock().faults;
        let sectors = (id, at / SECTOR as u64)..(id, (at + len as u64).div_ceil(SECTOR as u64));
        if len > 0 && !faults.bad_sectors.is_empty() && faults.bad_sectors.range(sectors).next().is_some() {
            marks::mattered("bad_sector");
            self.trace.note(self.node, What::DiskError, &[id, at], "bad sector");
            return Err(eio("bad sector"));
        }
        Ok(())
    }

    /// Makes the bad sectors in a range readable again, because the range is being written.
    pub(super) fn heal_sectors(&self, id: u64, at: u64, len: usize) {
        let faults = &mut self.lock().faults;
        if !faults.bad_sectors.is_empty() {
            let end = (at + len as u64).div_ceil(SECTOR as u64);
            (at / SECTOR as u64..end).for_each(|sector| {
                faults.bad_sectors.remove(&(id, sector));
            });
        }
    }
}

/// A call that can fail.
#[derive(Clone, Copy, Debug)]
pub(super) enum Call {
    Read,
    Write,
    Rename,
    DirSync,
}
