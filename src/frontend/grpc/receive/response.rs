//! Writes the response to a receive: a status, the messages, and a timestamp.

use tokio::sync::oneshot;

use super::rules::no_message;
use super::{Receive, while_wanted};
use crate::broker::pop::{HELD_AFTER_LOSS_MS, Hide};
use crate::env::Threshold;
use crate::frontend::grpc::calls::Call;
use crate::frontend::grpc::exchange::{Cancelled, Responder};
use crate::proto::grpc::code::transport;
use crate::proto::grpc::handles::ReceiptHandle;
use crate::proto::grpc::{ReceiveMessageResponse, Status, Time, frame, outbound};
use crate::proto::message::RecordView;

/// Messages are queued in parts of this size, each when there is room: compressed bodies can unpack to far more.
const PART_BYTES: usize = 256 << 10;
/// Approximate size of a message in a response, besides its body.
const MESSAGE_OVERHEAD: usize = 384;

/// Responds with a status alone.
pub(super) fn refuse(call: &Call, status: Status, responder: &mut Responder) {
    let mut out = frame::encode(&ReceiveMessageResponse { status: Some(status), ..ReceiveMessageResponse::default() });
    append_timestamp(call, &mut out);
    let _ = responder.send(out);
    responder.finish(transport::OK, "");
}

/// Queues the whole response. The returned receiver completes when it is written. After an error, the client has no
/// message.
pub(super) async fn deliver(
    receive: &Receive<'_>,
    messages: &[(ReceiptHandle, RecordView<'_>)],
    responder: &mut Responder,
) -> Result<oneshot::Receiver<()>, Status> {
    let Receive { call, pop, .. } = receive;
    let node = call.node();
    let responses = &call.connection.responses;
    if messages.is_empty() || call.deadline.is_some_and(|deadline| node.now() >= deadline) {
        return Err(no_message());
    }
    let hidden_ms = if let Hide::For(ms) = pop.hide { ms } else { HELD_AFTER_LOSS_MS };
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
            responder.send(std::mem::take(&mut out)).map_err(|Cancelled| no_message())?;
            let room = responses.with_room(true, node.env.clock.yield_now());
            while_wanted(call, responder, room)
                .await
                .inspect_err(|status| responder.finish(transport::UNAVAILABLE, &status.message))?;
        }
        let mut message = outbound::message(pop.topic, record, body_bytes_max, call.client.language);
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
    responder.send_counted(responses.count(out, Some(signal))).map_err(|Cancelled| no_message())?;
    responder.finish(transport::OK, "");
    Ok(written)
}

fn append_timestamp(call: &Call, out: &mut Vec<u8>) {
    let delivery_timestamp = Some(Time::of_ms(call.node().wall().0));
    frame::append(out, &ReceiveMessageResponse { delivery_timestamp, ..ReceiveMessageResponse::default() });
}
