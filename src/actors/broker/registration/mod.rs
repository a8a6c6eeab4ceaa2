//! `Registrar`: registers this broker and its topics with every NameServer. It does so at the start, every 30 s by
//! default, after each change, and after a NameServer has closed the connection.
//!
//! NameServers do not share routes, so each gets its own connection, and an unreachable one does not delay the others.
//! Each has at most one registration in flight. Changes made meanwhile go into the next.
//!
//! Changes are registered incrementally, as in RocketMQ: with thousands of topics, sending the whole table would be
//! most of the cost of creating one. The whole table is sent at first, under a new broker id, after many changes, and
//! after any failure. A NameServer that does not confirm having the table (Apache's, or an older release) also gets it
//! in each period, and when a topic was deleted.
//!
//! With automatic failover, clients have to find a new master within seconds. So a master also registers incrementally
//! every 3 s, which detects a dead connection, and all members use a short timeout.
//!
//! The actor decides nothing about the role: it reports each response to the `Broker` actor. Its list of NameServers
//! follows changes of `namesrvAddr` at run time, and those of a DNS name that stands for all of them.

mod request;

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::FutureExt;
use parking_lot::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};
use tokio::sync::oneshot;

pub use self::request::Accepted;
use self::request::{Notice, Refused, reach, register_on, report_fenced, unregistration};
use super::handle::RoleHandle;
use crate::actors::address::{Address, Stopping};
use crate::actors::failover::Phase;
use crate::actors::state::{Node, Tables};
use crate::env::{Clock, LogLimit, Millis, Pinned, only_name, send_every, spawn};
use crate::ha::leadership::{Event, NameServerView};
use crate::nameserver::Master;
use crate::net::{ConnectionHandle, OwnedConnection};
use crate::proto::remoting::Command;

/// The timeout of an UNREGISTER_BROKER request.
const UNREGISTER_LIMIT: Duration = Duration::from_secs(3);
/// The pause before a registration is retried after a NameServer did not respond.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// The pause before a retry when a NameServer's port is closed. It will restart without routes, so retry soon.
const RETRY_REFUSED_AFTER: Duration = Duration::from_secs(1);
/// The pause before reconnecting after a NameServer has closed the connection.
const RECONNECT_AFTER: Duration = Duration::from_millis(500);

/// With automatic failover: the interval of a master's registrations, and the base of every member's registration
/// timeout.
const REFRESH_EVERY: Duration = Duration::from_secs(3);
/// With automatic failover, each topic adds this much to the registration timeout.
const TIME_FOR_A_TOPIC: Duration = Duration::from_millis(1);

/// How often a DNS name that may resolve to all NameServers is looked up.
const LOOK_UP_EVERY: Duration = Duration::from_secs(1);

/// The shortest time between two warnings about another broker with the same `brokerName`.
const WARN_EVERY: Duration = Duration::from_secs(300);

/// Messages of the `Registrar`.
pub enum RegistrarMessage {
    /// Registers with every NameServer now, for example because the topics or the role have changed.
    Register {
        /// Notified once the registration has succeeded or failed at every NameServer, except those that timed out last
        /// time.
        done: Option<oneshot::Sender<()>>,
    },
    /// Starts the periodic registration (`registerNameServerPeriod`).
    Tick,
    /// Registers again with the NameServers whose retry is due, or that have closed their connection.
    Retry,
    /// At a slave: registers now, to learn the current master from the responses.
    LookForMaster,
    /// A registration with one NameServer has succeeded or failed.
    Registered {
        /// Identifies the NameServer. Numbers are not reused when the list changes.
        index: usize,
        /// The registrar's count of changes when this registration began.
        change: u64,
        /// The NameServer's response or, after a failure, the connection if one was open.
        outcome: Result<Accepted, Option<ConnectionHandle>>,
    },
    /// Unregisters the broker from all NameServers.
    Unregister {
        /// Notified once every request has succeeded or failed.
        reply: RpcReplyPort<()>,
    },
}

pub(crate) type RegistrarHandle = Address<RegistrarMessage>;

