//! Carries out the steps by which a slave becomes the master; [`role`](crate::broker::role) says which.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, select, Either};
use futures::pin_mut;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use crate::actors::address::Address;
use crate::actors::broker::delayed::{self, DelayHandle};
use crate::actors::broker::following::Following;
use crate::actors::broker::members;
use crate::actors::broker::promotion_record::{PromotionRecord, SavedRole};
use crate::actors::broker::registration::RegistrarHandle;
use crate::actors::broker::timed::TimerHandle;
use crate::actors::broker::transaction_checker::TransactionHandle;
use crate::actors::state::{sent_lately, Log, Node, Replication, Tables};
use crate::broker::role::{Progress, Promotion, Step, MASTER_ID};
use crate::broker::Effect;
use crate::env::Canary;
use crate::ha::group::ReplicaGroup;
use crate::proto::remoting::requests::{LeaveMasterResponse, Supersede};
use crate::proto::remoting::{own_request, Command};
use crate::proto::PhysicalOffset;
use crate::store::deduplication::Windows;
use crate::store::epoch::{Epochs, Lineage};

/// How long another slave may take to leave the old master: it may be about to connect to it.
const LEAVE_LIMIT: Duration = Duration::from_secs(5);

/// The field of LEAVE_MASTER that holds the state version of the master to be left, as far as the one who asks knows it.
pub(crate) const KNOWN_STATE_VERSION: &str = "stateVersion";

/// How long an old master is waited for that is told that it is none any more.
const TELL_LIMIT: Duration = Duration::from_secs(1);
/// An old master that did not answer is told again after this,
const SUPERSEDE_AGAIN_AFTER: Duration = Duration::from_secs(5);
/// so many times: ten minutes. What hangs or is cut off for longer hears it from the NameServers, and at its next start.
const SUPERSEDE_TIMES: u32 = 120;

/// What the actor is told.
pub enum PromotionMessage {
    /// Become the master.
    Promote {
        /// Although NameServers name one.
        despite_master: bool,
        /// Although other slaves do not answer, or have more of the log.
        despite_others: bool,
        /// Told when it is, or why it is not.
        done: oneshot::Sender<Result<Promoted, String>>,
    },
    /// Tell an old master again that it is none any more.
    Supersede {
        /// Where it was.
        address: String,
        /// How many times more.
        times: u32,
    },
}

/// A broker that has become the master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promoted {
    /// Its epoch.
    pub epoch: i64,
    /// Where its log ended then.
    pub end: PhysicalOffset,
}

pub(crate) type PromotionHandle = Address<PromotionMessage>;

impl PromotionHandle {
    /// Makes this slave the master. After an error it is a slave as before.
    pub(crate) async fn promote(&self, despite_master: bool, despite_others: bool) -> Result<Promoted, String> {
        self.ask(|done| PromotionMessage::Promote { despite_master, despite_others, done }).await?
    }
}

/// Runs the steps of a promotion.
pub(crate) struct PromotionActor;

/// What it starts with.
pub struct PromotionArguments {
    pub(crate) node: Arc<Node>,
    pub(crate) log: Arc<Log>,
    pub(crate) tables: Arc<Tables>,
    pub(crate) replication: Arc<Replication>,
    pub(crate) following: Arc<Following>,
    pub(crate) transactions: TransactionHandle,
    pub(crate) delay: DelayHandle,
    pub(crate) timer: TimerHandle,
    pub(crate) registrar: RegistrarHandle,
}

impl Actor for PromotionActor {
    type Msg = PromotionMessage;
    type State = PromotionArguments;
    type Arguments = PromotionArguments;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(arguments)
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            PromotionMessage::Promote { despite_master, despite_others, done } => {
                let old = state.following.followed().map(|master| master.address);
                let result = state.promote(despite_master, despite_others).await;
                if let (Ok(_), Some(address)) = (&result, old) {
                    myself.cast(PromotionMessage::Supersede { address, times: SUPERSEDE_TIMES })?;
                }
                let _ = done.send(result);
            }
            PromotionMessage::Supersede { address, times } => {
                let told = !state.node.role.takes_writes() || state.supersede(&address).await;
                if let Some(times) = times.checked_sub(1).filter(|_| !told) {
                    let again = move || PromotionMessage::Supersede { address, times };
                    myself.send_after(SUPERSEDE_AGAIN_AFTER, again);
                }
            }
        }
        Ok(())
    }
}

