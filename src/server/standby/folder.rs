//! A standby's files, in `standby/` of its data directory.
//!
//! | name | content |
//! | --- | --- |
//! | `groups.json` | a [`KnownCluster`] |
//! | `stores/NAME` | the store of a replica group, which a take-over uses |
//! | `new/NAME` | the store that replaces it once that has caught up |
//! | `old/NAME` | the replaced store, until it is deleted |
//! | `trash` | a store that is being deleted |

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};

use crate::env::{Disk, FileLock, offload};
use crate::files::config_file::sync_names;
use crate::ha::standby::known::{FORMAT, KnownCluster};
use crate::store::{parked, paths, private_file};

const GROUPS_BYTES_MAX: usize = 64 << 20;

#[derive(Clone)]
pub(crate) struct Folder {
    disk: Arc<dyn Disk>,
    root: PathBuf,
}

impl Folder {
    pub(crate) fn in_data(disk: &Arc<dyn Disk>, data: &Path) -> Folder {
        Folder { disk: Arc::clone(disk), root: data.join("standby") }
    }

    /// The standby's folder as a take-over has renamed it. It keeps the files that the node does not use.
    pub(crate) fn after_take_over(disk: &Arc<dyn Disk>, data: &Path) -> Folder {
        Folder { disk: Arc::clone(disk), root: data.join("standby.former") }
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    pub(crate) fn exists(&self) -> bool {
        self.disk.exists(&self.root)
    }

    pub(super) fn lock(&self) -> Result<Box<dyn FileLock>> {
        let path = paths::lock(&self.root);
        match self.disk.lock(&path) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                bail!("a standby is running on {}: stop it first", parent(&self.root).display())
            }
            locked => locked.with_context(|| format!("cannot lock {}", path.display())),
        }
    }

    pub(super) fn store(&self, name: &str) -> PathBuf {
        self.root.join("stores").join(file_name(name))
    }

    pub(super) fn new_store(&self, name: &str) -> PathBuf {
        self.root.join("new").join(file_name(name))
    }

    fn old_store(&self, name: &str) -> PathBuf {
        self.root.join("old").join(file_name(name))
    }

    /// The store that a take-over would use, also in the middle of [`Folder::replace`].
    pub(super) fn best_store(&self, name: &str) -> Option<PathBuf> {
        let is_replacing = self.disk.exists(&self.old_store(name));
        let candidates = [Some(self.store(name)), is_replacing.then(|| self.new_store(name))];
        candidates.into_iter().flatten().find(|store| self.disk.exists(store))
    }

    /// Reads `groups.json`. Returns an empty cluster if it was never saved.
    pub(crate) fn read(&self) -> Result<KnownCluster> {
        let path = self.root.join("groups.json");
        let bytes = match self.disk.read_to_end(&path, GROUPS_BYTES_MAX) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(KnownCluster::default()),
            read => read.with_context(|| format!("cannot read {}", path.display()))?,
        };
        let known: KnownCluster =
            serde_json::from_slice(&bytes).with_context(|| format!("{} is corrupt", path.display()))?;
        ensure!(known.format <= FORMAT, "{} is from a later release of metaq", path.display());
        Ok(known)
    }

    pub(super) async fn save(&self, known: &KnownCluster) -> io::Result<()> {
        let bytes = serde_json::to_vec(&KnownCluster { format: FORMAT, ..known.clone() })?;
        let Folder { disk, root } = self.clone();
        offload(&*self.disk, async move { private_file::save(&*disk, &root.join("groups.json"), &bytes).await }).await
    }

    /// Replaces the current store of this name with the new one, which must be closed and have caught up.
    pub(super) async fn replace(&self, name: &str) -> io::Result<()> {
        move_path(&*self.disk, &self.store(name), &self.old_store(name)).await?;
        self.finish_replacing(name).await
    }

    /// Completes a [`Folder::replace`] that was interrupted, if there was one.
    pub(super) async fn finish_replacing(&self, name: &str) -> io::Result<()> {
        let disk = &*self.disk;
        let store = self.store(name);
        let old = self.old_store(name);
        if !disk.exists(&old) {
            return Ok(());
        }
        if !disk.exists(&store) {
            move_path(disk, &self.new_store(name), &store).await?;
        }
        // Keep the quarantined messages, which exist nowhere else.
        move_entries(disk, &parked::directory(&old), &parked::directory(&store)).await?;
        self.remove(&old).await
    }

    /// Deletes a store. It is moved to the trash first, so an interruption leaves no partial store under its name.
    pub(super) async fn remove(&self, store: &Path) -> io::Result<()> {
        self.empty_trash().await?;
        move_path(&*self.disk, store, &self.root.join("trash")).await?;
        self.empty_trash().await
    }

    pub(super) async fn empty_trash(&self) -> io::Result<()> {
        let disk = Arc::clone(&self.disk);
        let trash = self.root.join("trash");
        if !disk.exists(&trash) {
            return Ok(());
        }
        offload(&*self.disk, async move { disk.remove_dir_all(&trash) }).await
    }
}

/// Moves every entry of the folder `from` into the folder `to`. Does nothing if `from` does not exist.
pub(super) async fn move_entries(disk: &dyn Disk, from: &Path, to: &Path) -> io::Result<()> {
    if disk.exists(from) {
        for entry in disk.read_dir(from)? {
            move_path(disk, &from.join(&entry.name), &to.join(&entry.name)).await?;
        }
    }
    Ok(())
}

/// Renames a path durably, with an fsync of both folders.
pub(super) async fn move_path(disk: &dyn Disk, from: &Path, to: &Path) -> io::Result<()> {
    disk.create_dir_all(parent(to))?;
    sync_names(disk, parent(to)).await?;
    disk.rename(from, to)?;
    disk.sync_dir(parent(to)).await?;
    disk.sync_dir(parent(from)).await
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// A broker name as one part of a path. Unusual bytes are percent-encoded.
pub(super) fn file_name(name: &str) -> String {
    let mut encoded = String::new();
    for byte in name.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            encoded += &format!("%{byte:02X}");
        }
    }
    encoded
}

#[cfg(test)]
mod tests {
    #[test]
    fn no_broker_name_leads_out_of_the_folder() {
        assert_eq!(["broker-a", "../a", "%2E"].map(super::file_name), ["broker-a", "%2E%2E%2Fa", "%252E"]);
    }
}
