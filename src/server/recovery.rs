//! `metaq store recover`: starts a new cluster from a stopped node's data directory. Each store becomes the first
//! member of a new replica group, and the node's controller starts anew. Commit logs and metadata tables do not change.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};

use super::standby::take_over::{OTHER_BROKERS, StandbyStore, TakeOver, groups_of_standby};
use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::controller;
use crate::controller::Groups;
use crate::env::{Env, FileLock, Millis, OpenMode};
use crate::files::config_file::sync_names;
use crate::ha::member::record::MemberRecord;
use crate::store::check::{Extent, extent};
use crate::store::paths;

const STALE_LOG_MS: u64 = 86_400_000;
/// Commit log segments end at multiples of this number of bytes.
const SEGMENT_UNIT: u64 = 1_024;

/// One store of a node.
#[derive(Clone, Debug)]
pub struct FoundStore {
    /// The store's folder.
    pub root: PathBuf,
    /// The store's broker name, if the node's controller knew it.
    pub broker: Option<String>,
    /// When the last record was stored; `None` if the log is empty.
    pub last_stored: Option<Millis>,
    /// The end position of the commit log.
    pub log_end: u64,
}

/// The plan to recover a stopped node's data directory. The plan holds the stores' locks, so no server can start on
/// the directory while the plan exists.
pub struct Recovery {
    env: Env,
    data: PathBuf,
    /// The stores that will be recovered. Those of retired replica groups stay as they are.
    pub stores: Vec<FoundStore>,
    /// Descriptions of the data that the folder lacks, and that a cluster recovered from it loses.
    pub gaps: Vec<String>,
    /// Other warnings for the operator.
    pub warnings: Vec<String>,
    locks: Vec<Box<dyn FileLock>>,
    take_over: Option<TakeOver>,
    /// Whether any store has messages, or was a member of a replica group.
    has_past: bool,
}

impl Recovery {
    /// Inspects the node in `data` without changing it. `stores` are the folders that may hold a store, each with the
    /// folder of its log.
    ///
    /// # Errors
    /// If a server runs on `data`, or there is nothing to recover.
    pub fn plan(env: &Env, data: &Path, stores: Vec<(PathBuf, PathBuf)>) -> Result<Recovery> {
        let mut former = controller::former_groups(&*env.disk, data, false);
        if former.iter().next().is_none() {
            former = groups_set_aside(env, data);
        }
        let mut recovery = Recovery {
            env: env.clone(),
            data: data.to_owned(),
            stores: Vec::new(),
            gaps: Vec::new(),
            warnings: Vec::new(),
            locks: Vec::new(),
            take_over: TakeOver::open(env, data)?,
            has_past: false,
        };
        match recovery.take_over.as_ref().map(TakeOver::stores) {
            Some(standby_stores) => {
                for StandbyStore { name, place, root, log, is_whole } in standby_stores {
                    if recovery.add_store(&former, place, &root, &log)? && !is_whole {
                        recovery.gaps.push(format!("the standby is not known to have caught up with {name}"));
                    }
                }
            }
            None => {
                for (root, log) in stores.into_iter().chain(other_brokers(env, data)) {
                    recovery.add_store(&former, root.clone(), &root, &log)?;
                }
            }
        }
        let shown = data.display();
        ensure!(
            !recovery.stores.is_empty(),
            "there is no store in {shown}: name the folder that the node has as --data"
        );
        ensure!(
            recovery.has_past,
            "{shown} has no message, and was never a member of a replica group: recover the surviving node"
        );
        let is_found = |name: &str| recovery.stores.iter().any(|store| store.broker.as_deref() == Some(name));
        let absent =
            Vec::from_iter(former.all_managed().map(|(name, _)| name).filter(|name| !is_found(name))).join(", ");
        if !absent.is_empty() {
            recovery.gaps.push(format!(
                "the cluster also had {absent}, of which {shown} has no store. Empty nodes would begin that anew"
            ));
        }
        Ok(recovery)
    }

