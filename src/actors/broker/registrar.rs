//! The registrar tells every NameServer what this broker has: at start, every 30 s, and at each change.
//!
//! The NameServers do not know each other, so each gets its own connection and an unreachable one delays nobody. Each
//! has one registration under way at most, and whatever changes meanwhile goes into the next.
//!
//! A change is told by itself, as RocketMQ's brokers do: with thousands of topics the whole table costs more than all
//! the rest of making one. The whole table goes to a NameServer at first, every 30 s, under a new broker id, when a topic was
//! deleted, when too much changed, and after anything went wrong; it repairs whatever a NameServer has missed.
//!
//! The list of NameServers follows `namesrvAddr` as requests change it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};
use tokio::sync::oneshot;

use super::catch_up::standing_of;
use super::health::report_fenced;
use super::options::boot_options;
use super::shared::Shared;
use crate::actors::net::{connect, ConnectionHandle, Output, OwnedConnection, Service};
use crate::broker::role::MASTER_ID;
use crate::broker::topics::hide_switched_off;
use crate::env::{LogLimit, Millis};
use crate::nameserver::{Master, COMPLETE_TOPIC_TABLE, DISPLACED_ADDRESS, OUTRANKED_BY};
use crate::proto::body::small::KvTable;
use crate::proto::body::{from_slice, RegisterBrokerBody};
use crate::proto::remoting::frame::MAX_FRAME_LEN;
use crate::proto::remoting::requests::{RegisterBroker, RegisterBrokerResponse, UnregisterBroker};
use crate::proto::remoting::{request, response, Command, Head, RawFrame};

/// How long a connection attempt may take.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);
/// How long the goodbye of a stopping broker may take.
const UNREGISTER_LIMIT: Duration = Duration::from_secs(3);
/// A NameServer that does not answer is asked again after this, sooner than at the next period.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// A slave that no NameServer names a master asks again after this: the master may be about to come.
const LOOK_AGAIN_AFTER: Duration = Duration::from_secs(2);

/// How often a master that this slave has left is asked at most whether it was promoted anew.
const ASK_SHUNNED_EVERY_MS: i64 = 500;

/// How often the same is said about another broker of this one's name.
const SAY_EVERY: Duration = Duration::from_secs(300);

/// What the registrar is told.
pub enum RegistrarMessage {
    /// The topics changed.
    Register {
        /// Told once every NameServer has taken them or could not be reached.
        done: Option<oneshot::Sender<()>>,
    },
    /// The period has passed.
    Tick,
    /// Time to try those again that failed.
    Retry,
    /// A slave's master is gone, or another one has come: ask who is the master now.
    LookForMaster,
    /// A promotion was given up, or has made the master that was left a new one: follow whom the NameServers name.
    FollowAgain,
    /// A registration has ended.
    Registered {
        /// Which NameServer: its number, which no later one gets.
        index: usize,
        /// Up to which change it was told.
        change: u64,
        /// That it was taken, or the connection on which it failed, if there was one.
        outcome: Result<Accepted, Option<ConnectionHandle>>,
    },
    /// Say goodbye to all NameServers and answer.
    Unregister {
        /// Answered when all have been told, or could not be.
        reply: RpcReplyPort<()>,
    },
}

/// What a NameServer was told of topics.
#[derive(Clone, Copy)]
struct ToldTopics {
    /// As of this many changes.
    changes: u64,
    /// By the broker of this id: a NameServer takes what a slave says for read-only, so a master has to say it all again.
    broker_id: u64,
    /// With these bits of their permissions.
    permission: i32,
    /// With the template for new topics, or without.
    auto_create: bool,
}

/// A registration that a NameServer has taken.
pub struct Accepted {
    /// Serves the next one.
    connection: ConnectionHandle,
    /// When it began.
    began: Millis,
    /// The topics that are known there.
    topics: ToldTopics,
    /// Another broker had this one's name and id until then.
    displaced: Option<String>,
    /// Another broker holds this one's name and id with a newer epoch.
    outranked_by: Option<String>,
    /// To a slave: the master of its name.
    master: Option<Master>,
    /// Topics with a fixed list of queues.
    ordered: KvTable,
}

/// See the module's text.
pub struct Registrar;

#[doc(hidden)]
pub struct State {
    shared: Arc<Shared>,
    /// By number.
    nameservers: BTreeMap<usize, NameServer>,
    /// NameServers that were listed so far.
    listed: usize,
    period: Duration,
    /// Changes so far.
    change: u64,
    /// Who waits until every NameServer was told of a change.
    waiting: Vec<(u64, oneshot::Sender<()>)>,
    /// What was said of brokers with this one's name.
    said: LogLimit<String>,
    /// The master that this slave follows.
    followed: Option<Master>,
    /// It is arranged that this slave asks again who is the master.
    look_armed: bool,
    /// A `Retry` is on its way.
    retry_armed: bool,
    /// When the master that this slave has left may be asked again whether it was promoted anew.
    ask_shunned_at: Millis,
}

