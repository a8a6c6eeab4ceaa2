//! A standby's copy of one replica group. A local broker replicates the master's log into a store. If the master has
//! deleted records that this store lacks, a second store is filled and then replaces it.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::FutureExt;

use super::folder::Folder;
use super::{SettingsOf, StandbyFailure};
use crate::actors::ha::{FollowState, StandbyCopy};
use crate::actors::state::NotApplied;
use crate::env::Env;
use crate::ha::standby::known::KnownGroup;
use crate::proto::controller::Group;
use crate::proto::standby::{Completeness, CopyReport};
use crate::server::BrokerHandle;

const STOP_LIMIT: Duration = Duration::from_secs(30);
/// How long a failure is reported, in ms. It is reported only if the copy lags by more than this, since each election
/// causes short failures.
const FAILURE_REPORT_MS: u64 = 15_000;
const FAILURE_CHARS_MAX: usize = 400;

/// Cuts a reason to the length that a heartbeat may have.
pub(super) fn shortened(why: &str) -> String {
    why.chars().take(FAILURE_CHARS_MAX).collect()
}

/// What all copies of a standby share.
pub(super) struct Site {
    pub env: Env,
    pub folder: Folder,
    /// The standby's member id on the HA port.
    pub id: u64,
    pub settings_of: SettingsOf,
}

pub(super) struct Copy {
    name: String,
    broker: BrokerHandle,
    shared: Arc<StandbyCopy>,
    /// Whether this copy fills `new/NAME`, to replace the current store.
    is_replacement: bool,
    /// The group state last passed to the broker, and the version number that it was given.
    given: (Group, u64),
    /// The first moment at which the copy was whole, and the end of its log then, until that is fsynced.
    unsynced: Option<(Completeness, u64)>,
}

impl Copy {
    pub(super) async fn start(site: &Site, name: &str, group: &Group) -> Result<Copy> {
        let Site { env, folder, id, settings_of } = site;
        folder.finish_replacing(name).await.with_context(|| format!("cannot replace the copy of {name}"))?;
        let is_replacement = env.disk.exists(&folder.new_store(name)) && env.disk.exists(&folder.store(name));
        let root = if is_replacement { folder.new_store(name) } else { folder.store(name) };
        let mut settings = settings_of(name, &root)?;
        let config = &mut settings.config;
        name.clone_into(&mut config.broker_name);
        config.store_path_root_dir = root.display().to_string();
        // No client or slave connects to this broker.
        config.broker_ip1.clear();
        config.broker_ip2.clear();
        config.listen_port = 0;
        config.ha_listen_port = 0;
        settings.config.grpc_server_port = 0;
        settings.config.bind_address = Ipv4Addr::LOCALHOST.to_string();

        let shared = Arc::new(StandbyCopy { id: *id, ..StandbyCopy::default() });
        let first = Group { version: 1, ..group.clone() };
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let started = BrokerHandle::start_as_copy(env, settings, address, Arc::clone(&shared), first).await;
        let broker = started.with_context(|| format!("the copy of {name} did not start"))?;
        tracing::info!(broker = name, folder = %root.display(), "copying the replica group");
        Ok(Copy { name: name.to_owned(), broker, shared, is_replacement, given: (group.clone(), 1), unsynced: None })
    }

    pub(super) async fn stop(self) -> Result<()> {
        self.broker.stop(STOP_LIMIT).await.with_context(|| format!("cannot close the copy of {}", self.name))
    }

    /// The reason, if the copy's broker has failed.
    pub(super) fn failure(&self) -> Option<StandbyFailure> {
        let why = format!("{}: {}", self.name, self.broker.failed().now_or_never()?);
        Some(match self.broker.start_refusal() {
            Some(_) => StandbyFailure::Refused(why),
            None => StandbyFailure::Internal(why),
        })
    }

    /// Passes a changed group state, such as an election, to the broker. It accepts only rising versions, which the
    /// controllers do not guarantee, so they are renumbered.
    pub(super) fn follow(&mut self, group: &Group) {
        let (given, version) = &mut self.given;
        if given != group {
            given.clone_from(group);
            *version += 1;
            if let Some(failover) = &self.broker.node().failover {
                failover.take_group(Group { version: *version, ..group.clone() });
            }
        }
    }

    /// How far the store that the broker fills has caught up since the broker started.
    fn completeness(&self) -> Completeness {
        let backend = self.broker.backend();
        let mut freshness = self.shared.freshness.lock();
        // Until the two logs are compared, this one may end in records that the master lacks.
        if backend.replication.ha.following() == FollowState::Following {
            freshness.on_log(backend.log.store.confirmed().0);
        }
        Completeness { whole_at: freshness.whole_at(), offsets_at: self.shared.offsets.lock().applied_at() }
    }

