//! One HTTP/2 connection: its task, and the state that its calls share.

use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, Either, select};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;

use super::calls;
use super::client::Visit;
use super::exchange::Responses;
use super::listener::{Phase, Stop};
use super::send::Sending;
use crate::actors::security::Snapshot;
use crate::actors::state::{Lane, Node};
use crate::broker::flow::SessionFlow;
use crate::env::{Changes, Millis, Stream};
use crate::frontend::Backend;
use crate::frontend::callers::Callers;
use crate::net::{Budget, Http2Io, next_connection_id};
use crate::proto::grpc::frame;

/// Maximum number of concurrent calls on one connection.
const CALLS_MAX: u32 = 4096;
const HEADER_BYTES_MAX: u32 = 16 << 10;
const CALL_WINDOW_BYTES: u32 = 1 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 4 << 20;
/// Memory of one connection's requests: room for the largest one, decoded, beside many others.
pub(super) const REQUEST_BYTES_MAX: usize = 4 * frame::MESSAGE_BYTES_MAX;
/// How long TLS and HTTP/2 may take to start.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(20);
/// How often a connection checks its peer's progress.
const TICK: Duration = Duration::from_secs(5);
/// Ticks between pings, and for how many a ping may go unanswered or responses unread.
const TIMEOUT_TICKS: u32 = 6;

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum End {
    #[error("closed")]
    Closed,
    #[error("it had no calls")]
    Idle,
    #[error("the peer does not answer pings")]
    Silent,
    #[error("the peer does not read its responses")]
    Stalled,
    #[error("the peer does not speak HTTP/2 correctly; clients of the remoting protocol connect to a NameServer: {0}")]
    Malformed(h2::Error),
    #[error("{0}")]
    Broken(String),
}

impl From<h2::Error> for End {
    fn from(error: h2::Error) -> End {
        if error.is_io() || error.is_remote() { End::Broken(error.to_string()) } else { End::Malformed(error) }
    }
}

/// The state that the calls of one connection share. Only the connection's task takes the locks.
pub(super) struct Connection {
    pub backend: Arc<Backend>,
    pub peer: SocketAddr,
    pub local: SocketAddr,
    pub lane: Lane,
    /// The connection's budget for requests, raw and decoded.
    pub requests: SessionFlow,
    pub responses: Responses,
    pub sending: Mutex<Sending>,
    /// The connection's snapshot of the access rules; `None` if access control is off.
    pub seen: Option<Mutex<Snapshot>>,
    pub callers: Mutex<Callers>,
    /// Whether the first caller was refused a connection, so that this one is accounted to no user.
    pub is_turned_away: AtomicBool,
    /// Several clients of one process can share a connection.
    pub clients: Mutex<Vec<Arc<Visit>>>,
    /// Whether the connection has had concurrent calls, as an SDK's own connection has. That of a proxy such as nginx
    /// has not.
    pub is_multiplexed: AtomicBool,
    /// Each call that has responded and only waits for a ping holds a clone.
    pub responded: Arc<()>,
    pub is_draining: AtomicBool,
    /// Pings are numbered from 1. At most one is outstanding.
    ping_sent: AtomicU64,
    ping_wanted: AtomicU64,
    ping_answered: Changes,
}

impl Connection {
    /// Completes once the peer has read everything written so far.
    pub(super) async fn round_trip(&self) {
        let ping = self.want_ping();
        self.ping_answered.reached(ping).await;
    }

    fn want_ping(&self) -> u64 {
        let ping = self.ping_sent.load(Ordering::Relaxed) + 1;
        self.ping_wanted.store(ping, Ordering::Relaxed);
        ping
    }

    fn is_ping_out(&self) -> bool {
        self.ping_sent.load(Ordering::Relaxed) > self.ping_answered.count()
    }

    fn close_clients(&self) {
        for visit in self.clients.lock().drain(..) {
            visit.0.close();
        }
    }
}

type Http2 = h2::server::Connection<Http2Io, Bytes>;

