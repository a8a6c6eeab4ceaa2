//! A broker: its actors, what they share, and how they start and stop.
//!
//! | actor | does | ends |
//! | --- | --- | --- |
//! | [`BrokerActor`] | watches the others | with the broker |
//! | log writer | writes the log | the broker stops: it cannot trust its log |
//! | keeper | carries out effects of the rules | the broker stops |
//! | transactions | store what producers decide, ask those that do not | the broker stops |
//! | delay scheduler | delivers delayed messages once they are due | the broker stops |
//! | timer | delivers messages with a time of their own in the second they ask for | the broker stops |
//! | housekeeper | builds the index, deletes what has expired | the broker stops |
//! | registrar | tells the NameServers what is here | the broker stops |
//! | promotion | makes a slave the master | the broker stops |
//! | metadata sync | keeps a slave's tables those of its master | the broker stops |
//! | listeners and their sessions | requests and answers | a session alone, with its connection |

mod catch_up;
pub mod delay;
pub mod due;
pub mod errors;
pub mod handlers;
mod health;
pub mod housekeeper;
pub(crate) mod identity;
pub mod keeper;
mod mender;
pub mod metadata_sync;
mod modules;
mod opening;
mod options;
mod parked;
mod pull;
pub mod promotion;
mod promotion_record;
mod reconfigure;
pub mod registrar;
pub mod replica_group;
pub mod replication;
mod restore;
pub mod saved;
mod send;
pub mod service;
pub mod shared;
mod still_master;
pub mod timer;
pub mod transaction;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use tokio::sync::{oneshot, watch};

use self::delay::{DelayActor, DelayArguments, DelayMessage};
use self::housekeeper::{Housekeeper, HousekeeperArguments, HousekeeperMessage};
use self::identity::{as_written, role_of, OwnHosts};
use self::keeper::{Keeper, KeeperArguments, KeeperMessage};
use self::mender::Mender;
use self::metadata_sync::{MetadataSync, MetadataSyncArguments};
use self::options::{boot_options, disk_guard, group_rules, topic_rules, writer_options};
use self::promotion::{PromotionActor, PromotionArguments};
use self::promotion_record::{resume_role, PromotionRecord};
use self::registrar::{Registrar, RegistrarMessage};
use self::replication::{Replication, RunningReplication};
use self::saved::Saved;
use self::service::BrokerService;
use self::shared::{Parts, Settings, Shared};
use self::timer::{TimerActor, TimerMessage};
use self::transaction::{TransactionActor, TransactionMessage};
use super::ha::{HaMasterHandle, HaStatus};
use super::log_writer::LogWriterHandle;
use super::net::{ListenerHandle, ListenerOptions};
use super::settings_file::SettingsFile;
use crate::broker::groups::GroupTable;
use crate::broker::offsets::OffsetTable;
use crate::broker::topics::TopicTable;
use crate::broker::Effect;
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::env::{Env, Listener};
use crate::store::Opened;

/// How long sessions get to take their last answers.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);

/// A running broker.
pub struct BrokerHandle {
    shared: Arc<Shared>,
    listener: ListenerHandle,
    old_clients: Option<ListenerHandle>,
    workers: Workers,
    keeper: ActorRef<KeeperMessage>,
    housekeeper: ActorRef<HousekeeperMessage>,
    registrar: ActorRef<RegistrarMessage>,
    replication: RunningReplication,
    root: ActorRef<BrokerMessage>,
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
        let env = &env.with_own_failures();
        settings.check().map_err(|reason| anyhow::anyhow!("settings: {reason}"))?;
        let BrokerSettings { mut config, mut extra } = settings;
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
        let modules = modules::load(&*env.disk, &config.filter_modules_dir)?;
        let advertised = hosts.advertised(env, address);
        let own = as_written(&config.broker_ip1, advertised);
        resume_role(env, &mut config, &own).await;
        let role = role_of(&mut config);
        let (tables, Opened { store, mut writer, dispatcher, .. }) = opening::open(env, &config, advertised).await?;
        if role.is_slave() {
            PromotionRecord::of(env, &config).remove().await?;
        }
        let ((topics_file, topics), (groups_file, groups)) = (tables.topics, tables.groups);
        let ((offsets_file, offsets), (delays_file, delays)) = (tables.offsets, tables.delays);
        let (locks_file, locks) = tables.locks;

        let (failure_sender, failure) = watch::channel(None);
        let (root, _) = Actor::spawn(None, BrokerActor, failure_sender).await?;
        let replication = Replication::open(env, &config, &store, &mut writer)?;
        let arguments = HousekeeperArguments {
            env: env.clone(),
            store: Arc::clone(&store),
            ha: replication.ha.clone(),
            dispatcher,
            guard: disk_guard(&config, &store),
            clean_every: Duration::from_millis(config.clean_resource_interval.max(100)),
        };
        let (housekeeper, dispatch) = Housekeeper::start(arguments, &root).await?;
        let parts = (replication.quorum.clone(), replication.signal.clone());
        let writer = LogWriterHandle::start(env, writer, writer_options(&config), dispatch, parts, &root).await?;
        let replication = replication.start(&config, address, writer.clone(), &root).await?;

