//! Accepts HTTP connections, and bounds their number, lifetime and memory.

use std::convert::Infallible;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::guard::Peer;
use super::reply::{Problem, Reply};
use super::{Purpose, Site, routes};
use crate::env::{Listener, Stream, isolate_connection, spawn};

/// Bytes of responses that clients have not read, over all connections.
pub(super) const UNREAD_BYTES_MAX: usize = 64 << 20;
/// Responses up to this size do not count against [`UNREAD_BYTES_MAX`], so health checks pass even if it is used up.
const SMALL_BYTES: usize = 64 << 10;
const CONNECTIONS_MAX: usize = 256;
const HEAD_BYTES_MAX: usize = 64 << 10;
/// How long a connection may idle, or take to send a request's head.
const HEAD_LIMIT: Duration = Duration::from_secs(10);
/// A connection takes no new request after this time, and is closed after twice this time.
const LIFETIME: Duration = Duration::from_secs(60);
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(100);

pub(super) async fn accept(site: Arc<Site>, mut listener: Box<dyn Listener>, purpose: Purpose) {
    let connection_permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    while let Ok(connection_permit) = Arc::clone(&connection_permits).acquire_owned().await {
        let Ok((stream, peer)) = listener.accept().await else {
            site.env.clock.sleep(PAUSE_AFTER_ERROR).await;
            continue;
        };
        let site = Arc::clone(&site);
        spawn(async move {
            if let Some(Err(error)) = isolate_connection(peer, Box::pin(serve(site, stream, purpose))).await {
                tracing::debug!(%error, "an HTTP connection failed");
            }
            drop(connection_permit);
        });
    }
}

async fn serve(site: Arc<Site>, stream: Box<dyn Stream>, purpose: Purpose) -> anyhow::Result<()> {
    let (stream, meets_tls_mode) = site.entrance.admit_probe(stream).await?;
    let peer = Peer { remote: stream.peer_addr()?, local: stream.local_addr()?, meets_tls_mode };
    let clock = Arc::clone(&site.env.clock);
    let service = service_fn(move |request| {
        let site = Arc::clone(&site);
        async move { Ok::<_, Infallible>(charge_unread_budget(&site, routes::respond(&site, purpose, peer, request).await)) }
    });
    let mut builder = http1::Builder::new();
    // With `writev`, hyper keeps the body and not a copy, so the body counts as unread until it is written.
    builder.timer(TokioTimer::new()).header_read_timeout(HEAD_LIMIT).max_buf_size(HEAD_BYTES_MAX).writev(true);
    let mut connection = pin!(builder.half_close(true).serve_connection(TokioIo::new(Io(stream)), service));
    for _ in 0..2 {
        if let Some(ended) = clock.timeout(LIFETIME, connection.as_mut()).await {
            return Ok(ended?);
        }
        connection.as_mut().graceful_shutdown();
    }
    Ok(())
}

/// Counts a large body against [`UNREAD_BYTES_MAX`] until it is written, or responds with 429 if it does not fit. A
/// body larger than the limit takes the whole budget.
fn charge_unread_budget(site: &Site, reply: Reply) -> Response<Full<Bytes>> {
    let len = reply.body().len();
    let kib = if len <= SMALL_BYTES { 0 } else { len.min(UNREAD_BYTES_MAX) >> 10 };
    match Arc::clone(&site.unread).try_acquire_many_owned(kib as u32) {
        Ok(permit) => reply.map(|bytes| Full::new(Bytes::from_owner(Counted { bytes, _permit: permit }))),
        Err(_) => {
            let busy = Problem::new(StatusCode::TOO_MANY_REQUESTS, "too many responses are unread; try again later");
            busy.into_reply().map(Full::from)
        }
    }
}

struct Counted {
    bytes: Vec<u8>,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// A [`Stream`] for hyper.
struct Io(Box<dyn Stream>);

impl AsyncRead for Io {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let read = ready!(self.0.poll_read(cx, into.initialize_unfilled()))?;
        into.advance(read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Io {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.0.poll_write(cx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_shutdown(cx)
    }
}
