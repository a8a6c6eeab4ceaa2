//! Saves config files (topics, groups, offsets) atomically, with a backup.
//!
//! The content is text made elsewhere. On disk there are up to three names: `<f>` is the newest version, `<f>.bak` the
//! one before (RocketMQ's names, so either broker reads the other's files) and `<f>.tmp` a version being written.
//!
//! A save goes through these states; a crash or a power cut between any two leaves a complete version to load.
//!
//! | step | `<f>` | `<f>.bak` | `<f>.tmp` |
//! |---|---|---|---|
//! | before | old | older | – |
//! | 1 write and sync the new one | old | older | partial, then new |
//! | 2 rename, only if `<f>` is known to be good | – | old | new |
//! | 3 rename | new | old | – |
//! | 4 sync the directory | new | old | – |
//!
//! INV-CFG-1: a name other than `<f>.tmp` only ever points at bytes that were complete and synced before.
//! INV-CFG-2: a version that failed to load never replaces the backup.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::env::{Disk, OpenMode};

/// Why a config file could not be loaded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigLoadError {
    /// Neither the main file nor its backup holds a complete version, although at least one exists. Starting empty
    /// would lose their content.
    #[error("{} and its backup are both unusable: {main}; {backup}", path.display())]
    Unusable {
        /// The path of the main file, not of its backup.
        path: PathBuf,
        /// What is wrong with the main file.
        main: String,
        /// What is wrong with the backup.
        backup: String,
    },
    #[error("cannot read {}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

/// Why a config file could not be saved. The version saved before is still there.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConfigSaveError {
    /// The content is longer than the file may be.
    #[error("{} would have {len} bytes, its limit is {limit}", path.display())]
    TooLarge {
        path: PathBuf,
        /// Length of the refused content in bytes.
        len: u64,
        /// The limit in bytes.
        limit: u64,
    },
    /// A step of the save failed with an I/O error.
    #[error("cannot {step} {}: {error}", path.display())]
    Io {
        /// The step that failed, as words for the message.
        step: &'static str,
        path: PathBuf,
        error: io::Error,
    },
}

impl From<ConfigSaveError> for io::Error {
    fn from(failed: ConfigSaveError) -> io::Error {
        match &failed {
            ConfigSaveError::Io { error, .. } => io::Error::new(error.kind(), failed),
            ConfigSaveError::TooLarge { .. } => io::Error::other(failed),
        }
    }
}

/// What [`ConfigFile::open`] found.
#[derive(Debug)]
pub enum Loaded<T> {
    /// The main file is good.
    Main(T),
    /// The main file is missing or bad, the backup is good. `main` says what is wrong with the main file.
    Backup {
        /// The parsed backup.
        value: T,
        /// Why the main file was not used; log it.
        main: String,
    },
    /// Neither file exists: nothing was saved yet.
    Nothing,
}

impl<T> Loaded<T> {
    /// The value, wherever it came from.
    pub fn into_value(self) -> Option<T> {
        match self {
            Loaded::Main(value) | Loaded::Backup { value, .. } => Some(value),
            Loaded::Nothing => None,
        }
    }
}

/// Fsyncs `directory` and all its ancestors, so that their entries survive a power cut. The process that created them
/// may have crashed before its fsync.
///
/// # Errors
/// I/O errors. A directory that cannot be listed or written is skipped, because this process cannot have created
/// anything there.
pub async fn sync_names(disk: &dyn Disk, directory: &Path) -> io::Result<()> {
    for above in directory.ancestors() {
        match disk.sync_dir(if above == Path::new("") { Path::new(".") } else { above }).await {
            Err(error) if needs_no_sync(&error) => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Whether a failed directory fsync can be ignored, because the error shows that this process cannot have created a
/// file there.
pub(crate) fn needs_no_sync(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem};
    // File systems that cannot be written may have no sync at all, which Linux calls an invalid argument.
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem | InvalidInput)
}

/// The unit in which file systems allocate space.
const PAGE: u64 = 4096;

/// One config file and its backup. Saves need `&mut`, so they never overlap.
pub struct ConfigFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    len_max: u64,
    /// Whether `path` is known to hold a complete version, so that it may become the backup.
    main_is_good: bool,
    failed_saves: u64,
    /// The [ballast](super::ballast) file from which a save takes space on a full disk.
    ballast: Option<PathBuf>,
}

