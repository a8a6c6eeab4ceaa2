//! Dispatches a broker's remoting requests: sends and pulls on a fast path, all others to a handler.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Context;
use std::time::Duration;

use futures::FutureExt;

use super::gate::{Admitted, Gate};
use super::owed::{Later, Owed, RunEnd};
use super::paced::Paced;
use super::relay::held::requests_in;
use super::responses::{ReplyTo, refusal};
use super::stop_notice::{NOTICE, StopNotice, is_poll};
use super::store_host::StoreHost;
use super::{handlers, link_probes, pull, send};
use crate::access::requests::is_between_servers;
use crate::access::{Caller, Meter, Source};
use crate::actors::state::{Lane, Node, QueueCache};
use crate::broker::BrokerError;
use crate::broker::admin::statistics::Protocol;
use crate::broker::directory::Cache;
use crate::broker::flow::SessionFlow;
use crate::broker::groups::GroupView;
use crate::broker::pull::Expressions;
use crate::broker::send_back::Keeps;
use crate::broker::topics::TopicView;
use crate::frontend::Backend;
use crate::frontend::callers::{Callers, Opener, SEND_WAIT_MAX, one_way_wait_max, pace};
use crate::frontend::metrics::Stopwatch;
use crate::net::{Budget, BudgetOptions, Charge, ConnectionHandle, Entrance, Gauge, Output, Service, SessionThreads};
use crate::ops;
use crate::ops::pull::ConsumedCache;
use crate::ops::send::{Sends, note_refused_one_way};
use crate::proto::message::names;
use crate::proto::remoting::requests::{About, ClientNamespace, LiteTopicName, OfConsole, SendHeader};
use crate::proto::remoting::{Command, Head, RawFrame, Response, request, response};

/// Serves the connections of one broker.
pub struct BrokerService {
    backend: Arc<Backend>,
    budget: Arc<Budget>,
    /// The memory of the lookup caches of all connections.
    cached: Arc<Gauge>,
    threads: Arc<SessionThreads>,
    end: RunEnd,
    stop_notice: StopNotice,
}

/// The state of one remoting connection, with its lookup caches.
pub struct BrokerConnection {
    /// The handle for sending requests to the peer.
    pub handle: ConnectionHandle,
    /// The peer's address.
    pub peer: SocketAddr,
    /// The cache of the topics that the connection uses.
    pub topics: Cache<TopicView>,
    /// The cache of the consumer groups that the connection uses.
    pub groups: Cache<GroupView>,
    /// The cache of the queues that the connection uses.
    pub queues: QueueCache,
    /// The cache of the statistics counters of the groups that pull on this connection.
    pub consumed: ConsumedCache,
    /// The compiled filter expressions of the connection's pulls.
    pub expressions: Expressions,
    /// The byte budget for sends in flight.
    pub flow: SessionFlow,
    /// The byte budget for other requests.
    pub other_flow: SessionFlow,
    /// The sends that are being batched, or wait for the log writer.
    pub sends: Sends<ReplyTo>,
    /// This connection's share of the memory for lookup caches.
    charge: Option<Charge>,
    /// The connection's queue for reads that may block on the disk.
    pub(super) lane: Lane,
    /// `None` if access control is off.
    gate: Option<Box<Gate>>,
    pub(super) run_end: RunEnd,
    stop_notice: StopNotice,
    callers: Callers,
    paced: Paced,
    /// Whether another member of the replica group relays the connection.
    pub(super) is_relayed: bool,
    has_sent_back: bool,
    /// The address at which the client reaches this broker.
    pub(super) store_host: Arc<StoreHost>,
    /// The meters of the users for which this connection gets liveness probes. See `link_probes`.
    probed_for: Vec<Arc<Meter>>,
}

/// Memory for the lookup caches of all connections. Above it a connection keeps only [`CACHED_BYTES_ALWAYS`] between reads.
const CACHED_BYTES_MAX: usize = 64 << 20;
/// The cache memory that every connection may keep: enough for a client of a few topics.
const CACHED_BYTES_ALWAYS: usize = 4 << 10;

