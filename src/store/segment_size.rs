//! The size of the commit log's segments, if `mappedFileSizeCommitLog` is not set.
//!
//! A new store chooses it by its disk. Replicas have their records at the same positions, so an empty slave then takes its
//! master's. A crash can leave the only segment too short, so a size other than the default is recorded in a file.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::handle::Store;
use super::options::StoreOptions;
use super::paths;
use crate::env::{Disk, invariant};
use crate::files::config_file::ConfigFile;

/// RocketMQ's default, and the largest size that is chosen.
pub(crate) const DEFAULT: u64 = 1 << 30;
/// The smallest size that is chosen. It holds the largest message.
const CHOSEN_MIN: u64 = 32 << 20;
/// A new store picks a segment size such that this many fit its disk. Retention frees only whole segments, and two are
/// allocated at any time.
const SEGMENTS_PER_STORE: u64 = 10;
const RECORD_BYTES_MAX: u64 = 64;

/// Returns the segment size of an existing store. For a new one, returns a size of at most `new_max` that suits a disk
/// shared by this many `stores`. Writes nothing.
pub(crate) fn find(disk: &Arc<dyn Disk>, options: &StoreOptions, stores: u16, new_max: u64) -> io::Result<u64> {
    let root = &options.root;
    let recorded = open_record(disk, root).map(|(_, recorded)| recorded);
    let files = disk.read_dir(&options.commit_log_dir).unwrap_or_default();
    let mut bases = Vec::from_iter(files.iter().filter_map(|file| paths::file_base(&file.name)));
    bases.sort_unstable();
    let Some(first) = bases.first() else {
        let is_new = !disk.exists(&paths::checkpoint(root));
        let suiting = available(&**disk, &options.commit_log_dir).map_or(DEFAULT, |free| fitting(free, stores));
        let chosen = suiting.min(1 << new_max.max(CHOSEN_MIN).ilog2());
        return Ok(recorded?.unwrap_or(if is_new { chosen } else { DEFAULT }));
    };
    let len = disk.metadata(&options.commit_log_dir.join(paths::file_name(*first)))?.len;
    let was_closed = disk.exists(&paths::queue_table(root)) && !disk.exists(&paths::abort(root));
    if bases.get(1).is_some_and(|second| second - first == len) {
        return Ok(len);
    }
    Ok(match recorded? {
        // Older metaq releases ignore the recorded size, and extend a lone segment to the size in their settings. So
        // the file may be longer than the recorded size.
        Some(recorded) => recorded.max(len),
        None if bases.len() == 1 && was_closed && len.is_power_of_two() => len,
        None => DEFAULT,
    })
}

/// Saves `size`, so that [`find`] returns it at the next start. Call it before the first segment of that size is
/// created.
pub(crate) async fn record(disk: &Arc<dyn Disk>, root: &Path, size: u64) -> io::Result<()> {
    let (mut file, recorded) = open_record(disk, root).or_else(|_unusable| {
        let path = record_path(root);
        let _ = disk.remove_file(&path.with_extension("bak"));
        let _ = disk.remove_file(&path);
        open_record(disk, root)
    })?;
    if recorded.unwrap_or(DEFAULT) == size {
        return Ok(());
    }
    file.save(format!("{size}\n").as_bytes()).await.map_err(io::Error::other)
}

pub(crate) fn record_path(root: &Path) -> PathBuf {
    paths::config_dir(root).join("segmentSize")
}

/// Whether a store can have segments of this size.
pub(crate) fn is_valid(size: u64) -> bool {
    (1024..=i32::MAX as u64).contains(&size)
}

fn open_record(disk: &Arc<dyn Disk>, root: &Path) -> io::Result<(ConfigFile, Option<u64>)> {
    let parse = |bytes: &[u8]| {
        let size = String::from_utf8_lossy(bytes).trim().parse().ok();
        size.filter(|size| is_valid(*size)).ok_or("it is not a segment's size in bytes")
    };
    let opened = ConfigFile::open(Arc::clone(disk), record_path(root), RECORD_BYTES_MAX, parse);
    opened.map(|(file, loaded)| (file, loaded.into_value())).map_err(io::Error::other)
}

/// The free bytes on the disk that `directory` is on, or will be.
fn available(disk: &dyn Disk, directory: &Path) -> Option<u64> {
    let mut places = directory.ancestors().chain([Path::new(".")]);
    places.find_map(|place| disk.space(place).ok()).map(|space| space.available)
}

/// The segment size for a disk with `available` bytes that is shared by `stores`. It is a power of two, so that similar
/// disks get the same size.
fn fitting(available: u64, stores: u16) -> u64 {
    let share = available / (SEGMENTS_PER_STORE * u64::from(stores.max(1)));
    1 << share.clamp(CHOSEN_MIN, DEFAULT).ilog2()
}

impl Store {
    /// The size of each segment. It differs from that of [`Store::options`] after [`Store::set_segment_size`].
    #[inline]
    pub(crate) fn segment_size(&self) -> u64 {
        self.segment_size.load(Ordering::Relaxed)
    }

    /// Notes that no setting fixes the segment size, so an empty slave may adopt its master's.
    pub(crate) fn leave_segment_size_open(&self) {
        self.is_segment_size_open.store(true, Ordering::Relaxed);
    }

    /// Whether this store would adopt a master's segment size. As a slave, it then creates no segment until its first
    /// record arrives.
    pub(crate) fn may_change_segment_size(&self) -> bool {
        self.is_segment_size_open.load(Ordering::Relaxed) && self.end().0 == 0
    }

    /// Adopts the master's segment size, at a slave whose log has no segment yet.
    pub(crate) async fn set_segment_size(&self, size: u64) -> io::Result<()> {
        invariant!(self.log.segments().first().is_none(), "INV-HA-1: a log with segments changes their size");
        record(&self.env.disk, self.root(), size).await?;
        self.segment_size.store(size, Ordering::Relaxed);
        self.lite.fit_to_segments(size);
        if available(&*self.env.disk, &self.options.commit_log_dir)
            .is_some_and(|free| fitting(free, 1) < size.min(DEFAULT))
        {
            tracing::warn!(
                size,
                "this disk is too small for ten of the master's segments: enlarge it, or create the replica group anew with a \
                 smaller mappedFileSizeCommitLog"
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_disk_holds_ten_segments_of_each_store() {
        let mib = |(available_mib, stores): (u64, u16)| fitting(available_mib << 20, stores) >> 20;
        let disks = [(1 << 20, 1), (10_240, 1), (10_239, 1), (10_240, 3), (1_000, 0), (0, 64)];
        assert_eq!(disks.map(mib), [1_024, 1_024, 512, 256, 64, 32]);
    }
}