/// One of the two files as found on disk.
enum Found<T> {
    Good(T),
    Missing,
    Bad(String),
}

impl<T> Found<T> {
    fn what(self) -> String {
        match self {
            Found::Good(_) => "it is valid".to_string(),
            Found::Missing => "it is missing".to_string(),
            Found::Bad(what) => what,
        }
    }
}

impl ConfigFile {
    /// Loads `path`, or its backup if the main file is missing, empty, longer than `len_max` bytes or refused by
    /// `parse`. Opening comes before saving on purpose: only a version that has been read may become the backup.
    pub fn open<T, E: std::fmt::Display>(
        disk: Arc<dyn Disk>,
        path: PathBuf,
        len_max: u64,
        mut parse: impl FnMut(&[u8]) -> Result<T, E>,
    ) -> Result<(ConfigFile, Loaded<T>), ConfigLoadError> {
        let main = read(&*disk, &path, len_max, &mut parse)?;
        let main_is_good = matches!(main, Found::Good(_));
        let loaded = match main {
            Found::Good(value) => Loaded::Main(value),
            main => match (main, read(&*disk, &with_suffix(&path, ".bak"), len_max, &mut parse)?) {
                (Found::Missing, Found::Missing) => Loaded::Nothing,
                (main, Found::Good(value)) => Loaded::Backup { value, main: main.what() },
                (main, backup) => {
                    return Err(ConfigLoadError::Unusable { path, main: main.what(), backup: backup.what() });
                }
            },
        };
        Ok((ConfigFile { disk, path, len_max, main_is_good, failed_saves: 0, ballast: None }, loaded))
    }

    /// Lets saves succeed on a full disk, with the space that the store in `root` has reserved.
    pub(crate) fn with_ballast_of(self, root: &Path) -> ConfigFile {
        ConfigFile { ballast: Some(super::ballast::path(root)), ..self }
    }

    /// [`ConfigFile::open`] for a file without which no message is lost. If it and its backup are unusable, both are
    /// removed, with a warning that names the `consequence`.
    pub(crate) fn open_or_remove<T, E: std::fmt::Display>(
        disk: &Arc<dyn Disk>,
        path: &Path,
        len_max: u64,
        parse: impl Fn(&[u8]) -> Result<T, E>,
        consequence: &str,
    ) -> Result<(ConfigFile, Option<T>), ConfigLoadError> {
        let open = || ConfigFile::open(Arc::clone(disk), path.to_owned(), len_max, &parse);
        let (file, loaded) = open().or_else(|error| {
            tracing::warn!(%error, "removing a file that cannot be read; {consequence}");
            // Ignore errors: a file may be missing, and one that cannot be removed makes the second `open` fail.
            let _ = disk.remove_file(path);
            let _ = disk.remove_file(&with_suffix(path, ".bak"));
            open()
        })?;
        Ok((file, loaded.into_value()))
    }

    /// The path of the main file, not of its backup.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The number of failed saves since the start, for a metric. Operators need to see them, since unsaved changes are
    /// lost on restart.
    #[cfg(feature = "internals")]
    pub fn failed_saves(&self) -> u64 {
        self.failed_saves
    }

    /// Replaces the content. When this returns `Ok`, the file and its directory are fsynced. After an error, the disk
    /// holds either the previous content or `content`, complete in both cases.
    pub async fn save(&mut self, content: &[u8]) -> Result<(), ConfigSaveError> {
        let mut saved = self.try_save(content).await;
        while let (Err(ConfigSaveError::Io { error, .. }), Some(ballast)) = (&saved, &self.ballast)
            && super::ballast::shed(&*self.disk, ballast, error, (content.len() as u64 + 1).next_multiple_of(PAGE))
        {
            saved = self.try_save(content).await;
        }
        if saved.is_err() {
            self.failed_saves += 1;
        }
        saved
    }

