//! Clients that stay with one NameServer or endpoint until that connection fails, as RocketMQ's own do.

use std::time::Duration;

use metaq::client::grpc::{Channel, GrpcError};
use metaq::env::Env;
use metaq::proto::body::TopicRouteData;
use metaq::proto::grpc::{
    code, Broker, Message, MessageQueue, ReceiveMessageRequest, Resource, SendMessageRequest, SystemProperties, Time,
};
use metaq::proto::remoting::response;

use super::caller::{send, TOPIC};
use crate::client::{body_of, Routes};
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::world::{NodeId, World};

pub const GRPC_PORT: u16 = 8081;
/// Java's time-out of a send.
pub const SEND_LIMIT: Duration = Duration::from_secs(3);
/// The longest poll, and its margin.
pub const RECEIVE_LIMIT: Duration = Duration::from_secs(23);
/// In place of Java's 30 s.
pub const POLL_EVERY: Duration = Duration::from_secs(5);

/// A remoting producer. As Java's, it asks for a route at its polls, and at each send while it has none.
pub struct Producer {
    world: World,
    routes: Routes,
    /// The topic, its route, and when that was asked for.
    known: Option<(&'static str, TopicRouteData, Duration)>,
}

impl Producer {
    /// It begins with the NameServer of this index.
    pub fn new(stage: &Stage, first: usize) -> Producer {
        let (world, mut nameservers) = (stage.world.clone(), stage.nameservers());
        nameservers.rotate_left(first);
        Producer { routes: Routes::new(world.env(stage.clients.admin), &nameservers), world, known: None }
    }

    /// Whether the message was acknowledged.
    pub async fn send(&mut self, topic: &'static str, message: u64) -> bool {
        let now = self.world.now();
        if self.known.as_ref().is_none_or(|(known, _, asked)| *known != topic || now >= *asked + POLL_EVERY) {
            self.known = self.routes.route(topic).await.ok().map(|route| (topic, route, now));
        }
        let Some((_, route, _)) = &self.known else { return false };
        let answer = self.routes.ask(route, &broker_name(0), send(topic, message, &[]), SEND_LIMIT).await;
        answer.is_ok_and(|answer| answer.code == response::SUCCESS)
    }
}

/// A gRPC client of [`TOPIC`], with a group of its own.
pub struct Sdk {
    env: Env,
    name: String,
    endpoints: Vec<String>,
    channel: Option<Channel>,
    /// How many connections it has tried.
    pub attempts: usize,
}

impl Sdk {
    /// It takes the ports of these members in turn.
    pub fn new(stage: &Stage, name: &str, members: &[NodeId]) -> Sdk {
        let endpoints = members.iter().map(|node| format!("{}:{GRPC_PORT}", stage.world.ip(*node))).collect();
        Sdk { env: stage.world.env(stage.clients.admin), name: name.to_owned(), endpoints, channel: None, attempts: 0 }
    }

    /// Whether the message was acknowledged.
    pub async fn send(&mut self, message: u64, limit: Duration) -> bool {
        let message = Message {
            topic: Resource::named(TOPIC),
            system_properties: Some(SystemProperties { message_id: format!("M{message}"), ..Default::default() }),
            body: body_of(message, 20).into(),
            ..Message::default()
        };
        let request = SendMessageRequest { messages: vec![message] };
        let response = self.call(async |channel| channel.call(&request, limit).await).await;
        response.and_then(|response| response.status).is_some_and(|status| status.code == code::OK)
    }

    /// The bodies that one receive brings; `None` after an error.
    pub async fn receive(&mut self, wait: Duration) -> Option<Vec<Vec<u8>>> {
        let broker = Some(Broker { name: broker_name(0), ..Broker::default() });
        let request = ReceiveMessageRequest {
            group: Resource::named(&self.name),
            message_queue: Some(MessageQueue { topic: Resource::named(TOPIC), id: -1, broker, ..Default::default() }),
            batch_size: 32,
            invisible_duration: Some(Time::of_ms(600_000)),
            long_polling_timeout: Some(Time::of_ms(wait.as_millis() as i64)),
            ..ReceiveMessageRequest::default()
        };
        let (status, messages) = self.call(async |channel| channel.receive(&request, RECEIVE_LIMIT).await).await?;
        let bodies = messages.into_iter().map(|message| message.body.to_vec()).collect();
        [code::OK, code::MESSAGE_NOT_FOUND].contains(&status.code).then_some(bodies)
    }

    /// Neither a refusal nor a time-out makes it give up its connection.
    async fn call<T>(&mut self, call: impl AsyncFnOnce(&Channel) -> Result<T, GrpcError>) -> Option<T> {
        if self.channel.is_none() {
            let endpoint = &self.endpoints[self.attempts % self.endpoints.len()];
            self.attempts += 1;
            self.channel = Channel::connect(&self.env, endpoint, &self.name).await.ok();
        }
        let outcome = call(self.channel.as_ref()?).await;
        if let Err(GrpcError::Broken(_)) = outcome {
            self.channel = None;
        }
        outcome.ok()
    }
}
