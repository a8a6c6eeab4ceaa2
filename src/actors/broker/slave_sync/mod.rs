//! The slave's side of [`metadata_sync`](crate::broker::metadata_sync): waits for changes at the master, copies the tables
//! that have changed, takes them over.
//!
//! One question is under way at a time, in a task of its own; what it brings is taken over here, one after the other with
//! [`MetadataSyncMessage::Stop`]: nothing of the old master counts after a promotion.
//!
//! Once its group is adopted, the actor of a member only starts and stops a `Mirror`, and [`stamps`] is the master's side.

mod copy;
mod drain;
mod fetch;
mod history;
mod mirror;
pub(crate) mod stamps;
mod users;

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::delayed::DelayHandle;
use super::registration::RegistrarHandle;
use super::timed::ApacheProgress;
use crate::actors::address::{Address, Stopping};
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::log_progress::{HeldProgress, LogProgress};
use crate::broker::metadata_sync::{rest_ms, Marks, ASK_EVERY_MS, RETRY_MS};
use crate::broker::offsets::Teller;
use crate::broker::Effect;
use crate::env::Canary;
use crate::net::OwnedConnection;
use crate::proto::body::DeletedTopics;
use crate::proto::PhysicalOffset;
use crate::store::Trouble;

use copy::{copy, Copied};
pub use copy::{header, marks};
use mirror::Mirror;

/// How often the log is looked at while progress waits for it.
const RELEASE_LOOK: Duration = Duration::from_millis(200);

/// What the actor is told.
pub enum MetadataSyncMessage {
    /// Follow this master from now on.
    Follow {
        /// Its `ip:port`.
        address: String,
    },
    /// Ask the master again.
    Ask {
        /// Questions to former masters do not count.
        round: u64,
    },
    /// A question has ended.
    Asked {
        /// Which.
        round: u64,
        /// What it brought.
        outcome: anyhow::Result<Box<Copied>>,
    },
    /// Look whether the log has come that some progress waits for.
    Release,
    /// Take nothing over any more, until there is another one to follow.
    Stop {
        /// Told when that is so.
        done: oneshot::Sender<()>,
    },
}

pub(crate) type SlaveSyncHandle = Address<MetadataSyncMessage>;

impl SlaveSyncHandle {
    /// Copies the tables of the master at `address` from now on.
    pub(crate) fn follow(&self, address: String) {
        self.tell(MetadataSyncMessage::Follow { address });
    }

    /// When this returns, nothing more of the master's tables is applied.
    pub(crate) async fn stop(&self) -> Result<(), Stopping> {
        self.ask(|done| MetadataSyncMessage::Stop { done }).await
    }
}

/// Keeps a slave's tables equal to those of its master.
pub(crate) struct MetadataSync;

#[derive(Clone)]
pub(crate) struct MetadataSyncArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    /// Asks who the master is when this one is gone.
    pub registrar: RegistrarHandle,
    /// Saves the delay progress.
    pub delay: DelayHandle,
}

#[doc(hidden)]
pub struct State {
    arguments: MetadataSyncArguments,
    /// With failover.
    mirror: Option<Arc<Mirror>>,
    master: Option<String>,
    round: u64,
    connection: Option<OwnedConnection>,
    /// How far the tables are that were taken over last.
    seen: Option<Marks>,
    /// The process of the master that they came from.
    incarnation: Option<u64>,
    /// What an Apache master has delivered of timed messages; kept once the log is here that has the copies.
    timed: Option<ApacheProgress>,
    /// Some master has told this process its offsets.
    has_heard: bool,
    held: HeldProgress,
    /// A `Release` is on its way.
    release_armed: bool,
    /// Where the own log began when the master last told of its expired queues.
    numbered_at: Option<PhysicalOffset>,
    copying: Trouble,
}

impl Drop for State {
    fn drop(&mut self) {
        self.mirror.iter().for_each(|mirror| mirror.cancel());
    }
}

