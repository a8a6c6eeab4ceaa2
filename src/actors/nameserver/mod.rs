//! `NameServerActor`: brokers register their topics here, and clients look up routes. It also keeps the KV config.
//!
//! The actor owns the rules ([`NameServer`]) and handles one request at a time. It applies a request's effects before
//! it responds. Requests that change a file are queued, and saved one by one in a separate task, so a route lookup
//! never waits for the disk.

mod files;
mod guard;
mod ports;
mod service;
mod shedder;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use self::files::{Files, Lock};
use self::ports::Ports;
use self::service::NameServerService;
use self::shedder::Shedder;
use super::controller::{ControllerHandle, Observer, Options, Setup};
use super::security::{Security, Site};
use crate::broker::flow::Permit;
use crate::config::nameserver::NameServerSettings;
use crate::config::pins::Pins;
use crate::config::security::SecurityConfig;
use crate::env::{Canary, ConnectionId, Env, Millis, TaskScope, send_every, spawn, spawn_actor};
use crate::nameserver::ClientSides;
use crate::nameserver::{Effect, KvConfig, MinBrokerChange, NameServer, Side};
use crate::net::tls::Expiry;
use crate::net::{Charge, ConnectionHandle, Gauge, ListenerHandle};
use crate::proto::message::system::AUTO_CREATE_TOPIC;
use crate::proto::remoting::requests::{
    About, GetRouteResponse, NameServerConfigResponse, NotifyMinBrokerIdChange, RouteOptions,
};
use crate::proto::remoting::{Command, Head, Response, Serialization, request, response};
use crate::proto::standby::StandbyStatus;

/// While the budget for unwritten responses is exhausted, a response above this size is replaced by SYSTEM_BUSY.
const SHORT_RESPONSE_BYTES: usize = 1024;

/// A running NameServer.
pub struct NameServerHandle {
    actor: ActorRef<NameServerMessage>,
    ports: Ports<ListenerHandle>,
    controller: Option<ControllerHandle>,
    pub(crate) security: Security,
    #[cfg(feature = "tokio")]
    pub(crate) standby: Option<StandbySource>,
    tasks: TaskScope,
    _lock: Lock,
}

/// What else runs in a NameServer's process, as far as it has to know.
#[derive(Default)]
pub struct Beside {
    pub(crate) founding: super::controller::Founding,
    /// Reports the controller's events to the simulator's checkers.
    pub observer: Option<Observer>,
    /// In a standby's process, the NameServer tells only this, and refuses all other requests.
    pub(crate) standby: Option<StandbySource>,
    /// Further addresses at which the main port listens.
    pub(crate) also_at: BTreeSet<IpAddr>,
    /// The settings that the process's flags and variables set.
    pub(crate) pins: Pins,
}

/// Gives a standby's present status.
pub(crate) type StandbySource = Arc<dyn Fn() -> StandbyStatus + Send + Sync>;

impl NameServerHandle {
    /// Starts a NameServer that listens on `address` and keeps its KV config below `data`. If the settings name peers,
    /// it runs a controller with its files in `controller/` below `data`. The start does not wait for the peers.
    ///
    /// # Errors
    /// If the address is taken, the controller's settings are invalid, or a file cannot be used or is in use by another
    /// NameServer.
    pub async fn start(
        env: &Env,
        settings: NameServerSettings,
        security: &SecurityConfig,
        address: SocketAddr,
        data: &Path,
        beside: Beside,
    ) -> Result<Self> {
        let launch = Box::pin(NameServerHandle::launch(env, settings, security, address, data, beside));
        TaskScope::nested().run(&*env.clock, launch).await?
    }

