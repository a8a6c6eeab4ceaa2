//! POP consumers: receives, acks, and changes of the invisible time.

use std::fmt::Write;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;

use futures::future::{Either, select};

use super::{Call, Refused, lite, retry_limit};
use crate::broker::pop::{Handle, Hide, Holder, Token, Validity};
use crate::broker::{BrokerError, QueueKey};
use crate::frontend::remoting::gate::refuse;
use crate::frontend::remoting::responses::ReplyTo;
use crate::net::Answer;
use crate::ops::group_start::Starts;
use crate::ops::offsets;
use crate::ops::pop::{self, Delivery, Hiding, PopContext, ReceiveRequest, handle_of};
use crate::proto::body::acks::BatchAckBody;
use crate::proto::body::from_slice;
use crate::proto::filter::ExpressionType;
use crate::proto::message::receipt::{Origin, Receipt, epoch_of, revive_queue_of};
use crate::proto::remoting::requests::{
    AckMessage, AckOutcome, ChangeInvisibleTimeResponse, ChangeOptions, LeaseHolder, LiteTopicName,
    NotificationOptions, NotificationResponse, OrderByGroup, PollingInfoResponse, PopMessage, PopQueue, PopResponse,
};
use crate::proto::remoting::{Response, ResponseFrame, request, response};

/// The most messages of one batch ack.
const ACKS_MAX: usize = 65_536;

/// POP_MESSAGE (200050) and POP_LITE_MESSAGE (200070): leases messages to a consumer. They stay leased only if the
/// response is written.
pub(crate) async fn receive(call: Call, reply: ReplyTo) -> Option<Answer> {
    let answer_empty = |response: Response| reply.answer(with_empty_result(response));
    let delivery = match call.command.code {
        request::POP_LITE_MESSAGE => Box::pin(lite::delivery(&call)).await,
        _ => delivery(&call).await,
    };
    match delivery {
        Ok(delivery) if delivery.is_empty() => {
            answer_empty(Response::error(response::POLLING_TIMEOUT, "no new message"))
        }
        Ok(_) if reply.oneway => None,
        Ok(delivery) => Some(Box::new(move |out: &mut Vec<u8>| {
            let frame =
                ResponseFrame::begin(out, reply.serialization, reply.opaque, response::SUCCESS, Some("FOUND"), |ext| {
                    fields(&delivery).encode(ext)
                });
            for batch in &delivery.batches {
                out.extend_from_slice(&batch.records);
            }
            frame.finish(out);
            delivery.sent();
        })),
        Err(Refused(response)) => answer_empty(response),
    }
}

/// Adds the fields of an empty POP result to a response. Java's client reads them whatever the response code.
pub(crate) fn with_empty_result(response: Response) -> Response {
    response.with_ext(&fields(&Delivery::default()))
}

async fn delivery(call: &Call) -> Result<Delivery, Refused> {
    let header = PopMessage::decode(&call.ext()?)?;
    let request = ReceiveRequest {
        group: &header.consumer_group,
        topic: &header.topic,
        queue_id: Some(header.queue_id).filter(|queue_id| *queue_id >= 0),
        messages_max: header.max_msg_nums,
        hide: named_holder(call).map_or(Hide::For(header.invisible_time.max(0) as u64), Hide::WhileAlive),
        wait_ms: header.poll_time.max(0) as u64,
        from_first: header.init_mode == 0,
        expression: (ExpressionType::of_name(header.exp_type.as_deref()), header.exp.as_deref().unwrap_or_default()),
        is_ordered: header.order || is_ordered_by_group(call, &header.consumer_group, &header.topic).await?,
        attempt_id: header.attempt_id.as_deref(),
        client_limit: retry_limit::of_receiver(call, &header).await,
    };
    let now = call.backend.node.now();
    {
        let consumers = &mut call.backend.tables.clients().consumers;
        consumers.note_receive(request.group, call.connection.id(), request.topic, now);
        consumers.note_filter(request.group, call.connection.id(), request.topic, &request.expression);
    }
    while_permitted(call, pop::receive(call.backend.pop_context(), &call.lane, &request)).await
}

