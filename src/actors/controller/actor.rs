//! `ControllerActor`: passes brokers' heartbeats and requests to the [`Judge`], the state machine that decides
//! elections. At the Raft leader, it proposes those elections and the judge's other changes to Raft.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::Either;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::raft::{Consensus, View};
use super::{Declined, Options};
use crate::controller::{Change, Groups, Judge, Ordered, Refusal, Step, TICK_MS};
use crate::env::{ConnectionId, Env, Millis, send_every, spawn};
use crate::proto::controller::{Group, GroupReport, Heartbeat, HeartbeatAnswer, MasterRequest, Order};
use crate::proto::standby::{StandbyAnswer, StandbyHeartbeat, StandbyLag};

/// The pause after a refused proposal, before the next one is made for the same replica group.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);
/// Stands for a broker name while a standby is being listed, so that no election waits for that.
const STANDBYS: &str = "";

type Reply<T> = oneshot::Sender<Result<T, Declined>>;

/// Messages of the [`ControllerActor`].
pub(super) enum Message {
    /// A broker's heartbeat. It is a long poll: the response waits for a change that concerns the broker, or for `Due`.
    Heartbeat(ConnectionId, Box<Heartbeat>, Reply<HeartbeatAnswer>),
    /// A heartbeat that another controller has passed on. It gets its response at once.
    RelayedHeartbeat(ConnectionId, Box<Heartbeat>, Reply<HeartbeatAnswer>),
    /// The long poll on this connection has timed out, and gets its response now.
    Due(ConnectionId),
    /// A connection that carried heartbeats was closed.
    Closed(ConnectionId),
    /// A master's request, such as a change of its in-sync set. The reply is the change to propose to Raft, or the
    /// replica group as it is if none is needed.
    Request(MasterRequest, Reply<Either<Change, Group>>),
    /// An operator's command, such as promoting a member.
    Order(Order, Reply<Ordered>),
    /// Returns the status of every replica group and standby.
    Reports(oneshot::Sender<Reports>),
    /// A standby's heartbeat. It gets its response at once.
    StandbyHeartbeat(StandbyHeartbeat, Reply<StandbyAnswer>),
    /// Raft has updated its state machine, so the replica groups may have changed.
    Applied,
    /// The proposal for this broker name has succeeded or failed, so the next one can be made.
    Proposed(String),
    /// Checks for brokers whose heartbeats have timed out, and for masters to move to another host.
    Tick,
}

pub(super) struct Reports {
    /// By broker name.
    pub groups: BTreeMap<String, GroupReport>,
    pub standbys: Vec<StandbyLag>,
}

pub(super) struct ControllerActor;

pub(super) struct Arguments {
    pub env: Env,
    pub consensus: Arc<Consensus>,
    pub options: Options,
}

pub(super) struct State {
    env: Env,
    consensus: Arc<Consensus>,
    judge: Judge,
    /// Heartbeats that wait for their response.
    polls: BTreeMap<ConnectionId, (Box<Heartbeat>, Reply<HeartbeatAnswer>)>,
    /// The broker names for which an election or another change that the [`Judge`] decided is being proposed to Raft.
    proposing: BTreeSet<String>,
    led: bool,
}

impl Actor for ControllerActor {
    type Msg = Message;
    type State = State;
    type Arguments = Arguments;

    async fn pre_start(&self, myself: ActorRef<Message>, arguments: Arguments) -> Result<State, ActorProcessingErr> {
        let Arguments { env, consensus, options } = arguments;
        send_every(&myself, Duration::from_millis(TICK_MS), || Message::Tick);
        let super::Founding { founders, retired, .. } = consensus.founding();
        let judge = Judge::new(options.timeout_ms, env.canaries(), env.clock.monotonic_ms())
            .with_settings(options.spreads_masters, options.has_inner_credentials)
            .with_reserved(founders.into_iter().chain(retired.into_keys()).collect());
        Ok(State { env, consensus, judge, polls: BTreeMap::new(), proposing: BTreeSet::new(), led: false })
    }