        let mut effects = vec![Effect::PersistLocks];
        let wall = env.clock.now();
        let parts = Parts {
            env: env.clone(),
            delays: delay::restored(&store, &config, delays, &mut effects),
            store,
            writer,
            advertised,
            ha_address: hosts.ha_address(&config, advertised, replication.port()),
            ha: replication.ha.clone(),
            replica: replication.replica.clone(),
            topics: TopicTable::new(topic_rules(&config), &boot_options(&config), topics, wall, &mut effects)
                .with_role(role.clone()),
            groups: GroupTable::new(group_rules(&config), groups, wall, &mut effects).with_role(role.clone()),
            offsets: OffsetTable::load(offsets, config.consumer_offset_update_version_step, config.offsets_max)
                .with_canaries(env.canaries())
                .with_role(role.clone()),
            locks,
            modules,
            replica_group: tables.replica_group,
            settings: Settings::new(config, advertised, &role),
            role,
        };
        let shared = Arc::new(Shared::with_extra(parts, extra));
        let (registrar, _) = Actor::spawn_linked(None, Registrar, Arc::clone(&shared), root.get_cell()).await?;
        let arguments = KeeperArguments {
            shared: Arc::clone(&shared),
            topics: topics_file,
            groups: groups_file,
            offsets: offsets_file,
            locks: locks_file,
            settings: SettingsFile::new(Arc::clone(&env.disk), shared.settings().config.settings_path()),
            registrar: registrar.clone(),
        };
        let (keeper, _) = Actor::spawn_linked(None, Keeper, arguments, root.get_cell()).await?;
        shared.set_actors(keeper.clone(), housekeeper.clone());
        // Clients are sent here once it listens, not before.
        effects.retain(|effect| *effect != Effect::Register);
        shared.carry_out_now(effects).await.map_err(anyhow::Error::msg)?;
        // Before anything is written.
        if shared.role.takes_writes() {
            catch_up::catch_up(&shared).await;
        }
        if let Some(master) = &replication.master {
            master.open(!shared.role.is_fenced());
        }

        let workers = Workers::start(&shared, delays_file, &registrar, &root).await?;
        let (listener, old_clients) = listen(env, &shared, listener).await?;
        registrar.cast(RegistrarMessage::Register { done: None })?;
        Ok(BrokerHandle {
            shared,
            listener,
            old_clients,
            workers,
            keeper,
            housekeeper,
            registrar,
            replication,
            root,
            failure,
        })
    }

    /// The address it listens on.
    pub fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    /// The address clients are told, with a host name resolved.
    pub fn advertised(&self) -> SocketAddr {
        self.shared.advertised
    }

    /// Where old clients, which use the port two below, are served; `None` if that port was taken.
    pub fn old_clients_address(&self) -> Option<SocketAddr> {
        self.old_clients.as_ref().map(ListenerHandle::address)
    }

    /// Completes once its NameServers have been told of it, as it is now.
    pub async fn registered(&self) {
        let (done, told) = oneshot::channel();
        if self.registrar.cast(RegistrarMessage::Register { done: Some(done) }).is_ok() {
            let _ = told.await;
        }
    }

    /// Where slaves are served; `None` if that port was taken.
    pub fn ha_address(&self) -> Option<SocketAddr> {
        self.replication.master.as_ref().map(HaMasterHandle::address)
    }

    /// How replication stands.
    pub fn ha_status(&self) -> HaStatus {
        self.replication.ha.status()
    }

    /// What its sessions and actors share.
    pub fn shared(&self) -> &Arc<Shared> {
        &self.shared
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
        let _ = self.registrar.call(|reply| RegistrarMessage::Unregister { reply }, Some(DRAIN_LIMIT)).await;
        self.listener.drain(DRAIN_LIMIT).await;
        if let Some(old_clients) = &self.old_clients {
            old_clients.drain(DRAIN_LIMIT).await;
        }
        let (done, stopped) = oneshot::channel();
        if self.workers.transactions.cast(TransactionMessage::Stop { done }).is_ok() {
            // What it could not save is read from the log at the next start.
            let _ = stopped.await;
        }
        let (done, stopped) = oneshot::channel();
        let delays_saved = match self.workers.delay.cast(DelayMessage::Stop { done }) {
            Ok(()) => stopped.await.unwrap_or_else(|_| Err("the delay scheduler has ended".to_owned())),
            Err(_) => Err("the delay scheduler has ended".to_owned()),
        };
        let (done, stopped) = oneshot::channel();
        let timer_saved = match self.workers.timer.cast(TimerMessage::Stop { done }) {
            Ok(()) => stopped.await.unwrap_or_else(|_| Err("the timer has ended".to_owned())),
            Err(_) => Err("the timer has ended".to_owned()),
        };
        let (done, flushed) = oneshot::channel();
        let saved = match self.keeper.cast(KeeperMessage::Flush { done }) {
            Ok(()) => flushed.await.unwrap_or_else(|_| Err("the keeper has ended".to_owned())),
            Err(_) => Err("the keeper has ended".to_owned()),
        };
        let (done, drained) = oneshot::channel();
        if self.housekeeper.cast(HousekeeperMessage::Drain { done }).is_ok() {
            // What is not indexed now is at the next start.
            let _ = drained.await;
        }
        self.replication.stop().await;
        let closed = self.shared.writer.close(limit).await;
        self.root.stop(None);
        closed?;
        delays_saved.and(timer_saved).and(saved).map_err(anyhow::Error::msg)
    }
}