    async fn try_save(&mut self, content: &[u8]) -> Result<(), ConfigSaveError> {
        let len = content.len() as u64;
        if len > self.len_max {
            return Err(ConfigSaveError::TooLarge { path: self.path.clone(), len, limit: self.len_max });
        }
        let directory = self.path.parent().unwrap_or(Path::new("")).to_path_buf();
        if !self.disk.exists(&directory) {
            self.disk.create_dir_all(&directory).map_err(|error| self.failed("create the directory of", error))?;
            sync_names(&*self.disk, &directory)
                .await
                .map_err(|error| self.failed("fsync the directories of", error))?;
        }
        self.write_new(content).await?;
        self.put_in_place()?;
        self.disk.sync_dir(&directory).await.map_err(|error| self.failed("fsync the directory of", error))
    }

    /// Step 1 of a save: writes and fsyncs `<f>.tmp`. A leftover file is removed instead of truncated, because after an
    /// earlier failure it may share its data with a version in use.
    async fn write_new(&self, content: &[u8]) -> Result<(), ConfigSaveError> {
        let new = with_suffix(&self.path, ".tmp");
        match self.disk.remove_file(&new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(self.failed("remove the stale temporary file of", error));
            }
            _ => {}
        }
        let file = self
            .disk
            .open(&new, OpenMode::CreateNew)
            .map_err(|error| self.failed("create the new version of", error))?;
        let written = match file.write_at(0, content) {
            Ok(()) => file.sync().await,
            refused => refused,
        };
        written.map_err(|error| {
            // On a full disk, the partial file would waste space. If removing it fails too, no harm is done.
            let _ = self.disk.remove_file(&new);
            self.failed("write the new version of", error)
        })
    }

    /// Steps 2 and 3 of a save: renames `<f>` to `<f>.bak`, and `<f>.tmp` to `<f>`, without an await between them.
    fn put_in_place(&mut self) -> Result<(), ConfigSaveError> {
        if std::mem::replace(&mut self.main_is_good, false) {
            self.disk
                .rename(&self.path, &with_suffix(&self.path, ".bak"))
                .map_err(|error| self.failed("back up", error))?;
        }
        self.disk
            .rename(&with_suffix(&self.path, ".tmp"), &self.path)
            .map_err(|error| self.failed("rename into place the new version of", error))?;
        self.main_is_good = true;
        Ok(())
    }

    fn failed(&self, step: &'static str, error: io::Error) -> ConfigSaveError {
        ConfigSaveError::Io { step, path: self.path.clone(), error }
    }
}

fn read<T, E: std::fmt::Display>(
    disk: &dyn Disk,
    path: &Path,
    len_max: u64,
    parse: &mut impl FnMut(&[u8]) -> Result<T, E>,
) -> Result<Found<T>, ConfigLoadError> {
    let failed = |error| ConfigLoadError::Io { path: path.to_path_buf(), error };
    let file = match disk.open(path, OpenMode::Read) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Found::Missing),
        Err(error) => return Err(failed(error)),
    };
    let len = file.len().map_err(failed)?;
    if len == 0 {
        return Ok(Found::Bad("it is empty".to_string()));
    }
    if len > len_max {
        return Ok(Found::Bad(format!("it has {len} bytes, its limit is {len_max}")));
    }
    let mut bytes = vec![0; len as usize];
    let got = file.read_at(0, &mut bytes).map_err(failed)?;
    bytes.truncate(got);
    Ok(match parse(&bytes) {
        Ok(value) => Found::Good(value),
        Err(error) => Found::Bad(error.to_string()),
    })
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_os_string();
    name.push(suffix);
    PathBuf::from(name)
}
