//! A gRPC consumer behind a proxy that opens a connection for each call, and takes the members in turn.

use std::cell::Cell;
use std::time::Duration;

use metaq::client::grpc::Channel;
use metaq::proto::grpc::{
    code, frame, AckMessageEntry, AckMessageRequest, ChangeInvisibleDurationRequest, Message, MessageQueue,
    ReceiveMessageRequest, Resource, Rpc, StatusResponse, Time,
};

use super::caller::{GROUP, TOPIC};
use super::sticky::GRPC_PORT;
use crate::stage::Stage;
use crate::world::NodeId;

const LIMIT: Duration = Duration::from_secs(4);
const POLL_MS: i64 = 1_000;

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
        let Some(channel) = self.connect(member).await else { return false };
        let first = channel.raw(T::METHOD.name(), frame::encode(request), LIMIT).await.unwrap_or_default().pop();
        first
            .and_then(|bytes| frame::decode::<StatusResponse>(bytes).ok()?.status)
            .is_some_and(|it| it.code == code::OK)
    }

    /// A push consumer's receive. It is empty after an error too.
    pub async fn receive(&self, member: NodeId, attempt_id: Option<u64>) -> Vec<Message> {
        let request = ReceiveMessageRequest {
            group: Resource::named(GROUP),
            message_queue: Some(MessageQueue { topic: Resource::named(TOPIC), id: -1, ..MessageQueue::default() }),
            batch_size: 32,
            auto_renew: true,
            long_polling_timeout: Some(Time::of_ms(POLL_MS)),
            attempt_id: attempt_id.map(|id| id.to_string()),
            ..ReceiveMessageRequest::default()
        };
        let Some(channel) = self.connect(member).await else { return Vec::new() };
        channel.receive(&request, LIMIT).await.map(|(_, messages)| messages).unwrap_or_default()
    }

    async fn connect(&self, member: NodeId) -> Option<Channel> {
        let world = &self.stage.world;
        let address = format!("{}:{GRPC_PORT}", world.ip(member));
        Channel::connect(&world.env(self.stage.clients.admin), &address, self.name).await.ok()
    }
}

fn handle(message: &Message) -> String {
    message.system_properties.iter().map(|system| system.receipt_handle()).collect()
}

pub fn ack(message: &Message) -> AckMessageRequest {
    let entries = vec![AckMessageEntry { receipt_handle: handle(message), ..AckMessageEntry::default() }];
    AckMessageRequest { group: Resource::named(GROUP), topic: Resource::named(TOPIC), entries }
}

/// How a push consumer reports a failure.
pub fn change(message: &Message, hidden: Duration) -> ChangeInvisibleDurationRequest {
    ChangeInvisibleDurationRequest {
        group: Resource::named(GROUP),
        topic: Resource::named(TOPIC),
        receipt_handle: handle(message),
        invisible_duration: Some(Time::of_ms(hidden.as_millis() as i64)),
        ..ChangeInvisibleDurationRequest::default()
    }
}
