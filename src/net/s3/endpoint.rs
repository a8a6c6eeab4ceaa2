//! HTTP to one server, directly or through a forward proxy. It follows no redirect.

use std::future::poll_fn;
use std::io;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::{Either, Fuse, FusedFuture, FutureExt, select};
use http::{Request, Response};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::{Connection, SendRequest, handshake};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;

use super::XML_BYTES_MAX;
use crate::env::{BucketError, Env, Millis, Published, Stream};
use crate::net::http2::Http2Io;
use crate::net::tls::{ClientOptions, Connector};

const PROXY_HEAD_BYTES_MAX: usize = 8 << 10;
const IDLE_CONNECTIONS_MAX: usize = 16;
/// How long an idle connection is reused. Servers and middleboxes drop idle connections, some silently.
const IDLE_MS_MAX: u64 = 15_000;
const NO_CA: &str = "the bucket's server cannot be verified, because this machine has no CA certificates; install the \
                     package ca-certificates, or name a file in tieredStoreTrustCertPath";

/// The trusted CAs and the proxy for connections to a server.
#[derive(Clone, Default)]
pub(crate) struct Way {
    pub trusted: Option<PathBuf>,
    /// The forward proxy, as `HOST:PORT`.
    pub proxy: Option<String>,
}

pub(super) struct Endpoint {
    env: Env,
    /// The host, with its port unless that is the scheme's.
    pub authority: String,
    tls: Option<Published<Arc<Connector>>>,
    proxy: Option<String>,
    idle: Mutex<Vec<(Link, Millis)>>,
}

/// An HTTP connection. It has no task of its own: the request that uses it polls it, and cancelling the request closes
/// it.
struct Link {
    sender: SendRequest<Full<Bytes>>,
    connection: Fuse<Connection<TokioIo<Http2Io>, Full<Bytes>>>,
}

impl Endpoint {
    pub(super) fn open(env: &Env, is_tls: bool, authority: String, transport: Way) -> Result<Endpoint, String> {
        let trust = ClientOptions { trusted: transport.trusted, ..ClientOptions::default() };
        let tls = if is_tls {
            Some(Connector::follow(env, trust).map_err(|why| format!("tieredStoreTrustCertPath: {why}"))?)
        } else {
            None
        };
        if tls.as_ref().is_some_and(|tls| tls.get().trusts_nobody()) {
            tracing::error!("{NO_CA}");
        }
        Ok(Endpoint { env: env.clone(), authority, tls, proxy: transport.proxy, idle: Mutex::default() })
    }

    pub(super) fn request(
        &self,
        head: http::request::Builder,
        body: Bytes,
    ) -> Result<Request<Full<Bytes>>, BucketError> {
        let request = head.header("host", &self.authority).body(Full::new(body));
        request.map_err(|error| BucketError::Refused(error.to_string()))
    }

    /// Sends a request, and repeats it once if a reused connection fails. A successful response may have up to
    /// `len_max` bytes.
    pub(super) async fn send(
        &self,
        mut request: Request<Full<Bytes>>,
        len_max: usize,
    ) -> Result<Response<Bytes>, BucketError> {
        // Without a tunnel, the proxy needs the whole URL.
        if self.proxy.is_some() && self.tls.is_none() {
            let url = format!("http://{}{}", self.authority, request.uri());
            *request.uri_mut() = url.parse::<http::Uri>().map_err(|error| BucketError::Refused(error.to_string()))?;
        }
        // The server may have closed an idle connection, so a failure is retried on a new one.
        if let Some(link) = self.take_idle()
            && let Ok(response) = self.exchange(link, request.clone(), len_max).await
        {
            return Ok(response);
        }
        self.exchange(self.connect().await?, request, len_max).await
    }

    fn take_idle(&self) -> Option<Link> {
        let mut idle = self.idle.lock();
        let now = self.env.clock.monotonic_ms();
        idle.retain(|(_, since)| now.since(*since) < IDLE_MS_MAX);
        idle.pop().map(|(link, _)| link)
    }