impl Actor for MetadataSync {
    type Msg = MetadataSyncMessage;
    type State = State;
    type Arguments = MetadataSyncArguments;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(State {
            mirror: arguments.node.member().map(|failover| Mirror::new(arguments.clone(), failover.clone())),
            arguments,
            master: None,
            round: 0,
            connection: None,
            seen: None,
            incarnation: None,
            timed: None,
            has_heard: false,
            held: HeldProgress::default(),
            release_armed: false,
            numbered_at: None,
            copying: Trouble::default(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            MetadataSyncMessage::Follow { address } => state.follow(&myself, address),
            MetadataSyncMessage::Ask { round } if round == state.round => state.ask(&myself),
            MetadataSyncMessage::Asked { round, outcome } if round == state.round => {
                state.keep_timed().await;
                state.asked(&myself, outcome).await;
            }
            MetadataSyncMessage::Ask { .. } | MetadataSyncMessage::Asked { .. } => {}
            MetadataSyncMessage::Release => {
                state.release_armed = false;
                state.release(&myself);
            }
            MetadataSyncMessage::Stop { done } => {
                if let Some(mirror) = &state.mirror {
                    mirror.stop().await;
                }
                state.release_last(&myself);
                if !state.arguments.node.env.canary(Canary::StaleOffsetsPushed) {
                    state.round += 1;
                }
                (state.master, state.connection, state.seen) = (None, None, None);
                state.keep_timed().await;
                state.arguments.node.access.stop_copying().await;
                let _ = done.send(());
            }
        }
        Ok(())
    }
}

impl State {
    fn follow(&mut self, myself: &ActorRef<MetadataSyncMessage>, address: String) {
        let is_admitted = self.arguments.node.member().is_some_and(|failover| failover.standing().id.is_some());
        if let Some(mirror) = self.mirror.as_ref().filter(|_| is_admitted) {
            if self.master.replace(address).is_none() {
                mirror.start();
            }
            return;
        }
        if self.master.as_ref() == Some(&address) {
            return;
        }
        if self.arguments.node.failover.is_some() {
            let mut effects = Vec::new();
            self.arguments.tables.locks().on_holders_unknown(&mut effects);
            self.arguments.tables.submit(effects);
        }
        tracing::info!(master = address, "copying topics, groups and offsets from the master");
        users::copy_from(&self.arguments.node, self.arguments.replication.ha.clone(), address.clone());
        if self.master.replace(address).is_some() {
            self.master_is_away();
        }
        (self.connection, self.seen, self.timed) = (None, None, None);
        self.release_last(myself);
        self.round += 1;
        self.ask(myself);
    }

    fn ask(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        let Some(address) = self.master.clone() else { return };
        let MetadataSyncArguments { node, log, replication, .. } = &self.arguments;
        let (node, log, replication) = (Arc::clone(node), Arc::clone(log), Arc::clone(replication));
        let (seen, round) = (self.seen, self.round);
        let (connection, numbered_at, myself) = (self.connection.take(), self.numbered_at, myself.clone());
        ractor::concurrency::spawn(async move {
            let outcome = copy(&node, &log, &replication, &address, connection, seen, numbered_at).await.map(Box::new);
            // An actor that is gone means that the broker is stopping.
            let _ = myself.cast(MetadataSyncMessage::Asked { round, outcome });
        });
    }

    async fn asked(&mut self, myself: &ActorRef<MetadataSyncMessage>, outcome: anyhow::Result<Box<Copied>>) {
        self.copying.note("copy topics, groups and offsets from the master", &outcome);
        let pause = match outcome {
            Ok(copied) => self.take_over(*copied).await,
            Err(_) => {
                self.seen = None;
                self.release_last(myself);
                self.master_is_away();
                // Perhaps it is gone for good, and another one takes its place.
                self.arguments.registrar.look_for_master();
                Duration::from_millis(RETRY_MS)
            }
        };
        self.release(myself);
        let round = self.round;
        myself.send_after(pause, move || MetadataSyncMessage::Ask { round });
    }

    fn master_is_away(&self) {
        let MetadataSyncArguments { node, log, tables, .. } = &self.arguments;
        tables.offsets().master_is_away(node.now(), |topic, id| log.store.stored_end(topic, id));
    }

    /// Takes over the progress that the log bears out by now, for good: no power cut and no other master takes that part away.
    fn release(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        let MetadataSyncArguments { node, log, tables, .. } = &self.arguments;
        let mut effects = Vec::new();
        let mut safe = log.store.confirmed().min(log.store.flushed());
        if node.env.canary(Canary::ProgressAheadOfLog) {
            safe = PhysicalOffset(u64::MAX);
        }
        while let Some(LogProgress { delays, transactions, .. }) = self.held.release(safe) {
            if let Some(transactions) = transactions {
                tables.offsets().follow_some(&transactions, node.now(), &mut effects);
            }
            if delays.is_some_and(|delays| tables.delays().follow(delays)) {
                self.arguments.delay.save();
            }
        }
        tables.submit(effects);
        if !self.held.is_empty() && !std::mem::replace(&mut self.release_armed, true) {
            myself.send_after(RELEASE_LOOK, || MetadataSyncMessage::Release);
        }
    }

    /// The log may go on otherwise than it did at who told this progress.
    fn release_last(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        self.release(myself);
        self.held = HeldProgress::default();
    }

    /// Before it is replaced, and before a promotion: what the copied log does not cover would be left out for good.
    async fn keep_timed(&mut self) {
        let store = &self.arguments.log.store;
        let Some(timed) = self.timed.take_if(|timed| timed.is_covered(store)) else { return };
        if let Err(error) = timed.keep(store).await {
            tracing::warn!(%error, "cannot save the master's timer checkpoint");
        }
    }

