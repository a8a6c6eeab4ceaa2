//! The quarantine: a truncated tail of the log is kept in `parked/`, for an operator to inspect.
//!
//! These records may have been acknowledged: a slave learns late what is confirmed, and an operator may have promoted
//! one that lacked them. A file holds the raw bytes from one segment, and is named
//! `<milliseconds since 1970>-<position>`. The broker never deletes one.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::handle::Store;
use super::segment::Segment;
use crate::env::{Disk, OpenMode};

/// The most files in the quarantine. At this limit, truncations fail until an operator removes some.
const FILES_MAX: usize = 1024;
/// Bytes copied at once.
const CHUNK: u64 = 1 << 20;
/// The temporary name of a file that is being written.
const UNFINISHED: &str = "unfinished";

pub(crate) fn directory(root: &Path) -> PathBuf {
    root.join("parked")
}

/// Lists the quarantined files (truncated tails of the log) of the store at `root`, oldest first.
///
/// # Errors
/// If their folder is there and cannot be read.
pub fn files(disk: &dyn Disk, root: &Path) -> io::Result<Vec<PathBuf>> {
    let directory = directory(root);
    let entries = if disk.exists(&directory) { disk.read_dir(&directory)? } else { Vec::new() };
    Ok(entries.iter().filter(|entry| entry.name != UNFINISHED).map(|entry| directory.join(&entry.name)).collect())
}

/// Reads a quarantined file: records back to back, possibly followed by an end-of-segment marker.
pub fn read(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let file = disk.open(path, OpenMode::Read)?;
    let mut bytes = vec![0; file.len()? as usize];
    file.read_at(0, &mut bytes)?;
    Ok(bytes)
}

impl Store {
    /// Copies a range of the log into the quarantine, and fsyncs the copy. The range must begin with a record.
    pub(super) async fn park(&self, range: Range<u64>) -> io::Result<()> {
        let disk = &*self.env.disk;
        let root = &self.options.root;
        let directory = directory(root);
        if files(disk, root)?.len() >= FILES_MAX {
            return Err(io::Error::other(format!(
                "{} is at its limit of {FILES_MAX} files: remove some",
                directory.display()
            )));
        }
        disk.create_dir_all(&directory)?;
        disk.sync_dir(root).await?;
        let segments = self.log.segments();
        for segment in segments.iter() {
            let part = range.start.max(segment.base())..range.end.min(segment.end());
            if !part.is_empty() {
                let path = directory.join(format!("{}-{:020}", self.env.clock.now().0, part.start));
                copy(disk, segment, part, &directory.join(UNFINISHED)).await?;
                disk.rename(&directory.join(UNFINISHED), &path)?;
                disk.sync_dir(&directory).await?;
            }
        }
        crate::sometimes!("the tail of a log was quarantined");
        Ok(())
    }
}

async fn copy(disk: &dyn Disk, segment: &Segment, part: Range<u64>, to: &Path) -> io::Result<()> {
    let file = disk.open(to, OpenMode::Truncate)?;
    let mut bytes = Vec::new();
    for at in part.clone().step_by(CHUNK as usize) {
        bytes.resize((part.end - at).min(CHUNK) as usize, 0);
        segment.read_file(at, &mut bytes)?;
        file.write_at(at - part.start, &bytes)?;
    }
    file.sync().await
}