impl RegistrarHandle {
    /// Registers with every NameServer now.
    pub(crate) fn register(&self) {
        self.tell(RegistrarMessage::Register { done: None });
    }

    /// Registers with every NameServer now. The future completes once each has responded or failed.
    pub(crate) fn registered(&self) -> impl Future<Output = Result<(), Stopping>> + Send + 'static {
        self.ask(|done| RegistrarMessage::Register { done: Some(done) })
    }

    /// Has a slave ask the NameServers who its master is.
    pub(super) fn look_for_master(&self) {
        self.tell(RegistrarMessage::LookForMaster);
    }

    fn retry_at(&self, clock: &Arc<dyn Clock>, at: Millis) {
        let registrar = self.clone();
        let clock = Arc::clone(clock);
        spawn(async move {
            while clock.monotonic_ms() < at {
                clock.sleep(Duration::from_millis(at.since(clock.monotonic_ms()))).await;
            }
            registrar.tell(RegistrarMessage::Retry);
        });
    }

    fn tick_after(&self, clock: &dyn Clock, pause: Duration) {
        let registrar = self.clone();
        let pause = clock.sleep(pause);
        spawn(async move {
            pause.await;
            registrar.tell(RegistrarMessage::Tick);
        });
    }

    /// Takes this broker out of all routes, and waits `limit` at most.
    pub(crate) async fn unregister(&self, limit: Duration) {
        if let Some(actor) = self.actor() {
            let _ = actor.call(|reply| RegistrarMessage::Unregister { reply }, Some(limit)).await;
        }
    }
}

/// Keeps this broker in the routes of all NameServers.
pub(crate) struct Registrar;

pub(crate) struct RegistrarArguments {
    pub node: Arc<Node>,
    pub tables: Arc<Tables>,
    pub role: RoleHandle,
}

pub struct State {
    node: Arc<Node>,
    tables: Arc<Tables>,
    role: RoleHandle,
    /// The NameServers, by the `index` in [`RegistrarMessage::Registered`].
    nameservers: BTreeMap<usize, NameServer>,
    /// The number of NameServers ever listed, which is the index for the next one.
    listed: usize,
    period: Duration,
    /// A counter of the changes that required a registration.
    change: u64,
    /// The callers that wait for a registration, each with the value of `change` that it must cover.
    waiting: Vec<(u64, oneshot::Sender<()>)>,
    /// Rate-limits the warnings about other brokers with the same `brokerName`.
    displaced_warnings: LogLimit<String>,
    /// Whether the broker has unregistered for shutdown, and must not register again.
    has_left: bool,
    /// Whether the [`follow_name`] task, which watches the NameServers' DNS name, has been started.
    follows_name: bool,
}

#[derive(Default)]
struct NameServer {
    address: String,
    /// The last registration that this NameServer accepted, with its connection. `None` after a failure.
    accepted: Option<Accepted>,
    /// The connection of the last failed attempt. It stays open until there is a newer one, since closing it may remove
    /// the route.
    given_up: Option<OwnedConnection>,
    /// Whether the next registration sends the whole topic table, unless the NameServer confirms that it has the table.
    repairs: bool,
    /// The registrar's `change` counter as of the last finished attempt, successful or not.
    attempted_change: u64,
    /// `busy` is set while a registration is in flight, and `again` if another must follow it.
    busy: bool,
    again: bool,
    /// Whether the last attempt failed. Only the first of a run of failures is logged as a warning.
    failing: bool,
    /// The last refusal that was logged. A run of failures may begin with another cause.
    refusal: Arc<Mutex<String>>,
    /// The last attempt timed out, so no change waits for this NameServer while another one responds.
    is_silent: bool,
    /// When the last attempt began, and when the next is due if that one failed.
    tried: Millis,
    retry_at: Option<Millis>,
    /// The master that this NameServer last named in its response to a slave.
    master: Option<Master>,
}

