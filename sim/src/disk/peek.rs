//! Disk reads for checkers. They take no time, leave no trace event and ignore faults, so they do not change the run.

use std::path::Path;

use super::drive::{Drive, DriveSettings};

impl Drive {
    /// The names in a directory as a process sees them, in order; none if it does not exist.
    pub(crate) fn peek_names(&self, directory: &Path) -> Vec<String> {
        self.lock().tree.list(directory).unwrap_or_default().into_iter().map(|(name, _)| name).collect()
    }

    /// Up to `len` bytes of a file from `at` on, as the page cache has them; `None` if there is no such file.
    pub(crate) fn peek_cached(&self, path: &Path, at: u64, len: usize) -> Option<Vec<u8>> {
        let file = self.lock().tree.file(path).ok()?;
        let bytes = file.lock().cache.slice(at, len);
        Some(bytes)
    }

    /// Up to `len` bytes of a file from `at` on, as they would be after a power cut that loses all unsynced data and
    /// directory entries.
    pub(crate) fn peek_durable(&self, path: &Path, at: u64, len: usize) -> Option<Vec<u8>> {
        let file = self.lock().tree.durable_file(path)?;
        let bytes = file.lock().durable.slice(at, len);
        Some(bytes)
    }

    /// True if the file durably has these bytes at `at`, so that a power cut cannot lose them.
    pub(crate) fn holds(&self, path: &Path, at: u64, bytes: &[u8]) -> bool {
        self.peek_durable(path, at, bytes.len()).is_some_and(|durable| durable == bytes)
    }

    /// True if the file has writes that no fsync has covered.
    pub(crate) fn is_dirty(&self, path: &Path) -> bool {
        self.lock().tree.file(path).is_ok_and(|file| file.lock().dirty_bytes() > 0)
    }

    /// From now on an fsync takes less than a millisecond unless a fault delays it, so a scenario can check tight deadlines.
    pub(crate) fn make_steady(&self) {
        let settings = &mut self.lock().settings;
        *settings = DriveSettings { stalls_per_mille: 0, capacity: settings.capacity, ..DriveSettings::SSD };
    }

    /// Like [`Drive::make_steady`], and each fsync takes about a millisecond, so that a slowed disk has a known speed.
    pub(crate) fn make_even(&self) {
        self.make_steady();
        let settings = &mut self.lock().settings;
        settings.sync_min = std::time::Duration::from_micros(1_000);
        settings.sync_max = std::time::Duration::from_micros(1_050);
    }
}
