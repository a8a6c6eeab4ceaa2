//! Keeps the other users of the machine out of the folders that hold messages.

use std::io;
use std::path::Path;

use super::{parked, paths};
use crate::env::Disk;

/// Closes the store's folder, and the commit log's if that is elsewhere. If the store's folder is shared or is another
/// user's, this closes the folders in it that hold messages or settings.
pub(super) fn close_store(disk: &dyn Disk, root: &Path, commit_log: &Path) {
    if disk.close_dir(root).is_err() {
        for folder in [commit_log, &paths::config_dir(root), &parked::directory(root)] {
            disk.create_private_dir(folder).unwrap_or_else(|error| warn_open(folder, &error));
        }
    } else if !is_inside(disk, commit_log, root) {
        disk.close_dir(commit_log).unwrap_or_else(|error| warn_open(commit_log, &error));
    }
}

/// Logs that a folder could not be closed. Its file system may have no modes, and the server then runs without them.
pub(crate) fn warn_open(folder: &Path, error: &io::Error) {
    tracing::warn!(%error, "other users of this machine may read the messages in {}", folder.display());
}

fn is_inside(disk: &dyn Disk, folder: &Path, root: &Path) -> bool {
    matches!((disk.resolve(folder), disk.resolve(root)), (Ok(folder), Ok(root)) if folder.starts_with(&root))
}
