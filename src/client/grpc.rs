//! A minimal client of the gRPC port, for tests, the simulator and `metaq bench`. It makes single calls and nothing else.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select;
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::HeaderMap;
use tokio::sync::oneshot;

use super::ClientOptions;
use crate::env::{Clock, Credentials, Env, spawn};
use crate::net::Http2Io;
use crate::net::tls::Connector;
use crate::proto::grpc::frame::{self, Frames};
use crate::proto::grpc::{
    Bytes, Message, Method, PATH_PREFIX, ReceiveMessageRequest, Rpc, Status, TelemetryCommand, headers,
};

const CONNECT_LIMIT: Duration = Duration::from_secs(10);
const WINDOW_BYTES: u32 = 4 << 20;
/// The timestamp that requests are signed with. It can be fixed, because brokers do not check its age.
const DATE_TIME: &str = "20260101T000000Z";

/// Why a call has no response. A refusal in a response's `Status` is no such error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum GrpcError {
    /// The connection or the call broke, or the response cannot be read.
    #[error("{0}")]
    Broken(String),
    /// The call timed out, and was cancelled.
    #[error("the call timed out")]
    TimedOut,
    /// The call ended with this `grpc-status` and `grpc-message`.
    #[error("grpc-status {0}: {1}")]
    Failed(u16, String),
}

fn broken(error: impl std::fmt::Display) -> GrpcError {
    GrpcError::Broken(error.to_string())
}

/// One connection, used under one client id. Clones share the connection, which closes with the last of them.
#[derive(Clone)]
pub struct Channel {
    clock: Arc<dyn Clock>,
    requests: SendRequest<Bytes>,
    client_id: String,
    authorization: Option<String>,
    _open: Arc<oneshot::Sender<()>>,
}

impl Channel {
    /// Connects to `host:port` in plain text, without credentials.
    #[cfg(feature = "internals")]
    pub async fn connect(env: &Env, address: &str, client_id: &str) -> Result<Channel, GrpcError> {
        Channel::connect_with(env, address, client_id, ClientOptions::default()).await
    }

    /// Connects with the TLS settings and credentials of `options`.
    pub async fn connect_with(
        env: &Env,
        address: &str,
        client_id: &str,
        options: ClientOptions,
    ) -> Result<Channel, GrpcError> {
        let tls = options.tls.map(|tls| Connector::follow(env, tls)).transpose().map_err(broken)?;
        let handshake = async {
            let mut stream = env.connect_plain(address).await.map_err(broken)?;
            if let Some(tls) = tls {
                stream = tls.get().connect(stream, address).await.map_err(broken)?;
            }
            let mut builder = h2::client::Builder::new();
            builder.initial_window_size(WINDOW_BYTES).initial_connection_window_size(WINDOW_BYTES);
            builder.handshake(Http2Io::of_client(stream)).await.map_err(broken)
        };
        let (requests, connection) = env.clock.timeout(CONNECT_LIMIT, handshake).await.ok_or(GrpcError::TimedOut)??;
        let (open, closed) = oneshot::channel();
        spawn(async move { drop(select(closed, Box::pin(connection)).await) });
        let clock = Arc::clone(&env.clock);
        let client_id = client_id.to_owned();
        let channel = Channel { clock, requests, client_id, authorization: None, _open: Arc::new(open) };
        Ok(channel.signed_by(options.credentials.as_ref()))
    }

    /// The same connection under another client id.
    #[cfg(feature = "internals")]
    pub fn named(&self, client_id: &str) -> Channel {
        Channel { client_id: client_id.to_owned(), ..self.clone() }
    }

    /// The same connection with other credentials, or none.
    pub fn signed_by(&self, credentials: Option<&Credentials>) -> Channel {
        Channel { authorization: credentials.map(|it| headers::authorization(it, DATE_TIME)), ..self.clone() }
    }

    /// Makes a call that has one response. `limit` is also its `grpc-timeout`. Dropping the future cancels the call.
    pub async fn call<T: Rpc>(&self, request: &T, limit: Duration) -> Result<T::Response, GrpcError> {
        self.responses(request, limit).await?.pop().ok_or_else(|| broken("the response has no message"))
    }

    /// Calls ReceiveMessage, and returns the response's status and messages.
    pub async fn receive(
        &self,
        request: &ReceiveMessageRequest,
        limit: Duration,
    ) -> Result<(Status, Vec<Message>), GrpcError> {
        let items = self.responses(request, limit).await?;
        let status =
            items.iter().find_map(|item| item.status.clone()).ok_or_else(|| broken("the response has no status"))?;
        Ok((status, items.into_iter().filter_map(|item| item.message).collect()))
    }

