//! A client: one client id and user on one connection. In the broker's tables it is a connection of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};

use bytes::Bytes;
use futures::future::{join3, select};
use tokio::sync::{mpsc, Notify};

use super::connection::{Connection, REQUEST_BYTES_MAX};
use super::exchange::Responses;
use super::links::Links;
use super::listener::LOG_EVERY;
use super::places::Facts;
use super::relays::{self, Questions};
use super::renewal::Renewals;
use super::{members, renewal};
use crate::access::Caller;
use crate::actors::state::{lock, BackCheck, FrontEnd, Node};
use crate::broker::clients::EXPIRY_MS;
use crate::broker::flow::ByteBudget;
use crate::broker::pop::HELD_AFTER_LOSS_MS;
use crate::env::{ConnectionId, LogLimit, Millis};
use crate::frontend::Backend;
use crate::net::watched::Changes;
use crate::net::{next_connection_id, CallError, Charge, Gauge};
use crate::ops::access::Ticket;
use crate::ops::{groups, pop};
use crate::proto::body::HeartbeatData;
use crate::proto::grpc::handles::TransactionHandle;
use crate::proto::grpc::{code, frame, outbound, RecoverOrphanedTransaction, Status, TelemetryCommand};
use crate::proto::message::{parse, BodyCrc, Parsed};
use crate::proto::remoting::{Command, Language, Response};

/// Clients of one connection.
const CLIENTS_MAX: usize = 1024;
/// Memory for what all clients keep between calls: settings, and the leases that are renewed at other brokers.
const KEPT_BYTES_MAX: usize = 256 << 20;
/// What a client without settings takes of that, about.
const CLIENT_BYTES: usize = 4 << 10;

/// The gRPC clients of one broker, and the memory that they share.
pub(crate) struct Clients {
    /// Taken after the locks of the tables.
    all: Mutex<BTreeMap<ConnectionId, Weak<Client>>>,
    /// Requests, as bytes and decoded. Apart from the budgets of remoting clients, since a request counts while it arrives.
    pub(crate) requests: ByteBudget,
    pub(super) kept: Arc<Gauge>,
    pub(super) facts: Facts,
    /// Limits the log lines about refused settings, by status code.
    pub(super) refusals: Mutex<LogLimit<i32>>,
}

impl Clients {
    pub(crate) fn new(node: &Node) -> Clients {
        Clients {
            all: Mutex::default(),
            requests: ByteBudget::new(Clients::request_bytes_max(node)),
            kept: Gauge::new(KEPT_BYTES_MAX),
            facts: Facts::default(),
            refusals: Mutex::new(LogLimit::new(LOG_EVERY)),
        }
    }

    pub(crate) fn request_bytes_max(node: &Node) -> usize {
        node.settings().config.in_flight_request_bytes_per_broker.max(REQUEST_BYTES_MAX)
    }

    /// Counts bytes that a client keeps.
    pub(super) fn keep(&self, bytes: usize) -> Result<Charge, Status> {
        match self.kept.is_full() {
            true => Err(Status::new(code::TOO_MANY_REQUESTS, "the memory for gRPC clients is used up")),
            false => Ok(self.kept.charge(bytes)),
        }
    }

    /// Passes a tool's question on to a consumer. `None` if that is no gRPC client.
    pub(crate) fn relay(&self, id: ConnectionId, command: &Command) -> Option<impl Future<Output = Response>> {
        Some(relays::answer(self.get(id)?, command.clone()))
    }

    fn get(&self, id: ConnectionId) -> Option<Arc<Client>> {
        lock(&self.all).get(&id)?.upgrade()
    }
}

impl FrontEnd for Clients {
    fn serves(&self, connection: ConnectionId) -> bool {
        lock(&self.all).contains_key(&connection)
    }

    fn is_open(&self, connection: ConnectionId) -> bool {
        self.get(connection).is_some_and(|client| !client.is_closed())
    }

    fn close(&self, connection: ConnectionId) {
        if let Some(client) = self.get(connection) {
            client.close();
        }
    }

    fn caller(&self, connection: ConnectionId) -> Option<Caller> {
        self.get(connection)?.caller()
    }

    /// POP consumers do not rebalance.
    fn group_changed(&self, _: ConnectionId, _: &str) -> Result<(), CallError> {
        Ok(())
    }

    fn check_transaction(&self, connection: ConnectionId, check: &BackCheck<'_>) -> Result<(), CallError> {
        let (queue_offset, position) = (check.half.queue_offset().0 as i64, check.half.physical_offset().0 as i64);
        let handle = TransactionHandle { broker_name: check.broker_name, queue_offset, position, id: check.id };
        self.get(connection).ok_or(CallError::Closed)?.check_transaction(handle, &check.message)
    }
}

pub(super) struct Client {
    pub id: ConnectionId,
    /// Its `x-mq-client-id`.
    pub name: String,
    user: Option<String>,
    pub language: Language,
    pub peer: SocketAddr,
    pub backend: Arc<Backend>,
    responses: Responses,
    is_closed: AtomicBool,
    /// Counts its closing, and each time that it says it terminates.
    endings: Changes,
    pub state: Mutex<State>,
    /// Asks for its heartbeat to be passed on to other brokers.
    pub beat: Notify,
    pub links: Links,
    pub renewals: Renewals,
    pub questions: Questions,
    _charge: Charge,
}

