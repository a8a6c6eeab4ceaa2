//! A NameServer's files: the KV config, and the settings that UPDATE_NAMESRV_CONFIG has changed.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail};

use crate::actors::overrides::Overrides;
use crate::actors::settings_file::SettingsFile;
use crate::config::nameserver::NameServerSettings;
use crate::env::{Disk, Env, FileLock};
use crate::files::config_file::{ConfigFile, Loaded, sync_names};
use crate::nameserver::{Effect, KvConfig};
use crate::proto::body::config_files::from_file;

/// The size limit of the KV config file.
const KV_CONFIG_BYTES_MAX: u64 = 64 << 20;

/// The file lock that keeps a second NameServer from using the same files. `None` if they cannot be locked.
pub(super) type Lock = Option<Box<dyn FileLock>>;

pub(super) struct Files {
    disk: Arc<dyn Disk>,
    kv_directory: PathBuf,
    kv: ConfigFile,
    settings: SettingsFile,
    overrides: Overrides,
}

impl Files {
    /// Locks and opens the files below `data`, and loads the KV config. The loaded config is durable when this returns.
    pub(super) async fn open(env: &Env, settings: &NameServerSettings, data: &Path) -> Result<(Files, KvConfig, Lock)> {
        let disk = Arc::clone(&env.disk);
        let path = data.join(&settings.kv_config_path);
        let kv_directory = path.parent().unwrap_or(data).to_owned();
        disk.create_dir_all(&kv_directory).with_context(|| format!("cannot create {}", kv_directory.display()))?;
        let lock = lock(&*disk, &path)?;
        let (kv, loaded) = ConfigFile::open(Arc::clone(&disk), path, KV_CONFIG_BYTES_MAX, from_file::<KvConfig>)?;
        if let Loaded::Backup { main, .. } = &loaded {
            tracing::warn!(path = %kv.path().display(), reason = main, "the file cannot be read, its backup is used");
        }
        let loaded = loaded.into_value();
        if loaded.is_some() {
            // The previous process may have crashed between renaming the file and the fsync of its folder.
            sync_names(&*disk, &kv_directory)
                .await
                .with_context(|| format!("cannot fsync {}", kv_directory.display()))?;
        }
        let overrides = Overrides::of_nameserver(&disk, data);
        let settings = SettingsFile::new(Arc::clone(&disk), data.join(&settings.config_store_path));
        Ok((Files { disk, kv_directory, kv, settings, overrides }, loaded.unwrap_or_default(), lock))
    }

    /// The folder of the KV config.
    pub(super) fn folder(&self) -> &Path {
        &self.kv_directory
    }

    /// Writes the file that `effect` changes. Effects on connections are ignored.
    ///
    /// # Errors
    /// A text with the file's path and the I/O error. It is logged too.
    pub(super) async fn save(&mut self, effect: &Effect) -> Result<(), String> {
        match effect {
            Effect::SaveKvConfig(kv) => self.save_kv(kv).await.map_err(|error| {
                let text = format!("cannot save {}: {error}", self.kv.path().display());
                tracing::error!("{text}");
                text
            }),
            Effect::SaveSettings(changes) => self.overrides.save_or_override(&self.settings, changes).await,
            Effect::Close(_) | Effect::NotifyMinBroker { .. } => Ok(()),
        }
    }

    async fn save_kv(&mut self, kv: &KvConfig) -> std::io::Result<()> {
        // `open` does not fsync a folder without a KV config, because it may be read-only.
        sync_names(&*self.disk, &self.kv_directory).await?;
        Ok(self.kv.save(kv.to_text().as_bytes()).await?)
    }
}

/// Locks `<kv_config>.lock`. The KV config itself cannot carry the lock, because each save replaces the file.
fn lock(disk: &dyn Disk, kv_config: &Path) -> Result<Lock> {
    match disk.lock(Path::new(&format!("{}.lock", kv_config.display()))) {
        Ok(lock) => Ok(Some(lock)),
        Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => bail!(
            "{} is in use by another NameServer: stop that one, or choose another folder with --data DIR",
            kv_config.display()
        ),
        // Continue without the lock: a NameServer can serve routes even if its folder is read-only or full.
        Err(error) => {
            tracing::warn!(path = %kv_config.display(), %error, "cannot lock the kv config");
            Ok(None)
        }
    }
}
