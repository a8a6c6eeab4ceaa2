//! Decodes sends and encodes their responses.

use std::cell::RefCell;
use std::sync::Arc;
use std::task::Context;
use std::thread::LocalKey;

use super::owed::Owed;
use super::responses::{ReplyTo, send_refusal};
use super::service::BrokerConnection;
use crate::access::Caller;
use crate::actors::log_writer::Durability;
use crate::actors::state::{Node, Settings};
use crate::broker::BrokerError;
use crate::broker::send::SendRequest;
use crate::env::{ConnectionId, Millis};
use crate::frontend::Backend;
use crate::frontend::forwarding::client_address;
use crate::net::{Answer, Output};
use crate::ops::send::{Message, ReplyToken, Sends, Sent, Session, Spare, Taken, note_refused_one_way};
use crate::proto::message::ids;
use crate::proto::remoting::requests::{CallerAddress, SendHeader, SendResponse};
use crate::proto::remoting::{Head, RawFrame, Response, ResponseFrame, request, response};

thread_local! {
    /// The properties of the current send, with their JSON escapes decoded.
    static UNESCAPED: RefCell<String> = const { RefCell::new(String::new()) };
    /// The message ids of the response being written.
    static MESSAGE_IDS: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static SPARE: RefCell<Spare<ReplyTo>> = const { Spare::new() };
}

impl ReplyToken for ReplyTo {
    fn wants_response(&self) -> bool {
        !self.oneway
    }

    fn spare() -> &'static LocalKey<RefCell<Spare<ReplyTo>>> {
        &SPARE
    }
}

/// Handles a send. It gets its response with its batch, or is refused at once.
pub(super) fn take(
    backend: &Backend,
    connection: &mut BrokerConnection,
    head: &Head<'_>,
    frame: &RawFrame<'_>,
    caller: Option<&Caller>,
    output: &mut Output,
) {
    let reply = ReplyTo::new(head, frame);
    let header = match SendHeader::decode(head.code, &head.ext) {
        Ok(header) => header,
        Err(error) => return refuse(&backend.node, head, frame, &Response::from(error), output),
    };
    let BrokerConnection { topics, queues, flow, sends, peer, handle, .. } = connection;
    let client = client_address(*peer, caller, CallerAddress::of(&head.ext).address.as_deref());
    let taken = UNESCAPED.with_borrow_mut(|unescaped| {
        let message =
            message(&header, header.properties.str_in(unescaped), frame.body, head.version, (handle.id(), client));
        sends.take(&backend.writer(), Session { topics, queues, flow, caller }, &message, reply)
    });
    match taken {
        Ok(Taken::Batched) => {}
        Ok(Taken::Alone(finished)) => {
            let node = Arc::clone(&backend.node);
            let one_way = reply.oneway.then(|| header.producer_group.to_string());
            let answer = Box::pin(async move {
                match finished.await {
                    Ok(finished) => Some(Box::new(move |out: &mut Vec<u8>| {
                        let ids = &mut Vec::new();
                        finished.respond(&node, |reply, settings, sent| write(out, ids, &node, settings, reply, sent));
                    }) as Answer),
                    Err(error) => {
                        if let Some(group) = &one_way {
                            note_refused_one_way(&node, group, &error);
                        }
                        reply.answer(send_refusal(&node.settings().send, &error))
                    }
                }
            });
            output.later(connection.run_end.guard(Some(Owed::plain(reply)), answer));
        }
        Err(error) if reply.oneway => note_refused_one_way(&backend.node, &header.producer_group, &error),
        Err(error) => reply.write(&mut output.bytes, &send_refusal(&backend.node.settings().send, &error)),
    }
}

/// Whether a request brings messages whose producer would not learn of a refusal.
pub(super) fn is_one_way_send(head: &Head<'_>) -> bool {
    head.is_oneway()
        && matches!(head.code, request::SEND_MESSAGE | request::SEND_MESSAGE_V2 | request::SEND_BATCH_MESSAGE)
}

