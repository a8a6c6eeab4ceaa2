//! Reads a sequence of files in which each is named after the position of its first byte, such as those of a consume
//! queue.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::report::{CheckReport, Severity};
use crate::env::{Disk, OpenMode};

/// How many queue entries are read at once, as one cached window.
const WINDOW_UNITS: u64 = 200;
/// The most windows of queue entries that are cached.
const WINDOWS_MAX: usize = 1024;

/// The files of one queue.
pub(super) struct Family {
    directory: PathBuf,
    /// Position of the first byte of the first file.
    pub(super) base: u64,
    file_len: u64,
    files: u64,
    /// The size of one entry in bytes. No entry spans two files.
    unit: u64,
}

impl Family {
    /// Lists a queue's files in `directory`, or returns `None` if there are none. Anything that would stop a broker
    /// from loading them is added to `report`.
    pub(super) fn list(
        disk: &dyn Disk,
        directory: PathBuf,
        unit: u64,
        report: &mut CheckReport,
    ) -> io::Result<Option<Family>> {
        let mut family = Family { directory, base: 0, file_len: 0, files: 0, unit };
        for entry in super::list(disk, &family.directory)?.into_iter().filter(|entry| !entry.is_dir) {
            let path = family.directory.join(&entry.name);
            let len = disk.metadata(&path)?.len;
            match super::parse_base(&entry.name) {
                None => {
                    report.corruption(&path, 0, "invalid name for a consume queue file: RocketMQ would refuse to start")
                }
                Some(_) if len == 0 => report.add(Severity::Repairable, &path, 0, "empty queue file"),
                Some(base) if family.files == 0 => {
                    if len % unit != 0 || base % unit != 0 {
                        report.corruption(&path, 0, "name or length is not a whole number of entries");
                        return Ok(None);
                    }
                    family.base = base;
                    family.file_len = len;
                    family.files = 1;
                }
                Some(base) if base == family.end() && len == family.file_len => family.files += 1,
                Some(_) => report.corruption(
                    &path,
                    0,
                    "the file is not contiguous with the previous one, or differs in length",
                ),
            }
        }
        Ok((family.files > 0).then_some(family))
    }

    /// The byte position at which the last file ends.
    pub(super) fn end(&self) -> u64 {
        self.base + self.files * self.file_len
    }

    /// The file that holds `position`, and the offset within it.
    pub(super) fn place(&self, position: u64) -> (PathBuf, u64) {
        let position = position.clamp(self.base, self.end());
        let base = position - (position - self.base) % self.file_len;
        (self.file(base), position - base)
    }

    fn file(&self, base: u64) -> PathBuf {
        self.directory.join(format!("{base:020}"))
    }

    /// Reads at `position`, within one file. Returns the number of bytes read.
    pub(super) fn read_at(&self, disk: &dyn Disk, position: u64, into: &mut [u8]) -> io::Result<usize> {
        if position < self.base || position >= self.end() {
            return Ok(0);
        }
        let (path, byte) = self.place(position);
        disk.open(&path, OpenMode::Read)?.read_at(byte, into)
    }

    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }
}

/// A bounded read cache for the entries of many consume queues.
pub(super) struct Windows {
    disk: Arc<dyn Disk>,
    kept: HashMap<(usize, u64), Vec<u8>>,
}

impl Windows {
    pub(super) fn new(disk: Arc<dyn Disk>) -> Windows {
        Windows { disk, kept: HashMap::new() }
    }

    /// Returns the entry at byte `position` of a queue's files, or `None` outside them. `id` identifies the queue in
    /// the cache.
    pub(super) fn unit(&mut self, id: usize, family: &Family, position: u64) -> io::Result<Option<&[u8]>> {
        if position < family.base || position >= family.end() {
            return Ok(None);
        }
        let in_file = (position - family.base) % family.file_len;
        let start = position - in_file % (WINDOW_UNITS * family.unit);
        if !self.kept.contains_key(&(id, start)) {
            let mut window = vec![0; (WINDOW_UNITS * family.unit) as usize];
            let got = family.read_at(&*self.disk, start, &mut window)?;
            window.truncate(got);
            if self.kept.len() >= WINDOWS_MAX {
                self.kept.clear();
            }
            self.kept.insert((id, start), window);
        }
        let at = (position - start) as usize;
        Ok(self.kept.get(&(id, start)).and_then(|window| window.get(at..at + family.unit as usize)))
    }
}
