//! The gRPC calls that take a receipt handle: acknowledge, change the invisible time, and forward to the dead-letter
//! queue.

use std::collections::BTreeMap;

use futures::future::join_all;

use super::calls::Call;
use super::links::{Forwarder, WRITE_LIMIT_MS, unreadable};
use super::places::{self, Master, Place};
use super::status::{invisible_ms, stale_handle};
use crate::access::{Actions, Need};
use crate::broker::pop::{HELD_AFTER_LOSS_MS, Validity};
use crate::ops::pop::{self, Hiding, handle_of};
use crate::proto::grpc::handles::ReceiptHandle;
use crate::proto::grpc::{
    AckMessageRequest, AckMessageResponse, AckMessageResultEntry, ChangeInvisibleDurationRequest,
    ChangeInvisibleDurationResponse, ForwardToDeadLetterQueueRequest, Resource, Status, StatusResponse, code,
};
use crate::proto::message::receipt::Receipt;
use crate::proto::remoting::requests::{
    AckMessage, AckOutcome, ChangeInvisibleTimeResponse, ChangeOptions, ConsumerSendMsgBack, LiteTopicName,
};
use crate::proto::remoting::{Command, request};

/// Maximum number of entries in one AckMessage.
const ACKS_MAX: usize = 1024;

/// A group and the topic that it consumes.
#[derive(Clone, Copy)]
pub(super) struct Consuming<'a> {
    pub group: &'a str,
    pub topic: &'a str,
}

impl<'a> Consuming<'a> {
    /// Checks the names and the caller's rights to them.
    pub(super) fn of(
        call: &mut Call,
        group: &'a Option<Resource>,
        topic: &'a Option<Resource>,
    ) -> Result<Self, Status> {
        let topic = call.topic(topic)?;
        let group = call.group(group)?;
        call.require([Need::all_messages(topic, Actions::SUB), Need::group(group, Actions::SUB)])?;
        Ok(Consuming { group, topic })
    }

    /// Builds an ACK_MESSAGE request or, with `hidden_ms`, a CHANGE_MESSAGE_INVISIBLETIME request.
    pub(super) fn command(self, receipt: &Receipt, hidden_ms: Option<i64>) -> Command {
        let header = AckMessage {
            consumer_group: self.group.into(),
            topic: receipt.origin.topic(self.group, self.topic),
            queue_id: receipt.queue_id,
            extra_info: receipt.to_string().into(),
            offset: receipt.offset as i64,
            invisible_time: hidden_ms,
        };
        let code = if hidden_ms.is_some() { request::CHANGE_MESSAGE_INVISIBLETIME } else { request::ACK_MESSAGE };
        let lite_topic = LiteTopicName { name: receipt.lite_topic.as_deref().map(Into::into) };
        Command::request(code).with_ext(&header).with_ext(&lite_topic)
    }

    async fn ack_there(self, by: &Forwarder, master: &Master, receipt: &Receipt) -> Result<(), Status> {
        let response = by.ask(master, self.command(receipt, None), WRITE_LIMIT_MS).await?;
        if AckOutcome::of(&response).is_stale { Err(stale_handle()) } else { Ok(()) }
    }
}

/// The receipt that replaces `old`, from a master's response to a change of the invisible time.
pub(super) fn new_receipt(old: &Receipt, response: &Command) -> Result<Receipt, Status> {
    let ChangeInvisibleTimeResponse { pop_time, invisible_time, revive_qid } =
        ChangeInvisibleTimeResponse::decode(&response.ext_fields().map_err(unreadable)?).map_err(unreadable)?;
    Ok(Receipt { start: old.offset, pop_time, invisible_ms: invisible_time, revive_queue: revive_qid, ..old.clone() })
}