impl NameServer {
    fn needs_retry(&self, now: Millis) -> bool {
        let has_closed = self.accepted.as_ref().is_some_and(|accepted| accepted.connection.is_closed());
        !self.busy && (has_closed || self.retry_at.is_some_and(|at| at <= now))
    }

    /// The pause before retrying a registration that has just failed. It is short only if the connection was refused or
    /// closed at once.
    fn pause(&self, now: Millis) -> Duration {
        let is_quick = Duration::from_millis(now.since(self.tried)) < RECONNECT_AFTER;
        match is_quick && self.given_up.as_ref().is_none_or(|connection| connection.is_closed()) {
            true => RETRY_REFUSED_AFTER,
            false => RETRY_AFTER,
        }
    }

    /// Keeps the connection of a failed registration open, and closes the one kept from an earlier failure if there is
    /// a newer one.
    fn on_outcome(&mut self, outcome: Result<Accepted, Option<ConnectionHandle>>) -> Option<Accepted> {
        self.given_up = match &outcome {
            Ok(_) => None,
            Err(connection) => Some(OwnedConnection(connection.clone()?)),
        };
        outcome.ok()
    }
}

impl Actor for Registrar {
    type Msg = RegistrarMessage;
    type State = State;
    type Arguments = RegistrarArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        RegistrarArguments { node, tables, role }: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let settings = node.settings();
        let period = Duration::from_millis(settings.config.register_name_server_period);
        send_every(&myself, period, || RegistrarMessage::Tick);
        if node.failover.is_some() {
            spawn(refresh(Arc::downgrade(&node), myself.clone()));
        }
        Ok(State {
            node,
            tables,
            role,
            nameservers: BTreeMap::new(),
            listed: 0,
            period,
            change: 0,
            waiting: Vec::new(),
            displaced_warnings: LogLimit::new(WARN_EVERY),
            has_left: false,
            follows_name: false,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RegistrarMessage::Register { done } => {
                state.change += 1;
                state.waiting.extend(done.map(|done| (state.change, done)));
                state.register_all(&myself);
            }
            RegistrarMessage::Tick => {
                state.nameservers.values_mut().for_each(|nameserver| nameserver.repairs = true);
                state.displaced_warnings.on_tick(state.node.now());
                state.register_all(&myself);
            }
            RegistrarMessage::Retry => {
                let now = state.node.now();
                let due = state.nameservers.iter().filter(|(_, it)| it.needs_retry(now));
                for index in due.map(|(index, _)| *index).collect::<Vec<_>>() {
                    state.register(&myself, index);
                }
            }
            RegistrarMessage::LookForMaster => {
                if state.node.role.is_slave() {
                    state.change += 1;
                    state.register_all(&myself);
                }
            }
            RegistrarMessage::Registered { index, change, outcome } => match state.nameservers.get_mut(&index) {
                Some(nameserver) if !state.has_left => {
                    let took = Duration::from_millis(state.node.now().since(nameserver.tried));
                    nameserver.is_silent = outcome.is_err() && took >= RECONNECT_AFTER;
                    let accepted = nameserver.on_outcome(outcome);
                    state.registered(&myself, index, change, accepted).await;
                }
                // The NameServer was removed from the list during this registration, or the broker has unregistered.
                _ => state.leave(&myself, outcome.map_or_else(|failed| failed, |accepted| Some(accepted.connection))),
            },
            RegistrarMessage::Unregister { reply } => {
                state.has_left = true;
                state.waiting.drain(..).for_each(|(_, done)| _ = done.send(()));
                state.unregister().await;
                let _ = reply.send(());
            }
        }
        Ok(())
    }
}

async fn refresh(node: Weak<Node>, registrar: ActorRef<RegistrarMessage>) {
    while let Some(pause) = node.upgrade().map(|node| node.env.clock.sleep(REFRESH_EVERY)) {
        pause.await;
        let is_master = node.upgrade().is_some_and(|node| node.member().is_some() && node.role.takes_writes());
        if is_master && registrar.cast(RegistrarMessage::Register { done: None }).is_err() {
            return;
        }
    }
}

