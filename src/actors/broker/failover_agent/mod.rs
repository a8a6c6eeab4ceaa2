//! The actor that makes one run of a broker what the controllers have decided, and tells them how it stands.

mod fitness;
mod cut_off;
mod catch_up;
mod hand_over;
pub(crate) mod member_file;
mod reports;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use self::catch_up::CatchUp;
use self::member_file::{MemberFile, Stage};
use crate::actors::address::Address;
use crate::actors::broker::handle::RoleHandle;
use crate::actors::broker::registration::RegistrarHandle;
use crate::actors::broker::slave_sync::SlaveSyncHandle;
use crate::actors::failover::{Failover, Phase};
use crate::actors::ha::{Followed, Leader};
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::env::Millis;
use crate::ha::in_sync::Lack;
use crate::ha::leadership::Event;
use crate::proto::controller::{Application, Group, Wish};
use crate::proto::ha::member::Hello;

/// How long the controllers get for a change of the set, before it is asked for again.
const ALTER_LIMIT: Duration = Duration::from_millis(500);
/// A run lasts at least this long, in ms, before it ends for a reason that the next one may meet again.
const RETRY_AFTER_MS: u64 = 1_000;

pub(crate) enum AgentMessage {
    /// Time has passed, or there is news. `done` paces the task that sends it.
    Look { done: oneshot::Sender<()> },
    /// The promotion has ended.
    Promoted(Result<(), String>),
    /// The request for a change of the set has ended.
    Asked,
    /// The attempt to hand over has ended.
    HandedOver,
    /// The broker stops: have another member elected, if this is the master.
    HandOver { done: oneshot::Sender<()> },
    /// The run ends.
    Stop { file: oneshot::Sender<MemberFile> },
}

pub(crate) type AgentHandle = Address<AgentMessage>;

impl AgentHandle {
    /// Returns once another member is elected, or none can be.
    pub(crate) async fn hand_over(&self) {
        let _ = self.ask(|done| AgentMessage::HandOver { done }).await;
    }

    /// The actor changes nothing any more, and gives the file back.
    pub(crate) async fn stop(&self) -> Option<MemberFile> {
        self.ask(|file| AgentMessage::Stop { file }).await.ok()
    }
}

pub(crate) struct FailoverAgent;

/// The parts of a run that the agent uses.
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
}

pub(crate) struct Agent {
    parts: Parts,
    myself: AgentHandle,
    file: MemberFile,
    began: Millis,
    application: Application,
    catch_up: CatchUp,
    /// The version that it has acted on, and the epoch whose master it follows or is.
    acted: (u64, Option<i32>),
    /// The disk has lost the log before this position.
    lost_before: u64,
    unconfirmed: Lack,
    missing_since: Option<Millis>,
    /// When it last said whom it waits for, and when it last asked the NameServers for a master.
    said: (Millis, String),
    looked: Millis,
    /// The last `News::returns`.
    returns: u64,
    is_asking: bool,
    is_promoting: bool,
    /// The run has to end, once no promotion is under way.
    is_over: bool,
    /// It ends because its promotion failed. The next run may be elected and fail again.
    has_failed: bool,
    /// The epoch that an operator last wanted ended, and who waits for a hand-over.
    hand_over: (i32, Vec<oneshot::Sender<()>>),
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
        let (myself, began) = (AgentHandle::from(myself), parts.node.now());
        ractor::concurrency::spawn(wake(parts.clone(), myself.clone()));
        ractor::concurrency::spawn(cut_off::watch(parts.clone()));
        let mut agent = Agent {
            parts,
            myself,
            file,
            began,
            application: Application::default(),
            catch_up: CatchUp::default(),
            acted: (0, None),
            lost_before: 0,
            unconfirmed: Lack::default(),
            missing_since: None,
            said: (began, String::new()),
            looked: Millis(i64::MIN / 2),
            returns: 0,
            is_asking: false,
            is_promoting: false,
            is_over: false,
            has_failed: false,
            hand_over: (0, Vec::new()),
        };
        agent.prepare_application();
        Ok(Some(agent))
    }

    async fn handle(
        &self,
        _: ActorRef<AgentMessage>,
        message: AgentMessage,
        state: &mut Option<Agent>,
    ) -> Result<(), ActorProcessingErr> {
        let Some(agent) = state else { return Ok(()) };
        let mut looked = None;
        match message {
            AgentMessage::Look { done } => looked = Some(done),
            AgentMessage::Promoted(result) => agent.on_promoted(result),
            // The next look asks again, so a refusal does not lead to a busy loop.
            AgentMessage::Asked => {
                agent.is_asking = false;
                return Ok(());
            }
            AgentMessage::HandedOver => {
                agent.look().await;
                agent.on_handed_over();
            }
            AgentMessage::HandOver { done } => {
                agent.hand_over.1.push(done);
                agent.begin_hand_over(None);
            }
            AgentMessage::Stop { file } => {
                if let Some(agent) = state.take() {
                    let _ = file.send(agent.file);
                }
                return Ok(());
            }
        }
        agent.look().await;
        let _ = looked.map(|done| done.send(()));
        Ok(())
    }
}

