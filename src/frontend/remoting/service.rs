//! What a broker does with requests: sends and pulls at once, everything else by a handler.

use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use futures::FutureExt;

use super::gate::{Admitted, Gate};
use super::owed::{Owed, RunEnd};
use super::responses::{refusal, ReplyTo};
use super::{handlers, pull, send};
use crate::actors::state::{Lane, Node, QueueCache};
use crate::broker::admin::statistics::Protocol;
use crate::broker::directory::Cache;
use crate::broker::flow::SessionFlow;
use crate::broker::groups::GroupView;
use crate::broker::pull::Expressions;
use crate::broker::topics::TopicView;
use crate::frontend::metrics::Stopwatch;
use crate::frontend::Backend;
use crate::net::{Budget, BudgetOptions, Charge, ConnectionHandle, Entrance, Gauge, Output, Service, SessionThreads};
use crate::ops;
use crate::ops::pull::ConsumedCache;
use crate::ops::send::Sends;
use crate::proto::remoting::{request, Command, Head, RawFrame, Response};

/// Serves the connections of one broker.
pub struct BrokerService {
    backend: Arc<Backend>,
    budget: Arc<Budget>,
    /// The lookup caches of all connections.
    cached: Arc<Gauge>,
    threads: Arc<SessionThreads>,
    end: RunEnd,
}

/// One connection and the handles it has looked up.
pub struct BrokerConnection {
    /// How to reach the peer.
    pub handle: ConnectionHandle,
    /// The peer's address.
    pub peer: SocketAddr,
    /// Topics it uses.
    pub topics: Cache<TopicView>,
    /// Groups it uses.
    pub groups: Cache<GroupView>,
    /// Queues it uses.
    pub queues: QueueCache,
    /// What is counted of the groups that pull over it.
    pub consumed: ConsumedCache,
    /// Filter expressions of its pulls.
    pub expressions: Expressions,
    /// Its budget of bytes of sends in flight.
    pub flow: SessionFlow,
    /// Its budget for other requests.
    pub other_flow: SessionFlow,
    /// Sends that are gathered or on their way.
    pub sends: Sends<ReplyTo>,
    /// What its lookup caches take of the memory for all.
    charge: Option<Charge>,
    /// Its way to the device.
    pub(super) lane: Lane,
    /// `None` if access control is off.
    gate: Option<Box<Gate>>,
    pub(super) run_end: RunEnd,
}

/// Memory for the lookup caches of all connections. Above it a connection keeps only [`CACHED_BYTES_ALWAYS`] between reads.
const CACHED_BYTES_MAX: usize = 64 << 20;
/// Enough for a client of a few topics.
const CACHED_BYTES_ALWAYS: usize = 4 << 10;

