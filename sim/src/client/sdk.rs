//! A gRPC client that behaves like the official SDKs: it stays with one endpoint until that connection fails. Behind a
//! proxy, each of its calls takes a new connection to the next endpoint.

use std::pin::pin;
use std::time::Duration;

use metaq::client::grpc::{Channel, GrpcError};
use metaq::env::{Credentials, Env};
use metaq::proto::grpc::{Message, ReceiveMessageRequest, Rpc, StatusResponse, Time, code, frame};

use super::routes::CALL_LIMIT;
use crate::security;
use crate::well_known::GRPC_PORT;
use crate::world::{NodeId, World};

/// The keep-alive timeout of the Java SDK, which closes a connection whose pings get no response for this long.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(30);
/// How long the simulated proxy sends no calls to an endpoint that has failed, as nginx does.
const AVOIDED_FOR: Duration = Duration::from_secs(10);

pub(crate) struct Sdk {
    /// The client id.
    pub name: String,
    pub user: Option<Credentials>,
    pub is_proxied: bool,
    /// The number of connection attempts so far.
    pub attempts: usize,
    world: World,
    env: Env,
    /// The endpoints' addresses in the order in which they are tried, each with the time until which the proxy avoids
    /// it.
    endpoints: Vec<(String, Duration)>,
    /// The open connection, with the time of its last response.
    channel: Option<(Channel, Duration)>,
}

impl Sdk {
    /// A client on `node` that signs as the administrator, and tries the gRPC ports of `members` in turn.
    pub fn new(world: &World, node: NodeId, name: &str, members: &[NodeId]) -> Sdk {
        let endpoint = |member: &NodeId| (format!("{}:{GRPC_PORT}", world.ip(*member)), Duration::ZERO);
        Sdk {
            name: name.to_owned(),
            user: security::credentials("admin"),
            is_proxied: false,
            attempts: 0,
            world: world.clone(),
            env: world.env(node),
            endpoints: members.iter().map(endpoint).collect(),
            channel: None,
        }
    }

    /// The response, if one comes.
    pub async fn call<T: Rpc>(&mut self, request: &T) -> Option<T::Response> {
        self.with_channel(async |channel| channel.call(request, CALL_LIMIT).await).await.ok()
    }

    /// Sends a request and returns the response's status code. A rejected signature gives UNAUTHORIZED, whether it
    /// comes as a status or as a transport error.
    pub async fn code<T: Rpc>(&mut self, request: &T) -> Option<i32> {
        let call = async |channel: &Channel| channel.raw(T::METHOD.name(), frame::encode(request), CALL_LIMIT).await;
        match self.with_channel(call).await {
            Ok(items) => {
                items.into_iter().find_map(|item| Some(frame::decode::<StatusResponse>(item).ok()?.status?.code))
            }
            Err(GrpcError::Failed(code::transport::UNAUTHENTICATED, _)) => Some(code::UNAUTHORIZED),
            Err(_) => None,
        }
    }

    pub async fn is_ok<T: Rpc>(&mut self, request: &T) -> bool {
        self.code(request).await == Some(code::OK)
    }

    /// Receives messages; `None` after an error.
    pub async fn receive(&mut self, request: &ReceiveMessageRequest) -> Option<Vec<Message>> {
        let limit =
            CALL_LIMIT + Duration::from_millis(request.long_polling_timeout.as_ref().map_or(0, Time::ms) as u64);
        let (status, messages) = self.with_channel(async |channel| channel.receive(request, limit).await).await.ok()?;
        [code::OK, code::MESSAGE_NOT_FOUND].contains(&status.code).then_some(messages)
    }

    /// Runs `call` on the connection, and connects first if needed. Without a proxy, the connection stays open after an
    /// error response or a single timeout.
    pub async fn with_channel<T>(
        &mut self,
        call: impl AsyncFnOnce(&Channel) -> Result<T, GrpcError>,
    ) -> Result<T, GrpcError> {
        let (channel, last_response) = match self.channel.take() {
            Some(open) => open,
            None => (self.connect().await.inspect_err(|_| self.avoid())?, self.world.now()),
        };
        let outcome = call(&channel.named(&self.name).signed_by(self.user.as_ref())).await;
        match outcome {
            Err(GrpcError::TimedOut) if !self.is_proxied && self.world.now() < last_response + KEEP_ALIVE => {
                self.channel = Some((channel, last_response));
            }
            Err(GrpcError::Broken(_) | GrpcError::TimedOut) => self.avoid(),
            _ => self.channel = (!self.is_proxied).then(|| (channel, self.world.now())),
        }
        outcome
    }

    async fn connect(&mut self) -> Result<Channel, GrpcError> {
        let next = self.endpoints.iter().position(|(_, until)| *until <= self.world.now()).unwrap_or(0);
        let address = self.endpoints[next].0.clone();
        self.endpoints.rotate_left(next + 1);
        self.attempts += 1;
        let connect = pin!(Channel::connect_with(&self.env, &address, &self.name, security::client_options()));
        self.world.timeout(CALL_LIMIT, connect).await.unwrap_or(Err(GrpcError::TimedOut))
    }

    /// Makes the proxy avoid the endpoint that was used last, because it has failed.
    fn avoid(&mut self) {
        if let Some((_, until)) = self.endpoints.last_mut().filter(|_| self.is_proxied) {
            *until = self.world.now() + AVOIDED_FOR;
        }
    }
}
