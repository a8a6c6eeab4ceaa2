//! Connects a drive to the checker that tracks its commit log. The drive reports the changes that no process makes:
//! lost files and restored snapshots.

use std::any::Any;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use super::Drive;

/// The records of a commit log at one moment, as a map from log position to the observer's index of the record.
pub(crate) type Present = BTreeMap<u64, usize>;

/// Tracks the commit log on one drive.
pub(crate) trait Observer: Any + Send + Sync {
    /// The records that the log holds now. A snapshot of the disk keeps them.
    fn present(&self) -> Present;

    /// True if a record before `position` has never reached the device.
    fn has_hole_before(&self, position: u64, drive: &Drive) -> bool;

    /// The disk has returned to a snapshot, in which all of `log` is durable.
    fn on_restored(&self, log: Present, now: Duration);

    /// A fault has removed this file, or destroyed a part of it.
    fn on_file_lost(&self, path: &Path);
}

impl Drive {
    /// The drive's observer. The first call creates it.
    pub(crate) fn observer<T: Observer + Default>(&self) -> &T {
        let observer: &dyn Any = &**self.observer.get_or_init(|| Box::new(T::default()));
        observer.downcast_ref().expect("a drive has one type of observer")
    }

    /// Tells the observer that a fault has destroyed this file's data.
    pub(crate) fn report_lost(&self, path: &Path) {
        if let Some(observer) = self.observer.get() {
            observer.on_file_lost(path);
        }
    }

    /// True if the observer knows of a record before `position` that has never reached the device.
    pub(crate) fn has_hole_before(&self, position: u64) -> bool {
        self.observer.get().is_some_and(|observer| observer.has_hole_before(position, self))
    }
}
