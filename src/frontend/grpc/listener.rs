//! Accepts gRPC connections, and closes them when the broker stops or is partitioned from its cluster.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{Either, select};
use parking_lot::Mutex;
use tokio::sync::mpsc;

use super::connection::{self, End};
use crate::env::{Changes, Clock, Listener, LogLimit, Pass, Stream, isolate_connection, spawn};
use crate::frontend::Backend;
use crate::net::{Budget, SessionThreads, admission};

/// Pause after a failed accept: most likely too many files are open.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// How often the same warning is logged, since any peer can open any number of connections.
pub(super) const LOG_EVERY: Duration = Duration::from_secs(10);

/// The phases of a port's shutdown.
#[derive(Clone, Copy, Debug)]
pub(super) enum Phase {
    /// Calls in progress still get their responses.
    Draining = 1,
    Closed = 2,
}

/// Signals the phases of a port's shutdown.
#[derive(Default)]
pub(super) struct Stop(Changes);

impl Stop {
    fn enter(&self, phase: Phase) {
        while self.0.count() < phase as u64 {
            self.0.add();
        }
    }

    /// Completes once the shutdown has reached `phase`.
    pub(super) async fn reached(&self, phase: Phase) {
        self.0.reached(phase as u64).await;
    }
}

/// A running port. Dropping it closes all of its connections.
pub(crate) struct GrpcPort {
    clock: Arc<dyn Clock>,
    stop: Arc<Stop>,
    /// Closes when the last of the port's tasks has ended.
    running: mpsc::Sender<()>,
}

impl Drop for GrpcPort {
    fn drop(&mut self) {
        self.stop.enter(Phase::Closed);
    }
}

/// What the tasks of a port share.
struct Port {
    backend: Arc<Backend>,
    /// Shared with the remoting ports.
    budget: Arc<Budget>,
    threads: Arc<SessionThreads>,
    logged: Mutex<LogLimit<&'static str>>,
    stop: Arc<Stop>,
    /// Must be the last field, so that it is dropped after the broker's parts.
    _running: mpsc::Receiver<()>,
}

impl Drop for Port {
    fn drop(&mut self) {
        self.backend.grpc.close_all();
    }
}

impl GrpcPort {
    pub(crate) fn serve(
        backend: &Arc<Backend>,
        listener: Box<dyn Listener>,
        budget: Arc<Budget>,
        threads: Arc<SessionThreads>,
    ) -> GrpcPort {
        let env = &backend.node.env;
        if let Ok(address) = listener.local_addr() {
            backend.node.grpc_port.get_or_init(|| address.port());
        }
        let listener = admission::for_clients(env, listener, &budget, backend.node.settings().config.sessions_max);
        let stop = Arc::<Stop>::default();
        let logged = Mutex::new(LogLimit::new(LOG_EVERY));
        let (running, _running) = mpsc::channel(1);
        let port = Port { backend: Arc::clone(backend), budget, threads, logged, stop: Arc::clone(&stop), _running };
        spawn(Arc::new(port).accept(listener));
        GrpcPort { clock: Arc::clone(&env.clock), stop, running }
    }

    /// Stops accepting, and closes each connection after its outstanding responses. Waits at most `limit` for those.
    pub(crate) async fn drain(&self, limit: Duration) {
        self.stop.enter(Phase::Draining);
        self.clock.timeout(limit, self.running.closed()).await;
        self.stop.enter(Phase::Closed);
        self.running.closed().await;
    }
}

impl Port {
    async fn accept(self: Arc<Self>, mut listener: Box<dyn Listener>) {
        let mut stop = pin!(self.stop.reached(Phase::Draining));
        while let Either::Right((accepted, _)) = select(&mut stop, listener.accept()).await {
            match accepted {
                Ok((stream, peer)) => self.start(stream, peer),
                Err(error) => {
                    if let Some(Pass { held_back }) = self.may_log("accept") {
                        tracing::warn!(%error, held_back, "a gRPC connection was not accepted");
                    }
                    self.backend.node.env.clock.sleep(ACCEPT_RETRY).await;
                }
            }
        }
    }

    fn start(self: &Arc<Self>, mut stream: Box<dyn Stream>, peer: SocketAddr) {
        // An SDK takes a connection that ends before the handshake as a failed attempt, and tries its next endpoint.
        if self.backend.node.is_cut_off() {
            crate::sometimes!("a member that is cut off took no gRPC connection");
            return;
        }
        let port = Arc::clone(self);
        let counted = self.budget.for_session();
        let moves = !self.threads.is_empty();
        let serve = async move {
            if let Some(Err(error)) = moves.then(|| stream.adopt()) {
                tracing::debug!(%peer, %error, "the listener's thread keeps polling this connection");
            }
            let serving = Box::pin(connection::serve(&port.backend, &port.budget, stream, &port.stop));
            if let Some(end) = isolate_connection(peer, serving).await {
                port.log(peer, &end);
            }
            drop(counted);
        };
        if moves {
            self.threads.spawn(serve);
        } else {
            spawn(serve);
        }
    }

    fn log(&self, peer: SocketAddr, end: &End) {
        tracing::debug!(%peer, %end, "gRPC connection ended");
        let kind = match end {
            End::Malformed(_) => "malformed",
            End::Stalled => "stalled",
            End::Silent => "silent",
            End::Closed | End::Idle | End::Broken(_) => return,
        };
        if let Some(Pass { held_back }) = self.may_log(kind) {
            tracing::warn!(%peer, why = %end, held_back, "closed a gRPC connection");
        }
    }

    fn may_log(&self, kind: &'static str) -> Option<Pass> {
        self.logged.lock().pass(kind, self.backend.node.now())
    }
}
