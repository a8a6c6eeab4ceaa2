//! Marks a data directory while `metaq store restore --groups` fills it. No broker starts there meanwhile, so no
//! replica group starts empty, and a repeated command can keep the stores that are complete.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::env::{Env, OpenMode};
use crate::store::paths;
use crate::store::tier::Origin;
use crate::store::tier::restore::NO_DATA;

const MARKER_BYTES_MAX: usize = 8192;

pub(super) struct UnfinishedGroups<'a> {
    env: &'a Env,
    directory: &'a Path,
}

impl<'a> UnfinishedGroups<'a> {
    /// Marks an empty directory, or resumes an interrupted restore that had the same `flags`.
    pub(super) async fn begin(env: &'a Env, directory: &'a Path, flags: &str) -> Result<UnfinishedGroups<'a>> {
        let unfinished = UnfinishedGroups { env, directory };
        let shown = directory.display();
        let marker = env.disk.read_to_end(&unfinished.marker(), MARKER_BYTES_MAX).unwrap_or_default();
        if marker.is_empty() {
            let entries = env.disk.read_dir(directory).unwrap_or_default();
            ensure!(entries.iter().all(|entry| NO_DATA.contains(&&*entry.name)), "{shown} is not empty");
            unfinished.mark(flags).await.with_context(|| format!("cannot write to {shown}"))?;
        } else {
            ensure!(
                marker == flags.as_bytes(),
                "{shown} has an unfinished restore with other --groups, --at, --id or --take-over: repeat that line, or empty the folder"
            );
        }
        Ok(unfinished)
    }

    /// Whether an earlier run has finished this store.
    pub(super) fn has_restored(&self, store: &Path) -> bool {
        let disk = &self.env.disk;
        disk.exists(&paths::config_dir(store).join(Origin::FILE)) && !disk.exists(&paths::restoring(store))
    }

    pub(super) async fn finish(self) -> Result<()> {
        self.env.disk.remove_file(&self.marker())?;
        Ok(self.env.disk.sync_dir(self.directory).await?)
    }

    async fn mark(&self, flags: &str) -> std::io::Result<()> {
        let disk = &self.env.disk;
        disk.create_dir_all(self.directory)?;
        let file = disk.open(&self.marker(), OpenMode::Truncate)?;
        file.write_at(0, flags.as_bytes())?;
        file.sync().await?;
        disk.sync_dir(self.directory).await
    }

    fn marker(&self) -> PathBuf {
        self.directory.join(paths::RESTORING_GROUPS)
    }
}
