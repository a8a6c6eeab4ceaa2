//! The clients of the stories that go step by step. Each stays with one NameServer or endpoint until that connection fails.

use std::time::Duration;

use metaq::proto::body::TopicRouteData;
use metaq::proto::grpc::code;
use metaq::proto::remoting::response;

use super::caller::{TOPIC, send};
use crate::client::{Routes, sdk};
use crate::kit::calls;
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::world::{NodeId, World};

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
        let world = stage.world.clone();
        let mut nameservers = stage.nameservers();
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
pub struct Sdk(pub sdk::Sdk);

impl Sdk {
    /// It takes the ports of these members in turn.
    pub fn new(stage: &Stage, name: &str, members: &[NodeId]) -> Sdk {
        Sdk(sdk::Sdk::new(&stage.world, stage.clients.admin, name, members))
    }

    /// Whether the message was acknowledged.
    pub async fn send(&mut self, message: u64, limit: Duration) -> bool {
        let request = calls::send([calls::message(TOPIC, message, |_| {})]);
        let response = self.0.with_channel(async |channel| channel.call(&request, limit).await).await;
        response.ok().and_then(|response| response.status).is_some_and(|status| status.code == code::OK)
    }

    /// The bodies that one receive brings; `None` after an error.
    pub async fn receive(&mut self, wait: Duration) -> Option<Vec<Vec<u8>>> {
        let request = calls::receive(&self.0.name, TOPIC, &broker_name(0), Some(600_000), wait.as_millis() as u64);
        Some(self.0.receive(&request).await?.into_iter().map(|message| message.body.to_vec()).collect())
    }
}
