//! `FailoverAgent`, a broker's side of automatic failover. It passes the controllers' decisions and the broker's state
//! to the [`Member`] rules, and executes their commands: follow a master, take over after an election, or resign.
//!
//! The actor lives for one run, from opening the store to closing it.

mod certificate;
mod commands;
mod cut_off;
mod hand_over;
mod pending_changes;
pub(crate) mod member_file;
mod waiting;

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::select;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use self::certificate::OwnCertificate;
use self::member_file::MemberFile;
use self::waiting::WaitLog;
use crate::actors::address::Address;
use crate::actors::broker::handle::RoleHandle;
use crate::actors::broker::registration::RegistrarHandle;
use crate::actors::broker::slave_sync::SlaveSyncHandle;
use crate::actors::broker::timed::TimerStatus;
use crate::actors::failover::Failover;
use crate::actors::ha::{FollowState, SettingsCopy};
use crate::actors::state::options::checked_retention_policy;
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::role::MASTER_ID;
use crate::env::spawn;
use crate::ha::member::Member;
use crate::ha::member::heartbeat::Start;
use crate::ha::member::messages::{Event, Facts};
use crate::ha::standby::with_learner;
use crate::proto::controller::Fitness;

/// Messages of the [`FailoverAgent`].
pub(crate) enum AgentMessage {
    /// Passes the controllers' latest view and the broker's state to the rules. A task sends it at each tick or change,
    /// and waits for `done` before it sends the next.
    Reconcile { done: oneshot::Sender<()> },
    /// The promotion that followed this broker's election has finished.
    Promoted { has_succeeded: bool },
    /// The request to the controllers to change the in-sync set has succeeded or failed.
    Altered,
    /// A planned switch-over has succeeded or failed.
    HandedOver,
    /// The broker is shutting down. A master first asks the controllers to elect another member.
    HandOver { done: oneshot::Sender<()> },
    /// Stops the agent before the store closes, and returns the member file.
    Stop { file: oneshot::Sender<MemberFile> },
}

pub(crate) type AgentHandle = Address<AgentMessage>;

impl AgentHandle {
    /// Asks for a switch-over before shutdown. Returns once another member is elected, or none can be.
    pub(crate) async fn hand_over(&self) {
        let _ = self.ask(|done| AgentMessage::HandOver { done }).await;
    }

    /// Stops the agent before the store closes, and returns the member file.
    pub(crate) async fn stop(&self) -> Option<MemberFile> {
        self.ask(|file| AgentMessage::Stop { file }).await.ok()
    }
}

pub(crate) struct FailoverAgent;

/// The shared state and actor handles of the broker that the failover agent uses.
#[derive(Clone)]
pub(crate) struct Parts {
    pub failover: Failover,
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    pub role: RoleHandle,
    pub registrar: RegistrarHandle,
    pub slave_sync: SlaveSyncHandle,
    pub timer: Arc<TimerStatus>,
}

pub(crate) struct Agent {
    member: Member,
    parts: Parts,
    myself: AgentHandle,
    file: MemberFile,
    wait_log: WaitLog,
    certificate: OwnCertificate,
    /// The last seen value of `ControllerView::returns`, which counts reconnections to controllers.
    returns: u64,
    /// The version of the replica group whose pending changes (missed changes of topics and users) are being enforced.
    pending_changes_version: Option<u64>,
    /// The callers that wait in [`AgentHandle::hand_over`].
    stop_waiters: Vec<oneshot::Sender<()>>,
}

impl Actor for FailoverAgent {
    type Msg = AgentMessage;
    type State = Option<Agent>;
    type Arguments = (Parts, MemberFile);

    async fn pre_start(
        &self,
        myself: ActorRef<AgentMessage>,
        (parts, file): Self::Arguments,
    ) -> Result<Option<Agent>, ActorProcessingErr> {
        let myself = AgentHandle::from(myself);
        spawn(wake(parts.clone(), myself.clone()));
        spawn(cut_off::watch(parts.clone()));
        let member = parts.new_member(&file);
        let wait_log = WaitLog::new(parts.node.now());
        let certificate = OwnCertificate::watch(&parts.node);
        Ok(Some(Agent {
            member,
            parts,
            myself,
            file,
            wait_log,
            certificate,
            returns: 0,
            pending_changes_version: None,
            stop_waiters: Vec::new(),
        }))
    }

    async fn handle(
        &self,
        _: ActorRef<AgentMessage>,
        message: AgentMessage,
        state: &mut Option<Agent>,
    ) -> Result<(), ActorProcessingErr> {
        let Some(agent) = state else { return Ok(()) };
        match message {
            AgentMessage::Reconcile { done } => {
                agent.reconcile().await;
                let _ = done.send(());
            }
            AgentMessage::Promoted { has_succeeded } => {
                agent.on(Event::PromotionEnded { has_succeeded }).await;
                agent.parts.tables.neighbours.wake();
                agent.reconcile().await;
            }
            // Do not reconcile here: the next tick retries, so a refusal does not lead to a busy loop.
            AgentMessage::Altered => agent.on(Event::AlterEnded).await,
            AgentMessage::HandedOver => {
                // Apply the election's result first, or this broker would accept sends again for a moment.
                agent.reconcile().await;
                agent.on(Event::HandOverEnded).await;
                agent.reconcile().await;
            }
            AgentMessage::HandOver { done } => {
                agent.stop_waiters.push(done);
                agent.on(Event::StopRequested).await;
                agent.reconcile().await;
            }
            AgentMessage::Stop { file } => {
                if let Some(agent) = state.take() {
                    let _ = file.send(agent.file);
                }
            }
        }
        Ok(())
    }
}

