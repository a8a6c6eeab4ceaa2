//! A running broker: how it starts and stops.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ractor::{Actor, ActorRef};
use tokio::sync::watch;

use super::children::{Children, TableFiles};
use super::front::Front;
use super::identity::{role_of, OwnHosts};
use super::replication::{OpenedReplication, RunningReplication};
use super::{modules, opening, security};
use crate::actors::broker::delayed;
use crate::actors::broker::handle::RoleMessage;
use crate::actors::broker::promotion_record::{resume_role, PromotionRecord};
use crate::actors::broker::role::{startup, Broker, BrokerArguments};
use crate::actors::ha::{HaMasterHandle, HaStatus};
use crate::actors::log_maintenance::{LogMaintenance, MaintenanceArguments};
use crate::actors::log_writer::LogWriterHandle;
use crate::actors::state::options::{boot_options, disk_guard, group_rules, topic_rules, writer_options};
use crate::actors::state::{as_written, LoadedTables, Log, Node, NodeArguments, Replication, Settings, Tables};
use crate::broker::groups::GroupTable;
use crate::broker::offsets::OffsetTable;
use crate::broker::topics::TopicTable;
use crate::broker::Effect;
use crate::compat::Shared;
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::env::{Env, Listener};
use crate::frontend::metrics::{add_broker, Report};
use crate::frontend::Backend;
use crate::store::Opened;

/// How long sessions get to take their last answers.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);

/// A running broker.
pub struct BrokerHandle {
    backend: Arc<Backend>,
    facade: Arc<Shared>,
    front: Front,
    children: Children,
    replication: RunningReplication,
    root: ActorRef<RoleMessage>,
    failure: watch::Receiver<Option<String>>,
}

impl BrokerHandle {
    /// Opens the store, recovers it, and serves on `address`. Returns once it has listened and begun to register.
    ///
    /// # Errors
    /// Whatever keeps it from serving, named.
    pub async fn start(env: &Env, config: BrokerConfig, address: SocketAddr) -> Result<Self> {
        BrokerHandle::start_with(env, config.into(), address).await
    }

    /// [`BrokerHandle::start`] with all settings. A wildcard `address` is narrowed to `bindAddress`.
    ///
    /// # Errors
    /// Whatever keeps it from serving, named.
    pub async fn start_with(env: &Env, settings: BrokerSettings, address: SocketAddr) -> Result<Self> {
        BrokerHandle::start_with_grpc(env, settings, address, None).await
    }

    /// [`BrokerHandle::start_with`] that serves gRPC clients on `grpc`, if that is given, in place of `grpcServerPort`.
    ///
    /// # Errors
    /// Whatever keeps it from serving, named.
    #[doc(hidden)]
    pub async fn start_with_grpc(
        env: &Env,
        settings: BrokerSettings,
        address: SocketAddr,
        grpc: Option<Box<dyn Listener>>,
    ) -> Result<Self> {
        let env = &env.with_own_failures();
        settings.check().map_err(|reason| anyhow::anyhow!("settings: {reason}"))?;
        let (env, protection, membership) = security::open(env, &settings).await?;
        let (env, BrokerSettings { mut config, mut extra, access, .. }) = (&env, settings);
        let address = extra.bind(address).map_err(|reason| anyhow::anyhow!("settings: {reason}"))?;
        config.check_role().map_err(|reason| anyhow::anyhow!("settings: {reason}"))?;
        let hosts = OwnHosts::resolve(env, &config).await?;
        if config.broker_name.is_empty() {
            config.broker_name = match env.net.own_name() {
                name if name.is_empty() => "broker-a".to_owned(),
                name => name,
            };
        }
        // First of all: a port that is taken is said before anything is touched, and port 0 becomes the one that clients
        // are told. What connects meanwhile waits to be accepted.
        let listener = env.net.listen(address).await.with_context(|| format!("cannot listen on {address}"))?;
        let address = listener.local_addr()?;
        let grpc = match (grpc, SocketAddr::new(address.ip(), extra.grpc_server_port)) {
            (None, at) if at.port() != 0 => {
                Some(env.net.listen(at).await.with_context(|| format!("cannot listen on {at} (grpcServerPort)"))?)
            }
            (given, _) => given,
        };
        let modules = modules::load(&*env.disk, &config.filter_modules_dir)?;
        let advertised = hosts.advertised(env, address);
        let own = as_written(&config.broker_ip1, advertised);
        resume_role(env, &mut config, &own).await;
        let role = role_of(&mut config);
        let (files, Opened { store, mut writer, dispatcher, .. }) = opening::open(env, &config, advertised).await?;
        protection.access.add_configured_users(&access).await?;
        if role.is_slave() {
            PromotionRecord::of(env, &config).remove().await?;
        }

        let supervision = BrokerArguments::default();
        let failure = supervision.failure.subscribe();
        let (root, _) = Actor::spawn(None, Broker, supervision.clone()).await?;
        let replication = OpenedReplication::open(env, &config, &store, &mut writer)?;
        replication.ha.set_membership(membership);
        let arguments = MaintenanceArguments {
            env: env.clone(),
            store: Arc::clone(&store),
            ha: replication.ha.clone(),
            dispatcher,
            guard: disk_guard(&config, &store),
            clean_every: Duration::from_millis(config.clean_resource_interval.max(100)),
        };
        let (maintenance, dispatch) = LogMaintenance::start(arguments, &root).await?;
        let signals = (replication.quorum.clone(), replication.signal.clone());
        let writer = LogWriterHandle::start(env, writer, writer_options(&config), dispatch, signals, &root).await?;
        let replication = replication.start(&config, address, writer.clone(), &root).await?;

        let (wall, mut effects) = (env.clock.now(), vec![Effect::PersistLocks]);
        let mut loaded = LoadedTables {
            delays: delayed::restored(&store, &config, files.delays.1, &mut effects),
            topics: TopicTable::new(topic_rules(&config), &boot_options(&config), files.topics.1, wall, &mut effects)
                .with_role(role.clone()),
            groups: GroupTable::new(group_rules(&config), files.groups.1, wall, &mut effects).with_role(role.clone()),
            offsets: OffsetTable::load(files.offsets.1, config.consumer_offset_update_version_step, config.offsets_max)
                .with_canaries(env.canaries())
                .with_role(role.clone()),
            locks: files.locks.1,
            modes: files.modes.1,
        };
        // Left by a crash in a deletion, or by Apache's broker.
        let exist = |topic: &str, group: &str| loaded.topics.get(topic).is_some() && loaded.groups.get(group).is_some();
        loaded.modes.retain(exist, &mut effects);
        let ha_address = hosts.ha_address(&config, advertised, replication.port());
        let settings = Settings::new(config, advertised, &role);
        let node = Node::new(NodeArguments {
            env: env.clone(),
            advertised,
            ha_address,
            role,
            settings,
            extra,
            modules,
            protection,
            failover: None,
        });
        let (log, tables) = (Log::new(&node, store, writer), Tables::new(&node, loaded));
        let known = Replication::new(&node, replication.ha.clone(), replication.replica.clone(), files.replica_group);
        let backend = Backend::new(node, log, tables, known);
        backend.maintenance.bind(maintenance);
        let owner = supervision.owner.get_or_init(|| backend.role_owner());
        backend.role.bind(root.clone());

        let children = Children::new(&backend, owner, root.get_cell());
        let (topics, groups, offsets, locks) = (files.topics.0, files.groups.0, files.offsets.0, files.locks.0);
        children.start_metadata(TableFiles { topics, groups, offsets, locks, modes: files.modes.0 }).await?;
        // Clients are sent here once it listens, not before.
        effects.retain(|effect| *effect != Effect::Register);
        backend.tables.apply(effects).await?;
        // Before anything is written.
        if backend.node.role.takes_writes() {
            let Backend { node, log, tables, replication, role, .. } = &*backend;
            startup::check_master(node, log, tables, replication, role).await?;
        }
        if let Some(master) = &replication.master {
            master.open(!backend.node.role.is_fenced());
        }
        children.start_writers(files.delays.0).await?;

        let front = Front::open(env, &backend, listener, grpc).await?;
        owner.registrar.register();
        let facade = Arc::new(Shared::over(&backend, owner));
        Ok(BrokerHandle { backend, facade, front, children, replication, root, failure })
    }

