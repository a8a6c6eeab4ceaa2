//! A gRPC client with the habits of the official SDKs: it stays with one endpoint until that connection fails. Behind a
//! proxy, each of its calls takes a new connection to the next endpoint.

use std::pin::pin;
use std::time::Duration;

use futures::future::{select, Either};
use metaq::client::grpc::{Channel, GrpcError};
use metaq::env::{Credentials, Env};
use metaq::proto::grpc::{code, frame, Message, ReceiveMessageRequest, Rpc, StatusResponse, Time};

use super::routes::CALL_LIMIT;
use crate::cluster::GRPC_PORT;
use crate::security;
use crate::world::{NodeId, World};

/// Java's SDK ends a connection that responds to no ping for this long.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(30);
/// nginx leaves out an endpoint for this long after a failure.
const AVOIDED_FOR: Duration = Duration::from_secs(10);

pub(crate) struct Sdk {
    /// Its client id.
    pub name: String,
    pub user: Option<Credentials>,
    pub is_proxied: bool,
    /// How many connections it has tried.
    pub attempts: usize,
    world: World,
    env: Env,
    /// Each with the time until which the proxy avoids it. The first is the next one.
    endpoints: Vec<(String, Duration)>,
    /// With the time of the last response.
    channel: Option<(Channel, Duration)>,
}

impl Sdk {
    /// It runs on `node` as the administrator, and takes the ports of these `members` in turn.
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

    /// The code of the response. A refusal of the signature counts as UNAUTHORIZED in either of its forms.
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

    /// `None` after an error.
    pub async fn receive(&mut self, request: &ReceiveMessageRequest) -> Option<Vec<Message>> {
        let limit =
            CALL_LIMIT + Duration::from_millis(request.long_polling_timeout.as_ref().map_or(0, Time::ms) as u64);
        let (status, messages) = self.with_channel(async |channel| channel.receive(request, limit).await).await.ok()?;
        [code::OK, code::MESSAGE_NOT_FOUND].contains(&status.code).then_some(messages)
    }

    /// Neither a refusal nor one time-out makes it give up its connection.
    pub async fn with_channel<T>(
        &mut self,
        call: impl AsyncFnOnce(&Channel) -> Result<T, GrpcError>,
    ) -> Result<T, GrpcError> {
        let (channel, heard) = match self.channel.take() {
            Some(open) => open,
            None => (self.connect().await.inspect_err(|_| self.avoid())?, self.world.now()),
        };
        let outcome = call(&channel.named(&self.name).signed_by(self.user.as_ref())).await;
        match outcome {
            Err(GrpcError::TimedOut) if !self.is_proxied && self.world.now() < heard + KEEP_ALIVE => {
                self.channel = Some((channel, heard));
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
        match select(connect, self.world.sleep(CALL_LIMIT)).await {
            Either::Left((connected, _)) => connected,
            Either::Right(_) => Err(GrpcError::TimedOut),
        }
    }

    /// The last endpoint has failed.
    fn avoid(&mut self) {
        if let Some((_, until)) = self.endpoints.last_mut().filter(|_| self.is_proxied) {
            *until = self.world.now() + AVOIDED_FOR;
        }
    }
}
