//! A simulated file: its content in the page cache, its content on the device, and the unsynced changes between the
//! two.

use std::collections::{BTreeMap, BTreeSet};

use super::crash::{Choose, Style};
use super::pages::{PAGE, Pages, SECTOR, pages};
use crate::env::Millis;

/// The unsynced bytes of one file above which the kernel begins to write back without an fsync.
const DIRTY_MAX: usize = 4 << 20;

/// A change that is in the page cache and perhaps not on the device.
#[derive(Clone, Copy)]
enum Change {
    /// A write of `len` bytes at the file position `at`. `start` locates the bytes in `Inode::arena`, counted from the
    /// file's first write.
    Write { at: u64, start: u64, len: usize },
    /// A new length.
    SetLen(u64),
}

/// Where a write goes when it reaches the device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Landing {
    Right,
    /// The write goes to this wrong position of the same file.
    At(u64),
    /// The device drops the write.
    Lost,
}

/// A file's content and state, independent of its paths.
pub struct Inode {
    pub id: u64,
    pub cache: Pages,
    pub modified: Millis,
    pub durable: Pages,
    /// The unsynced changes, in order. The field `settled` counts the earlier changes, which have left this list.
    changes: Vec<Change>,
    settled: u64,
    arena: Vec<u8>,
    arena_start: u64,
    /// The number of times that the kernel's background write-back of this file has failed.
    pub errors: u64,
    /// Whether an fsync has reported the last write-back error. If so, handles that are opened later do not get it.
    pub is_error_reported: bool,
    /// Pages that a failed sync left clean in the cache though the device does not have them.
    lost: BTreeSet<usize>,
    /// The lost pages that no write can bring to the device while they are cached.
    unwritten: BTreeSet<usize>,
    /// The indexes of the pages that count as evicted from the page cache, so that reading them takes time. Their bytes
    /// stay in the field `cache`.
    pub cold: BTreeSet<usize>,
}

impl Inode {
    pub fn new(id: u64, now: Millis) -> Inode {
        Inode {
            id,
            cache: Pages::default(),
            modified: now,
            durable: Pages::default(),
            changes: Vec::new(),
            settled: 0,
            arena: Vec::new(),
            arena_start: 0,
            errors: 0,
            is_error_reported: true,
            lost: BTreeSet::new(),
            unwritten: BTreeSet::new(),
            cold: BTreeSet::new(),
        }
    }

    /// Writes into the page cache.
    pub fn write(&mut self, at: u64, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        let end = at + bytes.len() as u64;
        if end > self.cache.len() {
            self.set_len(end);
        }
        self.cache.write(at, bytes);
        self.warm(at, bytes.len());
        let start = self.arena_start + self.arena.len() as u64;
        self.arena.extend_from_slice(bytes);
        self.changes.push(Change::Write { at, start, len: bytes.len() });
        if self.arena.len() > DIRTY_MAX {
            self.settle(self.settled + self.changes.len() as u64 / 2);
        }
    }

    /// Evicts all pages but the dirty ones from the page cache.
    pub fn evict(&mut self) {
        self.cold = pages(0, self.cache.len() as usize).collect();
        for change in self.changes.clone() {
            if let Change::Write { at, len, .. } = change {
                self.warm(at, len);
            }
        }
    }

    pub fn warm(&mut self, at: u64, len: usize) {
        if !self.cold.is_empty() {
            for page in pages(at, len) {
                self.cold.remove(&page);
            }
        }
    }

    pub fn set_len(&mut self, len: u64) {
        if len != self.cache.len() {
            self.cache.set_len(len);
            self.unwritten.retain(|page| ((page * PAGE) as u64) < len);
            self.changes.push(Change::SetLen(len));
        }
    }

    /// The number of changes made so far. An fsync that begins now covers the changes before this mark.
    pub fn mark(&self) -> u64 {
        self.settled + self.changes.len() as u64
    }

    /// The number of unsynced bytes.
    pub fn dirty_bytes(&self) -> usize {
        self.arena.len()
    }

    /// Makes the file's first `mark` changes durable.
    pub fn settle(&mut self, mark: u64) {
        self.settle_by(mark, &mut |_| Landing::Right);
    }