/// Whether the receiver leaves the order to its consumer group, and that is orderly.
async fn is_ordered_by_group(call: &Call, group: &str, topic: &str) -> Result<bool, BrokerError> {
    if !OrderByGroup::of(&call.command).is_set {
        return Ok(false);
    }
    let PopContext { node, log, tables, .. } = call.backend.pop_context();
    Box::pin(Starts { node, log, tables }.keep_order(group, topic)).await?;
    Ok(tables.group_directory.get(group).is_some_and(|group| group.config().consume_message_orderly))
}

/// The lease holder for this client id and the caller's user.
pub(super) fn holder(call: &Call, client_id: &str) -> Holder {
    Holder::of(client_id, call.ticket.as_ref().and_then(|ticket| ticket.caller.name()))
}

/// The gRPC push consumer for which another broker has sent this request.
pub(super) fn named_holder(call: &Call) -> Option<Holder> {
    LeaseHolder::of(&call.command).client_id.map(|client_id| holder(call, &client_id))
}

/// Runs a long poll, and ends it with an error if its user loses the right to it.
pub(super) async fn while_permitted<T>(
    call: &Call,
    poll: impl Future<Output = Result<T, BrokerError>>,
) -> Result<T, Refused> {
    let Some(mut ticket) = call.ticket.clone() else { return Ok(poll.await?) };
    let access = &call.backend.node.access;
    let ended = match select(Box::pin(ticket.revoked(access)), pin!(poll)).await {
        Either::Left((denied, _)) => Err(denied),
        Either::Right((result, _)) => Ok(result),
    };
    let permitted = ended.and_then(|result| ticket.renew(access).map(|()| result));
    Ok(permitted.map_err(|denied| Refused(refuse(access, &ticket, &denied)))??)
}

fn fields(delivery: &Delivery) -> PopResponse<'static> {
    let mut starts = String::new();
    let mut all = String::new();
    // The records of a lite topic have their offsets in a property.
    for batch in delivery.batches.iter().filter(|batch| batch.lite_topic.is_none()) {
        let queue = format!("{}{} {} ", if all.is_empty() { "" } else { ";" }, batch.origin as u8, batch.queue_id);
        let _ = write!(starts, "{queue}{}", batch.offsets[0]);
        for (index, offset) in batch.offsets.iter().enumerate() {
            let _ = write!(all, "{}{offset}", if index == 0 { &queue } else { "," });
        }
    }
    PopResponse {
        pop_time: delivery.token.pop_time,
        invisible_time: delivery.invisible_ms,
        revive_qid: if delivery.is_empty() { 0 } else { revive_queue_of(delivery.token.epoch) },
        rest_num: delivery.rest as i64,
        start_offset_info: Some(starts.into()),
        msg_offset_info: Some(all.into()),
    }
}

/// ACK_MESSAGE (200051): acknowledges a POP message. A stale handle has no effect and causes no error, as at RocketMQ's
/// broker.
pub(super) async fn ack(call: &Call) -> Result<Response, Refused> {
    let header = AckMessage::decode(&call.ext()?)?;
    let results = pop::ack(call.backend.pop_context(), &[(&header.consumer_group, handle(call, &header)?)]).await?;
    let is_stale = matches!(results[..], [Validity::Stale]);
    Ok(Response::success().with_ext(&AckOutcome { is_stale, is_dead_letter: false }))
}

/// BATCH_ACK_MESSAGE (200151): acknowledges several POP messages.
pub(super) async fn ack_batch(call: &Call) -> Result<Response, Refused> {
    let BatchAckBody { acks, .. } =
        if call.command.body.is_empty() { BatchAckBody::default() } else { from_slice(&call.command.body)? };
    if acks.is_empty() {
        return Ok(Response::error(response::NO_MESSAGE, "the batch names no message"));
    }
    let mut handles = Vec::new();
    for ack in &acks {
        let (Some(origin), Some(offsets)) = (Origin::of_flag(&ack.retry), ack.offsets()) else {
            return Err(illegal("a batch ack has a malformed retry flag or bit set"));
        };
        let queue = QueueKey::new(origin.topic(&ack.group, &ack.topic), ack.queue_id);
        let token = Token { pop_time: ack.pop_time, epoch: epoch_of(ack.revive_queue) };
        handles.extend(
            offsets
                .take(ACKS_MAX + 1)
                .map(|offset| (&*ack.group, Handle { queue: queue.clone(), incarnation: None, offset, token })),
        );
        if handles.len() > ACKS_MAX {
            return Err(illegal(format!("a batch ack may name {ACKS_MAX} messages at most")));
        }
    }
    pop::ack(call.backend.pop_context(), &handles).await?;
    Ok(Response::success())
}

