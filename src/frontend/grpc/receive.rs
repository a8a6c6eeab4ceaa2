//! ReceiveMessage: POP on all queues of one broker at a time. The response is a status, the messages, and a timestamp.

use std::future::{pending, poll_fn, Future};
use std::pin::pin;
use std::task::Poll;

use h2::RecvStream;
use tokio::sync::oneshot;

use super::acks::Consuming;
use super::calls::{self, Call};
use super::exchange::{Cancelled, Responder};
use super::places::{self, ConsumeKind, Place};
use super::status::invisible_ms;
use super::{all_masters, arrival, forwarded_receive, group_start, lite, members};
use crate::broker::pop::{Hide, BATCH_MAX, HELD_AFTER_LOSS_MS};
use crate::broker::BrokerError;
use crate::env::Threshold;
use crate::ops::pop::{self, handle_of, ReceiveRequest};
use crate::proto::grpc::code::{self, transport};
use crate::proto::grpc::handles::ReceiptHandle;
use crate::proto::grpc::{frame, inbound, outbound, ReceiveMessageRequest, ReceiveMessageResponse, Status, Time};
use crate::proto::message::RecordView;

/// The longest poll time, and the default.
pub(super) const POLL_MS_MAX: i64 = 20_000;
/// How long before the client's deadline a poll ends.
const MARGIN_MS: u64 = 1_000;
const ATTEMPT_ID_BYTES_MAX: usize = 255;
/// Messages are queued in parts of this size, each when there is room: compressed bodies can unpack to far more.
const PART_BYTES: usize = 256 << 10;
/// Approximate size of a message in a response, besides its body.
const MESSAGE_OVERHEAD: usize = 384;

pub(super) async fn receive(mut call: Call, body: &mut RecvStream, responder: &mut Responder) -> Result<(), Status> {
    let request = calls::read(&mut call, body, responder).await?;
    if let Err(status) = serve(&mut call, &request, responder).await {
        refuse(&call, status, responder);
    }
    Ok(())
}

fn refuse(call: &Call, status: Status, responder: &mut Responder) {
    let mut out = frame::encode(&ReceiveMessageResponse { status: Some(status), ..ReceiveMessageResponse::default() });
    append_timestamp(call, &mut out);
    let _ = responder.send(out);
    responder.finish(transport::OK, "");
}

fn append_timestamp(call: &Call, out: &mut Vec<u8>) {
    let delivery_timestamp = Some(Time::of_ms(call.node().wall().0));
    frame::append(out, &ReceiveMessageResponse { delivery_timestamp, ..ReceiveMessageResponse::default() });
}

pub(super) fn nothing() -> Status {
    Status::refusal(code::MESSAGE_NOT_FOUND, "no new message")
}

async fn serve(call: &mut Call, request: &ReceiveMessageRequest, responder: &mut Responder) -> Result<(), Status> {
    let queue = request
        .message_queue
        .as_ref()
        .ok_or_else(|| Status::refusal(code::ILLEGAL_TOPIC, "the request names no queue"))?;
    let of = Consuming::of(call, &request.group, &queue.topic)?;
    if request.batch_size < 1 {
        return Err(Status::refusal(code::BAD_REQUEST, "the batch size has to be at least 1"));
    }
    if request.attempt_id().len() > ATTEMPT_ID_BYTES_MAX {
        return Err(Status::refusal(
            code::BAD_REQUEST,
            format!("an attempt id has at most {ATTEMPT_ID_BYTES_MAX} bytes"),
        ));
    }
    let hide = if request.auto_renew {
        members::note_held(&call.client, of.topic);
        Hide::WhileAlive(call.client.holder)
    } else {
        let extra = &call.node().settings().extra;
        let min = extra.min_invisible_time_mills_for_recv;
        let max = extra.max_invisible_time_mills;
        Hide::For(invisible_ms(&request.invisible_duration, min, max)?)
    };
    let expression = inbound::expression(&request.filter_expression)?;
    let settings = call.node().settings();
    let broker_name = queue.broker.as_ref().map(|broker| &broker.name).filter(|name| !name.is_empty());
    let broker_name = broker_name.unwrap_or(&settings.config.broker_name);
    let sources = &call.client.sources;
    let (place, consume_kind) = if !request.auto_renew && sources.is_lite_group(of.group) {
        (None, ConsumeKind::Lite)
    } else {
        group_start::on_subscription(call, of).await;
        let place = places::place(call.backend(), of.topic, broker_name).await?;
        let consume_kind = places::consume_kind(call, &place, of.group).await?;
        (Some(place), consume_kind)
    };
    let asked_ms = request.long_polling_timeout.as_ref().map_or(POLL_MS_MAX, Time::ms).clamp(0, POLL_MS_MAX) as u64;
    // A push consumer runs a receive for each broker itself.
    let covers_all = !request.auto_renew
        && (consume_kind == ConsumeKind::Lite || asked_ms > 0 && all_masters::are_several(call, of.topic).await);

    let substitute = call.client.lost_attempts.substitute_of([of.group, of.topic, broker_name], request.attempt_id());
    let left_ms = call.deadline.map_or(u64::MAX, |deadline| deadline.since(call.node().now()));
    let wanted = ReceiveRequest {
        group: of.group,
        topic: of.topic,
        queue_id: None,
        messages_max: request.batch_size.min(BATCH_MAX as i32),
        hide,
        wait_ms: asked_ms.min(left_ms - MARGIN_MS.min(left_ms / 2)),
        from_first: false,
        expression,
        is_ordered: consume_kind != ConsumeKind::Plain,
        attempt_id: substitute.as_deref().or(request.attempt_id.as_deref()),
        client_limit: None,
    };
    if let Some(attempt_id) = wanted.attempt_id {
        call.client.renewals.end_attempt(of, broker_name, attempt_id);
    }
    if consume_kind == ConsumeKind::Lite {
        sources.note_lite_group(of.group);
    }
    match place.filter(|_| !covers_all) {
        Some(place) => from_one(call, of, (&wanted, consume_kind), (broker_name, &place), responder).await,
        None => Box::pin(all_masters::receive(call, of, (&wanted, consume_kind), broker_name, responder)).await,
    }
}

