//! A gRPC consumer behind a proxy that opens a connection for each call, and takes the members in turn.

use std::cell::Cell;
use std::time::Duration;

use metaq::proto::grpc::{AckMessageRequest, ChangeInvisibleDurationRequest, Message, Rpc};

use super::caller::{GROUP, TOPIC};
use crate::client::sdk::Sdk;
use crate::kit::calls;
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::world::NodeId;

const POLL_MS: u64 = 1_000;

pub struct Proxied<'a> {
    stage: &'a Stage,
    name: &'static str,
    calls: Cell<usize>,
}

impl<'a> Proxied<'a> {
    pub fn new(stage: &'a Stage, name: &'static str) -> Proxied<'a> {
        Proxied { stage, name, calls: Cell::new(stage.world.random(name).below(3) as usize) }
    }

    /// The member whose turn it is.
    pub fn next(&self) -> NodeId {
        let members = &self.stage.members[0];
        members[self.calls.replace(self.calls.get() + 1) % members.len()]
    }

    /// Whether the call got OK.
    pub async fn call<T: Rpc>(&self, member: NodeId, request: &T) -> bool {
        self.connect(member).is_ok(request).await
    }

    /// A push consumer's receive. It is empty after an error too.
    pub async fn receive(&self, member: NodeId, attempt_id: Option<u64>) -> Vec<Message> {
        let mut request = calls::receive(GROUP, TOPIC, &broker_name(0), None, POLL_MS);
        request.attempt_id = attempt_id.map(|id| id.to_string());
        self.connect(member).receive(&request).await.unwrap_or_default()
    }

    fn connect(&self, member: NodeId) -> Sdk {
        Sdk::new(&self.stage.world, self.stage.clients.admin, self.name, &[member])
    }
}

pub fn ack(message: &Message) -> AckMessageRequest {
    calls::ack(GROUP, TOPIC, [calls::handle_of(message)])
}

/// How a push consumer reports a failure.
pub fn change(message: &Message, backoff: Duration) -> ChangeInvisibleDurationRequest {
    calls::change(GROUP, TOPIC, calls::handle_of(message), backoff.as_millis() as u64)
}