#[derive(Default)]
struct NameServer {
    address: String,
    /// What it took last, if the connection still works.
    accepted: Option<Accepted>,
    /// The connection of the last failed attempt. It stays until there is another one: the route may hang on it.
    given_up: Option<OwnedConnection>,
    /// The next registration brings the whole table.
    whole: bool,
    /// Up to which change it was told, or could not be.
    told: u64,
    /// A registration is under way; one more follows if something changed meanwhile.
    busy: bool,
    again: bool,
    /// The last attempt failed: said once, not every period.
    failing: bool,
    /// To a slave: the master that it named last.
    master: Option<Master>,
}

impl NameServer {
    /// Closes the connection that was given up, if this attempt had a newer one.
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
    type Arguments = Arc<Shared>;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        shared: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let settings = shared.settings();
        let period = Duration::from_millis(settings.config.register_name_server_period.clamp(10_000, 60_000));
        myself.send_interval(period, || RegistrarMessage::Tick);
        Ok(State {
            shared,
            nameservers: BTreeMap::new(),
            listed: 0,
            period,
            change: 0,
            waiting: Vec::new(),
            said: LogLimit::new(SAY_EVERY),
            followed: None,
            look_armed: false,
            retry_armed: false,
            ask_shunned_at: Millis(i64::MIN),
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
                state.nameservers.values_mut().for_each(|nameserver| nameserver.whole = true);
                state.said.on_tick(state.shared.now());
                state.register_all(&myself);
            }
            RegistrarMessage::Retry => {
                state.retry_armed = false;
                let due = state.nameservers.iter().filter(|(_, nameserver)| nameserver.failing && !nameserver.busy);
                for index in due.map(|(index, _)| *index).collect::<Vec<_>>() {
                    state.register(&myself, index);
                }
            }
            RegistrarMessage::LookForMaster => {
                state.look_armed = false;
                if state.shared.role.is_slave() {
                    state.change += 1;
                    state.register_all(&myself);
                }
            }
            RegistrarMessage::FollowAgain => {
                state.followed = None;
                state.follow();
            }
            RegistrarMessage::Registered { index, change, outcome } => match state.nameservers.get_mut(&index) {
                Some(nameserver) => {
                    let accepted = nameserver.on_outcome(outcome);
                    state.registered(&myself, index, change, accepted);
                }
                // It left the list while this registration was under way.
                None => {
                    state.leave(&myself, outcome.map_or_else(|failed| failed, |accepted| Some(accepted.connection)))
                }
            },
            RegistrarMessage::Unregister { reply } => {
                state.unregister().await;
                let _ = reply.send(());
            }
        }
        Ok(())
    }
}

impl State {
    fn register_all(&mut self, myself: &ActorRef<RegistrarMessage>) {
        self.update_list(myself);
        for index in self.nameservers.keys().copied().collect::<Vec<_>>() {
            self.register(myself, index);
        }
        self.answer_told();
    }

    /// Makes the list that of the settings. As in RocketMQ, an empty `namesrvAddr` takes the broker out of no routes.
    fn update_list(&mut self, myself: &ActorRef<RegistrarMessage>) {
        let settings = self.shared.settings();
        if settings.config.name_servers().next().is_none() {
            return;
        }
        let is_gone = |nameserver: &NameServer| settings.config.name_servers().all(|it| it != nameserver.address);
        let gone: Vec<usize> = self.nameservers.iter().filter(|(_, it)| is_gone(it)).map(|(index, _)| *index).collect();
        for index in gone {
            let Some(nameserver) = self.nameservers.remove(&index) else { continue };
            tracing::info!(nameserver = nameserver.address, "unregistering: namesrvAddr no longer lists it");
            self.leave(myself, nameserver.accepted.map(|accepted| accepted.connection));
        }
        for address in settings.config.name_servers() {
            if self.nameservers.values().all(|nameserver| nameserver.address != address) {
                let new = NameServer { address: address.to_owned(), whole: true, ..NameServer::default() };
                self.nameservers.insert(self.listed, new);
                self.listed += 1;
            }
        }
    }