/// Has the agent look at once when there is news, and else twice between two heartbeats.
async fn wake(parts: Parts, agent: AgentHandle) {
    let (mut news, quorum) = (parts.failover.links.news.subscribe(), parts.replication.ha.quorum());
    let tick = Duration::from_millis(parts.node.settings().extra.broker_heartbeat_interval / 2);
    while agent.ask(|done| AgentMessage::Look { done }).await.is_ok() {
        let (changed, wished, left) =
            (pin!(news.changed()), pin!(quorum.wished()), pin!(parts.replication.ha.turned()));
        select(changed, select(select(wished, left), parts.node.env.clock.sleep(tick))).await;
    }
}

impl Agent {
    fn phase(&self) -> Phase {
        self.parts.failover.standing.borrow().phase
    }

    fn set_phase(&self, phase: Phase) {
        self.parts.failover.set_phase(phase);
    }

    fn may_retry(&self) -> bool {
        self.parts.node.now().since(self.began) >= RETRY_AFTER_MS
    }

    async fn look(&mut self) {
        let news = self.parts.failover.links.news.borrow().clone();
        // Its NameServer is back too, without routes.
        if std::mem::replace(&mut self.returns, news.returns) != news.returns {
            self.parts.registrar.register();
        }
        let start = self.application.member.start;
        let leader = news.leader.filter(|(of, _)| *of == start).map(|(_, answer)| answer);
        if let Some(refusal) = leader.as_ref().and_then(|answer| answer.refusal.as_ref()) {
            self.parts.failover.fail(format!("{}: {refusal}", crate::actors::failover::REFUSED));
        }
        if let Some(group) = news.group.filter(|group| group.version > self.acted.0) {
            self.on_group(group).await;
        }
        let wish = leader.as_ref().and_then(|answer| answer.hand_over);
        if let Some((epoch, to)) = wish.filter(|(epoch, _)| Some(*epoch) == self.acted.1 && *epoch != self.hand_over.0)
        {
            self.hand_over.0 = epoch;
            self.begin_hand_over(Some(to));
        }
        self.watch_role().await;
        if self.is_over && !self.is_promoting && (!self.has_failed || self.may_retry()) {
            self.parts.failover.reopen.notify_one();
        }
        self.report(leader.as_ref()).await;
    }

    async fn on_group(&mut self, group: Arc<Group>) {
        let Parts { failover, replication, .. } = self.parts.clone();
        let record = self.file.record();
        let Some(id) = group.id_of(record.store).filter(|_| record.group.is_none_or(|own| own == group.id)) else {
            return;
        };
        let is_committed = group.members[&id].start == self.application.member.start;
        if group.manual && record.stage == Stage::Member {
            if !self.is_over && self.release(&group, id).await.is_ok() {
                self.end_run("the group goes back to promotion by hand").await;
            }
            return;
        }
        if group.manual || !is_committed && failover.standing().id.is_none() {
            return;
        }
        if is_committed && self.remember(&group, id).await.is_err() && self.file.record().id.is_none() {
            return;
        }
        self.end_catch_up().await;
        self.acted.0 = group.version;
        let was_manual = self.phase() == Phase::Manual;
        let leads = matches!(self.phase(), Phase::Promoting | Phase::Master | Phase::HandingOver);
        let is_deposed = leads && (group.master, Some(group.epoch)) != (Some(id), self.acted.1);
        if was_manual || is_deposed || !is_committed {
            self.end_run(if was_manual { "the group was adopted" } else { "its mastership or its start has ended" })
                .await;
        }
        failover.standing.send_modify(|it| (it.group, it.id) = (Some(Arc::clone(&group)), Some(id)));
        replication.ha.quorum().on_group(&group);
        if self.phase() == Phase::Joining {
            tracing::info!(id, "joined the group");
            let _ = self.parts.role.report(Event::Admitted { id }).await;
            self.set_phase(Phase::Slave);
            self.parts.registrar.register();
        }
        if self.phase() == Phase::Slave && self.acted.1 != group.master.map(|_| group.epoch) {
            self.acted.1 = group.master.map(|_| group.epoch);
            match group.master {
                Some(master) if master == id => self.promote(group.epoch),
                _ => self.follow(&group, id).await,
            }
        }
    }

