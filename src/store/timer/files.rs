//! Stores the timer log's units in files.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{UNIT_SIZE, Unit, UnitLog, UnitPosition};
use crate::env::{Canaries, Disk, File, OpenMode};
use crate::files::ballast::is_out_of_space;
use crate::store::error::at_path;
use crate::store::paths;
use crate::store::rewrite::rewrite;

/// The size of a timer log file: 95,000 entries.
pub const FILE_SIZE: u64 = 95_000 * UNIT_SIZE as u64;
/// The bytes read at once for a lookup. Adjacent entries often wait for the same second.
const BLOCK: u64 = 93 * UNIT_SIZE as u64;
/// The bytes read at once in a scan of the whole timer log.
const WALK_BLOCK: u64 = 9_500 * UNIT_SIZE as u64;
/// Files kept open. They count against the store's reserve of descriptors.
const OPEN_MAX: usize = 8;

/// The timer log of a store. It survives the end of the process once written, and a power cut once synced.
pub struct TimerLog {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    begin: u64,
    /// The position up to which entries are in the files. Later ones are in `tail`.
    written: u64,
    tail: Vec<u8>,
    open: BTreeMap<u64, Arc<dyn File>>,
    /// The read buffer: the position and the bytes of the last block that was read.
    block: (u64, Vec<u8>),
    /// Files with bytes that are not synced.
    unsynced: BTreeSet<u64>,
    /// Whether files were created or removed since the directory was fsynced.
    names_unsynced: bool,
}

impl TimerLog {
    /// Opens the timer log of the store at `root`, and durably truncates it at the first invalid entry.
    pub async fn open(disk: Arc<dyn Disk>, root: &Path) -> io::Result<TimerLog> {
        let directory = paths::timer_log_dir(root);
        disk.create_dir_all(&directory).map_err(at_path(&directory))?;
        let bases: Vec<u64> = disk
            .read_dir(&directory)
            .map_err(at_path(&directory))?
            .iter()
            .filter_map(|entry| paths::file_base(&entry.name))
            .collect();
        let begin = bases.iter().copied().find(|base| base.is_multiple_of(FILE_SIZE)).unwrap_or(0);
        let mut log = TimerLog {
            disk,
            directory,
            begin,
            written: begin,
            tail: Vec::new(),
            open: BTreeMap::new(),
            block: (0, Vec::new()),
            unsynced: BTreeSet::new(),
            names_unsynced: true,
        };
        log.written = log.end_of_files()?;
        log.cut(UnitPosition(log.written)).await?;
        match log.rewrite_newest().await {
            // Retention needs the timer to make room. Only a copy-on-write disk needs space here, and it keeps no failed pages.
            Err(error) if is_out_of_space(&error) => Ok(log),
            rewritten => rewritten.map(|()| log),
        }
    }

    /// Stores the newest units again. The last process's fsync of them may have failed.
    async fn rewrite_newest(&mut self) -> io::Result<()> {
        let mut from = self.written.saturating_sub(FILE_SIZE).max(self.begin);
        while from < self.written {
            let base = from - from % FILE_SIZE;
            let to = self.written.min(base + FILE_SIZE);
            let file = self.file(base)?;
            rewrite(&*file, from - base..to - base, &Canaries::default()).map_err(at_path(&self.path(base)))?;
            file.sync().await.map_err(at_path(&self.path(base)))?;
            from = to;
        }
        Ok(())
    }

    /// Scans the files, and returns the position after the last valid entry.
    fn end_of_files(&mut self) -> io::Result<u64> {
        let mut base = self.begin;
        loop {
            let path = self.path(base);
            if !self.disk.exists(&path) {
                return Ok(base);
            }
            let units = self.disk.metadata(&path).map_err(at_path(&path))?.len.min(FILE_SIZE) / UNIT_SIZE as u64;
            let mut at = base;
            let end = base + units * UNIT_SIZE as u64;
            self.written = end;
            while at < end {
                if self.read_in_blocks(at, WALK_BLOCK)?.is_none() {
                    return Ok(at);
                }
                at += UNIT_SIZE as u64;
            }
            if end < base + FILE_SIZE {
                return Ok(end);
            }
            base += FILE_SIZE;
        }
    }

    /// Durably truncates the timer log at `from`.
    pub async fn cut(&mut self, from: UnitPosition) -> io::Result<()> {
        let keep = from.0.clamp(self.begin, self.written);
        self.written = keep;
        self.block.1 = Vec::new();
        self.tail.clear();
        let mut changed = false;
        for entry in self.disk.read_dir(&self.directory).map_err(at_path(&self.directory))? {
            let Some(base) = paths::file_base(&entry.name) else { continue };
            let path = self.directory.join(&entry.name);
            let living = base >= self.begin && base < keep && base.is_multiple_of(FILE_SIZE);
            if !living {
                self.open.remove(&base);
                self.unsynced.remove(&base);
                self.disk.remove_file(&path).map_err(at_path(&path))?;
                changed = true;
            } else if base + self.disk.metadata(&path).map_err(at_path(&path))?.len > keep {
                let file = self.file(base)?;
                file.set_len(keep - base).map_err(at_path(&path))?;
                file.sync().await.map_err(at_path(&path))?;
            }
        }
        if changed {
            self.disk.sync_dir(&self.directory).await.map_err(at_path(&self.directory))?;
        }
        Ok(())
    }

