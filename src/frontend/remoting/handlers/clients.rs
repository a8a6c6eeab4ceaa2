//! Handlers for heartbeats, consumer lists and queue locks.

use super::pop::{holder, named_holder};
use super::{Call, Refused, json};
use crate::access::Denied;
use crate::broker::QueueKey;
use crate::broker::admin::statistics::Protocol;
use crate::broker::clients::Connection;
use crate::frontend::Backend;
use crate::frontend::forwarding::client_address;
use crate::frontend::remoting::gate::refuse;
use crate::ops::groups::{self, Locks};
use crate::ops::pop::{self, retries};
use crate::ops::send_back;
use crate::proto::body::small::GetConsumerListByGroupResponseBody;
use crate::proto::body::{
    CheckClientRequestBody, HeartbeatData, LockBatchRequestBody, LockBatchResponseBody, MessageQueue, from_slice,
};
use crate::proto::remoting::Response;
use crate::proto::remoting::requests::{
    CallerAddress, GetConsumerListByGroup, HeartbeatResponse, OfGrpcClient, UnregisterClient,
};

/// HEART_BEAT (34): registers a client with its producer groups, consumer groups and subscriptions.
pub async fn heartbeat(call: &Call) -> Result<Response, Refused> {
    let data: HeartbeatData = from_slice(&call.command.body)?;
    let caller = call.ticket.as_ref().map(|ticket| &ticket.caller);
    let connection = Connection {
        id: call.connection.id(),
        // The same address as the born host of the client's messages, by which a back-check finds the sender.
        peer: client_address(call.peer, caller, CallerAddress::of(&call.command).address.as_deref()),
        language: call.command.language,
        version: call.command.version,
    };
    let Backend { node, tables, peers, remoting, .. } = &*call.backend;
    if let Some(ticket) = &call.ticket {
        // Replies are routed by client id, so one user must not take over the id of another's producer.
        let holder = tables.clients().producers.connection_of(&data.client_id).filter(|other| *other != connection.id);
        if holder.and_then(|other| peers.caller(other)).is_some_and(|other| other.name() != ticket.caller.name()) {
            crate::sometimes!("a client id of another user's producer was refused");
            return Err(Refused(refuse(&node.access, ticket, &Denied::ClientId(data.client_id))));
        }
        remoting.note_heartbeat(connection.id, ticket.clone());
    }
    pop::holder_seen(call.backend.pop_context(), holder(call, &data.client_id));
    let protocol = if OfGrpcClient::of(&call.command).is_set { Protocol::Grpc } else { Protocol::Remoting };
    if call.is_relayed {
        groups::note_relayed(node, tables, peers, connection.id);
    }
    let Some(reply) = groups::heartbeat(call.backend.starts(), peers, (connection, protocol), &data).await? else {
        return Ok(Response::success());
    };
    if matches!(protocol, Protocol::Remoting) {
        Box::pin(call.backend.starts().after_heartbeat(&call.lane, &data)).await;
    }
    for member in &data.consumer_data_set {
        retries::move_to_pullers(call.backend.pop_context(), &call.lane, &member.group_name);
        send_back::take_back_refused(node, &call.backend.log, tables, &call.lane, &member.group_name);
    }
    Ok(Response::success()
        .with_ext(&HeartbeatResponse { is_support_heart_beat_v2: Some(true), is_sub_change: Some(reply.sub_change) }))
}

/// UNREGISTER_CLIENT (35): removes a client from a producer group or consumer group.
pub async fn unregister(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = UnregisterClient::decode(&ext)?;
    let producer = header.producer_group.unwrap_or_default();
    let consumer = header.consumer_group.unwrap_or_default();
    if let Some(holder) = named_holder(call) {
        pop::holder_gone(call.backend.pop_context(), holder);
    }
    groups::unregister(&call.backend.tables, call.connection.id(), &producer, &consumer).await?;
    Ok(Response::success())
}

/// GET_CONSUMER_LIST_BY_GROUP (38): returns the client ids of a consumer group's members.
pub fn consumer_list(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumerListByGroup::decode(&ext)?;
    let members = groups::members(&call.backend.tables, &header.consumer_group)?;
    let consumer_id_list = members.iter().map(|client| client.to_string()).collect();
    Ok(json(&GetConsumerListByGroupResponseBody { consumer_id_list }))
}

/// LOCK_BATCH_MQ (41): locks queues for an orderly consumer, and returns those that it holds.
pub async fn lock_batch(call: &Call) -> Result<Response, Refused> {
    let body: LockBatchRequestBody = from_slice(&call.command.body)?;
    let Backend { node, tables, replication, .. } = &*call.backend;
    let held = groups::lock(node, tables, replication, locks(call, &body)).await?;
    let broker_name = &node.settings().config.broker_name;
    let held = held.into_iter().map(|queue| MessageQueue {
        broker_name: broker_name.clone(),
        queue_id: queue.queue_id,
        topic: queue.topic.to_string(),
    });
    Ok(json(&LockBatchResponseBody { lock_ok_mq_set: held.collect() }))
}

/// UNLOCK_BATCH_MQ (42): releases an orderly consumer's queue locks.
pub fn unlock_batch(call: &Call) -> Result<Response, Refused> {
    groups::unlock(&call.backend.tables, &locks(call, &from_slice(&call.command.body)?));
    Ok(Response::success())
}

fn locks<'a>(call: &Call, body: &'a LockBatchRequestBody) -> Locks<'a> {
    let queues = body.mq_set.iter().map(|queue| QueueKey::new(queue.topic.as_str(), queue.queue_id)).collect();
    Locks { group: &body.consumer_group, client: &body.client_id, connection: call.connection.id(), queues }
}

/// CHECK_CLIENT_CONFIG (46): validates a subscription's filter expression.
pub fn check_config(call: &Call) -> Result<Response, Refused> {
    let body: CheckClientRequestBody = from_slice(&call.command.body)?;
    groups::check_subscription(&call.backend.node, &body.subscription_data)?;
    Ok(Response::success())
}
