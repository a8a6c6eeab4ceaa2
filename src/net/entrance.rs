//! Handles the start of an accepted connection: a load balancer's PROXY header, then the TLS handshake.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::Prefixed;
use super::tls::{CLIENT_OF_VERSION_1, Expiry, Port, ServerTls, is_about_server_name};
use crate::env::{BoxFuture, Env, LogLimit, Pass, Stream};
use crate::proto::addresses::Addresses;
use crate::proto::error_texts::is_about_certificate_version;
use crate::proto::foreign;
use crate::proto::proxy::{self, Beginning};

/// How long a PROXY header or a TLS handshake may take.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// Maximum number of concurrent TLS handshakes. Each can hold 64 KiB.
const HANDSHAKES_MAX: usize = 1024;
const LOG_EVERY: Duration = Duration::from_secs(10);
/// The first byte of a TLS handshake. A frame or a replication report begins with 0 or 1.
const TLS_HANDSHAKE: u8 = 0x16;

/// The setting `tls.server.mode`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TlsMode {
    Disabled,
    Permissive,
    Enforcing,
}

/// Why a connection was not admitted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EntranceError {
    #[error("{0}")]
    Refused(&'static str),
    #[error("the TLS handshake failed: {0}")]
    Handshake(io::Error),
    #[error("there is no certificate: {0}")]
    NoCertificate(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Admits the connections at all ports of one server: reads the PROXY header, and runs the TLS handshake.
pub struct Entrance {
    env: Env,
    mode: TlsMode,
    tls: ServerTls,
    proxies: Addresses,
    handshakes: Semaphore,
    logged: Mutex<LogLimit<&'static str>>,
    refused: AtomicU64,
}

impl Entrance {
    pub(crate) fn new(env: &Env, mode: TlsMode, tls: ServerTls, proxies: Addresses) -> Arc<Entrance> {
        let handshakes = Semaphore::new(HANDSHAKES_MAX);
        let logged = Mutex::new(LogLimit::new(LOG_EVERY));
        Arc::new(Entrance { env: env.clone(), mode, tls, proxies, handshakes, logged, refused: 0.into() })
    }

    pub(crate) fn expiry(&self) -> &Arc<Expiry> {
        &self.tls.expiry
    }

    /// The number of refused client connections, logged or not.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// Admits a connection. It waits only for a load balancer's PROXY header; the first read starts TLS if the peer
    /// uses it.
    pub(crate) async fn admit(self: &Arc<Self>, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>, EntranceError> {
        self.admit_at(stream, Port::Clients).await
    }

    /// Like [`Entrance::admit`], for an HTTP/2 port, whose TLS handshake must offer `h2` by ALPN.
    pub(crate) async fn admit_http2(
        self: &Arc<Self>,
        stream: Box<dyn Stream>,
    ) -> Result<Box<dyn Stream>, EntranceError> {
        self.admit_at(stream, Port::Http2).await
    }

    /// Admits a connection at an HTTP port, in plain text too, whatever the TLS mode. Also returns whether
    /// [`Entrance::admit`] would have admitted it.
    #[cfg(feature = "tokio")]
    pub(crate) async fn admit_probe(&self, stream: Box<dyn Stream>) -> Result<(Box<dyn Stream>, bool), EntranceError> {
        let peer = stream.peer_addr()?;
        let stream = self.in_time(Box::pin(self.with_first_byte(stream)), "the peer sent nothing in time").await?;
        if stream.ahead[0] != TLS_HANDSHAKE || self.mode == TlsMode::Disabled {
            return Ok((Box::new(stream), self.mode != TlsMode::Enforcing));
        }
        let (stream, _) = self.handshake(stream, Port::Clients).await.inspect_err(|error| self.log(peer, error))?;
        Ok((stream, true))
    }

    async fn admit_at(self: &Arc<Self>, stream: Box<dyn Stream>, port: Port) -> Result<Box<dyn Stream>, EntranceError> {
        let peer = stream.peer_addr()?;
        let stream: Box<dyn Stream> = if self.proxies.contains(peer.ip()) {
            Box::new(self.read_proxy_header(stream).await.inspect_err(|error| self.log(peer, error))?)
        } else {
            stream
        };
        if self.mode == TlsMode::Disabled {
            return Ok(stream);
        }
        let addresses = (stream.peer_addr()?, stream.local_addr()?);
        Ok(Box::new(MaybeTls { addresses, port, state: State::Unread(stream, Arc::clone(self)) }))
    }

    /// Admits a connection at the replication port. Also returns whether its address is `listed` or it has a member's
    /// certificate. A listed address needs no TLS.
    pub(crate) async fn admit_replica(
        &self,
        stream: Box<dyn Stream>,
        listed: impl Fn(SocketAddr) -> bool,
    ) -> Result<(Box<dyn Stream>, bool), EntranceError> {
        let stream = self.with_first_byte(stream).await?;
        let is_listed = listed(stream.peer_addr()?);
        match (stream.ahead[0] == TLS_HANDSHAKE, self.mode) {
            (true, TlsMode::Permissive | TlsMode::Enforcing) => {
                let (stream, is_member) = self.handshake(stream, Port::Replication).await?;
                Ok((stream, is_member || is_listed))
            }
            (false, TlsMode::Enforcing) if !is_listed => Err(not_tls(&stream.ahead)),
            _ => Ok((Box::new(stream), is_listed)),
        }
    }

    /// Waits for the first byte behind a load balancer's header.
    async fn with_first_byte(&self, stream: Box<dyn Stream>) -> Result<Prefixed, EntranceError> {
        let mut stream = if self.proxies.contains(stream.peer_addr()?.ip()) {
            self.read_proxy_header(stream).await?
        } else {
            Prefixed::new(stream, Vec::new())
        };
        if stream.ahead.is_empty() {
            stream.look_ahead().await?;
        }
        Ok(stream)
    }

    /// Takes the PROXY header off, if there is one.
    async fn read_proxy_header(&self, stream: Box<dyn Stream>) -> Result<Prefixed, EntranceError> {
        let mut stream = Prefixed::new(stream, Vec::new());
        let read = async {
            loop {
                match proxy::parse(&stream.ahead).map_err(EntranceError::Refused)? {
                    Beginning::Incomplete => stream.look_ahead().await?,
                    Beginning::Other => return Ok(stream),
                    Beginning::Header { len, client } => {
                        stream.ahead.drain(..len);
                        stream.client = client;
                        return Ok(stream);
                    }
                }
            }
        };
        self.in_time(Box::pin(read), "a load balancer sent no complete PROXY header in time").await
    }

    async fn handshake(&self, stream: Prefixed, port: Port) -> Result<(Box<dyn Stream>, bool), EntranceError> {
        let busy = EntranceError::Refused("too many TLS handshakes are under way");
        let _permit = self.handshakes.try_acquire().map_err(|_| busy)?;
        let accept = async {
            let acceptor = self.tls.acceptor().await.map_err(EntranceError::NoCertificate)?;
            acceptor.accept(Box::new(stream), port).await.map_err(failed_handshake)
        };
        self.in_time(Box::pin(accept), "the TLS handshake timed out").await
    }

    /// Runs a step that an unauthenticated peer could prolong, and fails with `timeout_reason` after the handshake timeout.
    pub(crate) async fn in_time<T>(
        &self,
        step: BoxFuture<'_, Result<T, EntranceError>>,
        timeout_reason: &'static str,
    ) -> Result<T, EntranceError> {
        self.env.clock.timeout(HANDSHAKE_LIMIT, step).await.unwrap_or(Err(EntranceError::Refused(timeout_reason)))
    }

    fn log(&self, peer: SocketAddr, error: &EntranceError) {
        let kind = match error {
            EntranceError::Refused(kind) => kind,
            EntranceError::Handshake(_) => "handshake",
            EntranceError::NoCertificate(_) => "certificate",
            // Such as a health check that only connects.
            EntranceError::Io(_) => return,
        };
        self.refused.fetch_add(1, Ordering::Relaxed);
        let pass = self.logged.lock().pass(kind, self.env.clock.monotonic_ms());
        if let Some(Pass { held_back }) = pass {
            tracing::warn!(%peer, why = %error, held_back, "refused a connection");
        }
    }
}

/// Explains known causes of a failed handshake. For example, Go's gRPC SDK sends its whole list of endpoints as the
/// server name, which rustls refuses.
fn failed_handshake(error: io::Error) -> EntranceError {
    let illegal_name =
        "the TLS server name is not a host name; give a gRPC client one address or a DNS name, not a list";
    if is_about_server_name(&error) {
        EntranceError::Refused(illegal_name)
    } else if is_about_certificate_version(&error) {
        EntranceError::Refused(CLIENT_OF_VERSION_1)
    } else {
        EntranceError::Handshake(error)
    }
}

fn not_tls(beginning: &[u8]) -> EntranceError {
    let plain = "the peer does not use TLS, but tls.server.mode is enforcing";
    EntranceError::Refused(foreign::refusal(beginning).unwrap_or(plain))
}

/// A connection whose first byte decides between TLS and plain text. Plain text is read straight into the caller's buffer.
struct MaybeTls {
    /// The peer's address and the local one.
    addresses: (SocketAddr, SocketAddr),
    port: Port,
    state: State,
}

enum State {
    Unread(Box<dyn Stream>, Arc<Entrance>),
    Handshake(BoxFuture<'static, io::Result<Box<dyn Stream>>>),
    Open(Box<dyn Stream>),
    Refused,
}

impl MaybeTls {
    #[cold]
    fn poll_first_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        match &mut self.state {
            State::Unread(stream, _) => {
                let read = ready!(stream.poll_read(cx, into))?;
                if read == 0 || self.decide(&into[..read]) {
                    return Poll::Ready(Ok(read));
                }
            }
            State::Handshake(handshake) => {
                self.state = ready!(handshake.as_mut().poll(cx)).map_or(State::Refused, State::Open);
            }
            State::Open(_) => {}
            State::Refused => return Poll::Ready(Err(io::ErrorKind::ConnectionRefused.into())),
        }
        self.poll_read(cx, into)
    }

    /// Chooses TLS or plain text by the first bytes. Returns `true` if they are plain text and that is allowed.
    fn decide(&mut self, first: &[u8]) -> bool {
        let State::Unread(stream, entrance) = std::mem::replace(&mut self.state, State::Refused) else { return false };
        let (peer, _) = self.addresses;
        let port = self.port;
        if first[0] == TLS_HANDSHAKE {
            let stream = Prefixed::new(stream, first.to_vec());
            self.state = State::Handshake(Box::pin(async move {
                let accepted = entrance.handshake(stream, port).await.inspect_err(|error| entrance.log(peer, error));
                accepted.map(|(stream, _)| stream).map_err(io::Error::other)
            }));
        } else if entrance.mode == TlsMode::Enforcing {
            entrance.log(peer, &not_tls(first));
        } else {
            self.state = State::Open(stream);
        }
        matches!(self.state, State::Open(_))
    }
}

impl Stream for MaybeTls {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.addresses.0)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.addresses.1)
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        match &mut self.state {
            State::Open(stream) => stream.poll_read(cx, into),
            _ => self.poll_first_read(cx, into),
        }
    }

    /// A write stays pending until the first read has chosen TLS or plain text. In all our protocols the peer sends
    /// first.
    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.state {
            State::Open(stream) => stream.poll_write(cx, bytes),
            _ => Poll::Pending,
        }
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.state {
            State::Open(stream) | State::Unread(stream, _) => stream.poll_shutdown(cx),
            _ => Poll::Ready(Ok(())),
        }
    }
}