    /// Writes the file's first `mark` changes to the device. `device` decides for each write whether it is stored
    /// correctly, misdirected or lost.
    pub fn settle_by(&mut self, mark: u64, device: &mut dyn FnMut(u64) -> Landing) {
        let count = (mark.saturating_sub(self.settled) as usize).min(self.changes.len());
        for change in &self.changes[..count] {
            match *change {
                Change::SetLen(len) => self.durable.set_len(len),
                Change::Write { at, start, len } => {
                    let start = (start - self.arena_start) as usize;
                    let bytes = &self.arena[start..start + len];
                    match device(at) {
                        Landing::Right => self.durable.write(at, bytes),
                        Landing::Lost => {}
                        Landing::At(wrong) => {
                            let len = self.durable.len().saturating_sub(wrong).min(len as u64) as usize;
                            self.durable.write(wrong.min(self.durable.len()), &bytes[..len]);
                        }
                    }
                    let pages = (at / PAGE as u64) as usize..=((at + len as u64) / PAGE as u64) as usize;
                    let lost: Vec<usize> = self.lost.range(pages).copied().collect();
                    for page in lost {
                        // The page is dirty again, so the device gets all of it.
                        self.lost.remove(&page);
                        self.durable.copy_page(page, &self.cache);
                    }
                }
            }
        }
        self.lose_unwritten();
        self.forget(count);
    }

    /// Undoes the writes to the device that have gone to unwritten pages.
    fn lose_unwritten(&mut self) {
        for page in &self.unwritten {
            self.durable.clear_page(*page);
            self.lost.insert(*page);
        }
    }

    /// Drops the lost pages of a range from the page cache, which then has the device's content. A page that is dirty
    /// again stays, as if it had been written back.
    pub fn forget_lost(&mut self, at: u64, len: usize) {
        let lost: Vec<usize> = self.lost.range(pages(at, len)).copied().collect();
        for page in lost {
            let is_on_page =
                |change: &Change| matches!(*change, Change::Write { at, len, .. } if pages(at, len).contains(&page));
            if self.unwritten.remove(&page) || !self.changes.iter().any(is_on_page) {
                self.lost.remove(&page);
                let start = (page * PAGE) as u64;
                let mut bytes = vec![0; self.cache.len().saturating_sub(start).min(PAGE as u64) as usize];
                self.durable.read(start, &mut bytes);
                self.cache.write(start.min(self.cache.len()), &bytes);
            }
        }
    }

    /// Simulates a failed fsync of the file's first `mark` changes: only some sectors reach the device, but all pages
    /// are marked clean.
    pub fn fail(&mut self, mark: u64, choose: &mut dyn Choose) {
        let count = (mark.saturating_sub(self.settled) as usize).min(self.changes.len());
        for change in &self.changes[..count] {
            if let Change::Write { at, len, .. } = *change {
                self.lost.extend((at / PAGE as u64) as usize..=((at + len.max(1) as u64 - 1) / PAGE as u64) as usize);
            }
        }
        // All changes of the length survive: they are journaled, and a file system that cannot write its journal would
        // stop.
        let lengths = self.lengths(count);
        self.durable = self.image(count, lengths, Style::Each, choose);
        self.lose_unwritten();
        self.forget(count);
    }

    /// As [`Inode::fail`], and the pages that the device had never had become unwritten.
    pub fn fail_unwritten(&mut self, mark: u64, choose: &mut dyn Choose) {
        let before = self.durable.clone();
        self.fail(mark, choose);
        self.unwritten.extend(self.lost.iter().filter(|page| before.missing((**page * PAGE) as u64, 1) > 0));
        self.lose_unwritten();
    }

    /// As [`Inode::fail`], but the affected pages in the cache revert to the device's content.
    pub fn fail_reverting(&mut self, mark: u64, choose: &mut dyn Choose) {
        self.fail(mark, choose);
        let later = !self.changes.is_empty();
        for page in std::mem::take(&mut self.lost) {
            self.cache.copy_page(page, &self.durable);
        }
        if later {
            // Reapply the writes that were made after the fsync began.
            let changes = self.changes.clone();
            for change in changes {
                if let Change::Write { at, start, len } = change {
                    let start = (start - self.arena_start) as usize;
                    let bytes = self.arena[start..start + len].to_vec();
                    let end = (at + len as u64).min(self.cache.len());
                    if at < end {
                        self.cache.write(at, &bytes[..(end - at) as usize]);
                    }
                }
            }
        }
    }