    /// Makes a call, and returns all messages of its response stream.
    pub async fn responses<T: Rpc>(&self, request: &T, limit: Duration) -> Result<Vec<T::Response>, GrpcError> {
        let messages = self.raw(T::METHOD.name(), frame::encode(request), limit).await?;
        messages.into_iter().map(|bytes| frame::decode(bytes).map_err(broken)).collect()
    }

    /// Sends `body` as it is to any method. Returns the response's messages without their prefixes.
    pub async fn raw(&self, method: &str, body: Vec<u8>, limit: Duration) -> Result<Vec<Bytes>, GrpcError> {
        let call = async {
            let (mut send, mut incoming) = self.open(method, Some(limit)).await?;
            send.send_data(body.into(), true).map_err(broken)?;
            let mut messages = Vec::new();
            while let Some(message) = incoming.next().await? {
                messages.push(message);
            }
            Ok(messages)
        };
        self.clock.timeout(limit, call).await.ok_or(GrpcError::TimedOut)?
    }

    /// Opens a Telemetry stream.
    pub async fn telemetry(&self) -> Result<Telemetry, GrpcError> {
        let (send, incoming) = self.open(Method::Telemetry.name(), None).await?;
        Ok(Telemetry { clock: Arc::clone(&self.clock), send, incoming })
    }

    async fn open(&self, method: &str, limit: Option<Duration>) -> Result<(SendStream<Bytes>, Incoming), GrpcError> {
        let mut request = http::Request::post(format!("http://metaq{PATH_PREFIX}{method}"))
            .header(http::header::CONTENT_TYPE, headers::CONTENT_TYPE)
            .header(http::header::TE, "trailers")
            .header(headers::CLIENT_ID, &self.client_id)
            .header(headers::LANGUAGE, "RUST");
        if let Some(limit) = limit {
            request = request.header(headers::TIMEOUT, format!("{}m", limit.as_millis().min(99_999_999)));
        }
        if let Some(authorization) = &self.authorization {
            request = request.header(headers::DATE_TIME, DATE_TIME).header(headers::AUTHORIZATION, authorization);
        }
        let mut requests = self.requests.clone().ready().await.map_err(broken)?;
        let (head, send) = requests.send_request(request.body(()).map_err(broken)?, false).map_err(broken)?;
        Ok((send, Incoming { head, body: None, frames: Frames::new(usize::MAX) }))
    }
}

/// An open Telemetry stream. Dropping it ends the stream.
pub struct Telemetry {
    clock: Arc<dyn Clock>,
    send: SendStream<Bytes>,
    incoming: Incoming,
}

impl Telemetry {
    /// Queues a command.
    pub fn send(&mut self, command: &TelemetryCommand) -> Result<(), GrpcError> {
        self.send.send_data(frame::encode(command).into(), false).map_err(broken)
    }

    /// The broker's next command; `None` if it has ended the stream without an error. The stream survives a timeout.
    pub async fn next(&mut self, limit: Duration) -> Result<Option<TelemetryCommand>, GrpcError> {
        let next = self.clock.timeout(limit, self.incoming.next()).await.ok_or(GrpcError::TimedOut)??;
        next.map(frame::decode).transpose().map_err(broken)
    }
}

struct Incoming {
    head: ResponseFuture,
    /// The response body. `None` until the headers have arrived.
    body: Option<RecvStream>,
    frames: Frames,
}

impl Incoming {
    async fn next(&mut self) -> Result<Option<Bytes>, GrpcError> {
        let body = match &mut self.body {
            Some(body) => body,
            none => {
                let (head, body) = (&mut self.head).await.map_err(broken)?.into_parts();
                let body = none.insert(body);
                if head.headers.contains_key(headers::STATUS) {
                    return ended(&head.headers);
                }
                body
            }
        };
        loop {
            if let Some(message) = self.frames.take().map_err(broken)? {
                return Ok(Some(message));
            }
            let Some(bytes) = body.data().await.transpose().map_err(broken)? else {
                return ended(&poll_fn(|cx| body.poll_trailers(cx)).await.map_err(broken)?.unwrap_or_default());
            };
            let _ = body.flow_control().release_capacity(bytes.len());
            self.frames.push(&bytes);
        }
    }
}

fn ended(trailers: &HeaderMap) -> Result<Option<Bytes>, GrpcError> {
    let text = |name| trailers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    match text(headers::STATUS).parse() {
        Ok(0) => Ok(None),
        Ok(status) => Err(GrpcError::Failed(status, text(headers::MESSAGE).to_owned())),
        Err(_) => Err(broken("the response has no grpc-status")),
    }
}