    async fn launch(
        env: &Env,
        settings: NameServerSettings,
        security: &SecurityConfig,
        address: SocketAddr,
        data: &Path,
        Beside { founding, observer, standby, also_at, pins }: Beside,
    ) -> Result<Self> {
        settings.check().map_err(anyhow::Error::msg).context("the controller's settings are not valid")?;
        let (settings, warnings) = settings.in_effect();
        for warning in warnings {
            tracing::warn!("{warning}");
        }
        let (files, kv, _lock) = Files::open(env, &settings, data).await?;
        let site = Site { folder: files.folder(), names: vec![address.ip().to_string()], member_cas: "" };
        let security = Security::open(env, security, site).await?;
        let ports = Ports::bind(env, address, &also_at, settings.outside_port).await?;
        // GET_NAMESRV_CONFIG reports the address in use.
        let bound = ports.inside.local_addr()?;
        let settings =
            NameServerSettings { bind_address: bound.ip().to_string(), listen_port: bound.port(), ..settings };
        let scan_every = Duration::from_millis(settings.scan_not_active_broker_interval);
        let closes_clients = settings.close_clients_beside_master;
        let peers = settings.peers();
        let mut controller = None;
        if !peers.is_empty() {
            let setup = Setup {
                env: security.env.clone(),
                folder: super::controller::folder_in(data),
                founding,
                peers,
                listens_on: bound,
                observer,
            };
            let options = Options {
                timeout_ms: settings.controller_heart_beat_timeout_mills,
                spreads_masters: settings.spread_masters,
                has_inner_credentials: !security.members.get().is_empty(),
            };
            controller = Some(ControllerHandle::start(setup, options).await?);
        }
        let rules = NameServer::new(settings, kv, now(env)).with_canaries(env.canaries()).with_pins(pins);
        let expiry = Arc::clone(security.entrance.expiry());
        let arguments = Arguments {
            id: new_id(env, bound),
            env: env.clone(),
            rules,
            files,
            scan_every,
            expiry,
            has_outside_port: ports.outside.is_some(),
            controller: controller.clone(),
        };
        let actor = spawn_actor(NameServerActor, arguments, None).await?;
        let shedder = Shedder::start(env, controller.clone(), closes_clients);
        let service =
            NameServerService::new(actor.clone(), controller.clone(), shedder, &security).of_standby(standby.clone());
        let ports = match ports.serve(env, service).await {
            Ok(ports) => ports,
            Err(error) => {
                actor.stop(None);
                if let Some(controller) = controller {
                    controller.stop().await;
                }
                return Err(error);
            }
        };
        Ok(NameServerHandle {
            actor,
            ports,
            controller,
            security,
            #[cfg(feature = "tokio")]
            standby,
            tasks: TaskScope::current(),
            _lock,
        })
    }

    /// The address on which the NameServer listens.
    pub fn address(&self) -> SocketAddr {
        self.ports.inside.address()
    }

    /// The address at which external clients get routes with the brokers' outside addresses. `None` without
    /// `outsidePort`.
    pub fn outside_address(&self) -> Option<SocketAddr> {
        self.ports.outside.as_ref().map(ListenerHandle::address)
    }

    /// The controller that runs in this NameServer; `None` if no peers are configured.
    pub fn controller(&self) -> Option<ControllerHandle> {
        self.controller.clone()
    }

    /// Completes with the reason if an actor or task of the NameServer or its controller has died. The caller should
    /// then stop it.
    #[cfg(feature = "internals")]
    pub async fn failed(&self) -> String {
        self.tasks.failed().await.to_string()
    }

    /// Shuts the NameServer down, after its connections have written their last responses. If its controller is the
    /// Raft leader, it transfers the leadership first.
    pub async fn stop(self) {
        if let Some(controller) = &self.controller {
            // The error is the failure of a task, which is logged already.
            let _ = self.tasks.run(&*self.security.env.clock, Box::pin(controller.stop())).await;
        }
        self.ports.drain().await;
        self.actor.stop(None);
    }
}

