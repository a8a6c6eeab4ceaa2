//! The broker's config files: loaded at start, saved whole or, for large tables, through a journal.

mod journal;
mod tables;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result};

use self::journal::Journal;
pub(crate) use self::journal::Journaled;
use crate::actors::offloaded::Offloaded;
use crate::env::{Disk, Env, MANY_ROWS};
use crate::files::config_file::{ConfigFile, ConfigSaveError, Loaded};
use crate::proto::body::config_files::ConfigFile as Content;
use crate::store::Trouble;
use crate::store::config_journal::ContentId;

/// The size limit of a config file. 50,000 topics take 15 MB.
const LEN_MAX: u64 = 256 << 20;

/// A config file in the store's `config/` folder, such as `topics.json`.
pub struct Saved {
    file: Offloaded<ConfigFile>,
    path: PathBuf,
    /// The fingerprint of the file's content, if it is known.
    content: Option<ContentId>,
    trouble: Trouble,
    /// The journal of changes beside the file. Only [`Saved::open_journaled`] sets it.
    journal: Option<Journal>,
}

impl Saved {
    /// Loads `<root>/config/<name>`, or its backup. If neither exists, the content is empty.
    ///
    /// # Errors
    /// If a file exists but neither can be read: starting without it would lose its content.
    pub fn open<T: Content + Default>(env: &Env, root: &Path) -> Result<(Self, T)> {
        let directory = root.join("config");
        env.disk.create_dir_all(&directory).with_context(|| format!("cannot create {}", directory.display()))?;
        let path = directory.join(T::NAME);
        let disk: Arc<dyn Disk> = Arc::clone(&env.disk);
        let mut content = None;
        let (file, loaded) = ConfigFile::open(disk, path.clone(), LEN_MAX, |bytes| {
            content = Some(ContentId::of(bytes));
            T::parse(bytes)
        })?;
        if let Loaded::Backup { main, .. } = &loaded {
            // `content` is now the backup's fingerprint. That is right after a crash between the two renames of a save,
            // because the journal of changes was written on top of the version that is now the backup.
            crate::sometimes!("a config file was read from its backup");
            tracing::warn!(path = %path.display(), reason = main, "the file cannot be read, its backup is used");
        }
        let file = Offloaded::new(Arc::clone(&env.disk), file.with_ballast_of(root));
        Ok((
            Saved { file, path, content, trouble: Trouble::blocking_writes_in(env), journal: None },
            loaded.into_value().unwrap_or_default(),
        ))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The fingerprint of the content that a start would load. `None` if there is no file, or the last save has failed.
    pub fn content(&self) -> Option<ContentId> {
        self.content
    }

    /// Replaces the file's content.
    ///
    /// # Errors
    /// A text for the response's remark. The first of consecutive failures is also logged.
    pub async fn save(&mut self, content: &impl Content) -> Result<(), String> {
        let written = write(self.file.here(), content.print()).await;
        self.on_written(written).await
    }

    /// Like [`Saved::save`], for a table with `rows` entries. A large one is built, serialized and written on a
    /// blocking thread.
    pub(crate) async fn save_rows<C: Content>(
        &mut self,
        rows: usize,
        content: impl FnOnce() -> C + Send + 'static,
    ) -> Result<(), String> {
        let written = match rows < MANY_ROWS {
            true => {
                let bytes = content().print();
                write(self.file.here(), bytes).await
            }
            false => self.file.run(|file| Box::pin(write(file, content().print()))).await,
        };
        self.on_written(written).await
    }

    /// Ends the journal after a rewrite of the file, which has its changes now.
    async fn on_written(&mut self, written: Result<ContentId, ConfigSaveError>) -> Result<(), String> {
        let written = match (written, &mut self.journal) {
            (Ok(content), Some(journal)) => {
                let ended = journal.file.end(content).await;
                ended
                    .map(|()| content)
                    .map_err(|error| format!("cannot empty {}.changes: {error}", self.path.display()))
            }
            (written, _) => written.map_err(|error| error.to_string()),
        };
        self.content = written.as_ref().ok().copied();
        let name = self.path.file_name().unwrap_or_default();
        self.trouble.note(format_args!("save {}", name.display()), &written);
        written.map(drop)
    }
}

async fn write(file: &mut ConfigFile, bytes: Vec<u8>) -> Result<ContentId, ConfigSaveError> {
    file.save(&bytes).await?;
    Ok(ContentId::of(&bytes))
}
