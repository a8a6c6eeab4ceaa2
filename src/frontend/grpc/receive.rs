//! ReceiveMessage: POP on all queues of one broker. The response is a status, the messages, and a timestamp.

use std::future::{pending, poll_fn, Future};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use futures::future::{join_all, select, Either};
use h2::RecvStream;
use tokio::sync::oneshot;

use super::acks::Consuming;
use super::calls::{self, Call};
use super::exchange::{Cancelled, Responder};
use super::links::{successful, unreadable, WRITE_LIMIT_MS};
use super::places::{self, Master, Place};
use crate::actors::state::lock;
use crate::broker::pop::{Hide, BATCH_MAX, HELD_AFTER_LOSS_MS, INVISIBLE_MS_MAX};
use crate::env::Canary;
use crate::ops::pop::{self, handle_of, Wanted};
use crate::proto::grpc::code::{self, transport};
use crate::proto::grpc::handles::ReceiptHandle;
use crate::proto::grpc::{frame, inbound, outbound, ReceiveMessageRequest, ReceiveMessageResponse, Status, Time};
use crate::proto::message::receipt::{Origin, Receipt};
use crate::proto::message::{properties, record, BodyCrc, RecordView};
use crate::proto::remoting::requests::{PopMessage, PopResponse};
use crate::proto::remoting::{request, response, Command};

/// The longest poll, and that of a request that names none.
pub(super) const POLL_MS_MAX: i64 = 20_000;
/// A poll ends so long before the client's deadline.
const MARGIN_MS: u64 = 1_000;
const INVISIBLE_MS_MIN: i64 = 10_000;
const ATTEMPT_ID_BYTES_MAX: usize = 255;
/// Messages are queued in parts of this size, each when there is room: compressed bodies can unpack to far more.
const PART_BYTES: usize = 256 << 10;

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

fn nothing() -> Status {
    Status::new(code::MESSAGE_NOT_FOUND, "no new message")
}

async fn serve(call: &mut Call, request: &ReceiveMessageRequest, responder: &mut Responder) -> Result<(), Status> {
    let queue =
        request.message_queue.as_ref().ok_or_else(|| Status::new(code::ILLEGAL_TOPIC, "the request names no queue"))?;
    let of = Consuming::of(call, &request.group, &queue.topic)?;
    if request.batch_size < 1 {
        return Err(Status::new(code::BAD_REQUEST, "the batch size has to be at least 1"));
    }
    if request.attempt_id().len() > ATTEMPT_ID_BYTES_MAX {
        return Err(Status::new(code::BAD_REQUEST, format!("an attempt id has at most {ATTEMPT_ID_BYTES_MAX} bytes")));
    }
    let hide = match request.invisible_duration.as_ref().map_or(0, Time::ms) {
        _ if request.auto_renew => Hide::WhileConnected(call.client.id),
        ms if (INVISIBLE_MS_MIN..=INVISIBLE_MS_MAX as i64).contains(&ms) => Hide::For(ms as u64),
        _ => return Err(Status::new(code::ILLEGAL_INVISIBLE_TIME, "the invisible time is 10 s to 12 h")),
    };
    let expression = inbound::expression(&request.filter_expression)?;
    let settings = call.node().settings();
    let broker_name = queue.broker.as_ref().map(|broker| &broker.name).filter(|name| !name.is_empty());
    let broker_name = broker_name.unwrap_or(&settings.config.broker_name);
    let place = places::place(call.backend(), of.topic, broker_name).await?;
    let is_ordered = places::is_fifo(call, &place, of.group).await?;

    let left_ms = call.deadline.map_or(u64::MAX, |deadline| deadline.since(call.node().now()));
    let asked_ms = request.long_polling_timeout.as_ref().map_or(POLL_MS_MAX, Time::ms).clamp(0, POLL_MS_MAX) as u64;
    let wanted = Wanted {
        group: of.group,
        topic: of.topic,
        queue_id: None,
        messages_max: request.batch_size.min(BATCH_MAX as i32),
        hide,
        wait_ms: asked_ms.min(left_ms - MARGIN_MS.min(left_ms / 2)),
        from_first: false,
        expression,
        is_ordered,
        attempt_id: request.attempt_id.as_deref(),
    };
    match place {
        Place::Here => here(call, of, &wanted, broker_name, responder).await,
        Place::There(master) => Box::pin(there(call, of, &wanted, &master, responder)).await,
    }
}