    /// Unregisters over a connection and closes it. Nobody waits for that.
    fn leave(&self, myself: &ActorRef<RegistrarMessage>, connection: Option<ConnectionHandle>) {
        let Some(connection) = connection.map(OwnedConnection) else { return };
        let (clock, goodbye) = (Arc::clone(&self.shared.env.clock), self.goodbye());
        let myself = myself.clone();
        ractor::concurrency::spawn(async move {
            let _ = connection.call(&*clock, goodbye, UNREGISTER_LIMIT).await;
            // The NameServer may be on the list again, and this may have removed its new registration.
            let _ = myself.cast(RegistrarMessage::Tick);
        });
    }

    /// Answers those whose change every NameServer was told of.
    fn answer_told(&mut self) {
        let told = self.nameservers.values().map(|nameserver| nameserver.told).min().unwrap_or(u64::MAX);
        for (_, done) in self.waiting.extract_if(.., |(change, _)| *change <= told) {
            let _ = done.send(());
        }
    }

    fn register(&mut self, myself: &ActorRef<RegistrarMessage>, index: usize) {
        let limit = Duration::from_millis(self.shared.settings().config.register_broker_timeout_ms).min(self.period);
        let Some(nameserver) = self.nameservers.get_mut(&index) else { return };
        // Routes to a master that was fenced would keep clients from the slaves, which have what it lacks.
        if self.shared.role.is_fenced() {
            nameserver.told = self.change;
            ractor::concurrency::spawn(report_fenced(Arc::clone(&self.shared), nameserver.address.clone()));
            return;
        }
        if std::mem::replace(&mut nameserver.busy, true) {
            nameserver.again = true;
            return;
        }
        let shared = Arc::clone(&self.shared);
        let address = nameserver.address.clone();
        let (known, whole) = (nameserver.accepted.take(), std::mem::take(&mut nameserver.whole));
        let myself = myself.clone();
        let change = self.change;
        ractor::concurrency::spawn(async move {
            let failed = |connection, error: anyhow::Error| {
                tracing::debug!(nameserver = address, error = format!("{error:#}"), "a registration failed");
                connection
            };
            let outcome = match reach(&shared, &myself, &address, known).await {
                Ok((connection, told)) => {
                    let accepted = register_on(&shared, connection.clone(), told.filter(|_| !whole), limit).await;
                    accepted.map_err(|error| failed(Some(connection), error))
                }
                Err(error) => Err(failed(None, error)),
            };
            let _ = myself.cast(RegistrarMessage::Registered { index, change, outcome });
        });
    }

    fn registered(
        &mut self,
        myself: &ActorRef<RegistrarMessage>,
        index: usize,
        change: u64,
        accepted: Option<Accepted>,
    ) {
        self.say_displaced(accepted.as_ref());
        self.say_outranked(accepted.as_ref());
        let Some(nameserver) = self.nameservers.get_mut(&index) else { return };
        nameserver.busy = false;
        nameserver.told = change;
        let failing = accepted.is_none();
        if let Some(accepted) = &accepted {
            nameserver.master.clone_from(&accepted.master);
            if accepted.outranked_by.is_none() {
                self.shared.named_master.fetch_max(accepted.began.0, Ordering::AcqRel);
            }
            let (ordered, mut effects) = (accepted.ordered.table.keys().map(String::as_str), Vec::new());
            self.shared.topics().set_ordered(ordered, self.shared.wall(), &mut effects);
            self.shared.carry_out(effects);
        }
        nameserver.accepted = accepted;
        if failing != std::mem::replace(&mut nameserver.failing, failing) {
            crate::sometimes!(failing, "a broker could not register");
            match failing {
                true => tracing::warn!(
                    nameserver = nameserver.address,
                    "cannot register: clients that ask it do not find this broker; trying on"
                ),
                false => tracing::info!(nameserver = nameserver.address, "registered again"),
            }
        }
        if std::mem::take(&mut nameserver.again) {
            self.register(myself, index);
        } else if failing && !std::mem::replace(&mut self.retry_armed, true) {
            myself.send_after(RETRY_AFTER, || RegistrarMessage::Retry);
        }
        self.answer_told();
        self.follow();
        self.ask_shunned(myself);
        let role = &self.shared.role;
        let alone = role.is_slave() && role.broker_id() != MASTER_ID && self.is_alone();
        if alone && !std::mem::replace(&mut self.look_armed, true) {
            myself.send_after(LOOK_AGAIN_AFTER, || RegistrarMessage::LookForMaster);
        }
    }

