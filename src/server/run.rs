//! One run of a broker: from the opening of its store to its closing. Without failover a broker has only one.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use ractor::ActorRef;

use super::children::{Children, TableFiles};
use super::identity::{OwnHosts, ha_port, role_of};
use super::opening::Start;
use super::replication::{OpenedReplication, RunningReplication};
use super::{membership, modules, opening, tier};
use crate::access::Withheld;
use crate::actors::broker::delayed;
use crate::actors::broker::failover_agent::member_file::MemberFile;
use crate::actors::broker::failover_agent::{AgentHandle, FailoverAgent, Parts};
use crate::actors::broker::handle::RoleMessage;
use crate::actors::broker::promotion_record::{PromotionRecord, resume_role};
use crate::actors::broker::role::{Broker, BrokerArguments, startup};
use crate::actors::failover::Failover;
use crate::actors::ha::SlaveAuthentication;
use crate::actors::log_maintenance::{LogMaintenance, MaintenanceArguments};
use crate::actors::log_writer::LogWriterHandle;
use crate::actors::state::options::{boot_options, disk_guard, group_rules, topic_rules, writer_options};
use crate::actors::state::tier::Tier;
use crate::actors::state::{
    LoadedTables, Log, Node, NodeArguments, Protection, Replication, Settings, Tables, as_written,
};
use crate::broker::Effect;
use crate::broker::admin::losses::Loss;
use crate::broker::groups::GroupTable;
use crate::broker::migration::drop_outdated_starts;
use crate::broker::offsets::OffsetTable;
use crate::broker::topics::TopicTable;
use crate::config::broker::BrokerSettings;
use crate::env::{Canary, Env, Published, offload, spawn_actor};
use crate::frontend::Backend;
use crate::frontend::neighbours::{self, NeighboursActor};
use crate::ha::member::record::CleanStop;
use crate::proto::PhysicalOffset;
use crate::proto::body::accounts::StoredOffsets;
use crate::store::recovery::Exit;
use crate::store::{Opened, paths};

/// The configuration that a broker keeps when it reopens its store, and so shares between all its [`Run`]s.
pub(super) struct Setup {
    pub env: Env,
    pub hosts: OwnHosts,
    /// The listening address, and the one advertised to clients.
    pub address: SocketAddr,
    pub advertised: SocketAddr,
    pub protection: Protection,
    pub authentication: Arc<SlaveAuthentication>,
    pub failover: Option<Failover>,
    /// See [`BrokerSettings::leaves_segment_size_open`].
    pub is_segment_size_open: bool,
    /// Why a member with failover cannot go on, such as a refusal by the controllers.
    pub failure: Published<Option<String>>,
}

pub(super) struct Run {
    pub backend: Arc<Backend>,
    pub children: Children,
    pub replication: RunningReplication,
    pub agent: AgentHandle,
    root: ActorRef<RoleMessage>,
}

/// Stops the actors of a start that has failed, so that they release the store for another start in this process.
struct Starting(Option<ActorRef<RoleMessage>>);

impl Drop for Starting {
    fn drop(&mut self) {
        if let Some(root) = &self.0 {
            root.stop(None);
        }
    }
}

