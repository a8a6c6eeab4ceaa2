//! The file that keeps settings changed by request (UPDATE_BROKER_CONFIG, UPDATE_NAMESRV_CONFIG): the one the server was
//! started with, or one in its data folder that the next start reads.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::config::encoding;
use crate::config::properties::{self, BYTES_MAX};
use crate::env::{Disk, OpenMode};
use crate::files::config_file::sync_names;

/// The file in which settings changed at run time are saved.
pub struct SettingsFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl SettingsFile {
    /// The settings file at `path`, which need not exist.
    pub fn new(disk: Arc<dyn Disk>, path: PathBuf) -> SettingsFile {
        SettingsFile { disk, path }
    }

    /// The text of a settings file or pipe. Only its comments may be in another encoding than UTF-8 or UTF-16.
    ///
    /// # Errors
    /// If it is not there, cannot be read, is not text, or is longer than [`BYTES_MAX`].
    pub fn read(disk: &dyn Disk, path: &Path) -> io::Result<String> {
        SettingsFile::read_with_bytes(disk, path).map(|(text, _)| text)
    }

    fn read_with_bytes(disk: &dyn Disk, path: &Path) -> io::Result<(String, Vec<u8>)> {
        let bytes = disk.read_to_end(path, BYTES_MAX + 1)?;
        if bytes.len() > BYTES_MAX {
            let len = disk.metadata(path).map(|metadata| metadata.len).ok().filter(|len| *len > BYTES_MAX as u64);
            let len = len.map_or_else(|| "too many".to_owned(), |len| len.to_string());
            return Err(io::Error::other(format!("it has {len} bytes, at most {BYTES_MAX} are possible")));
        }
        let text = encoding::decode_lossy(&bytes).map_err(io::Error::other)?.into_owned();
        let is_lossy = |text: &str| text.contains(char::REPLACEMENT_CHARACTER);
        if is_lossy(&text)
            && let Some(pair) =
                properties::pairs(&text).iter().find(|pair| is_lossy(&pair.key) || is_lossy(&pair.value))
        {
            return Err(io::Error::other(encoding::not_text(pair.line)));
        }
        Ok((text, bytes))
    }

    /// Like [`SettingsFile::read`], for a file that an operator has named. Refuses JSON, which on one line would be
    /// taken for a single unknown key.
    #[cfg(feature = "tokio")]
    pub(crate) fn read_given(disk: &dyn Disk, path: &Path) -> io::Result<String> {
        let text = SettingsFile::read(disk, path)?;
        if properties::parse(&text).first().is_some_and(|(key, _)| key.starts_with('{')) {
            let why = "it is JSON, but needs one `key=value` a line; docs/migrate.md has the keys of rmq-proxy.json";
            return Err(io::Error::other(why));
        }
        Ok(text)
    }

    /// Like [`SettingsFile::read`], but a missing file gives an empty text.
    ///
    /// # Errors
    /// Any other error of [`SettingsFile::read`].
    pub fn read_if_there(disk: &dyn Disk, path: &Path) -> io::Result<String> {
        match SettingsFile::read(disk, path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            read => read,
        }
    }

    /// Writes the changed keys, and keeps the file's comments, order and other keys. When this returns `Ok`, the change
    /// is fsynced. The file is replaced atomically. After an error it is the old one, unless restoring that has failed
    /// too.
    ///
    /// # Errors
    /// A text with the file's path and the I/O error. It is logged too.
    pub async fn save(&self, changes: &[(String, String)]) -> Result<(), String> {
        if changes.is_empty() {
            return Ok(());
        }
        self.try_save(changes).await.map_err(|error| {
            let text = format!("cannot save {}: {error}", self.path.display());
            tracing::error!("{text}");
            text
        })
    }

    /// Edits and replaces the file. A symbolic link is followed, and its target keeps its permissions.
    async fn try_save(&self, changes: &[(String, String)]) -> io::Result<()> {
        // Opening a pipe would wait for a writer, and a rename would replace the device.
        if self.disk.is_special(&self.path) {
            return Err(io::Error::other("it is a pipe or a device"));
        }
        let path = self.disk.resolve(&self.path)?;
        let directory = match path.parent() {
            Some(directory) if !directory.as_os_str().is_empty() => directory,
            _ => Path::new("."),
        };
        self.disk.create_dir_all(directory)?;
        sync_names(&*self.disk, directory).await?;
        let (text, original) = match SettingsFile::read_with_bytes(&*self.disk, &path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => (String::new(), Vec::new()),
            read => read?,
        };
        // An editor would show such a value as garbage, and save it so.
        if text.contains(char::REPLACEMENT_CHARACTER) && changes.iter().any(|(_, value)| !value.is_ascii()) {
            return Err(io::Error::other("it is in another encoding than UTF-8, and the value is not ASCII"));
        }
        let bytes = encoding::encode_like(&original, &properties::edited(&text, changes));
        if bytes.len() > BYTES_MAX {
            return Err(io::Error::other(format!("it would exceed the limit of {BYTES_MAX} bytes")));
        }
        self.replace(&path, &bytes).await?;
        let synced = self.disk.sync_dir(directory).await;
        if synced.is_err() {
            // Restore the old file if the disk allows: after an error the server keeps its old settings, and so must
            // the next start.
            self.replace(&path, &original).await?;
            let _ = self.disk.sync_dir(directory).await;
        }
        synced
    }

    /// Writes and fsyncs `bytes` in a temporary file, and renames that to `path`.
    async fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut new = path.as_os_str().to_owned();
        new.push(".tmp");
        let new = PathBuf::from(new);
        match self.disk.remove_file(&new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let file = self.disk.open(&new, OpenMode::CreateNew)?;
        file.write_at(0, bytes)?;
        if self.disk.exists(path) {
            self.disk.copy_permissions(path, &new)?;
        }
        file.sync().await?;
        self.disk.rename(&new, path).inspect_err(|_| {
            // Clean up after a failed rename, as when the file is a mount point.
            let _ = self.disk.remove_file(&new);
        })
    }
}
