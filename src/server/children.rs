//! Starts and stops the children of the `Broker` actor, in the order that they depend on.

use std::sync::Arc;

use ractor::{Actor, ActorCell, SpawnErr};

use crate::actors::broker::delayed::{DelayActor, DelayArguments, DelayHandle};
use crate::actors::broker::log_repair::LogRepair;
use crate::actors::broker::metadata_flusher::{FlusherArguments, MetadataFlusher};
use crate::actors::broker::registration::{Registrar, RegistrarArguments, RegistrarHandle};
use crate::actors::broker::role::promotion::{PromotionActor, PromotionArguments};
use crate::actors::broker::slave_sync::{MetadataSync, MetadataSyncArguments};
use crate::actors::broker::timed::{TimerActor, TimerArguments, TimerHandle};
use crate::actors::broker::transaction_checker::{TransactionArguments, TransactionChecker};
use crate::actors::settings_file::SettingsFile;
use crate::actors::state::{NotApplied, Saved};
use crate::frontend::Backend;

/// The files that the `MetadataFlusher` saves.
pub(super) struct TableFiles {
    pub topics: Saved,
    pub groups: Saved,
    pub offsets: Saved,
    pub locks: Saved,
}

/// The addresses that [`Backend`] does not hold, since no request needs them.
pub(super) struct Children {
    backend: Arc<Backend>,
    supervisor: ActorCell,
    pub registrar: RegistrarHandle,
    delay: DelayHandle,
    timer: TimerHandle,
}

impl Children {
    pub(super) fn new(backend: &Arc<Backend>, supervisor: ActorCell) -> Children {
        let (registrar, delay, timer) = Default::default();
        Children { backend: Arc::clone(backend), supervisor, registrar, delay, timer }
    }

    /// Starts the actors that apply the tables' effects. They write nothing to the log.
    pub(super) async fn start_metadata(&self, files: TableFiles) -> Result<(), SpawnErr> {
        let Backend { node, log, tables, replication, maintenance, following, .. } = &*self.backend;
        let arguments = RegistrarArguments {
            node: node.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            following: following.clone(),
        };
        self.registrar.spawn(Registrar, arguments, self.supervisor.clone()).await?;
        let arguments = FlusherArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            peers: self.backend.peers.clone(),
            replication: replication.clone(),
            maintenance: maintenance.clone(),
            topics: files.topics,
            groups: files.groups,
            offsets: files.offsets,
            locks: files.locks,
            settings: SettingsFile::new(Arc::clone(&node.env.disk), node.settings().config.settings_path()),
            registrar: self.registrar.clone(),
        };
        tables.flusher.spawn(MetadataFlusher, arguments, self.supervisor.clone()).await
    }

    /// Starts the actors that write to the log by themselves, and those of a slave.
    pub(super) async fn start_writers(&self, delay_file: Saved) -> Result<(), SpawnErr> {
        let Backend { node, log, tables, replication, transactions, following, .. } = &*self.backend;
        let supervisor = || self.supervisor.clone();
        Actor::spawn_linked(None, LogRepair, (node.clone(), log.clone()), supervisor()).await?;

        // The first writer: it looks for a commit that a crash cut in two at the log's end.
        let arguments = TransactionArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            peers: self.backend.peers.clone(),
            half_messages: self.backend.half_messages.clone(),
        };
        transactions.spawn(TransactionChecker, arguments, supervisor()).await?;

        let arguments =
            DelayArguments { node: node.clone(), log: log.clone(), tables: tables.clone(), file: delay_file };
        self.delay.spawn(DelayActor, arguments, supervisor()).await?;

        let status = self.backend.timer.clone();
        let arguments = TimerArguments { node: node.clone(), log: log.clone(), tables: tables.clone(), status };
        self.timer.spawn(TimerActor, arguments, supervisor()).await?;

        let arguments = MetadataSyncArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            registrar: self.registrar.clone(),
            delay: self.delay.clone(),
        };
        following.slave_sync.spawn(MetadataSync, arguments, supervisor()).await?;

        let arguments = PromotionArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            following: following.clone(),
            transactions: transactions.clone(),
            delay: self.delay.clone(),
            timer: self.timer.clone(),
            registrar: self.registrar.clone(),
        };
        self.backend.promotion.spawn(PromotionActor, arguments, supervisor()).await
    }

    /// Stops the writers, saves the tables and completes the index. The error is the first thing that was not saved.
    pub(super) async fn stop(&self) -> Result<(), NotApplied> {
        // What it could not save is read from the log at the next start.
        let _ = self.backend.transactions.stop().await;
        let delays = self.delay.stop().await;
        let timer = self.timer.stop().await;
        let tables = self.backend.tables.flusher.flush().await;
        // What is not indexed now is at the next start.
        let _ = self.backend.maintenance.drain().await;
        delays.and(timer).and(tables)
    }
}