impl PromotionArguments {
    async fn promote(&self, despite_master: bool, despite_others: bool) -> Result<Promoted, String> {
        let role = &self.node.role;
        let mut promotion = Promotion::begin(role, despite_master).map_err(|error| error.to_string())?;
        tracing::info!(id = role.broker_id(), "this slave is to become the master");
        let (mut end, mut slaves) = (PhysicalOffset(0), BTreeSet::new());
        loop {
            let step = promotion.step();
            crate::sometimes!("a promotion takes a step");
            let result = self.carry_out(step, despite_others, &mut slaves).await;
            if let Err(why) = &result {
                tracing::error!(?step, why, "a step on the way to the master failed");
            }
            if step == Step::BeginEpoch {
                // Nothing is written before the promotion is through. The first epoch of a log does not begin there.
                end = self.log.store.end();
            }
            match promotion.done(result) {
                Progress::Next(_) => {}
                Progress::Finished => break,
                Progress::GivenUp { step, why } => {
                    // Only now may it follow again.
                    drop(promotion);
                    self.log.writer.set_following(true);
                    self.registrar.follow_again();
                    return Err(format!("{step:?} failed, this broker is a slave as before: {why}"));
                }
            }
        }
        let epoch = self.replication.ha.epochs().last();
        let promoted = Promoted { epoch: epoch.map_or(0, |epoch| i64::from(epoch.number)), end };
        tracing::warn!(epoch = promoted.epoch, end = promoted.end.0, "this broker is the master now");
        Ok(promoted)
    }

    /// `slaves` are the others that take part, once they have been asked.
    async fn carry_out(&self, step: Step, despite_others: bool, slaves: &mut BTreeSet<u64>) -> Result<(), String> {
        let Self { node, log, replication, .. } = self;
        match step {
            Step::StopFollowing => replication.replica.stop().await,
            Step::AskOthers => *slaves = self.ask_others(despite_others).await?,
            Step::StopCopying => {
                log.writer.stop_following().await;
                self.following.slave_sync.stop().await?;
            }
            Step::LowerOffsets if node.env.canary(Canary::OffsetsAboveEnd) => {}
            Step::LowerOffsets => return self.lower_offsets().await,
            Step::BeginEpoch => return self.begin_epoch().await,
            Step::LoadTransactions => {
                self.load_sent_lately()?;
                return self.transactions.load().await;
            }
            Step::SaveRole => return self.save_role(slaves.clone()).await,
            Step::Supersede => {
                if let Some(master) = self.following.followed() {
                    self.supersede(&master.address).await;
                }
            }
            Step::TakeWrites => self.take_writes(),
            Step::Register => self.registrar.register(),
        }
        Ok(())
    }

    /// When this returns no other slave follows the old master, and none has a newer log. Gives the ids of those that said so.
    async fn ask_others(&self, despite: bool) -> Result<BTreeSet<u64>, String> {
        let Self { node, log, replication, .. } = self;
        let mut others = members::all_slaves(node).await;
        others.remove(&node.route_address());
        let answers = join_all(others.keys().map(|other| leave_master(node, replication, other))).await;
        let own = replication.ha.epochs().up_to(log.store.end());
        let (mut heard, mut doubts) = (BTreeSet::from([node.role.broker_id()]), Vec::new());
        for ((other, id), lineage) in others.iter().zip(answers) {
            let Some(lineage) = lineage else {
                doubts.push(format!("the slave at {other} does not say that it has left the old master"));
                continue;
            };
            heard.insert(*id);
            if lineage.compare(&own).is_gt() {
                doubts.push(format!("the slave at {other} has a newer log, which ends at {}", lineage.end().0));
            }
        }
        let absent = replication.group.get().decisive_absentees(&heard);
        if let Some(ids) = absent.filter(|_| !node.env.canary(Canary::AbsentSlaveIgnored)) {
            crate::sometimes!("a promotion missed a slave that does not run");
            doubts.push(format!("the slaves {ids:?} are away, and may be the only ones with acknowledged messages"));
        }
        for why in doubts {
            if !despite {
                return Err(why);
            }
            tracing::warn!(why, "promoted all the same");
        }
        heard.remove(&node.role.broker_id());
        Ok(heard)
    }

    /// Tells the old master, in a second. Says whether it takes no messages now.
    async fn supersede(&self, address: &str) -> bool {
        let Self { node, tables, .. } = self;
        if node.env.canary(Canary::OldMasterNotTold) {
            return true;
        }
        let state_version = tables.topics().version().state_version;
        let header = Supersede { state_version, address: node.route_address().into() };
        let told =
            members::ask(&node.env, address, Command::request(own_request::SUPERSEDE).with_ext(&header), TELL_LIMIT);
        let late = node.env.clock.sleep(TELL_LIMIT);
        pin_mut!(told);
        matches!(select(told, late).await, Either::Left((Some(_), _)))
    }

