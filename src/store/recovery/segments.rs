//! Lists, validates and opens the commit log's segment files at start-up.

use std::path::Path;
use std::sync::Arc;

use super::report::Repair;
use super::unserved::list;
use crate::env::{Disk, Env, OpenMode};
use crate::store::commit_log::Segments;
use crate::store::error::OpenError;
use crate::store::options::StoreOptions;
use crate::store::paths;
use crate::store::segment::Segment;

/// Returns the segments' start positions, ignoring empty files at the end. Writes nothing. An unexpected file is an
/// error, as in RocketMQ, because guessing could lose messages. The last segment may be too short.
pub(super) fn survey(disk: &dyn Disk, options: &StoreOptions) -> Result<Vec<u64>, OpenError> {
    let directory = &options.commit_log_dir;
    let size = options.segment_size;
    let path = |base: u64| directory.join(paths::file_name(base));
    let mut files = Vec::new();
    for base in file_bases(disk, directory)? {
        files.push((base, disk.metadata(&path(base)).map_err(OpenError::io("inspect", &path(base)))?.len));
    }
    while files.pop_if(|(_, len)| *len == 0).is_some() {}
    let mut expected = files.first().map_or(0, |(base, _)| *base);
    for (index, &(base, len)) in files.iter().enumerate() {
        if base != expected || !base.is_multiple_of(size) {
            return Err(misplaced(directory, base, expected, size));
        }
        if len > size || len < size && index + 1 < files.len() {
            check_len(disk, options, base)?;
        }
        expected = base.saturating_add(size);
    }
    Ok(files.into_iter().map(|(base, _)| base).collect())
}

/// Refuses the segment at `base` unless it has the configured length.
pub(super) fn check_len(disk: &dyn Disk, options: &StoreOptions, base: u64) -> Result<(), OpenError> {
    let path = options.commit_log_dir.join(paths::file_name(base));
    let size = options.segment_size;
    match disk.metadata(&path).map_err(OpenError::io("inspect", &path))?.len {
        len if len == size => Ok(()),
        len => {
            let what = format!("has {len} bytes, not the configured {size} (mappedFileSizeCommitLog)");
            Err(OpenError::Foreign { path, what })
        }
    }
}

/// Opens all segments. An empty last file is removed and a short one is extended, since a crash can come between
/// creating and sizing it.
pub(super) async fn load(env: &Env, options: &StoreOptions, repairs: &mut Vec<Repair>) -> Result<Segments, OpenError> {
    let directory = &options.commit_log_dir;
    let bases = survey(&*env.disk, options)?;
    for empty in file_bases(&*env.disk, directory)?.into_iter().skip(bases.len()).rev() {
        let path = directory.join(paths::file_name(empty));
        env.disk.remove_file(&path).map_err(OpenError::io("remove", &path))?;
        env.disk.sync_dir(directory).await.map_err(OpenError::io("sync", directory))?;
        repairs.push(Repair::EmptySegmentRemoved { path });
    }
    if let Some(last) = bases.last() {
        size(&*env.disk, &directory.join(paths::file_name(*last)), options.segment_size, repairs)?;
    }
    let mut segments = Segments::default();
    for base in bases {
        let path = directory.join(paths::file_name(base));
        let segment = Segment::open(env, directory, base, options.segment_size);
        segments.push(Arc::new(segment.map_err(OpenError::io("open", &path))?));
    }
    Ok(segments)
}

/// Removes the segments after the log's end. It goes newest first and fsyncs each removal, so that a crash leaves no
/// gap.
pub(super) async fn remove_behind(
    env: &Env,
    options: &StoreOptions,
    segments: &mut Segments,
    end: u64,
    repairs: &mut Vec<Repair>,
) -> Result<(), OpenError> {
    let directory = &options.commit_log_dir;
    while segments.last().is_some_and(|last| last.base() > end || (last.base() == end && segments.len() > 1)) {
        let Some(last) = segments.pop_last() else { break };
        let path = last.path().to_owned();
        env.disk.remove_file(&path).map_err(OpenError::io("remove", &path))?;
        env.disk.sync_dir(directory).await.map_err(OpenError::io("sync", directory))?;
        repairs.push(Repair::SegmentRemoved { path });
    }
    Ok(())
}

fn file_bases(disk: &dyn Disk, directory: &Path) -> Result<Vec<u64>, OpenError> {
    let entries = list(disk, directory)?;
    let files = entries.iter().filter(|entry| !entry.is_dir);
    let base = |name: &String| {
        let foreign = || OpenError::Foreign {
            path: directory.join(name),
            what: "is not a commit log segment: move it away".to_owned(),
        };
        paths::file_base(name).ok_or_else(foreign)
    };
    files.map(|entry| base(&entry.name)).collect()
}

fn misplaced(directory: &Path, base: u64, expected: u64, size: u64) -> OpenError {
    if base.is_multiple_of(size) {
        return OpenError::Gap { expected, found: base };
    }
    OpenError::Foreign {
        path: directory.join(paths::file_name(base)),
        what: format!("does not begin at a multiple of the configured file size {size} (mappedFileSizeCommitLog)"),
    }
}

/// Corrects the length of the last file.
fn size(disk: &dyn Disk, path: &Path, size: u64, repairs: &mut Vec<Repair>) -> Result<(), OpenError> {
    let was = disk.metadata(path).map_err(OpenError::io("inspect", path))?.len;
    if was == size {
        return Ok(());
    }
    let file = disk.open(path, OpenMode::Write).map_err(OpenError::io("open", path))?;
    file.set_len(size).map_err(OpenError::io("size", path))?;
    repairs.push(Repair::SegmentSized { path: path.to_owned(), was, is: size });
    Ok(())
}