impl Run {
    /// Opens the store and starts the actors. The broker does not register yet.
    pub(super) async fn start(
        setup: &Setup,
        mut settings: BrokerSettings,
        left_behind: Option<PhysicalOffset>,
    ) -> Result<(Run, Option<MemberFile>)> {
        let Setup { hosts, address, advertised, .. } = setup;
        let env = &setup.env.with_own_failures();
        let address = *address;
        let advertised = *advertised;
        let modules = modules::load(&*env.disk, &settings.config.filter_modules_dir)?;
        let protection = setup.protection.clone();
        let store_root = std::path::Path::new(&settings.config.store_path_root_dir);
        opening::refuse_unfinished_restore(env, store_root)?;
        opening::refuse_unfinished_recovery(env, store_root)?;
        opening::refuse_unprotected_restore(env, &settings)?;
        let is_size_open = setup.is_segment_size_open;
        if is_size_open {
            opening::find_segment_size(env, &mut settings)?;
        }
        let objects = tier::open_objects(env, &settings)?;
        let (file, stage) = membership::resolve_role_and_stage(env, &mut settings).await?;
        let is_member = membership::is_member(stage);
        let is_new_store = !membership::has_run(env, &settings.config);
        // Until the member gets its group's state from the controllers, it cannot know which secrets were revoked
        // meanwhile.
        let awaits_group_state =
            is_member && setup.failover.as_ref().is_some_and(|failover| failover.group().is_none());
        if awaits_group_state || !is_member {
            protection.access.withhold(Withheld { until_heard: awaits_group_state, ..Withheld::default() });
        }
        if !is_member {
            // Apache's controller mode gives all brokers the same role, so the settings do not say whose log counts.
            anyhow::ensure!(
                settings.config.check_role().is_ok(),
                "the controllers have not adopted this store, so it needs the role that it had: start the master with \
                 --broker-id 0, and each slave with an id of its own"
            );
            let own = as_written(&settings.config.broker_ip1, advertised);
            resume_role(env, &mut settings.config, &own).await;
        }
        let role = role_of(&mut settings.config);
        let config = &settings.config;
        let start = match (is_member, left_behind) {
            (false, _) => Start::Manual,
            (true, None) => Start::Member,
            (true, Some(from)) => Start::LeftBehind(from),
        };
        let is_first_run = |failover: &&Failover| failover.standing().start == 0;
        let opened = match setup.failover.as_ref().filter(is_first_run) {
            // Tell the controllers that this store is opening, so that empty members do not form the replica group
            // meanwhile. Recovery runs on another thread, since it would block the heartbeats.
            Some(failover) if membership::has_past(file.as_ref(), stage) => {
                failover.announce_opening(advertised.to_string(), env.rng.next_u64() >> 11);
                let own = env.clone();
                let config = config.clone();
                offload(&*env.disk, async move { opening::open(&own, &config, advertised, start, is_size_open).await })
                    .await?
            }
            _ => opening::open(env, config, advertised, start, is_size_open).await?,
        };
        let (mut files, Opened { store, mut writer, dispatcher, report }) = opened;
        let follower = tier::open_catalog(env, &settings, &mut writer, !role.is_slave()).await?;
        // Do this after the catalog has restored the lengths of queues that are only in the bucket. Skip it on a slave,
        // whose queues always lag behind its master's offsets. It is needed after a clean stop too, since the broker
        // may have stopped as a slave.
        if !role.is_slave() && !env.canary(Canary::OffsetsAboveEnd) {
            files.lower_offsets(|topic, id| store.stored_end(topic, id)).await?;
        }
        let bucket = objects.map(|objects| Tier::new(env, &store, objects, config.tiered_store_url.trim()));
        protection.access.add_configured_users(&settings.access, is_new_store).await?;
        if role.is_slave() {
            PromotionRecord::of(env, config).remove().await?;
        }
        let file = membership::update_member_file(env, Path::new(&config.store_path_root_dir), file, stage).await?;
        if let Some(failover) = &setup.failover {
            failover.begin_run(env.rng.next_u64() >> 11, is_member);
        }

        let supervision = BrokerArguments { owner: Arc::default() };
        let root = spawn_actor(Broker, supervision.clone(), None).await?;
        let mut starting = Starting(Some(root.clone()));
        let replication = OpenedReplication::open(env, config, &store, &mut writer, &files.replica_group.get())?;
        replication.ha.set_authentication(Arc::clone(&setup.authentication));
        if is_member {
            let standby = setup.failover.as_ref().and_then(|failover| failover.standby.clone());
            replication.ha.set_for_member(
                config.broker_heartbeat_interval,
                config.ha_max_time_slave_not_catchup,
                standby,
            );
        }
        let arguments = MaintenanceArguments {
            env: env.clone(),
            store: Arc::clone(&store),
            ha: replication.ha.clone(),
            dispatcher,
            guard: disk_guard(&settings, &store),
            clean_every: Duration::from_millis(config.clean_resource_interval),
        };
        let (maintenance, dispatch) = LogMaintenance::start(arguments, &root).await?;
        let signals = (replication.quorum.clone(), replication.signal.clone());
        let writer = LogWriterHandle::start(env, writer, writer_options(config), dispatch, signals, &root).await?;
        let replication = replication.start(config, address, writer.clone(), &root).await?;

        if is_member && replication.master.is_none() {
            anyhow::bail!("cannot listen on the port for slaves, {}; see haListenPort", ha_port(config, address));
        }

        let wall = env.clock.now();
        let mut effects = vec![Effect::PersistLocks];
        let StoredOffsets { offsets, accounts, is_copy } = files.offsets.1;
        let may_reuse = is_copy || !store.was_closed;
        let mut loaded = LoadedTables {
            delays: delayed::restored(&store, config, files.delays.1, &mut effects),
            topics: TopicTable::new(topic_rules(config), &boot_options(config), files.topics.1, wall, &mut effects)
                .with_case_ignored(env.disk.ignores_case(&paths::lock(Path::new(&config.store_path_root_dir))))
                .with_role(role.clone()),
            groups: GroupTable::load(group_rules(config), files.groups.1, wall, &mut effects).with_role(role.clone()),
            offsets: OffsetTable::load(offsets, config.consumer_offset_update_version_step, config.offsets_max)
                .with_accounts(accounts)
                .with_canaries(env.canaries())
                .with_role(role.clone()),
            locks: files.locks.1,
            modes: files.modes.1,
        };
        if files.offsets.0.has_journal() {
            // The next save merges the journal into the file, where RocketMQ can read it too.
            loaded.offsets.mark_dirty();
        }
        // Drop modes of missing topics or groups, left by a crash during a deletion or by Apache's broker.
        let exist = |topic: &str, group: &str| loaded.topics.get(topic).is_some() && loaded.groups.get(group).is_some();
        loaded.modes.retain(exist, &mut effects);
        let ha_address = hosts.ha_address(config, advertised, replication.port());
        let settings = Settings::new(settings, advertised, &role);
        let node = Node::new(NodeArguments {
            env: env.clone(),
            advertised,
            listen_port: address.port(),
            ha_address,
            role,
            settings,
            modules,
            protection,
            failover: setup.failover.clone(),
        });
        node.losses.add(Loss::Recovery, "", report.damage().count() as u64, node.now());
        let log = Log::new(&node, store, writer);
        let tables = Tables::new(&node, loaded);
        if !report.had_format && report.exit == Exit::Clean && !is_copy {
            drop_outdated_starts(&mut tables.groups(), &tables.offsets());
        }
        if let Some(bucket) = bucket {
            log.tier.get_or_init(|| bucket);
        }
        let replication_state =
            Replication::new(&node, replication.ha.clone(), replication.replica.clone(), files.replica_group);
        let backend = Backend::new(node, log, tables, replication_state);
        backend.maintenance.bind(maintenance);
        let owner = supervision.owner.get_or_init(|| backend.role_owner());
        backend.role.bind(root.clone());

        let children = Children::new(&backend, owner, root.get_cell());
        let topics = files.topics.0;
        let groups = files.groups.0;
        let offsets = files.offsets.0;
        let locks = files.locks.0;
        children.start_metadata(TableFiles { topics, groups, offsets, locks, modes: files.modes.0 }).await?;
        // Register only once the broker listens.
        effects.retain(|effect| *effect != Effect::Register);
        backend.tables.apply(effects).await?;
        // Before any write, check that this master was not replaced and has lost no data.
        if backend.node.role.takes_writes() {
            let Backend { node, log, tables, replication, role, .. } = &*backend;
            startup::check_master(node, log, tables, replication, role).await?;
            // After a start as an ASYNC_MASTER, a later `MASTER` no longer waits for the slaves of the past.
            if replication.group.get().nodes_needed > 1 {
                replication.save_needed().await;
            }
            // A backup or a slave's copy may have a failed message, and lack its retry.
            if tables.take_over_groups(&log.store, may_reuse, is_copy) {
                // A broker starts on a full disk too, and the periodic save tries again.
                let _ = tables.apply(vec![Effect::PersistOffsets]).await;
            }
        }
        if let Some(master) = &replication.master {
            master.open(!backend.node.role.is_fenced());
        }
        children.start_writers(files.delays.0).await?;
        if let Some(follower) = follower {
            children.start_tier(follower).await?;
        }

        starting.0 = None;
        let run = Run { backend, children, replication, agent: AgentHandle::default(), root };
        // Confirm or replace the provisional users now, so that a started master can serve its first request. The
        // `NeighboursActor` retries a failure.
        let _ = neighbours::settle_users(&run.neighbours_parts()).await;
        Ok((run, file))
    }