/// Receives from the master of one broker name, repeating lost attempts first.
pub(super) async fn from_one(
    call: &Call,
    of: Consuming<'_>,
    (wanted, consume_kind): (&ReceiveRequest<'_>, ConsumeKind),
    (broker_name, place): (&str, &Place),
    responder: &mut Responder,
) -> Result<(), Status> {
    while_wanted(call, responder, group_start::tell(&call.forwarder(), of, broker_name, place)).await??;
    let lost = &call.client.lost_attempts;
    lost.forget_other_connections(call);
    for attempt_id in lost.at(of, broker_name, call.node().now()) {
        // Another receive of this client may have taken it meanwhile.
        if !lost.take(broker_name, &attempt_id) {
            continue;
        }
        let again = ReceiveRequest { wait_ms: 0, attempt_id: Some(&attempt_id), ..wanted.clone() };
        let source = [of.group, of.topic, broker_name];
        lost.substitute(source, wanted.attempt_id, &attempt_id);
        let Err(status) = Box::pin(attempt(call, of, (&again, consume_kind), (broker_name, place), responder)).await
        else {
            return Ok(());
        };
        lost.cancel_substitute(source, wanted.attempt_id, &attempt_id);
        if status.code != code::MESSAGE_NOT_FOUND {
            lost.note(call, of, broker_name, &attempt_id);
            return Err(status);
        }
    }
    attempt(call, of, (wanted, consume_kind), (broker_name, place), responder).await
}

/// The outcome of a receive at one broker, other than an error status for the client.
pub(super) enum Attempt {
    Delivered,
    /// The broker does not know the client's set of lite topics, as after a restart or an election.
    NotSubscribed,
}

async fn attempt(
    call: &Call,
    of: Consuming<'_>,
    (wanted, consume_kind): (&ReceiveRequest<'_>, ConsumeKind),
    (broker_name, place): (&str, &Place),
    responder: &mut Responder,
) -> Result<(), Status> {
    if consume_kind == ConsumeKind::Lite {
        pop::lite::refuse_filter(wanted.expression.1)?;
        Box::pin(lite::catch_up(call, of, broker_name, place, false)).await?;
    }
    let received = match place {
        Place::Here => here(call, of, wanted, consume_kind, broker_name, responder).await,
        Place::There(master) => {
            Box::pin(forwarded_receive::receive(call, of, wanted, consume_kind, master, responder)).await
        }
    };
    match received? {
        Attempt::Delivered => Ok(()),
        Attempt::NotSubscribed => {
            Box::pin(lite::catch_up(call, of, broker_name, place, true)).await?;
            // After "no new message" the consumer polls again at once.
            Err(nothing())
        }
    }
}

async fn here(
    call: &Call,
    of: Consuming<'_>,
    wanted: &ReceiveRequest<'_>,
    consume_kind: ConsumeKind,
    broker_name: &str,
    responder: &mut Responder,
) -> Result<Attempt, Status> {
    let pop_context = call.backend().pop_context();
    let connection = &call.connection;
    // Nothing is leased to a peer that does not read.
    let poll = connection.responses.with_room(true, async {
        match consume_kind {
            ConsumeKind::Lite => {
                Box::pin(pop::lite::receive(pop_context, &connection.lane, wanted, call.client.holder)).await
            }
            ConsumeKind::Plain | ConsumeKind::Fifo => pop::receive(pop_context, &connection.lane, wanted).await,
        }
    });
    let delivery = match while_wanted(call, responder, poll).await? {
        Err(BrokerError::LiteNotSubscribed) => return Ok(Attempt::NotSubscribed),
        delivery => delivery?,
    };
    let messages = delivery.messages(broker_name);
    let messages: Vec<_> = messages
        .map(|(receipt, record)| (ReceiptHandle { receipt, position: record.physical_offset().0 }, record))
        .collect();
    let written = deliver(call, wanted, &messages, responder).await?;
    let handles: Vec<_> =
        messages.into_iter().map(|(handle, _)| handle_of(pop_context, of.group, of.topic, &handle.receipt)).collect();
    delivery.sent();
    if let Hide::WhileAlive(holder) = wanted.hide {
        // Errors are ignored: a lease that cannot be renewed has ended, or will expire.
        let renew = || handles.iter().for_each(|handle| drop(pop::renew(pop_context, of.group, handle, holder, None)));
        arrival::once_read(call, written, responder, renew).await;
    }
    Ok(Attempt::Delivered)
}

/// Runs `work` until the client cancels the call, leaves, or loses the right to it.
pub(super) async fn while_wanted<T>(
    call: &Call,
    responder: &mut Responder,
    work: impl Future<Output = T>,
) -> Result<T, Status> {
    let access = &call.node().access;
    let mut revoked = pin!(async {
        match call.ticket.clone() {
            Some(mut ticket) => match ticket.renew(access) {
                Ok(()) => ticket.revoked(access).await,
                Err(denied) => denied,
            },
            None => pending().await,
        }
    });
    let mut left = pin!(call.client.until_receives_end());
    let mut work = pin!(work);
    poll_fn(|cx| {
        if let Poll::Ready(denied) = revoked.as_mut().poll(cx) {
            return Poll::Ready(Err(call.refuse(&denied)));
        }
        if left.as_mut().poll(cx).is_ready() || responder.poll_cancelled(cx).is_ready() {
            return Poll::Ready(Err(nothing()));
        }
        work.as_mut().poll(cx).map(Ok)
    })
    .await
}

/// Queues the whole response. The returned receiver completes when it is written. After an error, the client has no
/// message.
pub(super) async fn deliver(
    call: &Call,
    wanted: &ReceiveRequest<'_>,
    messages: &[(ReceiptHandle, RecordView<'_>)],
    responder: &mut Responder,
) -> Result<oneshot::Receiver<()>, Status> {
    let node = call.node();
    let responses = &call.connection.responses;
    if messages.is_empty() || call.deadline.is_some_and(|deadline| node.now() >= deadline) {
        return Err(nothing());
    }
    let hidden_ms = if let Hide::For(ms) = wanted.hide { ms } else { HELD_AFTER_LOSS_MS };
    let body_bytes_max = node.settings().send.body_bytes_max as usize;
    let bytes: usize = messages.iter().map(|(_, record)| record.body().len() + MESSAGE_OVERHEAD).sum();
    let part_bytes = node.env.threshold(Threshold::ReceivePartBytes, PART_BYTES);
    let mut out = Vec::with_capacity(bytes.min(part_bytes));
    frame::append(
        &mut out,
        &ReceiveMessageResponse { status: Some(Status::ok()), ..ReceiveMessageResponse::default() },
    );
    for (handle, record) in messages {
        if out.len() >= part_bytes {
            responder.send(std::mem::take(&mut out)).map_err(|Cancelled| nothing())?;
            let room = responses.with_room(true, node.env.clock.yield_now());
            while_wanted(call, responder, room)
                .await
                .inspect_err(|status| responder.finish(transport::UNAVAILABLE, &status.message))?;
        }
        let mut message = outbound::message(wanted.topic, record, body_bytes_max, call.client.language);
        if let Some(system) = &mut message.system_properties {
            system.receipt_handle = Some(handle.text());
            if handle.receipt.lite_topic.is_some() {
                // Report the offset within the lite topic: consumers resume by it, and offset options refer to it.
                system.queue_offset = Some(handle.receipt.offset as i64);
            }
            system.invisible_duration = Some(Time::of_ms(hidden_ms as i64));
        }
        frame::append(
            &mut out,
            &ReceiveMessageResponse { message: Some(message), ..ReceiveMessageResponse::default() },
        );
    }
    append_timestamp(call, &mut out);
    let (signal, written) = oneshot::channel();
    responder.send_counted(responses.count(out, Some(signal))).map_err(|Cancelled| nothing())?;
    responder.finish(transport::OK, "");
    Ok(written)
}