    /// Returns how long to rest.
    async fn take_over(&mut self, copied: Copied) -> Duration {
        let Copied {
            connection,
            marks,
            connected,
            took,
            log_min,
            group,
            topics,
            deleted,
            mut expired,
            groups,
            modes,
            offsets,
            progress,
            timed,
        } = copied;
        let incarnation = marks.map(|marks| marks.incarnation);
        // An Apache master does not say whether it was restarted: it may have been whenever its connection ended.
        let anew = if marks.is_some() { incarnation != self.incarnation } else { connected };
        let promoted = group
            .as_ref()
            .is_some_and(|group| group.state_version != self.arguments.replication.group.get().state_version);
        let teller = match anew {
            false => Teller::Same,
            true if promoted || !self.has_heard => Teller::Unknown,
            true => Teller::Restarted,
        };
        if anew {
            self.held = HeldProgress::default();
        }
        let mut effects = Vec::new();
        self.keep_log(log_min);
        if let Some(deleted) = deleted {
            self.delete(deleted, anew && offsets.is_some()).await;
        }
        let MetadataSyncArguments { node, log, tables, replication, .. } = &self.arguments;
        if offsets.is_some() {
            // These offsets are the new topics'.
            log.store.take_topics_begun_anew().await;
        }
        if node.env.canary(Canary::ExpiredQueuesForgotten) {
            expired = None;
        }
        if let Some((expired, own_min)) = expired {
            log.writer.number_on(expired);
            self.numbered_at = Some(own_min);
        }
        if let Some(topics) = topics {
            tables.topics().follow(topics, anew, &mut effects);
        }
        if let Some(groups) = groups {
            let listed: BTreeSet<String> = groups.subscription_group_table.keys().cloned().collect();
            let deleted = tables.groups().follow(groups, anew, &mut effects);
            if let Some(modes) = modes {
                let is_lost = |group: &str| !listed.contains(group) && tables.group_directory.get(group).is_some();
                tables.modes().follow(modes, is_lost, &mut effects);
            }
            // Also what is kept for a master that may have lost it. Offsets that the master still has come next.
            for group in deleted.iter().filter(|_| offsets.is_some()) {
                tables.offsets().remove_group(group);
            }
            // At once: after a crash the saved groups would not show that these offsets are a deleted group's.
            effects.extend((!deleted.is_empty()).then_some(Effect::PersistOffsets));
        }
        if let Some(offsets) = offsets {
            tables.offsets().follow(offsets, teller, node.now(), &mut effects);
            self.has_heard = true;
        }
        if let Some(progress) = progress {
            self.held.hold(progress);
        }
        if timed.is_some() {
            self.timed = timed;
        }
        tables.submit(effects);
        if let Some(group) = group {
            replication.group.change(|own| *own = group).await;
        }
        replication.has_copied_tables.store(true, Ordering::Release);
        (self.seen, self.incarnation, self.connection) = (marks, incarnation, Some(connection));
        match marks {
            Some(_) => Duration::from_millis(rest_ms(took.as_millis() as u64)),
            None => Duration::from_millis(ASK_EVERY_MS),
        }
    }

    /// What waits in the log for its time the master knows: what it still has stays here too.
    fn keep_log(&self, log_min: Option<PhysicalOffset>) {
        let MetadataSyncArguments { node, log, .. } = &self.arguments;
        if node.env.canary(Canary::SlaveDeletesFirst) {
            return;
        }
        if log_min.is_some() {
            log.store.pin(log_min);
        }
    }

    /// Messages of deleted topics go, and those of newer topics of the same names stay. `anew`: a process of the master tells
    /// its offsets for the first time.
    async fn delete(&self, deleted: DeletedTopics, anew: bool) {
        let MetadataSyncArguments { node, log, tables, .. } = &self.arguments;
        if anew {
            // The log may have shown the deletion already, so what the store knows says nothing of the offsets.
            tables.offsets().forget_told(|topic| deleted.deleted.contains_key(topic), node.now());
        }
        log.knows_deletions.store(true, Ordering::Release);
        if let Err(error) = log.store.expect_deletions_of(deleted.epoch).await {
            tracing::error!(%error, "cannot clear the topic deletions recorded for a former master");
        }
        for (topic, deleted_at) in deleted.deleted {
            // A slave that was away may see the topic before and after, and never without.
            if log.store.deleted_at(&topic).await.0 < deleted_at && self.seen.is_none() {
                tables.offsets().remove_topic(&topic);
            }
            if let Err(why) = log.drop_queues_below(&topic, PhysicalOffset(deleted_at)).await {
                tracing::error!(why, "cannot remove the queues of a topic that the master deleted");
            }
        }
    }
}
