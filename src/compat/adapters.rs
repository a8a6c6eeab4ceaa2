//! Released actors and functions that take a [`Shared`]. Each delegates to its current counterpart.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::Shared;
use crate::actors::broker::delayed::{self, DelayMessage};
use crate::actors::broker::deliveries::Deliveries;
use crate::actors::broker::metadata_flusher;
use crate::actors::broker::registration::{self, RegistrarMessage};
use crate::actors::broker::slave_sync::{self, MetadataSyncMessage};
use crate::actors::broker::timed::{self, TimerMessage};
use crate::actors::broker::transaction_checker::{self, TransactionMessage};
use crate::actors::offloaded::Offloaded;
use crate::actors::settings_file::SettingsFile;
use crate::actors::state::{FlusherMessage, QueueCache, QueueHandles, Saved};
use crate::broker::admin::facts::DelayProgress;
use crate::frontend::remoting::handlers::{self, Refused};
use crate::frontend::remoting::service::BrokerService;
use crate::net::ConnectionHandle;
use crate::proto::remoting::{Command, ExtFields, Response};
use crate::store::StoreError;

/// Declares an actor that converts its arguments and is `$actor` from then on.
macro_rules! adapter {
    ($name:ident, $actor:path, $message:ty, $state:ty, |$myself:ident, $given:ident: $arguments:ty| $converted:expr) => {
        #[doc = concat!("Runs `", stringify!($actor), "`.")]
        pub struct $name;

        impl Actor for $name {
            type Msg = $message;
            type State = $state;
            type Arguments = $arguments;

            async fn pre_start(
                &self,
                $myself: ActorRef<$message>,
                $given: $arguments,
            ) -> Result<$state, ActorProcessingErr> {
                let arguments = $converted;
                $actor.pre_start($myself, arguments).await
            }

            async fn handle(
                &self,
                myself: ActorRef<$message>,
                message: $message,
                state: &mut $state,
            ) -> Result<(), ActorProcessingErr> {
                $actor.handle(myself, message, state).await
            }
        }
    };
}

/// What [`DelayActor`] starts with.
pub struct DelayArguments {
    /// The broker's state.
    pub shared: Arc<Shared>,
    /// `delayOffset.json`
    pub file: Saved,
}

adapter!(DelayActor, delayed::DelayActor, DelayMessage, Offloaded<delayed::State>, |myself, given: DelayArguments| {
    let parts = &given.shared.backend;
    let node = parts.node.clone();
    let log = parts.log.clone();
    let tables = parts.tables.clone();
    delayed::DelayArguments { node, log, tables, file: given.file }
});

adapter!(TimerActor, timed::TimerActor, TimerMessage, Offloaded<timed::State>, |myself, shared: Arc<Shared>| {
    let parts = &shared.backend;
    let node = parts.node.clone();
    let log = parts.log.clone();
    let tables = parts.tables.clone();
    timed::TimerArguments { node, log, tables, status: parts.timer.clone() }
});

adapter!(
    TransactionActor,
    transaction_checker::TransactionChecker,
    TransactionMessage,
    Offloaded<transaction_checker::State>,
    |myself, shared: Arc<Shared>| transaction_checker::TransactionArguments {
        node: shared.backend.node.clone(),
        log: shared.backend.log.clone(),
        tables: shared.backend.tables.clone(),
        peers: shared.backend.peers.clone(),
        half_messages: shared.backend.half_messages.clone(),
    }
);

adapter!(Registrar, registration::Registrar, RegistrarMessage, registration::State, |myself, shared: Arc<Shared>| {
    shared.start_role(myself.get_cell()).await?;
    shared.owner.registrar.bind(myself.clone());
    let parts = &shared.backend;
    registration::RegistrarArguments {
        node: parts.node.clone(),
        tables: parts.tables.clone(),
        role: parts.role.clone(),
    }
});

