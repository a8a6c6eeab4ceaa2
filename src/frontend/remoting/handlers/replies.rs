//! Request-reply messaging: pushes a reply to the requesting client, and stores it.

use std::borrow::Cow;
use std::time::Duration;

use futures::future::{OptionFuture, join};

use super::{Call, Refused};
use crate::access::Caller;
use crate::actors::state::{Settings, store_failure};
use crate::broker::admin::losses::Loss;
use crate::broker::topics::FirstSend;
use crate::broker::{BrokerError, Effect};
use crate::env::{Canary, Millis, Point};
use crate::frontend::Backend;
use crate::frontend::forwarding::client_address;
use crate::frontend::remoting::responses::send_refusal;
use crate::frontend::remoting::send::message;
use crate::net::CallError;
use crate::ops::send::tags_code;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::{NewRecord, encode_record, ids};
use crate::proto::remoting::requests::{CallerAddress, PassedOn, PushReplyMessage, SendHeader, SendResponse};
use crate::proto::remoting::{Command, Response, request, response};
use crate::store::AppendBatch;

/// How long the requesting client may take to confirm a reply.
const PUSH_LIMIT: Duration = Duration::from_secs(10);

/// Why a reply has not reached its requester.
#[derive(Debug, thiserror::Error)]
enum Undelivered {
    #[error("reply message properties[{}] is null", properties::REPLY_TO_CLIENT)]
    NoRequester,
    #[error("push reply message fail, channel of <{client}> not found.")]
    NotConnected { client: String },
    #[error("push reply message to <{client}> fail: {why}")]
    NotTaken { client: String, why: String },
}

impl From<Undelivered> for Response {
    fn from(undelivered: Undelivered) -> Response {
        Response::error(response::SYSTEM_ERROR, undelivered.to_string())
    }
}

/// SEND_REPLY_MESSAGE (324) and its V2 (325): delivers a reply. If the requester is connected to no replica group, the
/// reply is still stored, and its sender gets an error.
pub async fn reply(call: &Call) -> Result<Response, Refused> {
    let ext = call.ext()?;
    let header = SendHeader::decode(call.command.code, &ext)?;
    let text = header.properties.str();
    let backend = &call.backend;
    let settings = backend.node.settings();
    if PassedOn::of(&call.command).is_set {
        // The broker that has passed the reply on also stores and counts it.
        settings.send.check_body(&call.command.body)?;
        return Ok(push(call, &header, &text).await.map_or_else(Response::from, |()| Response::success()));
    }
    let mut effects = Vec::new();
    let encoded = encode(call, &settings, &header, &text, &mut effects);
    backend.tables.apply(effects).await?;
    let (batch, queue_id) = encoded.map_err(|error| Refused(send_refusal(&settings.send, &error)))?;

    let storing = OptionFuture::from(
        settings.config.store_reply_message_enable.then(|| backend.log.append_one(Point::Reply, batch)),
    );
    let (pushed, stored) = join(Box::pin(deliver(call, &header, &text)), storing).await;
    let mut answer = pushed.map_or_else(Response::from, |()| Response::success());
    let stored =
        stored.and_then(|stored| stored.inspect_err(|error| tracing::warn!(%error, "a reply was not stored")).ok());
    let message_id = stored.map(|stored| ids::offset_message_id(backend.node.advertised, stored.physical));
    SendResponse {
        msg_id: message_id.map_or(Cow::Borrowed("0"), Cow::Owned),
        queue_id: if stored.is_some() { queue_id } else { 0 },
        queue_offset: stored.map_or(0, |stored| stored.queue_offset.0 as i64),
        transaction_id: None,
        region: Some(settings.send.region.as_str().into()),
        trace_on: Some(settings.send.trace_on),
        batch_uniq_id: None,
        is_duplicate: None,
        takes_turns: None,
        recall_handle: None,
    }
    .encode(&mut answer.ext);
    Ok(answer)
}

