//! The `Broker` actor's child for the slow steps of a promotion. `ha::leadership` says which step is next.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, select, Either};
use futures::pin_mut;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::address::Address;
use crate::actors::broker::handle::RoleHandle;
use crate::actors::broker::members;
use crate::actors::broker::promotion_record::{PromotionRecord, SavedRole};
use crate::actors::broker::slave_sync::SlaveSyncHandle;
use crate::actors::broker::transaction_checker::TransactionHandle;
use crate::actors::failover::{Failover, Phase};
use crate::actors::state::{sent_lately, Log, Node, Replication, Tables};
use crate::broker::role::{Step, MASTER_ID};
use crate::broker::Effect;
use crate::env::Canary;
use crate::ha::group::ReplicaGroup;
use crate::ha::leadership::promotion::{doubts, participants, Asked};
use crate::ha::leadership::Event;
use crate::proto::controller::Group;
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

pub(crate) enum StepMessage {
    /// Run one step, and report to the `Broker` actor how it went.
    Run { step: Step, despite_others: bool, old_master: Option<String> },
    /// Tell an old master again that it was replaced, so many more times at most.
    Supersede { address: String, times: u32 },
}

pub(crate) type PromotionHandle = Address<StepMessage>;

impl PromotionHandle {
    pub(super) fn run(&self, step: Step, despite_others: bool, old_master: Option<String>) {
        self.tell(StepMessage::Run { step, despite_others, old_master });
    }

    /// Tells the old master that it was replaced, until it responds.
    pub(super) fn keep_fencing(&self, address: String) {
        self.supersede(address, SUPERSEDE_TIMES);
    }

    pub(crate) fn supersede(&self, address: String, times: u32) {
        self.tell(StepMessage::Supersede { address, times });
    }
}

pub(crate) struct PromotionActor;

pub(crate) struct PromotionArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    pub role: RoleHandle,
    pub slave_sync: SlaveSyncHandle,
    pub transactions: TransactionHandle,
}

pub(crate) struct State {
    steps: PromotionArguments,
    /// The other slaves that take part, once they have been asked.
    slaves: BTreeSet<u64>,
}

impl Actor for PromotionActor {
    type Msg = StepMessage;
    type State = State;
    type Arguments = PromotionArguments;

    async fn pre_start(
        &self,
        _: ActorRef<StepMessage>,
        steps: PromotionArguments,
    ) -> Result<State, ActorProcessingErr> {
        Ok(State { steps, slaves: BTreeSet::new() })
    }

    async fn handle(
        &self,
        myself: ActorRef<StepMessage>,
        message: StepMessage,
        State { steps, slaves }: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            StepMessage::Run { step, despite_others, old_master } => {
                let result = steps.run(step, despite_others, old_master, slaves).await;
                if let Err(why) = &result {
                    tracing::error!(?step, why, "a step of the promotion failed");
                }
                steps.role.notify(Event::StepDone(result));
            }
            StepMessage::Supersede { address, times } => {
                let told = !steps.node.role.takes_writes() || steps.supersede(&address).await;
                if let Some(times) = times.checked_sub(1).filter(|_| !told) {
                    myself.send_after(SUPERSEDE_AGAIN_AFTER, move || StepMessage::Supersede { address, times });
                }
            }
        }
        Ok(())
    }
}

impl PromotionArguments {
    async fn run(
        &self,
        step: Step,
        despite_others: bool,
        old_master: Option<String>,
        slaves: &mut BTreeSet<u64>,
    ) -> Result<(), String> {
        match step {
            // The in-sync set has fenced the old master, and a member's saved role stays that of a slave.
            Step::AskOthers | Step::Supersede if self.node.member().is_some() => {}
            Step::SaveRole if self.node.member().is_some() => self.lead_set().await?,
            Step::StopFollowing => {
                tracing::info!(id = self.node.role.broker_id(), "promoting this slave to master");
                self.replication.replica.stop().await;
            }
            Step::AskOthers => *slaves = self.ask_others(despite_others).await?,
            Step::StopCopying => {
                self.log.writer.stop_following().await;
                self.slave_sync.stop().await?;
            }
            Step::LowerOffsets => self.lower_offsets().await?,
            Step::BeginEpoch => self.begin_epoch().await?,
            Step::LoadTransactions => {
                self.load_sent_lately()?;
                self.transactions.load().await?;
                self.tables.ledgers.load().await?;
            }
            Step::SaveRole => self.save_role(std::mem::take(slaves)).await?,
            Step::Supersede => {
                if let Some(address) = old_master {
                    self.supersede(&address).await;
                }
            }
            Step::TakeWrites | Step::Register => unreachable!("the Broker actor takes the steps that do not wait"),
        }
        Ok(())
    }