    /// Adds to the plan the store with its tables in `root` and its commit log in `log`. `place` is the store's folder
    /// after the recovery. Returns `false` if there is no store, or its replica group is retired.
    fn add_store(&mut self, former: &Groups, place: PathBuf, root: &Path, log: &Path) -> Result<bool> {
        let env = &self.env;
        crate::store::format::check(&*env.disk, root)?;
        super::opening::refuse_unfinished_restore(env, root)?;
        let has_config = env.disk.exists(&paths::config_dir(root));
        let has_log = env.disk.exists(log);
        if !has_config && !has_log {
            return Ok(false);
        }
        ensure!(has_config, "{} lacks the folder config: copy the store again", root.display());
        ensure!(has_log, "the log of {} is not in {}", root.display(), log.display());
        self.locks.extend(lock(env, root)?);
        let record = MemberFile::read(env, root)?.map(|file| file.record().clone()).unwrap_or_default();
        let latest = record.group.or(record.recovery.as_ref().and_then(|it| it.former_groups.first().copied()));
        let known = former.iter().find(|(_, group)| Some(group.id) == latest);
        if known.is_some_and(|(_, group)| group.retired) {
            return Ok(false);
        }
        let log = extent(&env.disk, log).with_context(|| format!("cannot read {}", log.display()))?;
        self.has_past |= latest.is_some() || log.last_stored.is_some();
        self.warn_of_log(root, &record, &log);
        let broker = known.map(|(name, _)| name.to_owned());
        self.stores.push(FoundStore { root: place, broker, last_stored: log.last_stored, log_end: log.end });
        Ok(true)
    }

    /// Whether this recovery is a take-over: the data directory belongs to a standby (`metaq up --standby`), and its
    /// copies become the stores of a normal node.
    pub fn is_take_over(&self) -> bool {
        self.take_over.is_some()
    }

    fn warn_of_log(&mut self, root: &Path, record: &MemberRecord, log: &Extent) {
        let shown = root.display();
        // A log can end with the marker that fills its last segment, which is no record.
        let is_truncated =
            record.clean.is_some_and(|clean| log.end < clean.end && !clean.end.is_multiple_of(SEGMENT_UNIT));
        if is_truncated || !log.is_contiguous {
            self.gaps.push(format!(
                "the log of {shown} lacks a part. Copy it again, or see what is left with `metaq store check`"
            ));
        }
        if log.last_stored.is_some_and(|stored| self.env.clock.now().since(stored) > STALE_LOG_MS) {
            self.warnings.push(format!(
                "the log of {shown} is more than a day old, and its retention has run on. To keep its messages, raise \
                 fileReservedTime"
            ));
        }
    }

    /// Carries out the plan. After an interruption, no server starts on the folder until this has run again.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub async fn apply(self, serves_alone: bool) -> Result<()> {
        let Recovery { env, data, stores, take_over, .. } = &self;
        let disk = &env.disk;
        let marker = data.join(paths::RECOVERING);
        disk.open(&marker, OpenMode::Truncate)?.sync().await?;
        disk.sync_dir(data).await?;
        controller::set_state_aside(&**disk, data).await?;
        if let Some(take_over) = take_over {
            take_over.move_stores().await?;
        }
        for store in stores {
            MemberFile::recover(env, &store.root, serves_alone).await?;
            sync_names(&**disk, &paths::config_dir(&store.root)).await?;
        }
        if let Some(take_over) = take_over {
            take_over.finish().await?;
        }
        disk.remove_file(&marker)?;
        Ok(disk.sync_dir(data).await?)
    }
}

/// The replica groups as they were before a recovery, from the state of the node's controller, or else of its former
/// standby.
pub(super) fn groups_set_aside(env: &Env, data: &Path) -> Groups {
    let from_controller = controller::former_groups(&*env.disk, data, true);
    if from_controller.iter().next().is_some() { from_controller } else { groups_of_standby(env, data) }
}

/// The stores that a standby's take-over has moved to `brokers/`, each with its commit log folder. `metaq broker` has
/// to run these, because `metaq up` does not.
fn other_brokers(env: &Env, data: &Path) -> impl Iterator<Item = (PathBuf, PathBuf)> {
    let folder = data.join(OTHER_BROKERS);
    let entries = env.disk.read_dir(&folder).unwrap_or_default();
    entries.into_iter().map(move |entry| folder.join(entry.name)).map(|root| (root.clone(), root.join("commitlog")))
}

fn lock(env: &Env, root: &Path) -> Result<Option<Box<dyn FileLock>>> {
    let path = paths::lock(root);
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