    async fn handle(
        &self,
        myself: ActorRef<Message>,
        message: Message,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        let consensus = Arc::clone(&state.consensus);
        let unknown = Groups::default();
        let controllers = consensus.addresses();
        let not_leader = matches!(message, Message::Request(..) | Message::Order(..)).then(|| consensus.not_leader());
        consensus.view(|view| {
            let View { groups: saved, leads, is_informed } = view;
            let groups = if is_informed { saved } else { &unknown };
            let now = state.env.clock.monotonic_ms();
            let controllers = if is_informed { &controllers[..] } else { &[] };
            let turn = Turn { myself: &myself, groups, saved, leads, controllers, now };
            let leading = not_leader.filter(|_| !leads).map_or(Ok(()), Err);
            state.on_message(message, &turn, leading);
        });
        Ok(())
    }
}

/// The controller's view of the cluster while one message is handled.
struct Turn<'a> {
    myself: &'a ActorRef<Message>,
    /// The replica groups as shown to brokers: none until this controller has caught up with its cluster.
    groups: &'a Groups,
    /// The replica groups as shown to operators, even if they may be stale.
    saved: &'a Groups,
    leads: bool,
    controllers: &'a [String],
    now: Millis,
}

impl State {
    fn on_message(&mut self, message: Message, turn: &Turn<'_>, leading: Result<(), Declined>) {
        let Turn { groups, now, .. } = *turn;
        // When this controller gains or loses the leadership, respond to all waiting heartbeats so that brokers learn
        // of it.
        if std::mem::replace(&mut self.led, turn.leads) != turn.leads {
            self.respond_where(turn, |_, _| true);
        }
        match message {
            Message::Heartbeat(connection, heartbeat, reply) => {
                if let Err(remark) = self.judge.on_heartbeat(connection.0, &heartbeat, now) {
                    return drop(reply.send(Err(Refusal::Because(remark).into())));
                }
                self.respond(connection, turn);
                self.decide(&heartbeat.name, turn);
                let has_newer_group = self.judge.has_newer_group(groups, &heartbeat);
                self.polls.insert(connection, (heartbeat, reply));
                if has_newer_group {
                    self.respond(connection, turn);
                }
            }
            Message::RelayedHeartbeat(connection, heartbeat, reply) => {
                self.on_message(Message::Heartbeat(connection, heartbeat, reply), turn, leading);
                self.respond(connection, turn);
            }
            Message::Due(connection) => self.respond(connection, turn),
            Message::Closed(connection) => {
                self.polls.remove(&connection);
                self.judge.on_closed(connection.0);
                self.decide_all(turn);
            }
            Message::Request(request, reply) => {
                let _ = reply.send(leading.and_then(|()| match self.judge.on_request(groups, &request, now)? {
                    Some(change) => Ok(Either::Left(change)),
                    None => Ok(Either::Right(groups.get(&request.name).ok_or(Refusal::Unknown)?.clone())),
                }));
            }
            Message::Order(order, reply) => {
                let drawn = self.env.rng.next_u64();
                let ordered = leading.and_then(|()| Ok(self.judge.on_order(groups, &order, now, drawn)?));
                if let Ok(Ordered::Await { .. }) = ordered {
                    self.respond_where(turn, |_, heartbeat| heartbeat.name == order.name());
                }
                let _ = reply.send(ordered);
            }
            Message::Reports(reply) => {
                let standbys = self.judge.standby_lags(turn.saved, now, self.env.clock.now());
                let _ = reply.send(Reports { groups: self.judge.reports(turn.saved, now), standbys });
            }
            Message::StandbyHeartbeat(heartbeat, reply) => {
                let answer = self.judge.standbys.on_heartbeat(groups, heartbeat, now);
                let controllers = turn.controllers.to_vec();
                let answer = answer.map(|answer| StandbyAnswer { controllers, leads: turn.leads, ..answer });
                let _ = reply.send(answer.map_err(Declined::from));
                if turn.leads
                    && !self.proposing.contains(STANDBYS)
                    && let Some(change) = self.judge.standbys.decide(groups, now)
                {
                    self.propose(STANDBYS, change, turn);
                }
            }
            Message::Applied => {
                self.respond_where(turn, |judge, heartbeat| judge.has_newer_group(groups, heartbeat));
                self.decide_all(turn);
            }
            Message::Proposed(name) => {
                self.proposing.remove(&name);
                self.decide(&name, turn);
            }
            Message::Tick => {
                self.judge.on_tick(groups, now);
                if let Some((broker, member)) = turn.leads.then(|| self.judge.move_master(groups, now)).flatten() {
                    tracing::info!(broker, member, "the controllers move a master to another host");
                }
                self.decide_all(turn);
            }
        }
    }

