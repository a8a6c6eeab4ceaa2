//! The part of `metaq store recover` that gives a standby's folder the layout of a node's.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::folder::{Folder, file_name, move_entries, move_path};
use crate::config::group_layout::{self, GROUPS_MAX};
use crate::controller::Groups;
use crate::env::{Env, FileLock};
use crate::files::config_file::sync_names;
use crate::ha::standby::known::KnownCluster;
use crate::store::paths;

/// The subfolder of a data directory for stores whose broker names do not follow the naming of `metaq up --groups`.
pub(crate) const OTHER_BROKERS: &str = "brokers";

pub(crate) struct TakeOver {
    env: Env,
    data: PathBuf,
    folder: Folder,
    known: KnownCluster,
    _lock: Box<dyn FileLock>,
}

/// A replica group that the standby knows of.
pub(crate) struct StandbyStore {
    pub name: String,
    /// Where the node will have its store.
    pub place: PathBuf,
    /// Where the store's tables and its log are now. An interrupted take-over may have moved only one of them.
    pub root: PathBuf,
    pub log: PathBuf,
    /// Whether the standby's copy has ever caught up with the master.
    pub is_whole: bool,
}

impl TakeOver {
    /// Locks and reads the standby's folder in `data`, without changing it. `None` if there is none.
    pub(crate) fn open(env: &Env, data: &Path) -> Result<Option<TakeOver>> {
        let folder = Folder::in_data(&env.disk, data);
        if !folder.exists() {
            return Ok(None);
        }
        Ok(Some(TakeOver {
            env: env.clone(),
            data: data.to_owned(),
            _lock: folder.lock()?,
            known: folder.read()?,
            folder,
        }))
    }

    pub(crate) fn stores(&self) -> Vec<StandbyStore> {
        let mut stores = Vec::new();
        for (name, known) in &self.known.groups {
            let place = self.place_of(name);
            let source = self.folder.best_store(name);
            let folder_with = |part: &str| {
                let unmoved = source.clone().filter(|source| self.env.disk.exists(&source.join(part)));
                unmoved.unwrap_or_else(|| place.clone())
            };
            let root = folder_with("config");
            let log = folder_with("commitlog").join("commitlog");
            stores.push(StandbyStore {
                name: name.clone(),
                place,
                root,
                log,
                is_whole: known.completeness.whole_at.is_some(),
            });
        }
        stores
    }

    fn place_of(&self, name: &str) -> PathBuf {
        match (1..=GROUPS_MAX).find(|number| group_layout::name(&self.known.first_name, *number) == name) {
            Some(1) => self.data.clone(),
            Some(number) => group_layout::folder(&self.data, number),
            None => self.data.join(OTHER_BROKERS).join(file_name(name)),
        }
    }

    /// Moves each store to the folder in which the node will have it. This is safe to repeat after an interruption.
    pub(crate) async fn move_stores(&self) -> Result<()> {
        let disk = &*self.env.disk;
        for name in self.known.groups.keys() {
            self.folder.finish_replacing(name).await?;
            // Create the folder even without a store: otherwise a retired broker name would start anew.
            let place = self.place_of(name);
            disk.create_dir_all(&place)?;
            sync_names(disk, &place).await?;
            move_entries(disk, &self.folder.store(name), &place).await?;
        }
        Ok(())
    }

    /// Ends the take-over by renaming the standby's folder. Without that folder, the data directory starts as an
    /// ordinary node.
    pub(crate) async fn finish(&self) -> Result<()> {
        let former = Folder::after_take_over(&self.env.disk, &self.data);
        Ok(move_path(&*self.env.disk, self.folder.root(), former.root()).await?)
    }
}

/// The replica groups that a standby in `data` knows, or knew until its take-over. None if that cannot be read.
pub(crate) fn groups_of_standby(env: &Env, data: &Path) -> Groups {
    let folders = [Folder::in_data(&env.disk, data), Folder::after_take_over(&env.disk, data)];
    let known = folders.iter().find(|folder| folder.exists()).and_then(|folder| folder.read().ok());
    known.unwrap_or_default().groups.into_iter().map(|(name, known)| (name, known.group)).collect()
}

/// Fails if `data` is a standby's folder. A node would not find the stores there, and would begin an empty cluster.
pub(crate) fn refuse_standby_folder(env: &Env, data: &Path) -> Result<()> {
    anyhow::ensure!(
        !Folder::in_data(&env.disk, data).exists(),
        "{0} is a standby's folder: start it with --standby, or take over with `metaq store recover {0}`",
        data.display()
    );
    Ok(())
}

/// Fails if `data` is a node's folder. A standby would leave the node's stores unused, and a later take-over would find
/// their folders occupied.
pub(super) fn refuse_node_folder(env: &Env, data: &Path) -> Result<()> {
    let former = Folder::after_take_over(&env.disk, data);
    let node_paths = [paths::config_dir(data), data.join("commitlog"), former.root().to_owned()];
    let further = (2..=GROUPS_MAX).map(|number| group_layout::folder(data, number));
    anyhow::ensure!(
        !node_paths.into_iter().chain(further).any(|path| env.disk.exists(&path)),
        "{} is a node's folder: start it without --standby, or keep it under another name and start the standby on an \
         empty one",
        data.display()
    );
    Ok(())
}
