//! The file `controller/state`: a voter's id, vote, log and snapshot.
//!
//! Each save replaces the whole file, which is small and seldom changes. So recovery never has to tell a torn write
//! from corruption. Nor can a voter lose its vote or log but keep its id, which would let it vote twice (INV-FO-9).

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use super::formats::{Ballot, Image, Place, Record, is_sequence};
use crate::env::{Disk, FileLock, OpenMode, offload};
use crate::files::config_file::sync_names;
use crate::files::snapshot::{self, CONTENT_LEN_MAX, Kind, SnapshotError};

const KIND: Kind = Kind { magic: *b"mqRaftSt", version: 1 };
const STATE: &str = "state";
const NEXT: &str = "state.tmp";
/// The name under which the last discarded state file is kept for diagnosis.
const DISCARDED: &str = "state.discarded";
/// The file that exists while the disk is tested.
const TEST: &str = "test.tmp";

/// The content of the file `controller/state`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Saved {
    pub voter: u64,
    /// The id of the Raft cluster. The voter is bound to it once it has an entry or a snapshot.
    pub cluster: u64,
    pub ballot: Option<Ballot>,
    /// The last committed entry. It may lag on disk, since it is saved only along with other changes.
    pub committed: Option<Place>,
    /// The last entry purged from the log, directly before `records`.
    pub purged: Option<Place>,
    pub records: Vec<Record>,
    pub snapshot: Option<Image>,
}

impl Saved {
    pub(super) fn last(&self) -> Option<Place> {
        self.records.last().map(|record| record.place).or(self.purged)
    }

    /// The id of the cluster that this voter belongs to. `None` while it has neither an entry nor a snapshot.
    pub(super) fn bound(&self) -> Option<u64> {
        (self.last().is_some() || self.snapshot.is_some()).then_some(self.cluster)
    }
}

pub(super) struct Files {
    disk: Arc<dyn Disk>,
    folder: PathBuf,
    saved: Mutex<Saved>,
    /// Held during a save. `None` once the files are closed, or a save has failed.
    writer: tokio::sync::Mutex<Option<Writer>>,
}

struct Writer {
    _lock: Option<Box<dyn FileLock>>,
}

impl Files {
    /// Opens the folder. If it has no usable state, the voter gets the id `new_voter`.
    ///
    /// # Errors
    /// Any disk error; `WouldBlock` if the folder is in use; `Unsupported` if a newer version wrote the file.
    pub(super) async fn open(disk: &Arc<dyn Disk>, folder: &Path, new_voter: u64) -> io::Result<Files> {
        disk.create_dir_all(folder)?;
        let lock = match disk.lock_dir(folder) {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => None,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Err(io::Error::new(error.kind(), "another controller uses it"));
            }
            lock => Some(lock?),
        };
        let reader = Arc::clone(disk);
        let of = folder.to_owned();
        let saved = offload(&**disk, async move { load(&*reader, &of) }).await?;
        let files = Files {
            disk: Arc::clone(disk),
            folder: folder.to_owned(),
            saved: Mutex::new(saved.unwrap_or(Saved { voter: new_voter, ..Saved::default() })),
            writer: tokio::sync::Mutex::new(Some(Writer { _lock: lock })),
        };
        // Fsync even the state that was just read: the previous process may have died before its last fsync.
        sync_names(&**disk, folder).await?;
        files.save().await?;
        Ok(files)
    }

    /// The state in memory. A change is durable after the next [`Files::save`].
    pub(super) fn state(&self) -> MutexGuard<'_, Saved> {
        self.saved.lock()
    }

    /// Saves the state so that it survives a power cut.
    pub(super) async fn save(&self) -> io::Result<()> {
        let mut slot = self.writer.lock().await;
        let writer = slot.take().ok_or_else(|| io::Error::other("the controller's files are closed"))?;
        let bytes = encode(KIND, &self.state())?;
        let disk = Arc::clone(&self.disk);
        let folder = self.folder.clone();
        offload(&*self.disk, async move {
            let file = disk.open(&folder.join(NEXT), OpenMode::Truncate)?;
            file.write_at(0, &bytes)?;
            file.sync().await?;
            disk.rename(&folder.join(NEXT), &folder.join(STATE))?;
            disk.sync_dir(&folder).await
        })
        .await?;
        *slot = Some(writer);
        Ok(())
    }

    /// Tests whether a save would succeed, with a file of the same size. A failure leaves the voter running.
    pub(super) async fn test(&self) -> io::Result<()> {
        let bytes = encode(KIND, &self.state())?;
        let disk = Arc::clone(&self.disk);
        let path = self.folder.join(TEST);
        offload(&*self.disk, async move {
            let file = disk.open(&path, OpenMode::Truncate)?;
            let written = async { file.write_at(0, &bytes).map(|()| file.sync())?.await }.await;
            written.and(disk.remove_file(&path))
        })
        .await
    }

    /// Waits for a save that is under way, and refuses later ones.
    pub(super) async fn close(&self) {
        self.writer.lock().await.take();
    }

    /// Closes the state file and moves it aside, so that the next [`Files::open`] finds none.
    pub(super) async fn discard(&self) -> io::Result<()> {
        let _writer = self.writer.lock().await.take();
        self.disk.rename(&self.folder.join(STATE), &self.folder.join(DISCARDED))
    }
}