    /// When this returns, nothing of an earlier master's log arrives any more.
    async fn follow(&mut self, group: &Group, id: u64) {
        let Parts { replication, slave_sync, .. } = &self.parts;
        replication.replica.stop().await;
        (self.unconfirmed, self.missing_since) = Default::default();
        let Some(master) = group.master_member() else { return tracing::info!("the group has no master") };
        tracing::info!(master = master.address, epoch = group.epoch, "following the elected master");
        let start = self.application.member.start;
        let hello = Hello { epoch: group.epoch, id, start, lost_before: self.lost_before };
        replication.ha.set_followed(Followed {
            hello,
            unsure_epoch: group.unsure_epoch,
            forced_epoch: group.forced_epoch,
        });
        let address = Some(master.address.clone());
        replication.replica.follow(Some(Leader { ha_address: master.ha_address.clone(), address }));
        slave_sync.follow(master.address.clone());
    }

    fn promote(&mut self, epoch: i32) {
        tracing::info!(epoch, "the controllers have elected this broker");
        self.set_phase(Phase::Promoting);
        self.is_promoting = true;
        let (role, myself) = (self.parts.role.clone(), self.myself.clone());
        ractor::concurrency::spawn(async move {
            myself.tell(AgentMessage::Promoted(role.take_over().await.map(drop)));
        });
    }

    fn on_promoted(&mut self, result: Result<(), String>) {
        self.is_promoting = false;
        match result {
            Ok(()) if !self.is_over => self.set_phase(Phase::Master),
            Ok(()) => {}
            // The next start ends its mastership, and finds the files as a crash would have left them.
            Err(why) => {
                tracing::error!(why, "the promotion failed: opening the store again");
                (self.is_over, self.has_failed) = (true, true);
                self.set_phase(Phase::Reopening);
            }
        }
    }

    /// What a master asks for, and what ends a run although the controllers have said nothing.
    async fn watch_role(&mut self) {
        let Parts { failover, node, replication, .. } = self.parts.clone();
        let may_retry = self.may_retry();
        match self.phase() {
            Phase::Master | Phase::HandingOver if node.role.is_fenced() && may_retry => {
                self.end_run("a NameServer knows a later master").await;
            }
            Phase::Master | Phase::HandingOver => {
                let wish = replication.ha.quorum().wish().filter(|_| !self.is_asking);
                let Some(request) = wish.and_then(|alter| failover.request(Wish::Alter(alter))) else { return };
                self.is_asking = true;
                let myself = self.myself.clone();
                ractor::concurrency::spawn(async move {
                    match failover.links.ask_leader(&request, ALTER_LIMIT).await {
                        Ok(group) => tracing::info!(set = ?group.set, "the in-sync set has changed"),
                        Err(why) => tracing::debug!(why, "the in-sync set was not changed"),
                    }
                    myself.tell(AgentMessage::Asked);
                });
            }
            Phase::Slave if replication.ha.left_behind().is_some() && may_retry => {
                self.end_run("the master lacks records that were confirmed here").await;
            }
            Phase::Slave if replication.ha.has_fetched() => self.end_run("it has fetched its lost segments").await,
            _ => {}
        }
    }

    /// Nothing is confirmed from now on, and sends that wait get their error.
    async fn end_run(&mut self, why: &str) {
        if std::mem::replace(&mut self.is_over, true) {
            return;
        }
        tracing::info!(why, "this broker gives up its role");
        self.set_phase(Phase::Reopening);
        self.parts.replication.ha.quorum().resign();
        let _ = self.parts.role.report(Event::Deposed).await;
        if !self.is_promoting && self.parts.node.member().is_some() {
            self.parts.log.writer.set_following(true);
        }
    }
}