/// A standby's broker is in no route.
fn listed_nameservers(node: &Node) -> Vec<String> {
    if node.failover.as_ref().is_some_and(|failover| failover.standby.is_some()) {
        return Vec::new();
    }
    node.env.servers_of(node.settings().config.name_servers())
}

/// Registers again whenever the NameServers' DNS name resolves to different addresses.
async fn follow_name(node: Weak<Node>, registrar: ActorRef<RegistrarMessage>) {
    let mut known = node.upgrade().map(|node| listed_nameservers(&node));
    while let Some(pause) = node.upgrade().map(|node| node.env.clock.sleep(LOOK_UP_EVERY)) {
        pause.await;
        let found = node.upgrade().map(|node| listed_nameservers(&node));
        if found != known && registrar.cast(RegistrarMessage::Register { done: None }).is_err() {
            return;
        }
        known = found;
    }
}

impl State {
    /// How long the response to a registration may take.
    fn limit(&self) -> Duration {
        let limit = Duration::from_millis(self.node.settings().config.register_broker_timeout_ms).min(self.period);
        match self.node.member() {
            Some(_) => limit.min(REFRESH_EVERY + TIME_FOR_A_TOPIC * self.tables.topics().len() as u32),
            None => limit,
        }
    }

    fn register_all(&mut self, myself: &ActorRef<RegistrarMessage>) {
        self.update_list(myself);
        for index in self.nameservers.keys().copied().collect::<Vec<_>>() {
            self.register(myself, index);
        }
        self.notify_waiters();
    }

    /// Updates the list of NameServers from the settings. As in RocketMQ, an empty `namesrvAddr` unregisters from none.
    fn update_list(&mut self, myself: &ActorRef<RegistrarMessage>) {
        let targets = self.target_nameservers();
        if targets.is_empty() {
            return;
        }
        let is_one_name = only_name(&Vec::from_iter(self.node.settings().config.name_servers())).is_some();
        if is_one_name && !std::mem::replace(&mut self.follows_name, true) {
            spawn(follow_name(Arc::downgrade(&self.node), myself.clone()));
        }
        let is_gone = |nameserver: &NameServer| !targets.contains(&nameserver.address);
        let gone: Vec<usize> = self.nameservers.iter().filter(|(_, it)| is_gone(it)).map(|(index, _)| *index).collect();
        for index in gone {
            let Some(nameserver) = self.nameservers.remove(&index) else { continue };
            let connection = nameserver.accepted.map(|accepted| accepted.connection);
            if Pinned::parse(&targets[0]).is_some_and(|pinned| pinned.shared_address() == nameserver.address) {
                crate::sometimes!("a NameServer's name came to stand for several");
                // The NameServer's DNS name now resolves to several addresses, probably including the one of this
                // connection. Closing it would remove this broker's route there, so keep it open for one registration
                // period.
                let connection = connection.map(OwnedConnection);
                spawn(self.node.env.clock.sleep(self.period).map(|()| drop(connection)));
            } else {
                tracing::info!(nameserver = nameserver.address, "unregistering: namesrvAddr no longer lists it");
                self.leave(myself, connection);
            }
        }
        for address in targets {
            if self.nameservers.values().all(|nameserver| nameserver.address != address) {
                let new = NameServer { address, ..NameServer::default() };
                self.nameservers.insert(self.listed, new);
                self.listed += 1;
            }
        }
    }

    /// The NameServers to register with: those in `namesrvAddr`, and the controllers that it does not list, since each
    /// controller is also a NameServer. If `namesrvAddr` has no controller's address, none is added: it may list the
    /// same servers under other names.
    fn target_nameservers(&self) -> Vec<String> {
        let mut targets = listed_nameservers(&self.node);
        let controllers = self.node.member().map(|member| member.controllers()).unwrap_or_default();
        if targets.iter().any(|address| controllers.contains(address)) {
            let added: Vec<String> = controllers.into_iter().filter(|address| !targets.contains(address)).collect();
            targets.extend(added);
        }
        targets
    }