/// Refuses any request. A one-way send gets no response, so it is counted as lost.
#[cold]
pub(super) fn refuse(node: &Node, head: &Head<'_>, frame: &RawFrame<'_>, refusal: &Response, output: &mut Output) {
    note_refusal(node, head, refusal);
    ReplyTo::new(head, frame).write(&mut output.bytes, refusal);
}

/// Counts a refused request as lost for its producer group, if it is a one-way send.
pub(super) fn note_refusal(node: &Node, head: &Head<'_>, refusal: &Response) {
    if is_one_way_send(head) {
        let group = SendHeader::decode(head.code, &head.ext).map(|header| header.producer_group).unwrap_or_default();
        note_refused_one_way(node, &group, &reason_of(refusal));
    }
}

pub(super) fn reason_of(refusal: &Response) -> &str {
    refusal.remark.as_deref().unwrap_or_default()
}

/// The send that a header describes.
#[inline]
pub(super) fn message<'a>(
    header: &'a SendHeader<'_>,
    properties: &'a str,
    body: &'a [u8],
    client_version: i32,
    (connection, peer): (ConnectionId, std::net::SocketAddr),
) -> Message<'a> {
    Message {
        request: SendRequest {
            topic: &header.topic,
            queue_id: header.queue_id,
            sys_flag: header.sys_flag,
            properties,
            reconsume_times: header.reconsume_times,
            max_reconsume_times: header.max_reconsume_times,
            body,
            client_version,
            peer,
        },
        producer_group: &header.producer_group,
        connection,
        flag: header.flag,
        born_timestamp: Millis(header.born_timestamp),
        batch: header.batch,
        default_topic: &header.default_topic,
        default_topic_queue_nums: header.default_topic_queue_nums,
        unit_mode: header.unit_mode,
    }
}

/// Writes the responses of the batches that the log writer has completed. Returns `false` if there is none.
pub(super) fn respond(node: &Node, sends: &mut Sends<ReplyTo>, cx: &mut Context<'_>, output: &mut Output) -> bool {
    // A session polls again after each submit, so it need not register a waker while no send is in flight.
    if sends.is_idle() {
        return false;
    }
    let out = &mut output.bytes;
    let batches = MESSAGE_IDS.with_borrow_mut(|ids| {
        sends.poll(node, cx, |reply, settings, sent| write(out, ids, node, settings, reply, sent))
    });
    output.outstanding -= batches;
    batches > 0
}

/// Encodes the response to one send. `scratch` is a buffer for the message ids.
#[inline]
fn write(
    out: &mut Vec<u8>,
    scratch: &mut Vec<u8>,
    node: &Node,
    settings: &Settings,
    reply: ReplyTo,
    sent: Result<Sent<'_>, BrokerError>,
) {
    let sent = match sent {
        Ok(sent) => sent,
        Err(error) => return reply.write(out, &send_refusal(&settings.send, &error)),
    };
    let code = match sent.durability {
        Durability::AsPromised => response::SUCCESS,
        Durability::SyncTimedOut => response::FLUSH_DISK_TIMEOUT,
        Durability::ReplicationTimedOut => response::FLUSH_SLAVE_TIMEOUT,
        Durability::NotReplicated => response::SLAVE_NOT_AVAILABLE,
        Durability::SyncFailed => response::SYSTEM_ERROR,
    };
    let message_ids = ids::offset_message_ids(scratch, node.advertised, sent.positions());
    let header = SendResponse {
        msg_id: message_ids.into(),
        queue_id: sent.queue_id as i32,
        queue_offset: sent.queue_offset.0 as i64,
        transaction_id: (!sent.unique_key.is_empty()).then_some(sent.unique_key.into()),
        recall_handle: sent.recall_handle.as_deref().map(Into::into),
        region: Some(settings.send.region.as_str().into()),
        trace_on: Some(settings.send.trace_on),
        batch_uniq_id: None,
        is_duplicate: sent.is_duplicate.then_some(true),
        takes_turns: sent.takes_turns.then_some(true),
    };
    let frame = ResponseFrame::begin(out, reply.serialization, reply.opaque, code, None, |ext| header.encode(ext));
    frame.finish(out);
}
