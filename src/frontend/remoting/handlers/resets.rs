//! Handlers that reset or clone a consumer group's offsets, skip a message, or ask the group's members for their offsets.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::oneshot;

use super::{Call, Refused, json};
use crate::actors::address::Stopping;
use crate::actors::state::Node;
use crate::broker::{BrokerError, QueueKey};
use crate::env::{Millis, spawn};
use crate::frontend::Backend;
use crate::maps::CollectMap;
use crate::net::ConnectionHandle;
use crate::ops::admin::skip::{Skip, Skipped};
use crate::ops::resets::{self, CloneGroup, QueueOffsets, Reset, Target};
use crate::proto::body::{
    GetConsumerStatusBody, MessageQueue, ResetOffsetBody, ResetOffsetBodyForC, from_slice, to_vec,
};
use crate::proto::remoting::requests::{
    CloneGroupOffset, GetConsumerStatus, ResetConsumerClientOffset, ResetOffset, SkipMessage, SkipMessageResponse,
};
use crate::proto::remoting::{Command, Language, Response, request, response};

/// How long a member may take to report its offsets.
const STATUS_LIMIT: Duration = Duration::from_secs(5);
/// A member that has not pulled within this time after a skip is assumed to have a full cache.
const NEXT_PULL_LIMIT: Duration = Duration::from_secs(1);

/// INVOKE_BROKER_TO_RESET_OFFSET (222): resets a consumer group's offsets in a topic.
pub async fn reset(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ResetOffset::decode(&ext)?;
    let request = Reset {
        group: &header.group,
        topic: &header.topic,
        queue_id: Some(header.queue_id).filter(|queue_id| *queue_id >= 0),
        target: match (header.offset, header.timestamp) {
            (Some(offset), _) if offset != -1 => Target::Offset(offset),
            (_, ..0) => Target::Latest,
            (_, time) => Target::Time(Millis(time)),
        },
    };
    let Backend { node, log, tables, long_polls, .. } = &*call.backend;
    if node.settings().config.use_server_side_reset_offset {
        Box::pin(call.backend.starts().before_reset(&call.lane, request.group, request.topic)).await?;
        let targets = resets::reset(node, log, tables, long_polls, &call.lane, &request).await?;
        return Ok(json(&body(node, request.topic, &targets)));
    }
    let targets = resets::member_targets(node, log, tables, &call.lane, &request, header.is_force).await?;
    let body = body(node, request.topic, &targets);
    notify_members(&call.backend, &header, &body)?;
    Ok(json(&body))
}

/// CLONE_GROUP_OFFSET (314): copies one consumer group's offsets to another.
pub async fn clone_offsets(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = CloneGroupOffset::decode(&ext)?;
    let source = &*header.src_group;
    let destination = &*header.dest_group;
    let request = CloneGroup { source, destination, topic: header.topic.as_deref(), offline: header.offline };
    let Backend { node, log, tables, long_polls, .. } = &*call.backend;
    resets::clone_group(node, log, tables, long_polls, request).await?;
    Ok(Response::success())
}

/// SKIP_MESSAGE (70050): moves a consumer group past one message.
pub async fn skip(call: &Call) -> Result<Response, Refused> {
    let SkipMessage { group, topic, queue_id, offset, position } = SkipMessage::decode(&call.ext()?)?;
    let request = Skip { group: group.into(), queue: QueueKey::new(&*topic, queue_id), offset, position };
    let backend = Arc::clone(&call.backend);
    let lane = call.lane.unmetered();
    let (done, outcome) = oneshot::channel();
    // A task of its own finishes the work even if the caller goes away.
    spawn(async move {
        let skipped = request.run(backend.pop_context(), &lane).await;
        let _ = done.send(skipped.as_ref().map(|it| !matches!(it, Skipped::AlreadyPast)).map_err(Clone::clone));
        if let Ok(Skipped::ByReset { owner: Some(owner) }) = skipped {
            notify_unless_it_pulls(&backend, &request, &owner).await;
        }
    });
    let is_skipped = outcome.await.map_err(|_| Stopping)??;
    Ok(Response::success().with_ext(&SkipMessageResponse { is_skipped: Some(is_skipped) }))
}