/// Serves an accepted connection until it ends.
pub(super) async fn serve(backend: &Arc<Backend>, budget: &Budget, stream: Box<dyn Stream>, stop: &Stop) -> End {
    let node = &backend.node;
    let slot = stream.seat();
    let stopping = pin!(stop.reached(Phase::Draining));
    let cut_off = pin!(until_cut_off(node));
    let mut draining = pin!(select(stopping, cut_off).map(drop));
    let given_up = select(&mut draining, node.env.clock.sleep(HANDSHAKE_LIMIT));
    let (mut http2, peer, local) = match select(given_up, Box::pin(handshake(backend, stream))).await {
        Either::Left(_) => return End::Idle,
        Either::Right((Ok(started), _)) => started,
        Either::Right((Err(end), _)) => return end,
    };
    let connection = Arc::new(Connection {
        backend: Arc::clone(backend),
        peer,
        local,
        lane: backend.log.cold_reads.lane(None),
        requests: SessionFlow::new(REQUEST_BYTES_MAX, backend.grpc.requests.clone()),
        responses: Responses::new(budget.unwritten()),
        sending: Mutex::new(Sending::new(node)),
        seen: node.access.is_on().then(|| Mutex::new(node.access.snapshot())),
        callers: Mutex::new(Callers::new(next_connection_id(), slot)),
        is_turned_away: AtomicBool::new(false),
        clients: Mutex::default(),
        is_multiplexed: AtomicBool::new(false),
        responded: Arc::default(),
        is_draining: AtomicBool::new(false),
        ping_sent: AtomicU64::new(0),
        ping_wanted: AtomicU64::new(0),
        ping_answered: Changes::default(),
    });
    let mut task = Task {
        pings: http2.ping_pong().expect("nobody has taken it"),
        http2,
        connection: Arc::clone(&connection),
        calls: FuturesUnordered::new(),
        tick: node.env.clock.sleep(TICK),
        ticks: Ticks::default(),
        last_call: node.now(),
        is_done: false,
    };
    let mut closed = pin!(stop.reached(Phase::Closed));
    poll_fn(|cx| match closed.as_mut().poll(cx) {
        Poll::Ready(()) => Poll::Ready(End::Closed),
        Poll::Pending => task.poll(cx, draining.as_mut()).map_or_else(Poll::Ready, |()| Poll::Pending),
    })
    .await
}

async fn until_cut_off(node: &Node) {
    match &node.failover {
        Some(failover) => failover.watch().wait_for(|standing| standing.is_cut_off.then_some(())).await,
        None => std::future::pending().await,
    }
}

