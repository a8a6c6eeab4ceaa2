//! The actor that owns a listening socket and its sessions.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context;
use ractor::concurrency::JoinHandle;
use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};

use super::connection::next_connection_id;
use super::session::{End, Malformed, Session};
use super::{Budget, BudgetOptions, ConnectionHandle, Service, admission};
use crate::env::{
    ConnectionId, Env, Listener, LogLimit, Millis, Pass, Stream, isolate_connection, send_every, spawn, spawn_actor,
};

/// How often idle connections are looked for.
const SWEEP_EVERY: Duration = Duration::from_secs(10);
/// The pause after a failed accept. Most likely too many files are open, and an immediate retry would only burn CPU.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// How often the same warning about connections is logged, since any peer can open any number of them.
const LOG_EVERY: Duration = Duration::from_secs(10);

/// Limits of a listener.
#[derive(Clone, Copy, Debug)]
pub struct ListenerOptions {
    /// Maximum number of connections over all listeners of a broker. A further one is admitted only by evicting
    /// another.
    pub connections_max: usize,
    /// Connections without a byte in either direction for this long are closed (RocketMQ:
    /// `serverChannelMaxIdleTimeSeconds`, 120 s).
    pub idle_max: Duration,
    /// Bytes of incomplete frames over all connections. Above half of it, frames of more than 2 KiB are read in turn.
    pub large_frame_bytes_max: usize,
}

impl Default for ListenerOptions {
    fn default() -> Self {
        ListenerOptions {
            connections_max: 50_000,
            idle_max: Duration::from_secs(120),
            large_frame_bytes_max: 256 << 20,
        }
    }
}

/// Messages of the [`ListenerActor`].
pub enum ListenerMessage {
    /// A connection was accepted.
    Accepted {
        /// The connection.
        stream: Box<dyn Stream>,
        /// The peer's address.
        peer: SocketAddr,
    },
    /// A session has ended.
    Ended {
        /// The connection's id.
        id: ConnectionId,
        /// The peer's address.
        peer: SocketAddr,
        /// The malformed input, if that is why the connection was closed.
        malformed: Option<Malformed>,
    },
    /// Closes idle connections.
    Sweep,
    /// Stops accepting, and ends each session after its outstanding responses.
    Drain {
        /// Gets a reply once the last session has ended.
        reply: RpcReplyPort<()>,
    },
}

/// A running listener.
#[derive(Clone)]
pub struct ListenerHandle {
    actor: ActorRef<ListenerMessage>,
    address: SocketAddr,
}

impl ListenerHandle {
    /// Listens on `address` and serves what connects.
    ///
    /// # Errors
    /// If the address cannot be listened on; the text names it.
    pub async fn start<S: Service>(
        env: &Env,
        address: SocketAddr,
        service: Arc<S>,
        options: ListenerOptions,
    ) -> anyhow::Result<Self> {
        let listener = env.net.listen(address).await.with_context(|| format!("cannot listen on {address}"))?;
        Self::serve(env, listener, service, options).await
    }

    /// Serves the connections of a listener that is already bound.
    ///
    /// # Errors
    /// If the listener has no address or the actor cannot be spawned.
    pub async fn serve<S: Service>(
        env: &Env,
        listener: Box<dyn Listener>,
        service: Arc<S>,
        options: ListenerOptions,
    ) -> anyhow::Result<Self> {
        let bounds = BudgetOptions { frame_bytes_max: options.large_frame_bytes_max, ..BudgetOptions::default() };
        let budget = service.budget().unwrap_or_else(|| Budget::new(&env.clock, bounds));
        let address = listener.local_addr()?;
        let listener = admission::for_clients(env, listener, &budget, options.connections_max);
        let arguments = Arguments { env: env.clone(), listener, service, options, budget };
        let actor = spawn_actor(ListenerActor::<S>::default(), arguments, None).await?;
        Ok(ListenerHandle { actor, address })
    }

    /// The address it listens on, with the real port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Stops accepting, and closes each connection after its outstanding responses. Waits at most `limit`.
    pub async fn drain(&self, limit: Duration) {
        let _ = self.actor.call(|reply| ListenerMessage::Drain { reply }, Some(limit)).await;
        self.actor.stop(None);
    }
}

/// The actor that accepts connections at one port, and starts a session of the service `S` for each.
pub struct ListenerActor<S>(std::marker::PhantomData<fn() -> S>);

impl<S> Default for ListenerActor<S> {
    fn default() -> Self {
        ListenerActor(std::marker::PhantomData)
    }
}

pub struct Arguments<S> {
    env: Env,
    listener: Box<dyn Listener>,
    service: Arc<S>,
    options: ListenerOptions,
    budget: Arc<Budget>,
}

pub struct State<S> {
    env: Env,
    service: Arc<S>,
    options: ListenerOptions,
    accepting: Option<JoinHandle<()>>,
    sessions: BTreeMap<ConnectionId, Watched>,
    draining: Vec<RpcReplyPort<()>>,
    log_limit: LogLimit<&'static str>,
    budget: Arc<Budget>,
}

struct Watched {
    handle: ConnectionHandle,
    last_active: Arc<AtomicU64>,
}

