//! `metaq up --standby`: runs a learner, a replica that is never elected, for every replica group of a cluster.
//! docs/internals/standby.md is the guide.

mod copy;
mod folder;
mod kv;
mod links;
pub(super) mod take_over;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use self::copy::{Copy, Site};
use self::folder::Folder;
use self::links::Links;
use super::opening::refuse_unfinished_recovery;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::actors::security::{self, Security};
use crate::config::broker::BrokerSettings;
use crate::config::controller::ControllerConfig;
use crate::config::nameserver::NameServerSettings;
use crate::env::{Env, FileLock, Millis, spawn};
use crate::ha::standby::known::{KnownCluster, Misfit};
use crate::proto::standby::{STANDBY_IDS_FROM, check_name};
use crate::store::Trouble;

/// How often [`Standby::step`] is to be called.
const STEP_EVERY: Duration = Duration::from_millis(100);
/// How often the standby saves how far each copy has caught up, in ms. The copies' logs and offsets reach the disk
/// within that time.
const SAVE_EVERY_MS: u64 = 10_000;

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

/// Why a standby cannot go on.
#[derive(Debug, thiserror::Error)]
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
    copies: BTreeMap<String, Copy>,
    /// The content of `groups.json`.
    saved: KnownCluster,
    /// The state at the last periodic save, and its time. It is saved one period later, when the stores have that data
    /// on disk.
    pending_save: (KnownCluster, Millis),
    saving: Trouble,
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
        let no_controller = ControllerConfig::default();
        let nameserver =
            NameServerHandle::start_beside(env, nameserver, &settings.security, &no_controller, address, &data, beside)
                .await?;
        links.add(peers);
        spawn(kv::keep_copying(Arc::clone(&links), kv_file));
        Ok(Standby {
            site: Site { env: env.clone(), folder, id, settings_of },
            links,
            nameserver,
            pending_save: (known.clone(), env.clock.monotonic_ms()),
            known,
            saved,
            copies: BTreeMap::new(),
            saving: Trouble::default(),
            _lock,
        })
    }

    /// The standby's NameServer, which reports the standby's status and refuses all other requests.
    pub fn nameserver(&self) -> &NameServerHandle {
        &self.nameserver
    }

    /// Whether the controllers and all masters have responded and accepted this standby.
    pub fn has_begun(&self) -> bool {
        self.links.has_leader_responded() && !self.copies.is_empty() && self.copies.values().all(Copy::has_begun)
    }

    /// Acts on what the controllers have sent, updates the heartbeats, and pauses for a moment. Do not cancel it.
    ///
    /// # Errors
    /// If the standby cannot go on. Stop it then.
    pub async fn step(&mut self) -> Result<(), StandbyFailure> {
        self.site.env.clock.sleep(STEP_EVERY).await;
        if let Some(failure) = self.links.refusal().map(StandbyFailure::Refused) {
            return Err(failure);
        }
        let has_store = |name: &str| self.site.folder.best_store(name).is_some();
        let taken = self.links.take_groups(|groups| self.known.on_groups(groups, has_store));
        taken.map_err(|misfit| self.refusal(&misfit))?;
        self.save().await?;
        for name in Vec::from_iter(self.known.groups.keys().cloned()) {
            self.reconcile_copy(&name).await?;
        }
        let mut reports = BTreeMap::new();
        for (name, known) in &mut self.known.groups {
            if let Some(copy) = self.copies.get(name) {
                reports.insert(name.clone(), copy.report(&self.site, known));
            }
        }
        self.links.report(reports);
        Ok(())
    }

    /// Starts or stops the broker that copies the replica group `name`, or passes it the group's new state.
    async fn reconcile_copy(&mut self, name: &str) -> Result<(), StandbyFailure> {
        let Some(known) = self.known.groups.get_mut(name) else { return Ok(()) };
        if let Some(failure) = self.copies.get(name).and_then(Copy::failure) {
            return Err(failure);
        }
        match self.copies.remove(name) {
            Some(copy) if !known.is_copied() => {
                tracing::info!(
                    broker = name,
                    "the replica group is retired or has no automatic failover; its copy stays as it is"
                );
                copy.stop().await?;
            }
            Some(copy) if copy.has_to_change_stores(&self.site) => copy.change_stores(&self.site, known).await?,
            Some(mut copy) => {
                copy.follow(&known.group);
                self.copies.insert(name.to_owned(), copy);
                return Ok(());
            }
            None => {}
        }
        if known.is_copied() {
            if self.site.folder.best_store(name).is_none() {
                known.completeness = Default::default();
            }
            self.copies.insert(name.to_owned(), Copy::start(&self.site, name, &known.group).await?);
        }
        Ok(())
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
                "the cluster has a new replica group {name}, and this is the copy of the former one: move {} away, and start \
                 the standby again",
                folder.store(name).display()
            ),
        })
    }

    /// Saves a changed set of groups at once, and their progress periodically.
    async fn save(&mut self) -> Result<()> {
        let has_new_groups = !self.known.has_same_groups(&self.saved);
        let now = self.site.env.clock.monotonic_ms();
        let is_due = now.since(self.pending_save.1) >= SAVE_EVERY_MS;
        if !has_new_groups && !is_due {
            return Ok(());
        }
        let durable = self.known.with_completeness_of(if is_due { &self.pending_save.0 } else { &self.saved });
        if is_due {
            self.pending_save = (self.known.clone(), now);
        }
        if durable == self.saved {
            return Ok(());
        }
        let saved = self.site.folder.save(&durable).await;
        self.saving.note("save what the standby knows of its cluster", &saved);
        match saved {
            Ok(()) => self.saved = durable,
            // No store may exist without its group's id in the file.
            Err(error) if has_new_groups => return Err(error.into()),
            Err(_) => {}
        }
        Ok(())
    }

    /// Closes the stores and the port.
    ///
    /// # Errors
    /// If something could not be saved. The next start recovers it.
    pub async fn stop(mut self) -> Result<()> {
        self.links.stop();
        let mut stopped = Ok(());
        for (name, copy) in self.copies {
            if let Some(known) = self.known.groups.get_mut(&name) {
                copy.report(&self.site, known);
            }
            stopped = stopped.and(copy.stop().await);
        }
        self.nameserver.stop().await;
        stopped?;
        Ok(self.site.folder.save(&self.known).await?)
    }
}