/// The reply's record, checked as every send is, and the queue it goes to.
fn encode(
    call: &Call,
    settings: &Settings,
    header: &SendHeader<'_>,
    text: &str,
    effects: &mut Vec<Effect>,
) -> Result<(AppendBatch, i32), BrokerError> {
    let backend = &call.backend;
    let from = (call.connection.id(), call.peer);
    let request = message(header, text, &call.command.body, call.command.version, from).request;
    settings.send.precheck(&request, || backend.node.wall())?;
    let first_send = FirstSend {
        topic: request.topic,
        default_topic: &header.default_topic,
        default_topic_queue_nums: header.default_topic_queue_nums,
        sys_flag: i32::from(header.unit_mode),
    };
    let topic =
        backend.tables.topics().create_on_send_of(call.ordinary_user(), first_send, backend.node.wall(), effects)?;
    let plan = settings.send.plan(&request, &topic, None, backend.node.env.rng.next_u64(), || backend.node.wall())?;
    let (target, queue_id) = plan.target.place();
    let queue = backend.log.store.queue_or_create(target, queue_id as u32).map_err(|error| store_failure(&error))?;
    let unique_key = backend.node.unique_keys.next(backend.node.wall());
    let record = NewRecord {
        topic: target,
        queue_id,
        flag: header.flag,
        sys_flag: plan.sys_flag,
        born_timestamp: Millis(header.born_timestamp),
        born_host: call.peer,
        store_host: backend.node.advertised,
        reconsume_times: header.reconsume_times,
        prepared_transaction_offset: 0,
        body: request.body,
        properties: text,
        edits: &plan.edits(&settings.send, &unique_key),
    };
    let mut batch = AppendBatch::default();
    encode_record(&mut batch.bytes, &record).map_err(|_| settings.send.illegal())?;
    batch.push(0, queue, tags_code(plan.entry_code));
    Ok((batch, plan.reply_queue_id))
}

/// Delivers the reply from this broker or through another. Counts it as lost if that fails.
async fn deliver(call: &Call, header: &SendHeader<'_>, text: &str) -> Result<(), Undelivered> {
    let node = &call.backend.node;
    let Err(undelivered) = push(call, header, text).await else { return Ok(()) };
    if matches!(undelivered, Undelivered::NotConnected { .. }) && pass_on(call, &header.topic).await {
        return Ok(());
    }
    if node.losses.add(Loss::Reply, &header.producer_group, 1, node.now()) {
        let reason = format!("{:.300}", undelivered.to_string());
        tracing::warn!(
            group = format!("{:.255}", header.producer_group),
            reason,
            "a reply did not reach its requester"
        );
    }
    Err(undelivered)
}

/// Returns whether another broker of the reply's topic has delivered the reply. Each checks the replier's rights.
async fn pass_on(call: &Call, topic: &str) -> bool {
    let Backend { node, routes, reply_links, .. } = &*call.backend;
    let route = routes.of_own(node, topic).await;
    let caller = call.ticket.as_ref().map_or_else(|| Caller::trusted(call.peer), |ticket| ticket.caller.clone());
    let command = caller.forwarded(&node.env, call.command.clone().with_ext(&PassedOn { is_set: true }));
    reply_links.pass_on(node, &route, command, PUSH_LIMIT).await
}

/// Pushes the reply to the requesting client (request 326), if that is connected to this broker.
async fn push(call: &Call, header: &SendHeader<'_>, text: &str) -> Result<(), Undelivered> {
    let backend = &call.backend;
    let client = properties::find(text, properties::REPLY_TO_CLIENT).ok_or(Undelivered::NoRequester)?;
    let not_connected = || Undelivered::NotConnected { client: client.to_owned() };
    let not_taken = |why| Undelivered::NotTaken { client: client.to_owned(), why };
    let mut connection = backend.tables.clients().producers.requester(client);
    if backend.node.env.canary(Canary::ReplyGoesBack) {
        connection = Some(call.connection.id());
    }
    let handle = connection.and_then(|connection| backend.connections().get(&connection).cloned());
    crate::sometimes!(handle.is_none(), "a reply found its requester gone");
    let handle = handle.ok_or_else(not_connected)?;
    let caller = call.ticket.as_ref().map(|ticket| &ticket.caller);
    let replier = client_address(call.peer, caller, CallerAddress::of(&call.command).address.as_deref());
    let now = backend.node.wall();
    let text = properties::edited(text, &[Edit::Set(properties::PUSH_REPLY_TIME, &now.0.to_string())]);
    let pushed = PushReplyMessage {
        producer_group: header.producer_group.as_ref().into(),
        topic: header.topic.as_ref().into(),
        default_topic: header.default_topic.as_ref().into(),
        default_topic_queue_nums: header.default_topic_queue_nums,
        queue_id: header.queue_id,
        sys_flag: header.sys_flag,
        born_timestamp: header.born_timestamp,
        flag: header.flag,
        properties: Some(text.into()),
        reconsume_times: header.reconsume_times,
        unit_mode: header.unit_mode,
        born_host: replier.to_string().into(),
        store_host: backend.node.advertised.to_string().into(),
        store_timestamp: now.0,
    };
    let command = Command::request(request::PUSH_REPLY_MESSAGE_TO_CLIENT)
        .with_ext(&pushed)
        .with_body(call.command.body.as_slice());
    match handle.call(&*backend.node.env.clock, command, PUSH_LIMIT).await {
        Ok(answer) if answer.code == response::SUCCESS => Ok(()),
        Ok(answer) => Err(not_taken(format!("{} {}", answer.code, answer.remark.unwrap_or_default()))),
        Err(CallError::Closed) => Err(not_connected()),
        Err(error) => Err(not_taken(error.to_string())),
    }
}