    /// The address it listens on.
    pub fn address(&self) -> SocketAddr {
        self.front.address()
    }

    /// The address clients are told, with a host name resolved.
    pub fn advertised(&self) -> SocketAddr {
        self.backend.node.advertised
    }

    /// Where old clients, which use the port two below, are served; `None` if that port was taken.
    pub fn old_clients_address(&self) -> Option<SocketAddr> {
        self.front.old_clients_address()
    }

    /// Where gRPC clients are served; `None` without such a port.
    pub fn grpc_address(&self) -> Option<SocketAddr> {
        self.front.grpc_address()
    }

    /// Completes once its NameServers have been told of it, as it is now.
    pub async fn registered(&self) {
        let _ = self.children.owner.registrar.registered().await;
    }

    /// Where slaves are served; `None` if that port was taken.
    pub fn ha_address(&self) -> Option<SocketAddr> {
        self.replication.master.as_ref().map(HaMasterHandle::address)
    }

    /// How replication stands.
    pub fn ha_status(&self) -> HaStatus {
        self.replication.ha.status()
    }

    /// The broker's metrics in Prometheus's text format, for a program that serves them itself. It may read the disk.
    pub fn metrics(&self) -> String {
        let mut report = Report::default();
        add_broker(&mut report, &self.backend);
        report.into_text()
    }

    /// For the HTTP port, which must not keep a stopped broker's files open.
    #[cfg(feature = "tokio")]
    pub(crate) fn watched(&self) -> std::sync::Weak<Backend> {
        Arc::downgrade(&self.backend)
    }

    /// All of its state behind one facade.
    pub fn shared(&self) -> &Arc<Shared> {
        &self.facade
    }

    /// Its addresses, settings and role.
    #[cfg(feature = "tokio")]
    pub(crate) fn node(&self) -> &Node {
        &self.backend.node
    }

    /// Completes with the reason if the broker cannot go on: an actor that it depends on has died.
    pub async fn failed(&self) -> String {
        let mut failure = self.failure.clone();
        let reason = failure.wait_for(Option::is_some).await.map(|reason| reason.clone());
        reason.ok().flatten().unwrap_or_else(|| "the broker's supervisor has ended".to_owned())
    }

    /// Stops from front to back: says goodbye to the NameServers, lets sessions take their last answers, saves the
    /// config files, flushes and closes the store.
    ///
    /// # Errors
    /// What could not be saved; the next start recovers it.
    pub async fn stop(self, limit: Duration) -> Result<()> {
        self.children.owner.registrar.unregister(DRAIN_LIMIT).await;
        self.front.drain(DRAIN_LIMIT).await;
        self.backend.node.access.stop_copying().await;
        let saved = self.children.stop().await;
        self.replication.stop().await;
        let closed = self.backend.log.writer.close(limit).await;
        self.root.stop(None);
        closed?;
        Ok(saved?)
    }
}

impl BrokerHandle {
    pub(super) fn backend(&self) -> &Arc<Backend> {
        &self.backend
    }
}