    /// When this returns no other slave follows the old master, and none has a newer log. Gives the ids of those that said so.
    async fn ask_others(&self, despite: bool) -> Result<BTreeSet<u64>, String> {
        let Self { node, log, replication, .. } = self;
        let mut others = members::all_slaves(node).await;
        others.remove(&node.route_address());
        let logs = join_all(others.keys().map(|other| leave_master(node, replication, other))).await;
        let asked: Vec<_> =
            others.into_iter().zip(logs).map(|((address, id), log)| Asked { address, id, log }).collect();
        let own_id = node.role.broker_id();
        let own = replication.ha.epochs().up_to(log.store.end());
        let mut group = replication.group.get();
        if node.env.canary(Canary::AbsentSlaveIgnored) {
            group.slaves.clear();
        }
        for doubt in doubts(own_id, &own, &asked, &group) {
            if !despite {
                return Err(doubt.to_string());
            }
            tracing::warn!(%doubt, "promoting anyway, as requested");
        }
        Ok(participants(own_id, &asked))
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
        if self.node.env.canary(Canary::OffsetsAboveEnd) {
            return Ok(());
        }
        let store = &self.log.store;
        // With an old topic's offset, a group would skip the first messages of the new one.
        for topic in store.take_topics_begun_anew().await {
            if !self.node.env.canary(Canary::OldTopicsOffsetsKept) {
                crate::sometimes!("a promoted slave forgot the offsets of a deleted topic");
                self.tables.offsets().remove_topic(&topic);
            }
        }
        let lowered = self.tables.offsets().lower_to_ends(|topic, id| store.stored_end(topic, id));
        for lowered in &lowered {
            crate::sometimes!("a promoted slave lowered an offset");
            let key = &lowered.key;
            let queue = lowered.queue_id;
            let was = lowered.was;
            let is = lowered.is;
            tracing::warn!(
                key,
                queue,
                was,
                is,
                "lowered a consumer offset: the group had consumed messages that were not replicated to \
                     this broker"
            );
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
        if node.member().is_some() {
            let (_, group) = self.election()?;
            replication.ha.begin_elected_epoch(log.store.end(), group.epoch).await?;
            tables.topics().set_state_version(group.epoch.into());
            tables.groups().set_state_version(group.epoch.into());
        } else {
            replication.ha.begin_epoch(log.store.end(), id).await.map_err(|error| error.to_string())?;
            tables.topics().promote();
            tables.groups().promote();
        }
        // Saved, or the old master would outrank this one after a restart.
        Ok(tables.apply(vec![Effect::PersistTopics, Effect::PersistGroups]).await?)
    }

    /// This member's id and its group, while it is the one that was elected.
    fn election(&self) -> Result<(u64, Arc<Group>), String> {
        let standing = self.node.member().map(Failover::standing);
        let standing = standing.filter(|standing| standing.is_elected() && standing.phase == Phase::Promoting);
        standing.and_then(|it| it.id.zip(it.group)).ok_or_else(|| "another member was elected meanwhile".to_owned())
    }

    async fn lead_set(&self) -> Result<(), String> {
        self.tables.locks().on_promoted(self.node.now());
        self.tables.apply(vec![Effect::PersistLocks]).await?;
        let (id, group) = self.election()?;
        self.replication.ha.quorum().lead(id, group);
        Ok(())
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
        let nodes_needed = nodes_needed(node, replication);
        let promoted_id = node.role.broker_id();
        let state_version = tables.topics().version().state_version;
        let record = PromotionRecord::of(&node.env, &node.settings().config);
        // A fenced master has id 0 already; its settings may still name the id that it had before.
        let former_id = record.read().filter(|_| promoted_id == MASTER_ID).map_or(promoted_id, |was| was.former_id);
        let role = SavedRole::new(former_id, state_version, nodes_needed);
        record.write(&role).await?;
        // The record decides. The settings follow it as far as they can be written.
        if let Ok(Err(error)) = tables.flusher.update_settings(role.settings()).await {
            tracing::warn!(%error, "cannot write the new role to the settings file");
        }
        let group = ReplicaGroup { nodes_needed, promoted_id, slaves, state_version };
        replication.group.change(|own| *own = group).await;
        Ok(())
    }
}

/// A promoted slave waits for as many nodes as its master did, unless its own settings name a number.
pub(super) fn nodes_needed(node: &Node, replication: &Replication) -> usize {
    let own = node.settings().config.in_sync_replicas as usize;
    if node.env.canary(Canary::PromotedForgetsQuorum) {
        return own.max(1);
    }
    match own {
        0 => replication.group.get().nodes_needed.max(1),
        own => own,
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