/// How long the refusal of a sender far above its rate limit is delayed, so that it does not retry at once.
const REFUSAL_DELAY: Duration = Duration::from_secs(1);

pub(super) fn callers_of(handle: &ConnectionHandle) -> Callers {
    Callers::new(handle.id(), handle.slot.as_deref().cloned())
}

fn is_send(code: i32) -> bool {
    use request::{SEND_BATCH_MESSAGE, SEND_MESSAGE, SEND_MESSAGE_V2, SEND_REPLY_MESSAGE, SEND_REPLY_MESSAGE_V2};
    matches!(code, SEND_MESSAGE | SEND_MESSAGE_V2 | SEND_BATCH_MESSAGE | SEND_REPLY_MESSAGE | SEND_REPLY_MESSAGE_V2)
}

/// Whether a send goes to a retry topic. An orderly consumer returns a failed message that way, and so does any other
/// after its send-back has failed.
fn is_retry(head: &Head<'_>) -> bool {
    SendHeader::decode(head.code, &head.ext).is_ok_and(|header| names::is_retry_topic(&header.topic))
}

impl BrokerConnection {
    /// Holds the response to a long poll, until the run ends or the broker stops at the latest. A relay ends its
    /// client's polls itself when this broker stops, and sends the next ones to the new master.
    pub(super) fn hold_poll(&self, owed: Owed, answer: Later, output: &mut Output) {
        let answer = if self.is_relayed { answer } else { self.stop_notice.guard(owed.reply, answer) };
        output.hold(self.run_end.guard(Some(owed), answer));
    }

    /// Removes and returns the first send that waits for its user's rate limit.
    pub(super) fn pop_waiting(&mut self, output: &mut Output) -> Option<Vec<u8>> {
        let frame = self.paced.pop()?;
        output.outstanding -= 1;
        Some(frame)
    }

    /// Charges the lookup caches to `all`, or empties them if that is full. An empty cache costs only lookups.
    fn bound_caches(&mut self, all: &Arc<Gauge>) {
        /// Approximate memory of a name and its handles.
        const ENTRY_BYTES: usize = 192;
        /// Approximate memory of a compiled expression, for each byte of its text.
        const EXPRESSION_BYTES: usize = 16;
        let entries = self.topics.capacity() + self.groups.capacity() + self.queues.capacity() + self.consumed.len();
        let bytes = entries * ENTRY_BYTES + self.expressions.text_bytes() * EXPRESSION_BYTES;
        if bytes > CACHED_BYTES_ALWAYS && all.is_full() {
            (self.topics, self.groups, self.queues, self.consumed, self.expressions) = Default::default();
            self.charge = None;
        } else {
            self.charge.get_or_insert_with(|| all.charge(0)).set(bytes.saturating_sub(CACHED_BYTES_ALWAYS));
        }
    }
}

/// Approximate memory of a request in progress besides its frame: its handler's state.
pub(super) const REQUEST_BYTES: usize = 1024;

impl BrokerService {
    pub(crate) fn serving(backend: Arc<Backend>) -> Self {
        let budget = BrokerService::budget_of(&backend.node);
        BrokerService::within(backend, budget, RunEnd::default())
    }

    /// Creates the service for one run (from opening the store to closing it) of a broker whose connections outlive it.
    pub(super) fn of_run(backend: Arc<Backend>, budget: Arc<Budget>) -> Self {
        BrokerService::within(backend, budget, RunEnd::new())
    }

    fn within(backend: Arc<Backend>, budget: Arc<Budget>, end: RunEnd) -> Self {
        backend.budget.get_or_init(|| Arc::clone(&budget));
        let cached = Gauge::new(CACHED_BYTES_MAX);
        BrokerService { backend, budget, cached, threads: Arc::default(), end, stop_notice: StopNotice::default() }
    }

    pub(super) fn budget_of(node: &Node) -> Arc<Budget> {
        let config = &node.settings().config;
        let bounds = BudgetOptions {
            unwritten_bytes_max: config.unwritten_bytes_per_broker,
            frame_bytes_max: config.in_flight_bytes_per_broker,
            stall_period: Some(Duration::from_millis(config.stalled_connection_millis)),
        };
        Budget::new(&node.env.clock, bounds)
    }

