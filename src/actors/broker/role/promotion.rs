//! `PromotionActor`, a child of the `Broker` actor: runs the steps of a promotion that wait for a disk or a peer.
//!
//! `ha::leadership` requests one [`Step`] at a time, in this order. If one fails, the broker stays a slave.
//!
//! | step | the slave |
//! | --- | --- |
//! | `StopFollowing` | stops replicating the old master's log |
//! | `AskOthers` | disconnects the other slaves from the old master, and checks that none has a newer log |
//! | `StopCopying` | stops copying the tables, and takes the log writer out of slave mode |
//! | `LowerOffsets` | lowers the consumer offsets that lie beyond the end of their queue |
//! | `BeginEpoch` | begins a new epoch, and raises the state version of its tables |
//! | `LoadTransactions` | rebuilds the deduplication table, the open transactions and the POP ledgers from the log |
//! | `SaveRole` | commits the promotion to `config/promotion.json` |
//! | `Supersede` | fences the old master |
//!
//! The broker then accepts sends, and registers as the master. After an election by the controllers, `AskOthers` and
//! `Supersede` are skipped, and `SaveRole` takes over the in-sync set instead of writing that file.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::address::Address;
use crate::actors::broker::handle::RoleHandle;
use crate::actors::broker::members;
use crate::actors::broker::promotion_record::{PromotionRecord, SavedRole};
use crate::actors::broker::slave_sync::SlaveSyncHandle;
use crate::actors::broker::transaction_checker::TransactionHandle;
use crate::actors::failover::{Failover, Phase};
use crate::actors::state::options::boot_options;
use crate::actors::state::{Log, Node, Replication, Tables, sent_lately};
use crate::broker::Effect;
use crate::broker::role::{MASTER_ID, Step};
use crate::env::Canary;
use crate::ha::group::ReplicaGroup;
use crate::ha::leadership::Event;
use crate::ha::leadership::promotion::{OtherSlave, doubts, participants};
use crate::proto::PhysicalOffset;
use crate::proto::controller::Group;
use crate::proto::remoting::requests::{LeaveMaster, LeaveMasterResponse, Supersede};
use crate::proto::remoting::{Command, own_request};
use crate::store::deduplication::Windows;
use crate::store::epoch::{Epochs, Lineage};

/// The timeout of LEAVE_MASTER. It allows for a slave that is just connecting to the old master.
const LEAVE_LIMIT: Duration = Duration::from_secs(5);

/// The timeout of SUPERSEDE, the request that fences the old master.
const SUPERSEDE_LIMIT: Duration = Duration::from_secs(1);
/// The pause before an unanswered SUPERSEDE is retried.
const SUPERSEDE_AGAIN_AFTER: Duration = Duration::from_secs(5);
/// How often SUPERSEDE is retried: for about ten minutes. An old master that is unreachable for longer is fenced by the
/// NameServers, or at its next start.
const SUPERSEDE_TIMES: u32 = 120;

/// Messages of the [`PromotionActor`].
pub(crate) enum StepMessage {
    /// Runs one step of a promotion, and reports its result to the `Broker` actor.
    Run { step: Step, despite_others: bool, old_master: Option<String> },
    /// Fences the old master at `address`, with at most `times` retries.
    Supersede { address: String, times: u32 },
}

pub(crate) type PromotionHandle = Address<StepMessage>;

impl PromotionHandle {
    pub(super) fn run(&self, step: Step, despite_others: bool, old_master: Option<String>) {
        self.tell(StepMessage::Run { step, despite_others, old_master });
    }

    /// Sends SUPERSEDE to fence the old master, until it responds or [`SUPERSEDE_TIMES`] retries are used up.
    pub(super) fn keep_fencing(&self, address: String) {
        self.supersede(address, SUPERSEDE_TIMES);
    }

    pub(crate) fn supersede(&self, address: String, times: u32) {
        self.tell(StepMessage::Supersede { address, times });
    }
}

