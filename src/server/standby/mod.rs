//! `metaq up --standby`: runs a learner, a replica that is never elected, for every replica group of a cluster.
//! docs/internals/replication.md is the guide.

mod copy;
mod failed;
mod folder;
mod kv;
mod links;
mod saving;
pub(super) mod take_over;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use self::copy::{Copy, Site, shortened};
use self::failed::FailedCopies;
use self::folder::Folder;
use self::links::Links;
use self::saving::Saving;
use super::opening::refuse_unfinished_recovery;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::actors::security::{self, Security};
use crate::config::broker::BrokerSettings;
use crate::config::nameserver::NameServerSettings;
use crate::env::{Env, FileLock, spawn};
use crate::ha::standby::known::{KnownCluster, KnownGroup, Misfit};
use crate::proto::controller::Group;
use crate::proto::standby::{Completeness, CopyReport, STANDBY_IDS_FROM, check_name};

/// How often [`Standby::step`] is to be called.
const STEP_EVERY: Duration = Duration::from_millis(100);

/// Gives the settings of the broker with this name and store folder.
pub type SettingsOf = Box<dyn Fn(&str, &Path) -> Result<BrokerSettings> + Send + Sync>;

/// What a standby starts from.
pub struct StandbySetup {
    /// The standby's name in the cluster.
    pub name: String,
    /// The standby's data directory.
    pub data: PathBuf,
    /// The NameServers of the cluster.
    pub peers: Vec<String>,
    /// The address at which the standby responds to `metaq cluster health`.
    pub address: SocketAddr,
    /// The settings of the NameServer that listens on `address`.
    pub nameserver: NameServerSettings,
    /// The settings of a node's first broker. Their `brokerName` and security settings are used.
    pub settings: BrokerSettings,
    /// Provides the settings of each broker. The standby overrides their names, folders and addresses.
    pub settings_of: SettingsOf,
}

/// Why a standby, or one of its copies, cannot go on.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StandbyFailure {
    /// The standby's folder or settings do not match the cluster.
    #[error("{0}")]
    Refused(String),
    /// A component of the standby has failed.
    #[error("{0}")]
    Internal(String),
}

impl From<anyhow::Error> for StandbyFailure {
    fn from(error: anyhow::Error) -> StandbyFailure {
        StandbyFailure::Refused(format!("{error:#}"))
    }
}

/// A running standby. It needs its owner to call [`Standby::step`].
pub struct Standby {
    site: Site,
    links: Arc<Links>,
    nameserver: NameServerHandle,
    known: KnownCluster,
    /// The new replica groups that wait until the store of a former one with their name is moved away.
    successors: BTreeMap<String, Group>,
    /// The copies that run.
    copies: BTreeMap<String, Copy>,
    failed: FailedCopies,
    saving: Saving,
    _lock: Box<dyn FileLock>,
}

impl Standby {
    /// Opens the folder and the port. The stores follow with the first [`Standby::step`], also if the cluster is out of
    /// reach.
    ///
    /// # Errors
    /// If the folder is a node's or cannot be used, or the address is taken.
    pub async fn start(env: &Env, setup: StandbySetup) -> Result<Standby> {
        let StandbySetup { name, data, peers, address, nameserver, settings, settings_of } = setup;
        check_name(&name).map_err(|why| anyhow!("`{}`: {why}; give one with `--standby NAME`", name.escape_debug()))?;
        refuse_unfinished_recovery(env, &data)?;
        take_over::refuse_node_folder(env, &data)?;
        let folder = Folder::in_data(&env.disk, &data);
        env.disk.create_dir_all(folder.root()).with_context(|| format!("cannot create {}", folder.root().display()))?;
        let _lock = folder.lock()?;
        let saved = folder.read()?;
        folder.empty_trash().await.context("cannot delete a replaced store")?;
        let known = KnownCluster { first_name: settings.config.broker_name.clone(), ..saved.clone() };

        let own_site = security::Site { folder: &data, names: settings.host_names(), member_cas: "" };
        let security = Security::open(env, &settings.security, own_site).await?;
        let id = STANDBY_IDS_FROM + u64::from(crc32fast::hash(name.as_bytes())) % STANDBY_IDS_FROM;
        let links = Links::new(security.env, name);
        let kv_file = data.join(&nameserver.kv_config_path);
        let status_links = Arc::clone(&links);
        let beside = Beside { standby: Some(Arc::new(move || status_links.status())), ..Beside::default() };
        let nameserver = nameserver.without_failover();
        let nameserver = NameServerHandle::start(env, nameserver, &settings.security, address, &data, beside).await?;
        links.add(peers);
        spawn(kv::keep_copying(Arc::clone(&links), kv_file));
        Ok(Standby {
            site: Site { env: env.clone(), folder, id, settings_of },
            links,
            nameserver,
            known,
            successors: BTreeMap::new(),
            copies: BTreeMap::new(),
            failed: FailedCopies::new(&env.clock),
            saving: Saving::new(saved, env.clock.monotonic_ms()),
            _lock,
        })
    }

