//! `config/member.json`: who this store is in its group.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{bail, Context, Result};
use serde::{Deserialize, Serialize};

use crate::actors::state::Saved;
use crate::env::Env;
use crate::proto::body::config_files::ConfigFile;

/// The layout of the file that this release writes.
const FORMAT: u32 = 1;

/// The file's content.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MemberRecord {
    format: u32,
    /// Drawn when the file is made.
    pub store: u64,
    pub stage: Stage,
    /// The group's id and the member's, once a start was committed.
    pub group: Option<u64>,
    pub id: Option<u64>,
    /// The group's version and members when they last changed. They matter if the controllers lose their files.
    pub version: u64,
    pub members: BTreeSet<u64>,
    /// Where the log began. If it begins later at a start, the disk has lost a segment.
    pub oldest: u64,
    /// The last start that ended in a clean stop.
    pub clean: Option<CleanStop>,
}

/// How far the store is on its way into failover, or out of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Stage {
    /// It ran without failover, and keeps that role until its group is adopted.
    MovingIn,
    /// The controllers decide its role.
    #[default]
    Member,
    /// Its group went back to promotion by hand, and it was the master then.
    ReleasedMaster,
    /// The same for a slave.
    ReleasedSlave,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CleanStop {
    pub start: u64,
    /// Where the log ended.
    pub end: u64,
}

impl ConfigFile for MemberRecord {
    const NAME: &'static str = "member.json";
}

impl MemberRecord {
    pub(crate) fn is_released(&self) -> bool {
        matches!(self.stage, Stage::ReleasedMaster | Stage::ReleasedSlave)
    }
}

/// The file of one store.
pub(crate) struct MemberFile {
    saved: Saved,
    record: MemberRecord,
}

impl MemberFile {
    /// The file of the store at `root`, if it has one.
    pub(crate) fn read(env: &Env, root: &Path) -> Result<Option<MemberFile>> {
        if !files(root).iter().any(|path| env.disk.exists(path)) {
            return Ok(None);
        }
        let (saved, record) = Saved::open::<MemberRecord>(env, root)?;
        if record.format > FORMAT {
            bail!("{} is from a later release of metaq", saved.path().display());
        }
        Ok((record.format > 0).then_some(MemberFile { saved, record }))
    }

    /// Makes the file of a store that has none.
    pub(crate) async fn create(env: &Env, root: &Path, stage: Stage) -> Result<MemberFile> {
        let (saved, record) = Saved::open::<MemberRecord>(env, root)?;
        let (mut file, store) = (MemberFile { saved, record }, env.rng.next_u64() >> 11);
        let new = MemberRecord { format: FORMAT, store, stage, ..MemberRecord::default() };
        file.change(|record| *record = new).await.map_err(anyhow::Error::msg)?;
        Ok(file)
    }

    /// The store runs without failover from now on.
    pub(crate) async fn remove(env: &Env, root: &Path) -> Result<()> {
        for path in files(root).iter().rev().filter(|path| env.disk.exists(path)) {
            env.disk.remove_file(path).with_context(|| format!("cannot remove {}", path.display()))?;
            env.disk.sync_dir(&root.join("config")).await?;
        }
        Ok(())
    }

    pub(crate) fn record(&self) -> &MemberRecord {
        &self.record
    }

    /// Saves the record with this change, if it is one. After an error the record is as before.
    pub(crate) async fn change(&mut self, change: impl FnOnce(&mut MemberRecord)) -> Result<(), String> {
        let mut changed = self.record.clone();
        change(&mut changed);
        if changed != self.record {
            self.saved.save(&changed).await?;
            self.record = changed;
        }
        Ok(())
    }
}

/// The file and its backup.
fn files(root: &Path) -> [std::path::PathBuf; 2] {
    ["", ".bak"].map(|suffix| root.join("config").join(format!("{}{suffix}", MemberRecord::NAME)))
}