fn parse(text: &str, lite_topic: &Option<String>) -> Result<ReceiptHandle, Status> {
    let invalid = |why| Status::refusal(code::INVALID_RECEIPT_HANDLE, why);
    let handle = ReceiptHandle::parse(text).ok_or_else(|| invalid("the receipt handle is malformed"))?;
    // Only a conflict with the handle's lite topic is an error: an ordinary group that reads the parent may also send a
    // message's lite topic.
    match (handle.receipt.lite_topic.as_deref(), lite_topic.as_deref()) {
        (Some(own), Some(named)) if !named.is_empty() && named != own => {
            Err(invalid("the receipt handle belongs to another lite topic"))
        }
        _ => Ok(handle),
    }
}

/// A message that is done already counts as acknowledged, so that an ack can be repeated.
fn acknowledged(validity: Validity) -> Result<(), Status> {
    match validity {
        Validity::Valid | Validity::Done => Ok(()),
        Validity::Stale => Err(stale_handle()),
    }
}

pub(super) async fn ack(mut call: Call, request: AckMessageRequest) -> Result<AckMessageResponse, Status> {
    let of = Consuming::of(&mut call, &request.group, &request.topic)?;
    if !(1..=ACKS_MAX).contains(&request.entries.len()) {
        return Err(Status::refusal(code::BAD_REQUEST, format!("an ack has 1 to {ACKS_MAX} entries")));
    }
    let mut results = Vec::new();
    let mut by_broker = BTreeMap::<_, Vec<_>>::new();
    for (at, entry) in request.entries.iter().enumerate() {
        let parsed = parse(&entry.receipt_handle, &entry.lite_topic);
        results.push(
            parsed.map(|handle| {
                by_broker.entry(handle.receipt.broker_name.clone()).or_default().push((at, handle.receipt))
            }),
        );
    }
    let acked = join_all(by_broker.iter().map(|(name, receipts)| ack_at(&call, of, name, receipts))).await;
    for (receipts, acked) in by_broker.values().zip(acked) {
        for (index, (at, _)) in receipts.iter().enumerate() {
            results[*at] = acked.as_ref().map_or_else(|status| Err(status.clone()), |acked| acked[index].clone());
        }
    }
    let entries = request.entries.into_iter().zip(results).map(|(entry, result)| AckMessageResultEntry {
        message_id: entry.message_id,
        receipt_handle: entry.receipt_handle,
        status: Some(result.err().unwrap_or_else(Status::ok)),
    });
    let entries: Vec<_> = entries.collect();
    Ok(AckMessageResponse { status: Some(Status::of_all(entries.iter().flat_map(|entry| &entry.status))), entries })
}

/// Acknowledges the receipts of one broker name, and returns a result for each.
async fn ack_at(
    call: &Call,
    of: Consuming<'_>,
    broker_name: &str,
    receipts: &[(usize, Receipt)],
) -> Result<Vec<Result<(), Status>>, Status> {
    match places::place(call.backend(), of.topic, broker_name).await? {
        Place::Here => {
            let handles: Vec<_> = receipts
                .iter()
                .map(|(_, receipt)| (of.group, handle_of(call.backend().pop_context(), of.group, of.topic, receipt)))
                .collect();
            Ok(pop::ack(call.backend().pop_context(), &handles).await?.into_iter().map(acknowledged).collect())
        }
        Place::There(master) => {
            let receipts: Vec<_> = receipts.iter().map(|(_, receipt)| call.client.renewals.end(of, receipt)).collect();
            let by = call.forwarder();
            Ok(join_all(receipts.iter().map(|receipt| of.ack_there(&by, &master, receipt))).await)
        }
    }
}

/// ChangeInvisibleDuration. A refusal returns the old handle, since Java's SDK keeps whatever handle the response has.
pub(super) async fn change(
    mut call: Call,
    request: ChangeInvisibleDurationRequest,
) -> Result<ChangeInvisibleDurationResponse, Status> {
    let (status, receipt_handle) = match changed(&mut call, &request).await {
        Ok(handle) => (Status::ok(), handle.text()),
        Err(status) => (status, request.receipt_handle),
    };
    Ok(ChangeInvisibleDurationResponse { status: Some(status), receipt_handle })
}

