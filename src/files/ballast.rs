//! The file that reserves space for use on a full disk. The store creates it, and RocketMQ ignores it.

use std::io;
use std::path::{Path, PathBuf};

use crate::env::{Disk, OpenMode};

/// The ballast file of the store in `root`.
pub fn path(root: &Path) -> PathBuf {
    root.join("ballast")
}

/// Shrinks the ballast file at `path` by `bytes` if `error` is an out-of-space error. Returns whether it did.
pub fn shed(disk: &dyn Disk, path: &Path, error: &io::Error, bytes: u64) -> bool {
    let left = if is_out_of_space(error) { len_of(disk, path) } else { 0 };
    if left == 0 {
        return false;
    }
    crate::sometimes!("a full disk took space from the ballast");
    disk.open(path, OpenMode::CreateOrOpen).and_then(|file| file.set_len(left.saturating_sub(bytes))).is_ok()
}

pub fn len_of(disk: &dyn Disk, path: &Path) -> u64 {
    disk.metadata(path).map_or(0, |file| file.len)
}

/// Whether an error says that there is no space: on the disk, or within a quota.
pub fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