/// Sends the reset to the queue's owner, unless it pulls soon.
///
/// A push consumer learns of a reset from its next pull, but stops pulling a queue once its cache is full behind a
/// stuck message. The reset is not sent at once, because Java's client then suspends all of its queues for 10 s.
async fn notify_unless_it_pulls(backend: &Backend, Skip { group, queue, .. }: &Skip, owner: &str) {
    backend.node.env.clock.sleep(NEXT_PULL_LIMIT).await;
    let target = backend.tables.offsets().untold_reset(group, (&queue.topic, queue.queue_id));
    let Some(target) = target else { return };
    if backend.tables.is_master() {
        let body = body(&backend.node, &queue.topic, &[(queue.queue_id, target)].into());
        send_reset(members(backend, group, Some(owner)), (group, &queue.topic), backend.node.wall().0, &body);
    }
}

/// Sends the new offsets to the group's members, as brokers before 5.2 do.
fn notify_members(backend: &Backend, header: &ResetOffset<'_>, body: &ResetOffsetBody) -> Result<(), BrokerError> {
    let group = &*header.group;
    let name = &*header.topic;
    let members = members(backend, group, None);
    if members.is_empty() {
        let group = group.to_owned();
        let topic = name.to_owned();
        return Err(BrokerError::ResetNotOnline { group, topic, timestamp: header.timestamp });
    }
    send_reset(members, (group, name), header.timestamp, body);
    Ok(())
}

fn send_reset(members: Vec<Member>, (group, topic): (&str, &str), timestamp: i64, body: &ResetOffsetBody) {
    let command =
        Command::request(request::RESET_CONSUMER_CLIENT_OFFSET).oneway().with_ext(&ResetConsumerClientOffset {
            topic: topic.into(),
            group: group.into(),
            timestamp,
            // The C++ client parses only a number as true. The flag is not needed, since the body has the offsets.
            is_force: false,
            queue_id: -1,
        });
    for member in members {
        let body = match member.language {
            Language::Cpp => to_vec(&ResetOffsetBodyForC::from(body)),
            _ => to_vec(body),
        };
        if let Err(error) = member.handle.send_one_way(command.clone().with_body(body)) {
            tracing::warn!(group, client = &*member.client, %error, "cannot send the offset reset to a consumer");
        }
    }
}

fn body(node: &Node, topic: &str, targets: &QueueOffsets) -> ResetOffsetBody {
    let settings = node.settings();
    let queue = |queue_id: i32| MessageQueue {
        broker_name: settings.config.broker_name.clone(),
        queue_id,
        topic: topic.to_owned(),
    };
    ResetOffsetBody { offset_table: targets.iter().map(|(queue_id, offset)| (queue(*queue_id), *offset)).collect_map() }
}

struct Member {
    client: Arc<str>,
    language: Language,
    handle: ConnectionHandle,
}

/// The members of a group that can be reached, or the one of that client id.
fn members(backend: &Backend, group: &str, client: Option<&str>) -> Vec<Member> {
    let clients = backend.tables.clients();
    let Some(info) = clients.consumers.info(group) else { return Vec::new() };
    let connections = backend.connections();
    let selected = info.members.iter().filter(|member| client.is_none_or(|client| *member.client == *client));
    selected
        .filter_map(|member| {
            let handle = connections.get(&member.connection.id)?.clone();
            Some(Member { client: Arc::clone(&member.client), language: member.connection.language, handle })
        })
        .collect()
}

/// INVOKE_BROKER_TO_GET_CONSUMER_STATUS (223): collects the members' current offsets with request 221. A member that
/// does not respond is left out.
pub async fn consumer_status(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumerStatus::decode(&ext)?;
    let backend = &call.backend;
    let members = members(backend, &header.group, header.client_addr.as_deref());
    if members.is_empty() {
        return Err(BrokerError::ConsumerNotOnline { group: header.group.into_owned() }.into());
    }
    let command = Command::request(request::GET_CONSUMER_STATUS_FROM_CLIENT)
        .with_ext(&GetConsumerStatus { client_addr: None, ..header });
    let asked =
        members.iter().map(|member| member.handle.call(&*backend.node.env.clock, command.clone(), STATUS_LIMIT));
    let mut status = GetConsumerStatusBody::default();
    for (member, answer) in members.iter().zip(join_all(asked).await) {
        match answer {
            Ok(answer) if answer.code == response::SUCCESS => match from_slice::<GetConsumerStatusBody>(&answer.body) {
                Ok(reported) => {
                    drop(status.consumer_table.insert(member.client.to_string(), reported.message_queue_table))
                }
                Err(error) => tracing::warn!(client = &*member.client, %error, "cannot parse a consumer's offsets"),
            },
            Ok(answer) => {
                tracing::warn!(client = &*member.client, answer.code, "a consumer did not report its offsets")
            }
            Err(error) => tracing::warn!(client = &*member.client, %error, "a consumer did not report its offsets"),
        }
    }
    Ok(json(&status))
}