/// The actors that write to the log by themselves.
struct Workers {
    transactions: ActorRef<TransactionMessage>,
    delay: ActorRef<DelayMessage>,
    timer: ActorRef<TimerMessage>,
}

impl Workers {
    /// Starts them, and those that a slave drives them with.
    async fn start(
        shared: &Arc<Shared>,
        delays_file: Saved,
        registrar: &ActorRef<RegistrarMessage>,
        root: &ActorRef<BrokerMessage>,
    ) -> Result<Workers> {
        let (_, _) = Actor::spawn_linked(None, Mender, Arc::clone(shared), root.get_cell()).await?;
        // Before the other one that writes by itself: it looks at the log's end.
        let (transactions, _) =
            Actor::spawn_linked(None, TransactionActor, Arc::clone(shared), root.get_cell()).await?;
        shared.set_transactions(transactions.clone());

        let arguments = DelayArguments { shared: Arc::clone(shared), file: delays_file };
        let (delay, _) = Actor::spawn_linked(None, DelayActor, arguments, root.get_cell()).await?;
        let (timer, _) = Actor::spawn_linked(None, TimerActor, Arc::clone(shared), root.get_cell()).await?;

        let arguments =
            MetadataSyncArguments { shared: Arc::clone(shared), registrar: registrar.clone(), delay: delay.clone() };
        let (metadata_sync, _) = Actor::spawn_linked(None, MetadataSync, arguments, root.get_cell()).await?;
        let arguments = PromotionArguments {
            shared: Arc::clone(shared),
            metadata_sync: metadata_sync.clone(),
            delay: delay.clone(),
            timer: timer.clone(),
            registrar: registrar.clone(),
        };
        let (promotion, _) = Actor::spawn_linked(None, PromotionActor, arguments, root.get_cell()).await?;
        shared.set_slave_actors(metadata_sync, promotion);
        Ok(Workers { transactions, delay, timer })
    }
}

/// The main listener, and one two ports below for clients of RocketMQ before 4.5.
async fn listen(
    env: &Env,
    shared: &Arc<Shared>,
    listener: Box<dyn Listener>,
) -> Result<(ListenerHandle, Option<ListenerHandle>)> {
    let config = &shared.settings().config;
    let options = ListenerOptions {
        connections_max: config.sessions_max,
        idle_max: match config.server_channel_max_idle_time_seconds {
            0 => Duration::MAX,
            seconds => Duration::from_secs(seconds),
        },
        large_frame_bytes_max: config.in_flight_bytes_per_broker,
    };
    let service = Arc::new(BrokerService::new(Arc::clone(shared)));
    let listener = ListenerHandle::serve(env, listener, Arc::clone(&service), options).await?;
    let address = listener.address();
    let below = SocketAddr::new(address.ip(), address.port().saturating_sub(2));
    let old_clients = match ListenerHandle::start(env, below, service, options).await {
        Ok(listener) => Some(listener),
        Err(error) => {
            tracing::warn!("{error:#}: clients before RocketMQ 4.5 cannot send here");
            None
        }
    };
    Ok((listener, old_clients))
}

/// Supervises the actors that a broker cannot do without.
pub struct BrokerActor;

/// The supervisor is told nothing; it only hears of its children's ends.
pub enum BrokerMessage {}

impl Actor for BrokerActor {
    type Msg = BrokerMessage;
    type State = watch::Sender<Option<String>>;
    type Arguments = watch::Sender<Option<String>>;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        failure: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(failure)
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<Self::Msg>,
        event: SupervisionEvent,
        failure: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(actor, error) = event {
            let reason = format!("actor {:?} has died: {error}", actor.get_id());
            tracing::error!("{reason}");
            failure.send_replace(Some(reason));
        }
        Ok(())
    }
}