/// The controller's folder in a NameServer's data directory.
pub(crate) fn folder_in(data: &Path) -> PathBuf {
    data.join("controller")
}

/// Whether a controller has run in this data directory, and its state is still there.
#[cfg(feature = "operations")]
pub(crate) fn has_state(disk: &dyn Disk, data: &Path) -> bool {
    disk.exists(&folder_in(data).join(STATE))
}

/// The replica groups as the stopped controller in this data directory knew them, or as it did before a recovery. None
/// if that cannot be read.
#[cfg(feature = "operations")]
pub(crate) fn former_groups(disk: &dyn Disk, data: &Path, is_set_aside: bool) -> crate::controller::Groups {
    let read = || {
        let path = folder_in(data).join(if is_set_aside { DISCARDED } else { STATE });
        let json = snapshot::decode::<String>(KIND, &disk.read_to_end(&path, CONTENT_LEN_MAX).ok()?).ok()?;
        serde_json::from_str::<Saved>(&json).ok()
    };
    let Saved { snapshot, records, .. } = read().unwrap_or_default();
    let applied = snapshot.as_ref().and_then(|image| image.applied);
    let mut groups = snapshot.map(|image| image.groups).unwrap_or_default();
    for record in records.iter().filter(|record| Some(record.place) > applied) {
        if let super::formats::Content::Change(change) = &record.content {
            // The controllers have refused that change too.
            let _ = groups.apply(change, &crate::env::Canaries::default());
        }
    }
    groups
}

/// Moves the state of the stopped controller in this data directory aside, so that it starts empty.
#[cfg(feature = "operations")]
pub(crate) async fn set_state_aside(disk: &dyn Disk, data: &Path) -> io::Result<()> {
    let folder = folder_in(data);
    // The state of a start that got nowhere must not replace the one that has the retirements.
    let is_blank = former_groups(disk, data, false).iter().next().is_none();
    if has_state(disk, data) && is_blank && disk.exists(&folder.join(DISCARDED)) {
        disk.remove_file(&folder.join(STATE))?;
    } else if has_state(disk, data) {
        disk.rename(&folder.join(STATE), &folder.join(DISCARDED))?;
    }
    // An earlier attempt may have renamed the file, and not synced that.
    if disk.exists(&folder) {
        disk.sync_dir(&folder).await?;
    }
    Ok(())
}

fn encode(kind: Kind, saved: &Saved) -> io::Result<Vec<u8>> {
    snapshot::encode(kind, &serde_json::to_string(saved)?).map_err(io::Error::other)
}

fn load(disk: &dyn Disk, folder: &Path) -> io::Result<Option<Saved>> {
    let path = folder.join(STATE);
    let bytes = match disk.read_to_end(&path, CONTENT_LEN_MAX) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        bytes => bytes?,
    };
    // Decode with the file's own version, so that the checksum distinguishes a newer format from a corrupt version
    // field.
    let version = bytes.get(8..).and_then(<[u8]>::first_chunk).map_or(0, |version| u32::from_be_bytes(*version));
    match snapshot::decode::<String>(Kind { version, ..KIND }, &bytes) {
        Err(corruption @ (SnapshotError::Length | SnapshotError::Kind | SnapshotError::Checksum)) => {
            tracing::warn!(path = %path.display(), "the file is corrupt ({corruption}); this controller rejoins with a new id");
            disk.rename(&path, &folder.join(DISCARDED)).map(|()| None)
        }
        intact => {
            let saved = intact.ok().filter(|_| version == KIND.version);
            let saved = saved.and_then(|json| serde_json::from_str::<Saved>(&json).ok());
            saved.filter(|saved| is_sequence(saved.purged, &saved.records)).map(Some).ok_or_else(|| {
                let reason =
                    "another version of metaq wrote it: run that version, or remove the folder to rejoin empty";
                io::Error::new(io::ErrorKind::Unsupported, reason)
            })
        }
    }
}

#[cfg(all(test, feature = "client"))]
#[path = "files_tests.rs"]
mod tests;
