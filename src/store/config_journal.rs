//! An append-only journal of changes, for a config file that is too large to rewrite for each one.
//!
//! ```text
//! <f>.changes:  block | block | …        each a snapshot, only ever added, fsynced before the response
//! ```
//!
//! Each block identifies the version of `<f>` that it applies to, by length and checksum. Blocks for any other version
//! are ignored, and removed at the next start. So neither a power cut nor a rewrite of `<f>` by RocketMQ can apply
//! stale changes.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::rewrite::rewrite;
use crate::env::{Canaries, Canary, Disk, File, OpenMode, invariant};
use crate::files::snapshot::{self, Kind};

const KIND: Kind = Kind { magic: *b"metaqCHG", version: 1 };

/// Identifies one version of a config file's content, by length and checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentId {
    len: u64,
    crc: u32,
}

impl ContentId {
    pub fn of(content: &[u8]) -> ContentId {
        ContentId { len: content.len() as u64, crc: crc32fast::hash(content) }
    }
}

/// A change to one entry of a table: its name and its new encoded value, or `None` if it was deleted.
pub type Change = (String, Option<Vec<u8>>);

#[derive(Serialize, Deserialize)]
struct Block {
    follows: ContentId,
    changes: Vec<Change>,
}

/// The file `<f>.changes`, which holds the changes since the config file `<f>` was last written whole.
pub struct ConfigJournal {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    /// The journal's file, which is opened for the first append.
    file: Option<Arc<dyn File>>,
    end: u64,
    follows: Option<ContentId>,
    canaries: Canaries,
}

impl ConfigJournal {
    /// Opens the journal of the config file at `config`. Returns it with the changes that apply to the version
    /// `content`, oldest first.
    ///
    /// # Errors
    /// I/O errors. A corrupt block is no error: it ends the journal.
    pub fn open(
        disk: Arc<dyn Disk>,
        config: &Path,
        content: Option<ContentId>,
        len_max: u64,
    ) -> io::Result<(ConfigJournal, Vec<Change>)> {
        let (mut journal, changes, is_stale) = ConfigJournal::load(disk, config, content, len_max)?;
        if is_stale {
            // The config file may get the content again that these blocks apply to.
            journal.forget();
        }
        Ok((journal, changes))
    }

    /// The changes that [`ConfigJournal::open`] would return. Writes nothing.
    pub(crate) fn changes(
        disk: Arc<dyn Disk>,
        config: &Path,
        content: Option<ContentId>,
        len_max: u64,
    ) -> io::Result<Vec<Change>> {
        ConfigJournal::load(disk, config, content, len_max).map(|(_, changes, _)| changes)
    }

    /// Reads the journal and its changes, and says whether it has only blocks of another version.
    fn load(
        disk: Arc<dyn Disk>,
        config: &Path,
        content: Option<ContentId>,
        len_max: u64,
    ) -> io::Result<(ConfigJournal, Vec<Change>, bool)> {
        let mut path = config.as_os_str().to_owned();
        path.push(".changes");
        let mut journal =
            ConfigJournal { disk, path: path.into(), file: None, end: 0, follows: None, canaries: Canaries::default() };
        let bytes = journal.read(len_max)?;
        let Some(content) = content else { return Ok((journal, Vec::new(), false)) };
        let mut changes = Vec::new();
        let mut rest = bytes.as_slice();
        while let Some((block, len)) = first_block(rest).filter(|(block, _)| block.follows == content) {
            changes.extend(block.changes);
            rest = &rest[len..];
            journal.end += len as u64;
        }
        journal.follows = (journal.end > 0).then_some(content);
        let is_stale = journal.is_empty() && !bytes.is_empty();
        Ok((journal, changes, is_stale))
    }

    /// Enables the simulator's planted bugs in this journal.
    pub(crate) fn with_canaries(self, canaries: Canaries) -> ConfigJournal {
        ConfigJournal { canaries, ..self }
    }

    /// The length in bytes of the journal's valid blocks.
    pub fn len(&self) -> u64 {
        self.end
    }

    /// Whether there are no changes.
    pub fn is_empty(&self) -> bool {
        self.end == 0
    }

    /// Appends changes to the version `content` of the config file. When this returns `Ok`, they are fsynced. After an
    /// error they may or may not be stored, and the caller must rewrite the whole config file.
    pub async fn add(&mut self, content: ContentId, changes: Vec<Change>) -> io::Result<()> {
        let block = snapshot::encode(KIND, &Block { follows: content, changes }).map_err(io::Error::other)?;
        let file = self.begin(content).await?;
        invariant!(self.follows == Some(content), "INV-CFG-3: a block is added to the journal of another content");
        file.write_at(self.end, &block)?;
        file.sync().await?;
        self.end += block.len() as u64;
        Ok(())
    }

    /// Ends the journal, after the config file was rewritten as the version `content`.
    ///
    /// # Errors
    /// If the journal applies to that same version, and cannot be emptied. A start would then replay stale changes.
    pub async fn end(&mut self, content: ContentId) -> io::Result<()> {
        if self.follows == Some(content) {
            let file = self.disk.open(&self.path, OpenMode::CreateOrOpen)?;
            file.set_len(0)?;
            file.sync().await?;
        }
        if self.follows.is_some() {
            self.forget();
        }
        Ok(())
    }

    /// Removes the journal, whose blocks are for another version. If the removal fails, they are ignored anyway.
    fn forget(&mut self) {
        self.file = None;
        self.end = 0;
        self.follows = None;
        let _ = self.disk.remove_file(&self.path);
    }

    /// Returns the journal's file for appending, truncated to its valid blocks.
    async fn begin(&mut self, content: ContentId) -> io::Result<Arc<dyn File>> {
        if self.follows != Some(content) {
            self.forget();
        }
        if let Some(file) = &self.file {
            return Ok(Arc::clone(file));
        }
        let file = self.disk.open(&self.path, OpenMode::CreateOrOpen)?;
        // Otherwise stale bytes would remain after a shorter new block.
        file.set_len(self.end)?;
        // The last process's fsync of these blocks may have failed, and new ones would be lost with them.
        rewrite(&*file, 0..self.end, &self.canaries)?;
        if !self.canaries.has(Canary::JournalNameNotSynced) {
            self.disk.sync_dir(self.path.parent().unwrap_or(Path::new(""))).await?;
        }
        self.follows = Some(content);
        self.file = Some(Arc::clone(&file));
        Ok(file)
    }

    fn read(&self, len_max: u64) -> io::Result<Vec<u8>> {
        let file = match self.disk.open(&self.path, OpenMode::Read) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        let mut bytes = vec![0; file.len()?.min(len_max) as usize];
        let read = file.read_at(0, &mut bytes)?;
        bytes.truncate(read);
        Ok(bytes)
    }
}

/// Decodes the first block of `bytes`, and returns it with its length. `None` if it is incomplete or corrupt.
fn first_block(bytes: &[u8]) -> Option<(Block, usize)> {
    let len = snapshot::length(bytes)?;
    let block = snapshot::decode(KIND, bytes.get(..len)?).ok()?;
    Some((block, len))
}
