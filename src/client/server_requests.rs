//! Serves the requests that brokers send to a client, such as back-checks, rebalance notices and offset resets.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use tokio::sync::Semaphore;

use super::instance::Shared;
use super::members::GroupMember;
use super::message::Received;
use super::producer::HalfMessageId;
use crate::env::{Canary, spawn};
use crate::net::{Answer, ConnectionHandle, Output, Service};
use crate::proto::body::{GetConsumerStatusBody, MessageQueue, ResetOffsetBody, from_slice, to_vec};
use crate::proto::message::properties;
use crate::proto::remoting::requests::{
    CheckTransactionState, ConsumeMessageDirectly, GetConsumerRunningInfo, GetConsumerStatus, NotifyConsumerIdsChanged,
    PushReplyMessage, ResetConsumerClientOffset,
};
use crate::proto::remoting::{Head, RawFrame, Response, encode_response, request, response};

/// Serves the requests of all connections of one client.
pub(super) struct ServerRequests {
    client: Weak<Shared>,
    /// Limits the back-checks that run at once.
    checks: Arc<Semaphore>,
}

/// The most back-checks that run at once. Further ones are refused, and the broker repeats them later.
const CHECKS_MAX: usize = 256;

/// A response that is ready, or a future that yields it.
enum Reply {
    Now(Response),
    Later(crate::env::BoxFuture<'static, Response>),
}

impl ServerRequests {
    pub fn new(client: Weak<Shared>) -> ServerRequests {
        ServerRequests { client, checks: Arc::new(Semaphore::new(CHECKS_MAX)) }
    }

    fn member(&self, group: &str) -> Result<Arc<dyn GroupMember>, Response> {
        let member = self.client.upgrade().and_then(|client| client.consumer(group));
        member.ok_or_else(|| {
            let remark = format!("The Consumer Group <{group}> not exist in this consumer");
            Response::error(response::SYSTEM_ERROR, remark)
        })
    }

    fn reply(&self, head: &Head<'_>, body: &[u8]) -> Result<Reply, Response> {
        match head.code {
            request::NOTIFY_CONSUMER_IDS_CHANGED => {
                let header = NotifyConsumerIdsChanged::decode(&head.ext)?;
                let member = self.member(&header.consumer_group)?;
                if !self.client.upgrade().is_some_and(|client| client.env.canary(Canary::ClientIgnoresNotices)) {
                    member.members_changed();
                }
                Ok(Reply::Now(Response::success()))
            }
            request::RESET_CONSUMER_CLIENT_OFFSET => {
                let header = ResetConsumerClientOffset::decode(&head.ext)?;
                let offsets: ResetOffsetBody = read(body)?;
                self.member(&header.group)?.reset(&header.topic, offsets.offset_table);
                Ok(Reply::Now(Response::success()))
            }
            request::GET_CONSUMER_STATUS_FROM_CLIENT => {
                let header = GetConsumerStatus::decode(&head.ext)?;
                let message_queue_table: BTreeMap<MessageQueue, i64> =
                    self.member(&header.group)?.progress(&header.topic);
                let body = GetConsumerStatusBody { message_queue_table, ..GetConsumerStatusBody::default() };
                Ok(Reply::Now(Response::success().with_body(to_vec(&body))))
            }
            request::GET_CONSUMER_RUNNING_INFO => {
                let header = GetConsumerRunningInfo::decode(&head.ext)?;
                let info = self.member(&header.consumer_group)?.running_info();
                Ok(Reply::Now(Response::success().with_body(info)))
            }
            request::CONSUME_MESSAGE_DIRECTLY => {
                let header = ConsumeMessageDirectly::decode(&head.ext)?;
                let member = self.member(&header.consumer_group)?;
                let broker = header.broker_name.unwrap_or_default();
                let message = one_message(&broker, body)?;
                Ok(Reply::Later(Box::pin(async move {
                    Response::success().with_body(to_vec(&member.consume_directly(message).await))
                })))
            }
            request::PUSH_REPLY_MESSAGE_TO_CLIENT => {
                let reply = Received::of_reply(&PushReplyMessage::decode(&head.ext)?, body);
                if let Some(client) = self.client.upgrade() {
                    client.requests.replied(reply);
                }
                Ok(Reply::Now(Response::success()))
            }
            code => Err(Response::not_supported(code)),
        }
    }
}

fn read<T: serde::de::DeserializeOwned>(body: &[u8]) -> Result<T, Response> {
    from_slice(body).map_err(|error| Response::error(response::SYSTEM_ERROR, error.to_string()))
}

fn one_message(broker: &str, body: &[u8]) -> Result<Received, Response> {
    let illegal = |what: String| Response::error(response::SYSTEM_ERROR, what);
    let mut messages = Received::all_in(broker, body).map_err(|error| illegal(error.to_string()))?;
    messages.pop().ok_or_else(|| illegal("the body is not a message".into()))
}

impl Service for ServerRequests {
    type Connection = ConnectionHandle;