    async fn connect(&self) -> Result<Link, BucketError> {
        let Endpoint { authority, tls, .. } = self;
        let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let address =
            if has_port { authority.clone() } else { format!("{authority}:{}", if tls.is_some() { 443 } else { 80 }) };
        let failed = |error| BucketError::Unavailable(format!("cannot connect to {address}: {error}"));
        if self.tls.as_ref().is_some_and(|tls| tls.get().trusts_nobody()) {
            return Err(BucketError::Refused(NO_CA.to_owned()));
        }
        let mut stream = match &self.proxy {
            Some(proxy) if tls.is_some() => tunnel(&self.env, proxy, &address).await?,
            // Many proxies allow CONNECT only to port 443.
            Some(proxy) => self.env.connect_plain(proxy).await.map_err(|error| proxy_failed(proxy, error))?,
            None => self.env.connect_plain(&address).await.map_err(failed)?,
        };
        if let Some(tls) = &self.tls {
            stream = tls.get().connect(stream, &address).await.map_err(failed)?;
        }
        let (sender, connection) =
            handshake(TokioIo::new(Http2Io::of_client(stream))).await.map_err(connection_failed)?;
        Ok(Link { sender, connection: connection.fuse() })
    }

    async fn exchange(
        &self,
        mut link: Link,
        request: Request<Full<Bytes>>,
        len_max: usize,
    ) -> Result<Response<Bytes>, BucketError> {
        let Link { sender, connection } = &mut link;
        let response = {
            let response = pin!(async {
                sender.ready().await.map_err(connection_failed)?;
                let (head, body) = sender.send_request(request).await.map_err(connection_failed)?.into_parts();
                let len_max = if head.status.is_success() { len_max } else { XML_BYTES_MAX };
                let body = Limited::new(body, len_max).collect().await.map_err(|error| {
                    if error.is::<LengthLimitError>() {
                        BucketError::Refused("the response is longer than what was asked for".to_owned())
                    } else {
                        connection_failed(error)
                    }
                })?;
                Ok(Response::from_parts(head, body.to_bytes()))
            });
            match select(response, &mut *connection).await {
                Either::Left((response, _)) => response?,
                // The connection has ended, but has passed on all that it had read.
                Either::Right((_, response)) => response.await?,
            }
        };
        let mut idle = self.idle.lock();
        if !link.connection.is_terminated() && response.status().is_success() && idle.len() < IDLE_CONNECTIONS_MAX {
            idle.push((link, self.env.clock.monotonic_ms()));
        }
        Ok(response)
    }
}

/// A connection to `address` through the proxy.
async fn tunnel(env: &Env, proxy: &str, address: &str) -> Result<Box<dyn Stream>, BucketError> {
    let failed = |error| proxy_failed(proxy, error);
    let mut stream = env.connect_plain(proxy).await.map_err(failed)?;
    let request = format!("CONNECT {address} HTTP/1.1\r\nHost: {address}\r\n\r\n");
    let mut unsent = request.as_bytes();
    while !unsent.is_empty() {
        match poll_fn(|cx| stream.poll_write(cx, unsent)).await.map_err(failed)? {
            0 => return Err(failed(io::ErrorKind::WriteZero.into())),
            written => unsent = &unsent[written..],
        }
    }
    // Read byte by byte, since the bytes after the proxy's response belong to the server.
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        let read = poll_fn(|cx| stream.poll_read(cx, &mut byte)).await.map_err(failed)?;
        if read == 0 || head.len() == PROXY_HEAD_BYTES_MAX {
            return Err(failed(io::Error::other("it sent no response")));
        }
        head.extend(byte);
    }
    match String::from_utf8_lossy(&head).split(' ').nth(1).and_then(|status| status.parse::<u16>().ok()) {
        Some(200..300) => Ok(stream),
        Some(status @ 500..) => Err(failed(io::Error::other(format!("it responded with {status}")))),
        Some(status) => Err(BucketError::Refused(format!("the proxy {proxy} refused {address} with {status}"))),
        None => Err(BucketError::Refused(format!("{proxy} is not an HTTP proxy; check tieredStoreProxy"))),
    }
}

fn proxy_failed(proxy: &str, error: io::Error) -> BucketError {
    BucketError::Unavailable(format!("cannot use the proxy {proxy}: {error}"))
}

fn connection_failed(error: impl std::fmt::Display) -> BucketError {
    BucketError::Unavailable(format!("the connection failed: {error}"))
}