async fn changed(call: &mut Call, request: &ChangeInvisibleDurationRequest) -> Result<ReceiptHandle, Status> {
    let of = Consuming::of(call, &request.group, &request.topic)?;
    let hidden_ms =
        invisible_ms(&request.invisible_duration, 0, call.node().settings().config.max_invisible_time_mills)? as i64;
    let ReceiptHandle { receipt: old, position } = parse(&request.receipt_handle, &request.lite_topic)?;
    let hiding = if request.suspend() { Hiding::Suspend } else { Hiding::Change };
    if hiding == Hiding::Suspend && old.lite_topic.is_none() {
        return Err(Status::refusal(code::NOT_IMPLEMENTED, "`suspend` is supported only for a lite group"));
    }
    let mut receipt = match places::place(call.backend(), of.topic, &old.broker_name).await? {
        Place::Here => {
            let pop_context = call.backend().pop_context();
            match pop::change(
                pop_context,
                of.group,
                &handle_of(pop_context, of.group, of.topic, &old),
                hidden_ms,
                hiding,
            )
            .await?
            {
                (Validity::Valid, invisible_ms) => Receipt { invisible_ms, ..old.clone() },
                (Validity::Done | Validity::Stale, _) => return Err(stale_handle()),
            }
        }
        Place::There(master) => {
            let command = of.command(&call.client.renewals.end(of, &old), Some(hidden_ms));
            let command =
                command.with_ext(&ChangeOptions { suspends: hiding == Hiding::Suspend, ..Default::default() });
            new_receipt(&old, &call.forwarder().ask(&master, command, WRITE_LIMIT_MS).await?)?
        }
    };
    // The new handle must differ from the old one.
    receipt.invisible_ms = receipt.invisible_ms.wrapping_add((receipt == old).into());
    Ok(ReceiptHandle { receipt, position })
}

/// ForwardMessageToDeadLetterQueue stores the dead letter and acknowledges the message.
pub(super) async fn give_up(
    mut call: Call,
    request: ForwardToDeadLetterQueueRequest,
) -> Result<StatusResponse, Status> {
    let of = Consuming::of(&mut call, &request.group, &request.topic)?;
    let ReceiptHandle { receipt, position } = parse(&request.receipt_handle, &request.lite_topic)?;
    match places::place(call.backend(), of.topic, &receipt.broker_name).await? {
        Place::Here => {
            let handle = handle_of(call.backend().pop_context(), of.group, of.topic, &receipt);
            acknowledged(pop::give_up(call.backend().pop_context(), &call.connection.lane, of.group, &handle).await?)?;
        }
        Place::There(master) => {
            let by = call.forwarder();
            let receipt = call.client.renewals.end(of, &receipt);
            let options = ChangeOptions { gives_up: true, ..ChangeOptions::default() };
            let command = of.command(&receipt, Some(HELD_AFTER_LOSS_MS as i64)).with_ext(&options);
            let response = by.ask(&master, command, WRITE_LIMIT_MS).await?;
            if AckOutcome::of(&response).is_dead_letter {
                return Ok(StatusResponse { status: Some(Status::ok()) });
            }
            // Apache's broker ignores `gives_up` and only changes the invisible time. That keeps
            // the handle valid for a send-back and an ack.
            let receipt = new_receipt(&receipt, &response)?;
            let header = ConsumerSendMsgBack {
                offset: position as i64,
                group: of.group.into(),
                delay_level: -1,
                origin_msg_id: None,
                origin_topic: Some(of.topic.into()),
                unit_mode: false,
                max_reconsume_times: None,
            };
            by.ask(&master, Command::request(request::CONSUMER_SEND_MSG_BACK).with_ext(&header), WRITE_LIMIT_MS)
                .await?;
            of.ack_there(&by, &master, &receipt).await?;
        }
    }
    Ok(StatusResponse { status: Some(Status::ok()) })
}
