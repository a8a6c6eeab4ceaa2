//! [`Shared`]: one facade over the parts of a broker's state.

use std::collections::BTreeMap;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize};
use std::sync::{Arc, MutexGuard};

use ractor::{ActorCell, ActorRef};
use tokio::sync::Notify;

use super::promotion::PromotionMessage;
use super::settings::Settings;
use crate::actors::broker::handle::Promoted;
use crate::actors::broker::role::{Broker, BrokerArguments, RoleOwner};
use crate::actors::broker::slave_sync::MetadataSyncMessage;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::broker::transaction_checker::{HalfMessages, TransactionMessage, TransactionRequest};
use crate::actors::ha::{HaState, ReplicaHandle};
use crate::actors::log_maintenance::MaintenanceMessage;
use crate::actors::log_writer::LogWriterHandle;
use crate::actors::state::options::retention_policy;
use crate::actors::state::{
    FlusherMessage, KnownGroup, LoadedTables, Log, Node, NodeArguments, Protection, Replication, SettingsError, Tables,
};
use crate::broker::admin::statistics::Statistics;
use crate::broker::clients::Clients;
use crate::broker::delay::DelayScheduler;
use crate::broker::directory::Directory;
use crate::broker::flow::ByteBudget;
use crate::broker::groups::{GroupTable, GroupView};
use crate::broker::locks::QueueLocks;
use crate::broker::metadata_sync::Marks;
use crate::broker::modules::Modules;
use crate::broker::offsets::OffsetTable;
use crate::broker::role::Role;
use crate::broker::timer::DueSecond;
use crate::broker::topics::{TopicTable, TopicView};
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::config::broker::{ExtraConfig, Update};
use crate::env::{ConnectionId, Env, Millis, Point, StartError};
use crate::frontend::Backend;
use crate::ha::leadership::{Event, NameServerView};
use crate::nameserver::Master;
use crate::net::ConnectionHandle;
use crate::proto::PhysicalOffset;
use crate::proto::message::unique_key::UniqueKeys;
use crate::store::{AppendBatch, Store, Stored};

/// Every field is a second handle to what a part holds, and every method calls that part.
pub struct Shared {
    /// The world.
    pub env: Env,
    /// The store's read side.
    pub store: Arc<Store>,
    /// The store's write side.
    pub writer: LogWriterHandle,
    /// The address clients are told; it stands in message ids.
    pub advertised: SocketAddr,
    /// The address slaves are told, to replicate from.
    pub ha_address: SocketAddr,
    /// Master or slave.
    pub role: Role,
    /// What is known of replication.
    pub ha: HaState,
    /// Follows a slave's master.
    pub replica: ReplicaHandle,
    /// When a registration began that was the last one by which a NameServer took this broker for what it is, in monotonic ms.
    pub named_master: Arc<AtomicI64>,
    /// Topics or groups were changed and saved: slaves that wait for it are told.
    pub metadata_changed: Arc<Notify>,
    /// The master of this slave tells where the log ended when it deleted topics.
    pub knows_deletions: Arc<AtomicBool>,
    /// Names this incarnation of the broker's process.
    pub incarnation: u64,
    /// When the broker started.
    pub started: Millis,
    /// Makes UNIQ_KEYs for messages that come without.
    pub unique_keys: Arc<UniqueKeys>,
    /// Bytes of sends in flight.
    pub flow: ByteBudget,
    /// Bytes of other requests in flight. Apart from those of sends, so that a flood of messages does not take the place
    /// of heartbeats.
    pub other_flow: ByteBudget,
    /// What is counted.
    pub statistics: Arc<Statistics>,
    /// Pulls that wait for messages.
    pub parked_pulls: Arc<AtomicUsize>,
    /// Offset resets so far: parked pulls compare it to notice one.
    pub resets: Arc<AtomicU64>,
    /// Half messages whose producers have not decided.
    pub half_messages: Arc<HalfMessages>,
    /// How far the timer is.
    pub timer: Arc<TimerStatus>,
    /// The brokers of this name, whether they run or not.
    pub replica_group: Arc<KnownGroup>,
    /// Filters in WebAssembly.
    pub modules: Arc<Modules>,
    /// Topics, for lookups.
    pub topic_directory: Arc<Directory<TopicView>>,
    /// Groups, for lookups.
    pub group_directory: Arc<Directory<GroupView>>,
    pub(super) backend: Arc<Backend>,
    pub(super) owner: Arc<RoleOwner>,
}

/// What [`Shared::new`] is made of.
pub struct Parts {
    /// See [`Shared`].
    pub env: Env,
    /// See [`Shared`].
    pub store: Arc<Store>,
    /// See [`Shared`].
    pub writer: LogWriterHandle,
    /// See [`Shared`].
    pub advertised: SocketAddr,
    /// See [`Shared`].
    pub ha_address: SocketAddr,
    /// See [`Shared`].
    pub role: Role,
    /// See [`Shared`].
    pub ha: HaState,
    /// Follows a slave's master.
    pub replica: ReplicaHandle,
    /// All settings.
    pub settings: Settings,
    /// See [`Shared`].
    pub replica_group: KnownGroup,
    /// Filter modules as loaded.
    pub modules: Modules,
    /// Topics as loaded.
    pub topics: TopicTable,
    /// Groups as loaded.
    pub groups: GroupTable,
    /// Queue locks as loaded.
    pub locks: QueueLocks,
    /// Offsets as loaded.
    pub offsets: OffsetTable,
    /// Progress of the delay levels as loaded.
    pub delays: DelayScheduler,
}