/// Runs the slow steps of a promotion, so that the `Broker` actor never waits.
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
    /// The ids of the other slaves that have left the old master. `AskOthers` sets them for `SaveRole`.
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
                let is_done = !steps.node.role.takes_writes() || steps.supersede(&address).await;
                if let Some(times) = times.checked_sub(1).filter(|_| !is_done) {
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
            // With automatic failover the old master is already fenced: it can confirm nothing without its in-sync set.
            // The role is not saved either, because the controllers assign it.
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

    /// Makes the other slaves leave the old master, and returns the ids of those that confirmed it. Fails if the
    /// promotion could lose an acknowledged message, unless `despite` forces it.
    async fn ask_others(&self, despite: bool) -> Result<BTreeSet<u64>, String> {
        let Self { node, log, replication, .. } = self;
        let mut others = members::all_slaves(node).await;
        others.remove(&node.route_address());
        let logs = join_all(others.keys().map(|other| leave_master(node, replication, other))).await;
        let asked: Vec<_> =
            others.into_iter().zip(logs).map(|((address, id), log)| OtherSlave { address, id, log }).collect();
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

    /// Sends SUPERSEDE to the old master. Returns whether it accepted the request within [`SUPERSEDE_LIMIT`].
    async fn supersede(&self, address: &str) -> bool {
        let Self { node, tables, .. } = self;
        if node.env.canary(Canary::OldMasterNotTold) {
            return true;
        }
        let state_version = tables.topics().version().state_version;
        let header = Supersede { state_version, address: node.route_address().into() };
        let response = members::ask(
            &node.env,
            address,
            Command::request(own_request::SUPERSEDE).with_ext(&header),
            SUPERSEDE_LIMIT,
        );
        node.env.clock.timeout(SUPERSEDE_LIMIT, response).await.flatten().is_some()
    }

    /// Lowers the consumer offsets that lie beyond their queue's end, and marks that end as reused. Their groups would
    /// otherwise skip new messages.
    async fn lower_offsets(&self) -> Result<(), String> {
        if self.node.env.canary(Canary::OffsetsAboveEnd) {
            return Ok(());
        }
        let store = &self.log.store;
        // These topics were deleted and created again. With its old offset, a group would skip their first messages.
        for topic in store.take_topics_begun_anew().await {
            crate::sometimes!("a promoted slave forgot the offsets of a deleted topic");
            self.tables.offsets().remove_topic(&topic);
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
        self.tables.take_over_groups(store, true, self.is_first_after_recovery());
        // Save even if no offset was lowered now: an earlier attempt may have lowered some and failed to save them.
        Ok(self.tables.apply(vec![Effect::PersistOffsets]).await?)
    }

    /// Whether the replica group was recovered, and this log is older than the last election that may have lost messages.
    fn is_first_after_recovery(&self) -> bool {
        let Some(group) = self.node.member().and_then(|member| member.group()) else { return false };
        let last = self.replication.ha.epochs().up_to(self.log.store.end()).last_epoch();
        // A restore from the bucket names the former group, but no time.
        let is_recovered = group.recovered_at.is_some() || !group.former_ids.is_empty();
        is_recovered && last < Some(group.unsure_epoch)
    }

    /// Begins a new epoch and raises the tables' state version, so that this broker outranks the old master in both.
    async fn begin_epoch(&self) -> Result<(), String> {
        let Self { node, log, tables, replication, .. } = self;
        let id = node.role.broker_id();
        if !node.env.canary(Canary::DeletionBeyondTheLog) {
            log.store.end_deletions_at(log.store.end()).await.map_err(|error| error.to_string())?;
        }
        // The table is a copy of the former master's, whose settings may have called for fewer built-in topics.
        tables.topics().add_boot_topics(&boot_options(&node.settings().config));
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
        // Without this save, the old master would outrank this broker after a restart.
        Ok(tables.apply(vec![Effect::PersistTopics, Effect::PersistGroups]).await?)
    }

    /// This broker's member id and its replica group. Fails if it is no longer the elected master.
    fn election(&self) -> Result<(u64, Arc<Group>), String> {
        let standing = self.node.member().map(Failover::standing);
        let standing = standing.filter(|standing| standing.is_elected() && standing.phase == Phase::Promoting);
        standing.and_then(|it| it.id.zip(it.group)).ok_or_else(|| "another member was elected meanwhile".to_owned())
    }

    /// With automatic failover: saves the inherited queue locks, and starts tracking the in-sync set as its master.
    async fn lead_set(&self) -> Result<(), String> {
        self.tables.locks().on_promoted(self.node.now());
        self.tables.apply(vec![Effect::PersistLocks]).await?;
        let (id, group) = self.election()?;
        self.replication.ha.quorum().lead(id, group);
        Ok(())
    }

    /// Rebuilds the deduplication table from the log: a producer may retry here a send that the old master has stored.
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

    /// Without automatic failover: commits the promotion, so that the broker is still the master after a restart.
    async fn save_role(&self, slaves: BTreeSet<u64>) -> Result<(), String> {
        // Consumers may still hold queue locks from the old master. Save that, in case this broker restarts soon.
        self.tables.locks().on_promoted(self.node.now());
        self.tables.apply(vec![Effect::PersistLocks]).await?;
        let Self { node, tables, replication, .. } = self;
        let nodes_needed = nodes_needed(node, replication);
        let promoted_id = node.role.broker_id();
        let state_version = tables.topics().version().state_version;
        let record = PromotionRecord::of(&node.env, &node.settings().config);
        // A fenced master that is promoted again already has id 0. Keep the slave id from the record of its earlier
        // promotion, because its settings may still name that id.
        let former_id = record.read().filter(|_| promoted_id == MASTER_ID).map_or(promoted_id, |was| was.former_id);
        let role = SavedRole::new(former_id, state_version, nodes_needed);
        record.write(&role).await?;
        // The promotion record has committed the new role. Updating the settings file is best effort.
        if let Ok(Err(error)) = tables.flusher.update_settings(role.settings()).await {
            tracing::warn!(%error, "cannot write the new role to the settings file");
        }
        let group = ReplicaGroup { nodes_needed, promoted_id, slaves, state_version };
        replication.group.change(|own| *own = group).await;
        Ok(())
    }
}

/// How many replicas must have a message, the new master included: its own `inSyncReplicas` if set, otherwise the old
/// master's number. That is 0 if the old master was Apache's, or a `MASTER` that had had no slave in sync.
pub(super) fn nodes_needed(node: &Node, replication: &Replication) -> usize {
    let own = node.settings().config.in_sync_replicas as usize;
    if node.env.canary(Canary::PromotedForgetsQuorum) {
        return own.max(1);
    }
    match own {
        0 => replication.group.get().nodes_needed,
        own => own,
    }
}

/// Sends LEAVE_MASTER to another slave. Returns the epochs and the final end of its log, or `None` if the request
/// fails.
async fn leave_master(node: &Node, replication: &Replication, other: &str) -> Option<Lineage> {
    let header = LeaveMaster { state_version: Some(replication.group.get().state_version) };
    let command = Command::request(own_request::LEAVE_MASTER).with_ext(&header);
    let answer = members::ask(&node.env, other, command, LEAVE_LIMIT).await?;
    let end = LeaveMasterResponse::decode(&answer.ext_fields().ok()?).ok()?.end;
    Some(Epochs::decode(&answer.body).unwrap_or_default().up_to(PhysicalOffset(end.try_into().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Millis;
    use crate::server::members_for_tests::TestBroker;

    #[tokio::test]
    async fn the_first_master_after_a_recovery_or_a_restore_knows_that_it_may_lack_retries() {
        let broker = TestBroker::member().await;
        let backend = &broker.backend;
        let steps = PromotionArguments {
            node: Arc::clone(&backend.node),
            log: Arc::clone(&backend.log),
            tables: Arc::clone(&backend.tables),
            replication: Arc::clone(&backend.replication),
            role: RoleHandle::default(),
            slave_sync: SlaveSyncHandle::default(),
            transactions: TransactionHandle::default(),
        };
        for (group, may_lack_retries) in [
            (Group { version: 1, ..Group::default() }, false),
            (Group { version: 2, recovered_at: Some(Millis(1)), ..Group::default() }, true),
            (Group { version: 3, former_ids: vec![7], ..Group::default() }, true),
        ] {
            backend.node.member().unwrap().take_group(Group { unsure_epoch: 1, ..group });
            assert_eq!(steps.is_first_after_recovery(), may_lack_retries);
        }
        broker.stop().await;
    }
}