    pub(super) fn node(&self) -> &Node {
        &self.backend.node
    }

    /// Ends all requests in progress, except sends that are already at the log writer.
    pub(super) fn end_run(&self) {
        self.end.reach();
    }

    /// Fails the long polls that wait, and all later polls.
    pub(super) fn end_polls(&self) {
        self.stop_notice.give();
    }

    /// Ends the consumers' polls, and goes on for a moment to refuse those on their way. Call it before the ports close.
    pub(crate) async fn give_notice(&self) {
        self.end_polls();
        let is_needed = self.stop_notice.has_consumers() && !self.backend.connections().is_empty();
        if is_needed {
            self.node().env.clock.sleep(NOTICE).await;
        }
    }

    /// Takes a connection out of a run that has ended. Its client keeps its locks for the next run.
    pub(super) fn forget(&self, connection: &BrokerConnection) {
        self.backend.remoting.remove(connection.handle.id());
    }

    /// Checks that a request comes from a server of the cluster. The error is the response.
    pub(super) fn admit_server(&self, peer: SocketAddr, head: &Head<'_>, body: &[u8]) -> Result<(), Response> {
        let Some(mut gate) = Gate::new(&self.backend.node.access) else { return Ok(()) };
        let admitted = gate.admit(&self.backend, peer, head, body)?;
        admitted.require_super(&self.backend.node.access)
    }

    pub(crate) fn on_threads(self, threads: Arc<SessionThreads>) -> Self {
        BrokerService { threads, ..self }
    }

    /// The memory for responses and the count of connections, which the gRPC port shares.
    pub(crate) fn shared_budget(&self) -> Arc<Budget> {
        Arc::clone(&self.budget)
    }

    /// Counts a connection that is relayed to the master against its caller's limits, once a request identifies the
    /// caller.
    pub(super) fn identify(
        &self,
        callers: &mut Callers,
        peer: SocketAddr,
        head: &Head<'_>,
        body: &[u8],
    ) -> Result<(), BrokerError> {
        match Gate::new(&self.backend.node.access).map(|gate| gate.identify(peer, head, body)) {
            Some(None) => Ok(()),
            caller => self.enter(callers, caller.flatten().as_ref(), peer, head).map(drop),
        }
    }

    /// Counts the connection for a caller, and returns its meter. `caller` is `None` without access control.
    #[cold]
    fn enter(
        &self,
        callers: &mut Callers,
        caller: Option<&Caller>,
        peer: SocketAddr,
        head: &Head<'_>,
    ) -> Result<Arc<Meter>, BrokerError> {
        let node = &self.backend.node;
        let client = if OfConsole::of(&head.ext).is_set { Opener::Console } else { Opener::Client };
        let opener = |is_server| if is_server { Opener::Server } else { client };
        match caller {
            Some(caller) => callers.enter(node, caller, opener(caller.is_member())),
            None => {
                let caller = Caller::trusted_at(Source::of(peer, head, &[]).unwrap_or(peer.into()));
                callers.enter(node, &caller, opener(is_between_servers(head)))
            }
        }
    }

