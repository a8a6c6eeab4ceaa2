//! Saves settings that were changed at run time, when the `-c` file cannot be written.
//!
//! In a container that file is often read-only or mounted by itself. Such changes go to a file in the data folder, which
//! the next start reads after the `-c` file. A request is always written to one file, so it is saved whole or not at all.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::settings_file::SettingsFile;
use crate::config::properties;
use crate::env::Disk;

/// One server's file of run-time settings that override its `-c` file.
pub(crate) struct Overrides {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl Overrides {
    /// The overrides of the broker whose store is at `store`.
    pub(crate) fn of_broker(disk: &Arc<dyn Disk>, store: &Path) -> Overrides {
        Overrides { disk: Arc::clone(disk), path: store.join("config").join("broker.overrides.properties") }
    }

    /// The overrides of the NameServer whose data folder is `data`.
    pub(crate) fn of_nameserver(disk: &Arc<dyn Disk>, data: &Path) -> Overrides {
        Overrides { disk: Arc::clone(disk), path: data.join("namesrv").join("namesrv.overrides.properties") }
    }

    /// The path of the overrides file, which need not exist.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The keys that are overridden.
    pub(crate) fn keys(&self) -> Result<Vec<String>, String> {
        let text = SettingsFile::read_if_there(&*self.disk, &self.path)
            .map_err(|error| format!("cannot read {}: {error}", self.path.display()))?;
        Ok(properties::parse(&text).into_iter().map(|(key, _)| key).collect())
    }

    /// Saves `changes` in `file`, or in the overrides if one of their keys is already there, since that value would
    /// win.
    pub(crate) async fn save(&self, file: &SettingsFile, changes: &[(String, String)]) -> Result<(), String> {
        let overridden = self.keys()?;
        match changes.iter().any(|(key, _)| overridden.contains(key)) {
            true => self.save_here(changes).await,
            false => file.save(changes).await,
        }
    }

    /// Like [`Overrides::save`], but falls back to the overrides if `file` cannot be written.
    pub(crate) async fn save_or_override(
        &self,
        file: &SettingsFile,
        changes: &[(String, String)],
    ) -> Result<(), String> {
        if self.save(file, changes).await.is_err() {
            self.save_here(changes).await?;
            tracing::warn!("the change is saved in {}, which overrides the settings file", self.path.display());
        }
        Ok(())
    }

    async fn save_here(&self, changes: &[(String, String)]) -> Result<(), String> {
        SettingsFile::new(Arc::clone(&self.disk), self.path.clone()).save(changes).await
    }
}
