//! Carries out the steps by which a slave becomes the master; [`role`](crate::broker::role) says which.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, select, Either};
use futures::pin_mut;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::catch_up;
use super::delay::{self, DelayMessage};
use super::metadata_sync::MetadataSyncMessage;
use super::opening::sent_lately;
use super::promotion_record::{PromotionRecord, SavedRole};
use super::registrar::RegistrarMessage;
use super::shared::Shared;
use super::timer::TimerMessage;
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
pub(super) const KNOWN_STATE_VERSION: &str = "stateVersion";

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

/// See the module's text.
pub struct PromotionActor;

/// What it starts with.
pub struct PromotionArguments {
    /// The broker's state.
    pub shared: Arc<Shared>,
    /// Keeps the tables of a slave.
    pub metadata_sync: ActorRef<MetadataSyncMessage>,
    /// Delivers delayed messages.
    pub delay: ActorRef<DelayMessage>,
    /// Delivers messages with a time of their own.
    pub timer: ActorRef<TimerMessage>,
    /// Tells the NameServers.
    pub registrar: ActorRef<RegistrarMessage>,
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
                let old = state.shared.followed().map(|master| master.address);
                let result = state.promote(despite_master, despite_others).await;
                if let (Ok(_), Some(address)) = (&result, old) {
                    myself.cast(PromotionMessage::Supersede { address, times: SUPERSEDE_TIMES })?;
                }
                let _ = done.send(result);
            }
            PromotionMessage::Supersede { address, times } => {
                let told = !state.shared.role.takes_writes() || state.supersede(&address).await;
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
        let role = &self.shared.role;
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
                end = self.shared.store.end();
            }
            match promotion.done(result) {
                Progress::Next(_) => {}
                Progress::Finished => break,
                Progress::GivenUp { step, why } => {
                    // Only now may it follow again.
                    drop(promotion);
                    self.shared.writer.set_following(true);
                    let _ = self.registrar.cast(RegistrarMessage::FollowAgain);
                    return Err(format!("{step:?} failed, this broker is a slave as before: {why}"));
                }
            }
        }
        let epoch = self.shared.ha.epochs().last();
        let promoted = Promoted { epoch: epoch.map_or(0, |epoch| i64::from(epoch.number)), end };
        tracing::warn!(epoch = promoted.epoch, end = promoted.end.0, "this broker is the master now");
        Ok(promoted)
    }

    /// `slaves` are the others that take part, once they have been asked.
    async fn carry_out(&self, step: Step, despite_others: bool, slaves: &mut BTreeSet<u64>) -> Result<(), String> {
        let shared = &self.shared;
        match step {
            Step::StopFollowing => shared.replica.stop().await,
            Step::AskOthers => *slaves = self.ask_others(despite_others).await?,
            Step::StopCopying => {
                shared.writer.stop_following().await;
                let (done, stopped) = oneshot::channel();
                let asked = self.metadata_sync.cast(MetadataSyncMessage::Stop { done });
                asked.map_err(|_| "the broker is stopping".to_owned())?;
                stopped.await.map_err(|_| "the broker is stopping".to_owned())?;
            }
            Step::LowerOffsets if shared.env.canary(Canary::OffsetsAboveEnd) => {}
            Step::LowerOffsets => return self.lower_offsets().await,
            Step::BeginEpoch => return self.begin_epoch().await,
            Step::LoadTransactions => {
                self.load_sent_lately()?;
                return shared.load_transactions().await;
            }
            Step::SaveRole => return self.save_role(slaves.clone()).await,
            Step::Supersede => {
                if let Some(master) = shared.followed() {
                    self.supersede(&master.address).await;
                }
            }
            Step::TakeWrites => self.take_writes(),
            Step::Register => {
                let _ = self.registrar.cast(RegistrarMessage::Register { done: None });
            }
        }
        Ok(())
    }

    /// When this returns no other slave follows the old master, and none has a newer log. Gives the ids of those that said so.
    async fn ask_others(&self, despite: bool) -> Result<BTreeSet<u64>, String> {
        let shared = &self.shared;
        let mut others = catch_up::all_slaves(shared).await;
        others.remove(&shared.route_address());
        let answers = join_all(others.keys().map(|other| leave_master(shared, other))).await;
        let own = shared.ha.epochs().up_to(shared.store.end());
        let (mut heard, mut doubts) = (BTreeSet::from([shared.role.broker_id()]), Vec::new());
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
        let absent = shared.replica_group.get().decisive_absentees(&heard);
        if let Some(ids) = absent.filter(|_| !shared.env.canary(Canary::AbsentSlaveIgnored)) {
            crate::sometimes!("a promotion missed a slave that does not run");
            doubts.push(format!("the slaves {ids:?} are away, and may be the only ones with acknowledged messages"));
        }
        for why in doubts {
            if !despite {
                return Err(why);
            }
            tracing::warn!(why, "promoted all the same");
        }
        heard.remove(&shared.role.broker_id());
        Ok(heard)
    }

    /// Tells the old master, in a second. Says whether it takes no messages now.
    async fn supersede(&self, address: &str) -> bool {
        let shared = &self.shared;
        if shared.env.canary(Canary::OldMasterNotTold) {
            return true;
        }
        let state_version = shared.topics().version().state_version;
        let header = Supersede { state_version, address: shared.route_address().into() };
        let told =
            catch_up::ask(shared, address, Command::request(own_request::SUPERSEDE).with_ext(&header), TELL_LIMIT);
        let late = shared.env.clock.sleep(TELL_LIMIT);
        pin_mut!(told);
        matches!(select(told, late).await, Either::Left((Some(_), _)))
    }

    async fn lower_offsets(&self) -> Result<(), String> {
        let store = &self.shared.store;
        let lowered = self.shared.offsets().lower_to_ends(|topic, id| store.stored_end(topic, id));
        for lowered in &lowered {
            crate::sometimes!("a promoted slave lowered an offset");
            let (key, queue, was, is) = (&lowered.key, lowered.queue_id, lowered.was, lowered.is);
            tracing::warn!(key, queue, was, is, "a group had consumed messages that this broker never got");
        }
        // Also if none was lowered now: an earlier attempt may have done that and failed to save them.
        self.shared.carry_out_now(vec![Effect::PersistOffsets]).await
    }

    /// Whatever the old master still says of its log and of its tables is older from now on.
    async fn begin_epoch(&self) -> Result<(), String> {
        let (shared, id) = (&self.shared, self.shared.role.broker_id());
        if !shared.env.canary(Canary::DeletionBeyondTheLog) {
            shared.store.end_deletions_at(shared.store.end()).await.map_err(|error| error.to_string())?;
        }
        shared.ha.begin_epoch(shared.store.end(), id).await.map_err(|error| error.to_string())?;
        shared.topics().promote();
        shared.groups().promote();
        // Saved, or the old master would outrank this one after a restart.
        shared.carry_out_now(vec![Effect::PersistTopics, Effect::PersistGroups]).await
    }

    /// What the old master answered may be sent once more to this one.
    fn load_sent_lately(&self) -> Result<(), String> {
        let shared = &self.shared;
        let config = &shared.settings().config;
        let usual = config.deduplication_window_ms as i64;
        let longest_ms = shared.topics().iter().map(|topic| topic.deduplication_ms(usual)).max().unwrap_or(0);
        let of = |topic: &str| shared.topic_directory.get(topic).map_or(0, |topic| topic.deduplication_ms(usual));
        let windows = Windows { of, longest_ms };
        let table = sent_lately(&shared.env, &shared.store, config, &windows).map_err(|error| error.to_string())?;
        shared.writer.set_deduplication(table);
        Ok(())
    }

    async fn save_role(&self, slaves: BTreeSet<u64>) -> Result<(), String> {
        // Should it start again before it knows who holds what.
        self.shared.locks().on_promoted(self.shared.now());
        self.shared.carry_out_now(vec![Effect::PersistLocks]).await?;
        let (shared, nodes_needed) = (&self.shared, self.nodes_needed());
        let (promoted_id, state_version) = (shared.role.broker_id(), shared.topics().version().state_version);
        let record = PromotionRecord::of(&shared.env, &shared.settings().config);
        // A fenced master has id 0 already; its settings may still name the id that it had before.
        let former_id = record.read().filter(|_| promoted_id == MASTER_ID).map_or(promoted_id, |was| was.former_id);
        let role = SavedRole::new(former_id, state_version, nodes_needed);
        record.write(&role).await?;
        // The record decides. The settings follow it as far as they can be written.
        if let Ok(Err(error)) = shared.update_settings(role.settings()).await {
            tracing::warn!(%error, "the settings do not show that this broker is the master");
        }
        let group = ReplicaGroup { nodes_needed, promoted_id, slaves, state_version };
        shared.replica_group.change(|own| *own = group).await;
        Ok(())
    }

    /// A slave goes on with its master's promise, unless its own settings make another.
    fn nodes_needed(&self) -> usize {
        match self.shared.settings().config.in_sync_replicas {
            0 if self.shared.env.canary(Canary::PromotedForgetsQuorum) => 1,
            0 => self.shared.replica_group.get().nodes_needed.max(1),
            needed => needed as usize,
        }
    }

    fn take_writes(&self) {
        let shared = &self.shared;
        let config = &shared.settings().config;
        shared.locks().on_promoted(shared.now());
        shared.ha.set_slave(false);
        shared.ha.quorum().set_needed(self.nodes_needed());
        let mut effects = Vec::new();
        let progress = shared.delays().snapshot(shared.wall());
        *shared.delays() = delay::restored(&shared.store, config, progress, &mut effects);
        shared.carry_out(effects);
        // Until the timer knows what waits.
        shared.store.pin(Some(PhysicalOffset(0)));
        // What was lowered, before new messages take those places.
        let _ = self.delay.cast(DelayMessage::Save);
        let _ = self.delay.cast(DelayMessage::Wake { at: shared.now() });
        let _ = self.timer.cast(TimerMessage::Wake { at: shared.now() });
    }
}

/// Has another slave leave the old master, and gives its log as it stays.
async fn leave_master(shared: &Shared, other: &str) -> Option<Lineage> {
    let known = shared.replica_group.get().state_version.to_string();
    let command = Command::request(own_request::LEAVE_MASTER).with(KNOWN_STATE_VERSION, &known);
    let answer = catch_up::ask(shared, other, command, LEAVE_LIMIT).await?;
    let end = LeaveMasterResponse::decode(&answer.ext_fields().ok()?).ok()?.end;
    Some(Epochs::decode(&answer.body).unwrap_or_default().up_to(PhysicalOffset(end.try_into().ok()?)))
}
