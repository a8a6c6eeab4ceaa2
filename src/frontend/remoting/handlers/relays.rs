//! Relays GET_CONSUMER_RUNNING_INFO and CONSUME_MESSAGE_DIRECTLY from a tool to a consumer, and the response back.

use std::time::Duration;

use super::{Call, Refused};
use crate::broker::BrokerError;
use crate::net::CallError;
use crate::ops::messages::record_at;
use crate::proto::message::ids;
use crate::proto::remoting::requests::{ConsumeDirectlyContext, ConsumeMessageDirectly, GetConsumerRunningInfo};
use crate::proto::remoting::{Command, Response, request, response, version};

/// How long a client may take to respond.
const LIMIT: Duration = Duration::from_secs(10);

/// GET_CONSUMER_RUNNING_INFO (307): fetches a consumer's running state.
pub async fn running_info(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = GetConsumerRunningInfo::decode(&ext)?;
    let mut command = Command::request(request::GET_CONSUMER_RUNNING_INFO);
    command.ext.clone_from(&call.command.ext);
    relay(call, &header.consumer_group, &header.client_id, command).await
}

/// CONSUME_MESSAGE_DIRECTLY (309): has a consumer process one message. The broker attaches the message's record to the
/// request.
pub async fn consume_directly(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = ConsumeMessageDirectly::decode(&ext)?;
    let backend = &call.backend;
    let mut command = Command::request(request::CONSUME_MESSAGE_DIRECTLY);
    command.ext.clone_from(&call.command.ext);
    if let Some(id) = &header.msg_id {
        let (_, at) = ids::parse_offset_message_id(id)
            .map_err(|error| Refused(Response::error(response::SYSTEM_ERROR, error.to_string())))?;
        let offset = at.0 as i64;
        command.body = record_at(&backend.log, &call.lane, offset, BrokerError::NoRecord { offset }).await?;
    }
    let topic = header.topic.as_deref().and_then(|topic| backend.tables.topic_directory.get(topic));
    let group = backend.tables.group_directory.get(&header.consumer_group);
    command.set_ext(&ConsumeDirectlyContext {
        broker_name: header.msg_id.is_some().then(|| backend.node.settings().config.broker_name.clone().into()),
        topic_sys_flag: topic.map(|topic| topic.config().topic_sys_flag),
        group_sys_flag: group.map(|group| group.config().group_sys_flag),
    });
    relay(call, &header.consumer_group, header.client_id.as_deref().unwrap_or_default(), command).await
}

/// Sends `command` to a consumer, and returns its response unchanged.
async fn relay(call: &Call, group: &str, client: &str, mut command: Command) -> Result<Response, Refused> {
    command.remove_signature();
    command.remove_caller();
    let backend = &call.backend;
    let absent = || BrokerError::ClientNotOnline { group: group.to_owned(), client: client.to_owned() };
    let member = backend.tables.clients().consumers.connection_of(group, client).map(|member| member.connection);
    let member = member.ok_or_else(absent)?;
    if member.version < version::V3_1_8_SNAPSHOT {
        return Err(
            BrokerError::ClientTooOld { client: client.to_owned(), version: version::name(member.version) }.into()
        );
    }
    if let Some(answer) = backend.grpc.relay(member.id, &command) {
        return Ok(Box::pin(answer).await);
    }
    let handle = backend.connections().get(&member.id).cloned().ok_or_else(absent)?;
    match handle.call(&*backend.node.env.clock, command, LIMIT).await {
        Ok(Command { code, remark, ext, body, .. }) => {
            Ok(Response { code, remark, ext: Vec::new(), body }.with_fields_of_peer(&ext))
        }
        Err(CallError::TimedOut) => {
            let timeout_ms = LIMIT.as_millis() as u64;
            Err(BrokerError::ClientTimeout { group: group.to_owned(), client: client.to_owned(), timeout_ms }.into())
        }
        Err(CallError::Closed | CallError::Busy) => Err(absent().into()),
    }
}