impl<S: Service> Actor for ListenerActor<S> {
    type Msg = ListenerMessage;
    type State = State<S>;
    type Arguments = Arguments<S>;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let Arguments { env, listener, service, options, budget } = arguments;
        let accepting = spawn(accept(env.clone(), listener, myself.clone()));
        send_every(&myself, SWEEP_EVERY.min(options.idle_max / 4), || ListenerMessage::Sweep);
        Ok(State {
            env,
            service,
            options,
            accepting: Some(accepting),
            sessions: BTreeMap::new(),
            draining: Vec::new(),
            log_limit: LogLimit::new(LOG_EVERY),
            budget,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            ListenerMessage::Accepted { stream, peer } => state.accepted(&myself, stream, peer),
            ListenerMessage::Ended { id, peer, malformed } => {
                state.sessions.remove(&id);
                if let Some(Malformed { kind, what }) = malformed {
                    crate::sometimes!("a peer sent what is no frame");
                    if let Some(Pass { held_back }) = state.log_limit.pass(kind, now(&state.env)) {
                        tracing::warn!(%peer, what, held_back, "closed a connection: malformed input");
                    }
                }
                state.answer_drained();
            }
            ListenerMessage::Sweep => {
                state.sweep();
                let over = state.log_limit.on_tick(now(&state.env));
                log_held_back(over);
            }
            ListenerMessage::Drain { reply } => {
                state.stop_accepting();
                for session in state.sessions.values() {
                    session.handle.close();
                }
                state.draining.push(reply);
                state.answer_drained();
            }
        }
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<Self::Msg>, state: &mut Self::State) -> Result<(), ActorProcessingErr> {
        state.stop_accepting();
        for session in state.sessions.values() {
            session.handle.close();
        }
        log_held_back(state.log_limit.finish());
        Ok(())
    }
}

impl<S: Service> State<S> {
    fn accepted(&mut self, myself: &ActorRef<ListenerMessage>, stream: Box<dyn Stream>, peer: SocketAddr) {
        if self.accepting.is_none() {
            return;
        }
        let id = next_connection_id();
        let (mut handle, outbound) = ConnectionHandle::new(id);
        handle.slot = stream.seat().map(Arc::new);
        let last_active = Arc::new(AtomicU64::new(self.env.clock.monotonic().as_millis() as u64));
        let mut session = Session {
            stream,
            service: Arc::clone(&self.service),
            handle: handle.clone(),
            outbound,
            clock: Arc::clone(&self.env.clock),
            last_active: Arc::clone(&last_active),
            budget: self.budget.for_session(),
            identity: None,
        };
        self.sessions.insert(id, Watched { handle, last_active });
        let myself = myself.clone();
        let budget = Arc::clone(&self.budget);
        let threads = self.service.threads().filter(|threads| !threads.is_empty());
        let changes_thread = threads.is_some();
        let serve = async move {
            if changes_thread && let Err(error) = session.stream.adopt() {
                tracing::debug!(%peer, %error, "the listener's thread keeps polling this connection");
            }
            let end = enter(session, peer).await;
            tracing::debug!(%peer, %end, "connection ended");
            let malformed = match end {
                End::Malformed(malformed) => Some(malformed),
                End::Stalled(stalled) => {
                    crate::sometimes!("a stalled connection was closed");
                    budget.log_closed(peer, stalled);
                    None
                }
                _ => None,
            };
            // This fails only if the listener has already stopped.
            let _ = myself.cast(ListenerMessage::Ended { id, peer, malformed });
        };
        match threads {
            Some(threads) => threads.spawn(serve),
            None => drop(spawn(serve)),
        }
    }

    fn sweep(&self) {
        let now = self.env.clock.monotonic().as_millis() as u64;
        for session in self.sessions.values() {
            let idle = Duration::from_millis(now.saturating_sub(session.last_active.load(Ordering::Relaxed)));
            if idle > self.options.idle_max {
                session.handle.close();
            } else if self.budget.is_short() {
                // A session that holds only the start of a frame has no timer running.
                session.handle.wake();
            }
        }
    }

    fn stop_accepting(&mut self) {
        // The task ends at its next await. Borrowed as `&mut`, since `abort` has different signatures in ractor's two
        // runtimes.
        if let Some(accepting) = &mut self.accepting {
            accepting.abort();
        }
        self.accepting = None;
    }

    fn answer_drained(&mut self) {
        if self.sessions.is_empty() {
            for reply in self.draining.drain(..) {
                let _ = reply.send(());
            }
        }
    }
}

/// Admits a session's connection through its service's [`Entrance`](super::Entrance), if any, and runs the session.
async fn enter<S: Service>(mut session: Session<S>, peer: SocketAddr) -> End {
    if let Some(entrance) = session.service.entrance() {
        let admitted = isolate_connection(peer, Box::pin(entrance.admit(session.stream))).await;
        session.stream = match admitted {
            Some(Ok(stream)) => stream,
            Some(Err(error)) => return End::Broken(std::io::Error::other(error)),
            None => return End::Panicked,
        };
    }
    session.run().await
}

/// Accepts until the actor is gone.
async fn accept(env: Env, mut listener: Box<dyn Listener>, to: ActorRef<ListenerMessage>) {
    let mut log_limit = LogLimit::new(LOG_EVERY);
    loop {
        match listener.accept().await {
            Ok((stream, peer)) => {
                if to.cast(ListenerMessage::Accepted { stream, peer }).is_err() {
                    return;
                }
            }
            Err(error) => {
                crate::sometimes!("a connection was not accepted");
                if let Some(Pass { held_back }) = log_limit.pass(error.kind(), now(&env)) {
                    tracing::warn!(%error, held_back, "a connection was not accepted");
                }
                env.clock.sleep(ACCEPT_RETRY).await;
            }
        }
    }
}

fn now(env: &Env) -> Millis {
    env.clock.monotonic_ms()
}

fn log_held_back(counts: Vec<(&'static str, u64)>) {
    for (kind, connections) in counts {
        tracing::warn!(connections, kind, "more connections were closed for the same reason");
    }
}