impl BrokerConnection {
    /// Counts its lookup caches in `all`, or empties them if that is full. An empty cache costs only lookups.
    fn bound_caches(&mut self, all: &Arc<Gauge>) {
        /// A name and its handles, about.
        const ENTRY_BYTES: usize = 192;
        /// A compiled expression for each byte of its text, about.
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

/// What a request under way costs besides its frame, about: its handler's state.
pub(super) const REQUEST_BYTES: usize = 1024;

impl BrokerService {
    pub(crate) fn serving(backend: Arc<Backend>) -> Self {
        let budget = BrokerService::budget_of(&backend.node);
        BrokerService::within(backend, budget, RunEnd::default())
    }

    /// For one run of a broker whose connections outlive it.
    pub(super) fn of_run(backend: Arc<Backend>, budget: Arc<Budget>) -> Self {
        BrokerService::within(backend, budget, RunEnd::new())
    }

    fn within(backend: Arc<Backend>, budget: Arc<Budget>, end: RunEnd) -> Self {
        backend.budget.get_or_init(|| Arc::clone(&budget));
        BrokerService { backend, budget, cached: Gauge::new(CACHED_BYTES_MAX), threads: Arc::default(), end }
    }

    pub(super) fn budget_of(node: &Node) -> Arc<Budget> {
        let extra = &node.settings().extra;
        let bounds = BudgetOptions {
            unwritten_bytes_max: extra.unwritten_bytes_per_broker,
            frame_bytes_max: node.settings().config.in_flight_bytes_per_broker,
            stall_period: Some(Duration::from_millis(extra.stalled_connection_millis)),
        };
        Budget::new(&node.env.clock, bounds)
    }

    pub(super) fn node(&self) -> &Node {
        &self.backend.node
    }

    /// Ends all requests that are under way, but for sends that the log writer has.
    pub(super) fn end_run(&self) {
        self.end.reach();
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

    /// Serves a request that has passed the gate, if there is one.
    #[inline(always)]
    fn serve(
        &self,
        connection: &mut BrokerConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        admitted: Option<Admitted<'_>>,
        output: &mut Output,
    ) -> Result<(), String> {
        let reply = ReplyTo::new(head, frame);
        match head.code {
            request::SEND_MESSAGE | request::SEND_MESSAGE_V2 | request::SEND_BATCH_MESSAGE => {
                send::take(&self.backend, connection, head, frame, reply, output);
            }
            request::PULL_MESSAGE | request::LITE_PULL_MESSAGE => {
                pull::take(&self.backend, connection, head, reply, admitted, output);
            }
            _ => {
                let permit = match connection.other_flow.acquire(frame.len + REQUEST_BYTES) {
                    Ok(permit) => permit,
                    Err(error) => {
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
                    command,
                    ticket: admitted.map(Admitted::ticket),
                };
                let owed = Some(Owed::of(head, frame));
                let stopwatch = Stopwatch::start(&self.backend.node, Protocol::Remoting, head.code);
                let finish = move || {
                    stopwatch.iter().for_each(Stopwatch::stop);
                    drop(permit);
                };
                if head.code == request::POP_MESSAGE {
                    let received = handlers::pop::receive(call, reply).inspect(|_| finish());
                    output.hold(self.end.guard(owed, Box::pin(received)));
                    return Ok(());
                }
                let answer = Box::pin(async move {
                    let response = handlers::handle(call).await;
                    finish();
                    reply.answer(response)
                });
                match head.code {
                    request::NOTIFICATION => output.hold(self.end.guard(owed, answer)),
                    _ => output.later(self.end.guard(owed, answer)),
                }
            }
        }
        Ok(())
    }
}

/// Producers go on, and consumers keep their queues, while pulls wait.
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
            | request::UNREGISTER_CLIENT
            | request::QUERY_CONSUMER_OFFSET
            | request::UPDATE_CONSUMER_OFFSET
            | request::LOCK_BATCH_MQ
            | request::UNLOCK_BATCH_MQ
    )
}

impl Service for BrokerService {
    type Connection = BrokerConnection;

    /// Other clients decide what is pushed to this one. More than its own answers can take.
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
        }
    }

    fn request(
        &self,
        connection: &mut Self::Connection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        let Some(mut gate) = connection.gate.take() else { return self.serve(connection, head, frame, None, output) };
        let served = match gate.admit(&self.backend, connection.peer, head, frame.body) {
            Ok(admitted) => self.serve(connection, head, frame, Some(admitted), output),
            Err(refusal) => {
                ReplyTo::new(head, frame).write(&mut output.bytes, &refusal);
                Ok(())
            }
        };
        if head.code == request::HEART_BEAT {
            gate.watch_heartbeats(&self.backend, &connection.handle, &self.end, output);
        }
        connection.gate = Some(gate);
        served
    }

    fn submit(&self, connection: &mut Self::Connection, output: &mut Output) {
        output.outstanding += connection.sends.submit(&self.backend.node, &self.backend.log);
        connection.bound_caches(&self.cached);
    }

    fn answer(&self, connection: &mut Self::Connection, cx: &mut Context<'_>, output: &mut Output) -> bool {
        send::respond(&self.backend.node, &mut connection.sends, cx, output)
    }

    fn disconnected(&self, connection: Self::Connection) {
        let id = connection.handle.id();
        self.backend.remoting.remove(id);
        ops::groups::disconnected(&self.backend.node, &self.backend.tables, id);
    }
}
