//! The state of one gRPC client, identified by client id and user across its connections. The broker's tables treat it
//! as one connection.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join5, select};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};

use super::avoided::Avoided;
use super::connection::{Connection, REQUEST_BYTES_MAX};
use super::detours::Detours;
use super::exchange::Responses;
use super::group_start::Starts;
use super::links::Links;
use super::listener::LOG_EVERY;
use super::lite::{self, Behind, LiteSet};
use super::places::RemoteSettings;
use super::receive::Receives;
use super::relays::{self, Questions};
use super::renewal::Renewals;
use super::{members, renewal};
use crate::access::Caller;
use crate::actors::state::{BackCheck, Displacement, FrontEnd, Node};
use crate::broker::clients::EXPIRY_MS;
use crate::broker::flow::ByteBudget;
use crate::broker::pop::Holder;
use crate::config::broker::budgets::fitted;
use crate::env::{Canary, Changes, ConnectionId, LogLimit, Millis, spawn};
use crate::frontend::Backend;
use crate::net::{CallError, Charge, Gauge, next_connection_id};
use crate::ops::access::Ticket;
use crate::ops::{groups, pop};
use crate::proto::body::HeartbeatData;
use crate::proto::grpc::handles::TransactionHandle;
use crate::proto::grpc::{RecoverOrphanedTransaction, Status, TelemetryCommand, code, frame, outbound};
use crate::proto::message::{BodyCrc, Parsed, parse};
use crate::proto::remoting::requests::LeaseHolder;
use crate::proto::remoting::{Command, Language, Response};

/// Maximum number of clients on one connection.
const CLIENTS_MAX: usize = 1024;
/// Memory for what all clients keep between calls: settings, and the leases that are renewed at other brokers.
const KEPT_BYTES_MAX: usize = 256 << 20;
/// Approximate memory of a client without its settings.
const CLIENT_BYTES: usize = 4 << 10;
/// How long a client is kept without a connection, since a proxy may open one for each call. The second value is for a
/// client with leases or transactions, and exceeds the heartbeat interval.
const LINGER_MS: (u64, u64) = (5_000, 35_000);

#[derive(Default)]
struct Known {
    by_id: BTreeMap<ConnectionId, Weak<Client>>,
    /// The newest client of each client id and user.
    by_holder: BTreeMap<Holder, ConnectionId>,
}

/// The gRPC clients of one broker, and the memory that they share.
pub(crate) struct Clients {
    /// Lock order: after the tables, and before the state of a client.
    all: Mutex<Known>,
    /// The budget for requests, raw and decoded. It is separate from that of remoting clients, since a gRPC request
    /// counts while it is still arriving.
    pub(crate) requests: ByteBudget,
    pub(super) kept: Arc<Gauge>,
    pub(super) remote_settings: RemoteSettings,
    pub(super) avoided: Avoided,
    pub(super) detours: Detours,
    /// Limits the log lines about refused settings, by status code.
    pub(super) refusals: Mutex<LogLimit<i32>>,
}

impl Clients {
    pub(crate) fn new(node: &Node) -> Clients {
        Clients {
            all: Mutex::default(),
            requests: ByteBudget::new(Clients::request_bytes_max(node)),
            kept: Gauge::new(fitted(KEPT_BYTES_MAX, node.env.disk.memory())),
            remote_settings: RemoteSettings::default(),
            avoided: Avoided::default(),
            detours: Detours::default(),
            refusals: Mutex::new(LogLimit::new(LOG_EVERY)),
        }
    }

    pub(crate) fn request_bytes_max(node: &Node) -> usize {
        node.settings().config.in_flight_request_bytes_per_broker.max(REQUEST_BYTES_MAX)
    }

    /// Charges `bytes` to the memory that clients keep between calls. Fails if that is used up.
    pub(super) fn keep(&self, bytes: usize) -> Result<Charge, Status> {
        if self.kept.is_full() {
            Err(Status::refusal(code::TOO_MANY_REQUESTS, "the memory for gRPC clients is used up"))
        } else {
            Ok(self.kept.charge(bytes))
        }
    }

    /// Relays an admin tool's request to a consumer. `None` if `id` is not a gRPC client.
    pub(crate) fn relay(&self, id: ConnectionId, command: &Command) -> Option<impl Future<Output = Response>> {
        Some(relays::answer(self.get(id)?, command.clone()))
    }

    fn get(&self, id: ConnectionId) -> Option<Arc<Client>> {
        self.all.lock().by_id.get(&id)?.upgrade()
    }