/// Derives an id that distinguishes NameServers, from the machine, the listen address and the start time.
fn new_id(env: &Env, bound: SocketAddr) -> String {
    let mut hasher = DefaultHasher::new();
    (env.net.own_name(), env.net.own_address(), bound, env.clock.now().0).hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// The current time for the NameServer's rules. It is monotonic, so that a jump of the wall clock expires no broker.
fn now(env: &Env) -> Millis {
    env.clock.monotonic_ms()
}

/// Messages of the `NameServerActor`.
pub enum NameServerMessage {
    /// A connection was accepted.
    Connected {
        /// Lets the actor notify the peer, or close the connection.
        handle: ConnectionHandle,
    },
    /// A request from a broker or a client, such as a registration or a route lookup.
    Request(Request),
    /// The task that saves a file has finished, successfully or not.
    Saved(Box<Saved>),
    /// A connection was closed. The brokers that last registered or sent a heartbeat on it leave the routes.
    Closed {
        /// The closed connection.
        connection: ConnectionId,
    },
    /// Removes the brokers that have timed out. Sent every `scanNotActiveBrokerInterval`.
    Scan,
}

/// A remoting request, copied out of its connection's read buffer.
pub struct Request {
    connection: ConnectionId,
    peer: IpAddr,
    side: Side,
    code: i32,
    serialization: Serialization,
    header: Vec<u8>,
    body: Vec<u8>,
    reply: Reply,
    /// Counts the request against the budget of bytes in flight until it is dropped, even if its connection closes.
    _permit: Permit,
}

/// The result of a save task, which also returns the files to the actor.
pub struct Saved {
    files: Files,
    /// The new KV config, if one was saved. It takes effect only when the actor receives this result.
    kv: Option<KvConfig>,
    /// The response to the request that caused the save. `None` if no request did, because the save only recorded the
    /// names of newly registered brokers.
    response: Option<(Response, Reply)>,
}

/// Carries a response back to its session. The actor responds whether or not the peer reads, so each response is
/// charged to the budget of unwritten bytes right here.
struct Reply {
    session: oneshot::Sender<(Response, Charge)>,
    unwritten: Arc<Gauge>,
}

impl Reply {
    fn send(self, mut response: Response) {
        let bytes = |response: &Response| {
            let fields: usize = response.ext.iter().map(|(_, value)| value.len()).sum();
            fields + response.remark.as_ref().map_or(0, String::len) + response.body.len()
        };
        if bytes(&response) > SHORT_RESPONSE_BYTES && self.unwritten.is_full() {
            response = Response::error(response::SYSTEM_BUSY, "too many responses are unread; try again later");
        }
        let charge = self.unwritten.charge(bytes(&response));
        // The connection may be gone.
        let _ = self.session.send((response, charge));
    }
}

/// Keeps the registered brokers, the routes and the KV config.
struct NameServerActor;

struct Arguments {
    id: String,
    env: Env,
    rules: NameServer,
    files: Files,
    scan_every: Duration,
    expiry: Arc<Expiry>,
    has_outside_port: bool,
    controller: Option<ControllerHandle>,
}

struct State {
    /// This NameServer's id, which GET_NAMESRV_CONFIG returns in [`NameServerConfigResponse`].
    id: String,
    env: Env,
    rules: NameServer,
    /// `None` while a save task owns the files.
    files: Option<Files>,
    /// Requests that change a file and wait for their turn. The budget of request bytes in flight bounds the queue.
    waiting: VecDeque<Request>,
    connections: BTreeMap<ConnectionId, ConnectionHandle>,
    expiry: Arc<Expiry>,
    has_outside_port: bool,
    client_sides: ClientSides,
    controller: Option<ControllerHandle>,
}

impl Actor for NameServerActor {
    type Msg = NameServerMessage;
    type State = State;
    type Arguments = Arguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let Arguments { id, env, rules, files, scan_every, expiry, has_outside_port, controller } = arguments;
        send_every(&myself, scan_every, || NameServerMessage::Scan);
        Ok(State {
            id,
            env,
            rules,
            files: Some(files),
            waiting: VecDeque::new(),
            connections: BTreeMap::new(),
            expiry,
            has_outside_port,
            client_sides: ClientSides::default(),
            controller,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let mut effects = Vec::new();
        match message {
            NameServerMessage::Connected { handle } => {
                state.connections.insert(handle.id(), handle);
            }
            NameServerMessage::Request(request) if NameServer::saves(request.code) => state.waiting.push_back(request),
            NameServerMessage::Request(request) => {
                let answer = state.answer(&request, &mut effects);
                state.apply_connection_effects(&mut effects);
                request.reply.send(answer);
            }
            NameServerMessage::Saved(saved) => {
                let Saved { files, kv, response } = *saved;
                kv.into_iter().for_each(|kv| state.rules.kv_saved(kv));
                state.files = Some(files);
                response.into_iter().for_each(|(answer, reply)| reply.send(answer));
            }
            NameServerMessage::Closed { connection } => {
                state.connections.remove(&connection);
                state.rules.connection_closed(connection, &mut effects);
            }
            NameServerMessage::Scan => state.rules.tick(now(&state.env), &mut effects),
        }
        state.apply_connection_effects(&mut effects);
        state.save_next(myself);
        Ok(())
    }
}

impl State {
    fn answer(&mut self, request: &Request, effects: &mut Vec<Effect>) -> Response {
        match Head::parse(request.serialization, &request.header) {
            Ok(head) if head.code == request::GET_NAMESRV_CONFIG => {
                let mut response = Response::success().with_ext(&NameServerConfigResponse {
                    id: Some(self.id.as_str().into()),
                    in_effect: self.rules.pending_settings().in_effect().map(Into::into),
                    pinned: self.rules.pins().to_text().map(Into::into),
                });
                let warnings = self.warnings();
                if !warnings.is_empty() {
                    response.remark = Some(warnings.join("; "));
                }
                response.with_body(self.rules.settings().to_properties())
            }
            Ok(head) => {
                let names_template = || About::of(&head.ext).topic.is_some_and(|topic| topic == AUTO_CREATE_TOPIC);
                if let Some(controller) = self.controller.as_ref().filter(|_| names_template()) {
                    self.rules.set_managed_groups(controller.managed_groups());
                }
                if let Some(response) = self.track_side(request, &head) {
                    return response;
                }
                let now = now(&self.env);
                let for_outside =
                    (request.side == Side::Outside).then(|| self.rules.handle_outside(now, &head)).flatten();
                for_outside.unwrap_or_else(|| self.rules.handle(now, request.connection, &head, &request.body, effects))
            }
            Err(error) => Response::error(response::SYSTEM_ERROR, error.to_string()),
        }
    }

    /// Notes at which port a client asks for a route. Returns the response if it is a broker that asks for such a note.
    fn track_side(&mut self, request: &Request, head: &Head<'_>) -> Option<Response> {
        if !self.has_outside_port || head.code != request::GET_ROUTEINFO_BY_TOPIC {
            return None;
        }
        let topic = About::of(&head.ext).topic?;
        let now = now(&self.env);
        let Some(client) = RouteOptions::of(&head.ext).side_of else {
            self.client_sides.note(&topic, request.peer, request.side, now);
            return None;
        };
        let client_side =
            self.client_sides.find(&topic, client.parse().ok()?, now).map(|sighting| sighting.name().into());
        Some(Response::success().with_ext(&GetRouteResponse { client_side, failover_epochs: None }))
    }

    /// The warnings that `metaq cluster health` shows for this NameServer.
    fn warnings(&self) -> Vec<String> {
        let mut warnings = self.expiry.warnings();
        warnings.extend(self.rules.pending_settings().warning());
        if self.has_outside_port {
            warnings.extend(self.rules.routes().outside_warnings());
        }
        warnings
    }

    /// Applies the effects on connections: closes them, or notifies brokers of their group's new lowest broker id.
    fn apply_connection_effects(&self, effects: &mut Vec<Effect>) {
        for effect in effects.drain(..) {
            match effect {
                Effect::Close(connection) => {
                    self.connections.get(&connection).into_iter().for_each(ConnectionHandle::close)
                }
                Effect::NotifyMinBroker { connection, change } => {
                    if let Some(handle) = self.connections.get(&connection) {
                        // A broker that misses the notification learns its master from its next registration.
                        let _ = handle.send_one_way(min_broker_changed(&change));
                    }
                }
                Effect::SaveKvConfig(_) | Effect::SaveSettings(_) => debug_assert!(false, "`saves` lacks a request"),
            }
        }
    }

    /// Starts the next save, unless one is running. The names of newly registered brokers are saved first, otherwise
    /// the change of the oldest waiting request. The save runs in a task, so that route lookups do not wait for the
    /// disk.
    fn save_next(&mut self, myself: ActorRef<NameServerMessage>) {
        if self.files.is_none() {
            return;
        }
        let mut effects = Vec::from_iter(self.rules.save_names());
        let request = if effects.is_empty() { self.waiting.pop_front() } else { None };
        let Some(mut files) = self.files.take_if(|_| request.is_some() || !effects.is_empty()) else { return };
        let mut answer = request.as_ref().map_or_else(Response::success, |request| self.answer(request, &mut effects));
        let unsaved_counts = self.env.canary(Canary::UnsavedKvCounts);
        spawn(async move {
            let mut counts = None;
            for effect in effects {
                let saved = files.save(&effect).await;
                if let (Effect::SaveKvConfig(kv), true) = (effect, saved.is_ok() || unsaved_counts) {
                    counts = Some(kv);
                }
                if let Err(remark) = saved {
                    answer = Response::error(response::SYSTEM_ERROR, remark);
                }
            }
            let saved = Saved { files, kv: counts, response: request.map(|request| (answer, request.reply)) };
            // If the NameServer has stopped, nobody waits for this.
            let _ = myself.cast(NameServerMessage::Saved(Box::new(saved)));
        });
    }
}

fn min_broker_changed(change: &MinBrokerChange) -> Command {
    Command::request(request::NOTIFY_MIN_BROKER_ID_CHANGE).oneway().with_ext(&NotifyMinBrokerIdChange {
        min_broker_id: Some(change.min_broker_id),
        broker_name: Some(change.broker_name.as_str().into()),
        min_broker_addr: Some(change.min_broker_address.as_str().into()),
        offline_broker_addr: change.offline_address.as_deref().map(Into::into),
        ha_broker_addr: change.ha_address.as_deref().map(Into::into),
    })
}