    fn connected(&self, connection: ConnectionHandle, _: SocketAddr) -> ConnectionHandle {
        connection
    }

    fn request(
        &self,
        connection: &mut ConnectionHandle,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        if head.code == request::CHECK_TRANSACTION_STATE {
            if let Err(error) = self.check(connection, head, frame.body) {
                // Log the failure and respond with an error, so that a lost back-check does not go unnoticed.
                tracing::warn!(%error, "cannot handle a transaction back-check");
                return self.write(head, frame, output, Reply::Now(Response::error(response::SYSTEM_ERROR, error)));
            }
            return self.write(head, frame, output, Reply::Now(Response::success()));
        }
        let reply = self.reply(head, frame.body).unwrap_or_else(Reply::Now);
        self.write(head, frame, output, reply)
    }

    fn submit(&self, _: &mut ConnectionHandle, _: &mut Output) {}

    fn disconnected(&self, _: ConnectionHandle) {}
}

impl ServerRequests {
    /// Handles a back-check: runs the checker of the message's producer group in a task, which sends the outcome on the
    /// same connection.
    fn check(&self, connection: &ConnectionHandle, head: &Head<'_>, body: &[u8]) -> Result<(), String> {
        let header = CheckTransactionState::decode(&head.ext).map_err(|error| error.to_string())?;
        let broker = header.broker_name.unwrap_or_default();
        let message = one_message(&broker, body).map_err(|error| error.remark.unwrap_or_default())?;
        let group = message.property(properties::PRODUCER_GROUP).ok_or("the message has no producer group")?.to_owned();
        let client = self.client.upgrade().ok_or("the client is closed")?;
        let checker = client.checker(&group);
        let checker = checker.ok_or_else(|| format!("this client has no transactional producer of group `{group}`"))?;
        let permit = Arc::clone(&self.checks).try_acquire_owned();
        let permit = permit.map_err(|_| format!("{CHECKS_MAX} back-checks are already pending"))?;
        let offset = header.tran_state_table_offset;
        let position = header.commit_log_offset;
        let connection = connection.clone();
        spawn(async move {
            let topic = message.topic.clone();
            let id = message.message_id();
            let decision = checker(message).await;
            let half_id = HalfMessageId { topic: Some(&topic), group: &group, id: &id, offset, position };
            // If this request is lost, the broker repeats the back-check.
            let _ = connection.send_one_way(half_id.end(decision, true).oneway());
            drop(permit);
        });
        Ok(())
    }

    fn write(&self, head: &Head<'_>, frame: &RawFrame<'_>, output: &mut Output, reply: Reply) -> Result<(), String> {
        if head.is_oneway() {
            return Ok(());
        }
        let serialization = frame.serialization;
        let opaque = head.opaque;
        match reply {
            Reply::Now(response) => encode_response(&mut output.bytes, serialization, opaque, &response),
            Reply::Later(response) => output.later(Box::pin(async move {
                let response = response.await;
                let write = move |out: &mut Vec<u8>| encode_response(out, serialization, opaque, &response);
                Some(Box::new(write) as Answer)
            })),
        }
        Ok(())
    }
}