    /// Counts a request against its caller's limits. Returns `false` if it was refused, or queued to wait for the rate
    /// limit.
    #[inline]
    fn meter(
        &self,
        connection: &mut BrokerConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        caller: Option<&Caller>,
        output: &mut Output,
    ) -> bool {
        let entered;
        let meter = match connection.callers.meter(caller.and_then(Caller::name)) {
            Some(meter) => meter,
            None => match self.enter(&mut connection.callers, caller, connection.peer, head) {
                Ok(meter) => {
                    entered = meter;
                    &entered
                }
                Err(error) => {
                    send::refuse(&self.backend.node, head, frame, &refusal(&error), output);
                    if connection.callers.is_empty() {
                        connection.handle.close();
                    }
                    return false;
                }
            },
        };
        meter.requests.fetch_add(1, Ordering::Relaxed);
        if let Some(caller) = caller.filter(|caller| caller.limits().connections.is_some()) {
            // Only a server of the cluster can vouch for another address.
            let is_link = connection.is_relayed || caller.peer != connection.peer;
            let is_counted = || !OfConsole::of(&head.ext).is_set;
            if is_link && is_counted() && !connection.probed_for.iter().any(|probed| Arc::ptr_eq(probed, meter)) {
                connection.probed_for.push(Arc::clone(meter));
                let clock = Arc::clone(&self.backend.node.env.clock);
                let probes = link_probes::run(clock, connection.handle.clone(), Arc::clone(meter));
                output.hold(self.end.guard(None, Box::pin(probes)));
            }
        }
        if !is_send(head.code) {
            return true;
        }
        if caller.is_some_and(|caller| caller.limits().send_rate.is_some()) && is_retry(head) {
            meter.count_send(frame.len);
            return true;
        }
        let wait_max = if head.is_oneway() { one_way_wait_max(caller) } else { SEND_WAIT_MAX };
        match pace(&self.backend.node, meter, caller, frame.len, wait_max) {
            Ok(Duration::ZERO) if !connection.paced.has_sends_of(meter) => true,
            wait => {
                let turn = wait.map(|wait| (Arc::clone(meter), wait));
                self.delay_send(connection, head, frame, turn, output);
                false
            }
        }
    }

    #[cold]
    fn delay_send(
        &self,
        connection: &mut BrokerConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        turn: Result<(Arc<Meter>, Duration), BrokerError>,
        output: &mut Output,
    ) {
        let clock = &self.backend.node.env.clock;
        match turn.and_then(|turn| Ok((turn, connection.flow.acquire(frame.len)?))) {
            Ok(((sender, wait), permit)) => {
                crate::sometimes!("a send waited for its user's rate");
                connection.paced.push(&**clock, frame, sender, wait, permit);
                output.outstanding += 1;
            }
            Err(error) => {
                send::note_refusal(&self.backend.node, head, &refusal(&error));
                let reply = ReplyTo::new(head, frame);
                let delay = clock.sleep(REFUSAL_DELAY);
                output.later(Box::pin(delay.map(move |()| reply.answer(refusal(&error)))));
            }
        }
    }

    /// Serves a send that has waited for its user's rate limit.
    fn resume(&self, connection: &mut BrokerConnection, bytes: &[u8], output: &mut Output) {
        output.outstanding -= 1;
        for (head, frame) in requests_in(bytes) {
            if self.end.is_reached() {
                let changed = Response::error(response::SYSTEM_ERROR, "the broker changed its role; try again");
                send::refuse(&self.backend.node, &head, &frame, &changed, output);
            } else if self.take(connection, &head, &frame, output, false).is_err() {
                connection.handle.close();
            }
        }
    }

    /// Authorizes and serves a request. If it `is_new`, its user's limits are applied too.
    #[inline(always)]
    fn take(
        &self,
        connection: &mut BrokerConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
        is_new: bool,
    ) -> Result<(), String> {
        let mut gate = connection.gate.take();
        let admitted = gate.as_mut().map(|gate| gate.admit(&self.backend, connection.peer, head, frame.body));
        let served = match admitted.transpose() {
            Ok(admitted) => {
                let caller = admitted.as_ref().map(|admitted| &admitted.caller);
                if !is_new || self.meter(connection, head, frame, caller, output) {
                    self.serve(connection, head, frame, admitted, output)
                } else {
                    Ok(())
                }
            }
            Err(refusal) => {
                self.deny(connection.peer, head, frame, &refusal, output);
                Ok(())
            }
        };
        if head.code == request::HEART_BEAT
            && let Some(gate) = &mut gate
        {
            gate.watch_heartbeats(&self.backend, &connection.handle, &self.end, output);
        }
        connection.gate = gate;
        served
    }

