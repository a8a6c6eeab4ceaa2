//! The file `lite/table`: the state of all lite topics as of one log position, and the list of the index files (runs)
//! below that position. It is a sequence of [`snapshot`]s.

use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::run::Run;
use super::table::SavedIncarnation;
use super::{Lite, PIECE};
use crate::env::{Disk, OpenMode};
use crate::files::snapshot::{self, Kind};

const KIND: Kind = Kind { magic: *b"metaqLTT", version: 1 };
/// The size of the read buffer, which exceeds that of any encoded [`Part`].
const READ_BYTES: usize = 1 << 20;

#[derive(Serialize, Deserialize)]
pub(super) enum Part {
    Runs(Vec<Run>),
    Incarnations(Vec<SavedIncarnation>),
    /// The file's last part, with the log position as of which the table was saved.
    At {
        position: u64,
    },
}

pub(super) fn path(folder: &Path) -> PathBuf {
    folder.join("table")
}

/// Atomically replaces the table's file. No index file may be written meanwhile.
pub(super) async fn save(disk: &dyn Disk, folder: &Path, lite: &Lite) -> io::Result<()> {
    let new = folder.join("table.tmp");
    remove(disk, &new)?;
    let file = disk.open(&new, OpenMode::CreateNew)?;
    let mut len = 0;
    let mut write = |part: Part| {
        let bytes = snapshot::encode(KIND, &part).map_err(io::Error::other)?;
        len += bytes.len() as u64;
        file.write_at(len - bytes.len() as u64, &bytes)
    };
    let runs = Vec::from_iter(lite.table().runs.values().copied());
    runs.chunks(PIECE).try_for_each(|runs| write(Part::Runs(runs.to_vec())))?;
    let mut next = Some(0);
    while let Some(from) = next {
        let incarnations;
        (incarnations, next) = lite.table().piece_to_save(from, PIECE);
        write(Part::Incarnations(incarnations))?;
    }
    let position = lite.table().sealed_to;
    write(Part::At { position })?;
    file.sync().await?;
    // The names of the index files must be durable before the table that lists them.
    disk.sync_dir(folder).await?;
    disk.rename(&new, &path(folder))?;
    disk.sync_dir(folder).await
}

/// Calls `take` with each part of the table's file, and returns the log position as of which it was saved. After an
/// error, the caller must discard the parts.
pub(super) fn read(disk: &dyn Disk, folder: &Path, mut take: impl FnMut(Part)) -> io::Result<u64> {
    let file = disk.open(&path(folder), OpenMode::Read)?;
    let mut buffer = vec![0; READ_BYTES];
    let mut at = 0;
    loop {
        let read = file.read_at(at, &mut buffer)?;
        let mut rest = &buffer[..read];
        while let Some((bytes, behind)) = snapshot::length(rest).and_then(|len| rest.split_at_checked(len)) {
            match snapshot::decode(KIND, bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))? {
                Part::At { position } => return Ok(position),
                part => take(part),
            }
            rest = behind;
        }
        if rest.len() == read {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it is incomplete"));
        }
        at += (read - rest.len()) as u64;
    }
}

/// Removes a file. A missing file is no error.
pub(super) fn remove(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    match disk.remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