    /// Simulates a power cut: `style` and `choose` pick the unsynced changes that reach the device, and the page cache
    /// is reloaded from there.
    pub fn power_cut(&mut self, style: Style, choose: &mut dyn Choose) {
        let lengths = style.lengths(self.lengths(self.changes.len()), choose);
        self.durable = self.image(self.changes.len(), lengths, style, choose);
        self.forget(self.changes.len());
        self.lose_unwritten();
        self.unwritten.clear();
        self.lost.clear();
        self.cache = self.durable.clone();
        // The reboot discards an unreported write-back error, which only the kernel knew of.
        self.is_error_reported = true;
    }

    /// Changes one bit on the device and in the cache.
    pub fn flip_bit(&mut self, at: u64, bit: u8) {
        let mut byte = [0];
        if self.cache.read(at, &mut byte) == 1 {
            byte[0] ^= 1 << (bit % 8);
            self.cache.write(at, &byte);
            if at < self.durable.len() {
                self.durable.write(at, &byte);
            }
        }
    }

    fn forget(&mut self, count: usize) {
        self.changes.drain(..count);
        self.settled += count as u64;
        let next = self.changes.iter().find_map(|change| match change {
            Change::Write { start, .. } => Some(*start),
            Change::SetLen(_) => None,
        });
        let end = self.arena_start + self.arena.len() as u64;
        let keep_from = next.unwrap_or(end);
        self.arena.drain(..(keep_from - self.arena_start) as usize);
        self.arena_start = keep_from;
    }

    /// How many of the first `count` unsynced changes set the file's length.
    fn lengths(&self, count: usize) -> usize {
        self.changes[..count].iter().filter(|change| matches!(change, Change::SetLen(_))).count()
    }

    /// The device's content if only a part of the first `count` unsynced changes reaches it, among them the first
    /// `lengths_landed` changes of the length.
    ///
    /// Changes of the length reach the device in order. Each sector holds what it held after some number of the writes
    /// to it. That number is chosen sector by sector, so writes are reordered and torn at sectors. If a truncation is
    /// lost, later writes beyond its length are lost too.
    fn image(&self, count: usize, lengths_landed: usize, style: Style, choose: &mut dyn Choose) -> Pages {
        let changes = &self.changes[..count];
        let versions = self.choose_versions(changes, style, choose);
        let mut image = self.durable.clone();
        let mut seen: BTreeMap<u64, u64> = BTreeMap::new();
        let mut lengths_seen = 0;
        let mut length = image.len();
        let mut limit = u64::MAX;
        for change in changes {
            match *change {
                Change::SetLen(len) => {
                    lengths_seen += 1;
                    if lengths_seen <= lengths_landed {
                        image.set_len(len);
                    } else if len < length {
                        limit = limit.min(len);
                    }
                    length = len;
                }
                Change::Write { at, start, len } => {
                    for (sector, from, to) in sectors(at, len) {
                        let number = seen.entry(sector).or_default();
                        *number += 1;
                        let to = to.min(image.len()).min(limit);
                        if *number <= versions[&sector] && from < to {
                            let offset = (start - self.arena_start + (from - at)) as usize;
                            image.write(from, &self.arena[offset..offset + (to - from) as usize]);
                        }
                    }
                }
            }
        }
        image
    }

    /// Chooses for each sector how many of the writes to it reach the device.
    fn choose_versions(&self, changes: &[Change], style: Style, choose: &mut dyn Choose) -> BTreeMap<u64, u64> {
        let mut writes: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        for (index, change) in changes.iter().enumerate() {
            if let Change::Write { at, len, .. } = *change {
                for (sector, ..) in sectors(at, len) {
                    writes.entry(sector).or_default().push(index);
                }
            }
        }
        let total = changes.len();
        let whole: Vec<bool> = match style {
            Style::Writes => changes.iter().map(|_| choose.choose(2) == 1).collect(),
            _ => Vec::new(),
        };
        writes.into_iter().map(|(sector, at)| (sector, style.version(&at, total, &whole, choose))).collect()
    }
}

/// Splits a byte range by sectors, as (sector, first byte, end).
fn sectors(at: u64, len: usize) -> impl Iterator<Item = (u64, u64, u64)> {
    let unit = SECTOR as u64;
    let end = at + len as u64;
    (at / unit..end.div_ceil(unit)).map(move |sector| (sector, at.max(sector * unit), end.min((sector + 1) * unit)))
}