    /// Refuses a request that failed access control. Health reports name the producer group of a one-way send only if
    /// its signature is valid, so that an unauthenticated peer cannot inject text.
    #[cold]
    fn deny(&self, peer: SocketAddr, head: &Head<'_>, frame: &RawFrame<'_>, refusal: &Response, output: &mut Output) {
        let node = &self.backend.node;
        let is_unauthenticated =
            || Gate::new(&node.access).and_then(|gate| gate.identify(peer, head, frame.body)).is_none();
        if send::is_one_way_send(head) && is_unauthenticated() {
            note_refused_one_way(node, "", &send::reason_of(refusal));
        } else {
            send::refuse(node, head, frame, refusal, output);
        }
    }

    /// Serves a request that access control has admitted. `admitted` is `None` if access control is off.
    #[inline(always)]
    fn serve(
        &self,
        connection: &mut BrokerConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        admitted: Option<Admitted<'_>>,
        output: &mut Output,
    ) -> Result<(), String> {
        if let Some(namespace) = ClientNamespace::of(&head.ext).name
            && let Err(foreign) = self.backend.check_namespace(&namespace)
        {
            let refusal = Response::error(response::NO_PERMISSION, foreign.to_string());
            send::refuse(&self.backend.node, head, frame, &refusal, output);
            return Ok(());
        }
        let reply = ReplyTo::new(head, frame);
        if is_poll(head.code)
            && !connection.is_relayed
            && let Err(refusal) = self.stop_notice.admit()
        {
            reply.write(&mut output.bytes, &refusal);
            return Ok(());
        }
        match head.code {
            request::SEND_MESSAGE | request::SEND_MESSAGE_V2 | request::SEND_BATCH_MESSAGE => {
                let caller = admitted.as_ref().map(|admitted| &admitted.caller);
                send::take(&self.backend, connection, head, frame, caller, output);
            }
            request::PULL_MESSAGE | request::LITE_PULL_MESSAGE if LiteTopicName::given(&head.ext).is_none() => {
                pull::take(&self.backend, connection, head, reply, admitted, output);
            }
            _ => {
                let permit = match connection.other_flow.acquire(frame.len + REQUEST_BYTES) {
                    Ok(permit) => permit,
                    Err(error) => {
                        if head.code == request::CONSUMER_SEND_MSG_BACK
                            && Keeps::of(head.language) == Keeps::Never
                            && let Some(group) = About::of(&head.ext).group
                        {
                            self.backend.tables.offsets().expect_drops(&group);
                        }
                        reply.write(&mut output.bytes, &refusal(&error));
                        return Ok(());
                    }
                };
                let Ok(command) = Command::decode(frame) else { return Err("header cannot be read".to_owned()) };
                let call = handlers::Call {
                    backend: Arc::clone(&self.backend),
                    connection: connection.handle.clone(),
                    lane: connection.lane.clone(),
                    peer: connection.peer,
                    is_relayed: connection.is_relayed,
                    is_first_send_back: head.code == request::CONSUMER_SEND_MSG_BACK
                        && !std::mem::replace(&mut connection.has_sent_back, true),
                    command,
                    ticket: admitted.map(Admitted::ticket),
                };
                let owed = Owed::of(head, frame);
                let stopwatch = Stopwatch::start(&self.backend.node, Protocol::Remoting, head.code);
                let finish = move || {
                    if let Some(stopwatch) = &stopwatch {
                        stopwatch.stop();
                    }
                    drop(permit);
                };
                if matches!(head.code, request::POP_MESSAGE | request::POP_LITE_MESSAGE) {
                    let received = handlers::pop::receive(call, reply).inspect(|_| finish());
                    connection.hold_poll(owed, Box::pin(received), output);
                    return Ok(());
                }
                let on_success = ReplyTo::of_success(head, frame);
                let answer = Box::pin(async move {
                    let response = handlers::handle(call).await;
                    finish();
                    let reply = if response.code == response::SUCCESS { on_success } else { reply };
                    reply.answer(response)
                });
                if is_poll(head.code) {
                    connection.hold_poll(owed, answer, output);
                } else {
                    output.later(self.end.guard(Some(owed), answer));
                }
            }
        }
        Ok(())
    }
}