    fn respond(&mut self, connection: ConnectionId, turn: &Turn<'_>) {
        if let Some((heartbeat, reply)) = self.polls.remove(&connection) {
            let answer = self.judge.answer(turn.groups, &heartbeat, turn.leads, turn.now);
            let time = Some(self.env.clock.now().0);
            let _ = reply.send(Ok(HeartbeatAnswer { controllers: turn.controllers.to_vec(), time, ..answer }));
        }
    }

    fn respond_where(&mut self, turn: &Turn<'_>, is_due: impl Fn(&Judge, &Heartbeat) -> bool) {
        let due = self.polls.iter().filter(|(_, (heartbeat, _))| is_due(&self.judge, heartbeat));
        for connection in due.map(|(connection, _)| *connection).collect::<Vec<_>>() {
            self.respond(connection, turn);
        }
    }

    fn decide_all(&mut self, turn: &Turn<'_>) {
        if turn.leads {
            for name in self.judge.names().map(str::to_owned).collect::<Vec<_>>() {
                self.decide(&name, turn);
            }
        }
    }

    fn decide(&mut self, name: &str, turn: &Turn<'_>) {
        if !turn.leads || self.proposing.contains(name) {
            return;
        }
        let Some(change) = self.judge.decide(turn.groups, name, turn.now, self.env.rng.next_u64()) else { return };
        self.judge.on_proposed(&change);
        self.propose(name, change, turn);
    }

    /// No other change is proposed under `key` until this one has succeeded or failed.
    fn propose(&mut self, key: &str, change: Change, turn: &Turn<'_>) {
        let key = key.to_owned();
        self.proposing.insert(key.clone());
        let consensus = Arc::clone(&self.consensus);
        let clock = Arc::clone(&self.env.clock);
        let myself = turn.myself.clone();
        spawn(async move {
            let name = change.name.clone();
            let step = change.step.clone();
            match consensus.propose(change).await {
                Ok(()) => log(&name, &step),
                Err(Declined::Refused(Refusal::Stale)) => {}
                Err(Declined::Refused(refusal)) => {
                    tracing::debug!(broker = name, %refusal, "a change of a group was refused");
                    clock.sleep(REFUSED_PAUSE).await;
                }
                Err(_) => clock.sleep(Duration::from_millis(TICK_MS)).await,
            }
            // If the actor has stopped, nobody waits for this.
            let _ = myself.cast(Message::Proposed(key));
        });
    }
}

fn log(broker: &str, step: &Step) {
    match step {
        Step::Adopt(group) => tracing::info!(
            broker,
            members = group.members.len(),
            "the controllers adopted a replica group for automatic failover"
        ),
        Step::Elect { id, .. } => tracing::info!(broker, member = id, "the controllers elected a master"),
        Step::Depose { .. } => tracing::warn!(broker, "the master is lost, and no trusted member runs"),
        Step::Forget { id, .. } => {
            tracing::info!(broker, member = id, "the controllers removed a member that was replaced")
        }
        Step::Standby { standby, .. } => tracing::info!(broker, standby, "a standby has begun to copy a replica group"),
        _ => {}
    }
}
