//! `metaq store recover`: makes each store in a stopped node's folder the founder of a new replica group, and has the
//! node's controller begin a new cluster. No log or table changes.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::{bail, ensure, Context, Result};

use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::controller;
use crate::env::{Env, FileLock, Millis, OpenMode};
use crate::store::check::last_record;
use crate::store::config_file::sync_names;
use crate::store::paths;

/// One store of a node.
#[derive(Clone, Debug)]
pub struct FoundStore {
    /// Its folder.
    pub root: PathBuf,
    /// When its last record was stored; `None` if its log is empty.
    pub last_stored: Option<Millis>,
    /// Where its log ends.
    pub log_end: u64,
}

/// A stopped node's folder. No server can start on it while this exists.
pub struct Recovery {
    env: Env,
    data: PathBuf,
    /// The stores that will be recovered.
    pub stores: Vec<FoundStore>,
    _locks: Vec<Box<dyn FileLock>>,
}

impl Recovery {
    /// Reads the node in `data`, and changes nothing. `stores` are the folders that may hold a store, each with that of
    /// its log.
    ///
    /// # Errors
    /// If a server runs there, or there is nothing to recover.
    pub fn plan(env: &Env, data: &Path, stores: Vec<(PathBuf, PathBuf)>) -> Result<Recovery> {
        let shown = data.display();
        let mut found = Vec::new();
        let mut locks = Vec::new();
        for (root, log) in stores.into_iter().filter(|(root, _)| env.disk.exists(&paths::config_dir(root))) {
            super::opening::refuse_unfinished_restore(env, &root)?;
            ensure!(env.disk.exists(&log), "the log of {} is not in {}", root.display(), log.display());
            locks.extend(lock(env, &root)?);
            MemberFile::read(env, &root)?;
            let (log_end, last_stored) =
                last_record(&env.disk, &log).with_context(|| format!("cannot read {}", log.display()))?;
            found.push(FoundStore { root, last_stored, log_end });
        }
        ensure!(!found.is_empty(), "there is no store in {shown}: name the folder that the node has as --data");
        Ok(Recovery { env: env.clone(), data: data.to_owned(), stores: found, _locks: locks })
    }

    /// Carries the plan out. After an interruption no server starts on the folder until this has run again.
    ///
    /// # Errors
    /// Those of the disk.
    pub async fn apply(self, serves_alone: bool) -> Result<()> {
        let Recovery { env, data, stores, .. } = &self;
        let disk = &env.disk;
        let marker = data.join(paths::RECOVERING);
        disk.open(&marker, OpenMode::Truncate)?.sync().await?;
        disk.sync_dir(data).await?;
        controller::set_state_aside(&**disk, data).await?;
        for store in stores {
            MemberFile::recover(env, &store.root, serves_alone).await?;
            sync_names(&**disk, &paths::config_dir(&store.root)).await?;
        }
        disk.remove_file(&marker)?;
        Ok(disk.sync_dir(data).await?)
    }
}

fn lock(env: &Env, root: &Path) -> Result<Option<Box<dyn FileLock>>> {
    let path = root.join("lock");
    if !env.disk.exists(&path) {
        return Ok(None);
    }
    match env.disk.lock(&path) {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            bail!("a broker is running on {}: stop it first", root.display())
        }
        locked => locked.map(Some).with_context(|| format!("cannot lock {}", path.display())),
    }
}