async fn handshake(backend: &Backend, mut stream: Box<dyn Stream>) -> Result<(Http2, SocketAddr, SocketAddr), End> {
    if let Some(entrance) = &backend.node.entrance {
        stream = entrance.admit_http2(stream).await.map_err(|error| End::Broken(error.to_string()))?;
    }
    let broken = |error: std::io::Error| End::Broken(error.to_string());
    let peer = stream.peer_addr().map_err(broken)?;
    let local = stream.local_addr().map_err(broken)?;
    let io = Http2Io::of_server(stream).await.map_err(broken)?;
    let handshake = h2::server::Builder::new()
        .max_concurrent_streams(CALLS_MAX)
        // With the default limits, a few calls cancelled during a stall would close the whole connection.
        .max_pending_accept_reset_streams(CALLS_MAX as usize)
        .max_concurrent_reset_streams(CALLS_MAX as usize)
        .max_header_list_size(HEADER_BYTES_MAX)
        .initial_window_size(CALL_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .handshake(io);
    Ok((handshake.await?, peer, local))
}

struct Task {
    http2: Http2,
    pings: h2::PingPong,
    connection: Arc<Connection>,
    calls: FuturesUnordered<BoxFuture<'static, ()>>,
    tick: BoxFuture<'static, ()>,
    ticks: Ticks,
    /// The last tick at which the connection had a call.
    last_call: Millis,
    /// Whether the connection ends after one more write.
    is_done: bool,
}

/// Timeout counters, in ticks.
#[derive(Default)]
struct Ticks {
    /// Ticks since the last ping was acknowledged.
    silent: u32,
    stalled: u32,
    has_new_calls: bool,
}

impl Task {
    /// Polls the connection and its calls once. A call's write wakes the task again, and `h2` sends it then.
    fn poll(&mut self, cx: &mut Context<'_>, draining: Pin<&mut impl Future<Output = ()>>) -> Result<(), End> {
        let connection = Arc::clone(&self.connection);
        while let Poll::Ready(accepted) = self.http2.poll_accept(cx) {
            let (request, respond) = accepted.ok_or(End::Closed)??;
            let responded = Arc::strong_count(&connection.responded) - 1;
            connection.is_multiplexed.fetch_or(self.calls.len() > responded, Ordering::Relaxed);
            self.calls.push(Box::pin(calls::serve(Arc::clone(&connection), request, respond)));
            self.ticks.has_new_calls = true;
        }
        if self.is_done {
            return Err(End::Closed);
        }
        if !connection.is_draining.load(Ordering::Relaxed) && draining.poll(cx).is_ready() {
            connection.is_draining.store(true, Ordering::Relaxed);
            connection.close_clients();
            self.http2.graceful_shutdown();
        }
        if connection.is_ping_out() && self.pings.poll_pong(cx)?.is_ready() {
            connection.ping_answered.add();
            self.ticks.silent = 0;
        }

        let Backend { node, log, .. } = &*connection.backend;
        connection.sending.lock().respond(node, cx);
        while let Poll::Ready(Some(())) = self.calls.poll_next_unpin(cx) {}
        if connection.is_turned_away.swap(false, Ordering::Relaxed) {
            self.http2.graceful_shutdown();
            cx.waker().wake_by_ref();
        }
        // The sends of one read are one batch.
        connection.sending.lock().submit(node, log);

        while self.tick.as_mut().poll(cx).is_ready() {
            self.tick = node.env.clock.sleep(TICK);
            self.on_tick()?;
        }
        let wanted = connection.ping_wanted.load(Ordering::Relaxed);
        if wanted > connection.ping_sent.load(Ordering::Relaxed) && !connection.is_ping_out() {
            self.pings.send_ping(h2::Ping::opaque())?;
            connection.ping_sent.store(wanted, Ordering::Relaxed);
        }
        if connection.is_draining.load(Ordering::Relaxed)
            && self.calls.is_empty()
            && connection.responses.unwritten() == 0
        {
            self.is_done = true;
            cx.waker().wake_by_ref();
        }
        Ok(())
    }

    fn on_tick(&mut self) -> Result<(), End> {
        let connection = &self.connection;
        let ticks = &mut self.ticks;
        let node = &connection.backend.node;
        let responses = &connection.responses;
        let now = node.now();
        connection.clients.lock().retain(|visit| !Visit::is_over(visit, now));

        if std::mem::take(&mut ticks.has_new_calls) || !self.calls.is_empty() {
            self.last_call = now;
        }
        let idle_seconds_max = node.settings().config.server_channel_max_idle_time_seconds;
        if idle_seconds_max > 0 && now.since(self.last_call) > idle_seconds_max.saturating_mul(1000) {
            return Err(End::Idle);
        }

        // A peer that vanished would keep its Telemetry stream, and get back-checks there.
        ticks.silent += 1;
        if ticks.silent > 2 * TIMEOUT_TICKS {
            return Err(End::Silent);
        } else if ticks.silent == TIMEOUT_TICKS {
            connection.want_ping();
        }

        ticks.stalled = if responses.is_stalled() { ticks.stalled + 1 } else { 0 };
        let ticks_max = if responses.is_short() { 1 } else { TIMEOUT_TICKS };
        if ticks.stalled > ticks_max { Err(End::Stalled) } else { Ok(()) }
    }
}