    pub(super) fn all(&self) -> Vec<Arc<Client>> {
        self.all.lock().by_id.values().filter_map(Weak::upgrade).collect()
    }

    pub(super) fn close_all(&self) {
        for client in self.all() {
            client.close();
        }
    }
}

impl FrontEnd for Clients {
    fn serves(&self, connection: ConnectionId) -> bool {
        self.all.lock().by_id.contains_key(&connection)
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
        let queue_offset = check.half.queue_offset().0 as i64;
        let position = check.half.physical_offset().0 as i64;
        let handle = TransactionHandle { broker_name: check.broker_name, queue_offset, position, id: check.id };
        self.get(connection).ok_or(CallError::Closed)?.check_transaction(handle, &check.message)
    }

    fn displaced(&self, connection: ConnectionId, notice: &Displacement<'_>) -> Result<(), CallError> {
        lite::displaced(&*self.get(connection).ok_or(CallError::Closed)?, notice.name)
    }
}

pub(super) struct Client {
    pub id: ConnectionId,
    /// The header `x-mq-client-id`.
    pub name: String,
    user: Option<String>,
    pub holder: Holder,
    pub language: Language,
    /// The peer address of the client's first connection.
    pub peer: SocketAddr,
    /// The wall-clock time of the client's first call.
    pub began: Millis,
    pub backend: Arc<Backend>,
    is_closed: AtomicBool,
    /// Incremented when the client is closed, and at each NotifyClientTermination.
    endings: Changes,
    pub state: Mutex<State>,
    /// Wakes the task that forwards the client's heartbeat to other brokers.
    pub beat: Notify,
    pub stream_ended: Notify,
    pub links: Links,
    pub renewals: Renewals,
    /// The lite subscriptions. Locked while masters are updated, so that they get the changes in order.
    pub lite_set: tokio::sync::Mutex<LiteSet>,
    pub lite_behind: Behind,
    pub receives: Receives,
    pub starts: Starts,
    pub questions: Questions,
    _charge: Charge,
}

#[derive(Default)]
pub(super) struct State {
    last_call: Millis,
    /// The number of open connections, and when the last one closed.
    connections: usize,
    disconnected: Millis,
    /// The caller of the most recent call.
    caller: Option<Caller>,
    /// The groups and subscriptions from the client's settings, and their memory charge.
    pub membership: Option<(Arc<HeartbeatData>, Charge)>,
    /// The authorization of the client's last registration.
    pub ticket: Option<Ticket>,
    /// The topics of the client's half messages, which its settings need not name.
    pub half_topics: BTreeSet<String>,
    /// The topics in which the client has had leases renewed.
    pub held_topics: BTreeSet<String>,
    /// Sends the broker's commands, such as back-checks, to the client's newest Telemetry stream. Their bytes count against
    /// the [`Responses`] of that stream's connection.
    pub commands: Option<(mpsc::Sender<Bytes>, Responses)>,
}

/// A client's presence on one connection. The connection holds it, and so does each of the client's calls there.
pub(super) struct Visit(pub Arc<Client>);

impl Visit {
    /// Finds or creates the client of a call.
    pub(super) fn of(
        connection: &Connection,
        name: &str,
        language: Language,
        caller: Option<&Caller>,
    ) -> Result<Arc<Visit>, Status> {
        let user = caller.and_then(Caller::name);
        let mut visits = connection.clients.lock();
        let known = visits.iter().find(|it| it.0.name == name && it.0.user.as_deref() == user && !it.0.is_closed());
        let visit = match known {
            Some(visit) => Arc::clone(visit),
            None if visits.len() >= CLIENTS_MAX => {
                let why = format!("a connection has at most {CLIENTS_MAX} clients");
                return Err(Status::refusal(code::TOO_MANY_REQUESTS, why));
            }
            None => {
                let visit = Arc::new(Visit::begin(connection, name, user, language)?);
                visits.push(Arc::clone(&visit));
                visit
            }
        };
        let mut state = visit.0.state.lock();
        state.last_call = connection.backend.node.now();
        state.caller = caller.cloned();
        drop(state);
        Ok(visit)
    }