    /// Unregisters over `connection` and closes it, in the background.
    fn leave(&self, myself: &ActorRef<RegistrarMessage>, connection: Option<ConnectionHandle>) {
        let Some(connection) = connection.map(OwnedConnection) else { return };
        let clock = Arc::clone(&self.node.env.clock);
        let unregistration = self.unregistration();
        let myself = myself.clone();
        spawn(async move {
            let _ = connection.call(&*clock, unregistration, UNREGISTER_LIMIT).await;
            // Register again: the NameServer may be back on the list, and the request may have removed its new
            // registration.
            let _ = myself.cast(RegistrarMessage::Tick);
        });
    }

    /// Notifies the waiters whose change has been registered, or has failed to be, at every responsive NameServer.
    fn notify_waiters(&mut self) {
        let are_all_silent = self.nameservers.values().all(|nameserver| nameserver.is_silent);
        let awaited = self.nameservers.values().filter(|nameserver| are_all_silent || !nameserver.is_silent);
        let attempted_change = awaited.map(|nameserver| nameserver.attempted_change).min().unwrap_or(u64::MAX);
        for (_, done) in self.waiting.extract_if(.., |(change, _)| *change <= attempted_change) {
            let _ = done.send(());
        }
    }

    fn register(&mut self, myself: &ActorRef<RegistrarMessage>, index: usize) {
        let limit = self.limit();
        let Some(nameserver) = self.nameservers.get_mut(&index) else { return };
        // Do not register while the broker is stopping, joining its replica group (it has no id yet) or reopening its
        // store. Nor as a master that has yet to learn the cluster's users, since it would refuse every client.
        let lacks_users = self.node.role.takes_writes() && self.node.access.table().is_provisional;
        let phase = self.node.failover.as_ref().map(|failover| failover.standing().phase);
        if self.has_left || lacks_users || matches!(phase, Some(Phase::Joining | Phase::Reopening)) {
            nameserver.attempted_change = self.change;
            return;
        }
        // Routes to a fenced master would keep clients away from the slaves, which have messages that it lacks.
        if self.node.role.is_fenced() {
            nameserver.attempted_change = self.change;
            spawn(report_fenced(Arc::clone(&self.node), nameserver.address.clone()));
            return;
        }
        if std::mem::replace(&mut nameserver.busy, true) {
            nameserver.again = true;
            return;
        }
        let node = Arc::clone(&self.node);
        let tables = Arc::clone(&self.tables);
        let address = nameserver.address.clone();
        nameserver.tried = node.now();
        nameserver.retry_at = None;
        let known = nameserver.accepted.take();
        let was_failing = nameserver.failing;
        let refusal = Arc::clone(&nameserver.refusal);
        let repairs = std::mem::take(&mut nameserver.repairs);
        let myself = myself.clone();
        let change = self.change;
        spawn(async move {
            let failed = |connection, error: anyhow::Error| {
                let is_new = || std::mem::replace(&mut *refusal.lock(), error.to_string()) != error.to_string();
                match error.is::<Refused>() && (is_new() || !was_failing) {
                    true => tracing::warn!(nameserver = address, "a registration was {error}"),
                    false => {
                        tracing::debug!(nameserver = address, error = format!("{error:#}"), "a registration failed")
                    }
                }
                connection
            };
            let registrar = RegistrarHandle::from(myself.clone());
            let clock = Arc::clone(&node.env.clock);
            let on_notice = move |notice| match notice {
                Notice::NewMaster => registrar.look_for_master(),
                // Delay the new registration, so that the NameServer handles the closed connection first.
                Notice::Misled => registrar.tick_after(&*clock, RECONNECT_AFTER),
                Notice::Closed => {
                    registrar.retry_at(&clock, clock.monotonic_ms().plus(RECONNECT_AFTER.as_millis() as i64))
                }
            };
            let outcome = match reach(&node, on_notice, &address, known).await {
                Ok((connection, registered)) => {
                    let accepted = register_on(&node, &tables, &connection, registered, repairs, limit).await;
                    accepted.map_err(|error| failed(Some(connection), error))
                }
                Err(error) => Err(failed(None, error)),
            };
            let connection = outcome.as_ref().map_or_else(Clone::clone, |accepted| Some(accepted.connection.clone()));
            if myself.cast(RegistrarMessage::Registered { index, change, outcome }).is_err() {
                // The broker has stopped. While this connection is open, the NameServer would keep it in the routes.
                connection.inspect(|connection| connection.close());
            }
        });
    }

