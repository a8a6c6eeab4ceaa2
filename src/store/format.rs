//! The version of a store's format, which an empty file `format-N` in its root records.
//!
//! The number is in the name, so the record needs no free block and no fsync of its own, and cannot be torn. The highest
//! number counts. A store without such a file is RocketMQ's, or has a format before 11.

use std::io::ErrorKind::{NotADirectory, NotFound, PermissionDenied};
use std::path::Path;

use super::error::OpenError;
use crate::env::{Disk, OpenMode};
use crate::files::ballast::is_out_of_space;

/// The format that this release writes.
pub(crate) const CURRENT: u32 = 11;
const PREFIX: &str = "format-";

/// Fails if a later release has written the store in `root`. Writes nothing.
pub(crate) fn check(disk: &dyn Disk, root: &Path) -> Result<(), OpenError> {
    let entries = match disk.read_dir(root) {
        // The store is new, or its opening reports the cause.
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | PermissionDenied) => return Ok(()),
        entries => entries.map_err(OpenError::io("list", root))?,
    };
    let files = entries.iter().filter(|entry| !entry.is_dir);
    match files.filter_map(|file| file.name.strip_prefix(PREFIX)?.parse::<u32>().ok()).max() {
        Some(format) if format > CURRENT => Err(OpenError::LaterFormat { root: root.to_owned(), format }),
        _ => Ok(()),
    }
}

/// Records [`CURRENT`] in a locked store, and returns whether the store had that record. A new record is durable after
/// the next fsync of `root`.
pub(super) fn record(disk: &dyn Disk, root: &Path) -> Result<bool, OpenError> {
    let path = root.join(format!("{PREFIX}{CURRENT}"));
    if disk.exists(&path) {
        return Ok(true);
    }
    match disk.open(&path, OpenMode::CreateOrOpen) {
        // A store opens on a full disk too, and its next start tries again.
        Err(error) if is_out_of_space(&error) => Ok(false),
        created => created.map(|_| false).map_err(OpenError::io("make", &path)),
    }
}