    /// Fsyncs the written entries and the directory.
    pub async fn sync(&mut self) -> io::Result<()> {
        while let Some(base) = self.unsynced.first().copied() {
            self.file(base)?.sync().await.map_err(at_path(&self.path(base)))?;
            self.unsynced.remove(&base);
        }
        if self.names_unsynced {
            self.disk.sync_dir(&self.directory).await.map_err(at_path(&self.directory))?;
            self.names_unsynced = false;
        }
        Ok(())
    }

    /// Whether all appended entries are written and fsynced.
    pub fn is_synced(&self) -> bool {
        self.unsynced.is_empty() && self.tail.is_empty()
    }

    fn path(&self, base: u64) -> PathBuf {
        self.directory.join(paths::file_name(base))
    }

    fn file(&mut self, base: u64) -> io::Result<Arc<dyn File>> {
        if let Some(file) = self.open.get(&base) {
            return Ok(Arc::clone(file));
        }
        if self.open.len() >= OPEN_MAX {
            self.open.clear();
        }
        let path = self.path(base);
        let file = self.disk.open(&path, OpenMode::CreateOrOpen).map_err(at_path(&path))?;
        self.open.insert(base, Arc::clone(&file));
        Ok(file)
    }

    /// Reads the entry at `at` from the files, through a buffer of `block_size` bytes. `None` if it is corrupt.
    fn read_in_blocks(&mut self, at: u64, block_size: u64) -> io::Result<Option<Unit>> {
        let inside = |block: &(u64, Vec<u8>)| {
            let start = usize::try_from(at.checked_sub(block.0)?).ok()?;
            block.1.get(start..start + UNIT_SIZE)?.first_chunk().copied()
        };
        let bytes = match inside(&self.block) {
            Some(bytes) => bytes,
            None => {
                let base = at - at % FILE_SIZE;
                let start = base + (at - base) / block_size * block_size;
                let end = (start + block_size).min(base + FILE_SIZE).min(self.written);
                let file = self.file(base)?;
                let mut buffer = std::mem::take(&mut self.block.1);
                buffer.clear();
                buffer.resize((end - start) as usize, 0);
                let read = file.read_at(start - base, &mut buffer).map_err(at_path(&self.path(base)))?;
                buffer.truncate(read);
                self.block = (start, buffer);
                match inside(&self.block) {
                    Some(bytes) => bytes,
                    None => return Ok(None),
                }
            }
        };
        Ok(Unit::decode(&bytes))
    }
}

impl UnitLog for TimerLog {
    fn begin(&self) -> UnitPosition {
        UnitPosition(self.begin)
    }

    fn end(&self) -> UnitPosition {
        UnitPosition(self.written + self.tail.len() as u64)
    }

    fn file_size(&self) -> u64 {
        FILE_SIZE
    }

    fn read(&mut self, at: UnitPosition) -> io::Result<Option<Unit>> {
        if at < self.begin() || at >= self.end() || !at.0.is_multiple_of(UNIT_SIZE as u64) {
            return Ok(None);
        }
        if let Some(start) = at.0.checked_sub(self.written) {
            let bytes = self.tail.get(start as usize..).and_then(|tail| tail.first_chunk());
            return Ok(bytes.and_then(Unit::decode));
        }
        self.read_in_blocks(at.0, BLOCK)
    }

    fn walk(&mut self, visit: &mut dyn FnMut(UnitPosition, &Unit) -> io::Result<bool>) -> io::Result<()> {
        let mut at = self.begin;
        while at < self.written {
            let corrupt =
                || io::Error::new(io::ErrorKind::InvalidData, format!("the timer log entry at {at} is corrupt"));
            let unit = self.read_in_blocks(at, WALK_BLOCK)?.ok_or_else(corrupt)?;
            if !visit(UnitPosition(at), &unit)? {
                break;
            }
            at += UNIT_SIZE as u64;
        }
        self.block = (0, Vec::new());
        Ok(())
    }

    fn append(&mut self, unit: &Unit) -> UnitPosition {
        let at = self.end();
        self.tail.extend_from_slice(&unit.encode());
        at
    }

    fn write(&mut self) -> io::Result<()> {
        while !self.tail.is_empty() {
            let base = self.written - self.written % FILE_SIZE;
            let len = self.tail.len().min((base + FILE_SIZE - self.written) as usize);
            let file = self.file(base)?;
            crate::sometimes!(base > 0 && self.written == base, "the timer log went on in another file");
            self.names_unsynced |= self.written == base;
            self.unsynced.insert(base);
            file.write_at(self.written - base, &self.tail[..len]).map_err(at_path(&self.path(base)))?;
            self.written += len as u64;
            self.tail.drain(..len);
            // Discard the read buffer, which may end at the file's previous end.
            self.block.1.clear();
        }
        Ok(())
    }

    fn delete_first_file(&mut self) -> io::Result<()> {
        let end = self.begin + FILE_SIZE;
        if self.written <= end {
            return Ok(());
        }
        let path = self.path(self.begin);
        self.disk.remove_file(&path).map_err(at_path(&path))?;
        self.open.remove(&self.begin);
        self.unsynced.remove(&self.begin);
        self.begin = end;
        self.names_unsynced = true;
        Ok(())
    }
}