async fn here(
    call: &Call,
    of: Consuming<'_>,
    wanted: &Wanted<'_>,
    broker_name: &str,
    responder: &mut Responder,
) -> Result<(), Status> {
    let (popper, connection) = (call.backend().popper(), &call.connection);
    // Nothing is leased to a peer that does not read.
    let poll = connection.responses.with_room(true, pop::receive(popper, &connection.lane, wanted));
    let delivery = while_wanted(call, responder, poll).await??;
    let messages = delivery.messages(broker_name);
    let messages: Vec<_> = messages
        .map(|(receipt, record)| (ReceiptHandle { receipt, position: record.physical_offset().0 }, record))
        .collect();
    let written = deliver(call, wanted, &messages, responder).await?;
    let handles: Vec<_> =
        messages.into_iter().map(|(handle, _)| handle_of(of.group, of.topic, &handle.receipt)).collect();
    delivery.sent();
    if matches!(wanted.hide, Hide::WhileConnected(_)) && !arrives_in_time(call, written, responder).await {
        join_all(handles.iter().map(|handle| pop::change(popper, of.group, handle, HELD_AFTER_LOSS_MS as i64))).await;
    }
    Ok(())
}

async fn there(
    call: &Call,
    of: Consuming<'_>,
    wanted: &Wanted<'_>,
    master: &Master,
    responder: &mut Responder,
) -> Result<(), Status> {
    let (client, responses) = (&call.client, &call.connection.responses);
    let (is_renewed, invisible_time) = match wanted.hide {
        Hide::For(ms) => (false, ms as i64),
        Hide::WhileConnected(_) => call.backend().grpc.keep(0).map(|_| (true, HELD_AFTER_LOSS_MS as i64))?,
    };
    let header = PopMessage {
        consumer_group: of.group.into(),
        topic: of.topic.into(),
        queue_id: -1,
        max_msg_nums: wanted.messages_max,
        invisible_time,
        poll_time: wanted.wait_ms as i64,
        born_time: call.node().wall().0,
        init_mode: 1,
        exp_type: Some(wanted.expression.0.name().into()),
        exp: Some(wanted.expression.1.into()),
        order: wanted.is_ordered,
        attempt_id: wanted.attempt_id.map(Into::into),
    };
    let link = while_wanted(call, responder, responses.with_room(true, client.link(master))).await??;
    let mut poll = pin!(link.call(
        client,
        Command::request(request::POP_MESSAGE).with_ext(&header),
        wanted.wait_ms + WRITE_LIMIT_MS
    ));
    let mut response = None;
    let polled = async {
        // After "no new message" the consumer asks again at once, and that receive goes to the next master.
        match select(poll.as_mut(), pin!(places::replaced(call.backend(), master))).await {
            Either::Left((answered, _)) => response = Some(answered),
            Either::Right(_) => return Err(nothing()),
        }
        Ok(())
    };
    let waited = while_wanted(call, responder, polled).await.and_then(|polled| polled);
    if let Err(status) = &waited {
        refuse(call, status.clone(), responder);
    }
    // The master's poll cannot be cancelled. What it brings too late is handed back below.
    let response = match response {
        Some(response) => response?,
        None => match select(poll, pin!(client.until_closed())).await {
            Either::Left((response, _)) => response?,
            // The link closes, and with it the poll.
            Either::Right(_) => return Ok(()),
        },
    };
    if matches!(response.code, response::POLLING_TIMEOUT | response::PULL_NOT_FOUND) {
        return Err(nothing());
    }
    let response = successful(response)?;
    let permit = call.connection.requests.acquire(0).map(|mut permit| {
        permit.overdraw(response.body.len());
        permit
    });
    let messages = forwarded_messages(of, &master.name, &response)?;
    let receipts: Vec<_> = messages.iter().map(|(handle, _)| handle.receipt.clone()).collect();
    let delivered = match waited {
        Ok(()) => deliver(call, wanted, &messages, responder).await,
        Err(status) => Err(status),
    };
    drop(messages);
    drop((response, permit));
    match delivered {
        Ok(written) if is_renewed => {
            receipts.iter().for_each(|receipt| client.renewals.begin(client, of, master, receipt));
            if !arrives_in_time(call, written, responder).await {
                receipts.iter().for_each(|receipt| drop(client.renewals.end(of, receipt)));
            }
        }
        Ok(_) => {}
        Err(status) => {
            refuse(call, status, responder);
            // A client that repeats its attempt id may have the same batch by now, unless it has terminated.
            if wanted.attempt_id.is_none_or(str::is_empty) || lock(&client.state).membership.is_none() {
                join_all(receipts.iter().map(|receipt| of.change_there(client, master, receipt, 0))).await;
            }
        }
    }
    Ok(())
}

