//! The locks that keep a second broker out of every folder that a store writes.
//!
//! The root has RocketMQ's lock file. The log may lie elsewhere, and any other folder may be a link or a mount that two
//! stores share, so each is locked too. Those locks are on the directories themselves: RocketMQ does not start with a
//! strange file in `commitlog`.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::env::{Disk, FileLock, OpenMode};
use crate::store::error::OpenError;
use crate::store::options::StoreOptions;
use crate::store::paths;

/// The locks taken so far. They last until the last clone is dropped.
#[derive(Clone, Default)]
pub(crate) struct Locks {
    root: Option<Arc<dyn FileLock>>,
    folders: Vec<(PathBuf, Arc<dyn FileLock>)>,
}

impl FileLock for Locks {}

impl Locks {
    /// Locks what exists and is not locked yet. Changes nothing on disk.
    pub(super) fn take_existing(&mut self, disk: &dyn Disk, options: &StoreOptions) -> Result<(), OpenError> {
        let root = &options.root;
        if disk.exists(&paths::lock(root)) {
            self.take_root(disk, root)?;
        }
        let inside = [paths::consume_queue_dir, paths::config_dir, paths::index_dir, paths::timer_log_dir];
        for directory in [options.commit_log_dir.clone()].into_iter().chain(inside.map(|path| path(root))) {
            if self.folders.iter().any(|(locked, _)| *locked == directory) || !disk.exists(&directory) {
                continue;
            }
            match disk.lock_dir(&directory) {
                Ok(lock) => self.folders.push((directory, lock.into())),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    return Err(OpenError::FolderLocked { directory });
                }
                Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                    let directory = directory.display();
                    tracing::warn!(
                        %directory,
                        %error,
                        "cannot lock this directory; make sure that no other broker uses it"
                    );
                }
                Err(error) => return Err(OpenError::io("lock", &directory)(error)),
            }
        }
        Ok(())
    }

    /// Locks the store's root, which must exist. Creates the lock file if needed.
    pub(super) fn take_root(&mut self, disk: &dyn Disk, root: &Path) -> Result<(), OpenError> {
        if self.root.is_some() {
            return Ok(());
        }
        let path = paths::lock(root);
        if !disk.exists(&path) {
            // Write RocketMQ's content before locking. Where locks belong to the process, closing any handle of the
            // file releases them.
            let file = disk.open(&path, OpenMode::CreateOrOpen).map_err(OpenError::io("open", &path))?;
            file.write_at(0, b"lock").map_err(OpenError::io("write", &path))?;
        }
        let lock = disk.lock(&path).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => OpenError::Locked { root: root.to_owned() },
            _ => OpenError::io("lock", &path)(error),
        })?;
        self.root = Some(lock.into());
        Ok(())
    }
}