    /// Registers the broker with the NameServers and controllers. Call it once the broker listens.
    pub(super) async fn announce(&self, file: Option<MemberFile>) -> Result<()> {
        let owner = &self.children.owner;
        let Backend { node, log, tables, replication, role, .. } = &*self.backend;
        tables.neighbours.address.spawn(NeighboursActor, self.neighbours_parts(), self.root.get_cell()).await?;
        owner.registrar.register();
        let Some((failover, file)) = node.failover.clone().zip(file) else { return Ok(()) };
        let parts = Parts {
            failover,
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            role: role.clone(),
            registrar: owner.registrar.clone(),
            slave_sync: owner.slave_sync.clone(),
            timer: self.backend.timer.clone(),
        };
        Ok(self.agent.spawn(FailoverAgent, (parts, file), self.root.get_cell()).await?)
    }

    fn neighbours_parts(&self) -> neighbours::Parts {
        let Backend { node, log, tables, replication, .. } = &*self.backend;
        neighbours::Parts {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            registrar: self.children.owner.registrar.clone(),
        }
    }

    /// Saves the config files, then flushes and closes the store. `file` is the member file that the failover agent has
    /// returned.
    ///
    /// # Errors
    /// If something could not be saved. The next start recovers it.
    pub(super) async fn stop(&self, limit: Duration, file: Option<MemberFile>) -> Result<()> {
        let Backend { node, log, .. } = &*self.backend;
        self.backend.tables.neighbours.stop();
        node.access.stop_copying().await;
        if let Some(failover) = &node.failover {
            let _ = self.children.owner.slave_sync.stop().await;
            if node.member().is_some() {
                failover.end_run();
                // Slaves send no more acknowledgements, so writes that wait for the in-sync set would only time out.
                self.backend.replication.ha.quorum().resign();
                log.writer.set_following(true);
            }
        }
        let saved = self.children.stop().await;
        self.replication.stop().await;
        node.nameservers.disconnect();
        let closed = log.writer.close(limit).await;
        match &node.failover {
            // Wait for the actors to stop, since the next run writes the same files.
            Some(_) => drop(self.root.stop_and_wait(None, Some(limit)).await),
            None => self.root.stop(None),
        }
        closed?;
        let standing = node.failover.as_ref().map(Failover::standing).filter(|standing| standing.id.is_some());
        if let Some((mut file, standing)) = file.zip(standing) {
            let clean = Some(CleanStop { start: standing.start, end: log.store.end().0 });
            file.change(|record| record.clean = clean).await.map_err(anyhow::Error::msg)?;
        }
        Ok(saved?)
    }
}
