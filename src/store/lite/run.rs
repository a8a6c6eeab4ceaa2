//! A sorted run of the lite index, in the file `lite/POSITION`: the entries for one range of the log, ordered by
//! incarnation and offset.
//!
//! ```text
//! page:  | up to 112 entries | CRC-32 of the run's position, the page's number and the entries 4 |
//! entry: | incarnation 8 | offset 8 | position 8 | earlier runs begin below 8 | size 4 |            big-endian
//! ```

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::env::{Disk, File, OpenMode};
use crate::store::paths;

const ENTRY_BYTES: usize = 36;
const PAGE_ENTRIES: usize = 112;
const PAGE_BYTES: usize = PAGE_ENTRIES * ENTRY_BYTES + size_of::<u32>();

/// An entry of the lite index: the log position and size of one message of a lite topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub incarnation: u64,
    pub offset: u64,
    pub position: u64,
    pub size: u32,
    /// All earlier index files that have entries of this lite topic begin below this log position. A reader that looks
    /// for older messages can thus skip the files between that position and this file.
    pub earlier_below: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Run {
    /// The start of the range of the log that this index file covers.
    pub start: u64,
    pub end: u64,
    pub entries: u64,
}

/// An open, sorted file of the lite index. Each page is verified when it is read, and a corrupt one is
/// [`io::ErrorKind::InvalidData`].
pub(super) struct RunFile {
    run: Run,
    file: Arc<dyn File>,
}

impl Run {
    pub(super) fn path(&self, folder: &Path) -> PathBuf {
        folder.join(paths::file_name(self.start))
    }

    /// Writes `entries` to this run's index file, and fsyncs it. The file's name is durable once the folder is fsynced.
    pub(super) async fn write(&self, disk: &dyn Disk, folder: &Path, entries: &[Entry]) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(entries.len().div_ceil(PAGE_ENTRIES) * PAGE_BYTES);
        for (number, page) in (0..).zip(entries.chunks(PAGE_ENTRIES)) {
            let start = bytes.len();
            for Entry { incarnation, offset, position, size, earlier_below } in page {
                [incarnation, offset, position, earlier_below]
                    .iter()
                    .for_each(|field| bytes.extend(field.to_be_bytes()));
                bytes.extend(size.to_be_bytes());
            }
            bytes.extend(self.checksum(number, &bytes[start..]));
        }
        let file = disk.open(&self.path(folder), OpenMode::Truncate)?;
        file.write_at(0, &bytes)?;
        file.sync().await
    }

    pub(super) fn open(self, disk: &dyn Disk, folder: &Path) -> io::Result<RunFile> {
        Ok(RunFile { run: self, file: disk.open(&self.path(folder), OpenMode::Read)? })
    }

    fn checksum(&self, page: u64, entries: &[u8]) -> [u8; 4] {
        let mut hasher = crc32fast::Hasher::new();
        [&self.start.to_be_bytes()[..], &page.to_be_bytes(), entries].iter().for_each(|part| hasher.update(part));
        hasher.finalize().to_be_bytes()
    }
}

impl RunFile {
    /// Up to `count` index entries of the lite topic with the id `incarnation`, from the offset `from` on.
    pub(super) fn find(&self, incarnation: u64, from: u64, count: usize) -> io::Result<Vec<Entry>> {
        let is_before = |entry: &Entry| (entry.incarnation, entry.offset) < (incarnation, from);
        let mut pages = 0..self.pages();
        while !pages.is_empty() {
            let middle = pages.start.midpoint(pages.end);
            match self.page(middle)?.last().is_some_and(is_before) {
                true => pages.start = middle + 1,
                false => pages.end = middle,
            }
        }
        let mut found = Vec::new();
        for number in pages.start..self.pages() {
            for entry in self.page(number)?.into_iter().skip_while(is_before) {
                if entry.incarnation != incarnation || found.len() == count {
                    return Ok(found);
                }
                found.push(entry);
            }
        }
        Ok(found)
    }

    pub(super) fn verify(&self) -> io::Result<()> {
        (0..self.pages()).try_for_each(|number| self.page(number).map(drop))
    }

    fn pages(&self) -> u64 {
        self.run.entries.div_ceil(PAGE_ENTRIES as u64)
    }

    fn page(&self, number: u64) -> io::Result<Vec<Entry>> {
        let count = (self.run.entries - number * PAGE_ENTRIES as u64).min(PAGE_ENTRIES as u64) as usize;
        let mut page = [0; PAGE_BYTES];
        let page = &mut page[..count * ENTRY_BYTES + size_of::<u32>()];
        self.file.read_at(number * PAGE_BYTES as u64, page)?;
        let (entries, checksum) = page.split_at(count * ENTRY_BYTES);
        if checksum != self.run.checksum(number, entries) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, format!("page {number} has a wrong checksum")));
        }
        Ok(entries.as_chunks::<ENTRY_BYTES>().0.iter().map(Entry::decode).collect())
    }
}

impl Entry {
    fn decode(bytes: &[u8; ENTRY_BYTES]) -> Entry {
        let (words, _) = bytes.as_chunks::<8>();
        let [incarnation, offset, position, earlier_below] = std::array::from_fn(|at| u64::from_be_bytes(words[at]));
        let size = bytes.last_chunk().copied().map_or(0, u32::from_be_bytes);
        Entry { incarnation, offset, position, size, earlier_below }
    }
}
