//! Keeps accepted connections, and those that are opened for clients, within their share of the process's open files.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use super::Budget;
use crate::env::{BoxFuture, ConnectionSlot, Env, Listener, LogLimit, Party, Pass, SocketUse, Stream};

/// Connections that a listener may always accept, even if the process's other listeners have used up the share.
const GUARANTEED: usize = 4;
/// How often a refusal is logged.
const LOG_EVERY: Duration = Duration::from_secs(10);

/// Wraps `listener` so that it closes connections beyond the share for replication, before it accepts the next one.
pub(crate) fn for_replication(env: &Env, listener: Box<dyn Listener>) -> Box<dyn Listener> {
    Admission::boxed(env, listener, SocketUse::Replication, None)
}

/// Wraps a listener for clients, so that each connection takes a [`ConnectionSlot`]. The listeners of one `budget`
/// share `max` slots.
pub(crate) fn for_clients(env: &Env, listener: Box<dyn Listener>, budget: &Budget, max: usize) -> Box<dyn Listener> {
    let server = *budget.server.get_or_init(|| env.descriptors().slots.add_server(max));
    Admission::boxed(env, listener, SocketUse::Client, Some(server))
}

/// Opens a connection to another broker for a client of `party`, with `connect`. It takes a slot like the client's own.
///
/// # Errors
/// `QuotaExceeded` if there is no slot for it.
pub(crate) async fn forwarding(
    env: &Env,
    party: Party,
    connect: impl Future<Output = io::Result<Box<dyn Stream>>>,
) -> io::Result<Box<dyn Stream>> {
    let descriptors = env.descriptors();
    let Some(slot) = descriptors.slots.take(party, descriptors.forwarding_bounds()) else {
        let why = "client connections have used up their share of the open files (ulimit -n)";
        return Err(io::Error::new(io::ErrorKind::QuotaExceeded, why));
    };
    let counts = [Arc::clone(descriptors.sockets(SocketUse::Client)), Arc::clone(&descriptors.forwarding)];
    for count in &counts {
        count.fetch_add(1, Ordering::Relaxed);
    }
    let registration = Registration { counts, slot: Some(slot) };
    Ok(Box::new(Counted { stream: connect.await?, registration }))
}

struct Admission {
    env: Env,
    listener: Box<dyn Listener>,
    usage: SocketUse,
    server: Option<usize>,
    /// Open connections of this listener.
    own: Arc<AtomicUsize>,
    logged: LogLimit<()>,
}

impl Admission {
    fn boxed(env: &Env, listener: Box<dyn Listener>, usage: SocketUse, server: Option<usize>) -> Box<dyn Listener> {
        let logged = LogLimit::new(LOG_EVERY);
        Box::new(Admission { env: env.clone(), listener, usage, server, own: Arc::default(), logged })
    }

    /// Takes a slot for a new connection, and returns whether it is provisional.
    fn slot(&mut self, server: usize, peer: SocketAddr) -> (ConnectionSlot, bool) {
        let descriptors = self.env.descriptors();
        let bounds = descriptors.slot_bounds(server);
        let (slot, is_provisional) = descriptors.slots.enter(peer.ip().to_canonical(), bounds);
        if is_provisional
            && self.logged.pass((), self.env.clock.monotonic_ms()).is_some()
            && let Some(occupancy) = descriptors.slots.occupancy(bounds.of_process, 100)
        {
            tracing::warn!("{occupancy}; new connections of others will evict one of these");
        }
        (slot, is_provisional)
    }

    fn admit(&mut self, stream: Box<dyn Stream>, peer: SocketAddr) -> Option<Counted> {
        let descriptors = self.env.descriptors();
        let counts = [Arc::clone(descriptors.sockets(self.usage)), Arc::clone(&self.own)];
        let [connections, own] = counts.each_ref().map(|count| count.fetch_add(1, Ordering::Relaxed));
        let counted = Counted { stream, registration: Registration { counts, slot: None } };
        if own < GUARANTEED || connections < descriptors.sockets_max(self.usage) {
            return Some(counted);
        }
        if let Some(Pass { held_back }) = self.logged.pass((), self.env.clock.monotonic_ms()) {
            let kind = match self.usage {
                SocketUse::Client => "client",
                SocketUse::Replication => "replication",
            };
            tracing::warn!(
                %peer,
                connections,
                open_files_max = descriptors.limit(),
                held_back,
                "refused a connection: {kind} connections have used up their share of the open files (ulimit -n)"
            );
        }
        None
    }
}

impl Listener for Admission {
    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async move {
            loop {
                let (stream, peer) = self.listener.accept().await?;
                let Some(mut counted) = self.admit(stream, peer) else { continue };
                let (slot, is_provisional) = self.server.map(|server| self.slot(server, peer)).unzip();
                counted.registration.slot = slot;
                if is_provisional == Some(true) {
                    // Yield, so that the evicted provisional connection can close.
                    self.env.clock.yield_now().await;
                }
                return Ok((Box::new(counted) as _, peer));
            }
        })
    }
}

/// A connection that is counted until it is closed.
struct Counted {
    stream: Box<dyn Stream>,
    registration: Registration,
}

struct Registration {
    counts: [Arc<AtomicUsize>; 2],
    slot: Option<ConnectionSlot>,
}

impl Counted {
    /// Fails a read or a write once the connection has been evicted from its slot.
    #[inline]
    fn unless_evicted(&self, cx: &Context<'_>, poll: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        let Some(slot) = &self.registration.slot else { return poll };
        if poll.is_pending() {
            slot.watch(cx.waker());
        }
        if slot.is_evicted() {
            Poll::Ready(Err(io::Error::other("it was evicted to free a connection slot")))
        } else {
            poll
        }
    }
}

impl Stream for Counted {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.peer_addr()
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.stream.local_addr()
    }

    fn seat(&self) -> Option<ConnectionSlot> {
        self.registration.slot.clone()
    }

    fn adopt(&mut self) -> io::Result<()> {
        self.stream.adopt()
    }

    fn reset_on_drop(&mut self) {
        self.stream.reset_on_drop();
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        let read = self.stream.poll_read(cx, into);
        self.unless_evicted(cx, read)
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = self.stream.poll_write(cx, bytes);
        self.unless_evicted(cx, written)
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.poll_shutdown(cx)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        if let Some(slot) = &self.slot {
            slot.leave();
        }
        for count in &self.counts {
            count.fetch_sub(1, Ordering::Relaxed);
        }
    }
}
