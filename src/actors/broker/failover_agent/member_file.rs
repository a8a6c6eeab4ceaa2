//! `config/member.json`, which holds a [`MemberRecord`].

use std::path::Path;

use anyhow::{Context, Result, bail};

use crate::actors::state::Saved;
use crate::env::Env;
use crate::ha::member::record::{FORMAT, MemberRecord, Stage};
use crate::proto::body::config_files::ConfigFile;
#[cfg(feature = "operations")]
use crate::proto::controller::{FORMER_GROUPS_MAX, Recovery};

/// A store's `config/member.json`, with the record last saved in it.
pub(crate) struct MemberFile {
    saved: Saved,
    record: MemberRecord,
}

impl MemberFile {
    /// Reads the member file of the store at `root`, if the store has one.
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

    /// Creates the member file of a store that has none.
    pub(crate) async fn create(env: &Env, root: &Path, stage: Stage) -> Result<MemberFile> {
        let (saved, record) = Saved::open::<MemberRecord>(env, root)?;
        let mut file = MemberFile { saved, record };
        let store = env.rng.next_u64() >> 11;
        let new = MemberRecord { format: FORMAT, store, stage, ..MemberRecord::default() };
        file.change(|record| *record = new).await.map_err(anyhow::Error::msg)?;
        Ok(file)
    }

    /// Makes the store at `root` the founder of a new replica group, under a new identity.
    #[cfg(feature = "operations")]
    pub(crate) async fn recover(env: &Env, root: &Path, serves_alone: bool) -> Result<()> {
        let (mut saved, old) = Saved::open::<MemberRecord>(env, root)?;
        let earlier = old.recovery.map_or(old.former_groups, |recovery| recovery.former_groups);
        let former_groups = old.group.into_iter().chain(earlier).take(FORMER_GROUPS_MAX).collect();
        let recovery = Recovery { former_groups, serves_alone, time: Some(env.clock.now()) };
        saved.save(&MemberRecord::of_founder(env.rng.next_u64() >> 11, recovery)).await.map_err(anyhow::Error::msg)
    }

    /// Deletes the member file, so that the store runs without automatic failover.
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

    /// Applies `change` and saves the record if it differs. After an error the record is unchanged.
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

/// The paths of the member file and its backup.
fn files(root: &Path) -> [std::path::PathBuf; 2] {
    ["", ".bak"].map(|suffix| root.join("config").join(format!("{}{suffix}", MemberRecord::NAME)))
}