impl Shared {
    /// The state of a broker whose actors are not started yet.
    pub fn new(parts: Parts) -> Self {
        let Parts { env, store, writer, advertised, ha_address, role, ha, replica, replica_group, .. } = parts;
        let Parts { settings, modules, topics, groups, locks, offsets, delays, .. } = parts;
        let settings = settings.into_snapshot(Default::default(), Default::default());
        let protection = Protection::none(&env);
        let node = Node::new(NodeArguments {
            env,
            advertised,
            listen_port: advertised.port(),
            ha_address,
            role,
            settings,
            modules,
            protection,
            failover: None,
        });
        let tables =
            Tables::new(&node, LoadedTables { topics, groups, locks, offsets, delays, modes: Default::default() });
        let log = Log::new(&node, store, writer);
        let replication = Replication::new(&node, ha, replica, replica_group);
        let backend = Backend::new(node, log, tables, replication);
        Shared::over(&backend, &backend.role_owner())
    }

    /// Starts the `Broker` actor for a program that wires a broker up itself, and so has none.
    pub(super) async fn start_role(&self, supervisor: ActorCell) -> Result<(), StartError> {
        if self.backend.role.actor().is_some() {
            return Ok(());
        }
        let arguments = BrokerArguments { owner: Arc::new(self.owner.clone().into()) };
        self.backend.role.spawn(Broker, arguments, supervisor).await
    }

    pub(crate) fn over(backend: &Arc<Backend>, owner: &Arc<RoleOwner>) -> Shared {
        let Backend { node, log, tables, replication, long_polls, .. } = &**backend;
        Shared {
            env: node.env.clone(),
            store: log.store.clone(),
            writer: log.writer.clone(),
            advertised: node.advertised,
            ha_address: node.ha_address,
            role: node.role.clone(),
            ha: replication.ha.clone(),
            replica: replication.replica.clone(),
            named_master: replication.named_master.clone(),
            metadata_changed: replication.metadata_changed.clone(),
            knows_deletions: log.knows_deletions.clone(),
            incarnation: node.incarnation,
            started: node.started,
            unique_keys: node.unique_keys.clone(),
            flow: node.flow.clone(),
            other_flow: node.other_flow.clone(),
            statistics: node.statistics.clone(),
            parked_pulls: long_polls.count.clone(),
            resets: long_polls.resets.clone(),
            half_messages: backend.half_messages.clone(),
            timer: backend.timer.clone(),
            replica_group: replication.group.clone(),
            modules: node.modules.clone(),
            topic_directory: tables.topic_directory.clone(),
            group_directory: tables.group_directory.clone(),
            backend: backend.clone(),
            owner: owner.clone(),
        }
    }

    /// Binds the actors that apply effects and maintain the log.
    pub fn set_actors(&self, keeper: ActorRef<FlusherMessage>, housekeeper: ActorRef<MaintenanceMessage>) {
        self.backend.tables.flusher.bind(keeper);
        self.backend.maintenance.bind(housekeeper);
    }

    /// Binds the transaction checker.
    pub fn set_transactions(&self, transactions: ActorRef<TransactionMessage>) {
        self.backend.transactions.bind(transactions);
    }

    /// Binds the actor that copies the tables. A promotion actor has bound itself when it started.
    pub fn set_slave_actors(&self, metadata: ActorRef<MetadataSyncMessage>, _promotion: ActorRef<PromotionMessage>) {
        self.owner.slave_sync.bind(metadata);
    }

    /// Ends or resumes a transaction.
    pub async fn transaction(&self, request: TransactionRequest) -> Result<(), BrokerError> {
        self.backend.transactions.request(request).await
    }

    /// Reads the open transactions from the log.
    pub async fn load_transactions(&self) -> Result<(), String> {
        self.backend.transactions.load().await
    }

    /// Makes this slave the master.
    pub async fn promote(&self, despite_master: bool, despite_others: bool) -> Result<Promoted, String> {
        self.backend.role.promote(despite_master, despite_others).await.map_err(|error| error.to_string())
    }

    /// Has this slave follow a master.
    pub fn follow(&self, master: &Master) {
        self.owner.on(Event::Registered(vec![NameServerView { master: Some(master.clone()), failing: false }]), None);
    }

    /// Has this slave leave its master for a minute.
    pub async fn leave_master(&self) {
        let (done, left) = tokio::sync::oneshot::channel();
        self.owner.on(Event::LeaveRequested { state_version: self.replica_group.get().state_version }, Some(done));
        let _ = left.await;
    }

    /// The master that is not to be followed at present.
    pub fn shunned(&self) -> Option<Master> {
        self.owner.leadership().excluded(self.now()).cloned()
    }

