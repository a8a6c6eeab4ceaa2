//! `config/promotion.json`: the store's own record that its broker was promoted.
//!
//! A promoted slave is often restarted with the settings that made it a slave: its command line is in a unit file, or its
//! `-c` file is read-only. The record names the id that the broker had then. Settings that still name this id are stale,
//! and the broker starts as the master. It starts as a slave, and the record is removed, if the settings name another id or
//! if another broker has become the master since.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::join_all;
use serde::{Deserialize, Serialize};

use super::members::{connect_to, members_of};
use crate::actors::settings_file::SettingsFile;
use crate::actors::state::options::is_slave;
use crate::broker::role::MASTER_ID;
use crate::config::broker::{BrokerConfig, BrokerRole};
use crate::env::{Disk, Env, OpenMode, spawn};
use crate::proto::remoting::requests::Standing;
use crate::proto::remoting::{Command, own_request, response};

/// The timeout of GET_STANDING, which asks another broker for its role.
const ASK_LIMIT: Duration = Duration::from_secs(1);

/// The content of the record: the role that a promotion gave this broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SavedRole {
    /// The broker's id before the promotion.
    pub former_id: u64,
    /// The state version of the broker's tables after the promotion.
    pub state_version: i64,
    /// Any role but SLAVE.
    pub broker_role: BrokerRole,
    /// The replicas that a SYNC_MASTER waits for, itself included. The setting `inSyncReplicas` overrides it.
    pub in_sync_replicas: u32,
}

impl SavedRole {
    /// The role of a master that acknowledges a message once `nodes_needed` replicas have it. With 0, nobody has
    /// chosen a number, and the master gets the default role.
    pub fn new(former_id: u64, state_version: i64, nodes_needed: usize) -> SavedRole {
        let (broker_role, in_sync_replicas) = match nodes_needed {
            0 => (BrokerRole::Master, 0),
            1 => (BrokerRole::AsyncMaster, 0),
            needed => (BrokerRole::SyncMaster, needed as u32),
        };
        SavedRole { former_id, state_version, broker_role, in_sync_replicas }
    }

    /// The role as lines of a settings file.
    pub fn settings(&self) -> String {
        let role = match self.broker_role {
            BrokerRole::SyncMaster => format!("SYNC_MASTER\ninSyncReplicas={}", self.in_sync_replicas),
            BrokerRole::AsyncMaster => "ASYNC_MASTER".to_owned(),
            BrokerRole::Master | BrokerRole::Slave => "MASTER".to_owned(),
        };
        format!("brokerRole={role}\nbrokerId={MASTER_ID}\n")
    }

    fn apply_to(&self, config: &mut BrokerConfig) {
        config.broker_id = MASTER_ID;
        config.broker_role = self.broker_role;
        if config.in_sync_replicas == 0 {
            config.in_sync_replicas = self.in_sync_replicas;
        }
    }

    /// Whether the broker that reports `other` has become the master since this promotion, or knows of a newer master.
    fn is_outdated_by(&self, other: &Standing) -> bool {
        other.state_version > self.state_version || (other.is_master && other.state_version == self.state_version)
    }
}

/// Reads and writes a store's `config/promotion.json`.
pub(crate) struct PromotionRecord {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    path: PathBuf,
}

impl PromotionRecord {
    pub fn of(env: &Env, config: &BrokerConfig) -> PromotionRecord {
        let directory = Path::new(&config.store_path_root_dir).join("config");
        PromotionRecord { disk: Arc::clone(&env.disk), path: directory.join("promotion.json"), directory }
    }

    /// Reads the record. An unreadable one counts as missing, and the broker's settings then decide its role.
    pub fn read(&self) -> Option<SavedRole> {
        if !self.disk.exists(&self.path) {
            return None;
        }
        let read = SettingsFile::read(&*self.disk, &self.path).and_then(|text| Ok(serde_json::from_str(&text)?));
        read.inspect_err(|error| tracing::warn!("{} is ignored: {error}", self.path.display())).ok()
    }

    /// Replaces the record atomically. An error means that the file is unchanged.
    ///
    /// The rename is the commit point, even if the folder's fsync then fails. A record lost in a power cut only leaves
    /// a slave, while the surviving record of a promotion reported as failed would make a second master.
    pub async fn write(&self, role: &SavedRole) -> Result<(), String> {
        self.replace(role).await.map_err(|error| format!("cannot save {}: {error}", self.path.display()))?;
        if let Err(error) = self.disk.sync_dir(&self.directory).await {
            tracing::error!("{} may not survive a power cut: {error}", self.path.display());
        }
        Ok(())
    }

    async fn replace(&self, role: &SavedRole) -> io::Result<()> {
        let new = self.path.with_extension("json.tmp");
        let file = self.disk.open(&new, OpenMode::Truncate)?;
        file.write_at(0, &serde_json::to_vec(role)?)?;
        file.sync().await?;
        self.disk.rename(&new, &self.path)
    }

    /// Deletes the record. From the next start on, the settings alone decide the role.
    pub async fn remove(self) -> Result<()> {
        let failed = || format!("cannot remove {}", self.path.display());
        if self.disk.exists(&self.path) {
            self.disk.remove_file(&self.path).with_context(failed)?;
            self.disk.sync_dir(&self.directory).await.with_context(failed)?;
        }
        Ok(())
    }
}

/// Deletes the record of a master that was replaced, so that it restarts as a slave even if no other broker responds.
pub(crate) fn forget_role(env: &Env, config: &BrokerConfig) {
    let record = PromotionRecord::of(env, config);
    if record.disk.exists(&record.path) {
        spawn(async move {
            if let Err(error) = record.remove().await {
                tracing::warn!("{error:#}");
            }
        });
    }
}

/// Changes `config` to the master's role if it still has the slave id from before a promotion, and logs that. Writes
/// nothing. `own` is the broker's address in routes.
pub(crate) async fn resume_role(env: &Env, config: &mut BrokerConfig, own: &str) {
    let record = PromotionRecord::of(env, config);
    let id = config.broker_id;
    let Some(role) = record.read().filter(|role| is_slave(config) && role.former_id == id) else { return };
    if let Some(other) = successor(env, config, own, &role).await {
        crate::sometimes!("a promoted broker started as a slave behind a later master");
        tracing::warn!(
            other,
            "the group has had another master since this broker's promotion: it starts as slave {id}"
        );
        return;
    }
    crate::sometimes!("a promoted broker stayed the master despite its slave id");
    tracing::warn!(
        "this broker starts as the master: its settings say slave {id}, but {} records that slave {id} was promoted; to make \
         it a slave, give it another brokerId",
        record.path.display()
    );
    role.apply_to(config);
}

/// The address of another broker of the replica group whose state shows the record to be out of date.
async fn successor(env: &Env, config: &BrokerConfig, own: &str, role: &SavedRole) -> Option<String> {
    let others = members_of(env, config).await.into_iter().filter(|(_, address)| address != own);
    let queries = others.map(|(id, address)| async move {
        let connection = connect_to(env, &address).await?;
        let answer = connection.call(&*env.clock, Command::request(own_request::GET_STANDING), ASK_LIMIT).await.ok()?;
        let outdated = match answer.code {
            response::SUCCESS => role.is_outdated_by(&Standing::decode(&answer.ext_fields().ok()?).ok()?),
            // This is an Apache broker. If it is registered as the master, yield to it, since it cannot be told to step
            // down.
            response::REQUEST_CODE_NOT_SUPPORTED => id == MASTER_ID as i64,
            _ => false,
        };
        outdated.then_some(address)
    });
    join_all(queries).await.into_iter().flatten().next()
}