    /// A slave follows the master that NameServers name: the one it follows already as long as one of them names it. One
    /// that none names any more is followed on, until there is another.
    fn follow(&mut self) {
        if !self.shared.role.is_slave() || self.shared.role.is_changing() {
            return;
        }
        // The last word of one that does not answer counts only if nobody answers.
        let silent = self.nameservers.values().all(|nameserver| nameserver.failing);
        let heard = self.nameservers.values().filter(|nameserver| silent || !nameserver.failing);
        let mut named: Vec<&Master> = heard.filter_map(|nameserver| nameserver.master.as_ref()).collect();
        let registered = !named.is_empty();
        if let Some(shunned) = self.shared.shunned() {
            named.retain(|master| **master != shunned);
            self.followed = self.followed.take().filter(|followed| *followed != shunned);
        }
        let chosen = named.iter().find(|master| self.followed.as_ref() == Some(**master)).or(named.first());
        let chosen = chosen.map(|master| (*master).clone());
        if self.shared.role.set_master_registered(registered) {
            tracing::info!(registered, "the NameServers' word on this slave's master");
        }
        if let Some(master) = chosen.filter(|master| self.followed.as_ref() != Some(master)) {
            self.shared.follow(&master);
            self.followed = Some(master);
        }
    }

    /// The address of the master that this slave has left may be that of the next one: a broker that came back as a slave and
    /// was promoted again. NameServers name only addresses, so the broker is asked for its state version.
    fn ask_shunned(&mut self, myself: &ActorRef<RegistrarMessage>) {
        let is_named = |master: &Master| self.nameservers.values().any(|it| it.master.as_ref() == Some(master));
        let now = self.shared.now();
        let Some(master) = self.shared.shunned().filter(|it| is_named(it) && now >= self.ask_shunned_at) else {
            return;
        };
        self.ask_shunned_at = now.plus(ASK_SHUNNED_EVERY_MS);
        let (shared, myself) = (Arc::clone(&self.shared), myself.clone());
        ractor::concurrency::spawn(async move {
            let standing = standing_of(&shared, &master.address).await.filter(|standing| standing.is_master);
            if standing.is_some_and(|standing| shared.end_shun(&master, standing.state_version)) {
                let _ = myself.cast(RegistrarMessage::FollowAgain);
            }
        });
    }

    /// Whether this slave has nobody to follow.
    fn is_alone(&self) -> bool {
        self.followed.is_none() || !self.shared.role.master_is_registered()
    }

    /// Another broker was promoted meanwhile, and clients are sent there: this one takes no messages any more, which nobody
    /// else would have. Only a promotion gives out epochs that NameServers compare, so it is no mistake in some setting.
    fn say_outranked(&mut self, accepted: Option<&Accepted>) {
        let Some(other) = accepted.and_then(|accepted| accepted.outranked_by.as_ref()) else { return };
        if !self.shared.superseded(other) && self.said.pass(other.clone(), self.shared.now()).is_some() {
            tracing::warn!(
                other,
                "another broker is the master of this name: this one takes no messages; start it as a slave"
            );
        }
    }

    /// Two brokers with one name and id take each other's place at the NameServers, and clients reach now one and now the
    /// other. A broker that was moved to another address says so once.
    fn say_displaced(&mut self, accepted: Option<&Accepted>) {
        let Some(other) = accepted.and_then(|accepted| accepted.displaced.as_ref()) else { return };
        if self.said.pass(other.clone(), self.shared.now()).is_some() {
            tracing::warn!(
                broker = self.shared.settings().config.broker_name,
                other,
                "this broker took the place of another that has its brokerName; if that one still runs, give each its own"
            );
        }
    }

    fn goodbye(&self) -> Command {
        let config = &self.shared.settings().config;
        Command::request(request::UNREGISTER_BROKER).with_ext(&UnregisterBroker {
            broker_name: config.broker_name.as_str().into(),
            broker_addr: self.shared.route_address().into(),
            cluster_name: config.broker_cluster_name.as_str().into(),
            broker_id: self.shared.role.broker_id() as i64,
        })
    }

    async fn unregister(&self) {
        let (clock, goodbye) = (&*self.shared.env.clock, self.goodbye());
        let calls = self.nameservers.values().filter_map(|nameserver| nameserver.accepted.as_ref()).map(|accepted| {
            // A NameServer that does not hear it notices the closed connection.
            accepted.connection.call(clock, goodbye.clone(), UNREGISTER_LIMIT)
        });
        futures::future::join_all(calls).await;
    }
}

/// A connection to a NameServer, and what it was told over that one.
async fn reach(
    shared: &Shared,
    registrar: &ActorRef<RegistrarMessage>,
    address: &str,
    known: Option<Accepted>,
) -> anyhow::Result<(ConnectionHandle, Option<ToldTopics>)> {
    if let Some(known) = known.filter(|known| !known.connection.is_closed()) {
        return Ok((known.connection, Some(known.topics)));
    }
    let notices = Arc::new(Notices { registrar: registrar.clone() });
    Ok((connect(&shared.env, address, notices, CONNECT_LIMIT).await?, None))
}