    /// The standby's NameServer, which reports the standby's status and refuses all other requests.
    pub fn nameserver(&self) -> &NameServerHandle {
        &self.nameserver
    }

    /// Whether the controllers and all masters have responded and accepted this standby.
    pub fn has_begun(&self) -> bool {
        let has_begun = |name: &String| self.copies.get(name).is_some_and(Copy::has_begun);
        self.links.has_leader_responded() && !self.copies.is_empty() && self.wanted().all(has_begun)
    }

    /// Acts on what the controllers have sent, updates the heartbeats, and pauses for a moment. Do not cancel it.
    ///
    /// # Errors
    /// If the standby cannot go on, or none of its copies can. Stop it then.
    pub async fn step(&mut self) -> Result<(), StandbyFailure> {
        self.site.env.clock.sleep(STEP_EVERY).await;
        if let Some(failure) = self.links.refusal().map(StandbyFailure::Refused) {
            return Err(failure);
        }
        self.take_groups()?;
        let synced = self.sync_first_copies().await;
        self.saving.save(&self.site, &self.known, synced).await?;
        for name in Vec::from_iter(self.known.groups.keys().cloned()) {
            if let Err(failure) = self.reconcile_copy(&name).await {
                if let Some(known) = self.known.groups.get_mut(&name) {
                    self.saving.set_back(&name, known);
                }
                self.failed.on_failure(&name, failure);
            }
        }
        self.report();
        self.failure_of_all().map_or(Ok(()), Err)
    }

    /// The names of the replica groups that should have a running copy.
    fn wanted(&self) -> impl Iterator<Item = &String> {
        let is_copied = |name: &String, known: &KnownGroup| match self.successors.get(name) {
            Some(successor) => !successor.retired && !successor.manual,
            None => known.is_copied(),
        };
        self.known.groups.iter().filter(move |(name, known)| is_copied(name, known)).map(|(name, _)| name)
    }

    /// Takes the replica groups that the controllers have sent, and notices the stores that were moved away.
    fn take_groups(&mut self) -> Result<(), StandbyFailure> {
        let has_store = |name: &str| self.site.folder.best_store(name).is_some();
        let taken = self.links.take_groups(|groups| {
            self.successors = self.known.on_groups(groups, has_store)?;
            Ok(())
        });
        taken.map_err(|misfit| self.refusal(&misfit))?;

        let is_gone = |name: &str| !self.copies.contains_key(name) && !has_store(name);
        for (name, group) in self.successors.extract_if(.., |name, _| is_gone(name)) {
            self.known.add(name, group);
        }
        for (name, known) in &mut self.known.groups {
            if known.is_copied() && is_gone(name) {
                known.completeness = Completeness::default();
            }
        }
        Ok(())
    }

    /// Returns the copies that have just become whole on disk, so that a take-over need not wait for a periodic save.
    async fn sync_first_copies(&mut self) -> Vec<(String, Completeness)> {
        let mut synced = Vec::new();
        for (name, copy) in &mut self.copies {
            let is_awaited = !self.saving.is_whole(name) && self.saving.failure().is_none();
            let Some(known) = self.known.groups.get(name).filter(|_| is_awaited) else { continue };
            match copy.sync_first_whole(known).await {
                Ok(completeness) => synced.extend(completeness.map(|it| (name.clone(), it))),
                Err(error) => self.saving.on_failure(error.to_string()),
            }
        }
        synced
    }

