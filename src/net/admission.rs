//! Keeps accepted connections within their share of the process's open files.

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use crate::env::{BoxFuture, Env, Listener, LogLimit, Pass, SocketUse, Stream};

/// Connections that a listener gets even if the other listeners of the process have used up the share.
const GUARANTEED: usize = 4;
/// How often a refusal is logged.
const LOG_EVERY: Duration = Duration::from_secs(10);

/// Wraps `listener` so that it closes connections beyond the share for `usage`, before it accepts the next one.
pub(crate) fn within_open_files(env: &Env, listener: Box<dyn Listener>, usage: SocketUse) -> Box<dyn Listener> {
    Box::new(Admission { env: env.clone(), listener, usage, own: Arc::default(), logged: LogLimit::new(LOG_EVERY) })
}

struct Admission {
    env: Env,
    listener: Box<dyn Listener>,
    usage: SocketUse,
    /// Open connections of this listener.
    own: Arc<AtomicUsize>,
    logged: LogLimit<()>,
}

impl Admission {
    fn admit(&mut self, stream: Box<dyn Stream>, peer: SocketAddr) -> Option<Box<dyn Stream>> {
        let descriptors = self.env.descriptors();
        let counts = [Arc::clone(descriptors.sockets(self.usage)), Arc::clone(&self.own)];
        let [connections, own] = counts.each_ref().map(|count| count.fetch_add(1, Ordering::Relaxed));
        let counted = Counted { stream, counts };
        if own < GUARANTEED || connections < descriptors.sockets_max(self.usage) {
            return Some(Box::new(counted));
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
                if let Some(stream) = self.admit(stream, peer) {
                    return Ok((stream, peer));
                }
            }
        })
    }
}

/// A connection that is counted until it is closed.
struct Counted {
    stream: Box<dyn Stream>,
    counts: [Arc<AtomicUsize>; 2],
}

impl Stream for Counted {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.peer_addr()
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.stream.local_addr()
    }

    fn adopt(&mut self) -> io::Result<()> {
        self.stream.adopt()
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        self.stream.poll_read(cx, into)
    }

    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.stream.poll_write(cx, bytes)
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.poll_shutdown(cx)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        for count in &self.counts {
            count.fetch_sub(1, Ordering::Relaxed);
        }
    }
}