async fn register_on(
    shared: &Shared,
    connection: ConnectionHandle,
    told: Option<ToldTopics>,
    limit: Duration,
) -> anyhow::Result<Accepted> {
    // Taken now, not when the registration was asked for: what arrives last is then the newest.
    let began = shared.now();
    let (command, topics) = registration(shared, told);
    let answer = connection.call(&*shared.env.clock, command, limit).await?;
    anyhow::ensure!(
        answer.code == response::SUCCESS,
        "refused with code {}: {}",
        answer.code,
        answer.remark.unwrap_or_default()
    );
    let displaced = answer.ext(DISPLACED_ADDRESS).map(str::to_owned);
    let outranked_by = answer.ext(OUTRANKED_BY).map(str::to_owned);
    let master = master_of(&answer)?;
    // A NameServer without such topics sends none. One that says something else is registered with all the same.
    let ordered = from_slice(&answer.body).unwrap_or_default();
    Ok(Accepted { connection, began, topics, displaced, outranked_by, master, ordered })
}

/// The master that an answer names, to a slave.
fn master_of(answer: &Command) -> anyhow::Result<Option<Master>> {
    let answer = RegisterBrokerResponse::decode(&answer.ext_fields()?)?;
    let address = answer.master_addr.filter(|address| !address.is_empty());
    Ok(address.map(|address| Master {
        address: address.into_owned(),
        ha_address: answer.ha_server_addr.unwrap_or_default().into_owned(),
    }))
}

/// What a NameServer tells by itself: that another broker of this name is the first one now.
struct Notices {
    registrar: ActorRef<RegistrarMessage>,
}

impl Service for Notices {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, (): &mut (), head: &Head<'_>, _: &RawFrame<'_>, _: &mut Output) -> Result<(), String> {
        if head.code == request::NOTIFY_MIN_BROKER_ID_CHANGE {
            // A registrar that is gone means that the broker is stopping.
            let _ = self.registrar.cast(RegistrarMessage::LookForMaster);
        }
        Ok(())
    }

    fn submit(&self, (): &mut (), _: &mut Output) {}

    fn disconnected(&self, (): ()) {}
}

/// The request, and which topics are known after it: it brings those that changed since what was `told` under the same
/// broker id and settings, if a registration can say that much, else all.
fn registration(shared: &Shared, told: Option<ToldTopics>) -> (Command, ToldTopics) {
    let settings = shared.settings();
    let (config, broker_id) = (&settings.config, shared.role.broker_id());
    let (permission, auto_create) = (config.route_permission(), config.auto_create_topic_enable);
    let (mut topics, complete, changes) = {
        let table = shared.topics();
        let told = told
            .filter(|told| (told.broker_id, told.permission, told.auto_create) == (broker_id, permission, auto_create));
        let changed = told.and_then(|told| table.changed_since(told.changes));
        let complete = changed.is_none();
        (changed.unwrap_or_else(|| table.snapshot()), complete, table.changes())
    };
    hide_switched_off(&mut topics.topic_config_table, &boot_options(config));
    topics.topic_config_table.values_mut().for_each(|topic| topic.perm &= permission);
    let version = topics.data_version;
    let body = RegisterBrokerBody::new(topics, version);
    // Some 80,000 topics are more than a frame unless they are compressed, and no route would lead here any more.
    let plain = (!config.compressed_register).then(|| body.encode()).filter(|plain| plain.len() < MAX_FRAME_LEN - 4096);
    let (compressed, body) = (plain.is_none(), plain.unwrap_or_else(|| body.encode_compressed()));
    let command = Command::request(request::REGISTER_BROKER)
        .with_ext(&RegisterBroker {
            broker_name: config.broker_name.as_str().into(),
            broker_addr: shared.route_address().into(),
            cluster_name: config.broker_cluster_name.as_str().into(),
            ha_server_addr: shared.route_ha_address().into(),
            broker_id: broker_id as i64,
            compressed,
            body_crc32: (crc32fast::hash(&body) & 0x7FFF_FFFF) as i32,
            heartbeat_timeout_millis: None,
            enable_acting_master: Some(false),
            zone_name: None,
        })
        .with_body(body);
    let command = if complete { command.with(COMPLETE_TOPIC_TABLE, "true") } else { command };
    (command, ToldTopics { changes, broker_id, permission, auto_create })
}