    /// Fences this master; `true` if it took messages until now.
    pub fn superseded(&self, by: &str) -> bool {
        let took_writes = self.role.takes_writes();
        self.owner.on(Event::Superseded { by: by.to_owned() }, None);
        took_writes
    }

    /// The master that this slave follows, or followed last.
    pub fn followed(&self) -> Option<Master> {
        self.owner.leadership().last_master().cloned()
    }

    /// How far the tables are that slaves copy.
    pub fn marks(&self) -> Marks {
        self.backend.tables.marks()
    }

    /// Starts a retention pass; with `delete`, whatever the hour.
    pub fn clean(&self, delete: bool) {
        self.backend.maintenance.clean(delete);
    }

    /// The settings in effect.
    pub fn settings(&self) -> Arc<Settings> {
        Arc::new(Settings::of((*self.backend.node.settings()).clone()))
    }

    /// Replaces the settings, except the delay levels.
    pub fn set_settings(&self, settings: Settings) {
        let before = self.backend.node.settings();
        self.backend.node.set_settings(settings.into_snapshot(before.running.clone(), before.stored.clone()));
    }

    /// The remaining settings in effect.
    pub fn extra(&self) -> Arc<ExtraConfig> {
        Arc::new(self.backend.node.settings().extra.clone())
    }

    /// Locks the table.
    pub fn topics(&self) -> MutexGuard<'_, TopicTable> {
        self.backend.tables.topics()
    }

    /// Locks the table.
    pub fn groups(&self) -> MutexGuard<'_, GroupTable> {
        self.backend.tables.groups()
    }

    /// Locks the table.
    pub fn clients(&self) -> MutexGuard<'_, Clients> {
        self.backend.tables.clients()
    }

    /// Locks the table.
    pub fn locks(&self) -> MutexGuard<'_, QueueLocks> {
        self.backend.tables.locks()
    }

    /// Locks the table.
    pub fn offsets(&self) -> MutexGuard<'_, OffsetTable> {
        self.backend.tables.offsets()
    }

    /// Locks the table.
    pub fn delays(&self) -> MutexGuard<'_, DelayScheduler> {
        self.backend.tables.delays()
    }

    /// Locks the remoting connections.
    pub fn connections(&self) -> MutexGuard<'_, BTreeMap<ConnectionId, ConnectionHandle>> {
        self.backend.connections()
    }

    /// The group's client on a connection, and the one that holds the queue's lock.
    pub fn committer(
        &self,
        group: &str,
        queue: &QueueKey,
        connection: ConnectionId,
    ) -> (Option<Arc<str>>, Option<Arc<str>>) {
        let member = self.backend.tables.clients().consumers.client_of(group, connection).cloned();
        self.backend.tables.committer(group, queue, connection, member)
    }

    /// Wall-clock time.
    pub fn wall(&self) -> Millis {
        self.backend.node.wall()
    }

    /// Monotonic time.
    pub fn now(&self) -> Millis {
        self.backend.node.now()
    }

    /// Stores the one record of `batch` as durably as a send.
    pub async fn append_one(&self, batch: AppendBatch) -> Result<Stored, BrokerError> {
        self.backend.log.append_one(Point::Reply, batch).await
    }

    /// Counts a recall against the limit of its second.
    pub fn admit_recall(&self, due: DueSecond) -> Result<(), BrokerError> {
        self.timer.reserve_recall(due)
    }

    /// Has long polls check whether their group was reset.
    pub fn wake_for_reset(&self, topic: &str, queue_ids: impl Iterator<Item = i32>) {
        self.backend.long_polls.wake_for_reset(&self.backend.log, topic, queue_ids);
    }

    /// Removes the queues of a deleted topic.
    pub async fn drop_queues(&self, topic: &str) -> Result<(), String> {
        self.backend.log.drop_queues(&[topic]).await
    }

    /// Removes a topic's messages below a position.
    pub async fn drop_queues_below(&self, topic: &str, deleted_at: PhysicalOffset) -> Result<(), String> {
        self.backend.log.drop_queues_below(&[(topic, deleted_at)]).await
    }

    /// Queues effects.
    pub fn carry_out(&self, effects: Vec<Effect>) {
        self.backend.tables.submit(effects);
    }

    /// Queues effects; the future completes when they are applied.
    pub fn carry_out_now(&self, effects: Vec<Effect>) -> impl Future<Output = Result<(), String>> + use<> {
        let applied = self.backend.tables.apply(effects);
        async move { Ok(applied.await?) }
    }

    /// Saves and applies settings. The outer error is that the broker is stopping.
    pub async fn update_settings(&self, text: String) -> Result<Result<Update, SettingsError>, String> {
        Ok(self.backend.tables.flusher.update_settings(text).await?)
    }

    /// Applies the retention settings.
    pub fn set_retention(&self) {
        self.backend.maintenance.set_retention(retention_policy(&self.backend.node.settings()));
    }
}

/// Monotonic time, for leases and timeouts.
pub fn monotonic(env: &Env) -> Millis {
    env.clock.monotonic_ms()
}