/// The records of a POP response with their handles.
fn forwarded_messages<'a>(
    of: Consuming<'_>,
    broker_name: &str,
    response: &'a Command,
) -> Result<Vec<(ReceiptHandle, RecordView<'a>)>, Status> {
    let fields = PopResponse::decode(&response.ext_fields().map_err(unreadable)?).map_err(unreadable)?;
    let starts = fields.start_offset_info.as_deref().unwrap_or_default();
    let message = |record: RecordView<'a>| {
        let (stored_in, queue_id, offset) = (record.topic(), record.queue_id(), record.queue_offset().0);
        let is_origin = |origin: &Origin| origin.topic(of.group, of.topic) == stored_in;
        let origin = [Origin::RetryV1, Origin::RetryV2].into_iter().find(is_origin).unwrap_or(Origin::Topic);
        let queue = format!("{} {queue_id} ", origin as u8);
        let start = starts.split(';').find_map(|start| start.strip_prefix(&queue)?.parse().ok());
        // Apache's broker puts the handle of a retry into the record, and gives that the topic's name.
        let own = properties::find(&record.properties(), properties::POP_CHECK_POINT).and_then(Receipt::parse);
        let receipt = own.filter(|own| own.pop_time == fields.pop_time).unwrap_or_else(|| Receipt {
            start: start.unwrap_or(offset),
            pop_time: fields.pop_time,
            invisible_ms: fields.invisible_time,
            revive_queue: fields.revive_qid,
            origin,
            broker_name: broker_name.to_owned(),
            queue_id,
            offset,
        });
        (ReceiptHandle { receipt, position: record.physical_offset().0 }, record)
    };
    record::iterate(&response.body, BodyCrc::Trust).map(|record| record.map(message).map_err(unreadable)).collect()
}

/// Runs `work` until the client cancels the call, leaves, or loses the right to it.
async fn while_wanted<T>(call: &Call, responder: &mut Responder, work: impl Future<Output = T>) -> Result<T, Status> {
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
    let (mut left, mut work) = (pin!(call.client.until_receives_end()), pin!(work));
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

/// Queues the whole response. The receiver ends when it is written. After an error the client has no message.
async fn deliver(
    call: &Call,
    wanted: &Wanted<'_>,
    messages: &[(ReceiptHandle, RecordView<'_>)],
    responder: &mut Responder,
) -> Result<oneshot::Receiver<()>, Status> {
    let (node, responses) = (call.node(), &call.connection.responses);
    if messages.is_empty() || call.deadline.is_some_and(|deadline| node.now() >= deadline) {
        return Err(nothing());
    }
    let hidden_ms = if let Hide::For(ms) = wanted.hide { ms } else { HELD_AFTER_LOSS_MS };
    let body_bytes_max = node.settings().send.body_bytes_max as usize;
    let mut out =
        frame::encode(&ReceiveMessageResponse { status: Some(Status::ok()), ..ReceiveMessageResponse::default() });
    for (handle, record) in messages {
        if out.len() >= PART_BYTES {
            responder.send(std::mem::take(&mut out)).map_err(|Cancelled| nothing())?;
            let room = responses.with_room(true, node.env.clock.yield_now());
            while_wanted(call, responder, room)
                .await
                .inspect_err(|status| responder.finish(transport::UNAVAILABLE, &status.message))?;
        }
        let mut message = outbound::message(wanted.topic, record, body_bytes_max);
        if let Some(system) = &mut message.system_properties {
            (system.receipt_handle, system.invisible_duration) =
                (Some(handle.to_string()), Some(Time::of_ms(hidden_ms as i64)));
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

/// Whether the client has read the response before its deadline. If it has not, nobody would end a renewed lease for 3 h.
async fn arrives_in_time(call: &Call, written: oneshot::Receiver<()>, responder: &mut Responder) -> bool {
    let node = call.node();
    if node.env.canary(Canary::PopLateResponseRenewed) {
        return true;
    }
    let left_ms = call.deadline.map_or(u64::MAX, |deadline| deadline.since(node.now()));
    let mut late = node.env.clock.sleep(Duration::from_millis(left_ms.min(HELD_AFTER_LOSS_MS)));
    let mut left = pin!(call.client.until_receives_end());
    let mut read = pin!(async {
        let _ = written.await;
        call.connection.round_trip().await;
    });
    poll_fn(|cx| {
        // Its leases end with it.
        if left.as_mut().poll(cx).is_ready() {
            return Poll::Ready(true);
        }
        if responder.poll_cancelled(cx).is_ready() || late.as_mut().poll(cx).is_ready() {
            return Poll::Ready(false);
        }
        read.as_mut().poll(cx).map(|()| true)
    })
    .await
}