    async fn registered(
        &mut self,
        myself: &ActorRef<RegistrarMessage>,
        index: usize,
        change: u64,
        accepted: Option<Accepted>,
    ) {
        self.warn_if_displaced(accepted.as_ref());
        let failing = accepted.is_none();
        self.take_response(index, accepted);
        // Update the role first, so that waiters for this registration see the role that results from the response.
        let views =
            self.nameservers.values().map(|it| NameServerView { master: it.master.clone(), failing: it.failing });
        let _ = self.role.report(Event::Registered(views.collect())).await;
        let Some(nameserver) = self.nameservers.get_mut(&index) else { return };
        nameserver.busy = false;
        nameserver.attempted_change = change;
        if std::mem::take(&mut nameserver.again) {
            self.register(myself, index);
        } else if failing {
            let now = self.node.now();
            let at = now.plus(nameserver.pause(now).as_millis() as i64);
            nameserver.retry_at = Some(at);
            RegistrarHandle::from(myself.clone()).retry_at(&self.node.env.clock, at);
        }
        self.notify_waiters();
    }

    /// Stores a NameServer's response, and reports to the `Broker` actor whether a newer master outranks this one.
    fn take_response(&mut self, index: usize, accepted: Option<Accepted>) {
        let Some(nameserver) = self.nameservers.get_mut(&index) else { return };
        let failing = accepted.is_none();
        if let Some(accepted) = &accepted {
            nameserver.master.clone_from(&accepted.master);
            // Only a promotion raises the state version that NameServers compare, so being outranked is never a
            // misconfiguration.
            self.role.notify(match accepted.outranked_by.clone() {
                Some(by) => Event::Superseded { by },
                None => Event::RoleAccepted { since: accepted.began },
            });
            let ordered = accepted.ordered.table.keys().map(String::as_str);
            let mut effects = Vec::new();
            self.tables.topics().set_ordered(ordered, self.node.wall(), &mut effects);
            self.tables.submit(effects);
        }
        nameserver.accepted = accepted;
        if failing != std::mem::replace(&mut nameserver.failing, failing) {
            crate::sometimes!(failing, "a broker could not register");
            match failing {
                true => tracing::warn!(
                    nameserver = nameserver.address,
                    "cannot register, so clients of this NameServer do not find this broker; retrying"
                ),
                false => tracing::info!(nameserver = nameserver.address, "registered again"),
            }
        }
    }

    /// Warns if this registration replaced another broker with the same name and id.
    fn warn_if_displaced(&mut self, accepted: Option<&Accepted>) {
        let Some(other) = accepted.and_then(|accepted| accepted.displaced.as_ref()) else { return };
        if self.displaced_warnings.pass(other.clone(), self.node.now()).is_some() {
            tracing::warn!(
                broker = self.node.settings().config.broker_name,
                other,
                "this broker replaced another with the same brokerName in the routes; if that one still \
                 runs, give each its own name"
            );
        }
    }

    fn unregistration(&self) -> Command {
        unregistration(&self.node, &self.node.route_address(), self.node.role.broker_id())
    }

    async fn unregister(&self) {
        let clock = &*self.node.env.clock;
        let unregistration = self.unregistration();
        let calls = self.nameservers.values().filter_map(|nameserver| nameserver.accepted.as_ref()).map(|accepted| {
            // Errors are ignored: a NameServer that misses the request notices the closed connection.
            accepted.connection.call(clock, unregistration.clone(), UNREGISTER_LIMIT)
        });
        futures::future::join_all(calls).await;
    }
}