/// Whether a request's response is always short. Such requests are served while the response budget is full, so that
/// producers continue and consumers keep their queues while pulls wait.
pub(super) fn has_short_response(code: i32) -> bool {
    matches!(
        code,
        request::SEND_MESSAGE
            | request::SEND_MESSAGE_V2
            | request::SEND_BATCH_MESSAGE
            | request::END_TRANSACTION
            | request::CONSUMER_SEND_MSG_BACK
            | request::ACK_MESSAGE
            | request::BATCH_ACK_MESSAGE
            | request::CHANGE_MESSAGE_INVISIBLETIME
            | request::HEART_BEAT
            | request::LITE_SUBSCRIPTION_CTL
            | request::UNREGISTER_CLIENT
            | request::QUERY_CONSUMER_OFFSET
            | request::UPDATE_CONSUMER_OFFSET
            | request::LOCK_BATCH_MQ
            | request::UNLOCK_BATCH_MQ
    )
}

impl Service for BrokerService {
    type Connection = BrokerConnection;

    /// Bounds the requests that are pushed to a client, since other clients cause them. The limit exceeds what the
    /// responses to the client's own requests can take.
    const UNREAD_BYTES_MAX: usize = 32 << 20;

    fn has_short_response(&self, code: i32) -> bool {
        has_short_response(code)
    }

    fn budget(&self) -> Option<Arc<Budget>> {
        Some(Arc::clone(&self.budget))
    }

    fn threads(&self) -> Option<&SessionThreads> {
        Some(&self.threads)
    }

    fn entrance(&self) -> Option<&Arc<Entrance>> {
        self.backend.node.entrance.as_ref()
    }

    fn connected(&self, handle: ConnectionHandle, peer: SocketAddr) -> Self::Connection {
        self.backend.connections().insert(handle.id(), handle.clone());
        let per_session = self.backend.node.settings().config.in_flight_bytes_per_session;
        BrokerConnection {
            callers: callers_of(&handle),
            paced: Paced::default(),
            is_relayed: false,
            has_sent_back: false,
            store_host: Arc::default(),
            probed_for: Vec::new(),
            handle,
            peer,
            topics: Cache::default(),
            groups: Cache::default(),
            queues: QueueCache::default(),
            consumed: ConsumedCache::default(),
            expressions: Expressions::default(),
            flow: SessionFlow::new(per_session, self.backend.node.flow.clone()),
            other_flow: SessionFlow::new(per_session, self.backend.node.other_flow.clone()),
            sends: Sends::default(),
            charge: None,
            lane: self.backend.log.cold_reads.lane(Some(Arc::clone(self.budget.unwritten()))),
            gate: Gate::new(&self.backend.node.access),
            run_end: self.end.clone(),
            stop_notice: self.stop_notice.clone(),
        }
    }

    fn request(
        &self,
        connection: &mut Self::Connection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        self.take(connection, head, frame, output, true)
    }

    fn takes_requests(&self, connection: &Self::Connection) -> bool {
        !connection.paced.is_full()
    }

    fn submit(&self, connection: &mut Self::Connection, output: &mut Output) {
        output.outstanding += connection.sends.submit(&self.backend.node, &self.backend.log);
        connection.bound_caches(&self.cached);
    }

    fn answer(&self, connection: &mut Self::Connection, cx: &mut Context<'_>, output: &mut Output) -> bool {
        let mut has_resumed = false;
        while !connection.paced.is_empty() {
            let Some(frame) = connection.paced.poll_due(&*self.backend.node.env.clock, cx) else { break };
            self.resume(connection, &frame, output);
            has_resumed = true;
        }
        if has_resumed {
            self.submit(connection, output);
        }
        send::respond(&self.backend.node, &mut connection.sends, cx, output) || has_resumed
    }

    fn disconnected(&self, mut connection: Self::Connection) {
        // Store the sends that still wait: a sender may close right after a one-way send, and its rate is already
        // charged.
        let unread = &mut Output::default();
        while let Some(frame) = connection.paced.pop() {
            unread.outstanding += 1;
            self.resume(&mut connection, &frame, unread);
            self.submit(&mut connection, unread);
        }
        let id = connection.handle.id();
        self.backend.remoting.remove(id);
        ops::groups::disconnected(&self.backend.node, &self.backend.tables, id);
    }
}
