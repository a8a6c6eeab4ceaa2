//! Starts and stops the children of the `Broker` actor in dependency order.

use std::sync::Arc;

use ractor::ActorCell;

use crate::actors::broker::delayed::{DelayActor, DelayArguments};
use crate::actors::broker::log_repair::LogRepair;
use crate::actors::broker::metadata_flusher::{FlusherArguments, MetadataFlusher};
use crate::actors::broker::pop_journal::{JournalArguments, PopJournal};
use crate::actors::broker::registration::{Registrar, RegistrarArguments};
use crate::actors::broker::role::RoleOwner;
use crate::actors::broker::role::promotion::{PromotionActor, PromotionArguments};
use crate::actors::broker::slave_sync::{MetadataSync, MetadataSyncArguments};
use crate::actors::broker::tier::TierActor;
use crate::actors::broker::timed::{TimerActor, TimerArguments};
use crate::actors::broker::transaction_checker::{TransactionArguments, TransactionChecker};
use crate::actors::settings_file::SettingsFile;
use crate::actors::state::{NotApplied, Saved};
use crate::env::{StartError, spawn_actor};
use crate::frontend::Backend;
use crate::store::tier::Follower;

/// The files that the `MetadataFlusher` saves.
pub(super) struct TableFiles {
    pub topics: Saved,
    pub groups: Saved,
    pub offsets: Saved,
    pub locks: Saved,
    pub modes: Saved,
}

/// Holds the addresses of all children: those that requests need in `backend`, the others in `owner`.
pub(super) struct Children {
    backend: Arc<Backend>,
    pub owner: Arc<RoleOwner>,
    supervisor: ActorCell,
}

impl Children {
    pub(super) fn new(backend: &Arc<Backend>, owner: &Arc<RoleOwner>, supervisor: ActorCell) -> Children {
        Children { backend: Arc::clone(backend), owner: Arc::clone(owner), supervisor }
    }

    /// Starts the actors that register the metadata tables with the NameServers and save them to disk. These actors
    /// write nothing to the commit log.
    pub(super) async fn start_metadata(&self, files: TableFiles) -> Result<(), StartError> {
        let Backend { node, log, tables, replication, maintenance, role, .. } = &*self.backend;
        let arguments = RegistrarArguments { node: node.clone(), tables: tables.clone(), role: role.clone() };
        self.owner.registrar.spawn(Registrar, arguments, self.supervisor.clone()).await?;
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
            modes: files.modes,
            settings: SettingsFile::new(Arc::clone(&node.env.disk), node.settings().config.settings_path()),
            registrar: self.owner.registrar.clone(),
        };
        tables.flusher.spawn(MetadataFlusher, arguments, self.supervisor.clone()).await
    }

    /// Starts the actors that append to the log on their own, and those that a slave needs.
    pub(super) async fn start_writers(&self, delay_file: Saved) -> Result<(), StartError> {
        let Backend { node, log, tables, replication, transactions, role, .. } = &*self.backend;
        let supervisor = || self.supervisor.clone();
        spawn_actor(LogRepair, (node.clone(), log.clone()), Some(supervisor())).await?;

        // This writer starts first, because it checks the log's end for a transaction commit that a crash left half
        // written.
        let arguments = TransactionArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            peers: self.backend.peers.clone(),
            half_messages: self.backend.half_messages.clone(),
        };
        transactions.spawn(TransactionChecker, arguments, supervisor()).await?;

        let arguments = JournalArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
        };
        tables.ledgers.journal.spawn(PopJournal, arguments, supervisor()).await?;

        let arguments =
            DelayArguments { node: node.clone(), log: log.clone(), tables: tables.clone(), file: delay_file };
        self.owner.delay.spawn(DelayActor, arguments, supervisor()).await?;

        let status = self.backend.timer.clone();
        let arguments = TimerArguments { node: node.clone(), log: log.clone(), tables: tables.clone(), status };
        self.owner.timer.spawn(TimerActor, arguments, supervisor()).await?;

        let arguments = MetadataSyncArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            registrar: self.owner.registrar.clone(),
            delay: self.owner.delay.clone(),
        };
        self.owner.slave_sync.spawn(MetadataSync, arguments, supervisor()).await?;

        let arguments = PromotionArguments {
            node: node.clone(),
            log: log.clone(),
            tables: tables.clone(),
            replication: replication.clone(),
            role: role.clone(),
            slave_sync: self.owner.slave_sync.clone(),
            transactions: transactions.clone(),
        };
        self.owner.promotion.spawn(PromotionActor, arguments, supervisor()).await
    }

    /// Starts the object storage actor, the last writer. A store without a bucket does not need it.
    pub(super) async fn start_tier(&self, follower: Follower) -> Result<(), StartError> {
        let arguments = (self.backend.tier_parts(), follower, self.backend.maintenance.clone());
        self.backend.tier.spawn(TierActor, arguments, self.supervisor.clone()).await
    }

    /// Stops the actors that append to the log, saves the tables and completes the index. Returns the first error
    /// in saving.
    pub(super) async fn stop(&self) -> Result<(), NotApplied> {
        let _ = self.backend.tier.stop().await;
        // State that these fail to save is rebuilt from the log at the next start.
        let _ = self.backend.transactions.stop().await;
        let _ = self.backend.tables.ledgers.stop().await;
        let delays = self.owner.delay.stop().await;
        let timer = self.owner.timer.stop().await;
        let tables = self.backend.tables.flusher.flush().await;
        // Records that are not indexed now are indexed at the next start.
        let _ = self.backend.maintenance.drain().await;
        delays.and(timer).and(tables)
    }
}