/// Makes the agent reconcile at once when something changes, and otherwise twice per heartbeat interval.
async fn wake(parts: Parts, agent: AgentHandle) {
    let mut view = parts.failover.links.view.subscribe();
    let quorum = parts.replication.ha.quorum();
    let tick = Duration::from_millis(parts.node.settings().config.broker_heartbeat_interval / 2);
    while agent.ask(|done| AgentMessage::Reconcile { done }).await.is_ok() {
        let changed = pin!(view.changed());
        let review_due = pin!(quorum.review_due());
        let left = pin!(parts.replication.ha.turned());
        select(changed, select(select(review_due, left), parts.node.env.clock.sleep(tick))).await;
    }
}

impl Agent {
    /// Passes the controllers' latest decisions and the broker's current state to the failover rules.
    async fn reconcile(&mut self) {
        let Parts { failover, node, log, replication, registrar, .. } = self.parts.clone();
        let view = failover.links.view.borrow().clone();
        // A controller has reconnected. Its NameServer may have restarted without routes, so register again.
        if std::mem::replace(&mut self.returns, view.returns) != view.returns {
            registrar.register();
        }
        if let Some(group) = view.group {
            if self.pending_changes_version.replace(group.version) != Some(group.version) {
                pending_changes::put_in_force(&self.parts, if group.manual { &[] } else { &group.marks });
            }
            let group = match &failover.standby {
                Some(copy) => {
                    Arc::new(with_learner(&group, copy.id, self.file.record().store, failover.standing().start))
                }
                None => group,
            };
            self.on(Event::GroupChanged { group, log_min: log.store.min().0 }).await;
        }
        if let Some((start, answer)) = view.leader {
            self.on(Event::LeaderResponded { start, answer: Box::new(answer) }).await;
        }
        let is_slow = replication.ha.quorum().is_own_disk_slow();
        if is_slow || self.member.succession().is_measuring_due(node.now()) {
            let of_store = log.store.fitness(&checked_retention_policy(&node.settings()).0);
            let of_speed = if is_slow { Fitness::SlowDisk } else { Fitness::Fit };
            self.on(Event::FitnessMeasured(of_store.max(of_speed).max(self.certificate.fitness(&node)))).await;
        }
        self.on(Event::Tick(self.parts.facts())).await;
        *failover.succession.lock() = self.member.succession();
        self.wait_log.note(&self.member, &failover, node.now());
        self.on(Event::HeartbeatDue(self.parts.facts())).await;
    }

    /// Passes `event` to the failover rules and executes their commands, including those of follow-up events.
    async fn on(&mut self, event: Event) {
        let mut events = VecDeque::from([event]);
        let mut commands = Vec::new();
        while let Some(event) = events.pop_front() {
            self.member.on(event, self.parts.node.now(), &mut commands);
            for command in commands.drain(..) {
                events.extend(self.carry_out(command).await);
            }
        }
    }
}

impl Parts {
    fn new_member(&self, file: &MemberFile) -> Member {
        let Parts { failover, node, log, replication, .. } = self;
        let start = Start {
            settings: &node.settings(),
            standing: failover.standing(),
            record: file.record().clone(),
            succession: *failover.succession.lock(),
            address: node.route_address(),
            ha_address: node.route_ha_address(),
            configured_id: failover.configured_id,
            is_manual_master: node.role.broker_id() == MASTER_ID,
            manual_slaves: replication.group.get().slaves,
            log_min: log.store.min().0,
            log_end: log.store.end().0,
            canaries: node.env.canaries(),
        };
        if start.lost_before() > 0 {
            tracing::warn!(
                "the log began at {} and now begins at {}; this member is trusted again once it has fetched the \
                 lost segments from the master",
                start.record.oldest,
                start.log_min
            );
        }
        Member::new(start, node.now())
    }

    fn facts(&self) -> Facts {
        let Parts { node, log, tables, replication, .. } = self;
        let state_version = tables.topics().version().state_version;
        let ha = &replication.ha;
        let has_tables = replication.has_copied_tables.load(Ordering::Acquire);
        Facts {
            log_min: log.store.min().0,
            log_end: log.store.end().0,
            epochs: ha.epochs(),
            has_store_failed: log.store.has_failed(),
            state_version,
            takes_writes: node.role.takes_writes(),
            is_fenced: node.role.is_fenced(),
            stuck_ms: ha.quorum().stuck_ms(),
            is_copying_all: ha.following() == FollowState::Following && has_tables,
            heard_master: ha.heard_master(),
            master_confirmed: ha.master_confirmed(),
            confirmed: self.log.store.confirmed().0,
            is_left_behind: ha.left_behind().is_some(),
            has_fetched_segments: ha.has_fetched(),
            lacks_group_settings: ha.settings_copy() == SettingsCopy::AwaitsReopening,
            timer_lags: self.timer.scan_lags(node.now()),
            promises_less: self.failover.promises_less.load(Ordering::Relaxed),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::proto::controller::Fitness;
    use crate::server::for_tests::until;
    use crate::server::members_for_tests::TestBroker;

    #[tokio::test]
    async fn the_measured_fitness_is_kept_in_the_state_that_outlives_the_run() {
        let broker = TestBroker::member().await;
        let store = &broker.backend.log.store;
        let failover = broker.backend.node.member().unwrap();
        until(|| {
            // Retention clears this whenever it finds room.
            store.set_disk_full(Some("the disk is full".to_owned()));
            failover.fitness() == Fitness::Refusing
        })
        .await;
        store.set_disk_full(None);
        broker.stop().await;
    }
}