#[derive(Default)]
pub(super) struct State {
    last_call: Millis,
    /// Of its last call.
    caller: Option<Caller>,
    /// What its settings say, and the memory for that.
    pub membership: Option<(Arc<HeartbeatData>, Charge)>,
    /// What it was last registered with.
    pub ticket: Option<Ticket>,
    /// The topics of its half messages, which its settings need not name.
    pub half_topics: BTreeSet<String>,
    /// To its newest Telemetry stream.
    pub commands: Option<mpsc::Sender<Bytes>>,
}

impl Client {
    /// Finds or creates the client of a call.
    pub(super) fn of(
        connection: &Connection,
        name: &str,
        language: Language,
        caller: Option<&Caller>,
    ) -> Result<Arc<Client>, Status> {
        let (backend, user, mut clients) =
            (&connection.backend, caller.and_then(Caller::name), lock(&connection.clients));
        let known = clients.iter().find(|it| it.name == name && it.user.as_deref() == user && !it.is_closed());
        let client = match known {
            Some(client) => Arc::clone(client),
            None if clients.len() >= CLIENTS_MAX => {
                return Err(Status::new(
                    code::TOO_MANY_REQUESTS,
                    format!("a connection has at most {CLIENTS_MAX} clients"),
                ));
            }
            None => {
                let client = Arc::new(Client {
                    _charge: backend.grpc.keep(CLIENT_BYTES)?,
                    id: next_connection_id(),
                    name: name.to_owned(),
                    user: user.map(str::to_owned),
                    language,
                    peer: connection.peer,
                    backend: Arc::clone(backend),
                    responses: connection.responses.clone(),
                    is_closed: AtomicBool::new(false),
                    endings: Changes::default(),
                    state: Mutex::default(),
                    beat: Notify::new(),
                    links: Links::default(),
                    renewals: Renewals::default(),
                    questions: Questions::default(),
                });
                lock(&backend.grpc.all).insert(client.id, Arc::downgrade(&client));
                clients.push(Arc::clone(&client));
                ractor::concurrency::spawn(Arc::clone(&client).attend());
                client
            }
        };
        let mut state = lock(&client.state);
        (state.last_call, state.caller) = (backend.node.now(), caller.cloned());
        drop(state);
        Ok(client)
    }

    /// Does what the client needs between its calls, and takes it out of the tables at its end.
    async fn attend(self: Arc<Self>) {
        let work = join3(members::pass_heartbeats_on(&self), members::watch_rights(&self), renewal::renew(&self));
        select(pin!(self.until_closed()), Box::pin(work)).await;
        let backend = &self.backend;
        lock(&backend.grpc.all).remove(&self.id);
        groups::disconnected(&backend.node, &backend.tables, self.id);
        pop::holder_gone(backend.popper(), self.id, None, HELD_AFTER_LOSS_MS);
    }

    pub(super) fn caller(&self) -> Option<Caller> {
        lock(&self.state).caller.clone()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// Ends its membership, its Telemetry stream and its waiting receives. Its next call makes a new client.
    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
        self.endings.add();
    }

    /// Closes it if it has had no call for a while, and says whether it is closed.
    pub(super) fn close_if_unused(this: &Arc<Client>, now: Millis) -> bool {
        // Its connection and its task hold it, and each of its calls.
        if Arc::strong_count(this) <= 2 && now.since(lock(&this.state).last_call) > EXPIRY_MS {
            this.close();
        }
        this.is_closed()
    }

    pub(super) async fn until_closed(&self) {
        while !self.is_closed() {
            self.until_receives_end().await;
        }
    }

    /// Ends the receives that wait now.
    pub(super) fn end_receives(&self) {
        self.endings.add();
    }

    /// Completes at the next [`Client::end_receives`], or once it is closed.
    pub(super) async fn until_receives_end(&self) {
        let seen = self.endings.count();
        if !self.is_closed() {
            self.endings.since(seen).await;
        }
    }

    /// Sends a back-check over its Telemetry stream. `record` has the topic that the producer chose.
    pub(super) fn check_transaction(&self, handle: TransactionHandle<'_>, record: &[u8]) -> Result<(), CallError> {
        let Ok(Parsed::Record(record)) = parse(record, BodyCrc::Trust) else { return Err(CallError::Closed) };
        let body_bytes_max = self.backend.node.settings().send.body_bytes_max as usize;
        let message = Some(outbound::message(&record.topic(), &record, body_bytes_max));
        let recover = RecoverOrphanedTransaction { message, transaction_id: handle.to_string() };
        self.push(&TelemetryCommand { recover_orphaned_transaction: Some(recover), ..TelemetryCommand::default() })
    }

    /// Queues a command on its Telemetry stream, unless it does not read.
    pub(super) fn push(&self, command: &TelemetryCommand) -> Result<(), CallError> {
        let commands = lock(&self.state).commands.clone().ok_or(CallError::Closed)?;
        if self.responses.is_full() {
            return Err(CallError::Busy);
        }
        commands.try_send(self.responses.count(frame::encode(command), None)).map_err(|_| CallError::Busy)
    }
}