/// What [`Keeper`] starts with.
pub struct KeeperArguments {
    /// The broker's state.
    pub shared: Arc<Shared>,
    /// `topics.json` and its changes
    pub topics: Saved,
    /// `subscriptionGroup.json` and its changes
    pub groups: Saved,
    /// `consumerOffset.json`
    pub offsets: Saved,
    /// `queueLocks.json`
    pub locks: Saved,
    /// Settings that requests changed.
    pub settings: SettingsFile,
    /// Registers with the NameServers.
    pub registrar: ActorRef<RegistrarMessage>,
}

adapter!(
    Keeper,
    metadata_flusher::MetadataFlusher,
    FlusherMessage,
    metadata_flusher::State,
    |myself, given: KeeperArguments| metadata_flusher::FlusherArguments {
        node: given.shared.backend.node.clone(),
        log: given.shared.backend.log.clone(),
        tables: given.shared.backend.tables.clone(),
        peers: given.shared.backend.peers.clone(),
        replication: given.shared.backend.replication.clone(),
        maintenance: given.shared.backend.maintenance.clone(),
        topics: given.topics,
        groups: given.groups,
        offsets: given.offsets,
        locks: given.locks,
        modes: None,
        settings: given.settings,
        registrar: given.registrar.into(),
    }
);

/// What [`MetadataSync`] starts with.
pub struct MetadataSyncArguments {
    /// The broker's state.
    pub shared: Arc<Shared>,
    /// Asks who the master is when this one is gone.
    pub registrar: ActorRef<RegistrarMessage>,
    /// Saves the delay progress.
    pub delay: ActorRef<DelayMessage>,
}

adapter!(
    MetadataSync,
    slave_sync::MetadataSync,
    MetadataSyncMessage,
    slave_sync::State,
    |myself, given: MetadataSyncArguments| slave_sync::MetadataSyncArguments {
        node: given.shared.backend.node.clone(),
        log: given.shared.backend.log.clone(),
        tables: given.shared.backend.tables.clone(),
        replication: given.shared.backend.replication.clone(),
        registrar: given.registrar.into(),
        delay: given.delay.into(),
    }
);

/// The progress of each delay level that was ever used.
pub fn progress(shared: &Shared) -> Vec<DelayProgress> {
    delayed::progress(&shared.backend.node, &shared.backend.log, &shared.backend.tables)
}

/// Positions of the given-up messages that were resumed.
pub fn resumed(shared: &Shared) -> Result<BTreeSet<i64>, StoreError> {
    transaction_checker::resumed::resumed(&shared.backend.log)
}

impl Deliveries {
    /// For a broker.
    pub fn new(shared: Arc<Shared>) -> Self {
        Deliveries::of(&shared.backend.node, &shared.backend.log, &shared.backend.tables)
    }
}

impl QueueCache {
    /// The queue, created if it does not exist.
    pub fn get(&mut self, shared: &Shared, topic: &str, queue_id: u32) -> Result<QueueHandles, StoreError> {
        self.handles(&shared.backend.log, topic, queue_id)
    }
}

impl BrokerService {
    /// Serves with this state.
    pub fn new(shared: Arc<Shared>) -> Self {
        BrokerService::serving(Arc::clone(&shared.backend))
    }
}

/// A request and where it came from.
pub struct Call {
    /// The broker's state.
    pub shared: Arc<Shared>,
    /// The connection it came over.
    pub connection: ConnectionHandle,
    /// The peer's address.
    pub peer: SocketAddr,
    /// The request.
    pub command: Command,
}

impl Call {
    /// The request's fields.
    pub fn ext(&self) -> Result<ExtFields<'_>, Refused> {
        Ok(self.command.ext_fields()?)
    }
}

/// Serves a request other than a send or a pull.
pub async fn handle(Call { shared, connection, peer, command }: Call) -> Response {
    let lane = shared.backend.log.cold_reads.lane(None);
    // The program that calls this is trusted.
    handlers::handle(handlers::Call {
        is_relayed: false,
        is_first_send_back: false,
        backend: Arc::clone(&shared.backend),
        connection,
        lane,
        peer,
        command,
        ticket: None,
    })
    .await
}

/// Refuses a change at a slave.
pub fn only_on_master(call: &Call, what: &'static str) -> Result<(), Refused> {
    Ok(crate::ops::only_on_master(&call.shared.backend.node, what)?)
}