    async fn lower_offsets(&self) -> Result<(), String> {
        let store = &self.log.store;
        let lowered = self.tables.offsets().lower_to_ends(|topic, id| store.stored_end(topic, id));
        for lowered in &lowered {
            crate::sometimes!("a promoted slave lowered an offset");
            let (key, queue, was, is) = (&lowered.key, lowered.queue_id, lowered.was, lowered.is);
            tracing::warn!(key, queue, was, is, "a group had consumed messages that this broker never got");
        }
        // Also if none was lowered now: an earlier attempt may have done that and failed to save them.
        Ok(self.tables.apply(vec![Effect::PersistOffsets]).await?)
    }

    /// Whatever the old master still says of its log and of its tables is older from now on.
    async fn begin_epoch(&self) -> Result<(), String> {
        let Self { node, log, tables, replication, .. } = self;
        let id = node.role.broker_id();
        if !node.env.canary(Canary::DeletionBeyondTheLog) {
            log.store.end_deletions_at(log.store.end()).await.map_err(|error| error.to_string())?;
        }
        replication.ha.begin_epoch(log.store.end(), id).await.map_err(|error| error.to_string())?;
        tables.topics().promote();
        tables.groups().promote();
        // Saved, or the old master would outrank this one after a restart.
        Ok(tables.apply(vec![Effect::PersistTopics, Effect::PersistGroups]).await?)
    }

    /// What the old master answered may be sent once more to this one.
    fn load_sent_lately(&self) -> Result<(), String> {
        let Self { node, log, tables, .. } = self;
        let config = &node.settings().config;
        let usual = config.deduplication_window_ms as i64;
        let longest_ms = tables.topics().iter().map(|topic| topic.deduplication_ms(usual)).max().unwrap_or(0);
        let of = |topic: &str| tables.topic_directory.get(topic).map_or(0, |topic| topic.deduplication_ms(usual));
        let windows = Windows { of, longest_ms };
        let table = sent_lately(&node.env, &log.store, config, &windows).map_err(|error| error.to_string())?;
        log.writer.set_deduplication(table);
        Ok(())
    }

    async fn save_role(&self, slaves: BTreeSet<u64>) -> Result<(), String> {
        // Should it start again before it knows who holds what.
        self.tables.locks().on_promoted(self.node.now());
        self.tables.apply(vec![Effect::PersistLocks]).await?;
        let Self { node, tables, replication, .. } = self;
        let nodes_needed = self.nodes_needed();
        let (promoted_id, state_version) = (node.role.broker_id(), tables.topics().version().state_version);
        let record = PromotionRecord::of(&node.env, &node.settings().config);
        // A fenced master has id 0 already; its settings may still name the id that it had before.
        let former_id = record.read().filter(|_| promoted_id == MASTER_ID).map_or(promoted_id, |was| was.former_id);
        let role = SavedRole::new(former_id, state_version, nodes_needed);
        record.write(&role).await?;
        // The record decides. The settings follow it as far as they can be written.
        if let Ok(Err(error)) = tables.flusher.update_settings(role.settings()).await {
            tracing::warn!(%error, "the settings do not show that this broker is the master");
        }
        let group = ReplicaGroup { nodes_needed, promoted_id, slaves, state_version };
        replication.group.change(|own| *own = group).await;
        Ok(())
    }

    /// A slave goes on with its master's promise, unless its own settings make another.
    fn nodes_needed(&self) -> usize {
        match self.node.settings().config.in_sync_replicas {
            0 if self.node.env.canary(Canary::PromotedForgetsQuorum) => 1,
            0 => self.replication.group.get().nodes_needed.max(1),
            needed => needed as usize,
        }
    }

    fn take_writes(&self) {
        let Self { node, log, tables, replication, .. } = self;
        let config = &node.settings().config;
        tables.locks().on_promoted(node.now());
        replication.ha.set_slave(false);
        replication.ha.quorum().set_needed(self.nodes_needed());
        let mut effects = Vec::new();
        let progress = tables.delays().snapshot(node.wall());
        *tables.delays() = delayed::restored(&log.store, config, progress, &mut effects);
        tables.submit(effects);
        // Until the timer knows what waits.
        log.store.pin(Some(PhysicalOffset(0)));
        // What was lowered, before new messages take those places.
        self.delay.save();
        self.delay.wake(node.now());
        self.timer.wake(node.now());
    }
}

/// Has another slave leave the old master, and gives its log as it stays.
async fn leave_master(node: &Node, replication: &Replication, other: &str) -> Option<Lineage> {
    let known = replication.group.get().state_version.to_string();
    let command = Command::request(own_request::LEAVE_MASTER).with(KNOWN_STATE_VERSION, &known);
    let answer = members::ask(&node.env, other, command, LEAVE_LIMIT).await?;
    let end = LeaveMasterResponse::decode(&answer.ext_fields().ok()?).ok()?.end;
    Some(Epochs::decode(&answer.body).unwrap_or_default().up_to(PhysicalOffset(end.try_into().ok()?)))
}