    fn begin(connection: &Connection, name: &str, user: Option<&str>, language: Language) -> Result<Visit, Status> {
        let backend = &connection.backend;
        let holder = Holder::of(name, user);
        let mut all = backend.grpc.all.lock();
        if let Some(client) = all.by_holder.get(&holder).and_then(|id| all.by_id.get(id)?.upgrade()) {
            let mut state = client.state.lock();
            if !client.is_closed() && client.user.as_deref() == user {
                state.connections += 1;
                return Ok(Visit(Arc::clone(&client)));
            }
        }
        let client = Arc::new(Client {
            _charge: backend.grpc.keep(CLIENT_BYTES)?,
            id: next_connection_id(),
            name: name.to_owned(),
            user: user.map(str::to_owned),
            holder,
            language,
            peer: connection.peer,
            began: backend.node.wall(),
            backend: Arc::clone(backend),
            is_closed: AtomicBool::new(false),
            endings: Changes::default(),
            state: Mutex::new(State { connections: 1, ..State::default() }),
            beat: Notify::new(),
            stream_ended: Notify::new(),
            links: Links::default(),
            renewals: Renewals::default(),
            lite_set: Default::default(),
            lite_behind: Behind::default(),
            receives: Receives::default(),
            starts: Starts::default(),
            questions: Questions::default(),
        });
        all.by_id.insert(client.id, Arc::downgrade(&client));
        all.by_holder.insert(holder, client.id);
        spawn(Arc::clone(&client).attend());
        Ok(Visit(client))
    }

    /// Whether the connection can forget this client: it is closed, or has had no call for a while.
    pub(super) fn is_over(this: &Arc<Visit>, now: Millis) -> bool {
        this.0.is_closed() || Arc::strong_count(this) == 1 && now.since(this.0.state.lock().last_call) > EXPIRY_MS
    }
}

impl Drop for Visit {
    fn drop(&mut self) {
        let Client { backend, holder, state, .. } = &*self.0;
        if backend.node.env.canary(Canary::PopLeaseEndsWithConnection) {
            pop::holder_gone(backend.pop_context(), *holder);
        }
        let mut state = state.lock();
        state.connections -= 1;
        state.disconnected = backend.node.now();
    }
}

impl Client {
    /// Runs the client's background work until it is closed, then removes it from the tables. Its leases stay in the
    /// ledgers.
    async fn attend(self: Arc<Self>) {
        let work = join5(
            members::pass_heartbeats_on(&self),
            members::follow_stream(&self),
            members::watch_rights(&self),
            renewal::renew(&self),
            self.close_when_gone(),
        );
        select(pin!(self.until_closed()), Box::pin(work)).await;
        {
            let mut all = self.backend.grpc.all.lock();
            all.by_id.remove(&self.id);
            if all.by_holder.get(&self.holder) == Some(&self.id) {
                all.by_holder.remove(&self.holder);
            }
        }
        groups::disconnected(&self.backend.node, &self.backend.tables, self.id);
    }

    async fn close_when_gone(&self) {
        let node = &self.backend.node;
        let (short_ms, long_ms) = LINGER_MS;
        loop {
            node.env.clock.sleep(Duration::from_millis(short_ms)).await;
            let state = self.state.lock();
            let linger_ms =
                if state.held_topics.is_empty() && state.half_topics.is_empty() { short_ms } else { long_ms };
            if state.connections == 0 && node.now().since(state.disconnected) >= linger_ms {
                return self.close();
            }
        }
    }

    pub(super) fn caller(&self) -> Option<Caller> {
        self.state.lock().caller.clone()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// Ends the client's membership, Telemetry stream and waiting receives. Its next call creates a new client.
    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
        self.endings.add();
    }

    pub(super) async fn until_closed(&self) {
        while !self.is_closed() {
            self.until_receives_end().await;
        }
    }

    /// Ends the client's waiting receives.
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
        let message = Some(outbound::message(&record.topic(), &record, body_bytes_max, self.language));
        let recover = RecoverOrphanedTransaction { message, transaction_id: handle.to_string() };
        self.push(&TelemetryCommand { recover_orphaned_transaction: Some(recover), ..TelemetryCommand::default() })
    }

    /// The header field that names this client as the holder of leases at another broker.
    pub(super) fn lease_holder(&self) -> LeaseHolder<'_> {
        LeaseHolder { client_id: Some((*self.name).into()) }
    }

    /// Queues a command on the client's Telemetry stream. Fails if there is none, or the client does not read it.
    pub(super) fn push(&self, command: &TelemetryCommand) -> Result<(), CallError> {
        let (commands, responses) = self.state.lock().commands.clone().ok_or(CallError::Closed)?;
        if responses.is_full() {
            return Err(CallError::Busy);
        }
        commands.try_send(responses.count(frame::encode(command), None)).map_err(|_| CallError::Busy)
    }
}