/// CHANGE_MESSAGE_INVISIBLETIME (200053): changes how long a POP message stays hidden. A broker that forwards gRPC
/// calls also uses it to renew a lease, release an undelivered message, or dead-letter one.
pub(super) async fn change(call: &Call) -> Result<Response, Refused> {
    let header = AckMessage::decode(&call.ext()?)?;
    let hidden_ms = header.invisible_time.ok_or_else(|| "the field invisibleTime is missing".to_owned())?;
    let handle = handle(call, &header)?;
    let pop_context = call.backend.pop_context();
    let group = &*header.consumer_group;
    let options = ChangeOptions::of(&call.command);
    let (validity, invisible_time) = if let Some(holder) = named_holder(call) {
        let validity = pop::renew(pop_context, group, &handle, holder, options.attempt_id.as_deref())?;
        if validity == Validity::Stale {
            pop::confirm_stale(pop_context, &handle).await?;
        }
        (validity, hidden_ms)
    } else if let attempt_id @ Some(_) = options.undelivered.as_deref() {
        (pop::take_back(pop_context, group, &handle, attempt_id)?, 0)
    } else if options.gives_up {
        match pop::give_up(pop_context, &call.lane, group, &handle).await? {
            Validity::Valid | Validity::Done => {
                return Ok(Response::success().with_ext(&AckOutcome { is_stale: false, is_dead_letter: true }));
            }
            Validity::Stale => (Validity::Stale, 0),
        }
    } else {
        let suspends = handle.incarnation.is_some() && options.suspends;
        pop::change(pop_context, group, &handle, hidden_ms, if suspends { Hiding::Suspend } else { Hiding::Change })
            .await?
    };
    if validity != Validity::Valid {
        return Ok(Response::error(
            response::NO_MESSAGE,
            "the receipt handle has expired, or its message was acknowledged",
        ));
    }
    let Token { pop_time, epoch } = handle.token;
    Ok(Response::success().with_ext(&ChangeInvisibleTimeResponse {
        pop_time,
        invisible_time,
        revive_qid: revive_queue_of(epoch),
    }))
}

/// Validates the request's receipt handle. The checks are in the same order as RocketMQ's.
fn handle(
    call: &Call,
    AckMessage { consumer_group, topic, queue_id, extra_info, offset, .. }: &AckMessage<'_>,
) -> Result<Handle, Refused> {
    let log = &call.backend.log;
    let queue_id = *queue_id;
    if !call.backend.node.role.takes_writes() {
        return Err(BrokerError::PopOnSlave.into());
    }
    let view = call
        .backend
        .tables
        .topic_directory
        .get(topic)
        .ok_or_else(|| BrokerError::PullTopicNotExist { topic: topic.to_string() })?;
    if let Some(name) = LiteTopicName::given(&call.command).as_deref() {
        let receipt = Receipt::parse(extra_info).ok_or_else(|| illegal("extraInfo is not a receipt handle"))?;
        let receipt =
            Receipt { lite_topic: Some(name.into()), origin: Origin::Topic, offset: *offset as u64, ..receipt };
        return Ok(handle_of(call.backend.pop_context(), consumer_group, topic, &receipt));
    }
    if !view.has_queue(queue_id) && log.queue(topic, queue_id).is_none() {
        return Err(illegal(
            BrokerError::QueueId { topic: topic.to_string(), queue_id, queues: view.queues() }.to_string(),
        ));
    }
    let range = offsets::min(log, topic, queue_id).0..log.store.stored_end(topic, queue_id) as u64;
    let Some(offset) = u64::try_from(*offset).ok().filter(|offset| range.contains(offset)) else {
        if let Some(receipt) = Receipt::parse(extra_info) {
            pop::check_epoch(call.backend.pop_context(), epoch_of(receipt.revive_queue))?;
        }
        return Err(Refused(Response::error(response::NO_MESSAGE, format!("offset {offset} is not in the queue"))));
    };
    let receipt = Receipt::parse(extra_info).ok_or_else(|| illegal("extraInfo is not a receipt handle"))?;
    let token = Token { pop_time: receipt.pop_time, epoch: epoch_of(receipt.revive_queue) };
    Ok(Handle { queue: QueueKey::new(Arc::clone(view.name()), queue_id), incarnation: None, offset, token })
}