    /// Starts or stops the broker that copies the replica group `name`, or passes it the group's new state. After an
    /// error, no broker runs for it.
    async fn reconcile_copy(&mut self, name: &str) -> Result<(), StandbyFailure> {
        let Some(known) = self.known.groups.get_mut(name) else { return Ok(()) };
        let is_copied = known.is_copied() && !self.successors.contains_key(name);
        if let Some(mut copy) = self.copies.remove(name) {
            if let Some(failure) = copy.failure() {
                if let Err(error) = copy.stop().await {
                    tracing::warn!("{error:#}");
                }
                return Err(failure);
            } else if !is_copied {
                tracing::info!(
                    broker = name,
                    "the replica group is retired or has no automatic failover; its copy stays as it is"
                );
                copy.stop().await?;
            } else if copy.has_to_change_stores(&self.site) {
                copy.change_stores(&self.site, known).await?;
            } else {
                copy.follow(&known.group);
                self.copies.insert(name.to_owned(), copy);
                return Ok(());
            }
        }
        if is_copied && self.failed.take_turn(name) {
            self.copies.insert(name.to_owned(), Copy::start(&self.site, name, &known.group).await?);
        }
        Ok(())
    }

    /// Why a replica group has no running copy.
    fn failure_of(&self, name: &str) -> Option<StandbyFailure> {
        if self.successors.contains_key(name) {
            return Some(self.refusal(&Misfit::FoundedAnew(name.to_owned())));
        }
        self.failed.failure(name).cloned()
    }

    /// The first failure, if every copy has one. The process then exits, so that its supervisor notices.
    fn failure_of_all(&self) -> Option<StandbyFailure> {
        let failures: Option<Vec<_>> = self.wanted().map(|name| self.failure_of(name)).collect();
        failures?.into_iter().next()
    }

    /// Records the copies' progress, and passes it to the heartbeats.
    fn report(&mut self) {
        let mut reports = BTreeMap::new();
        for name in Vec::from_iter(self.wanted().cloned()) {
            let trouble = self.failure_of(&name).map(|failure| shortened(&failure.to_string()));
            let Some(known) = self.known.groups.get_mut(&name) else { continue };
            let mut report = match (self.successors.get(&name), self.copies.get(&name)) {
                (Some(successor), _) => CopyReport { group: successor.id, trouble, ..CopyReport::default() },
                (None, Some(copy)) => copy.report(&self.site, known),
                (None, None) => {
                    let KnownGroup { ref group, completeness, end } = *known;
                    CopyReport { group: group.id, end, completeness, trouble, ..CopyReport::default() }
                }
            };
            // A copy counts as whole only once `store recover` would agree.
            if !self.saving.is_whole(&name) && report.completeness.whole_at.take().is_some() {
                let unsaved = |why| shortened(&format!("cannot record that the copy is whole: {why}"));
                report.trouble = report.trouble.or_else(|| self.saving.failure().map(unsaved));
            }
            reports.insert(name, report);
        }
        self.links.report(reports);
    }

    fn refusal(&self, misfit: &Misfit) -> StandbyFailure {
        let folder = &self.site.folder;
        let advice = format!("keep {} under another name, and start the standby again", folder.root().display());
        StandbyFailure::Refused(match misfit {
            Misfit::OtherCluster => {
                format!(
                    "this folder has the copy of another cluster: check --peers and --data. To copy this cluster, {advice}"
                )
            }
            Misfit::Recovered => {
                format!(
                    "this copy is from before the recovery of its cluster, and may have messages that the cluster lacks: {advice}"
                )
            }
            Misfit::FoundedAnew(name) => format!(
                "the cluster has a new replica group {name}, and this is the copy of the former one: move {} away",
                folder.store(name).display()
            ),
        })
    }

    /// Closes the stores and the port.
    ///
    /// # Errors
    /// If something could not be saved. The next start recovers it.
    pub async fn stop(mut self) -> Result<()> {
        self.links.stop();
        let mut stopped = Ok(());
        for (name, copy) in self.copies {
            let Some(known) = self.known.groups.get_mut(&name) else { continue };
            copy.report(&self.site, known);
            let closed = copy.stop().await;
            if closed.is_err() {
                self.saving.set_back(&name, known);
            }
            stopped = stopped.and(closed);
        }
        self.nameserver.stop().await;
        let saved = self.site.folder.save(&self.known).await;
        stopped?;
        Ok(saved?)
    }
}