    /// For a copy that the folder does not call whole yet: once its log is fsynced up to a moment at which it was, saves
    /// its offsets, and returns that moment.
    pub(super) async fn sync_first_whole(&mut self, known: &KnownGroup) -> Result<Option<Completeness>, NotApplied> {
        let Completeness { whole_at, offsets_at } = known.completeness;
        if self.is_replacement || whole_at.is_none() || offsets_at.is_none() {
            self.unsynced = None;
            return Ok(None);
        }
        let (completeness, end) = *self.unsynced.get_or_insert((known.completeness, known.end));
        let backend = self.broker.backend();
        // A forced election may have shortened the log.
        if backend.log.store.flushed().0 < end.min(backend.log.store.end().0) {
            return Ok(None);
        }
        self.unsynced = None;
        backend.tables.flusher.flush().await?;
        Ok(Some(completeness))
    }

    /// Whether the master has responded to this copy's broker, which means that it has accepted the broker's settings.
    pub(super) fn has_begun(&self) -> bool {
        self.shared.freshness.lock().master_end().is_some()
    }

    /// Records the copy's progress in `known`, and returns the report for the next heartbeat. Both describe the store
    /// that a take-over would use, not an unfinished replacement.
    pub(super) fn report(&self, site: &Site, known: &mut KnownGroup) -> CopyReport {
        let own = self.completeness();
        if !self.is_replacement {
            if known.completeness.whole_at.is_some() && self.shared.freshness.lock().has_gap() {
                known.completeness.whole_at = None;
            }
            known.completeness.whole_at = own.whole_at.or(known.completeness.whole_at);
            known.completeness.offsets_at = own.offsets_at.or(known.completeness.offsets_at);
            known.end = self.broker.backend().log.store.confirmed().0;
        }
        let master_end = self.shared.freshness.lock().master_end();
        let weaker_settings = self.shared.weaker_settings.lock().iter().map(|key| (*key).to_owned()).collect();
        CopyReport {
            group: known.group.id,
            end: known.end,
            master_end,
            completeness: known.completeness,
            trouble: self.trouble(site, own),
            weaker_settings,
        }
    }

    fn trouble(&self, site: &Site, own: Completeness) -> Option<String> {
        const LOG_GAP: &str = "the master has deleted messages that this copy lacks";
        if let Some(bytes) = self.missing_disk_bytes(site).filter(|bytes| *bytes > 0) {
            let folder = site.folder.store(&self.name);
            return Some(format!(
                "{LOG_GAP}, and the disk lacks {bytes} bytes for a new one beside it: add space, or stop the standby and remove {}",
                folder.display()
            ));
        }
        let clock = &site.env.clock;
        let is_lagging = own.whole_at.is_none_or(|at| clock.now().since(at) >= FAILURE_REPORT_MS);
        let failure = self.shared.failure.lock().clone();
        let failure = failure.filter(|(_, at)| is_lagging && clock.monotonic_ms().since(*at) < FAILURE_REPORT_MS);
        let failure = failure.map(|(why, _)| shortened(&why));
        let replacing = format!("{LOG_GAP}, so it is kept as it is until a new one is whole");
        match failure {
            Some(why) if self.is_replacement => Some(format!("{replacing}; the new one fails: {why}")),
            None if self.is_replacement => Some(replacing),
            failure => failure,
        }
    }

    /// The additional free bytes that a replacement store would need; `None` unless the master has deleted records that
    /// this store lacks. A replacement must not fill the disk that the other groups' copies share.
    fn missing_disk_bytes(&self, site: &Site) -> Option<u64> {
        let log_bytes = (*self.shared.outrun_by.lock())?;
        if self.is_replacement {
            return Some(0);
        }
        // A quarter more for queues and the index.
        let needed = log_bytes + log_bytes / 4 + 2 * self.broker.backend().log.store.segment_size();
        Some(site.env.disk.space(site.folder.root()).map_or(0, |space| needed.saturating_sub(space.available)))
    }

    /// Whether [`Copy::change_stores`] is due.
    pub(super) fn has_to_change_stores(&self, site: &Site) -> bool {
        self.missing_disk_bytes(site) == Some(0) || self.is_caught_up_replacement()
    }

    fn is_caught_up_replacement(&self) -> bool {
        let Completeness { whole_at, offsets_at } = self.completeness();
        self.is_replacement && whole_at.is_some() && offsets_at.is_some()
    }

    /// Stops the broker and prepares the folders, so that the next start begins a replacement store, or switches to one
    /// that has caught up.
    pub(super) async fn change_stores(self, site: &Site, known: &mut KnownGroup) -> Result<()> {
        let Site { env, folder, .. } = site;
        let name = &self.name.clone();
        let whole = self.is_caught_up_replacement().then(|| self.completeness());
        self.stop().await?;
        if let Some(completeness) = whole {
            crate::sometimes!("a standby replaced a copy by a new one that was whole");
            tracing::info!(broker = name, "the new copy is whole, and replaces the old one");
            folder.replace(name).await?;
            known.completeness = completeness;
            return Ok(());
        }
        crate::sometimes!("a master had deleted what its standby lacked");
        tracing::warn!(
            broker = name,
            "the master has deleted messages that this copy lacks; beginning a new copy beside it"
        );
        let new = folder.new_store(name);
        if env.disk.exists(&new) {
            folder.remove(&new).await?;
        }
        env.disk.create_dir_all(&new).with_context(|| format!("cannot create {}", new.display()))
    }
}