fn illegal(what: impl Into<String>) -> Refused {
    Refused(Response::error(response::MESSAGE_ILLEGAL, what))
}

/// An unfiltered receive request, for peeks and notifications, which lease nothing.
fn unleased<'a>(header: &'a PopQueue<'a>) -> ReceiveRequest<'a> {
    ReceiveRequest {
        group: &header.consumer_group,
        topic: &header.topic,
        queue_id: Some(header.queue_id).filter(|queue_id| *queue_id >= 0),
        messages_max: header.max_msg_nums,
        hide: Hide::For(1),
        wait_ms: header.poll_time.max(0) as u64,
        from_first: true,
        expression: (ExpressionType::Tag, ""),
        is_ordered: header.order,
        attempt_id: header.attempt_id.as_deref(),
        client_limit: None,
    }
}

/// PEEK_MESSAGE (200052): returns a group's next messages without leasing them.
pub(super) async fn peek(call: &Call) -> Result<Response, Refused> {
    let header = PopQueue::decode(&call.ext()?)?;
    let (records, rest) = pop::peek(call.backend.pop_context(), &call.lane, &unleased(&header)).await?;
    let response = if records.is_empty() {
        Response::error(response::PULL_NOT_FOUND, "no new message")
    } else {
        Response::success().with_body(records)
    };
    let fields = PopResponse { rest_num: rest as i64, ..fields(&Delivery::default()) };
    Ok(response.with_ext(&fields))
}

/// NOTIFICATION (200054): a long poll that reports whether messages are available, without leasing them.
pub(super) async fn notification(call: &Call) -> Result<Response, Refused> {
    let header = PopQueue::decode(&call.ext()?)?;
    let is_ordered = header.order || is_ordered_by_group(call, &header.consumer_group, &header.topic).await?;
    let options = NotificationOptions::of(&call.command);
    let from_first = options.init_mode != Some(1);
    let request = ReceiveRequest { from_first, is_ordered, ..unleased(&header) };
    let poll = async {
        let pop_context = call.backend.pop_context();
        let result = match options.client_id.as_deref() {
            Some(client_id) if options.is_lite_consumer => {
                pop::lite::has_ready_names(pop_context, &request, holder(call, client_id)).await
            }
            _ => pop::has_messages(pop_context, &call.lane, &request).await,
        };
        match result {
            Err(BrokerError::PollingFull { .. }) => Ok((false, true)),
            result => result.map(|has_messages| (has_messages, false)),
        }
    };
    let (has_messages, is_full) = while_permitted(call, poll).await?;
    let outcome = NotificationResponse { has_messages: Some(has_messages), is_polling_full: Some(is_full) };
    Ok(Response::success().with_ext(&outcome))
}

/// POLLING_INFO (200055): returns the number of a group's POP long polls that wait on a queue.
pub(super) fn polling_info(call: &Call) -> Result<Response, Refused> {
    let PopQueue { consumer_group, topic, queue_id, .. } = PopQueue::decode(&call.ext()?)?;
    let tables = &call.backend.tables;
    let view = tables
        .topic_directory
        .get(&topic)
        .ok_or_else(|| BrokerError::PullTopicNotExist { topic: topic.to_string() })?;
    let group = tables
        .group_directory
        .get(&consumer_group)
        .ok_or_else(|| BrokerError::PullGroupNotExist { group: consumer_group.to_string() })?;
    let waiting = tables.ledgers.lines.waiting(group.name(), &QueueKey::new(Arc::clone(view.name()), queue_id.max(-1)));
    Ok(Response::success().with_ext(&PollingInfoResponse { waiting: waiting as u64 }))
}
